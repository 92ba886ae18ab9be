//! The check behind both `ok-to-stop` commands, for one journal.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_conf::HostPort;
use hadoop_peers::poller::ClusterAccess;
use hadoop_peers::restart::{
    Member, NameNodes, QuorumProbe, QuorumState, TestFinding, WriterState,
};
use hadoop_peers::state::TEST_DISK_METHOD;
use itertools::Itertools;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::write_evidence::WriteEvidence;

/// The time within which a NameNode normally completes an edit log roll.
const ROLL_DURATION: Duration = Duration::from_millis(400);

/// The time without edits after which the NameNodes are believed if they all appear to be stopped
/// or standby. A firewall refuses connections too, and the site files may omit a NameNode.
const NO_WRITER_GAP: Duration = Duration::from_secs(3);

/// The time for which one check waits for new edits.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);

const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(25);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The directory that the advised write creates and deletes.
const TEST_DIRECTORY: &str = "/.ok-to-stop";

/// The question whether one journal survives the loss of one node.
pub struct StopCheck {
    /// The clients for the journal's nodes.
    pub probe: QuorumProbe,
    namenodes: NameNodes,
    /// The address of the node to be stopped, as it appears in the journal's list of nodes.
    pub node: String,
    created: Instant,
    /// The evidence outlasts a call of `judge`, so that no edit is missed between two calls.
    evidence: Mutex<WriteEvidence>,
}

/// The result of a [`StopCheck`].
pub struct StopVerdict<'a> {
    /// The check.
    pub check: &'a StopCheck,
    /// The latest poll.
    pub quorum: QuorumState,
    writer: WriterState,
    /// Whether the active NameNode is known to be in safe mode, in which nothing can be written.
    is_in_safe_mode: bool,
    /// The other nodes that are in sync, but whose connections from the writer are untested. The
    /// list is empty if too few nodes are in sync.
    untested: Vec<String>,
}

impl StopCheck {
    /// Creates the check without calling any server.
    pub fn new(probe: QuorumProbe, node: &HostPort, access: &ClusterAccess) -> Self {
        let namenodes =
            NameNodes::new(probe.journal.namenodes.clone(), access.to_namenodes.clone());
        let evidence = Mutex::new(WriteEvidence::new(probe.writer_max_idle));
        Self { probe, namenodes, node: node.to_string(), created: Instant::now(), evidence }
    }

    /// During a roll no node has an open segment, so every node appears to be excluded. A refusal
    /// for that reason is therefore checked again.
    pub async fn judge(&self) -> StopVerdict<'_> {
        let verdict = self.judge_once().await;
        if verdict.has_majority() || !verdict.others().any(Member::needs_roll) {
            return verdict;
        }
        sleep(ROLL_DURATION).await;
        self.judge_once().await
    }

    /// Makes the next verdict depend on new edits. A caller that has to wait for something else
    /// would otherwise approve a stop with an outdated test of the connections.
    pub fn discard_evidence(&self) {
        self.evidence.lock().discard();
    }

    async fn judge_once(&self) -> StopVerdict<'_> {
        let writer = self.namenodes.writer().await;
        let quorum = self.record(self.probe.poll()).await;
        let mut verdict =
            StopVerdict { check: self, quorum, writer, is_in_safe_mode: false, untested: vec![] };
        if verdict.has_majority() && verdict.writer == WriterState::None {
            verdict.confirm_no_writer().await;
        }
        if verdict.has_majority() && verdict.writer != WriterState::None {
            verdict.await_edits().await;
            verdict.test_disks().await;
            if verdict.has_majority() {
                verdict.untested = verdict.find_untested();
            }
        }
        let awaits_roll = !verdict.has_majority() && verdict.others().any(Member::needs_roll);
        if awaits_roll || !verdict.untested.is_empty() {
            verdict.is_in_safe_mode = self.namenodes.is_in_safe_mode(&verdict.writer).await;
        }
        verdict
    }

    /// Runs a poll, and adds its result to the evidence.
    async fn record(&self, poll: impl Future<Output = QuorumState>) -> QuorumState {
        let begun = self.created.elapsed();
        let quorum = poll.await;
        self.evidence.lock().record(begun, &quorum);
        quorum
    }
}

impl StopVerdict<'_> {
    /// Polls again after a pause. A failover may be running, or a firewall may hide the writer.
    async fn confirm_no_writer(&mut self) {
        let last_txid = self.quorum.last_txid();
        sleep(NO_WRITER_GAP.saturating_sub(self.quorum.writer_silence().unwrap_or_default())).await;
        self.writer = self.check.namenodes.writer().await;
        self.quorum = self.check.record(self.check.probe.poll()).await;
        if self.writer == WriterState::None && self.quorum.last_txid() > last_txid {
            self.writer = WriterState::Uncertain;
        }
    }

    /// Watches the other nodes until new edits have tested their connections, or until a timeout.
    async fn await_edits(&mut self) {
        let deadline = Instant::now() + WRITE_TIMEOUT;
        let first_poll = self.quorum.clone();
        let mut interval = FIRST_POLL_INTERVAL;
        while !self.find_untested().is_empty() && Instant::now() < deadline {
            sleep(interval).await;
            interval = (interval * 2).min(MAX_POLL_INTERVAL);
            let poll = self.check.probe.confirm(&first_poll, Member::has_segment);
            self.quorum = self.check.record(poll).await;
        }
    }

    /// Discounts each node that fails a test write. A new edit shows that a majority syncs, but a
    /// slower node may skip its syncs, and would be needed after the stop.
    async fn test_disks(&mut self) {
        let probe = &self.check.probe;
        let tests = self.others().filter(|node| node.is_in_sync()).map(async |node| {
            let why = probe.call(node, TEST_DISK_METHOD).await.err()?;
            Some((node.address.clone(), why))
        });
        let failures: Vec<_> = join_all(tests).await.into_iter().flatten().collect();
        let poll = async {
            let mut quorum = probe.confirm(&self.quorum, Member::is_in_sync).await;
            for node in quorum.members.iter_mut().filter(|node| node.is_in_sync()) {
                if let Some((_, why)) = failures.iter().find(|(it, _)| *it == node.address) {
                    node.test_finding = Some(TestFinding::DiskTestFailed(why.clone()));
                }
            }
            quorum
        };
        self.quorum = self.check.record(poll).await;
    }

    fn find_untested(&self) -> Vec<String> {
        let evidence = self.check.evidence.lock();
        let counted = self.others().filter(|node| node.is_dependable(&self.writer));
        counted.filter(|node| !evidence.is_reached(node)).map(|it| it.address.clone()).collect()
    }

    fn others(&self) -> impl Iterator<Item = &Member> {
        self.quorum.members.iter().filter(|member| member.address != self.check.node)
    }

    /// Returns the number of other nodes that count towards the majority.
    pub fn remaining(&self) -> usize {
        self.quorum.remaining_without(&self.check.node, &self.writer)
    }

    /// Whether a node counts towards the majority.
    pub fn counts(&self, address: &str) -> bool {
        self.others().any(|node| node.address == address && node.is_dependable(&self.writer))
    }

    fn has_majority(&self) -> bool {
        self.remaining() >= self.quorum.majority()
    }

    /// Whether the node can be stopped.
    pub fn is_ok(&self) -> bool {
        self.has_majority() && !self.is_unknown()
    }

    /// Whether enough nodes are in sync, but it is unknown whether the writer can use them.
    pub fn is_unknown(&self) -> bool {
        !self.untested.is_empty() && !self.is_in_safe_mode
    }

    /// Whether a client's write would settle an unknown result. No write is advised without a
    /// majority in sync, because it could abort the NameNode.
    pub fn needs_write(&self) -> bool {
        let lacks_namenodes = self.check.probe.journal.namenodes.is_empty();
        self.is_unknown() && (self.writer.active().is_some() || lacks_namenodes)
    }

    /// Returns the commands for a small write that leaves nothing behind, if a write is needed.
    fn write_command(&self) -> Option<String> {
        let path = match &self.check.probe.journal.nameservice {
            Some(nameservice) => format!("hdfs://{nameservice}{TEST_DIRECTORY}"),
            None => TEST_DIRECTORY.to_owned(),
        };
        self.needs_write().then(|| format!("hdfs dfs -mkdir -p {path} && hdfs dfs -rmdir {path}"))
    }

    /// Returns the reason why the node can be stopped without a test of the writer's connections.
    pub fn not_checked(&self) -> Option<&'static str> {
        (self.is_ok() && !self.untested.is_empty()).then_some("the NameNode is in safe mode")
    }

    /// Describes the other nodes that do not count towards the majority, and any other obstacle.
    pub fn problems(&self) -> Vec<String> {
        let missing = self.others().filter(|member| !member.is_dependable(&self.writer));
        let mut problems: Vec<_> = missing.map(Member::describe).collect();
        if self.is_in_safe_mode && !self.has_majority() {
            let problem = "the active NameNode is in safe mode, so it cannot start a new segment";
            problems.push(problem.to_owned());
        } else if let Some(command) = self.write_command() {
            problems.push(format!(
                "it is unknown whether the NameNode can write to {}, because the NameNode is idle",
                self.untested.iter().join(" and ")
            ));
            problems.push(format!(
                "--wait waits for the next write or roll; to be faster, run this meanwhile: \
                 {command}"
            ));
        } else if self.is_unknown() {
            problems
                .push("it is unknown which NameNode is active; run `zkfc-rs status`".to_owned());
        }
        problems
    }
}
