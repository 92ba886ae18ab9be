//! Reads a NameNode's namespace through `NamenodeProtocol`.

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_proto::hdfs::{NamespaceInfoProto, VersionRequestProto, VersionResponseProto};

use super::{BoundedClient, CallOptions, Fault, rpc_target};

pub(crate) const NAMENODE_PROTOCOL: &str =
    "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol";

/// Reads the namespace information from a NameNode, which may be a standby. It is needed because
/// JournalNodes reject requests for another namespace.
pub(crate) async fn namespace_info(
    namenode: &HostPort,
    options: &CallOptions,
    limit: Duration,
) -> Result<NamespaceInfoProto, Fault> {
    let client = BoundedClient::new(NAMENODE_PROTOCOL, rpc_target(namenode), options);
    let answer: VersionResponseProto =
        client.call(limit, "versionRequest", &VersionRequestProto {}).await?;
    Ok(answer.info)
}
