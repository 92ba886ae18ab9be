use journalnode_log::types::{JournalId, SegmentFile, TxId};

/// The schema version. Increment it for every change to keys or values that an older build would
/// misread.
pub(super) const SCHEMA: u32 = 1;
/// The key that holds [`SCHEMA`].
pub(super) const SCHEMA_KEY: &[u8] = b"\0schema";

const JOURNAL: u8 = 1;

/// The kind of entry, stored after the journal's prefix. All numbers in keys are big-endian, so
/// that byte order matches numeric order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Marks a journal that has been indexed before.
    Known = 0,
    /// The position of a transaction in a segment.
    Position = 1,
    /// How far an in-progress segment has been read.
    Checkpoint = 2,
    /// A finalized segment that is fully indexed.
    Segment = 3,
    /// The scrub's record of a finalized segment.
    Record = 4,
    /// One event in the history.
    Event = 5,
}

/// The keys of one journal.
#[derive(Clone, Debug)]
pub(super) struct Keys(Vec<u8>);

/// A range of keys, excluding its end.
pub(super) type KeyRange = (Vec<u8>, Vec<u8>);

impl Keys {
    pub(super) fn new(journal: &JournalId) -> Self {
        let name = journal.as_str().as_bytes();
        // A journal ID is at most 255 bytes long.
        let len = u8::try_from(name.len()).unwrap_or(u8::MAX);
        Self([&[JOURNAL, len], name].concat())
    }

    pub(super) fn known(&self) -> Vec<u8> {
        self.kind(Kind::Known)
    }

    pub(super) fn position(&self, segment: TxId, txid: TxId) -> Vec<u8> {
        self.numbers(Kind::Position, &[ordered(segment), ordered(txid)])
    }

    pub(super) fn first_position(&self) -> Vec<u8> {
        self.kind(Kind::Position)
    }

    pub(super) fn positions_of(&self, segment: TxId) -> KeyRange {
        between(&self.numbers(Kind::Position, &[ordered(segment)]))
    }

    pub(super) fn checkpoint(&self, first: TxId) -> Vec<u8> {
        self.numbers(Kind::Checkpoint, &[ordered(first)])
    }

    pub(super) fn checkpoints(&self) -> KeyRange {
        between(&self.kind(Kind::Checkpoint))
    }

    pub(super) fn segment(&self, file: SegmentFile) -> Vec<u8> {
        self.file(Kind::Segment, file)
    }

    pub(super) fn segments(&self) -> KeyRange {
        between(&self.kind(Kind::Segment))
    }

    pub(super) fn record(&self, file: SegmentFile) -> Vec<u8> {
        self.file(Kind::Record, file)
    }

    pub(super) fn records(&self) -> KeyRange {
        between(&self.kind(Kind::Record))
    }

    /// Returns the range of all keys except the history keys.
    pub(super) fn files(&self) -> KeyRange {
        (self.kind(Kind::Known), self.kind(Kind::Event))
    }

    pub(super) fn event(&self, seq: u64) -> Vec<u8> {
        self.numbers(Kind::Event, &[seq])
    }

    pub(super) fn events(&self) -> KeyRange {
        between(&self.kind(Kind::Event))
    }

    fn kind(&self, kind: Kind) -> Vec<u8> {
        [self.0.as_slice(), &[kind as u8]].concat()
    }

    fn numbers(&self, kind: Kind, numbers: &[u64]) -> Vec<u8> {
        let mut key = self.kind(kind);
        numbers.iter().for_each(|number| key.extend(number.to_be_bytes()));
        key
    }

    fn file(&self, kind: Kind, file: SegmentFile) -> Vec<u8> {
        let (first, last) = file.bounds();
        self.numbers(kind, &[ordered(first), ordered(last)])
    }
}

/// Returns the range of the keys of all journals.
pub(super) fn journals() -> KeyRange {
    between(&[JOURNAL])
}

/// Returns the journal that a key belongs to, and the key at which the next journal begins.
pub(super) fn journal(key: &[u8]) -> Option<(JournalId, Vec<u8>)> {
    let (len, rest) = key.get(1..)?.split_first()?;
    let name = rest.get(..usize::from(*len))?;
    let id = JournalId::new(std::str::from_utf8(name).ok()?).ok()?;
    let (_, next) = between(&Keys::new(&id).0);
    Some((id, next))
}

/// Returns the finalized segment encoded in a key from [`Keys::segment`] or [`Keys::record`].
pub(super) fn finished(key: &[u8]) -> Option<SegmentFile> {
    let (rest, last) = split_txid(key)?;
    let (_, first) = split_txid(rest)?;
    Some(SegmentFile::finalized(first, last))
}

/// Returns the segment and the transaction encoded in a key from [`Keys::position`].
pub(super) fn position(key: &[u8]) -> Option<(TxId, TxId)> {
    let (rest, txid) = split_txid(key)?;
    Some((split_txid(rest)?.1, txid))
}

/// Decodes the last number in a key as a transaction ID.
pub(super) fn last_txid(key: &[u8]) -> Option<TxId> {
    split_txid(key).map(|(_, txid)| txid)
}

/// Returns the last number of a key.
pub(super) fn last_number(key: &[u8]) -> Option<u64> {
    key.last_chunk().map(|bytes| u64::from_be_bytes(*bytes))
}

fn split_txid(key: &[u8]) -> Option<(&[u8], TxId)> {
    let (rest, number) = key.split_last_chunk()?;
    Some((rest, TxId((u64::from_be_bytes(*number) ^ SIGN) as i64)))
}

/// Converts a txid to a number whose big-endian bytes sort in txid order.
fn ordered(txid: TxId) -> u64 {
    txid.0 as u64 ^ SIGN
}

const SIGN: u64 = 1 << 63;

/// Returns the range of all keys with this prefix. The prefix must not consist entirely of 0xFF
/// bytes.
fn between(prefix: &[u8]) -> KeyRange {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            break;
        }
    }
    (prefix.to_vec(), end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(name: &str) -> Keys {
        Keys::new(&JournalId::new(name).unwrap())
    }

    #[test]
    fn keys_sort_in_txid_order() {
        let keys = keys("j");
        let txids = [i64::MIN, -5, 0, 1, 255, 256, i64::MAX];
        let encoded = txids.map(|txid| keys.position(TxId(1), TxId(txid)));
        assert!(encoded.is_sorted());
        for (key, txid) in encoded.iter().zip(txids) {
            assert_eq!(position(key), Some((TxId(1), TxId(txid))));
        }
    }

    #[test]
    fn keys_of_different_journals_never_collide() {
        let (short, long) = (keys("j"), keys("j\u{1}"));
        for (from, to) in [short.segments(), short.events(), short.positions_of(TxId(-1))] {
            let other = long.segment(SegmentFile::finalized(TxId(1), TxId(2)));
            assert!(!(from..to).contains(&other));
        }
    }

    #[test]
    fn key_range_contains_only_its_own_kind() {
        let keys = keys("j");
        let file = SegmentFile::finalized(TxId(1), TxId(i64::MAX));
        let (from, to) = keys.segments();
        assert!((from.clone()..to.clone()).contains(&keys.segment(file)));
        assert!(!(from..to).contains(&keys.record(file)));
        assert_eq!(finished(&keys.segment(file)), Some(file));
        let (from, to) = keys.positions_of(TxId(-1));
        assert!((from.clone()..to.clone()).contains(&keys.position(TxId(-1), TxId(9))));
        assert!(!(from..to).contains(&keys.position(TxId(0), TxId(0))));
    }

    #[test]
    fn a_key_names_its_journal() {
        let id = JournalId::new("nsd1907").unwrap();
        let key = Keys::new(&id).position(TxId(1), TxId(2));
        let (found, next) = journal(&key).unwrap();
        assert_eq!(found, id);
        assert!(next > key && !next.starts_with(&Keys::new(&id).0));
        assert_eq!((journal(&[1]), journal(&[1, 9, b'x'])), (None, None));
    }

    #[test]
    fn a_key_that_is_too_short_is_none() {
        assert_eq!((finished(b"123"), last_number(b"1234567")), (None, None));
        assert_eq!((position(b"123456789"), last_txid(b"")), (None, None));
    }
}
