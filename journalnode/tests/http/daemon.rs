use std::net::SocketAddr;
use std::sync::Arc;
use std::time::SystemTime;

use hadoop_conf::{Configuration, Environment};
use hadoop_ipc::server::RpcMetrics;
use hadoop_security::NoGroups;
use journalnode::http::{Access, HttpOptions, HttpServer, Site};
use journalnode::journal::Journal;
use journalnode::logging::LogLevels;
use journalnode::node::JournalNode;
use journalnode_log::types::{LayoutVersion, StorageInfo};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::support::writer::{Writer, uncached_node};

pub(crate) const CLUSTER: &str = "CID-b561e103-89fe-47ce-bd1c-9afd327b4bb5";
pub(crate) const NAMESPACE: i32 = 1_711_363_522;
pub(crate) const RPC_PORT: u16 = 20485;

/// A server with its journals, gone when dropped.
pub(crate) struct Daemon {
    pub(crate) address: SocketAddr,
    pub(crate) node: Arc<JournalNode>,
    pub(crate) directory: TempDir,
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<()>,
}

impl Daemon {
    pub(crate) async fn start() -> Self {
        Self::start_with(HttpOptions::default(), &[]).await
    }

    pub(crate) async fn start_with(options: HttpOptions, conf: &[(&str, &str)]) -> Self {
        Self::start_throttled(options, conf, None).await
    }

    pub(crate) async fn start_throttled(
        options: HttpOptions,
        conf: &[(&str, &str)],
        bandwidth: Option<u64>,
    ) -> Self {
        Self::serve(options, move |node| Site { bandwidth, ..site(node, conf) }).await
    }

    /// Starts a server with these access rules.
    pub(crate) async fn start_guarded(access: Access) -> Self {
        Self::start_guarded_with(access, &[]).await
    }

    pub(crate) async fn start_guarded_with(access: Access, conf: &[(&str, &str)]) -> Self {
        Self::serve(HttpOptions::default(), |node| Site { access, ..site(node, conf) }).await
    }

    async fn serve(options: HttpOptions, site: impl FnOnce(Arc<JournalNode>) -> Site) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let edits = directory.path().join("edits");
        std::fs::create_dir(&edits).unwrap();
        let node = Arc::new(uncached_node(&edits));
        let loopback = SocketAddr::from(([127, 0, 0, 1], 0));
        let server = HttpServer::bind(loopback, options).await.unwrap();
        let address = server.local_addr();
        let site = Arc::new(site(Arc::clone(&node)));
        let (stop, stopped) = oneshot::channel();
        let task = tokio::spawn(server.serve(site, async move {
            let _ = stopped.await;
        }));
        Self { address, node, directory, stop: Some(stop), task }
    }

    /// Stops the server; returns when it has ended.
    pub(crate) async fn stop(&mut self) {
        drop(self.stop.take());
        (&mut self.task).await.unwrap();
    }

    /// Formats a journal for [`NAMESPACE`], and returns its writer in epoch 1.
    pub(crate) async fn writer(&self, name: &str) -> Writer {
        Writer::of_namespace(&self.node, name, namespace()).await
    }

    /// A journal with the segment 1-3 finalized and 4 in progress.
    pub(crate) async fn filled(&self, name: &str) -> Arc<Journal> {
        let mut writer = self.writer(name).await;
        writer.start(1).await.unwrap();
        writer.write_records(1, 1, 3, &[0x11; 300]).await.unwrap();
        writer.finalize(1, 3).await;
        writer.start(4).await.unwrap();
        writer.write_records(4, 4, 1, &[0x22; 100]).await.unwrap();
        writer.journal
    }
}

fn namespace() -> StorageInfo {
    StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: NAMESPACE,
        cluster_id: CLUSTER.into(),
        c_time: 1_795_397_546_541,
    }
}

fn site(node: Arc<JournalNode>, settings: &[(&str, &str)]) -> Site {
    let mut conf = Configuration::empty(Environment::empty());
    for (key, value) in settings {
        conf.set(key, value, "hdfs-site.xml");
    }
    Site {
        groups: Arc::new(NoGroups),
        node,
        rpc: Arc::new(RpcMetrics::default()),
        rpc_address: SocketAddr::from(([127, 0, 0, 1], RPC_PORT)),
        conf,
        logging: Arc::new(LogLevels::default()),
        started: SystemTime::now(),
        bandwidth: None,
        access: Access::default(),
    }
}

/// An HTTP response as it was received.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    headers: Vec<(String, String)>,
    pub(crate) body: Vec<u8>,
}

impl Answer {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(key, _)| key.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.as_str())
    }

    pub(crate) fn text(&self) -> String {
        self.body.iter().map(|byte| char::from(*byte)).collect()
    }

    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    fn parse(bytes: &[u8]) -> Self {
        let end = bytes.windows(4).position(|four| four == b"\r\n\r\n").expect("end of headers");
        let head = String::from_utf8(bytes[..end].to_vec()).unwrap();
        let mut lines = head.lines();
        let status = lines.next().unwrap().split(' ').nth(1).unwrap().parse().unwrap();
        let header = |line: &str| {
            let (name, value) = line.split_once(": ").unwrap();
            (name.to_owned(), value.to_owned())
        };
        Self { status, headers: lines.map(header).collect(), body: bytes[end + 4..].to_vec() }
    }
}

/// Sends a request without a body; the connection ends with the answer.
pub(crate) async fn request(address: SocketAddr, method: &str, path: &str) -> Answer {
    request_with(address, method, path, "").await
}

/// As [`request`], with further header lines, each ended by CR LF.
pub(crate) async fn request_with(
    address: SocketAddr,
    method: &str,
    path: &str,
    headers: &str,
) -> Answer {
    let mut stream = send(address, method, path, headers).await;
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.unwrap();
    Answer::parse(&bytes)
}

/// Sends a request and leaves the answer to be read.
pub(crate) async fn send(
    address: SocketAddr,
    method: &str,
    path: &str,
    headers: &str,
) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let head = format!("{method} {path} HTTP/1.1\r\nHost: jn:8480\r\nConnection: close\r\n");
    stream.write_all(format!("{head}{headers}\r\n").as_bytes()).await.unwrap();
    stream
}

/// Reads an answer to its end.
pub(crate) async fn receive(mut stream: TcpStream) -> Answer {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.unwrap();
    Answer::parse(&bytes)
}

pub(crate) async fn get(address: SocketAddr, path: &str) -> Answer {
    request(address, "GET", path).await
}
