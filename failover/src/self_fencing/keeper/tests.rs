//! Runs a keeper against a ZooKeeper model, fake JournalNodes and a real child process.

mod commit_tests;
mod poll_tests;
mod renewal_tests;
mod restart_tests;

use std::cell::Cell;
use std::future::pending;
use std::net::SocketAddr;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_conf::{Environment, GenericOptions};
use hadoop_ipc::server::{
    Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
};
use hadoop_proto::Message;
use hadoop_proto::qjournal::GetJournalStateResponseProto;
use rustix::process::Signal;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::advance;

use super::*;
use crate::election::LocalRole;
use crate::self_fencing::tests::ProcessState::{Exited, Running, Suspended};
use crate::self_fencing::tests::{
    ChildNameNode, HIGHER_EPOCH, HOUR, OWN_EPOCH, TestZooKeeper, ThreadLog, active_holder, epochs,
    expired_lease, until, valid_lease,
};
use crate::settings::ControllerSettings;
use crate::zookeeper::lease_store::LeaseRecord;

/// The JournalNodes with which the controller starts.
const CONFIGURED: Range<usize> = 0..3;

/// The JournalNodes after an operator has replaced the first node.
const MOVED: Range<usize> = 1..4;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reply {
    Epoch(u64),
    Error,
    /// Calls wait until the test sets another reply.
    Delayed,
}

/// A JournalNode that treats every call as `getJournalState`.
struct FakeJournalNode {
    reply: watch::Sender<Reply>,
    calls: AtomicUsize,
}

impl Protocol for FakeJournalNode {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &ProtocolDescriptor {
            name: "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol",
            version: 1,
            pb_class: "org.apache.hadoop.hdfs.qjournal.protocolPB.QJournalProtocolPB",
            method_hashes: &[],
        }
    }

    fn call(self: Arc<Self>, _: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.calls.fetch_add(1, Ordering::Relaxed);
        let mut replies = self.reply.subscribe();
        Box::pin(async move {
            let reply = *replies.wait_for(|reply| *reply != Reply::Delayed).await.unwrap();
            let Reply::Epoch(last_promised_epoch) = reply else {
                return Err(RpcException::new("java.io.IOException", "the disk has failed").into());
            };
            let state = GetJournalStateResponseProto { last_promised_epoch, ..Default::default() };
            Ok(state.encode_to_vec().into())
        })
    }
}

#[derive(Default)]
struct FakeJournal {
    nodes: Vec<Arc<FakeJournalNode>>,
    addresses: Vec<String>,
}

impl FakeJournal {
    async fn start() -> Self {
        let mut journal = Self::default();
        for _ in CONFIGURED.start..MOVED.end {
            let reply = watch::Sender::new(Reply::Epoch(OWN_EPOCH));
            let node = Arc::new(FakeJournalNode { reply, calls: AtomicUsize::new(0) });
            let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
            let protocols: Vec<Arc<dyn Protocol>> = vec![node.clone()];
            let server = Server::bind(any_port, ServerOptions::default(), protocols).await.unwrap();
            journal.nodes.push(node);
            journal.addresses.push(server.local_addr().to_string());
            tokio::spawn(server.serve(pending()));
        }
        journal
    }

    fn set_reply(&self, nodes: impl IntoIterator<Item = usize>, reply: Reply) {
        for node in nodes {
            self.nodes[node].reply.send_replace(reply);
        }
    }

    /// Returns the number of calls that all nodes together have received.
    fn calls(&self) -> usize {
        self.nodes.iter().map(|node| node.calls.load(Ordering::Relaxed)).sum()
    }

    /// Names the given nodes as the shared journal in `hdfs-site.xml`.
    fn configure(&self, conf_dir: &Path, nodes: Range<usize>) {
        let xml = format!(
            "<configuration><property><name>dfs.namenode.shared.edits.dir</name>\
             <value>qjournal://{}/ns</value></property></configuration>",
            self.addresses[nodes].join(";")
        );
        std::fs::write(conf_dir.join("hdfs-site.xml"), xml).unwrap();
    }
}

/// Returns the keeper of a controller that has just started.
fn new_keeper(conf_dir: &Path, zookeeper: &TestZooKeeper, namenode: &ChildNameNode) -> LeaseKeeper {
    let options = ["--config", conf_dir.to_str().unwrap()].map(String::from);
    let mut conf = GenericOptions::parse(options).unwrap().read(Environment::empty()).unwrap();
    for (key, value) in [
        ("dfs.nameservices", "ns"),
        ("dfs.ha.namenodes.ns", "nn1,nn2"),
        ("dfs.ha.namenode.id", "nn1"),
        ("dfs.namenode.rpc-address.ns.nn1", &namenode.address.to_string()),
        ("dfs.namenode.rpc-address.ns.nn2", "127.0.0.1:1"),
        ("dfs.ha.automatic-failover.enabled", "true"),
        (crate::settings::SELF_FENCING, "true"),
        ("ha.zookeeper.quorum", &zookeeper.settings.quorum),
    ] {
        conf.set(key, value, "test");
    }
    let settings = Arc::new(ControllerSettings::from_conf(&conf).unwrap());
    let own = settings.active_node(settings.local.zkfc_port);
    let journal = settings.self_fencing_journal().unwrap();
    LeaseKeeper::new(settings, own, journal, &CallOptions::new(None), LeaseEnforcer::default())
}

struct Fixture {
    keeper: LeaseKeeper,
    namenode: ChildNameNode,
    journal: FakeJournal,
    zookeeper: TestZooKeeper,
    session: Arc<ZooKeeperSession>,
    /// The session of the standby's controller, which is registered as a candidate.
    peer: Arc<ZooKeeperSession>,
    conf_dir: TempDir,
    failed_renewals: Cell<u32>,
    log: ThreadLog,
}

impl Fixture {
    /// Returns a healthy cluster whose active NameNode has no lease yet.
    async fn promoted() -> Self {
        let log = ThreadLog::capture();
        let zookeeper = TestZooKeeper::start().await;
        let namenode = ChildNameNode::active().await;
        let journal = FakeJournal::start().await;
        let conf_dir = tempfile::tempdir().unwrap();
        journal.configure(conf_dir.path(), CONFIGURED);
        let keeper = new_keeper(conf_dir.path(), &zookeeper, &namenode);
        let session = zookeeper.session().await;
        zookeeper.promote(&keeper.own);
        keeper.enforcer.update(active_holder(Arc::clone(&session)));
        let peer = zookeeper.session().await;
        peer.lease_store().register_candidate(&keeper.settings.peers[0].id).await.unwrap();
        let failed_renewals = Cell::new(0);
        Self { keeper, namenode, journal, zookeeper, session, peer, conf_dir, failed_renewals, log }
    }

    /// Returns a healthy cluster whose active NameNode has a lease.
    async fn leased() -> Self {
        let test = Self::promoted().await;
        test.maintain().await;
        test.assert_leased_on(CONFIGURED);
        test
    }

    fn store(&self) -> LeaseStore {
        self.session.lease_store()
    }

    /// Runs one round of the renewal loop.
    async fn maintain(&self) {
        let mut failures = self.failed_renewals.get();
        self.keeper.maintain(&self.store(), &self.keeper.enforcer.election(), &mut failures).await;
        self.failed_renewals.set(failures);
    }

    fn change_election(&self, change: impl FnOnce(&mut ElectionState)) {
        let mut election = self.keeper.enforcer.election();
        change(&mut election);
        self.keeper.enforcer.update(election);
    }

    fn lose_lock(&self) {
        self.change_election(|election| election.role = LocalRole::Unknown);
        // The enforcer gives up if a starved process takes too long to stop.
        self.namenode.wait_for_signals();
    }

    /// Replaces the lease, and makes the controller lose the lock. If the lease has expired, the
    /// enforcer suspends the NameNode.
    fn lose_lock_with(&self, lease: Lease) {
        self.adopt(CONFIGURED, lease);
        self.lose_lock();
    }

    fn adopt(&self, nodes: Range<usize>, lease: Lease) {
        let process = self.namenode.process;
        let journal_nodes = self.journal.addresses[nodes].to_vec();
        self.keeper.enforcer.adopt(LeasedNameNode { process, journal_nodes, lease });
    }

    /// Makes the standby's controller rely on the lease record.
    async fn rely(&self) {
        let store = self.peer.lease_store();
        store.rely(&self.keeper.own, since_boot(), Duration::ZERO).await.unwrap().unwrap();
    }

    fn recorded_terms(&self) -> Option<LeaseTerms> {
        serde_json::from_slice::<LeaseRecord>(&self.zookeeper.record()?.data).unwrap().terms
    }

    /// Asserts that the record and the enforced lease both list the given JournalNodes.
    #[track_caller]
    fn assert_leased_on(&self, nodes: Range<usize>) {
        let expected = Some(self.journal.addresses[nodes].to_vec());
        assert_eq!(self.keeper.enforcer.journal_nodes(), expected);
        assert_eq!(self.recorded_terms().map(|terms| terms.journal_nodes), expected);
    }

    /// Asserts that there is neither a record nor a lease, and that the status gives the reason.
    #[track_caller]
    fn assert_off(&self, reason: &str) {
        assert_eq!(self.zookeeper.record(), None);
        let status = self.keeper.enforcer.status().unwrap().unwrap_err();
        assert!(status.contains(reason), "{status}");
        let is_unneeded = status.contains("paused") || status.contains("no other zkfc-rs");
        let failure = (!is_unneeded).then(|| PartFailure::new(PartFailure::SELF_FENCING, status));
        assert_eq!(self.keeper.enforcer.failed_parts.list(), Vec::from_iter(failure));
    }
}

/// Runs one of the keeper's endless loops until `scenario` completes. The loop starts first.
async fn run_during(endless: impl Future<Output = ()>, scenario: impl Future<Output = ()>) {
    tokio::select! {
        biased;
        () = endless => panic!("the keeper's loop has returned"),
        () = scenario => {}
    }
}
