//! Three JournalNodes, an archive directory, and a mock NameNode that serves the two requests that
//! the archiver sends. Tests with real NameNodes are in `tests/failover/restore`.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_ipc::server::{Call, CallError, Protocol, ProtocolDescriptor, Server, ServerOptions};
use hadoop_process::tools::time::{compact_utc, now_ms};
use hadoop_proto::Message;
use hadoop_proto::hdfs::{NamespaceInfoProto, VersionResponseProto};
use md5::{Digest, Md5};
use rustix::process::{Pid, Signal, kill_process};
use tokio::net::TcpSocket;
use tokio::runtime::Runtime;

use super::quorum::{ALL, Quorum};
use super::{ConfigDir, Ended, assert_ended, requests, run_to_the_end};

pub struct Site {
    pub quorum: Quorum,
    pub namenode: Arc<NameNode>,
    /// `None` stops the NameNode.
    pub serving: Option<Runtime>,
    pub config: ConfigDir,
    /// Refuses connections. Another test may listen on the port that a stopped NameNode has freed.
    closed_port: TcpSocket,
}

pub struct NameNode {
    pub namespace: Mutex<NamespaceInfoProto>,
    /// The transaction ID of the NameNode's fsimage. `None` makes the request for it hang.
    pub image: Mutex<Option<u64>>,
}

impl Protocol for NameNode {
    fn descriptor(&self) -> &ProtocolDescriptor {
        &ProtocolDescriptor {
            name: "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol",
            version: 1,
            pb_class: "org.apache.hadoop.hdfs.protocolPB.NamenodeProtocolPB",
            method_hashes: &[],
        }
    }

    fn call(self: Arc<Self>, _: Call) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let info = self.namespace.lock().unwrap().clone();
        async move { Ok(VersionResponseProto { info }.encode_to_vec().into()) }.boxed()
    }
}

impl NameNode {
    async fn serve(self: Arc<Self>) -> [String; 2] {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let protocols: Vec<Arc<dyn Protocol>> = vec![self.clone()];
        let rpc = Server::bind(any, ServerOptions::default(), protocols).await.unwrap();
        let web = tokio::net::TcpListener::bind(any).await.unwrap();
        let addresses = [rpc.local_addr(), web.local_addr().unwrap()];
        tokio::spawn(rpc.serve(std::future::pending()));
        let image = move || async move {
            let txid = *self.image.lock().unwrap();
            let Some(txid) = txid else { return std::future::pending().await };
            let name = format!("fsimage_{txid:019}");
            (
                [
                    ("X-MD5-Digest", hex::encode(Md5::digest(&name))),
                    ("X-Image-Edits-Name", name.clone()),
                ],
                name,
            )
        };
        tokio::spawn(axum::serve(web, axum::Router::new().fallback(image)).into_future());
        addresses.map(|address| address.to_string())
    }
}

impl Site {
    pub fn start() -> Self {
        let quorum = Quorum::formatted(&[]);
        let namenode =
            Arc::new(NameNode { namespace: requests::namespace().into(), image: Some(0).into() });
        let serving = Runtime::new().unwrap();
        let [rpc, web] = serving.block_on(namenode.clone().serve());
        let config = ConfigDir::new(&[
            quorum.uri().split_once('=').unwrap(),
            ("dfs.nameservices", "j"),
            ("dfs.ha.namenodes.j", "nn1"),
            ("dfs.namenode.rpc-address.j.nn1", &rpc),
            ("dfs.namenode.http-address.j.nn1", &web),
        ]);
        let closed_port = TcpSocket::new_v4().unwrap();
        closed_port.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let site = Self { quorum, namenode, serving: Some(serving), config, closed_port };
        fs::create_dir(site.place()).unwrap();
        site
    }

    pub fn place(&self) -> PathBuf {
        self.config.path().join("archive")
    }

    pub fn command(&self, tool: [&str; 2], arguments: &[&str]) -> Command {
        let mut command = self.config.command();
        command.args(tool).arg(self.place()).args(arguments);
        if self.serving.is_none() {
            let closed = self.closed_port.local_addr().unwrap();
            command.args(
                ["rpc", "http"].map(|kind| format!("-Ddfs.namenode.{kind}-address.j.nn1={closed}")),
            );
        }
        command
    }

    pub fn archive(&self, argument: &str) -> Ended {
        run_to_the_end(self.command(["archive", "--to"], &[argument]))
    }

    /// Archives once, which must reach this transaction, and returns the log.
    #[track_caller]
    pub fn archive_up_to(&self, last: u64) -> String {
        let log = self.archive("--once").log;
        assert!(log.starts_with(&format!("archived up to transaction {last}\n")), "{log}");
        log
    }

    pub fn restore(&self, arguments: &[&str]) -> Ended {
        run_to_the_end(self.command(["restore", "--from"], arguments))
    }

    /// Restores, and returns the content of the edits files in their order, without the segments
    /// of the hold files.
    pub fn restored(&self, moment: &[&str]) -> Vec<Vec<u8>> {
        let into = tempfile::tempdir().unwrap();
        let ended = self.restore(&[moment, &["--into", into.path().to_str().unwrap()]].concat());
        assert_eq!(ended.status, Some(0), "{}", ended.log);
        let current = into.path().join("current");
        let names = crate::support::served::names(&current).into_iter();
        names
            .filter(|name| name.starts_with("edits_"))
            .map(|name| fs::read(current.join(name)).unwrap())
            .filter(|content| !String::from_utf8_lossy(content).contains("/restore-in-progress-"))
            .collect()
    }

    /// Runs an in-place restore, and makes it fail before it can format the journal.
    pub fn interrupt_restore(&self, restore: Command) {
        // A JournalNode cannot save a copy of the journal if a file has the copy's temporary name.
        let journal = self.quorum.configs[0].edits().join("j");
        let now = now_ms();
        let name = |second: u64| format!("before-restore-{}.tmp", compact_utc(now + second * 1000));
        let obstacles: Vec<_> = (0..60).map(|second| journal.join(name(second))).collect();
        obstacles.iter().for_each(|file| fs::write(file, "").unwrap());
        assert_ended(&run_to_the_end(restore), 2, "the restore is incomplete");
        obstacles.iter().for_each(|file| fs::remove_file(file).unwrap());
    }

    pub fn service(&self, name: &str) -> Service {
        self.service_with(name, |command| command)
    }

    pub fn service_with(&self, name: &str, adapt: impl FnOnce(Command) -> Command) -> Service {
        let log = self.config.path().join(name);
        let metrics = log.with_extension("prom");
        let command =
            self.command(["archive", "--to"], &["--metrics-file", metrics.to_str().unwrap()]);
        Service {
            child: adapt(command).stderr(fs::File::create(&log).unwrap()).spawn().unwrap(),
            log,
            metrics,
        }
    }

    pub fn status(&self) -> String {
        String::from_utf8(self.config.command().arg("status").output().unwrap().stdout).unwrap()
    }

    pub fn await_status(&self, text: &str) {
        await_text(text, || self.status());
    }

    pub fn await_listed(&self, text: &str) {
        await_text(text, || self.restore(&["--list"]).log);
    }
}

/// Returns a site with the finalized segment 1-3 and transactions 4 and 5 in progress.
pub fn written() -> Site {
    let mut site = Site::start();
    site.quorum.segment(&ALL, 1, 3);
    site.quorum.start_segment(&ALL, 4);
    site.quorum.write(&ALL, 4, 4, 2);
    site
}

/// Runs a tool on an archive, without any cluster.
pub fn run_on_archive(tool: [&str; 2], archive: &Path, arguments: &[&str]) -> Ended {
    let config = ConfigDir::new(&[]);
    let mut command = config.command();
    command.args(tool).arg(archive).args(arguments);
    run_to_the_end(command)
}

/// Verifies and restores an archive, and compares the result with the archive's `restored.md5`.
pub fn assert_restored_byte_for_byte(archive: &Path) {
    assert_ended(&run_on_archive(["archive", "--to"], archive, &["--verify"]), 0, "are intact");
    let into = tempfile::tempdir().unwrap();
    let arguments = ["--into", into.path().to_str().unwrap()];
    let restored = run_on_archive(["restore", "--from"], archive, &arguments);
    assert_ended(&restored, 0, "contains the namespace");
    let sums = fs::read_to_string(archive.join("restored.md5")).unwrap();
    assert!(sums.contains("fsimage_") && sums.contains("edits_"));
    for (sum, name) in sums.lines().map(|line| line.split_once("  ").unwrap()) {
        let content = fs::read(into.path().join("current").join(name)).unwrap();
        assert_eq!(hex::encode(Md5::digest(content)), sum, "{name}");
    }
}

/// A running archiver.
pub struct Service {
    child: Child,
    log: PathBuf,
    metrics: PathBuf,
}

impl Service {
    pub fn await_logged(&self, text: &str) {
        await_text(text, || fs::read_to_string(&self.log).unwrap());
    }

    /// Runs `change` while the archiver is suspended, so that the archiver sees no outage.
    pub fn suspended(&self, change: impl FnOnce()) {
        kill_process(Pid::from_child(&self.child), Signal::STOP).unwrap();
        change();
        kill_process(Pid::from_child(&self.child), Signal::CONT).unwrap();
    }

    pub fn await_metric(&self, text: &str) {
        await_text(text, || fs::read_to_string(&self.metrics).unwrap_or_default());
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        eprintln!("{}", fs::read_to_string(&self.log).unwrap_or_default());
    }
}

/// Waits until the result of `read` contains the text.
pub fn await_text(text: &str, read: impl Fn() -> String) {
    let deadline = Instant::now() + Duration::from_secs(40);
    while !read().contains(text) {
        assert!(Instant::now() < deadline, "no {text:?} in {}", read());
        std::thread::sleep(Duration::from_millis(100));
    }
}
