//! Decides whether readers get the last batch, whose commit the writer reports only with the next
//! batch.
//!
//! A new batch is served without a confirmation. If it had to wait for the peers, an observer would
//! stay one batch behind whenever the JournalNodes cannot reach each other. See
//! `docs/design/journal.md` for the risk that remains.

use std::time::Duration;

use super::TailPeriod;
use crate::engine::State;
use crate::types::{Epoch, TxId};

/// The age from which the peers are polled about a batch. A busy writer confirms each batch sooner.
const POLL_AGE: Duration = Duration::from_secs(1);

/// How long an unconfirmed batch is served after the tailing period. An idle observer polls every
/// 10 s with the `dfs.ha.tail-edits.period.backoff-max` that Hadoop recommends.
const GRACE_PERIOD: Duration = Duration::from_secs(15);

/// The end of the open segment, if the writer has not reported it as committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastBatch {
    /// The epoch of the batch's writer.
    pub epoch: Epoch,
    /// The last transaction of the batch.
    pub last: TxId,
}

impl LastBatch {
    /// Returns the batch that this node would serve without knowing that it is committed.
    pub fn of(state: &State) -> Option<Self> {
        state.cache.as_ref()?;
        let last = state.served_to_standbys()?;
        let batch = Self { epoch: state.last_writer_epoch, last };
        (Some(last) > state.committed_and_served()).then_some(batch)
    }
}

/// The result of polling the peers about the last batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitVerdict {
    /// A majority has the batch from the same writer, so every recovery keeps it.
    Committed,
    /// No majority is known to have the batch, and a peer has promised a higher epoch.
    Superseded,
    /// A majority has responded, but has not confirmed the batch.
    Unconfirmed,
    /// Too few peers have responded.
    NoMajority,
}

/// What this process has learned from its peers about the last batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CommitEvidence {
    /// Whether a majority has ever responded. Until then, silence may only mean that a firewall
    /// separates the JournalNodes, and says nothing about a partition.
    has_reached_majority: bool,
    committed: Option<LastBatch>,
    superseded: Option<LastBatch>,
}

impl CommitEvidence {
    /// Records the result of a poll that began after this node had written `batch`.
    pub fn record(&mut self, batch: LastBatch, verdict: CommitVerdict) {
        match verdict {
            CommitVerdict::Committed => self.committed = Some(batch),
            CommitVerdict::Superseded => self.superseded = Some(batch),
            CommitVerdict::Unconfirmed | CommitVerdict::NoMajority => {}
        }
        self.has_reached_majority |=
            matches!(verdict, CommitVerdict::Committed | CommitVerdict::Unconfirmed);
    }

    /// Whether a majority of the JournalNodes has ever responded to this process.
    pub fn has_reached_majority(&self) -> bool {
        self.has_reached_majority
    }

    /// Whether the peers should be polled about a batch of this age.
    pub fn needs_poll(&self, batch: LastBatch, age: Duration) -> bool {
        self.committed != Some(batch) && (age >= POLL_AGE || !self.has_reached_majority)
    }

    /// Whether readers must not get a batch of this age.
    pub fn withholds(&self, batch: LastBatch, age: Duration, period: TailPeriod) -> bool {
        let is_overdue = self.has_reached_majority && age > period.0.saturating_add(GRACE_PERIOD);
        self.committed != Some(batch) && (is_overdue || self.superseded == Some(batch))
    }
}

#[cfg(test)]
mod tests {
    use super::CommitVerdict::{Committed, NoMajority, Superseded, Unconfirmed};
    use super::*;
    use crate::engine::fixture::Given;

    const BATCH: LastBatch = LastBatch { epoch: Epoch(1), last: TxId(9) };
    const EARLIER: LastBatch = LastBatch { last: TxId(8), ..BATCH };

    fn evidence(polls: &[(LastBatch, CommitVerdict)]) -> CommitEvidence {
        let mut evidence = CommitEvidence::default();
        polls.iter().for_each(|(batch, verdict)| evidence.record(*batch, *verdict));
        evidence
    }

    /// Returns whether the batch is withheld just before and just after the grace period ends.
    fn withheld(polls: &[(LastBatch, CommitVerdict)]) -> [bool; 2] {
        let period = TailPeriod(Duration::from_secs(60));
        [75, 76].map(|age| evidence(polls).withholds(BATCH, Duration::from_secs(age), period))
    }

    #[test]
    fn only_an_unreported_batch_that_readers_would_get_needs_a_confirmation() {
        let given = || Given::written_by(1).open(1, 9).cached(1, 9);
        assert_eq!(LastBatch::of(&given().committed(8).state()), Some(BATCH));
        assert_eq!(LastBatch::of(&given().committed(9).state()), None);
        assert_eq!(LastBatch::of(&given().committed(8).promised(2).state()), None);
        let without_tailing = Given::written_by(1).open(1, 9).committed(8);
        assert_eq!(LastBatch::of(&without_tailing.state()), None);
    }

    #[test]
    fn an_unconfirmed_batch_is_withheld_after_the_grace_period() {
        assert_eq!(withheld(&[(EARLIER, Committed)]), [false, true]);
        assert_eq!(withheld(&[(EARLIER, Committed), (BATCH, NoMajority)]), [false, true]);
        assert_eq!(withheld(&[(BATCH, Unconfirmed)]), [false, true]);
        assert_eq!(withheld(&[(LastBatch { epoch: Epoch(2), ..BATCH }, Committed)]), [false, true]);
        assert_eq!(withheld(&[(BATCH, Committed)]), [false, false]);
    }

    #[test]
    fn a_superseded_batch_is_withheld_until_a_majority_confirms_it() {
        assert_eq!(withheld(&[(BATCH, Superseded), (BATCH, NoMajority)]), [true, true]);
        assert_eq!(withheld(&[(BATCH, Superseded), (BATCH, Committed)]), [false, false]);
        assert_eq!(withheld(&[(EARLIER, Superseded)]), [false, false]);
    }

    #[test]
    fn a_node_that_has_never_reached_its_peers_serves_the_batch() {
        assert_eq!(withheld(&[(BATCH, NoMajority)]), [false, false]);
    }

    #[test]
    fn a_busy_node_polls_only_until_a_majority_has_responded() {
        let polls = |polls: &[_]| {
            [Duration::ZERO, POLL_AGE].map(|age| evidence(polls).needs_poll(BATCH, age))
        };
        assert_eq!(polls(&[]), [true, true]);
        assert_eq!(polls(&[(EARLIER, Committed)]), [false, true]);
        assert_eq!(polls(&[(BATCH, Committed)]), [false, false]);
    }
}
