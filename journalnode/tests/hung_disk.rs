//! A hung disk blocks only its own journal.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::{Environment, GenericOptions};
use journalnode::daemon::{Daemon, Exit};
use rustix::fs::{CWD, Mode, mkfifoat};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::support::hooked_disk::{HookedDisk, WAIT_TIMEOUT, eventually};
use crate::support::served::Served;
use crate::support::writer::Writer;

/// Returns an edits directory with the formatted journals `a` and `b`.
async fn with_two_journals() -> (TempDir, Arc<HookedDisk>) {
    let (base, disk) = (TempDir::new().unwrap(), Arc::<HookedDisk>::default());
    let node = disk.node(base.path());
    for name in ["a", "b"] {
        Writer::of(&node, name).await;
    }
    node.close().await;
    (base, disk)
}

#[tokio::test(flavor = "multi_thread")]
async fn loading_does_not_block_the_caller_and_survives_cancellation() {
    let (base, disk) = with_two_journals().await;
    let node = disk.node(base.path());
    let (begun, release) = disk.hang("read_dir", base.path().join("a/current"));
    tokio::select! {
        _ = node.journal("a", None) => panic!("the disk did not hang"),
        _ = begun => {}
    }
    node.journal("b", None).await.unwrap();
    let (loaded, ()) = tokio::join!(node.journal("a", None), async { drop(release) });
    assert!(loaded.unwrap().status().is_formatted());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hung_journal_does_not_keep_another_journal_from_closing() {
    let (base, disk) = with_two_journals().await;
    let node = disk.node(base.path());
    for name in ["a", "b"] {
        node.journal(name, None).await.unwrap();
    }
    let (_, release) = disk.hang("changed_at", base.path().join("a/current"));
    tokio::join!(node.close(), async {
        eventually("b is closed", || !base.path().join("b/in_use.lock").exists()).await;
        drop(release);
    });
    assert!(!base.path().join("a/in_use.lock").exists());
}

/// A named pipe in place of a file. Opening the pipe blocks until this value is dropped.
struct HungFile(PathBuf);

impl HungFile {
    fn replace(path: PathBuf) -> Self {
        fs::remove_file(&path).unwrap();
        mkfifoat(CWD, &path, Mode::RWXU).unwrap();
        Self(path)
    }
}

impl Drop for HungFile {
    fn drop(&mut self) {
        let _writer = fs::File::options().read(true).write(true).open(&self.0);
        let _ = fs::remove_file(&self.0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_daemon_whose_disk_hangs_at_startup_is_not_ready_and_can_be_stopped() {
    let (base, _) = with_two_journals().await;
    let _hung = HungFile::replace(base.path().join("a/current/last-promised-epoch"));
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = listener.local_addr().unwrap();
    let settings = [
        &format!("dfs.journalnode.edits.dir={}", base.path().display()),
        "dfs.journalnode.rpc-address=127.0.0.1:0",
        "dfs.journalnode.http-address=127.0.0.1:0",
        "dfs.nameservices=a",
        "dfs.ha.namenodes.a=nn1",
        &format!("dfs.namenode.rpc-address.a.nn1={silent}"),
        &format!("dfs.namenode.shared.edits.dir=qjournal://{silent}/a"),
    ];
    let arguments = settings.into_iter().flat_map(|setting| ["-D", setting]).map(str::to_owned);
    let conf = GenericOptions::parse(arguments).unwrap().load(Environment::empty()).unwrap();
    let daemon = Daemon::start(conf, Arc::default()).await.unwrap();
    let (http, (stop, stopped)) = (daemon.http_address(), oneshot::channel());
    let serving = tokio::spawn(daemon.serve(async { stopped.await.unwrap_or(Exit::Terminated) }));
    eventually("a is being loaded", || base.path().join("a/in_use.lock").exists()).await;

    let (mut stream, mut response) = (TcpStream::connect(http).await.unwrap(), String::new());
    stream.write_all(b"GET /ready HTTP/1.0\r\n\r\n").await.unwrap();
    timeout(WAIT_TIMEOUT, stream.read_to_string(&mut response)).await.unwrap().unwrap();
    assert!(response.contains(" 503 ") && response.contains("slow or hung"), "{response}");

    stop.send(Exit::Terminated).unwrap();
    assert_eq!(timeout(WAIT_TIMEOUT, serving).await.unwrap().unwrap(), Exit::Terminated);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_hangs_on_the_disk_does_not_prevent_a_shutdown() {
    const CALL_TIMEOUT: Duration = Duration::from_millis(500);
    let mut served = Served::with_writer().await;
    let _hung = HungFile::replace(served.file("VERSION"));
    let until_a_call_hangs =
        async { while timeout(CALL_TIMEOUT, served.try_format()).await.is_ok() {} };
    timeout(WAIT_TIMEOUT, until_a_call_hangs).await.unwrap();
    timeout(WAIT_TIMEOUT, served.restart()).await.unwrap();
}
