//! The check behind both `ok-to-stop` commands, for one journal.

use std::time::Duration;

use hadoop_conf::HostPort;
use tokio::time::sleep;

use super::namenodes::{NameNodes, RollError};
use super::probe::QuorumProbe;
use super::quorum::{Member, QuorumState, WriterState};
use super::reach_check::Purpose;
use super::writer_reach::WriterReach;
use crate::poll::ClusterAccess;

/// The time within which a NameNode normally completes an edit log roll.
const ROLL_DURATION: Duration = Duration::from_millis(400);

/// The time without edits after which the NameNodes are believed if they all appear to be stopped
/// or standby. A firewall refuses connections too, and the site files may omit a NameNode.
const NO_WRITER_GAP: Duration = Duration::from_secs(3);

/// What a check does if no client is writing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdleWriter {
    /// Makes the NameNode read an edit. During a network fault, that read can abort it later.
    TestWithRead,
    /// Reports the NameNode's connections as not checked.
    LeaveUntested,
}

/// The question whether one journal survives the loss of one node.
pub struct StopCheck {
    /// The clients for the journal's nodes.
    pub probe: QuorumProbe,
    namenodes: NameNodes,
    /// The address of the node to be stopped, as it appears in the journal's list of nodes.
    pub node: String,
    idle_writer: IdleWriter,
}

/// The result of a [`StopCheck`].
pub struct StopVerdict<'a> {
    /// The check.
    pub check: &'a StopCheck,
    /// The latest poll.
    pub quorum: QuorumState,
    writer: WriterState,
    /// A reason against stopping the node that concerns the NameNodes.
    obstacle: Option<String>,
    /// The reason why the connections from an idle NameNode to the other nodes cannot be tested.
    pub untested: Option<String>,
}

impl StopCheck {
    /// Creates the check without calling any server.
    pub fn new(
        probe: QuorumProbe,
        node: &HostPort,
        access: &ClusterAccess,
        idle_writer: IdleWriter,
    ) -> Self {
        let namenodes =
            NameNodes::new(probe.journal.namenodes.clone(), access.to_namenodes.clone());
        Self { probe, namenodes, node: node.to_string(), idle_writer }
    }

    /// During a roll no node has an open segment, so every node appears to be excluded. A refusal
    /// for that reason is therefore checked again.
    pub async fn judge(&self) -> StopVerdict<'_> {
        let verdict = self.judge_once().await;
        if verdict.is_ok() || !verdict.others().any(Member::needs_roll) {
            return verdict;
        }
        sleep(ROLL_DURATION).await;
        self.judge_once().await
    }

    async fn judge_once(&self) -> StopVerdict<'_> {
        let writer = self.namenodes.writer().await;
        let quorum = self.probe.poll().await;
        let mut verdict =
            StopVerdict { check: self, quorum, writer, obstacle: None, untested: None };
        if verdict.is_ok() && verdict.writer == WriterState::None {
            verdict.confirm_no_writer().await;
        }
        if verdict.is_ok() && verdict.writer != WriterState::None {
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
    /// Polls again after a pause. A failover may be running, or a firewall may hide the writer.
    async fn confirm_no_writer(&mut self) {
        let last_txid = self.quorum.last_txid();
        sleep(NO_WRITER_GAP.saturating_sub(self.quorum.writer_silence().unwrap_or_default())).await;
        self.writer = self.check.namenodes.writer().await;
        self.quorum = self.check.probe.poll().await;
        if self.writer == WriterState::None && self.quorum.last_txid() > last_txid {
            self.writer = WriterState::Uncertain;
        }
    }

    /// Looks for evidence that the writer can use the other nodes.
    async fn check_writer(&mut self) {
        let StopCheck { probe, namenodes, node, idle_writer } = self.check;
        let active = self.writer.active();
        let mut reach = WriterReach::new(probe, Purpose::Stop(node), self.quorum.clone());
        let reader = active.filter(|_| *idle_writer == IdleWriter::TestWithRead);
        let tested = reach.test_connections(namenodes, reader).await;
        self.quorum = reach.conclude().await;
        match (active, tested) {
            _ if reach.test.is_writing() => {}
            (Some(_), Ok(())) if reader.is_none() => {
                self.untested = Some("edits arrive less often than once a second".to_owned());
            }
            (Some(_), Ok(())) => {
                self.untested =
                    reach.test.untestable_node().map(|node| format!("{node} cannot be tested"));
            }
            (Some(_), Err(RollError::Denied(_))) => {
                self.untested = Some("this user is not an HDFS superuser".to_owned());
            }
            (Some(active), Err(why)) => {
                self.obstacle = Some(format!(
                    "it is unknown whether NameNode {active} reaches the other nodes: {why}"
                ));
            }
            (None, _) if probe.journal.namenodes.is_empty() => {
                self.untested = Some("the site files do not list the NameNodes".to_owned());
            }
            (None, _) => {
                self.obstacle =
                    Some("it is unknown which NameNode is active; run `zkfc-rs status`".to_owned());
            }
        }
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

    /// Whether the node can be stopped.
    pub fn is_ok(&self) -> bool {
        self.remaining() >= self.quorum.majority() && self.obstacle.is_none()
    }

    /// Describes the other nodes that do not count towards the majority, and any other obstacle.
    pub fn problems(&self) -> Vec<String> {
        let missing = self.others().filter(|member| !member.is_dependable(&self.writer));
        missing.map(Member::describe).chain(self.obstacle.clone()).collect()
    }
}
