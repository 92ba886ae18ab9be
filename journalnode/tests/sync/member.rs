use std::fs;
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::AtomicU8;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use super::support::bare_command;
pub use super::support::served::J;
use super::support::served::Served;

/// Every node has a loopback address of its own: a port that was free a moment ago may be
/// taken by any connection.
pub const PORT: u16 = 8485;

static NODES: AtomicU8 = AtomicU8::new(1);

/// One daemon of a quorum, from the view of a writer.
pub struct Member {
    pub host: String,
    settings: Vec<String>,
    served: Served,
}

impl Deref for Member {
    type Target = Served;

    fn deref(&self) -> &Served {
        &self.served
    }
}

impl DerefMut for Member {
    fn deref_mut(&mut self) -> &mut Served {
        &mut self.served
    }
}

impl Member {
    /// Allocates an address without starting the daemon.
    pub fn new() -> Self {
        let (pid, node) = (std::process::id(), NODES.fetch_add(1, Relaxed));
        let host = format!("127.{}.{}.{node}", 64 + (pid >> 8) % 128, pid % 256);
        Self { host, settings: Vec::new(), served: Served::stopped() }
    }

    /// Sets what the next start reads besides its addresses and directory.
    pub fn configure(&mut self, settings: Vec<String>) {
        self.settings = settings;
    }

    pub async fn start(&mut self) {
        let own = [
            format!("dfs.journalnode.rpc-address={}:{PORT}", self.host),
            format!("dfs.journalnode.http-address={}:0", self.host),
        ];
        let settings = own.iter().chain(&self.settings);
        let settings: Vec<_> = settings.map(|setting| setting.split_once('=').unwrap()).collect();
        self.served.configure(&settings);
        self.served.run().await;
    }

    /// Returns the tool `journalnode rejoin`, with this node's settings.
    pub fn rejoin_command(&self) -> Command {
        let mut command = bare_command();
        let edits = format!("dfs.journalnode.edits.dir={}", self.edits().display());
        command.arg("rejoin").args(self.settings.iter().chain([&edits]).flat_map(|it| ["-D", it]));
        command
    }

    /// Loses everything on disk. Must not be running.
    pub fn wipe(&self) {
        assert!(!self.is_running());
        fs::remove_dir_all(self.served.edits()).unwrap();
    }

    pub fn root(&self) -> PathBuf {
        self.served.edits().join(J)
    }

    /// Names of the edits files.
    pub fn edit_files(&self) -> Vec<String> {
        let Ok(entries) = fs::read_dir(self.root().join("current")) else { return Vec::new() };
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<_> = names.filter(|name| name.starts_with("edits_")).collect();
        names.sort();
        names
    }

    pub async fn promised(&self) -> u64 {
        self.state().await.last_promised_epoch
    }

    /// Reports the committed transaction in a heartbeat.
    pub async fn commit(&self, epoch: u64, committed: u64) {
        let info = self.use_epoch(epoch).info_committed(committed);
        self.heartbeat(info).await.unwrap();
    }

    /// Writes a finalized, fully committed segment.
    pub async fn write_segment(&self, epoch: u64, first: u64, last: u64) {
        self.use_epoch(epoch).segment(first, last).await;
        self.commit(epoch, last).await;
    }
}

const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

const POLL: Duration = Duration::from_millis(10);

/// Three daemons that are configured as peers and poll each other frequently.
pub struct Quorum {
    pub nodes: [Member; 3],
}

impl Quorum {
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts every node with the automatic rejoin, and with these additional settings.
    pub async fn start_with(settings: &[&str]) -> Self {
        Self::start_plain(&[&["dfs.journalnode.enable.sync.format=true"], settings].concat()).await
    }

    /// Starts every node with only these additional settings.
    pub async fn start_plain(settings: &[&str]) -> Self {
        let mut nodes = [(); 3].map(|()| Member::new());
        let hosts = nodes.each_ref().map(|node| format!("{}:{PORT}", node.host));
        let mut all = vec![
            format!("dfs.namenode.shared.edits.dir=qjournal://{}/{J}", hosts.join(";")),
            "dfs.journalnode.sync.interval=20".to_owned(),
            "dfs.journalnode.sync.format.wait=0".to_owned(),
        ];
        all.extend(settings.iter().map(|setting| (*setting).to_owned()));
        for node in &mut nodes {
            node.configure(all.clone());
            node.start().await;
        }
        Self { nodes }
    }

    /// All formatted, then epoch 1 promised by all: as a NameNode does it, which formats every
    /// node before it writes.
    pub async fn formatted_with(settings: &[&str]) -> Self {
        let quorum = Self::start_with(settings).await;
        for node in &quorum.nodes {
            node.format().await;
        }
        for node in &quorum.nodes {
            node.new_epoch(1).await.unwrap();
        }
        quorum
    }
}

/// Waits until the condition is true.
pub async fn until(what: &str, mut so: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !so().await {
        assert!(Instant::now() < deadline, "never: {what}");
        tokio::time::sleep(POLL).await;
    }
}

/// Waits for a few sync rounds, so that a test can check that something did not happen.
pub async fn some_rounds() {
    tokio::time::sleep(Duration::from_millis(300)).await;
}
