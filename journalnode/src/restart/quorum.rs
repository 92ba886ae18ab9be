//! Decides from the JournalNodes' responses whether a resumption, a roll or a shutdown is safe. It
//! does no I/O.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use hadoop_peers::restart::{Member, QuorumState, WriterState};
use hadoop_peers::state::SyncState;
use journalnode_log::engine::{CommitVerdict, LastBatch};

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

/// The decisions that a JournalNode derives from a poll of its quorum.
pub(super) trait RestartRules {
    /// Returns this node's own entry, which is missing if the node cannot reach its own address.
    fn own(&self, instance: u32) -> Option<&Member>;

    /// Decides whether a node may reopen a segment of `epoch`. The node's own promise is no
    /// evidence, because its disk may have been reverted. The peers that respond must therefore
    /// include a member of every majority. A majority must also have the segment's `last_txid`,
    /// because standbys can read an open segment to its end.
    fn judge_claim(&self, instance: u32, epoch: u64, last_txid: u64) -> ClaimVerdict;

    /// Decides whether this node's last batch is committed, if the responses show that. A node's
    /// transaction ID counts only if the same writer has sent that transaction, because another
    /// writer may have reused the ID.
    fn judge_commit(&self, batch: LastBatch) -> Option<CommitVerdict>;

    /// Whether the node that is resuming has missed edits. A node that cannot reach its own address
    /// is not compared, and falls back on a roll.
    fn needs_roll_to_resume(&self, instance: u32) -> bool;

    /// Whether the node that is resuming has every acknowledged edit. Each of those edits is on
    /// some node of any majority.
    fn shows_nothing_missed(&self, instance: u32) -> bool;

    /// Describes the nodes that are not in sync.
    fn describe_missing(&self) -> String;
}

impl RestartRules for QuorumState {
    fn own(&self, instance: u32) -> Option<&Member> {
        self.members.iter().find(|member| member.instance == Some(instance))
    }

    fn judge_claim(&self, instance: u32, epoch: u64, last_txid: u64) -> ClaimVerdict {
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

    fn judge_commit(&self, batch: LastBatch) -> Option<CommitVerdict> {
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

    fn needs_roll_to_resume(&self, instance: u32) -> bool {
        self.own(instance).map_or(self.allows_roll(), |own| !own.is(SyncState::Resuming))
    }

    fn shows_nothing_missed(&self, instance: u32) -> bool {
        self.own(instance).is_some_and(|own| own.is(SyncState::Resuming))
            && self.members.iter().filter(|member| member.has_journal()).count() >= self.majority()
    }

    fn describe_missing(&self) -> String {
        let missing = self.members.iter().filter(|member| !member.is_in_sync());
        let missing: Vec<_> = missing.map(Member::describe_state).collect();
        match missing.is_empty() {
            true => "another JournalNode is shutting down".to_owned(),
            false => missing.join("; "),
        }
    }
}

#[cfg(test)]
mod tests {
    use hadoop_peers::restart::quorum;
    use hadoop_peers::state::{PollError, PollErrorKind};
    use journalnode_log::types::{Epoch, TxId};

    use super::SyncState::{InSync, Lagging, NotFormatted, Resuming};
    use super::*;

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
    fn only_a_majority_with_the_journal_shows_that_no_edit_was_missed() {
        let shows = |own, peer| {
            let mut state = quorum([own, peer, InSync]);
            state.members[2].state = Err(PollError::new(PollErrorKind::Silent, ""));
            state.shows_nothing_missed(0)
        };
        assert!(shows(Resuming, InSync));
        assert!(!shows(Resuming, NotFormatted));
        assert!(!shows(Lagging, InSync));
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
            let mut state = quorum([Resuming, Resuming, Lagging]);
            for (member, log) in state.members.iter_mut().zip([(4, 9), (epoch, last_txid), (4, 8)])
            {
                member.promised_epoch = Some(log.0);
                member.last_txid = log.1;
            }
            assert_eq!(state.judge_claim(0, 4, 9), verdict, "{epoch} {last_txid}");
        }
    }
}
