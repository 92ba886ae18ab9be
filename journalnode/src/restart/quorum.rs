//! Decides from the JournalNodes' responses whether a roll or a shutdown is safe. It does no I/O.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use hadoop_common::conf::HostPort;
use hadoop_common::mutant;

use crate::node::ShutdownPhase;

/// The response of one JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) address: HostPort,
    pub(crate) state: MemberState,
    /// The shutdown phase; `None` for Hadoop's JournalNode and for earlier releases, which neither
    /// announce a shutdown nor request rolls.
    pub(crate) shutdown: Option<ShutdownPhase>,
    pub(crate) position: LogPosition,
}

/// A JournalNode's position in the edit log. Values that the node did not report are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogPosition {
    pub(crate) promised_epoch: u64,
    pub(crate) last_txid: u64,
    pub(crate) committed_txid: u64,
}

/// The state of a JournalNode. The `Display` text is meant to follow the node's address in a
/// message.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub(crate) enum MemberState {
    /// The node has an in-progress segment open and has received every edit.
    #[display("is in sync")]
    InSync,
    #[display("is lagging behind the other JournalNodes")]
    Lagging,
    /// The writer has excluded the node, or will exclude it at the next write.
    #[display("is excluded by the writer until the next segment starts")]
    Excluded,
    #[display("is not formatted")]
    NotFormatted,
    #[display("is out of service: {_0}")]
    OutOfService(String),
    #[display("is unreachable: {_0}")]
    Unreachable(String),
    /// The node is running, but its state could not be read.
    #[display("did not report its state: {_0}")]
    Unknown(String),
}

/// The result of polling the NameNodes of a nameservice for their HA roles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WriterState {
    /// This NameNode is the only one that reports being active.
    Active(HostPort),
    /// Several NameNodes report being active, or a running NameNode does not report its role.
    Uncertain,
    /// No active NameNode was found, but one may exist, because a host is unreachable or no
    /// NameNode is configured.
    NoneReachable,
    /// Every NameNode is stopped or is not active.
    None,
}

/// A snapshot of the JournalNodes that serve one journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct QuorumState {
    /// The number of configured nodes. `members` may have fewer.
    pub(crate) size: usize,
    pub(crate) members: Vec<Member>,
}

impl Member {
    pub(crate) fn is_in_sync(&self) -> bool {
        self.state == MemberState::InSync
    }

    /// Whether the node is in sync and will not exit without polling its peers again.
    fn is_staying(&self) -> bool {
        let is_leaving = self.shutdown == Some(ShutdownPhase::Leaving);
        self.is_in_sync() && (!is_leaving || mutant::is("count-a-leaving-journalnode"))
    }

    /// Whether a roll would bring the node back in sync.
    pub(crate) fn needs_roll(&self) -> bool {
        matches!(self.state, MemberState::Lagging | MemberState::Excluded)
    }

    /// Whether the node has received a signal to stop.
    pub(crate) fn is_stopping(&self) -> bool {
        self.shutdown.is_some_and(|phase| phase != ShutdownPhase::Serving)
    }

    /// Whether the node counts toward the quorum when an operator plans to stop another node.
    /// Without an active NameNode, no node is in sync, so it is enough that the node has the
    /// journal.
    pub(crate) fn is_dependable(&self, writer: &WriterState) -> bool {
        let is_usable = self.is_in_sync() || (*writer == WriterState::None && self.needs_roll());
        is_usable && !self.is_stopping()
    }

    /// Marks the node as lagging if it has not reached `newest`.
    pub(super) fn compared_with(self, newest: LogPosition) -> Self {
        let LogPosition { promised_epoch, last_txid, .. } = self.position;
        let is_lagging = promised_epoch < newest.promised_epoch || last_txid < newest.last_txid;
        if self.is_in_sync() && is_lagging {
            return Self { state: MemberState::Lagging, ..self };
        }
        self
    }

    /// Describes the node in one sentence, without a full stop.
    pub(crate) fn describe(&self) -> String {
        match self.is_stopping() {
            true => format!("{} is shutting down", self.address),
            false => format!("{} {}", self.address, self.state),
        }
    }
}

impl LogPosition {
    /// Returns the log position that a node must reach to be in sync with `members`.
    ///
    /// Only the open segments of the newest writer count: a node that missed a recovery may hold
    /// edits with higher transaction IDs that were never committed.
    pub(super) fn newest(members: &[Member]) -> Self {
        let open = || members.iter().filter(|one| one.is_in_sync()).map(|one| one.position);
        let promised_epoch = open().map(|one| one.promised_epoch).max().unwrap_or(0);
        let written = open().filter(|one| one.promised_epoch == promised_epoch);
        let committed = members.iter().map(|one| one.position.committed_txid).max().unwrap_or(0);
        let last_txid = written.map(|one| one.last_txid).fold(committed, u64::max);
        Self { promised_epoch, last_txid, committed_txid: committed }
    }
}

impl WriterState {
    /// Whether a shutdown has to wait for the quorum. A NameNode that is in a GC pause or in a
    /// transition does not report its role, and may write at any moment.
    pub(super) fn delays_shutdown(&self) -> bool {
        matches!(self, Self::Active(_) | Self::Uncertain)
    }
}

impl QuorumState {
    pub(crate) fn majority(&self) -> usize {
        self.size / 2 + 1
    }

    /// Whether a majority is in sync and will remain in sync. Nodes that are about to exit,
    /// including this node, do not count.
    pub(super) fn has_lasting_majority(&self) -> bool {
        self.members.iter().filter(|member| member.is_staying()).count() >= self.majority()
    }

    /// Whether the NameNode would survive a roll. A roll needs a majority, because it writes an
    /// edit before it starts the next segment.
    pub(super) fn allows_roll(&self) -> bool {
        self.has_lasting_majority() || mutant::is("roll-without-a-quorum")
    }

    /// Whether any node needs a roll to get back in sync but cannot request the roll itself.
    pub(super) fn has_node_that_needs_help(&self) -> bool {
        self.members.iter().any(|member| member.needs_roll() && member.shutdown.is_none())
    }

    /// Returns the number of nodes that still count toward the quorum if `stopped` is shut down.
    pub(crate) fn remaining_without(&self, stopped: &HostPort, writer: &WriterState) -> usize {
        let others = self.members.iter().filter(|member| member.address != *stopped);
        others.filter(|member| member.is_dependable(writer)).count()
    }

    /// Describes the nodes that are not in sync.
    pub(super) fn describe_missing(&self) -> String {
        let missing = self.members.iter().filter(|member| !member.is_in_sync());
        let missing: Vec<_> = missing.map(|one| format!("{} {}", one.address, one.state)).collect();
        match missing.is_empty() {
            true => "another JournalNode is shutting down".to_owned(),
            false => missing.join("; "),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::MemberState::{Excluded, InSync, Lagging, NotFormatted, Unreachable};
    use super::*;

    pub(in crate::restart) fn address(index: usize) -> HostPort {
        HostPort { host: format!("jn{index}"), port: 8485 }
    }

    pub(in crate::restart) fn quorum(states: impl IntoIterator<Item = MemberState>) -> QuorumState {
        let member = |(index, state)| Member {
            address: address(index),
            state,
            shutdown: Some(ShutdownPhase::Serving),
            position: LogPosition::default(),
        };
        let members: Vec<_> = states.into_iter().enumerate().map(member).collect();
        QuorumState { size: members.len(), members }
    }

    /// Compares nodes, each given as a tuple of state, epoch, last transaction and committed
    /// transaction.
    fn compared(nodes: [(MemberState, u64, u64, u64); 3]) -> Vec<MemberState> {
        let mut members = quorum(nodes.clone().map(|node| node.0)).members;
        for (member, (_, promised_epoch, last_txid, committed_txid)) in
            members.iter_mut().zip(nodes)
        {
            member.position = LogPosition { promised_epoch, last_txid, committed_txid };
        }
        let newest = LogPosition::newest(&members);
        members.into_iter().map(|member| member.compared_with(newest).state).collect()
    }

    #[test]
    fn a_node_that_lacks_only_the_last_edit_is_lagging() {
        let nodes = [(InSync, 1, 29, 28), (InSync, 1, 29, 28), (InSync, 1, 28, 27)];
        assert_eq!(compared(nodes), [InSync, InSync, Lagging]);
    }

    #[test]
    fn uncommitted_edits_of_an_old_writer_do_not_make_the_others_lag() {
        let current = (InSync, 2, 105, 104);
        let restarted = [current.clone(), current.clone(), (Excluded, 1, 200, 100)];
        assert_eq!(compared(restarted), [InSync, InSync, Excluded]);
        let partitioned = [current.clone(), current, (InSync, 1, 200, 100)];
        assert_eq!(compared(partitioned), [InSync, InSync, Lagging]);
    }

    #[test]
    fn a_committed_edit_counts_even_if_no_open_segment_has_it() {
        let nodes = [(InSync, 1, 20, 19), (InSync, 1, 20, 19), (Excluded, 1, 30, 29)];
        assert_eq!(compared(nodes), [Lagging, Lagging, Excluded]);
    }

    #[test]
    fn a_roll_needs_a_majority_that_is_in_sync_and_not_leaving() {
        assert!(!quorum([Excluded, Excluded, InSync]).allows_roll());
        assert!(!quorum([Excluded, InSync, InSync, Lagging]).allows_roll());
        let mut state = quorum([Excluded, InSync, InSync]);
        assert!(state.allows_roll() && !state.has_node_that_needs_help());
        state.members[1].shutdown = Some(ShutdownPhase::Waiting);
        assert!(state.allows_roll());
        state.members[1].shutdown = Some(ShutdownPhase::Leaving);
        assert!(!state.allows_roll());
        state.members[0].shutdown = None;
        assert!(state.has_node_that_needs_help());
    }

    #[test]
    fn an_operator_can_count_on_excluded_nodes_only_if_certainly_no_namenode_is_active() {
        let mut state =
            quorum([InSync, InSync, Excluded, NotFormatted, Unreachable(String::new())]);
        let remaining = |state: &QuorumState, writer| state.remaining_without(&address(0), &writer);
        for writer in
            [WriterState::Active(address(9)), WriterState::Uncertain, WriterState::NoneReachable]
        {
            assert_eq!(remaining(&state, writer), 1);
        }
        assert_eq!(remaining(&state, WriterState::None), 2);
        state.members[1].shutdown = Some(ShutdownPhase::Waiting);
        assert_eq!(remaining(&state, WriterState::None), 1);
    }
}
