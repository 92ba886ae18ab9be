//! Peers of Hadoop 2: they have no `InterQJournalProtocol`, and 2.7 does not report what is
//! committed. Each is a proxy to one of our nodes.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_ipc::server::{
    Authorize, Call, CallError, Protocol, ProtocolDescriptor, RpcException, Server, ServerOptions,
    decode_request,
};
use hadoop_peers::web::Credentials;
use hadoop_proto::Message;
use hadoop_proto::qjournal::*;
use journalnode::sync::namespace_of_node;
use journalnode_log::types::JournalId;

use super::member::{J, Member, PORT, until};
use super::support::Q_JOURNAL;

const FIRST: &str = "edits_0000000000000000001-0000000000000000003";
const SECOND: &str = "edits_0000000000000000004-0000000000000000006";

static DESCRIPTOR: ProtocolDescriptor =
    ProtocolDescriptor { name: Q_JOURNAL, version: 1, pb_class: "", method_hashes: &[] };

struct Door {
    node: Client,
    /// Whether the peer was killed within a segment that it fetched later. Hadoop's JournalNode
    /// then refuses to list the in-progress file together with the finalized file.
    was_killed: bool,
}

impl Protocol for Door {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &DESCRIPTOR
    }

    fn call(self: Arc<Self>, call: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        async move {
            let Call { method, request, .. } = call;
            match method.as_str() {
                "getEditLogManifest" => {
                    let request: GetEditLogManifestRequestProto = decode_request(request)?;
                    if self.was_killed && request.in_progress_ok() && request.since_tx_id <= 4 {
                        let message =
                            "Invalid log manifest (log [4,6] overlaps [4-? (in-progress)])";
                        let class = "java.lang.IllegalStateException";
                        return Err(RpcException::new(class, message.to_owned()).into());
                    }
                    let answer = self.node.call(&method, &request).await;
                    let mut answer: GetEditLogManifestResponseProto = answer.map_err(passed_on)?;
                    answer.manifest.committed_txn_id = None;
                    Ok(answer.encode_to_vec().into())
                }
                "getJournalState" => {
                    let request: GetJournalStateRequestProto = decode_request(request)?;
                    let answer = self.node.call(&method, &request).await;
                    let answer: GetJournalStateResponseProto = answer.map_err(passed_on)?;
                    Ok(answer.encode_to_vec().into())
                }
                "getJournalCTime" => {
                    let request: GetJournalCTimeRequestProto = decode_request(request)?;
                    let answer = self.node.call(&method, &request).await;
                    let answer: GetJournalCTimeResponseProto = answer.map_err(passed_on)?;
                    Ok(answer.encode_to_vec().into())
                }
                _ => Err(CallError::NoSuchMethod),
            }
        }
        .boxed()
    }
}

fn passed_on(error: ClientError) -> CallError {
    match error {
        ClientError::Remote(error) => error.exception.into(),
        error => RpcException::new("java.io.IOException", error.to_string()).into(),
    }
}

/// Simulates `hadoop.security.authorization`, under which Hadoop 2 rejects a protocol that it has
/// no class for. With Kerberos, it also rejects other JournalNodes.
#[derive(Clone, Copy)]
enum ServiceLevel {
    Simple,
    Kerberos,
}

impl Authorize for ServiceLevel {
    fn authorize(&self, _: Option<&str>, protocol: Option<&str>, _: IpAddr) -> Result<(), String> {
        match (protocol, self) {
            (Some(Q_JOURNAL), Self::Simple) => Ok(()),
            (Some(Q_JOURNAL), Self::Kerberos) => {
                Err("User jn is not authorized, expected client Kerberos principal is nn".into())
            }
            (other, _) => Err(format!("Unknown protocol: {}", other.unwrap_or_default())),
        }
    }
}

/// Returns the nodes a and b with the segments 1-3 and 4-6, and an empty node that knows only their
/// proxies. Node b was killed during the second segment.
async fn behind_proxies(authorize: Option<Arc<dyn Authorize>>, rejoin: bool) -> [Member; 3] {
    let mut nodes = [(); 3].map(|()| Member::new());
    let mut uri = "qjournal://".to_owned();
    for (node, was_killed) in nodes[..2].iter_mut().zip([false, true]) {
        node.start().await;
        node.format().await;
        node.new_epoch(1).await.unwrap();
        node.write_segment(1, 1, 3).await;
        node.write_segment(1, 4, 6).await;
        uri += &format!("{};", open_door(&node.host, was_killed, authorize.clone()).await);
    }
    uri += &format!("{}:{PORT}/{J}", nodes[2].host);
    nodes[2].configure(vec![
        format!("dfs.namenode.shared.edits.dir={uri}"),
        "dfs.journalnode.sync.interval=20".to_owned(),
        "dfs.journalnode.sync.format.wait=0".to_owned(),
        format!("dfs.journalnode.enable.sync.format={rejoin}"),
    ]);
    nodes[2].start().await;
    nodes
}

async fn open_door(
    host: &str,
    was_killed: bool,
    authorize: Option<Arc<dyn Authorize>>,
) -> SocketAddr {
    let options = ClientOptions::new(Q_JOURNAL, 1, Some("hdfs".to_owned()));
    let node = Client::new(Target::new(host.to_owned(), PORT), options);
    let door = Arc::new(Door { node, was_killed });
    let options = ServerOptions { authorize, ..ServerOptions::default() };
    let address = SocketAddr::new(host.parse().unwrap(), 0);
    let server = Server::bind(address, options, vec![door]).await.unwrap();
    let address = server.local_addr();
    tokio::spawn(server.serve(std::future::pending()));
    address
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_missed_segments_gets_them_from_hadoop_2() {
    for authorize in [None, Some(Arc::new(ServiceLevel::Simple) as Arc<dyn Authorize>)] {
        let nodes = behind_proxies(authorize, false).await;
        let [a, _, c] = &nodes;
        c.format().await;
        c.new_epoch(1).await.unwrap();
        c.commit(1, 6).await;
        until("both segments are there", async || c.edit_files() == [FIRST, SECOND]).await;
        assert_eq!(c.read(SECOND), a.read(SECOND));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blank_node_rejoins_nodes_of_hadoop_2() {
    let nodes = behind_proxies(Some(Arc::new(ServiceLevel::Simple)), true).await;
    let [_, _, c] = &nodes;
    until("it is a member again", async || c.is_formatted().await).await;
    assert_eq!(c.edit_files(), [FIRST, SECOND]);
    assert_eq!(c.promised().await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hadoop_2_peer_that_admits_only_namenodes_is_reported() {
    let door = open_door("127.0.0.1", false, Some(Arc::new(ServiceLevel::Kerberos))).await;
    let node = Target::new(door.ip().to_string(), door.port());
    let (journal, identity) = (JournalId::new(J).unwrap(), Identity::Claimed(None));
    let asked = namespace_of_node(node, &journal, None, identity, &Credentials::default()).await;
    let refusal = asked.unwrap_err().to_string();
    assert!(refusal.contains("User jn") && refusal.contains("until it is upgraded"), "{refusal}");
}
