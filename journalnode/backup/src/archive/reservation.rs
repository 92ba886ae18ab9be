//! The reservation segment, which every restore adds after the restored edits. It makes new block
//! IDs and generation stamps start well above all earlier values. A replica that was written after
//! the restore point may still be on a DataNode, and would otherwise be mistaken for a replica of a
//! new block with the same ID.

use std::ops::RangeInclusive;

use hadoop_peers::file_system::HOLD_FILE_PREFIX;
use journalnode_log::editlog::opcodes::{
    ALLOCATE_BLOCK_ID, END_LOG_SEGMENT, RENAME, SET_GENSTAMP_V2, START_LOG_SEGMENT,
};
use journalnode_log::editlog::operation::{Change, Meaning, opcode, required_path};
use journalnode_log::editlog::{Op, encode_header, encode_op};
use journalnode_log::types::{LayoutVersion, TxId};

/// The first layout version with erasure-coded block groups, which have negative IDs.
pub(super) const ERASURE_CODING: LayoutVersion = LayoutVersion(-64);

/// The number of IDs reserved per second of clock time. No cluster allocates blocks at this rate,
/// so an ID derived from the clock is higher than all IDs allocated earlier.
const IDS_PER_SECOND: i64 = 1 << 20;

/// The number of transactions in a reservation segment, which depends on the layout version.
pub(super) const TXNS: RangeInclusive<i64> = 4..=5;

/// Returns the ID to reserve. The ID cannot be derived from the clock alone: an earlier restore may
/// have run on a host whose clock was ahead, and a NameNode rejects an ID that is lower than the
/// highest ID in its namespace.
pub(super) fn choose_id(now_ms: u64, highest_id: i64) -> i64 {
    let second = (now_ms / 1000).cast_signed().max(highest_id / IDS_PER_SECOND + 1);
    second.saturating_mul(IDS_PER_SECOND)
}

/// Returns the position of a block ID in its sequence. Block group IDs count up from the most
/// negative value.
pub(super) fn sequence_number(block_id: i64) -> i64 {
    block_id & i64::MAX
}

/// Returns the content and the last transaction of a reservation segment.
pub(super) fn segment(
    first: TxId,
    layout_version: LayoutVersion,
    reserved: i64,
) -> (Vec<u8>, TxId) {
    let with_groups = layout_version.supports(ERASURE_CODING);
    let operations = [
        Some((START_LOG_SEGMENT, None)),
        Some((ALLOCATE_BLOCK_ID, Some(reserved))),
        with_groups.then_some((ALLOCATE_BLOCK_ID, Some(i64::MIN + reserved))),
        Some((SET_GENSTAMP_V2, Some(reserved))),
        Some((END_LOG_SEGMENT, None)),
    ];
    let (mut content, mut next) = (encode_header(layout_version).to_vec(), first);
    for (opcode, value) in operations.into_iter().flatten() {
        let body = value.map(i64::to_be_bytes);
        content.extend(encode_op(opcode, next, body.as_ref().map_or(&[], |body| &body[..])));
        next = next.next();
    }
    (content, next.previous())
}

/// Whether `op` is the second operation of a reservation segment.
pub(super) fn is_reservation(op: &Op) -> bool {
    reserved_id(op, ALLOCATE_BLOCK_ID).is_some()
}

/// Whether `op` shows that a restore generated its segment: the segment of the first hold file, the
/// reservation segment, or a padding segment. `segment` has the transactions that are known so far.
/// Only the first two operations of a segment can show this.
pub(super) fn reveals_restore(op: &Op, segment: &RangeInclusive<TxId>) -> bool {
    let first = segment.start().0;
    match op.txid.0 - first {
        0 => is_hold_file(op) || reserved_id(op, SET_GENSTAMP_V2).is_some(),
        1 => is_reservation(op) && segment.end().0 - first < *TXNS.end(),
        _ => false,
    }
}

/// Whether a restore has put `op` in the place of a deletion. `first` starts the segment.
pub(super) fn replaces_deletion(op: &Op, first: TxId) -> bool {
    match opcode(op) {
        // Earlier releases use this operation.
        START_LOG_SEGMENT => op.txid > first,
        RENAME => {
            Meaning::of(op).made.is_some_and(|to| to.ends_with(&format!("recovered-{}", op.txid)))
        }
        _ => required_path(op).as_deref() == Some("/"),
    }
}

/// Whether an operation creates a hold file (a file that keeps the NameNode in safe mode). An
/// in-place restore may write this operation before the reservation segment.
pub(super) fn is_hold_file(op: &Op) -> bool {
    matches!(Meaning::of(op).change, Some(Change::Created(path)) if is_hold_path(&path))
}

pub(super) fn is_hold_path(path: &str) -> bool {
    path.strip_prefix('/').is_some_and(|name| name.starts_with(HOLD_FILE_PREFIX))
}

/// If `ops` are a reservation segment, returns an upper bound for the time of the restore.
pub(super) fn restored_by_ms(ops: &[Op], layout_version: LayoutVersion) -> Option<u64> {
    let reserved = reserved_id(ops.get(1)?, ALLOCATE_BLOCK_ID)?;
    let second = u64::try_from(reserved / IDS_PER_SECOND).ok()?;
    let (expected, _) = segment(ops.first()?.txid, layout_version, reserved);
    let found: Vec<u8> = ops.iter().flat_map(|op| op.bytes.iter().copied()).collect();
    expected.ends_with(&found).then_some((second + 1) * 1000)
}

fn reserved_id(op: &Op, opcode: u8) -> Option<i64> {
    let id = i64::from_be_bytes(*op.bytes.get(13..)?.first_chunk()?);
    (op.bytes.first() == Some(&opcode) && id % IDS_PER_SECOND == 0).then_some(id)
}
