//! What the daemons of this workspace need beyond the public API. Unsupported: it may change in any
//! release.

use std::time::Duration;

use hadoop_ipc::client::{Client, ClientError, ClientOptions, Identity, Target};
use hadoop_proto::internal::EmptyProto;

/// The protocol of HDFS clients.
pub const CLIENT_PROTOCOL: &str = "org.apache.hadoop.hdfs.protocol.ClientProtocol";

/// A roll waits for the namespace lock and for the JournalNodes.
const ROLL_TIMEOUT: Duration = Duration::from_secs(30);

/// Makes an active NameNode start a new segment, as `hdfs dfsadmin -rollEdits` does. The caller must be
/// a superuser. A NameNode that cannot reach a majority of JournalNodes aborts during a roll.
pub async fn roll_edits(namenode: Target, identity: Identity) -> Result<(), ClientError> {
    let client = Client::new(namenode, ClientOptions::new(CLIENT_PROTOCOL, 1, identity));
    let EmptyProto {} = client.call_within(ROLL_TIMEOUT, "rollEdits", &EmptyProto {}).await?;
    Ok(())
}
