use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use hadoop_common::{
    conf::{Configuration, Environment},
    security::NoGroups,
};
use hadoop_ipc::server::RpcMetrics;
use journalnode::{
    engine,
    fetch::SegmentFetcher,
    http::{Access, HttpOptions, HttpServer, Site},
    journal::{Blocking, Journal, JournalOptions},
    logging::LogLevels,
    node::{EditsDirectories, JournalNode},
    storage::{StorageOptions, disk::RealDisk},
    types::{Epoch, LayoutVersion, StorageInfo, TxId},
};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    sync::oneshot,
    task::JoinHandle,
};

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
        let node = Arc::new(node(&directory));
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

    /// A journal formatted for [`NAMESPACE`], with epoch 1 promised.
    pub(crate) async fn formatted(&self, name: &str) -> Arc<Journal> {
        let journal = self.node.journal(name, None).await.unwrap();
        let format = engine::Format { namespace: namespace(), force: false };
        journal.change(|state, _| engine::format(state, &format)).await.unwrap();
        let epoch = engine::NewEpoch { namespace: namespace(), epoch: Epoch(1) };
        journal.change(|state, facts| engine::new_epoch(state, facts, &epoch)).await.unwrap();
        journal
    }

    /// A journal with the segment 1-3 finalized and 4 in progress.
    pub(crate) async fn filled(&self, name: &str) -> Arc<Journal> {
        let journal = self.formatted(name).await;
        let mut writer = Writer::new(&journal);
        writer.start(1).await;
        writer.write(1, 3, &[0x11; 300]).await;
        writer.finalize(1, 3).await;
        writer.start(4).await;
        writer.write(4, 1, &[0x22; 100]).await;
        journal
    }
}

/// Sends what a NameNode sends.
pub(crate) struct Writer<'a> {
    journal: &'a Journal,
    segment: TxId,
    serial: i64,
}

impl<'a> Writer<'a> {
    pub(crate) fn new(journal: &'a Journal) -> Self {
        Self { journal, segment: TxId(0), serial: 0 }
    }

    /// Returns a writer for a segment that is already in progress.
    pub(crate) fn resume(journal: &'a Journal, segment: i64, serial: i64) -> Self {
        Self { journal, segment: TxId(segment), serial }
    }

    fn info(&mut self) -> engine::RequestInfo {
        self.serial += 1;
        engine::RequestInfo { epoch: Epoch(1), ipc_serial: self.serial, committed_txid: None }
    }

    pub(crate) async fn start(&mut self, first: i64) {
        let (info, txid) = (self.info(), TxId(first));
        let request =
            engine::StartLogSegment { info, txid, layout_version: LayoutVersion::CURRENT };
        let start = |state: &_, facts: &_| engine::start_log_segment(state, facts, &request);
        self.journal.change(start).await.unwrap();
        self.segment = txid;
    }

    pub(crate) async fn write(&mut self, first: i64, count: u32, records: &[u8]) {
        let batch = engine::Journal {
            info: self.info(),
            segment: self.segment,
            first: TxId(first),
            count,
            records: Bytes::copy_from_slice(records),
        };
        self.journal.change(|state, _| engine::journal(state, &batch)).await.unwrap();
    }

    pub(crate) async fn finalize(&mut self, start: i64, end: i64) {
        let request =
            engine::FinalizeLogSegment { info: self.info(), start: TxId(start), end: TxId(end) };
        let finalize = |state: &_, facts: &_| engine::finalize_log_segment(state, facts, &request);
        self.journal.change(finalize).await.unwrap();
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

fn node(directory: &TempDir) -> JournalNode {
    let directories = EditsDirectories::new(directory.path().join("edits"), BTreeMap::new());
    directories.base(None).unwrap();
    let options = JournalOptions {
        storage: StorageOptions::default(),
        reserve_bytes: 0,
        cache_bytes: None,
        tail_period: Duration::ZERO,
        blocking: Blocking::InPlace,
        idle_after: Duration::from_secs(240),
    };
    let fetcher = Arc::new(SegmentFetcher::new(Duration::from_secs(1)));
    JournalNode::new(directories, Arc::new(RealDisk), fetcher, options)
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
        inspect: journalnode::inspect::InspectState::Off,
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
