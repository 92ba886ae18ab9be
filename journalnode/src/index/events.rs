use journalnode_log::types::{Epoch, JournalId, TxId};
use prost::Message;

use super::entries::{Entries, from_millis, to_millis};
use super::key::{Keys, last_number};
use super::store::{Batch, StoreError};
use crate::journal::history_event::{HistoryEvent, HistoryKind};

/// The number of events kept per journal. At three events per roll and one roll every two minutes,
/// this covers a month and a half.
pub(super) const MAX_EVENTS: u64 = 100_000;

/// How far the history may exceed the limit before the oldest events are dropped in one batch.
const SLACK: u64 = 1_000;

/// Methods for the event history of journals.
impl Entries {
    /// Appends events to a journal's history, assigns their sequence numbers, and drops the oldest
    /// events.
    pub(super) fn append_events(
        &self,
        journal: &JournalId,
        events: &[HistoryEvent],
    ) -> Result<(), StoreError> {
        let (keys, mut batch) = (Keys::new(journal), Batch::default());
        let (from, to) = keys.events();
        let first = self.next_seq(&keys)?;
        for (seq, event) in (first..).zip(events) {
            batch.put(keys.event(seq), StoredEvent::new(event).encode_to_vec());
        }
        let next = first + events.len() as u64;
        let oldest = self.0.range(&from, &to, 1)?;
        let oldest = oldest.first().and_then(|(key, _)| last_number(key)).unwrap_or(first);
        if next - oldest > MAX_EVENTS + SLACK {
            batch.remove_range(from, keys.event(next - MAX_EVENTS));
        }
        self.0.write(batch)
    }

    /// Returns the newest events of a journal, newest last.
    pub(super) fn events(
        &self,
        journal: &JournalId,
        limit: usize,
    ) -> Result<Vec<HistoryEvent>, StoreError> {
        let keys = Keys::new(journal);
        let from = self.next_seq(&keys)?.saturating_sub(limit as u64);
        let read = |key: &[u8], stored: StoredEvent| stored.event(last_number(key)?, journal);
        self.messages((keys.event(from), keys.events().1), limit, read)
    }

    /// Returns the next sequence number. The first event is number 1.
    fn next_seq(&self, keys: &Keys) -> Result<u64, StoreError> {
        let (from, to) = keys.events();
        let last = self.0.last(&from, &to)?;
        Ok(last.and_then(|(key, _)| last_number(&key)).unwrap_or_default() + 1)
    }
}

/// The stored form of a [`HistoryEvent`]. Each kind of event uses only some of the fields.
#[derive(Clone, PartialEq, Message)]
pub(super) struct StoredEvent {
    #[prost(uint64, tag = "1")]
    at_ms: u64,
    #[prost(uint32, tag = "2")]
    kind: u32,
    #[prost(string, optional, tag = "3")]
    peer: Option<String>,
    #[prost(sint64, tag = "4")]
    epoch: i64,
    #[prost(sint64, tag = "5")]
    first: i64,
    #[prost(sint64, tag = "6")]
    last: i64,
    #[prost(uint64, tag = "7")]
    count: u64,
    #[prost(string, tag = "8")]
    text: String,
}

impl StoredEvent {
    pub(super) fn new(event: &HistoryEvent) -> Self {
        use HistoryKind as K;
        let base = Self { at_ms: to_millis(event.at), peer: event.peer.clone(), ..Self::default() };
        match event.what.clone() {
            K::Formatted { cluster_id: text } => Self { kind: 1, text, ..base },
            K::Promised { epoch } => Self { kind: 2, epoch: epoch.0, ..base },
            K::WriterEpoch { epoch } => Self { kind: 3, epoch: epoch.0, ..base },
            K::SegmentStarted { first } => Self { kind: 4, first: first.0, ..base },
            K::SegmentLeft { first } => Self { kind: 5, first: first.0, ..base },
            K::SegmentFinalized { first, last } => base.segment(6, first, last),
            K::RecoveryAccepted { epoch, first, last } => {
                Self { epoch: epoch.0, ..base.segment(7, first, last) }
            }
            K::SegmentFetched { first, last } => base.segment(8, first, last),
            K::SegmentDamaged { first, last, what: text } => {
                Self { text, ..base.segment(9, first, last) }
            }
            K::SegmentReplaced { first, last, from: text } => {
                Self { text, ..base.segment(10, first, last) }
            }
            K::Rejoined { epoch, segments: count } => {
                Self { kind: 11, epoch: epoch.0, count, ..base }
            }
            K::Purged { min_to_keep } => Self { kind: 12, first: min_to_keep.0, ..base },
            K::Discarded { from } => Self { kind: 13, first: from.0, ..base },
            K::Upgrade { step: text } => Self { kind: 14, text, ..base },
            K::OutOfStep => Self { kind: 15, ..base },
            K::InStep => Self { kind: 16, ..base },
            K::IndexRebuilt { segments: count } => Self { kind: 17, count, ..base },
        }
    }

    fn segment(self, kind: u32, first: TxId, last: TxId) -> Self {
        Self { kind, first: first.0, last: last.0, ..self }
    }

    /// Returns the decoded event, or `None` if its kind was introduced by a newer version.
    pub(super) fn event(self, seq: u64, journal: &JournalId) -> Option<HistoryEvent> {
        use HistoryKind as K;
        let (epoch, first, last) = (Epoch(self.epoch), TxId(self.first), TxId(self.last));
        let Self { at_ms, kind, peer, count, text, .. } = self;
        let what = match kind {
            1 => K::Formatted { cluster_id: text },
            2 => K::Promised { epoch },
            3 => K::WriterEpoch { epoch },
            4 => K::SegmentStarted { first },
            5 => K::SegmentLeft { first },
            6 => K::SegmentFinalized { first, last },
            7 => K::RecoveryAccepted { epoch, first, last },
            8 => K::SegmentFetched { first, last },
            9 => K::SegmentDamaged { first, last, what: text },
            10 => K::SegmentReplaced { first, last, from: text },
            11 => K::Rejoined { epoch, segments: count },
            12 => K::Purged { min_to_keep: first },
            13 => K::Discarded { from: first },
            14 => K::Upgrade { step: text },
            15 => K::OutOfStep,
            16 => K::InStep,
            17 => K::IndexRebuilt { segments: count },
            _ => return None,
        };
        Some(HistoryEvent { seq, at: from_millis(at_ms), journal: journal.clone(), what, peer })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::{Duration, UNIX_EPOCH};

    use journalnode_log::types::Epoch;

    use super::*;
    use crate::index::store::MemoryStore;
    use crate::journal::history_event::HistoryKind;

    fn entries() -> Entries {
        Entries::new(Arc::new(MemoryStore::default()))
    }

    fn journal() -> JournalId {
        JournalId::new("j").unwrap()
    }

    fn promises(epochs: impl IntoIterator<Item = i64>) -> Vec<HistoryEvent> {
        let event = |epoch| HistoryEvent {
            seq: 0,
            at: UNIX_EPOCH,
            journal: journal(),
            what: HistoryKind::Promised { epoch: Epoch(epoch) },
            peer: None,
        };
        epochs.into_iter().map(event).collect()
    }

    fn seqs(entries: &Entries, limit: usize) -> Vec<u64> {
        let events = entries.events(&journal(), limit).unwrap();
        events.iter().map(|event| event.seq).collect()
    }

    #[test]
    fn events_are_numbered_and_the_newest_are_read() {
        let entries = entries();
        assert_eq!(seqs(&entries, 5), [] as [u64; 0]);
        entries.append_events(&journal(), &promises(1..=2)).unwrap();
        entries.append_events(&journal(), &promises(3..=4)).unwrap();
        assert_eq!(seqs(&entries, 3), [2, 3, 4]);
        assert_eq!(seqs(&entries, 9), [1, 2, 3, 4]);
        let last = entries.events(&journal(), 1).unwrap();
        assert_eq!(last[0].what, HistoryKind::Promised { epoch: Epoch(4) });
    }

    #[test]
    fn the_oldest_events_are_dropped() {
        let entries = entries();
        let all = MAX_EVENTS + SLACK;
        entries.append_events(&journal(), &promises(1..=all as i64)).unwrap();
        assert_eq!(seqs(&entries, usize::MAX)[0], 1);
        entries.append_events(&journal(), &promises([1])).unwrap();
        assert_eq!(seqs(&entries, usize::MAX)[0], all + 2 - MAX_EVENTS);
        assert_eq!(seqs(&entries, 1), [all + 1]);
        assert_eq!(seqs(&entries, usize::MAX).len() as u64, MAX_EVENTS);
    }

    #[test]
    fn every_kind_of_event_round_trips() {
        use HistoryKind as K;
        let (epoch, first, last) = (Epoch(3), TxId(5), TxId(9));
        let text = || "said so".to_owned();
        let kinds = [
            K::Formatted { cluster_id: text() },
            K::Promised { epoch },
            K::WriterEpoch { epoch },
            K::SegmentStarted { first },
            K::SegmentLeft { first },
            K::SegmentFinalized { first, last },
            K::RecoveryAccepted { epoch, first, last },
            K::SegmentFetched { first, last },
            K::SegmentDamaged { first, last, what: text() },
            K::SegmentReplaced { first, last, from: text() },
            K::Rejoined { epoch, segments: 4 },
            K::Purged { min_to_keep: first },
            K::Discarded { from: first },
            K::Upgrade { step: text() },
            K::OutOfStep,
            K::InStep,
            K::IndexRebuilt { segments: 7 },
        ];
        let journal = JournalId::new("j").unwrap();
        for (what, peer) in kinds.into_iter().flat_map(|k| [(k.clone(), None), (k, Some(text()))]) {
            let at = UNIX_EPOCH + Duration::from_millis(1_700_000_000_123);
            let event = HistoryEvent { seq: 8, at, journal: journal.clone(), what, peer };
            let bytes = StoredEvent::new(&event).encode_to_vec();
            let stored = StoredEvent::decode(bytes.as_slice()).unwrap();
            assert_eq!(stored.event(8, &journal), Some(event));
        }
    }

    #[test]
    fn event_kind_from_a_newer_build_is_skipped() {
        let stored = StoredEvent { kind: 99, ..StoredEvent::default() };
        assert_eq!(stored.event(1, &JournalId::new("j").unwrap()), None);
    }
}
