//! Delays the shutdown of this node while the shutdown would break the quorum of a writer.
//!
//! The node announces that it is leaving, and only then polls its peers. If two nodes stop
//! together, the later node therefore either sees the other's announcement or finds that the other
//! has exited.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, select_all};
use hadoop_peers::restart::{Member, NameNodes, QuorumProbe, QuorumState};
use hadoop_peers::state::ShutdownPhase;
use hadoop_process::task;
use journalnode_log::types::TxId;
use rand::Rng;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, info, warn};

use super::quorum::{RestartRules, WriterEvidence};
use super::roll_requester::RollRequester;
use super::schedule::{RollCheck, ShutdownRollSchedule};
use super::writer_monitor::WriterMonitor;
use crate::journal::Journal;
use crate::node::JournalNode;

/// The range of the pause between two attempts to exit, in milliseconds. The pause is random, so
/// that nodes that are stopping together do not keep blocking each other.
const PAUSE_MS: std::ops::Range<u64> = 50..500;

const WRITER_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// One journal that the shutdown may have to wait for.
pub(super) struct GuardedJournal<'a> {
    probe: &'a QuorumProbe,
    writer: WriterMonitor<'a>,
    /// `None` if this node may not request rolls.
    requester: Option<RollRequester<'a>>,
    rolls: ShutdownRollSchedule,
    signalled_at: Instant,
    /// This node's open segment before the last poll. A roll since then makes the poll outdated.
    polled_segment: Option<TxId>,
    /// The last poll of all nodes.
    quorum: Option<QuorumState>,
    /// The reason why the shutdown waits for this journal.
    obstacle: Option<String>,
}

/// Returns when the node may exit: as soon as that is safe, after `limit`, or when `interrupt`
/// completes.
pub(super) async fn await_safe_shutdown(
    node: &JournalNode,
    mut journals: Vec<GuardedJournal<'_>>,
    limit: Duration,
    interrupt: impl Future<Output = ()>,
) {
    let waited = tokio::select! {
        biased;
        waited = timeout(limit, leave_when_safe(node, &mut journals, limit)) => Some(waited),
        () = interrupt => None,
    };
    node.set_shutdown_phase(ShutdownPhase::Leaving);
    let obstacles = journals.iter().filter_map(|journal| journal.obstacle.as_deref());
    let obstacles: Vec<_> = obstacles.collect();
    let why = match obstacles.is_empty() {
        true => "the other JournalNodes or the NameNodes did not respond".to_owned(),
        false => obstacles.join("; "),
    };
    match waited {
        Some(Ok(())) => {}
        Some(Err(_)) => error!(
            "shutting down after waiting {limit:?}, although the active NameNode may lose its \
             quorum and abort: {why}"
        ),
        None => warn!("shutting down immediately because of a second signal, although {why}"),
    }
}

/// Polls the NameNodes and the peers concurrently. A silent peer must not delay the exit after the
/// writer has stopped, and a silent NameNode must not delay an exit that the quorum allows.
async fn leave_when_safe(node: &JournalNode, journals: &mut [GuardedJournal<'_>], limit: Duration) {
    let writers: Vec<_> = journals.iter().map(|journal| journal.writer.clone()).collect();
    tokio::select! {
        biased;
        () = await_lasting_majorities(node, journals, limit) => {}
        () = monitor_writers(node, &writers) => {}
    }
    for writer in writers.iter().filter(|writer| writer.evidence().allows_exit(None)) {
        info!(journal = %writer.journal_id, "not waiting for the other JournalNodes, because no \
            edits are arriving and no active NameNode is reachable");
    }
}

/// Keeps the evidence about each writer up to date, until no writer needs this node.
async fn monitor_writers(node: &JournalNode, writers: &[WriterMonitor<'_>]) {
    let monitor = async |index: usize| loop {
        if let Some(journal) = journal_in_quorum(node, writers[index].journal_id) {
            writers[index].refresh(&journal).await;
        }
        if !writers.iter().any(|writer| may_need(writer, node)) {
            return;
        }
        sleep(WRITER_POLL_INTERVAL).await;
    };
    if !writers.is_empty() {
        select_all((0..writers.len()).map(|index| Box::pin(monitor(index)))).await;
    }
}

/// Returns when each journal that has a writer keeps its quorum without this node.
async fn await_lasting_majorities(
    node: &JournalNode,
    journals: &mut [GuardedJournal<'_>],
    limit: Duration,
) {
    let mut has_logged = false;
    loop {
        node.set_shutdown_phase(ShutdownPhase::Waiting);
        join_all(journals.iter_mut().map(|journal| journal.poll(node))).await;
        node.set_shutdown_phase(ShutdownPhase::Leaving);
        let allowed = join_all(journals.iter().map(|journal| journal.allows_exit(node))).await;
        if !allowed.contains(&false) {
            return;
        }
        node.set_shutdown_phase(ShutdownPhase::Waiting);
        let updates = journals.iter_mut().zip(allowed);
        join_all(updates.map(|(journal, is_allowed)| journal.record_attempt(node, is_allowed)))
            .await;
        let obstacle = journals
            .iter()
            .filter(|journal| journal.writer.evidence() != WriterEvidence::Pending)
            .find_map(|journal| journal.obstacle.as_ref());
        if let Some(obstacle) = obstacle
            && !std::mem::replace(&mut has_logged, true)
        {
            info!(
                "delaying the shutdown for up to {limit:?}, because {obstacle}. Send a second \
                 signal to stop this node immediately"
            );
        }
        sleep(Duration::from_millis(task::rng().random_range(PAUSE_MS))).await;
    }
}

impl<'a> GuardedJournal<'a> {
    pub(super) fn new(
        probe: &'a QuorumProbe,
        namenodes: &'a NameNodes,
        requester: Option<RollRequester<'a>>,
        wait: Duration,
    ) -> Self {
        Self {
            probe,
            writer: WriterMonitor::new(probe.journal.id(), namenodes),
            requester,
            rolls: ShutdownRollSchedule::new(wait),
            signalled_at: Instant::now(),
            polled_segment: None,
            quorum: None,
            obstacle: None,
        }
    }

    /// Finds the nodes that are in sync. This may take seconds, so it is done before this node
    /// announces that it is leaving.
    async fn poll(&mut self, node: &JournalNode) {
        self.polled_segment = open_segment(node, self.probe.journal.id());
        self.quorum =
            if may_need(&self.writer, node) { Some(self.probe.poll().await) } else { None };
    }

    /// Whether this journal lets the node exit. The node has announced that it is leaving.
    async fn allows_exit(&self, node: &JournalNode) -> bool {
        match &self.quorum {
            _ if !may_need(&self.writer, node) => true,
            Some(quorum) => {
                let confirmed = self.probe.confirm(quorum, Member::is_in_sync).await;
                self.writer.evidence().allows_exit(Some(&confirmed))
            }
            None => false,
        }
    }

    /// Runs after an attempt to exit. If this journal blocked the exit, requests a roll for any
    /// peers that need it. The peers' own requests may come too late, or not at all.
    async fn record_attempt(&mut self, node: &JournalNode, is_allowed: bool) {
        self.obstacle = None;
        let Some(quorum) = self.quorum.as_ref().filter(|_| !is_allowed) else { return };
        let journal = self.probe.journal.id();
        let missing = quorum.describe_missing();
        let obstacle = self
            .obstacle
            .insert(format!("journal {journal} needs this node for its quorum: {missing}"));
        if !quorum.members.iter().any(Member::needs_roll) {
            return;
        }
        let writer = self.writer.namenodes.writer().await;
        if self.writer.namenodes.is_in_safe_mode(&writer).await {
            obstacle.push_str("; no segment can start while the active NameNode is in safe mode");
        } else if let Some(requester) = &mut self.requester {
            let is_needed = || {
                self.rolls.allows_request(self.signalled_at.elapsed())
                    && open_segment(node, journal) == self.polled_segment
            };
            if requester.request(&writer, quorum, is_needed).await == RollCheck::Requested {
                self.rolls.record_request(self.signalled_at.elapsed());
            }
        }
    }
}

/// Whether a writer may need this node for its quorum.
fn may_need(writer: &WriterMonitor<'_>, node: &JournalNode) -> bool {
    journal_in_quorum(node, writer.journal_id).is_some() && !writer.evidence().allows_exit(None)
}

fn journal_in_quorum(node: &JournalNode, journal: &str) -> Option<Arc<Journal>> {
    node.loaded_by_name(journal).filter(|journal| journal.may_be_in_quorum())
}

fn open_segment(node: &JournalNode, journal: &str) -> Option<TxId> {
    node.loaded_by_name(journal)?.status().open_segment
}
