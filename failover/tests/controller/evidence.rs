use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use failover::ledger::Outcome;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
};
use hadoop_proto::qjournal::{
    GetJournalStateResponseProto, NewEpochRequestProto, NewEpochResponseProto,
};
use hadoop_proto::{Message, decode};
use tokio::task::JoinHandle;

use crate::namenode::CLUSTER_ID;
use crate::{LONG_SESSION_TIMEOUT, Node, World, until};

/// The epoch that every JournalNode has promised to the old active.
const OLD_EPOCH: u64 = 7;
/// An address that never responds: a TCP connection attempt to a multicast address does not leave
/// this host.
const UNREACHABLE_ADDRESS: &str = "224.0.0.1:8020";

/// An old active NameNode that cannot be fenced, and the JournalNodes that store its edits.
struct LostActive {
    world: World,
    journal: Vec<FakeJournalNode>,
}

impl LostActive {
    /// Returns a world in which nn2 has an address that never responds.
    async fn silent() -> Self {
        let mut world = World::new(LONG_SESSION_TIMEOUT).await;
        world.nn2.address = UNREACHABLE_ADDRESS.parse().unwrap();
        Self::of(world).await
    }

    /// Returns a world in which nn2 is dead, but its host is up.
    async fn on_a_living_host() -> Self {
        let world = World::with_active_nn2().await;
        world.nn2.kill();
        Self::of(world).await
    }

    async fn of(world: World) -> Self {
        let mut journal = Vec::new();
        for _ in 0..3 {
            journal.push(FakeJournalNode::promised(OLD_EPOCH).await);
        }
        let nodes: Vec<_> = journal.iter().map(|node| node.address.to_string()).collect();
        let uri = format!("qjournal://{}/journal1", nodes.join(";"));
        world.leave_breadcrumb_of_nn2();
        let world = world.set("dfs.namenode.shared.edits.dir", uri);
        Self { world, journal }
    }

    fn with_policy(mut self) -> Self {
        self.world = self
            .world
            .set("ha.zookeeper.session-timeout.ms", 100)
            .set("dfs.ha.zkfc.rs.fencing.evidence.silence", "100ms");
        self
    }

    fn epochs(&self) -> Vec<u64> {
        self.journal.iter().map(FakeJournalNode::epoch).collect()
    }

    /// Waits until the reason for the stuck fencing contains `expected`. nn1 must not be active.
    async fn stays_stuck(&self, node: &Node, expected: &str) -> String {
        let reason = || node.status().stuck_fencing.map(|stuck| stuck.reason).unwrap_or_default();
        until(expected, || reason().contains(expected)).await;
        assert!(!self.world.nn1.is_active());
        assert!(
            self.world
                .nn1
                .transitions()
                .iter()
                .all(|transitions| transitions != "transitionToActive")
        );
        reason()
    }
}

#[tokio::test]
async fn fc_042_silent_host_counts_as_fenced_once_its_epoch_is_superseded() {
    let lost = LostActive::silent().await.with_policy();
    lost.journal[0].kill();
    let node = lost.world.run_until("nn1", "ACTIVE").await;
    assert_eq!(lost.epochs()[1..], [OLD_EPOCH + 1; 2]);
    let by = node.fenced_by().unwrap();
    assert!(by.starts_with("evidence: the NameNode's host has been unreachable for"), "{by}");
    assert!(by.ends_with("promised epoch 8 (previously 7)"), "{by}");
    let written = node.failover_that(|record| record.outcome == Outcome::Activated).await;
    let fencing = written.fencing.unwrap();
    assert!(fencing.contains("shell(false)") && fencing.contains("; evidence: "), "{fencing}");
}

#[tokio::test]
async fn host_that_refuses_connections_is_not_silent_and_keeps_its_epoch() {
    let lost = LostActive::on_a_living_host().await.with_policy();
    let node = lost.world.run("nn1").await;
    let reason = lost.stays_stuck(&node, "no evidence yet that the NameNode is down").await;
    assert!(reason.contains("responded: Connection refused"), "{reason}");
    assert_eq!(lost.epochs(), [OLD_EPOCH; 3]);
}

#[tokio::test]
async fn without_the_policy_silence_counts_for_nothing() {
    let lost = LostActive::silent().await;
    let node = lost.world.run("nn1").await;
    let reason = lost.stays_stuck(&node, "shell(false)").await;
    assert!(!reason.contains("evidence"), "{reason}");
    assert_eq!(lost.epochs(), [OLD_EPOCH; 3]);
}

#[tokio::test]
async fn silence_without_a_majority_of_journalnodes_is_not_enough() {
    let lost = LostActive::silent().await.with_policy();
    // The JournalNodes stay reachable, because the survey would otherwise prevent fencing.
    lost.journal[0].fail_calls();
    lost.journal[1].fail_calls();
    let node = lost.world.run("nn1").await;
    lost.stays_stuck(
        &node,
        "getJournalState succeeded on 1 of 3 JournalNodes, but a quorum requires 2",
    )
    .await;
    assert_eq!(lost.epochs()[2], OLD_EPOCH);
}

#[tokio::test]
async fn a_lost_race_for_the_epoch_is_run_again() {
    let lost = LostActive::silent().await.with_policy();
    lost.journal.iter().for_each(|node| node.expect_rival(20));
    let node = lost.world.run_until("nn1", "ACTIVE").await;
    let by = node.fenced_by().unwrap();
    assert!(by.ends_with("promised epoch 21 (previously 20)"), "{by}");
}

#[tokio::test]
async fn a_method_that_works_comes_before_evidence() {
    let mut lost = LostActive::silent().await.with_policy();
    lost.world = lost.world.set("dfs.ha.fencing.methods", "shell(true)");
    let node = lost.world.run_until("nn1", "ACTIVE").await;
    assert_eq!(node.fenced_by().as_deref(), Some("shell(true)"));
    assert_eq!(lost.epochs(), [OLD_EPOCH; 3]);
}

#[tokio::test]
async fn controller_that_may_have_lost_the_lock_does_not_raise_the_epoch() {
    let mut world = World::new(Duration::from_secs(1)).await;
    world.nn2.address = UNREACHABLE_ADDRESS.parse().unwrap();
    let world = world.set("dfs.ha.fencing.methods", "shell(sleep 1; false)");
    let lost = LostActive::of(world).await.with_policy();
    let node = lost.world.run("nn1").await;
    until("it holds the lock", || lost.world.ensemble.lock().is_some()).await;
    let (session, _) = lost.world.ensemble.lock().unwrap();
    lost.world.ensemble.disconnect(session);
    lost.stays_stuck(&node, "ZooKeeper has not confirmed the session recently enough").await;
    assert_eq!(lost.epochs(), [OLD_EPOCH; 3]);
}

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol",
    version: 1,
    pb_class: "org.apache.hadoop.hdfs.qjournal.protocolPB.QJournalProtocolPB",
    method_hashes: &[],
};

struct Journal {
    /// The last promised epoch, and an epoch that a competing writer obtains before the next
    /// `newEpoch`.
    epochs: Mutex<(u64, Option<u64>)>,
    is_failing: AtomicBool,
}

/// A fake JournalNode that only promises epochs, and the server that runs it.
pub struct FakeJournalNode {
    pub address: SocketAddr,
    journal: Arc<Journal>,
    task: JoinHandle<()>,
}

impl FakeJournalNode {
    pub async fn promised(epoch: u64) -> Self {
        let journal =
            Arc::new(Journal { epochs: Mutex::new((epoch, None)), is_failing: false.into() });
        let protocols: Vec<Arc<dyn Protocol>> = vec![journal.clone()];
        let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
        let server = Server::bind(loopback, ServerOptions::default(), protocols).await.unwrap();
        let address = server.local_addr();
        let task = tokio::spawn(server.serve(std::future::pending()));
        Self { address, journal, task }
    }

    pub fn epoch(&self) -> u64 {
        self.journal.epochs.lock().unwrap().0
    }

    /// Makes a competing writer obtain `epoch` just before the next `newEpoch` call.
    pub fn expect_rival(&self, epoch: u64) {
        self.journal.epochs.lock().unwrap().1 = Some(epoch);
    }

    /// Makes the JournalNode respond to every call with an exception.
    pub fn fail_calls(&self) {
        self.journal.is_failing.store(true, Ordering::Relaxed);
    }

    pub fn kill(&self) {
        self.task.abort();
    }
}

impl Drop for FakeJournalNode {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Journal {
    fn new_epoch(&self, request: &NewEpochRequestProto) -> Result<Bytes, CallError> {
        let mut journal = self.epochs.lock().unwrap();
        if let Some(rival) = journal.1.take() {
            journal.0 = rival;
        }
        assert_eq!(request.ns_info.storage_info.cluster_id, CLUSTER_ID);
        assert_eq!(request.jid.identifier, "journal1");
        if request.epoch <= journal.0 {
            let text = format!("Proposed epoch {} <= last promise {}", request.epoch, journal.0);
            return Err(RpcException::new(class_name::IO, text).into());
        }
        journal.0 = request.epoch;
        Ok(NewEpochResponseProto { last_segment_tx_id: None }.encode_to_vec().into())
    }
}

impl Protocol for Journal {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            if self.is_failing.load(Ordering::Relaxed) {
                return Err(RpcException::new(class_name::IO, "the disk has failed").into());
            }
            match call.method.as_str() {
                "getJournalState" => Ok(GetJournalStateResponseProto {
                    last_promised_epoch: self.epochs.lock().unwrap().0,
                    http_port: 0,
                    from_url: None,
                }
                .encode_to_vec()
                .into()),
                "newEpoch" => self.new_epoch(&decode(call.request).unwrap()),
                other => panic!("{other} is not asked for"),
            }
        }
        .boxed()
    }
}
