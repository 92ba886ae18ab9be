//! Decides whether the writer's next batch would succeed on the nodes that are in sync. That the
//! tester reaches those nodes proves nothing, because a partition may separate only two hosts. This
//! module does no I/O, and all times are measured from the start of the test.
//!
//! The evidence always comes from the tested node. A busy writer delivers new edits. An idle writer
//! is made to read, and the node has to complete a test write. The read waits until the writer
//! should have closed its connections. On an open connection, TCP would retransmit the read with a
//! growing back-off, which could delay a write long after a partition has healed.
//!
//! That wait is skipped if the quorum depends on a node that is shutting down. These steps follow:
//!
//! 1. The NameNode is made to read, while the nodes delay their responses to its
//!    `getJournaledEdits` for half a second. Hadoop's client cancels the slowest call once a
//!    majority has responded, even in the middle of a SASL handshake.
//! 2. Each node must report a new connection from the writer, or a second call after TCP's
//!    retransmission timeout. Either shows that packets pass in both directions. The second form is
//!    needed because Hadoop's client does not close an idle connection on which it has cancelled an
//!    unsent call.
//! 3. Each node writes and syncs one byte of padding in its open segment, because a read says
//!    nothing about the disk.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use super::quorum::{Member, QuorumState, TestFinding};
use crate::state::SyncState;

/// A writer that has been silent for this long is idle. A busy writer is never made to read,
/// because it would have to scan a long segment.
const IDLE_GAP: Duration = Duration::from_secs(1);

/// The time within which the reads must reach the nodes. A NameNode tries to connect once a second.
pub const REACH_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of reads that a restarted node tries without a delay. The first read fails on the old
/// connection, and the second opens a new connection.
const PROMPT_READS: u32 = 2;

/// Twice Linux's minimum retransmission timeout, after which TCP sends no new data until the
/// earlier data is acknowledged.
const ACK_TIMEOUT: Duration = Duration::from_millis(400);

/// The number of idle timeouts for which the test waits if other reads keep the connections open.
const MAX_WAITS: u32 = 3;

/// The action that depends on the test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A roll, which relies only on nodes that have passed the test.
    Roll,
    /// Relying on the restarted node with this instance number, to which the writer must reconnect.
    Resume(u32),
}

/// What the tester does before it polls the nodes again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReachStep {
    AwaitWrite,
    AwaitClosedConnections,
    Read,
    /// Makes the nodes delay their responses to a read, so that the writer does not cancel its call
    /// to the slowest node.
    DelayedRead,
    Done,
}

/// The state of one test.
#[derive(Debug)]
pub(super) struct ReachTest {
    purpose: Purpose,
    /// The time after which the writer has closed an unused connection.
    max_idle: Duration,
    last_txid: u64,
    batches: u32,
    last_batch_at: Duration,
    pub(super) reads: u32,
    first_read_at: Option<Duration>,
    /// For each node that a read has reached, the age of the connection at that read.
    first_calls: BTreeMap<String, Duration>,
    /// Whether the writer may have cancelled every call to a node that it does reach.
    may_skip_node: bool,
    /// The nodes that have not passed the test, by address.
    findings: BTreeMap<String, TestFinding>,
}

impl ReachTest {
    pub(super) fn new(purpose: Purpose, quorum: &QuorumState, max_idle: Duration) -> Self {
        Self {
            purpose,
            max_idle,
            last_txid: quorum.last_txid(),
            batches: 0,
            last_batch_at: Duration::ZERO,
            reads: 0,
            first_read_at: None,
            first_calls: BTreeMap::new(),
            may_skip_node: false,
            findings: BTreeMap::new(),
        }
    }

    /// Records a poll, and returns the next step.
    pub(super) fn advance(&mut self, now: Duration, quorum: &QuorumState) -> ReachStep {
        if quorum.last_txid() > self.last_txid {
            self.last_txid = quorum.last_txid();
            self.last_batch_at = now;
            self.batches += 1;
        }
        for node in &quorum.members {
            if self.reads > 0 && self.is_recent(node.writer_silence, now) {
                self.first_calls.entry(node.address.clone()).or_insert(age_at_last_call(node));
            }
        }
        let unreached: Vec<_> =
            self.subjects(quorum).filter(|node| !self.is_reached(node, now, quorum)).collect();
        let step = self.choose_step(now, quorum, &unreached);
        if matches!(step, ReachStep::Read | ReachStep::DelayedRead) {
            self.first_read_at.get_or_insert(now);
            self.reads += 1;
        }
        for node in unreached.into_iter().filter(|_| step == ReachStep::Done) {
            let finding = if !reports_calls(node) || self.may_skip_node {
                TestFinding::Untestable
            } else if self.reads > 0 {
                TestFinding::NotReachedByWriter
            } else {
                TestFinding::NotTested
            };
            self.findings.insert(node.address.clone(), finding);
        }
        step
    }

    fn choose_step(&self, now: Duration, quorum: &QuorumState, unreached: &[&Member]) -> ReachStep {
        let is_resuming = matches!(self.purpose, Purpose::Resume(_));
        let is_hopeless = !is_resuming && self.subjects(quorum).count() < quorum.majority();
        if unreached.is_empty() || is_hopeless {
            return ReachStep::Done;
        }
        let can_read_help = unreached.iter().any(|node| reports_calls(node));
        let is_prompt = is_resuming && self.reads < PROMPT_READS;
        let read = if is_prompt { ReachStep::Read } else { ReachStep::DelayedRead };
        if let Some(first_read_at) = self.first_read_at {
            let is_over = now > first_read_at + REACH_TIMEOUT || !can_read_help;
            return if is_over { ReachStep::Done } else { read };
        }
        let without_batch = now.saturating_sub(self.last_batch_at);
        let silence = quorum.writer_silence().unwrap_or_default().max(without_batch);
        let is_closed_or_new = |node: &Member| {
            node.writer_silence.is_none_or(|silence| silence >= self.max_idle)
                || self.is_reached(node, now, quorum)
        };
        if silence < IDLE_GAP && !is_resuming || self.needs_write(quorum) && now < self.max_idle {
            ReachStep::AwaitWrite
        } else if !can_read_help || self.needs_write(quorum) || now > self.max_idle * MAX_WAITS {
            ReachStep::Done
        } else if self.is_urgent(quorum) || quorum.in_sync().all(is_closed_or_new) {
            read
        } else {
            ReachStep::AwaitClosedConnections
        }
    }

    /// Returns the nodes on which the action would rely.
    pub(super) fn subjects<'q>(&self, quorum: &'q QuorumState) -> impl Iterator<Item = &'q Member> {
        quorum.members.iter().filter(|node| match self.purpose {
            Purpose::Roll => node.is_in_sync(),
            Purpose::Resume(own) => node.instance == Some(own) && node.is(SyncState::Resuming),
        })
    }

    /// Whether packets pass in both directions between the writer and a node. A new connection
    /// shows that, and so does a second call on a connection that Hadoop's client has kept. The
    /// client does not close an idle connection on which it once cancelled a call before sending
    /// the call.
    fn is_reached(&self, node: &Member, now: Duration, quorum: &QuorumState) -> bool {
        let first_call = self.first_calls.get(&node.address);
        let is_called_again =
            first_call.is_some_and(|first| age_at_last_call(node) >= *first + ACK_TIMEOUT);
        self.is_writing()
            || self.is_recent(node.connection_age, now)
            || self.is_recent(node.writer_silence, now)
                && (is_called_again || self.is_urgent(quorum))
    }

    /// Whether an event is recent enough to count. A read may wait for many seconds, and an event
    /// from its start is then no evidence.
    fn is_recent(&self, age: Option<Duration>, now: Duration) -> bool {
        let reading_for = now.saturating_sub(self.first_read_at.unwrap_or(now)).min(REACH_TIMEOUT);
        age.is_some_and(|age| age <= reading_for + IDLE_GAP)
    }

    /// Whether new edits have shown that the writer reaches every node that is still in sync.
    fn is_writing(&self) -> bool {
        match self.purpose {
            // If the responses to one batch are lost, the writer aborts with or without a roll.
            Purpose::Roll => self.batches >= 1,
            Purpose::Resume(_) => false,
        }
    }

    /// Whether waiting is the greater danger, because the quorum is about to lose a node, or
    /// because the writer has a broken connection. The test then accepts a call on any connection.
    fn is_urgent(&self, quorum: &QuorumState) -> bool {
        match self.purpose {
            Purpose::Roll => quorum.depends_on_stopping_node(),
            Purpose::Resume(_) => true,
        }
    }

    /// Whether too few nodes can be tested with a read.
    fn needs_write(&self, quorum: &QuorumState) -> bool {
        let testable = self.subjects(quorum).filter(|node| reports_calls(node)).count();
        testable < quorum.majority() && !self.is_urgent(quorum)
    }

    /// Records how many nodes delay their responses to a writer that aborts unfinished handshakes.
    pub(super) fn record_delaying_nodes(&mut self, count: usize, quorum: &QuorumState) {
        let is_running = |node: &&Member| !node.is_unreachable();
        let prompt = quorum.members.iter().filter(is_running).count().saturating_sub(count);
        self.may_skip_node = prompt >= quorum.majority();
    }

    /// Returns the nodes whose disks must be tested. A new edit shows that a majority syncs.
    pub(super) fn disks_to_test<'q>(&self, quorum: &'q QuorumState) -> Vec<&'q Member> {
        self.subjects(quorum).filter(|_| !self.is_writing()).collect()
    }

    /// Records the result of a disk test. `Ok(false)` means that the node has no such test.
    pub(super) fn record_disk_test(&mut self, node: &Member, result: Result<bool, String>) {
        let address = node.address.clone();
        match result {
            Err(why) => drop(self.findings.insert(address, TestFinding::DiskTestFailed(why))),
            Ok(false) => {
                self.findings.entry(address).or_insert(TestFinding::Untestable);
            }
            Ok(true) => {}
        }
    }

    /// Returns a poll in which the nodes that have not passed the test no longer count as in sync.
    pub(super) fn discount(&self, mut quorum: QuorumState) -> QuorumState {
        let counts_untestable = self.is_urgent(&quorum);
        for node in quorum.members.iter_mut().filter(|node| node.is_in_sync()) {
            match self.findings.get(&node.address) {
                Some(TestFinding::Untestable) if counts_untestable => {}
                Some(finding) => node.test_finding = Some(finding.clone()),
                None => {}
            }
        }
        quorum
    }
}

/// Returns the age that the writer's connection had at the last call, by the node's own clock.
fn age_at_last_call(node: &Member) -> Duration {
    node.connection_age.unwrap_or_default().saturating_sub(node.writer_silence.unwrap_or_default())
}

/// Whether a node can tell the writer's calls from other calls. Hadoop's JournalNode cannot.
fn reports_calls(node: &Member) -> bool {
    node.writer_silence.is_some()
}

#[cfg(test)]
mod tests;
