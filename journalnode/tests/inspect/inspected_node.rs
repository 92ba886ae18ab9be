use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use journalnode::inspect::{InspectClient, InspectClientError, InspectOptions};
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

    pub async fn client(&self) -> InspectClient {
        self.try_client().await.unwrap()
    }

    pub async fn try_client(&self) -> Result<InspectClient, InspectClientError> {
        let sockets = vec![self.node.inspect_socket()];
        let options = InspectOptions { sockets, index_dir: None, edits_dirs: Vec::new() };
        InspectClient::connect(&options).await
    }
}

/// Returns the first sample of a metric.
pub fn metric(node: &Node, name: &str) -> u64 {
    let mut stream = TcpStream::connect(node.http).unwrap();
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").unwrap();
    let mut page = String::new();
    stream.read_to_string(&mut page).unwrap();
    let line = page.lines().find(|line| line.starts_with(name)).expect(name);
    line.rsplit(' ').next().unwrap().parse().unwrap()
}

/// Returns the output of the future. Panics if it takes too long.
pub async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(WAIT_TIMEOUT, future).await.expect("it does not come")
}
