//! Delays the shutdown of this node while the shutdown would break a quorum.
//!
//! The node announces that it is leaving, and only then polls its peers. If two nodes stop
//! together, the later node therefore either sees the other's announcement or finds that the other
//! has exited, unless it counts on a silent peer after the writer has vanished.

use std::time::Duration;

use futures_util::future::join_all;
use hadoop_common::internal::cluster::ShutdownPhase;
use hadoop_common::internal::task;
use rand::Rng;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, info, warn};

use super::namenodes::NameNodes;
use super::probe::QuorumProbe;
use super::quorum::{Member, QuorumState, WriterState};
use super::roll_requester::RollRequester;
use super::schedule::{RollCheck, ShutdownRollSchedule};
use crate::node::JournalNode;
use crate::types::TxId;

/// The range of the pause between two attempts to exit, in milliseconds. The pause is random, so
/// that nodes that are stopping together do not keep blocking each other.
const PAUSE_MS: std::ops::Range<u64> = 50..500;

/// The time without edits after which the NameNodes are believed if they all appear to be stopped
/// or standby. A firewall refuses connections too, and the site files may omit a NameNode.
pub(super) const NO_WRITER_GAP: Duration = Duration::from_secs(3);

/// What the last attempt to exit has found out about the writer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WriterFinding {
    NotPolled,
    Possible,
    Absent,
    /// The first attempt reached neither it nor a peer. A late exit could abort its successor.
    Vanished,
}

/// One journal that the shutdown may have to wait for.
pub(super) struct GuardedJournal<'a> {
    probe: &'a QuorumProbe,
    namenodes: &'a NameNodes,
    /// `None` if this node may not request rolls.
    requester: Option<RollRequester<'a>>,
    rolls: ShutdownRollSchedule,
    signalled_at: Instant,
    /// This node's open segment before the last poll. A roll since then makes the poll outdated.
    polled_segment: Option<TxId>,
    /// The last poll of all nodes.
    quorum: Option<QuorumState>,
    writer: WriterFinding,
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

async fn leave_when_safe(node: &JournalNode, journals: &mut [GuardedJournal<'_>], limit: Duration) {
    let mut has_logged = false;
    loop {
        node.set_shutdown_phase(ShutdownPhase::Waiting);
        join_all(journals.iter_mut().map(|journal| journal.poll(node))).await;
        node.set_shutdown_phase(ShutdownPhase::Leaving);
        let allowed = join_all(journals.iter().map(|journal| journal.allows_exit(node))).await;
        if !allowed.contains(&false) {
            if journals.iter().any(|journal| journal.writer == WriterFinding::Vanished) {
                warn!(
                    "shutting down although a NameNode and another JournalNode do not respond. \
                     Start this node again soon, because a failover may need it"
                );
            }
            return;
        }
        node.set_shutdown_phase(ShutdownPhase::Waiting);
        let updates = journals.iter_mut().zip(allowed);
        join_all(updates.map(|(journal, is_allowed)| journal.record_attempt(node, is_allowed)))
            .await;
        let Some(obstacle) = journals.iter().find_map(|journal| journal.obstacle.as_ref()) else {
            continue;
        };
        if !std::mem::replace(&mut has_logged, true) {
            info!(
                "delaying the shutdown for up to {limit:?}, because {obstacle}. Send a second \
                 signal to stop this node immediately"
            );
        }
        // A NameNode may become active during the pause.
        journals.iter_mut().for_each(|journal| journal.writer = WriterFinding::Possible);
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
            namenodes,
            requester,
            rolls: ShutdownRollSchedule::new(wait),
            signalled_at: Instant::now(),
            polled_segment: None,
            quorum: None,
            writer: WriterFinding::NotPolled,
            obstacle: None,
        }
    }

    /// Whether a writer may need this node for its quorum.
    fn is_needed(&self, node: &JournalNode) -> bool {
        let journal = node.loaded_by_name(self.probe.journal.id());
        self.writer != WriterFinding::Absent
            && journal.is_some_and(|journal| journal.may_be_in_quorum())
    }

    /// Finds the nodes that are in sync. This may take seconds, so it is done before this node
    /// announces that it is leaving.
    async fn poll(&mut self, node: &JournalNode) {
        if self.writer == WriterFinding::Vanished {
            return;
        }
        self.polled_segment = open_segment(node, self.probe.journal.id());
        self.quorum = if self.is_needed(node) { Some(self.probe.poll().await) } else { None };
    }

    /// Whether the quorum survives without this node, which has announced that it is leaving.
    async fn allows_exit(&self, node: &JournalNode) -> bool {
        match &self.quorum {
            _ if !self.is_needed(node) => true,
            Some(quorum) if self.writer == WriterFinding::Vanished => {
                let confirmed = self.probe.confirm(quorum, Member::has_journal).await;
                confirmed.allows_exit_before_failover(quorum)
            }
            Some(quorum) => {
                self.probe.confirm(quorum, Member::is_in_sync).await.has_lasting_majority()
            }
            None => false,
        }
    }

    /// Runs after an attempt to exit. If this journal blocked the exit, checks whether it has a
    /// writer, and requests a roll for any peers that need it. The peers' own requests may come too
    /// late, or not at all.
    async fn record_attempt(&mut self, node: &JournalNode, is_allowed: bool) {
        self.obstacle = None;
        let Some(quorum) = self.quorum.as_ref().filter(|_| !is_allowed) else { return };
        let journal = self.probe.journal.id();
        let missing = quorum.describe_missing();
        let Some(local) = node.loaded_by_name(journal) else { return };
        let obstacle = self
            .obstacle
            .insert(format!("journal {journal} needs this node for its quorum: {missing}"));
        if self.writer == WriterFinding::Vanished {
            return;
        }
        // A NameNode that is busy, paused or unreachable from this host may write at any moment.
        let writer = self.namenodes.writer().await;
        // A promotion that begins during the wait for edits has not written any yet, so the
        // NameNodes are polled again afterwards.
        if writer == WriterState::None
            && !local.receives_edits_within(NO_WRITER_GAP).await
            && self.namenodes.writer().await == WriterState::None
        {
            (self.writer, self.obstacle) = (WriterFinding::Absent, None);
            return;
        }
        if self.writer == WriterFinding::NotPolled
            && quorum.may_precede_failover(node.instance, &writer)
            && !local.receives_edits_within(NO_WRITER_GAP).await
        {
            (self.writer, self.obstacle) = (WriterFinding::Vanished, None);
            return;
        }
        if !quorum.members.iter().any(Member::needs_roll) {
            return;
        }
        if self.namenodes.is_in_safe_mode(&writer).await {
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

fn open_segment(node: &JournalNode, journal: &str) -> Option<TxId> {
    node.loaded_by_name(journal)?.status().open_segment
}
