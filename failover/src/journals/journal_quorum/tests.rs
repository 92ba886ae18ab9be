use std::future::pending;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use hadoop_ipc::call::class_name;
use hadoop_ipc::server::{
    Authorize, Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
    decode_request,
};
use hadoop_peers::state::{JournalReport, RestartReport, ShutdownPhase, SyncState};
use hadoop_proto::hdfs::RemoteEditLogProto;
use hadoop_proto::qjournal::{
    GetEditLogManifestRequestProto, GetEditLogManifestResponseProto, GetJournalStateResponseProto,
};
use hadoop_proto::{JsonProto, Message};
use parking_lot::Mutex;

use super::*;

struct DenyAll;

impl Authorize for DenyAll {
    fn authorize(&self, _: Option<&str>, _: Option<&str>, _: IpAddr) -> Result<(), String> {
        Err("User zkfc is not authorized".to_owned())
    }
}

fn quorum_at(address: SocketAddr) -> JournalQuorum {
    let written = QuorumJournalUri::parse(&format!("qjournal://{address}/ns")).unwrap();
    let journal = SharedJournal { written, has_group_names: false };
    JournalQuorum::new(&journal, "ns", &CallOptions::new(None))
}

/// A proxy behaves like this if its JournalNode is down.
#[tokio::test]
async fn a_port_that_closes_every_connection_is_not_available() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let quorum = quorum_at(listener.local_addr().unwrap());
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let expected = JournalNodeCount { configured: 1, ..JournalNodeCount::default() };
    assert_eq!(quorum.count_available(CALL_TIMEOUT).await, expected);
}

#[tokio::test]
async fn a_journalnode_that_denies_access_counts_as_reachable() {
    let options = ServerOptions { authorize: Some(Arc::new(DenyAll)), ..Default::default() };
    let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
    let server = Server::bind(any_port, options, Vec::new()).await.unwrap();
    let address = server.local_addr();
    let hadoop_nodes = HadoopNodes::default();
    let check =
        || quorum_at(address).check_available(CALL_TIMEOUT, Some(CALL_TIMEOUT), &hadoop_nodes);
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let serving = tokio::spawn(server.serve(async { stopped.await.unwrap_or_default() }));
    assert_eq!(check().await, Ok(()));

    drop(stop);
    serving.await.unwrap();
    let problem = check().await.unwrap_err();
    assert!(problem.starts_with("1 of 1 JournalNodes are unavailable"), "{problem}");
}

/// The condition of a fake JournalNode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Condition {
    Healthy,
    Hadoop,
    FullDisk,
    HungDisk,
    /// An earlier disk operation hangs, so the node rejects every test write.
    BlockedDisk,
    /// An earlier disk operation is slow, so the node rejects the first test write.
    BusyDisk,
    /// The node belongs to a release without test writes.
    Untestable,
    OutOfService,
    NotFormatted,
    HadoopNotFormatted,
    Stopping,
    Silent,
    /// Another writer obtains an epoch just before the first request for a promise.
    Contested,
    /// The node refuses every call of this caller.
    Denying,
}

struct FakeNode {
    condition: Condition,
    /// The last transaction of the node's only segment, which is in progress.
    last_txid: u64,
    methods: Mutex<Vec<String>>,
}

const NOT_FORMATTED: &str = "org.apache.hadoop.hdfs.qjournal.protocol.JournalNotFormattedException";

static DESCRIPTOR: ProtocolDescriptor = ProtocolDescriptor {
    name: Q_JOURNAL_PROTOCOL,
    version: 1,
    pb_class: Q_JOURNAL_PROTOCOL,
    method_hashes: &[],
};

impl FakeNode {
    fn new(condition: Condition, last_txid: u64) -> Arc<Self> {
        Arc::new(Self { condition, last_txid, methods: Mutex::default() })
    }

    fn report(&self) -> JsonProto {
        let mut report = JournalReport::default();
        let node = &mut report.node;
        node.reserve_bytes = Some(1 << 20);
        node.state = Some(Ok(SyncState::InSync));
        match self.condition {
            Condition::FullDisk => node.free_bytes = Some(0),
            Condition::OutOfService => node.state = Some(Ok(SyncState::OutOfService)),
            Condition::NotFormatted => node.state = Some(Ok(SyncState::NotFormatted)),
            Condition::Stopping => {
                let shutdown = ShutdownPhase::Waiting;
                report.restart = Some(RestartReport { shutdown, ..RestartReport::default() });
            }
            _ => {}
        }
        JsonProto { json: serde_json::to_string(&report).unwrap() }
    }

    fn manifest(&self, request: Bytes) -> GetEditLogManifestResponseProto {
        let request: GetEditLogManifestRequestProto = decode_request(request).unwrap();
        let mut response = GetEditLogManifestResponseProto::default();
        if request.in_progress_ok() && request.since_tx_id.max(1) <= self.last_txid {
            let end_tx_id = self.last_txid;
            let log = RemoteEditLogProto { start_tx_id: 1, end_tx_id, is_in_progress: Some(true) };
            response.manifest.logs.push(log);
        }
        response
    }
}

impl Protocol for FakeNode {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.methods.lock().push(call.method.clone());
        let is_first = self.methods.lock().iter().filter(|it| **it == call.method).count() == 1;
        let throw = |class| Err(RpcException::new(class, "the call has failed").into());
        Box::pin(async move {
            let response = match (self.condition, call.method.as_str()) {
                (Condition::Silent, _) | (Condition::HungDisk, TEST_DISK_METHOD) => pending().await,
                (Condition::Denying, _) => return throw(class_name::ACCESS_CONTROL),
                (Condition::BlockedDisk, TEST_DISK_METHOD) => return throw("java.io.IOException"),
                (Condition::BusyDisk, TEST_DISK_METHOD) if is_first => {
                    return throw("java.io.IOException");
                }
                (Condition::Contested, "newEpoch") if is_first => {
                    let message = "Proposed epoch 1 <= last promise 1";
                    return Err(RpcException::new("java.io.IOException", message).into());
                }
                (Condition::OutOfService, "newEpoch") => return throw("java.io.IOException"),
                (Condition::HadoopNotFormatted, "getJournalState") => return throw(NOT_FORMATTED),
                (_, "getJournalState") => GetJournalStateResponseProto::default().encode_to_vec(),
                (_, "getEditLogManifest") => self.manifest(call.request).encode_to_vec(),
                (Condition::Hadoop | Condition::HadoopNotFormatted, _)
                | (Condition::Untestable, TEST_DISK_METHOD) => return Err(CallError::NoSuchMethod),
                (_, JournalReport::METHOD) => self.report().encode_to_vec(),
                _ => Vec::new(),
            };
            Ok(response.into())
        })
    }
}

async fn serve(nodes: &[Arc<FakeNode>]) -> SharedJournal {
    let mut addresses = Vec::new();
    for node in nodes {
        let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
        let protocols = vec![Arc::clone(node) as Arc<dyn Protocol>];
        let server = Server::bind(any_port, ServerOptions::default(), protocols).await.unwrap();
        addresses.push(server.local_addr().to_string());
        tokio::spawn(server.serve(pending()));
    }
    let uri = format!("qjournal://{}/ns", addresses.join(";"));
    SharedJournal { written: QuorumJournalUri::parse(&uri).unwrap(), has_group_names: false }
}

fn client(journal: &SharedJournal) -> JournalQuorum {
    JournalQuorum::new(journal, "ns", &CallOptions::new(None))
}

/// Each condition, and whether a node in it counts at a stop and at a takeover beside a missing node.
const CONDITIONS: [(Condition, bool, bool); 11] = [
    (Condition::Healthy, true, true),
    (Condition::Hadoop, true, true),
    (Condition::Untestable, true, true),
    (Condition::BusyDisk, false, true),
    (Condition::FullDisk, false, false),
    (Condition::OutOfService, false, false),
    (Condition::Stopping, false, false),
    (Condition::HungDisk, false, false),
    (Condition::BlockedDisk, false, false),
    (Condition::NotFormatted, false, false),
    (Condition::HadoopNotFormatted, false, false),
];

/// Returns a timeout that a call reaches only if the test expects that.
fn timeout_if(must_succeed: bool) -> Duration {
    if must_succeed { CALL_TIMEOUT } else { Duration::from_secs(1) }
}

#[tokio::test]
async fn a_stop_and_a_takeover_count_only_nodes_that_a_new_writer_can_use() {
    let check = async |(condition, counts_at_stop, counts_at_takeover)| {
        let journal = serve(&[FakeNode::new(condition, 0)]).await;
        let count = client(&journal).count_available(timeout_if(counts_at_stop)).await;
        assert_eq!(count.allows_failover_at_stop(), counts_at_stop, "{condition:?}");
        for missing in [Condition::Stopping, Condition::Silent, Condition::FullDisk] {
            let nodes = [missing, Condition::Healthy, condition].map(|one| FakeNode::new(one, 0));
            let limit = timeout_if(counts_at_takeover);
            let hadoop_nodes = HadoopNodes::default();
            let quorum = client(&serve(&nodes).await);
            let result = quorum.check_available(limit, Some(limit), &hadoop_nodes).await;
            assert_eq!(result.is_ok(), counts_at_takeover, "{missing:?} {condition:?}: {result:?}");
        }
    };
    join_all(CONDITIONS.map(check)).await;
}

#[tokio::test]
async fn nodes_without_the_journal_block_a_takeover_only_if_another_node_has_the_journal() {
    use Condition::{Denying, Hadoop, HadoopNotFormatted, Healthy, HungDisk, NotFormatted};
    let check = async |(conditions, is_allowed): (&[Condition], bool)| {
        let nodes: Vec<_> = conditions.iter().map(|one| FakeNode::new(*one, 0)).collect();
        let write_timeout = Some(timeout_if(is_allowed));
        let hadoop_nodes = HadoopNodes::default();
        let quorum = client(&serve(&nodes).await);
        let result = quorum.check_available(CALL_TIMEOUT, write_timeout, &hadoop_nodes).await;
        assert_eq!(result.is_ok(), is_allowed, "{conditions:?}: {result:?}");
    };
    let cases: [(&[_], _); 8] = [
        (&[NotFormatted, NotFormatted, Healthy], false),
        (&[Hadoop, HadoopNotFormatted, HadoopNotFormatted], false),
        (&[NotFormatted, HungDisk, Healthy], false),
        (&[NotFormatted, Healthy, Hadoop, HadoopNotFormatted], false),
        (&[NotFormatted, Healthy, Hadoop], true),
        (&[NotFormatted, NotFormatted, Healthy, Healthy, Healthy], true),
        // The controller's journal ID may be wrong.
        (&[NotFormatted, NotFormatted, HadoopNotFormatted], true),
        (&[NotFormatted, NotFormatted, Denying], true),
    ];
    join_all(cases.map(check)).await;
}

#[tokio::test]
async fn a_check_waits_only_for_the_responses_that_it_needs() {
    use Condition::{Healthy, HungDisk, Silent, Stopping};
    let long = CALL_TIMEOUT * 10;
    for (conditions, write_timeout) in [
        // The hung tests stand for slow ones, which must not delay a failover among running nodes.
        ([HungDisk, HungDisk, HungDisk], Some(long)),
        ([Healthy, Healthy, Silent], Some(long)),
        ([Healthy, HungDisk, Stopping], None),
    ] {
        let journal = serve(&conditions.map(|one| FakeNode::new(one, 0))).await;
        let hadoop_nodes = HadoopNodes::default();
        let check = client(&journal).check_available(long, write_timeout, &hadoop_nodes);
        assert_eq!(tokio::time::timeout(CALL_TIMEOUT, check).await, Ok(Ok(())), "{conditions:?}");
    }
}

#[tokio::test]
async fn hadoops_journalnode_is_not_asked_for_a_report_at_every_check() {
    let node = FakeNode::new(Condition::Hadoop, 0);
    let journal = serve(&[Arc::clone(&node)]).await;
    let hadoop_nodes = HadoopNodes::default();
    for _ in 0..2 {
        client(&journal).check_available(CALL_TIMEOUT, None, &hadoop_nodes).await.unwrap();
    }
    let expected = [JournalReport::METHOD, "getJournalState", "getJournalState"];
    assert_eq!(*node.methods.lock(), expected);
}

#[tokio::test]
async fn only_all_nodes_together_show_that_the_journal_ends_before_a_transaction() {
    let ends_before_10 = async |last_txids: [u64; 3]| {
        let nodes = last_txids.map(|last_txid| FakeNode::new(Condition::Hadoop, last_txid));
        client(&serve(&nodes).await).ends_before(10).await
    };
    assert!(ends_before_10([9, 9, 5]).await);
    assert!(!ends_before_10([9, 9, 10]).await);
    assert!(!ends_before_10([9, 9, 0]).await, "a new journal continues from any fsimage");

    let mut journal = serve(&[9, 9, 9].map(|txid| FakeNode::new(Condition::Healthy, txid))).await;
    let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    journal.written.journal_nodes[2].port = closed.port();
    assert!(!client(&journal).ends_before(10).await);
}

#[tokio::test]
async fn a_silent_node_does_not_delay_the_check_of_a_healthy_standby() {
    let nodes = [Condition::Silent, Condition::Healthy].map(|one| FakeNode::new(one, 10));
    let check = client(&serve(&nodes).await).ends_before(10);
    assert_eq!(tokio::time::timeout(CALL_TIMEOUT / 2, check).await, Ok(false));
}

#[tokio::test]
async fn a_promise_is_requested_again_only_after_a_race_for_the_epoch() {
    for (condition, expected) in
        [(Condition::Contested, (true, 2)), (Condition::OutOfService, (false, 1))]
    {
        let node = FakeNode::new(condition, 0);
        let quorum = client(&serve(&[Arc::clone(&node)]).await);
        let result = quorum.promise(&NamespaceInfoProto::default(), || async { Ok(()) }).await;
        let requests = node.methods.lock().iter().filter(|it| *it == "newEpoch").count();
        assert_eq!((result.is_ok(), requests), expected, "{result:?}");
    }
}
