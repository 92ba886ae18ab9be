//! Decides from the JournalNodes' responses whether a resumption, a roll or a shutdown is safe. It
//! does no I/O.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use hadoop_conf::{HostPort, majority};
use hadoop_health::model::{JournalNodeInfo, PollErrorKind, ShutdownPhase, SyncState};
use journalnode_log::engine::{CommitVerdict, LastBatch};

/// The part of a JournalNode's state that matters for a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) address: String,
    pub(crate) state: MemberState,
    /// The shutdown phase; `None` for Hadoop's JournalNode and for earlier releases, which do not
    /// announce a shutdown.
    pub(crate) shutdown: Option<ShutdownPhase>,
    pub(super) last_txid: u64,
    /// The promised epoch, if the node has the journal and has responded to this poll.
    promised_epoch: Option<u64>,
    /// Whether the node's log ends in a segment of the writer with the promised epoch.
    has_open_segment: bool,
    /// The time since the writer's last call, if the node reports it.
    pub(super) writer_silence: Option<Duration>,
    /// The age of the writer's latest connection, if the node reports it.
    pub(super) connection_age: Option<Duration>,
    pub(super) instance: Option<u32>,
}

impl From<&JournalNodeInfo> for Member {
    fn from(node: &JournalNodeInfo) -> Self {
        let state = match &node.state {
            // Earlier releases do not report whether an idle journal has an open segment.
            Ok(SyncState::InSync) if node.has_open_segment() => MemberState::InSync,
            Ok(SyncState::InSync | SyncState::Excluded) => MemberState::Excluded,
            Ok(SyncState::Lagging) => MemberState::Lagging,
            Ok(SyncState::Resuming) => MemberState::Resuming,
            Ok(SyncState::NotFormatted) => MemberState::NotFormatted,
            Ok(SyncState::OutOfService) => MemberState::OutOfService(
                node.reason.as_deref().unwrap_or("see its log").to_owned(),
            ),
            Err(error)
                if matches!(
                    error.kind,
                    PollErrorKind::Refused
                        | PollErrorKind::Silent
                        | PollErrorKind::Disconnected
                        | PollErrorKind::Unresolved
                ) =>
            {
                MemberState::Unreachable(error.to_string())
            }
            Err(error) => MemberState::Unknown(error.to_string()),
        };
        let restart = node.restart.unwrap_or_default();
        let duration = |ms: u32| Duration::from_millis(ms.into());
        Self {
            address: node.address.to_string(),
            state,
            shutdown: node.restart.map(|restart| restart.shutdown),
            last_txid: node.last_txid.unwrap_or(0),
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
    #[display("has restarted, and is waiting for its peers or the writer")]
    Resuming,
    #[display("has every edit, but the active NameNode did not reach it in a test")]
    NotReachedByWriter,
    #[display("has every edit, but did not complete a test write to its disk: {_0}")]
    DiskTestFailed(String),
    #[display("cannot be tested while no client is writing")]
    Untestable,
    #[display("has every edit, but was not tested")]
    NotTested,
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
    /// No reachable NameNode is active, but another NameNode may be, because its host is
    /// unreachable or no NameNode is configured.
    Unreachable,
    /// Every NameNode is stopped or is not active.
    None,
}

/// What a stopping node has last found out about the writer of a journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WriterEvidence {
    /// The first check has not finished yet.
    Pending,
    /// Edits are arriving, so a writer exists even if a firewall hides it from this node.
    NewEdits,
    /// No edits are arriving, and the NameNodes were polled with this result.
    Roles(WriterState),
}

/// The peers' answer to whether a restarted node may reopen its segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ClaimVerdict {
    /// No majority can have promised a higher epoch, and a majority has reached the segment's end.
    Confirmed,
    /// This peer has promised a higher epoch.
    Superseded { witness: String },
    /// Too few peers have responded, or too few have the segment's last edit.
    Unknown,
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
        self.is_in_sync() && !is_leaving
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
        let is_usable = self.is_in_sync() || (*writer == WriterState::None && self.has_journal());
        is_usable && !self.is_stopping()
    }

    pub(super) fn has_journal(&self) -> bool {
        self.has_segment() || self.needs_roll()
    }

    /// Whether the node is in sync, or may get there without a roll.
    pub(super) fn has_segment(&self) -> bool {
        self.is_in_sync() || self.state == MemberState::Resuming
    }

    /// Describes the node in one sentence, without a full stop.
    pub(crate) fn describe(&self) -> String {
        match self.is_stopping() {
            true => format!("{} is shutting down", self.address),
            false => format!("{} {}", self.address, self.state),
        }
    }
}

impl WriterState {
    /// Returns the address of the only active NameNode.
    pub(super) fn active(&self) -> Option<&HostPort> {
        match self {
            Self::Active(address) => Some(address),
            _ => None,
        }
    }

    /// Whether a NameNode is running that is active or does not report its role.
    pub(crate) fn is_running(&self) -> bool {
        matches!(self, Self::Active(_) | Self::Uncertain)
    }
}

impl WriterEvidence {
    /// Whether a stopping node may exit. `peers` is a poll from after the node announced its exit.
    ///
    /// A node that the quorum needs waits only while edits are arriving, a NameNode is active, or
    /// a NameNode accepts connections without reporting its role. Waiting for a writer that does
    /// not exist yet would move the exit past a failover, and abort the new active NameNode.
    pub(super) fn allows_exit(&self, peers: Option<&QuorumState>) -> bool {
        let may_have_writer = match self {
            Self::Pending | Self::NewEdits => true,
            Self::Roles(roles) => roles.is_running(),
        };
        !may_have_writer || peers.is_some_and(QuorumState::has_lasting_majority)
    }
}

impl QuorumState {
    pub(crate) fn majority(&self) -> usize {
        majority(self.size)
    }

    /// Whether a majority is in sync and will remain in sync. Nodes that are about to exit,
    /// including this node, do not count.
    fn has_lasting_majority(&self) -> bool {
        self.members.iter().filter(|member| member.is_staying()).count() >= self.majority()
    }

    /// Whether the NameNode would survive a roll. A roll needs a majority, because it writes an
    /// edit before it starts the next segment.
    pub(super) fn allows_roll(&self) -> bool {
        self.has_lasting_majority()
    }

    /// Returns this node's own entry, which is missing if the node cannot reach its own address.
    pub(super) fn own(&self, instance: u32) -> Option<&Member> {
        self.members.iter().find(|member| member.instance == Some(instance))
    }

    /// Decides whether a node may reopen a segment of `epoch`. The node's own promise is no
    /// evidence, because its disk may have been reverted. The peers that respond must therefore
    /// include a member of every majority. A majority must also have the segment's `last_txid`,
    /// because standbys can read an open segment to its end.
    pub(super) fn judge_claim(&self, instance: u32, epoch: u64, last_txid: u64) -> ClaimVerdict {
        let peers = || self.members.iter().filter(|member| member.instance != Some(instance));
        if let Some(peer) = peers().find(|peer| peer.promised_epoch > Some(epoch)) {
            return ClaimVerdict::Superseded { witness: peer.address.clone() };
        }
        let witnesses = peers().filter(|peer| peer.promised_epoch.is_some()).count();
        let has_copy =
            |peer: &&Member| peer.promised_epoch == Some(epoch) && peer.last_txid >= last_txid;
        let copies = 1 + peers().filter(has_copy).count();
        match witnesses + self.majority() > self.size && copies >= self.majority() {
            true => ClaimVerdict::Confirmed,
            false => ClaimVerdict::Unknown,
        }
    }

    /// Decides whether this node's last batch is committed, if the responses show that. A node's
    /// transaction ID counts only if the same writer has sent that transaction, because another
    /// writer may have reused the ID.
    pub(super) fn judge_commit(&self, batch: LastBatch) -> Option<CommitVerdict> {
        let epoch = Some(batch.epoch.0.cast_unsigned());
        let has_copy = |member: &&Member| {
            member.has_open_segment
                && member.promised_epoch == epoch
                && member.last_txid >= batch.last.0.cast_unsigned()
        };
        // A DNS name for all nodes looks like a single node while it does not resolve.
        if self.members.iter().filter(has_copy).count() >= self.majority().max(2) {
            return Some(CommitVerdict::Committed);
        }
        let is_superseded = self.members.iter().any(|member| member.promised_epoch > epoch);
        is_superseded.then_some(CommitVerdict::Superseded)
    }

    /// Whether the node that is resuming has missed edits. A node that cannot reach its own address
    /// is not compared, and falls back on a roll.
    pub(super) fn needs_roll_to_resume(&self, instance: u32) -> bool {
        self.own(instance).map_or(self.allows_roll(), |own| own.state != MemberState::Resuming)
    }

    /// Whether the node that is resuming has every acknowledged edit. Each of those edits is on
    /// some node of any majority.
    pub(super) fn shows_nothing_missed(&self, instance: u32) -> bool {
        self.own(instance).is_some_and(|own| own.state == MemberState::Resuming)
            && self.members.iter().filter(|member| member.has_journal()).count() >= self.majority()
    }

    /// Whether the majority that is in sync includes a node that has received a signal to stop.
    pub(super) fn depends_on_stopping_node(&self) -> bool {
        self.in_sync().filter(|member| !member.is_stopping()).count() < self.majority()
    }

    /// Returns the last transaction of the nodes that are in sync.
    pub(super) fn last_txid(&self) -> u64 {
        self.in_sync().map(|member| member.last_txid).max().unwrap_or(0)
    }

    /// Returns the time since the writer's last call, if any node reports it.
    pub(super) fn writer_silence(&self) -> Option<Duration> {
        self.in_sync().filter_map(|member| member.writer_silence).min()
    }

    pub(super) fn in_sync(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.is_in_sync())
    }

    /// Returns the number of nodes that still count toward the quorum if `stopped` is shut down.
    pub(crate) fn remaining_without(&self, stopped: &str, writer: &WriterState) -> usize {
        let others = self.members.iter().filter(|member| member.address != stopped);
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
    use hadoop_health::model::{PollError, Standing};
    use journalnode_log::types::{Epoch, TxId};

    use super::MemberState::{Excluded, InSync, Lagging, NotFormatted, Unreachable};
    use super::*;

    pub(in crate::restart) fn quorum(states: impl IntoIterator<Item = MemberState>) -> QuorumState {
        let member = |(index, state)| Member {
            address: format!("jn{index}"),
            state,
            shutdown: Some(ShutdownPhase::Serving),
            last_txid: 0,
            promised_epoch: None,
            has_open_segment: false,
            writer_silence: None,
            connection_age: None,
            instance: Some(index as u32),
        };
        let members: Vec<_> = states.into_iter().enumerate().map(member).collect();
        QuorumState { size: members.len(), members }
    }

    #[test]
    fn a_batch_is_committed_if_a_majority_has_it_from_the_same_writer() {
        use CommitVerdict::{Committed, Superseded};

        let node = |epoch, last_txid, has_open_segment| Member {
            promised_epoch: epoch,
            last_txid,
            has_open_segment,
            instance: None,
            ..quorum([InSync]).members.remove(0)
        };
        let judge = |peers: &[&Member]| {
            let own = Member { instance: Some(0), ..node(Some(2), 9, true) };
            let members: Vec<_> = peers.iter().copied().cloned().chain([own]).collect();
            let batch = LastBatch { epoch: Epoch(2), last: TxId(9) };
            QuorumState { size: members.len(), members }.judge_commit(batch)
        };
        let copy = &node(Some(2), 9, true);
        let silent = &node(None, 9, false);
        let newer = &node(Some(3), 20, true);
        assert_eq!(judge(&[copy, silent]), Some(Committed));
        assert_eq!(judge(&[copy, newer]), Some(Committed));
        assert_eq!(judge(&[newer, silent]), Some(Superseded));
        assert_eq!(judge(&[&node(Some(2), 8, true), silent]), None);
        // These peers have an earlier writer's transaction 9.
        assert_eq!(judge(&[&node(Some(1), 9, true), &node(Some(2), 9, false)]), None);
        assert_eq!(judge(&[silent, silent]), None);
        assert_eq!(judge(&[copy, silent, silent, silent]), None);
        assert_eq!(judge(&[copy, copy, silent, silent]), Some(Committed));
        assert_eq!(judge(&[]), None);
    }

    #[test]
    fn an_idle_node_of_an_earlier_release_is_not_relied_on() {
        let state = |standing, accepts_edits| {
            let state = Ok(SyncState::InSync);
            let standing = Some(standing);
            Member::from(&JournalNodeInfo { state, standing, accepts_edits, ..Default::default() })
                .state
        };
        assert_eq!(state(Standing::InSync, None), InSync);
        assert_eq!(state(Standing::Idle, None), Excluded);
        assert_eq!(state(Standing::Idle, Some(true)), InSync);
    }

    #[test]
    fn only_a_majority_with_the_journal_shows_that_no_edit_was_missed() {
        let shows =
            |own, peer| quorum([own, peer, Unreachable(String::new())]).shows_nothing_missed(0);
        assert!(shows(MemberState::Resuming, InSync));
        assert!(!shows(MemberState::Resuming, NotFormatted));
        assert!(!shows(Lagging, InSync));
    }

    #[test]
    fn a_node_that_denies_access_is_not_taken_for_unreachable() {
        let state = |kind| {
            let state = Err(PollError::new(kind, "why"));
            Member::from(&JournalNodeInfo { state, ..Default::default() }).state
        };
        assert!(matches!(state(PollErrorKind::Denied), MemberState::Unknown(_)));
        assert!(matches!(state(PollErrorKind::Silent), Unreachable(_)));
    }

    #[test]
    fn a_claim_needs_a_peer_from_every_majority_and_no_higher_epoch() {
        use ClaimVerdict::{Confirmed, Superseded, Unknown};
        for (epochs, verdict) in [
            (&[Some(4), Some(4), Some(3)][..], Confirmed),
            (&[None, Some(4), Some(4)], Confirmed),
            (&[Some(4), Some(4), None], Unknown),
            (&[Some(4), Some(5), None], Superseded { witness: "jn1".to_owned() }),
            (&[Some(4), Some(4), Some(4), Some(4), None], Confirmed),
            (&[Some(4), Some(4), Some(4), None, None], Unknown),
            (
                &[Some(4), Some(4), Some(4), Some(4), Some(5)],
                Superseded { witness: "jn4".to_owned() },
            ),
            (&[Some(4)], Unknown),
        ] {
            let mut state = quorum(epochs.iter().map(|_| InSync));
            for (member, epoch) in state.members.iter_mut().zip(epochs) {
                member.promised_epoch = *epoch;
            }
            assert_eq!(state.judge_claim(0, 4, 0), verdict, "{epochs:?}");
        }
    }

    #[test]
    fn a_claim_needs_its_last_edit_on_a_majority() {
        use ClaimVerdict::{Confirmed, Unknown};
        for (epoch, last_txid, verdict) in
            [(4, 9, Confirmed), (4, 10, Confirmed), (4, 8, Unknown), (3, 9, Unknown)]
        {
            let mut state = quorum([MemberState::Resuming, MemberState::Resuming, Lagging]);
            for (member, log) in state.members.iter_mut().zip([(4, 9), (epoch, last_txid), (4, 8)])
            {
                member.promised_epoch = Some(log.0);
                member.last_txid = log.1;
            }
            assert_eq!(state.judge_claim(0, 4, 9), verdict, "{epoch} {last_txid}");
        }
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
        let mut state =
            quorum([InSync, InSync, Excluded, NotFormatted, Unreachable(String::new())]);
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
