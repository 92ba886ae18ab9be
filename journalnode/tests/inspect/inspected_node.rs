use std::net::SocketAddr;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_proto::inspect::v1::{JournalStatus, StatusResponse};
use journalnode::inspect::InspectClient;
use tokio::time::timeout;

use super::support::{ConfigDir, Node, RpcWriter};

/// Much longer than any operation in these tests takes.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
pub const J: &str = "j";

/// A journalnode with a writer.
pub struct InspectedNode {
    pub config: ConfigDir,
    pub node: Node,
    pub writer: RpcWriter,
}

impl InspectedNode {
    /// Starts a node with these settings and no journal.
    pub fn start(settings: &[(&str, &str)]) -> Self {
        let config = ConfigDir::new(settings);
        let node = Node::start(config.command());
        let writer = RpcWriter::connect(node.rpc, J);
        Self { config, node, writer }
    }

    /// Starts a node with the journal `j` in epoch 1.
    pub fn formatted(settings: &[(&str, &str)]) -> Self {
        let mut started = Self::start(settings);
        started.writer.format();
        started.writer.new_epoch();
        started
    }

    pub fn address(&self) -> SocketAddr {
        self.node.inspect.unwrap()
    }

    pub async fn client(&self) -> InspectClient {
        InspectClient::connect(&host_port(self.address()), None).await.unwrap()
    }

    pub async fn status(&self) -> StatusResponse {
        self.client().await.status().await.unwrap()
    }

    /// Returns the node's status of the journal `j`.
    pub async fn journal(&self) -> JournalStatus {
        let journals = self.status().await.journals;
        journals.into_iter().find(|journal| journal.journal == J).unwrap()
    }
}

pub fn host_port(address: SocketAddr) -> HostPort {
    HostPort { host: address.ip().to_string(), port: address.port() }
}

/// Returns the output of the future. Panics if it takes too long.
pub async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(WAIT_TIMEOUT, future).await.expect("it does not come")
}
