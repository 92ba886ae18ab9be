//! The check behind `journalnode ok-to-stop`, for one journal.

use std::time::Duration;

use hadoop_common::conf::HostPort;
use hadoop_common::mutant;
use tokio::time::Instant;

use super::namenodes::{NameNodes, RollError};
use super::probe::QuorumProbe;
use super::quorum::{Member, QuorumState, WriterState};
use super::shutdown_guard::NO_WRITER_GAP;
use super::writer_reach::{IDLE_GAP, REACH_TIMEOUT};

/// The number of times that the check waits for the writer to close its connections.
const MAX_WAITS: usize = 3;

/// With in-progress tailing, a NameNode cancels a read's remaining calls once a majority has
/// responded, so one read may not reach every node.
const MAX_READS: u32 = 5;

pub(crate) struct StopCheck {
    pub(crate) probe: QuorumProbe,
    pub(crate) namenodes: NameNodes,
    /// The address of the node to be stopped, as it appears in the journal's list of nodes.
    pub(crate) node: String,
}

pub(crate) struct StopVerdict<'a> {
    pub(crate) check: &'a StopCheck,
    pub(crate) quorum: QuorumState,
    writer: WriterState,
    /// The number of successive batches that have reached the nodes during the check.
    batches: usize,
    /// A reason against stopping the node that concerns the NameNodes.
    obstacle: Option<String>,
    /// The reason why the connections from an idle NameNode to the other nodes cannot be tested.
    pub(crate) untested: Option<String>,
}

impl StopCheck {
    pub(crate) async fn judge(&self) -> StopVerdict<'_> {
        let writer = self.namenodes.writer().await;
        let quorum = self.probe.poll().await;
        let mut verdict =
            StopVerdict { check: self, quorum, writer, batches: 0, obstacle: None, untested: None };
        if verdict.is_ok() {
            verdict.check_writer().await;
        } else if verdict.others().any(Member::needs_roll)
            && self.namenodes.is_in_safe_mode(&verdict.writer).await
        {
            verdict.obstacle = Some(
                "the active NameNode is in safe mode, so it cannot start a new segment".to_owned(),
            );
        }
        verdict
    }
}

impl StopVerdict<'_> {
    /// Looks for evidence that the writer reaches the other nodes, or that there is no writer.
    async fn check_writer(&mut self) {
        let gap = if self.writer == WriterState::None { NO_WRITER_GAP } else { IDLE_GAP };
        let is_writing = self.sees_writes_within(gap).await;
        if self.writer == WriterState::None {
            // A failover may have been running.
            self.writer = self.check.namenodes.writer().await;
            self.quorum = self.check.probe.poll().await;
        }
        match self.writer.clone() {
            _ if is_writing => self.writer = WriterState::Uncertain,
            WriterState::None if self.batches == 0 => {}
            WriterState::Active(active) => match self.test_connections(&active).await {
                Ok(()) => {}
                Err(RollError::Denied(_)) => {
                    self.untested = Some("this user is not an HDFS superuser".to_owned());
                }
                Err(why) => {
                    self.obstacle = Some(format!(
                        "it is unknown whether NameNode {active} reaches the other nodes: {why}"
                    ));
                }
            },
            _ if self.check.probe.journal.namenodes.is_empty() => {
                self.untested = Some("the site files do not list the NameNodes".to_owned());
            }
            _ => {
                self.obstacle =
                    Some("it is unknown which NameNode is active; run `zkfc-rs status`".to_owned());
            }
        }
    }

    /// Whether a second batch arrives before the writer has been silent for `gap`. The writer sends
    /// a batch to a node only after it has received that node's response to the previous batch.
    async fn sees_writes_within(&mut self, gap: Duration) -> bool {
        while self.batches < 2 {
            let later = self.check.probe.await_write(&self.quorum, gap).await;
            let earlier = std::mem::replace(&mut self.quorum, later);
            if !self.quorum.has_grown_since(&earlier) {
                return false;
            }
            self.batches += 1;
        }
        true
    }

    /// Makes an idle writer connect to the nodes, and discounts each node that gets no new
    /// connection. A call on an old connection would not show that responses arrive.
    async fn test_connections(&mut self, active: &HostPort) -> Result<(), RollError> {
        let StopCheck { probe, namenodes, node } = self.check;
        let unable =
            self.others().find(|member| member.is_in_sync() && member.writer_silence.is_none());
        self.untested =
            unable.map(|member| format!("{} does not report the NameNode's calls", member.address));
        if self.others().all(|member| member.writer_silence.is_none())
            || mutant::is("allow-a-stop-whatever-the-writer-reaches")
        {
            return Ok(());
        }
        namenodes.check_roll_permission(active).await?;
        // See `writer_reach` for the reason to wait until the connections are closed.
        for _ in 0..MAX_WAITS {
            if self.sees_writes_within(probe.writer_max_idle).await || !self.is_ok() {
                return Ok(());
            }
            // Another command or a restarted node may have caused a read meanwhile.
            if self.quorum.writer_silence() + IDLE_GAP / 2 >= probe.writer_max_idle {
                break;
            }
        }
        let begun = Instant::now();
        let is_unreached = |member: &Member| {
            // A read may wait for many seconds, and a connection from its start is then no evidence.
            let max_age = begun.elapsed().min(REACH_TIMEOUT) + IDLE_GAP;
            let is_old = member.connection_age.is_some_and(|age| age > max_age);
            member.address != *node && member.is_in_sync() && is_old
        };
        let are_reached = |quorum: &QuorumState| !quorum.members.iter().any(is_unreached);
        for _ in 0..MAX_READS {
            namenodes.read_edit(active, self.quorum.last_txid()).await?;
            self.quorum = probe.watch(&self.quorum, REACH_TIMEOUT / MAX_READS, are_reached).await;
            if are_reached(&self.quorum) || begun.elapsed() > REACH_TIMEOUT {
                break;
            }
        }
        self.quorum = self.quorum.clone().discount_unreached(is_unreached);
        Ok(())
    }

    fn others(&self) -> impl Iterator<Item = &Member> {
        self.quorum.members.iter().filter(|member| member.address != self.check.node)
    }

    pub(crate) fn remaining(&self) -> usize {
        self.quorum.remaining_without(&self.check.node, &self.writer)
    }

    pub(crate) fn is_ok(&self) -> bool {
        self.remaining() >= self.quorum.majority() && self.obstacle.is_none()
    }

    /// Describes the other nodes that do not count towards the majority, and any other obstacle.
    pub(crate) fn problems(&self) -> Vec<String> {
        let missing = self.others().filter(|member| !member.is_dependable(&self.writer));
        missing.map(Member::describe).chain(self.obstacle.clone()).collect()
    }
}
