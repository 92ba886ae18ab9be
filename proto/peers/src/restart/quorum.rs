//! Decides from the JournalNodes' responses which nodes count towards the quorum. It does no I/O.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use crate::state::{JournalNodeInfo, PollErrorKind, Polled, ShutdownPhase, SyncState, Text};
use hadoop_conf::{HostPort, majority};

/// The part of a JournalNode's state that matters for a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// `host:port` of the node's RPC server.
    pub address: String,
    /// The verdict on the node, or the reason why the node has not reported.
    pub state: Polled<SyncState>,
    /// The reason why the node is not in sync.
    pub reason: Option<Text>,
    /// The reason why a node that is in sync does not count after a test.
    pub test_finding: Option<TestFinding>,
    /// The shutdown phase; `None` for Hadoop's JournalNode, which does not announce a shutdown, and
    /// for a node that was read from its metrics.
    pub shutdown: Option<ShutdownPhase>,
    /// The node's last transaction, or 0 if it is unknown.
    pub last_txid: u64,
    /// The first transaction after the node's last finalized segment, if the poll shows it.
    pub segment_first_txid: Option<u64>,
    /// The promised epoch, if the node has the journal and has responded to this poll.
    pub promised_epoch: Option<u64>,
    /// Whether the node's log ends in a segment of the writer with the promised epoch.
    pub has_open_segment: bool,
    /// The time since the writer's last call, if the node reports it.
    pub writer_silence: Option<Duration>,
    /// The age of the writer's latest connection, if the node reports it.
    pub connection_age: Option<Duration>,
    /// The random number by which a `journalnode` recognizes its own report.
    pub instance: Option<u32>,
}

impl From<&JournalNodeInfo> for Member {
    fn from(node: &JournalNodeInfo) -> Self {
        let state = match &node.state {
            // The metrics of an idle `journalnode` do not show whether a segment is open. Without
            // an open segment, the writer's next batch would fail.
            Ok(SyncState::InSync) if !node.has_open_segment() => Ok(SyncState::Excluded),
            state => state.clone(),
        };
        let restart = node.restart.unwrap_or_default();
        let duration = |ms: u32| Duration::from_millis(ms.into());
        let listed_segment = node.details.as_ref().and_then(|details| details.segment);
        let next_segment = node.last_finalized.map(|last| last.last_txid.saturating_add(1));
        Self {
            address: node.address.to_string(),
            state,
            reason: node.reason.clone(),
            test_finding: None,
            shutdown: node.restart.map(|restart| restart.shutdown),
            last_txid: node.last_txid.unwrap_or(0),
            segment_first_txid: next_segment.max(listed_segment),
            promised_epoch: node
                .promised_epoch
                .filter(|_| node.state.is_ok() && !node.is(SyncState::NotFormatted)),
            has_open_segment: node.has_open_segment(),
            writer_silence: restart.writer_silent_ms.map(duration),
            connection_age: restart.writer_connected_ms.map(duration),
            instance: restart.instance,
        }
    }
}

/// The result of a test that a node has not passed. The `Display` text is meant to follow the
/// node's address in a message.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum TestFinding {
    /// A test has shown that the writer cannot use the node.
    #[display("has every edit, but the active NameNode did not reach it in a test")]
    NotReachedByWriter,
    /// A test write has failed, for this reason.
    #[display("has every edit, but did not complete a test write to its disk: {_0}")]
    DiskTestFailed(String),
    /// The node does not support the test of an idle writer.
    #[display("cannot be tested while no client is writing")]
    Untestable,
    /// The test has ended before it covered the node.
    #[display("has every edit, but was not tested")]
    NotTested,
}

/// The result of polling the NameNodes of a nameservice for their HA roles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriterState {
    /// This NameNode is the only one that reports being active.
    Active(HostPort),
    /// Several NameNodes report being active, or a running NameNode does not report its role.
    Uncertain,
    /// No reachable NameNode is active, but another NameNode may be, because its host is
    /// unreachable or no NameNode is configured.
    Unreachable,
    /// Every NameNode is stopped or is not active.
    None,
}

/// A snapshot of the JournalNodes that serve one journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumState {
    /// The number of configured nodes. `members` may have fewer.
    pub size: usize,
    /// The nodes that were polled.
    pub members: Vec<Member>,
}

impl Member {
    /// Whether the node is in this state, and no test speaks against relying on the node.
    pub fn is(&self, state: SyncState) -> bool {
        self.state == Ok(state) && self.test_finding.is_none()
    }

    /// Whether the node has an open segment and every edit.
    pub fn is_in_sync(&self) -> bool {
        self.is(SyncState::InSync)
    }

    /// Whether the node has not responded. After any other error, the node is running, but its
    /// state is unknown.
    pub fn is_unreachable(&self) -> bool {
        self.state.as_ref().is_err_and(|error| {
            matches!(
                error.kind,
                PollErrorKind::Refused
                    | PollErrorKind::Silent
                    | PollErrorKind::LateTicket
                    | PollErrorKind::Disconnected
                    | PollErrorKind::Unresolved
            )
        })
    }

    /// Whether the node is in sync and will not exit without polling its peers again.
    fn is_staying(&self) -> bool {
        let is_leaving = self.shutdown == Some(ShutdownPhase::Leaving);
        self.is_in_sync() && !is_leaving
    }

    /// Whether a roll would bring the node back in sync.
    pub fn needs_roll(&self) -> bool {
        self.is(SyncState::Lagging) || self.is(SyncState::Excluded)
    }

    /// Whether the node has received a signal to stop.
    pub fn is_stopping(&self) -> bool {
        self.shutdown.is_some_and(|phase| phase != ShutdownPhase::Serving)
    }

    /// Whether the node counts toward the quorum when an operator plans to stop another node.
    /// Without an active NameNode, no node is in sync, so it is enough that the node has the
    /// journal.
    pub fn is_dependable(&self, writer: &WriterState) -> bool {
        let is_usable = self.is_in_sync() || (*writer == WriterState::None && self.has_journal());
        is_usable && !self.is_stopping()
    }

    /// Whether a new writer could use the node.
    pub fn has_journal(&self) -> bool {
        self.has_segment() || self.needs_roll()
    }

    /// Whether the node is in sync, or may get there without a roll.
    pub fn has_segment(&self) -> bool {
        self.is_in_sync() || self.is(SyncState::Resuming)
    }

    /// Describes the node in one sentence, without a full stop.
    pub fn describe(&self) -> String {
        match self.is_stopping() {
            true => format!("{} is shutting down", self.address),
            false => self.describe_state(),
        }
    }

    /// Like [`Self::describe`], but ignores a shutdown.
    pub fn describe_state(&self) -> String {
        let predicate = match (&self.test_finding, &self.state) {
            (Some(finding), _) => finding.to_string(),
            (_, Err(error)) if self.is_unreachable() => format!("is unreachable: {error}"),
            (_, Err(error)) => format!("did not report its state: {error}"),
            (_, Ok(SyncState::Lagging)) => "is lagging behind the other JournalNodes".to_owned(),
            (_, Ok(SyncState::Excluded)) => {
                "is excluded by the writer until the next segment starts".to_owned()
            }
            (_, Ok(SyncState::Resuming)) => {
                "is resuming after a restart, and is waiting for its peers or the writer".to_owned()
            }
            (_, Ok(SyncState::OutOfService)) => {
                format!("is out of service: {}", self.reason.as_deref().unwrap_or("see its log"))
            }
            (_, Ok(state @ (SyncState::InSync | SyncState::NotFormatted))) => format!("is {state}"),
        };
        format!("{} {predicate}", self.address)
    }
}

impl WriterState {
    /// Returns the address of the only active NameNode.
    pub fn active(&self) -> Option<&HostPort> {
        match self {
            Self::Active(address) => Some(address),
            _ => None,
        }
    }

    /// Whether a NameNode is running that is active or does not report its role.
    pub fn is_running(&self) -> bool {
        matches!(self, Self::Active(_) | Self::Uncertain)
    }
}

impl QuorumState {
    /// Returns the number of nodes that a write needs.
    pub fn majority(&self) -> usize {
        majority(self.size)
    }

    /// Whether a majority is in sync and will remain in sync. Nodes that are about to exit,
    /// including this node, do not count.
    pub fn has_lasting_majority(&self) -> bool {
        self.members.iter().filter(|member| member.is_staying()).count() >= self.majority()
    }

    /// Whether the NameNode would survive a roll. A roll needs a majority, because it writes an
    /// edit before it starts the next segment.
    pub fn allows_roll(&self) -> bool {
        self.has_lasting_majority()
    }

    /// Whether the majority that is in sync includes a node that has received a signal to stop.
    pub fn depends_on_stopping_node(&self) -> bool {
        self.in_sync().filter(|member| !member.is_stopping()).count() < self.majority()
    }

    /// Returns the last transaction of the nodes that are in sync.
    pub fn last_txid(&self) -> u64 {
        self.in_sync().map(|member| member.last_txid).max().unwrap_or(0)
    }

    /// Returns the time since the writer's last call, if any node reports it.
    pub fn writer_silence(&self) -> Option<Duration> {
        self.in_sync().filter_map(|member| member.writer_silence).min()
    }

    /// Returns the nodes that are in sync.
    pub fn in_sync(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.is_in_sync())
    }

    /// Returns the number of nodes that still count toward the quorum if `stopped` is shut down.
    pub fn remaining_without(&self, stopped: &str, writer: &WriterState) -> usize {
        let others = self.members.iter().filter(|member| member.address != stopped);
        others.filter(|member| member.is_dependable(writer)).count()
    }
}

/// Returns a poll of nodes in these states, for tests.
#[cfg(feature = "testing")]
pub fn quorum(states: impl IntoIterator<Item = SyncState>) -> QuorumState {
    let member = |(index, state)| Member {
        address: format!("jn{index}"),
        state: Ok(state),
        reason: None,
        test_finding: None,
        shutdown: Some(ShutdownPhase::Serving),
        last_txid: 0,
        segment_first_txid: None,
        promised_epoch: None,
        has_open_segment: false,
        writer_silence: None,
        connection_age: None,
        instance: Some(index as u32),
    };
    let members: Vec<_> = states.into_iter().enumerate().map(member).collect();
    QuorumState { size: members.len(), members }
}

#[cfg(test)]
mod tests {
    use crate::state::{PollError, Standing};

    use super::SyncState::{Excluded, InSync, Lagging, NotFormatted};
    use super::*;

    #[test]
    fn an_idle_node_without_a_known_open_segment_is_not_relied_on() {
        let state = |standing, accepts_edits| {
            let state = Ok(SyncState::InSync);
            let standing = Some(standing);
            Member::from(&JournalNodeInfo { state, standing, accepts_edits, ..Default::default() })
                .state
        };
        assert_eq!(state(Standing::InSync, None), Ok(InSync));
        assert_eq!(state(Standing::Idle, None), Ok(Excluded));
        assert_eq!(state(Standing::Idle, Some(true)), Ok(InSync));
    }

    #[test]
    fn a_node_that_denies_access_is_not_taken_for_unreachable() {
        let member = |kind| {
            let state = Err(PollError::new(kind, "why"));
            Member::from(&JournalNodeInfo { state, ..Default::default() })
        };
        assert!(!member(PollErrorKind::Denied).is_unreachable());
        assert!(member(PollErrorKind::Silent).is_unreachable());
        assert!(member(PollErrorKind::LateTicket).is_unreachable());
    }

    #[test]
    fn a_node_with_a_test_finding_counts_for_nothing() {
        let mut node = quorum([InSync]).members.remove(0);
        node.test_finding = Some(TestFinding::NotTested);
        assert!(!node.is_in_sync() && !node.has_journal() && !node.is_unreachable());
        assert!(!node.is_dependable(&WriterState::None));
        assert_eq!(node.describe(), "jn0 has every edit, but was not tested");
    }

    #[test]
    fn an_empty_or_silent_node_is_no_witness() {
        for state in [Ok(SyncState::NotFormatted), JournalNodeInfo::default().state] {
            let node = JournalNodeInfo { state, promised_epoch: Some(0), ..Default::default() };
            assert_eq!(Member::from(&node).promised_epoch, None);
        }
    }

    #[test]
    fn a_roll_needs_a_majority_that_is_in_sync_and_not_leaving() {
        assert!(!quorum([Excluded, Excluded, InSync]).allows_roll());
        assert!(!quorum([Excluded, InSync, InSync, Lagging]).allows_roll());
        let mut state = quorum([Excluded, InSync, InSync]);
        assert!(state.allows_roll());
        state.members[1].shutdown = Some(ShutdownPhase::Waiting);
        assert!(state.allows_roll());
        state.members[1].shutdown = Some(ShutdownPhase::Leaving);
        assert!(!state.allows_roll());
    }

    #[test]
    fn an_operator_can_count_on_excluded_nodes_only_if_certainly_no_namenode_is_active() {
        let mut state = quorum([InSync, InSync, Excluded, NotFormatted, InSync]);
        state.members[4].state = Err(PollError::new(PollErrorKind::Silent, ""));
        let remaining = |state: &QuorumState, writer| state.remaining_without("jn0", &writer);
        for writer in [
            WriterState::Active(HostPort { host: "nn1".to_owned(), port: 8020 }),
            WriterState::Uncertain,
            WriterState::Unreachable,
        ] {
            assert_eq!(remaining(&state, writer), 1);
        }
        assert_eq!(remaining(&state, WriterState::None), 2);
        state.members[1].shutdown = Some(ShutdownPhase::Waiting);
        assert_eq!(remaining(&state, WriterState::None), 1);
    }
}
