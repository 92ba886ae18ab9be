use std::fs::{self, File};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::Command;

use hadoop_proto::Message;
use hadoop_proto::qjournal::{GetEditLogManifestResponseProto, GetJournalStateResponseProto};
use rustix::process::Signal;

use super::image::Image;
use super::sandbox::Sandbox;
use crate::support::{ConfigDir, Node, Q_JOURNAL, RawConnection, Reply, requests};

pub const JOURNAL: &str = "j";
/// The port is free, because each test has its own network namespace.
pub const RPC_ADDRESS: &str = "127.0.0.1:8485";

/// The point in an operation at which the power fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutPoint {
    /// Before the sync with this index, or after the response if there are fewer syncs.
    BeforeSync(u64),
    /// Right after the request is sent, so that the cut can interrupt a system call.
    InFlight,
}

/// A finalized segment that the node must have.
pub struct Segment {
    pub first: u64,
    pub last: u64,
    pub content: Vec<u8>,
}

/// A `journalnode` process whose edits and index are on an image.
pub struct Host {
    pub image: Image,
    config: ConfigDir,
    library: PathBuf,
    countdown: PathBuf,
    skipped_syncs: String,
    node: Option<Node>,
    connection: Option<RawConnection>,
    cut_point: Option<CutPoint>,
}

impl Host {
    /// `skipped_syncs` is a pattern for `data/syncs.c`. An empty pattern skips nothing.
    pub fn new(sandbox: &Sandbox, file_system: &str, skipped_syncs: &str) -> Self {
        let image = Image::create(sandbox, file_system);
        let config = ConfigDir::new(&[
            ("dfs.journalnode.edits.dir", image.mount_point.join("edits").to_str().unwrap()),
            ("dfs.journalnode.rpc-address", RPC_ADDRESS),
            ("dfs.journalnode.sync.interval", "100"),
            ("dfs.journalnode.enable.sync.format", "true"),
            ("dfs.journalnode.sync.format.wait", "0"),
        ]);
        Self {
            image,
            library: sandbox.path("syncs"),
            countdown: config.path().join("countdown"),
            config,
            skipped_syncs: skipped_syncs.to_owned(),
            node: None,
            connection: None,
            cut_point: None,
        }
    }

    /// Starts the node without peers, so that the syncer cannot replace what a cut has destroyed.
    pub fn start(&mut self) {
        self.spawn(self.config.command());
    }

    pub fn start_with_peers(&mut self, quorum_uri: &str) {
        let mut command = self.config.command();
        command.arg("-D").arg(format!("dfs.namenode.shared.edits.dir={quorum_uri}"));
        self.spawn(command);
    }

    fn spawn(&mut self, mut command: Command) {
        self.node = None;
        command.env("LD_PRELOAD", &self.library);
        command.env("SYNC_COUNTDOWN", &self.countdown).env("SKIP_SYNC", &self.skipped_syncs);
        let node = self.node.insert(Node::start(command));
        self.connection = Some(RawConnection::open(node.rpc));
    }

    /// Kills the node, and durably deletes its edits directory.
    pub fn wipe(&mut self) {
        self.node = None;
        fs::remove_dir_all(self.image.mount_point.join("edits")).unwrap();
        self.image.commit_metadata().unwrap();
    }

    /// Interrupts the next operation at `point`. The caller must then call `cut_power`.
    pub fn interrupt_at(&mut self, point: CutPoint) {
        self.cut_point = Some(point);
        if let CutPoint::BeforeSync(index) = point {
            File::create(&self.countdown).unwrap().set_len(index).unwrap();
        }
    }

    /// Discards all unsynced changes, and leaves the node stopped.
    pub fn cut_power(&mut self) {
        self.image.shut_down();
        self.node = None;
        self.image.remount();
        if let Some(CutPoint::BeforeSync(_)) = self.cut_point.take() {
            fs::remove_file(&self.countdown).unwrap();
        }
    }

    /// Makes a call that the node must not refuse. Returns `None` if the call is interrupted.
    pub fn call(&mut self, method: &str, request: &impl Message) -> Option<Reply> {
        let connection = self.connection.as_mut().unwrap();
        let sent = connection.send(Q_JOURNAL, method, &request.encode_to_vec());
        if self.cut_point == Some(CutPoint::InFlight) {
            return None;
        }
        match sent.and_then(|()| connection.reply()) {
            Ok(reply @ Reply::Success(_)) => Some(reply),
            Ok(refusal) => panic!("the node refused {method}: {refusal:?}"),
            Err(error) => {
                let status = self.node.as_mut().unwrap().exited();
                let is_killed = status.and_then(|s| s.signal()) == Some(Signal::KILL.as_raw());
                assert!(is_killed && self.cut_point.is_some(), "{method}: {error}, {status:?}");
                None
            }
        }
    }

    pub fn assert_promised(&mut self, epoch: u64) {
        let reply = self.call("getJournalState", &requests::journal_state(JOURNAL));
        let promised = reply.unwrap().ok::<GetJournalStateResponseProto>().last_promised_epoch;
        assert!(promised >= epoch, "lost the promise of epoch {epoch}: found {promised}");
    }

    pub fn assert_finalized(&mut self, segments: &[Segment]) {
        let reply = self.call("getEditLogManifest", &requests::manifest(JOURNAL, 1, false));
        let logs = reply.unwrap().ok::<GetEditLogManifestResponseProto>().manifest.logs;
        for Segment { first, last, content } in segments {
            let is_listed = logs.iter().any(|l| l.start_tx_id == *first && l.end_tx_id == *last);
            assert!(is_listed, "lost the finalized segment {first}-{last}");
            self.assert_content(&finalized_name(*first, *last), content);
        }
    }

    /// Asserts that a segment file starts with `content`. Padding may follow.
    pub fn assert_content(&self, name: &str, content: &[u8]) {
        let path = self.image.mount_point.join(format!("edits/{JOURNAL}/current/{name}"));
        assert!(fs::read(path).unwrap().starts_with(content), "lost edits in {name}");
    }
}

pub fn finalized_name(first: u64, last: u64) -> String {
    format!("edits_{first:019}-{last:019}")
}
