//! Compares the self-fencing znodes with those of the latest release. Only the controller of a real
//! NameNode offers a lease, so these tests cannot run the binary.

use std::fs;

use test_support::fixtures::{assert_has_values, fixture, json_fixture, record};

use super::tests::TestZooKeeper;
use crate::types::{ActiveNode, NameNodeId};
use crate::zookeeper::lease_store::LeaseTerms;

const FIXTURE: &str = "znodes/zkfc-rs/self-fencing";
const RECORD_PATH: &str = "/hadoop-ha/ns/zkfc-rs/self-fencing";

fn active() -> ActiveNode {
    let id = NameNodeId::new("ns", "nn1");
    ActiveNode { id, hostname: "nn01".to_owned(), port: 8020, zkfc_port: 8019 }
}

fn terms() -> LeaseTerms {
    LeaseTerms {
        renewal_interval_ms: 2000,
        process: (4711, 123_456),
        journal_nodes: ["node1:8485", "node2:8485", "node3:8485"].map(str::to_owned).into(),
        epochs: vec![Some(4), Some(4), None],
        renewed_at_ms: None,
    }
}

#[tokio::test(start_paused = true)]
async fn writes_the_breadcrumb_the_lease_record_and_the_candidate() {
    let zookeeper = TestZooKeeper::start().await;
    let session = zookeeper.session().await;
    let store = session.lease_store();
    record("znodes/ActiveBreadCrumb", active().encode());
    assert_eq!(active().encode(), fs::read(fixture("znodes/ActiveBreadCrumb")).unwrap());
    zookeeper.promote(&active());
    store.offer(&active(), Some(terms())).await.unwrap();
    let written = zookeeper.ensemble.data(RECORD_PATH).unwrap();
    record(FIXTURE, &written);
    let written = serde_json::from_slice(&written).unwrap();
    assert_has_values(&json_fixture(FIXTURE), &written, &["breadcrumb_mzxid"]);
    store.register_candidate(&active().id).await.unwrap();
    assert!(zookeeper.ensemble.owner("/hadoop-ha/ns/zkfc-rs/candidate-nn1").is_some());
}

#[tokio::test(start_paused = true)]
async fn reads_the_breadcrumb_and_the_lease_record() {
    let zookeeper = TestZooKeeper::start().await;
    let session = zookeeper.session().await;
    let breadcrumb = fs::read(fixture("znodes/ActiveBreadCrumb")).unwrap();
    assert_eq!(ActiveNode::decode(&breadcrumb).unwrap(), active());
    zookeeper.ensemble.put(RECORD_PATH, &fs::read(fixture(FIXTURE)).unwrap());
    let read = session.lease_store().record_of(&active()).await.unwrap().unwrap();
    assert_eq!(read.terms, Some(terms()));
    assert_has_values(&json_fixture(FIXTURE), &serde_json::to_value(read).unwrap(), &[]);
}
