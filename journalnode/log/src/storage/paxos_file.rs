//! `paxos/<segment>`: the recovery that was accepted (`PersistedRecoveryPaxosData`).

use std::collections::BTreeMap;

use hadoop_proto::qjournal::PersistedRecoveryPaxosData;
use hadoop_proto::{Bytes, Message, decode};

use super::disk::Disk;
use super::error::StorageError;
use super::layout::Layout;
use super::{layout, small_files};
use crate::types::{PaxosRecord, SegmentState, TxId};
use crate::wire;

/// The maximum number of bytes read from a record. Hadoop's records are about a hundred bytes long.
const PAXOS_LIMIT_BYTES: usize = 64 * 1024;

/// Reads the record of the segment that starts at `first`, if there is one.
pub(super) fn read(
    disk: &dyn Disk,
    layout: &Layout,
    first: TxId,
) -> Result<Option<PaxosRecord>, StorageError> {
    let path = layout.paxos_record(first);
    let Some(content) = small_files::read(disk, &path, PAXOS_LIMIT_BYTES)? else { return Ok(None) };
    if content.is_empty() {
        return Err(bad_record(first));
    }
    let record =
        parse(Bytes::from(content)).map_err(|reason| StorageError::corrupt(&path, reason))?;
    if record.segment.start != first {
        return Err(bad_record(first));
    }
    Ok(Some(record))
}

/// Reads all readable records. An unreadable record is reported when its segment is recovered.
pub(super) fn read_all(disk: &dyn Disk, layout: &Layout) -> BTreeMap<TxId, PaxosRecord> {
    let entries = disk.read_dir(&layout.paxos).unwrap_or_default();
    let segments = entries.iter().filter_map(|entry| layout::paxos(&entry.name));
    let record = |first| read(disk, layout, first).ok().flatten().map(|record| (first, record));
    segments.filter_map(record).collect()
}

/// Durably replaces the record for the segment.
pub(super) fn write(
    disk: &dyn Disk,
    layout: &Layout,
    record: &PaxosRecord,
) -> Result<(), StorageError> {
    ensure_directory(disk, layout)?;
    let path = layout.paxos_record(record.segment.start);
    Ok(small_files::replace(disk, &path, &encode(record))?)
}

/// Durably deletes the record of a segment, if any. If a record reappeared after the segment was
/// rewritten, it would be mistaken for an accepted recovery of the new content.
pub(super) fn delete(disk: &dyn Disk, layout: &Layout, first: TxId) -> Result<(), StorageError> {
    match disk.remove_file(&layout.paxos_record(first)) {
        Err(error) if error.is_not_found() => Ok(()),
        removed => Ok(removed.and_then(|()| disk.sync_dir(&layout.paxos))?),
    }
}

/// Creates `paxos/` if it is missing.
pub(super) fn ensure_directory(disk: &dyn Disk, layout: &Layout) -> Result<(), StorageError> {
    match disk.create_dir(&layout.paxos) {
        Err(error) if error.is_already_exists() => Ok(()),
        created => Ok(created.and_then(|()| disk.sync_dir(&layout.current))?),
    }
}

fn bad_record(first: TxId) -> StorageError {
    StorageError::IllegalState(format!("Bad persisted data for segment {first}"))
}

/// Encodes a record: the delimited message, then its human-readable text form.
pub(super) fn encode(record: &PaxosRecord) -> Vec<u8> {
    let PaxosRecord { segment: SegmentState { start, end, in_progress }, accepted_in } = *record;
    let message = PersistedRecoveryPaxosData {
        segment_state: wire::segment_state_proto(record.segment),
        accepted_in_epoch: accepted_in.0 as u64,
    };
    let text = format!(
        "\nsegmentState {{\n  startTxId: {}\n  endTxId: {}\n  isInProgress: {in_progress}\n}}\n\
         acceptedInEpoch: {}\n\n",
        start.0 as u64, end.0 as u64, accepted_in.0 as u64
    );
    let mut content = message.encode_length_delimited_to_vec();
    content.extend(text.as_bytes());
    content
}

/// Decodes the delimited message at the start of the file, and ignores the text that follows it.
pub(super) fn parse(mut content: Bytes) -> Result<PaxosRecord, String> {
    let len = prost::decode_length_delimiter(&mut content).map_err(|error| error.to_string())?;
    if len > content.len() {
        return Err("the file is truncated".to_owned());
    }
    let message: PersistedRecoveryPaxosData =
        decode(content.split_to(len)).map_err(|error| error.to_string())?;
    let segment = wire::segment_state(&message.segment_state);
    Ok(PaxosRecord { segment, accepted_in: wire::epoch(message.accepted_in_epoch) })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::types::Epoch;

    /// The content that a JournalNode of Hadoop 3.4.3 wrote into `paxos/4`.
    const GOLDEN: &[u8] = b"\n\n\x06\x08\x04\x10\x06\x18\x01\x10\x02\nsegmentState {\n  \
        startTxId: 4\n  endTxId: 6\n  isInProgress: true\n}\nacceptedInEpoch: 2\n\n";

    fn golden_record() -> PaxosRecord {
        let segment = SegmentState { start: TxId(4), end: TxId(6), in_progress: true };
        PaxosRecord { segment, accepted_in: Epoch(2) }
    }

    #[test]
    fn jn_114_paxos_file_format_matches_hadoop() {
        assert_eq!(encode(&golden_record()), GOLDEN);
        assert_eq!(parse(Bytes::from_static(GOLDEN)).unwrap(), golden_record());
        // The text after the message is not read.
        assert_eq!(parse(Bytes::from_static(&GOLDEN[..11])).unwrap(), golden_record());
    }

    #[test]
    fn jn_114_truncated_message_is_an_error() {
        for cut in 1..11 {
            assert!(parse(Bytes::from_static(&GOLDEN[..cut])).is_err());
        }
    }

    proptest! {
        #[test]
        fn parser_never_panics_on_arbitrary_bytes(
            content in proptest::collection::vec(any::<u8>(), 0..40),
        ) {
            let _ = parse(Bytes::from(content));
        }
    }
}
