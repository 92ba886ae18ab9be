//! The items of `index` in `journalnode`.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use journalnode::index::{
    Checkpoint, Follower, HistoryEvent, HistoryKind, HistoryQuery, Index, IndexError, IndexOptions,
    IndexState, IndexStatus, Journals, Position,
};
use journalnode::journal::Journal;
use journalnode::scrub::SegmentRecord;
use journalnode::types::{Epoch, JournalId, SegmentFile, TxId};

use crate::any;

fields!(HistoryEvent {
    seq: u64, at: SystemTime, journal: JournalId, what: HistoryKind, peer: Option<String>,
});
variants!(HistoryKind:
    Formatted, Promised, WriterEpoch, SegmentStarted, SegmentLeft, SegmentFinalized,
    RecoveryAccepted, SegmentFetched, SegmentDamaged, SegmentReplaced, Rejoined, Purged, Discarded,
    Upgrade, OutOfStep, InStep, IndexRebuilt,
);
fields!(HistoryKind::Formatted { cluster_id: String });
fields!(HistoryKind::Promised { epoch: Epoch });
fields!(HistoryKind::WriterEpoch { epoch: Epoch });
fields!(HistoryKind::SegmentStarted { first: TxId });
fields!(HistoryKind::SegmentLeft { first: TxId });
fields!(HistoryKind::SegmentFinalized { first: TxId, last: TxId });
fields!(HistoryKind::RecoveryAccepted { epoch: Epoch, first: TxId, last: TxId });
fields!(HistoryKind::SegmentFetched { first: TxId, last: TxId });
fields!(HistoryKind::SegmentDamaged { first: TxId, last: TxId, what: String });
fields!(HistoryKind::SegmentReplaced { first: TxId, last: TxId, from: String });
fields!(HistoryKind::Rejoined { epoch: Epoch, segments: u64 });
fields!(HistoryKind::Purged { min_to_keep: TxId });
fields!(HistoryKind::Discarded { from: TxId });
fields!(HistoryKind::Upgrade { step: String });
fields!(HistoryKind::IndexRebuilt { segments: u64 });
fields!(HistoryQuery { after: Option<u64>, limit: usize });
variants!(IndexError: Unavailable, Failed);
fields!(IndexOptions { directory: Option<PathBuf>, bandwidth: Option<u64> });
variants!(IndexState: Off, Opening, Rebuilding, Ready);
fields!(IndexState::Rebuilding { done: u64, of: u64 });
fields!(IndexStatus {
    state: IndexState, directory: Option<PathBuf>, size_bytes: u64, entries: u64, segments: u64,
    hits: u64, misses: u64, rebuilds: u64, events_dropped: u64,
});
signatures! {
    Follower::run(&Follower).await -> ();
    Follower::stop(&Follower) -> ();
    Index::new(IndexOptions) -> Index;
    Index::off() -> Index;
    Index::state(&Index) -> IndexState;
    Index::rebuild_left(&Index) -> Option<Duration>;
    Index::status(&Index) -> IndexStatus;
    Index::position(&Index, &JournalId, TxId) -> Option<Position>;
    Index::checkpoint(&Index, &JournalId, TxId) -> Option<Checkpoint>;
    Index::record(&Index, HistoryEvent) -> ();
    Index::history(&Index, &JournalId, HistoryQuery) -> Result<Vec<HistoryEvent>, IndexError>;
    Index::segment_record(&Index, &JournalId, SegmentFile) -> Option<SegmentRecord>;
    Index::segment_records(&Index, &JournalId) -> Vec<SegmentRecord>;
    Index::put_segment_record(&Index, &JournalId, &SegmentRecord) -> ();
    Index::forget_segment(&Index, &JournalId, SegmentFile) -> ();
    Index::opened(&Index, Duration).await -> ();
    IndexError::Unavailable(String) -> IndexError;
    IndexError::Failed(String) -> IndexError;
    IndexState::Off(String) -> IndexState;
    IndexState::name(&IndexState) -> &'static str;
    IndexState::rebuilt(&IndexState) -> [u64; 2];
}

fn follower_new(journals: Arc<impl Journals + 'static>) -> Follower {
    Follower::new(journals)
}

#[derive(Debug)]
struct CustomJournals;

impl Journals for CustomJournals {
    fn index(&self) -> &Index {
        any()
    }

    fn loaded(&self) -> Vec<Arc<Journal>> {
        any()
    }
}
