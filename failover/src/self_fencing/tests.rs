//! The fixtures that the tests of the enforcer, the keeper and the lease store share.
//!
//! The tests use real sockets and processes, but must pass on an overloaded machine. Tokio's clock
//! is therefore frozen, so that a timeout expires only if a test advances the clock. Leases use the
//! boot clock, which cannot be frozen, so tests start from [`expired_lease`] or [`valid_lease`].

use std::cell::RefCell;
use std::os::fd::OwnedFd;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Once, mpsc};
use std::time::Duration;
use std::{fs, io, thread};

use hadoop_conf::HostPort;
use rustix::process::Signal;
use tempfile::NamedTempFile;
use test_support::zookeeper::{SimulatedEnsemble, ZnodeSnapshot};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use super::ElectionState;
use super::lease::{Epochs, Lease};
use crate::clock::since_boot;
use crate::election::LocalRole;
use crate::namenode::NameNodeProcess;
use crate::settings::ZooKeeperSettings;
use crate::types::ActiveNode;
use crate::zookeeper::{ElectionPaths, ZooKeeperLock, ZooKeeperSession};

/// The real time after which a test stops waiting and fails.
const TEST_TIMEOUT: Duration = Duration::from_secs(120);

const CHECK_INTERVAL: Duration = Duration::from_millis(1);

pub(crate) const HOUR: Duration = Duration::from_secs(3600);

pub(super) const OWN_EPOCH: u64 = 4;
pub(super) const HIGHER_EPOCH: u64 = 5;

/// Returns the responses of three JournalNodes that have promised the same epoch.
pub(super) fn epochs(epoch: u64) -> Epochs {
    vec![Some(epoch); 3]
}

/// Returns a lease that does not expire during a test.
pub(super) fn valid_lease() -> Lease {
    Lease::new(since_boot() + HOUR, epochs(OWN_EPOCH))
}

/// Returns an expired lease that has not been enforced yet.
pub(super) fn expired_lease() -> Lease {
    Lease::new(Duration::ZERO, epochs(OWN_EPOCH))
}

/// Returns the state of a controller that holds the lock and has just promoted its NameNode.
pub(super) fn active_holder(session: Arc<ZooKeeperSession>) -> ElectionState {
    ElectionState {
        role: LocalRole::Active,
        is_paused: false,
        is_in_election: true,
        session: Some(session),
        promoted_at: Some(Instant::now()),
    }
}

/// Waits for a condition without advancing Tokio's clock.
pub(super) async fn until(condition: impl AsyncFn() -> bool) {
    let deadline = since_boot() + TEST_TIMEOUT;
    while !condition().await {
        assert!(since_boot() < deadline, "the condition was not met within {TEST_TIMEOUT:?}");
        spawn_blocking(|| thread::sleep(CHECK_INTERVAL)).await.unwrap();
    }
}

/// Keeps the paused clock of a test from jumping to the next timer while the test waits for I/O.
struct FrozenClock {
    _release: mpsc::Sender<()>,
}

impl FrozenClock {
    fn new() -> Self {
        let (release, released) = mpsc::channel();
        // Tokio does not advance a paused clock while a blocking task runs.
        spawn_blocking(move || released.recv_timeout(TEST_TIMEOUT));
        Self { _release: release }
    }
}

/// A ZooKeeper ensemble on the loopback interface, whose sessions time out after an [`HOUR`].
pub(crate) struct TestZooKeeper {
    pub(crate) ensemble: SimulatedEnsemble,
    pub(crate) paths: ElectionPaths,
    pub(super) settings: ZooKeeperSettings,
    _clock: FrozenClock,
}

impl TestZooKeeper {
    /// Starts the ensemble, and freezes Tokio's clock, which must be paused.
    pub(crate) async fn start() -> Self {
        let clock = FrozenClock::new();
        let listener = hadoop_ipc::net::listen(([127, 0, 0, 1], 0).into(), 16, false).unwrap();
        let settings = ZooKeeperSettings {
            quorum: listener.local_addr().unwrap().to_string(),
            session_timeout: HOUR,
            parent: "/hadoop-ha/ns".to_owned(),
            acl: Vec::new(),
            auth: Vec::new(),
            operation_retries: 0,
            tls: None,
            sasl: None,
        };
        let ensemble = SimulatedEnsemble::new(HOUR / 10);
        tokio::spawn(ensemble.clone().lead());
        tokio::spawn(ensemble.clone().serve(listener));
        Self { ensemble, paths: ElectionPaths::below(&settings.parent), settings, _clock: clock }
    }

    /// Opens the session of a new controller process.
    pub(crate) async fn session(&self) -> Arc<ZooKeeperSession> {
        ZooKeeperLock::new(&self.settings).unwrap().open().await.unwrap()
    }

    /// Writes the lock and the breadcrumb, as a promotion does.
    pub(crate) fn promote(&self, node: &ActiveNode) {
        self.ensemble.put(&self.paths.lock, &node.encode());
        self.ensemble.put(&self.paths.breadcrumb, &node.encode());
    }

    pub(crate) fn record_path(&self) -> String {
        format!("{}/self-fencing", self.paths.ledger())
    }

    /// Returns the znode of the lease record.
    pub(crate) fn record(&self) -> Option<ZnodeSnapshot> {
        self.ensemble.znode(&self.record_path())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessState {
    Running,
    Suspended,
    Exited,
}

/// An idle child process that looks like a NameNode in `/proc`.
pub(super) struct ChildNameNode {
    pub(super) process: NameNodeProcess,
    pub(super) address: HostPort,
    child: Child,
}

impl ChildNameNode {
    /// Starts a process that has an in-progress segment open.
    pub(super) async fn active() -> Self {
        Self::with_open_file("edits_inprogress_").await
    }

    pub(super) async fn standby() -> Self {
        Self::with_open_file("fsimage_").await
    }

    async fn with_open_file(prefix: &str) -> Self {
        let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = socket.local_addr().unwrap().port();
        let address = HostPort { host: "127.0.0.1".to_owned(), port };
        let child = Command::new("sh")
            .args(["-c", "read line", "org.apache.hadoop.hdfs.server.namenode.NameNode"])
            .stdin(Stdio::piped())
            .stdout(OwnedFd::from(socket))
            .stderr(NamedTempFile::with_prefix(prefix).unwrap().into_file())
            .spawn()
            .unwrap();
        // A child of another test shares the socket until that child has called `exec`.
        until(async || NameNodeProcess::find(&address).await.is_ok()).await;
        let process = NameNodeProcess::find(&address).await.unwrap();
        let namenode = Self { process, address, child };
        assert_eq!(namenode.state(), ProcessState::Running);
        namenode
    }

    /// Returns the state after all signals so far have taken effect. A signal wakes the process,
    /// so a sleeping process has no signal pending.
    pub(super) fn state(&self) -> ProcessState {
        loop {
            let stat = fs::read_to_string(format!("/proc/{}/stat", self.child.id())).unwrap();
            match stat.split(' ').nth(2).unwrap() {
                "S" => return ProcessState::Running,
                "T" => return ProcessState::Suspended,
                "Z" => return ProcessState::Exited,
                _ => thread::sleep(CHECK_INTERVAL),
            }
        }
    }

    /// Sends a signal as another program would, and waits for the signal to take effect.
    pub(super) fn signal(&self, signal: Signal) {
        self.process.signal(signal).unwrap();
        self.wait_for_signals();
    }

    pub(super) fn wait_for_signals(&self) {
        self.state();
    }
}

impl Drop for ChildNameNode {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

thread_local! {
    static LOG: RefCell<String> = RefCell::default();
}

/// The messages of level `INFO` and above that the test's own thread has logged.
pub(super) struct ThreadLog;

impl ThreadLog {
    pub(super) fn capture() -> Self {
        // A subscriber per thread could miss messages, because `tracing` caches for all threads
        // whether a message is enabled.
        static INSTALL: Once = Once::new();
        INSTALL.call_once(|| tracing_subscriber::fmt().with_writer(|| Self).init());
        LOG.take();
        Self
    }

    /// Returns the number of times that the text has been logged.
    pub(super) fn count(&self, text: &str) -> usize {
        LOG.with_borrow(|log| log.matches(text).count())
    }
}

impl io::Write for ThreadLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        LOG.with_borrow_mut(|log| log.push_str(&String::from_utf8_lossy(bytes)));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
