//! The znodes of `zkfc-rs`. A unit test of the lease store covers the lease record.

use std::fs;

use serde_json::{Value, json};
use test_support::fixtures::{assert_has_keys, assert_has_values, fixture, json_fixture, record};

use super::cluster::{BREADCRUMB, Cluster, await_json, until};

fn path(name: &str) -> String {
    format!("/hadoop-ha/ns1/{name}")
}

fn released(name: &str) -> String {
    fs::read_to_string(fixture(&format!("znodes/{name}"))).unwrap()
}

fn put_released(cluster: &Cluster, name: &str) {
    cluster.zookeeper.put(&path(name), released(name).as_bytes());
}

fn data(cluster: &Cluster, name: &str) -> String {
    String::from_utf8(cluster.zookeeper.data(&path(name)).unwrap_or_default().into()).unwrap()
}

fn json_lines(text: &str) -> Value {
    text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).collect()
}

/// Waits until the znode contains `text`, and compares it with the released znode.
async fn assert_is_written(cluster: &Cluster, name: &str, text: &str, fixed: &[&str]) {
    until(&format!("{name} contains {text}"), || data(cluster, name).contains(text)).await;
    let data = data(cluster, name);
    record(&format!("znodes/{name}"), &data);
    assert_has_keys(&json_lines(&released(name)), &json_lines(&data), fixed);
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_the_requests_of_an_operator() {
    let mut cluster = Cluster::start(true).await;
    cluster.leave_breadcrumb();
    cluster.kill(0).await;
    cluster.tool(&["confirm-fenced", "nn1", "--yes", "--reason", "power is off"]).await;
    let fixed = ["why", "namenode", "breadcrumb_version"];
    assert_is_written(&cluster, "zkfc-rs/confirmed-fenced", "{", &fixed).await;
    cluster.tool(&["pause", "--reason", "new disks"]).await;
    assert_is_written(&cluster, "zkfc-rs/paused", "{", &["why"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_the_failure_and_the_history_of_a_failover() {
    let mut cluster = Cluster::start(true).await;
    let _first = cluster.spawn(0, &[]);
    until("nn1 is active", || data(&cluster, "zkfc-rs/history").contains("activated")).await;
    cluster.kill(0).await;
    assert_is_written(&cluster, "zkfc-rs/failed", "{", &["namenode"]).await;
    let _second = cluster.spawn(1, &[]);
    until("fencing has failed", || data(&cluster, "zkfc-rs/history").contains("failed")).await;
    cluster.tool(&["confirm-fenced", "nn1", "--yes", "--reason", "power is off"]).await;
    let fixed = ["from", "to", "outcome"];
    assert_is_written(&cluster, "zkfc-rs/history", "power is off", &fixed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_the_history_and_a_pause() {
    let cluster = Cluster::start(true).await;
    put_released(&cluster, "zkfc-rs/history");
    put_released(&cluster, "zkfc-rs/paused");
    let history = cluster.tool(&["history"]).await;
    let records = json_lines(&released("zkfc-rs/history"));
    assert_has_values(&records, &history["nameservices"][0]["failovers"], &[]);
    let _controller = cluster.spawn(1, &[]);
    let pause = "/nameservices/0/election/paused";
    let overview = await_json(&[pause], async || cluster.overview().await).await;
    assert_has_values(
        &json_fixture("znodes/zkfc-rs/paused"),
        overview.pointer(pause).unwrap(),
        &[],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn fails_over_with_a_confirmation_and_a_failure_report() {
    let mut cluster = Cluster::start(true).await;
    cluster.leave_breadcrumb();
    cluster.kill(0).await;
    put_released(&cluster, "zkfc-rs/history");
    put_released(&cluster, "zkfc-rs/failed");
    let mut confirmation = json_fixture("znodes/zkfc-rs/confirmed-fenced");
    let breadcrumb = cluster.zookeeper.znode(BREADCRUMB).unwrap();
    *confirmation.get_mut("breadcrumb_mzxid").unwrap() = json!(breadcrumb.mzxid);
    cluster.zookeeper.put(&path("zkfc-rs/confirmed-fenced"), confirmation.to_string().as_bytes());

    let _controller = cluster.spawn(1, &[]);
    let earlier = released("zkfc-rs/history");
    // An attempt that fails at once is recorded before the confirmation is read.
    let done = |history: &str| history.matches("\"outcome\":\"activated\"").count();
    let is_recorded = || done(&data(&cluster, "zkfc-rs/history")) > done(&earlier);
    until("the failover is recorded", is_recorded).await;
    let history = data(&cluster, "zkfc-rs/history");
    let added = history.strip_prefix(&earlier).expect("the earlier records are unchanged");
    let failure = json_fixture("znodes/zkfc-rs/failed");
    for text in [&confirmation["by"], &confirmation["why"], &failure["why"]] {
        assert!(added.contains(text.to_string().trim_matches('"')), "no {text} in {added}");
    }
    assert!(cluster.namenodes[1].is_active());
}

/// Returns a cluster without running NameNodes, and the arguments of `bootstrap` in a federation.
async fn before_first_start() -> (Cluster, Vec<String>) {
    let mut cluster = Cluster::start(false).await;
    cluster.kill(0).await;
    cluster.kill(1).await;
    let address = format!("-Ddfs.namenode.rpc-address.ns2={}", cluster.closed);
    let federation = ["-Ddfs.nameservices=ns1,ns2", "-Ddfs.nameservice.id=ns1", &address];
    let arguments = ["bootstrap", "--hdfs", "false"].iter().chain(&federation);
    (cluster, arguments.map(ToString::to_string).collect())
}

fn with_cluster_id<'a>(arguments: &'a [String], id: &'a str) -> Vec<&'a str> {
    arguments.iter().map(String::as_str).chain(["--cluster-id", id]).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_the_znodes_of_a_first_start() {
    let (cluster, arguments) = before_first_start().await;
    let _bootstrap = cluster.spawn(0, &with_cluster_id(&arguments, "CID-test"));
    for name in ["zkfc-rs-format", "zkfc-rs-cluster-id"] {
        until(&format!("{name} exists"), || !data(&cluster, name).is_empty()).await;
        record(&format!("znodes/{name}"), data(&cluster, name));
        assert_eq!(data(&cluster, name), released(name));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_the_znodes_of_a_first_start() {
    let (cluster, arguments) = before_first_start().await;
    put_released(&cluster, "zkfc-rs-format");
    put_released(&cluster, "zkfc-rs-cluster-id");
    for (index, expected) in [(1, "waiting for nn1 to format"), (0, "has already chosen CID-test ")]
    {
        let _bootstrap = cluster.spawn(index, &with_cluster_id(&arguments, "CID-other"));
        until(&format!("the log has {expected:?}"), || cluster.log().contains(expected)).await;
    }
}
