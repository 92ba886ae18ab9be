//! If two JournalNodes use the same directory, the second is refused, whichever kind it is.

use std::path::Path;

use anyhow::{Result, ensure};
use hadoop_ipc::client::{Client, ClientOptions, Target};
use hadoop_proto::Required;
use hadoop_proto::hdfs::{NamespaceInfoProto, StorageInfoProto};
use hadoop_proto::qjournal::{
    FormatRequestProto, FormatResponseProto, IsFormattedRequestProto, IsFormattedResponseProto,
    JournalIdProto,
};
use system_tests::hadoop::JournalNodeKind::{self, Java, Rust};
use system_tests::hadoop::{JournalNode, Site};
use system_tests::process::WorkDir;

use crate::kinds::or_java;

const PROTOCOL: &str = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol";
const JOURNAL: &str = "shared";

/// Hadoop's JournalNode respects the directory lock of `journalnode`, and vice versa.
// JN-115
#[test]
fn a_second_journalnode_of_either_kind_cannot_lock_the_directory() {
    WorkDir::run("lock", |root| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let mut holder = start(root, or_java(Rust))?;
        runtime.block_on(call::<FormatResponseProto>(&holder, "format", &format()))?;
        for late in [Java, or_java(Rust)] {
            let late = start(root, late)?;
            let refused = runtime.block_on(is_formatted(&late));
            let refused = refused.err().map(|error| error.to_string()).unwrap_or_default();
            ensure!(
                refused.contains("The directory is already locked"),
                "refused with {refused:?}"
            );
            holder.terminate()?;
            ensure!(runtime.block_on(is_formatted(&late))?, "the directory was formatted");
            holder = late;
        }
        holder.terminate().map(drop)
    });
}

/// Starts a node with ports of its own on the shared directory.
fn start(root: &Path, kind: JournalNodeKind) -> Result<JournalNode> {
    let mut node = JournalNode::new("jn", kind, root)?;
    node.configure(&Site::new())?;
    node.start()?;
    Ok(node)
}

async fn call<R: Required>(
    node: &JournalNode,
    method: &str,
    request: &impl hadoop_proto::Message,
) -> Result<R> {
    let address = node.rpc_address();
    let target = Target::new(address.ip().to_string(), address.port());
    let client = Client::new(target, ClientOptions::new(PROTOCOL, 1, Some("hdfs".to_owned())));
    Ok(client.call(method, request).await?)
}

fn id() -> JournalIdProto {
    JournalIdProto { identifier: JOURNAL.to_owned() }
}

async fn is_formatted(node: &JournalNode) -> Result<bool> {
    let question = IsFormattedRequestProto { jid: id(), name_service_id: None };
    Ok(call::<IsFormattedResponseProto>(node, "isFormatted", &question).await?.is_formatted)
}

fn format() -> FormatRequestProto {
    let storage_info = StorageInfoProto {
        layout_version: -67_i32 as u32,
        namespce_id: 12345,
        cluster_id: "CID-lock".to_owned(),
        c_time: 0,
    };
    let ns_info = NamespaceInfoProto {
        build_version: "3.4.3".to_owned(),
        unused: 0,
        block_pool_id: "BP-lock".to_owned(),
        storage_info,
        software_version: "3.4.3".to_owned(),
        capabilities: None,
        state: None,
    };
    FormatRequestProto { jid: id(), ns_info, name_service_id: None, force: None }
}
