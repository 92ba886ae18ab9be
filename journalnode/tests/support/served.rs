use std::cell::Cell;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hadoop_conf::{Configuration, Environment, GenericOptions};
use hadoop_ipc::client::{Client, ClientError, ClientOptions, Target};
use hadoop_proto::qjournal::*;
use hadoop_proto::{Message, Required};
use journalnode::daemon::{Daemon, Exit};
use tempfile::TempDir;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::{Q_JOURNAL, requests};

pub const J: &str = "j";
pub const OUT_OF_SYNC: &str = "org.apache.hadoop.hdfs.qjournal.protocol.JournalOutOfSyncException";
pub const IO: &str = "java.io.IOException";
/// The header of a segment file.
pub const HEADER: [u8; 8] = [0xff, 0xff, 0xff, 0xbd, 0, 0, 0, 0];
pub const TAILED: (&str, &str) = ("dfs.ha.tail-edits.in-progress", "true");

/// A daemon in this process, a client of it, and the journal `j` from the view of its writer.
pub struct Served {
    directory: TempDir,
    settings: Vec<(String, String)>,
    running: Option<Running>,
    epoch: Cell<u64>,
    serial: Cell<u64>,
}

struct Running {
    client: Client,
    rpc_port: u16,
    http_port: u16,
    stop: oneshot::Sender<Exit>,
    serving: JoinHandle<Exit>,
}

impl Served {
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts the daemon with these additional settings.
    pub async fn start_with(settings: &[(&str, &str)]) -> Self {
        let mut served = Self::stopped();
        served.configure(settings);
        served.run().await;
        served
    }

    /// Creates the directory without starting the daemon.
    pub fn stopped() -> Self {
        let directory = TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap();
        let (epoch, serial) = (Cell::new(1), Cell::new(0));
        Self { directory, settings: Vec::new(), running: None, epoch, serial }
    }

    /// Replaces the additional settings for the next start.
    pub fn configure(&mut self, settings: &[(&str, &str)]) {
        let edits = self.edits();
        let own = [
            ("dfs.journalnode.edits.dir", edits.to_str().unwrap()),
            ("dfs.journalnode.rpc-address", "127.0.0.1:0"),
            ("dfs.journalnode.http-address", "127.0.0.1:0"),
        ];
        let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        self.settings = own.iter().chain(settings).map(owned).collect();
    }

    /// With `j` formatted, and epoch 1 promised.
    pub async fn with_writer() -> Self {
        Self::with_writer_and(&[]).await
    }

    pub async fn with_writer_and(settings: &[(&str, &str)]) -> Self {
        let served = Self::start_with(settings).await;
        served.format().await;
        served.new_epoch(1).await.unwrap();
        served
    }

    pub async fn format(&self) {
        self.try_format().await.unwrap();
    }

    pub async fn try_format(&self) -> Result<(), ClientError> {
        self.call::<FormatResponseProto>("format", &requests::format(J, false)).await.map(drop)
    }

    /// Shuts the daemon down cleanly and starts it on the same directory.
    pub async fn restart(&mut self) {
        self.stop().await;
        self.run().await;
    }

    pub async fn stop(&mut self) {
        let running = self.running.take().unwrap();
        running.stop.send(Exit::Terminated).unwrap();
        running.serving.await.unwrap();
    }

    pub fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub async fn run(&mut self) {
        let daemon = Daemon::start(self.configuration(), Arc::default()).await.unwrap();
        let (rpc, http) = (daemon.rpc_address(), daemon.http_address());
        let (stop, stopped) = oneshot::channel();
        let serving =
            tokio::spawn(daemon.serve(async { stopped.await.unwrap_or(Exit::Terminated) }));
        let options = ClientOptions::new(Q_JOURNAL, 1, Some("hdfs".to_owned()));
        let host = if rpc.ip().is_loopback() { rpc.ip().to_string() } else { "127.0.0.1".into() };
        let client = Client::new(Target::new(host, rpc.port()), options);
        self.running =
            Some(Running { client, rpc_port: rpc.port(), http_port: http.port(), stop, serving });
    }

    fn configuration(&self) -> Configuration {
        let set = |(key, value): &(String, String)| ["-D".to_owned(), format!("{key}={value}")];
        let options = self.settings.iter().flat_map(set);
        GenericOptions::parse(options).unwrap().load(Environment::empty()).unwrap()
    }

    pub fn client(&self) -> &Client {
        &self.running.as_ref().unwrap().client
    }

    pub fn rpc_port(&self) -> u16 {
        self.running.as_ref().unwrap().rpc_port
    }

    pub fn http_port(&self) -> u16 {
        self.running.as_ref().unwrap().http_port
    }

    pub async fn call<R: Required>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<R, ClientError> {
        self.client().call(method, request).await
    }

    pub fn edits(&self) -> PathBuf {
        self.directory.path().join("edits")
    }

    /// A file of `j/current`.
    pub fn file(&self, name: &str) -> PathBuf {
        self.edits().join(J).join("current").join(name)
    }

    pub fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.file(name)).unwrap()
    }

    /// The names in `j/current`, without the small files that are always there.
    pub fn segments(&self) -> Vec<String> {
        names(&self.file("")).into_iter().filter(|name| name.starts_with("edits")).collect()
    }

    /// The request info of the current epoch's writer, with the next serial number.
    pub fn info(&self) -> RequestInfoProto {
        let serial = self.serial.get();
        self.serial.set(serial + 1);
        requests::info(J, self.epoch.get(), serial)
    }

    /// Like `info`, with the transaction that the writer knows to be committed.
    pub fn info_committed(&self, txid: u64) -> RequestInfoProto {
        RequestInfoProto { committed_tx_id: Some(txid), ..self.info() }
    }

    /// Sends the following requests in this epoch, whether or not the daemon has promised it.
    pub fn use_epoch(&self, epoch: u64) -> &Self {
        self.epoch.set(epoch);
        self
    }

    /// Becomes the writer of this epoch.
    pub async fn new_epoch(&self, epoch: u64) -> Result<Option<u64>, ClientError> {
        let answer: NewEpochResponseProto =
            self.call("newEpoch", &requests::new_epoch(J, epoch)).await?;
        self.epoch.set(epoch);
        self.serial.set(0);
        Ok(answer.last_segment_tx_id)
    }

    pub async fn start_segment(&self, txid: u64) -> Result<(), ClientError> {
        let request = requests::start_segment(self.info(), txid);
        self.call::<StartLogSegmentResponseProto>("startLogSegment", &request).await.map(drop)
    }

    /// Writes `count` transactions from `first` on into the segment.
    pub async fn write(&self, segment: u64, first: u64, count: u32) -> Result<(), ClientError> {
        let request = requests::journal(self.info(), segment, first, count);
        self.call::<JournalResponseProto>("journal", &request).await.map(drop)
    }

    pub async fn heartbeat(&self, req_info: RequestInfoProto) -> Result<(), ClientError> {
        let request = HeartbeatRequestProto { req_info };
        self.call::<HeartbeatResponseProto>("heartbeat", &request).await.map(drop)
    }

    pub async fn finalize(&self, start: u64, end: u64) -> Result<(), ClientError> {
        let request = requests::finalize(self.info(), start, end);
        self.call::<FinalizeLogSegmentResponseProto>("finalizeLogSegment", &request).await.map(drop)
    }

    /// A finalized segment of these transactions.
    pub async fn segment(&self, first: u64, last: u64) {
        self.start_segment(first).await.unwrap();
        self.write(first, first, (last - first + 1) as u32).await.unwrap();
        self.finalize(first, last).await.unwrap();
    }

    pub async fn prepare(&self, segment: u64) -> Result<PrepareRecoveryResponseProto, ClientError> {
        self.call("prepareRecovery", &requests::prepare(self.info(), segment)).await
    }

    pub async fn accept(&self, range: (u64, u64), url: &str) -> Result<(), ClientError> {
        let request = requests::accept(self.info(), range, url);
        self.call::<AcceptRecoveryResponseProto>("acceptRecovery", &request).await.map(drop)
    }

    pub async fn purge(&self, min_to_keep: u64) {
        let request =
            PurgeLogsRequestProto { req_info: self.info(), min_tx_id_to_keep: min_to_keep };
        self.call::<PurgeLogsResponseProto>("purgeLogs", &request).await.unwrap();
    }

    pub async fn is_formatted(&self) -> bool {
        let answer: IsFormattedResponseProto =
            self.call("isFormatted", &requests::is_formatted(J)).await.unwrap();
        answer.is_formatted
    }

    pub async fn manifest(&self, since: u64, in_progress: bool) -> GetEditLogManifestResponseProto {
        let request = requests::manifest(J, since, in_progress);
        self.call("getEditLogManifest", &request).await.unwrap()
    }

    pub async fn edits_from(
        &self,
        since: u64,
        max: u32,
    ) -> Result<GetJournaledEditsResponseProto, ClientError> {
        self.call("getJournaledEdits", &requests::journaled_edits(J, since, max)).await
    }

    pub async fn state(&self) -> GetJournalStateResponseProto {
        self.call("getJournalState", &requests::journal_state(J)).await.unwrap()
    }
}

pub fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).unwrap();
    let mut names: Vec<_> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

/// Asserts that the call failed with this exception class and text.
#[track_caller]
pub fn assert_refused<R: std::fmt::Debug>(answer: Result<R, ClientError>, class: &str, text: &str) {
    match answer {
        Err(ClientError::Remote(error)) => {
            let exception = error.exception;
            assert_eq!(exception.class, class, "{}", exception.message);
            assert!(exception.message.contains(text), "no {text:?} in {:?}", exception.message);
        }
        other => panic!("{other:?} instead of {class}"),
    }
}

pub fn in_progress(first: u64) -> String {
    format!("edits_inprogress_{first:019}")
}

pub fn finalized(first: u64, last: u64) -> String {
    format!("edits_{first:019}-{last:019}")
}

/// A segment of these transactions, as its file has it.
pub fn segment(first: u64, last: u64) -> Vec<u8> {
    [&HEADER[..], &requests::records(first, (last - first + 1) as u32)].concat()
}
