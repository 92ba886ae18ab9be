//! Remembers what the peers have reported since this process started: their committed transaction,
//! and whether they have this node's last batch.
//!
//! If the directory is an old copy, this node has forgotten edits that it has acknowledged. The node
//! cannot know that, but it can report the peers' committed transaction in a recovery. A writer
//! then fails instead of choosing a log that lacks committed edits. See `docs/design/journal.md`.

use journalnode_log::engine::{CommitVerdict, Effect, LastBatch};
use journalnode_log::types::TxId;
use parking_lot::Mutex;

/// The highest committed transaction that a peer has reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum PeerCommit {
    #[default]
    Unknown,
    Reported(TxId),
    /// The reports no longer apply, until the process exits.
    Obsolete,
}

impl PeerCommit {
    /// Records an effect that became durable. A batch carries the writer's own committed
    /// transaction. A format, a rollback or a discard shortens the log on purpose, and a peer may
    /// not have performed that step yet.
    fn note(&mut self, effect: &Effect) {
        if matches!(effect, Effect::Append { .. } | Effect::Discard { .. })
            || effect.replaces_directory()
        {
            *self = Self::Obsolete;
        }
    }

    fn raise(&mut self, txid: TxId) -> bool {
        let is_news = *self != Self::Obsolete && self.txid() < Some(txid);
        if is_news {
            *self = Self::Reported(txid);
        }
        is_news
    }

    fn txid(self) -> Option<TxId> {
        match self {
            Self::Reported(txid) => Some(txid),
            Self::Unknown | Self::Obsolete => None,
        }
    }
}

/// The peers' reports about one journal.
#[derive(Debug, Default)]
pub(crate) struct PeerReports {
    commit: Mutex<PeerCommit>,
    /// What the peers have reported about the last batch.
    verdict: Mutex<Option<(LastBatch, CommitVerdict)>>,
}

impl PeerReports {
    /// Records an effect that became durable.
    pub(super) fn note(&self, effect: &Effect) {
        self.commit.lock().note(effect);
    }

    /// Whether a peer's committed transaction would still be recorded.
    pub(crate) fn wants_commits(&self) -> bool {
        *self.commit.lock() != PeerCommit::Obsolete
    }

    /// Records a peer's committed transaction, and returns whether it has changed the result of
    /// [`committed_txid`](Self::committed_txid).
    pub(crate) fn record_commit(&self, txid: TxId) -> bool {
        self.commit.lock().raise(txid)
    }

    /// Returns the transaction that a recovery with this node must reach, according to the peers.
    pub(crate) fn committed_txid(&self) -> Option<TxId> {
        self.commit.lock().txid()
    }

    /// Returns whether the verdict is new.
    pub(crate) fn record_verdict(&self, batch: LastBatch, verdict: CommitVerdict) -> bool {
        self.verdict.lock().replace((batch, verdict)) != Some((batch, verdict))
    }

    pub(super) fn verdict(&self) -> Option<(LastBatch, CommitVerdict)> {
        *self.verdict.lock()
    }

    /// Returns the batch that readers must not get.
    pub(super) fn withheld_batch(&self) -> Option<LastBatch> {
        let (batch, verdict) = self.verdict()?;
        (verdict == CommitVerdict::Superseded).then_some(batch)
    }
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::{Epoch, LayoutVersion, StorageInfo};

    use super::*;

    #[test]
    fn the_highest_report_outlasts_a_failed_recovery() {
        let mut commit = PeerCommit::default();
        assert!(commit.raise(TxId(7)) && commit.raise(TxId(9)) && !commit.raise(TxId(8)));
        commit.note(&Effect::PromiseEpoch(Epoch(5)));
        commit.note(&Effect::AbortSegment);
        assert_eq!(commit.txid(), Some(TxId(9)));
    }

    #[test]
    fn no_report_counts_after_a_batch_or_after_the_log_was_shortened_on_purpose() {
        let info = StorageInfo {
            layout_version: LayoutVersion::CURRENT,
            namespace_id: 1,
            cluster_id: "CID-test".to_owned(),
            c_time: 0,
        };
        for effect in [
            Effect::Append { first: TxId(3), last: TxId(3), records: "edit".into(), sync: true },
            Effect::Discard { from: TxId(3) },
            Effect::Rollback,
            Effect::Format { info, force: true },
        ] {
            let mut commit = PeerCommit::Reported(TxId(9));
            commit.note(&effect);
            assert!(!commit.raise(TxId(10)), "{effect:?}");
            assert_eq!(commit.txid(), None, "{effect:?}");
        }
    }
}
