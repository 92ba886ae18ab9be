//! Maps a point in time to a transaction ID.
//!
//! Only some operations have a timestamp. An operation without a timestamp is restored only if a
//! later operation has a timestamp at or before the requested time, or if the operation was
//! archived by that time. This ensures that a later `chmod`, for example, is not restored.

use anyhow::{Result, bail, ensure};
use hadoop_process::tools::time::{now_ms, utc};
use journalnode_log::editlog::operation::Meaning;
use journalnode_log::types::TxId;

use crate::archive::catalog::{Piece, RestorableRange};
use crate::archive::edits::OpStream;
use crate::archive::reservation;
use crate::archive::store::Store;
use crate::archive::timeline::Timeline;

/// An idle cluster writes no timestamps, and reading all of its segments would be slow.
const SEARCHED_PIECES: usize = 16;

/// The last transaction in a restorable range that definitely occurred by the requested time.
struct Candidate {
    last: TxId,
    /// The latest time at which this timeline is known to have been in use. It is never later than
    /// the requested time.
    seen_ms: u64,
}

/// Returns the timeline that the cluster used at `at_ms`, and its last transaction at that time.
pub(super) async fn find(timelines: &[Timeline], at_ms: u64) -> Result<(&Timeline, TxId)> {
    let at = utc(at_ms);
    ensure!(
        at_ms <= now_ms(),
        "{at} is in the future; times are interpreted as UTC unless they end with an offset such \
         as +02:00"
    );
    let mut best: Option<(&Timeline, Candidate)> = None;
    for timeline in timelines {
        for range in timeline.catalog.ranges() {
            // A restored timeline repeats the end of the previous timeline. On a tie, choose the
            // older timeline.
            if let Some(found) = search(timeline, &range, at_ms).await?
                && best.as_ref().is_none_or(|(_, best)| best.seen_ms < found.seen_ms)
            {
                best = Some((timeline, found));
            }
        }
    }
    let Some((timeline, Candidate { last, seen_ms })) = best else {
        bail!("the archive begins after {at}; use --list to see the available restore points");
    };
    ensure!(
        seen_ms == at_ms || !timeline.catalog.gaps().iter().any(|(first, _)| *first == last.next()),
        "the edits for {at} are missing; use --to-txid {last} to select the last restore point \
         before the gap ({})",
        utc(seen_ms)
    );
    Ok((timeline, last))
}

/// Returns the earliest time that can be restored in a range.
pub(super) async fn earliest(timeline: &Timeline, range: &RestorableRange) -> u64 {
    let mut pieces = timeline.catalog.pieces_after(range.image.txid, None);
    pieces.truncate(SEARCHED_PIECES);
    let first = first_time(&timeline.store, &pieces).await.ok().flatten();
    first.map_or(u64::MAX, |(_, at_ms)| at_ms).min(range.image.written_ms)
}

/// Returns the time of the last change in a range. The time of an upload would claim too much,
/// because the archiver may have been catching up. It is used only if the cluster was idle.
pub(super) async fn latest(timeline: &Timeline, range: &RestorableRange) -> u64 {
    let pieces = timeline.catalog.pieces_after(range.image.txid, None);
    for piece in pieces.iter().rev().take(SEARCHED_PIECES) {
        let mut latest = None;
        let scan = timeline
            .scan(piece.first..=piece.last, |op| latest = latest.max(Meaning::of(op).at_ms));
        if let (Ok(_), Some(at_ms)) = (scan.await, latest) {
            return at_ms;
        }
    }
    range.until_ms
}

async fn search(
    timeline: &Timeline,
    range: &RestorableRange,
    at_ms: u64,
) -> Result<Option<Candidate>> {
    let (store, image) = (&timeline.store, &range.image);
    let pieces = timeline.catalog.pieces_after(image.txid, None);
    let begun = count_begun(store, &pieces, at_ms).await?;
    let mut found = (image.written_ms <= at_ms)
        .then_some(Candidate { last: image.txid, seen_ms: image.written_ms });
    let mut note = |last: TxId, seen_ms: u64| {
        if last >= image.txid {
            let seen_ms = found.as_ref().map_or(seen_ms, |before| before.seen_ms.max(seen_ms));
            found = Some(Candidate { last, seen_ms });
        }
    };
    'pieces: for (index, piece) in pieces.iter().enumerate().skip(begun.saturating_sub(1)) {
        let is_archived = piece.written_ms <= at_ms;
        if index >= begun && !is_archived {
            break;
        }
        if let Some(time_ms) = restore_time(store, piece).await?.filter(|time| *time <= at_ms) {
            note(piece.last, time_ms);
        }
        let mut ops = OpStream::of_piece(store, piece).await?;
        while let Some(op) = ops.next_op().await? {
            match Meaning::of(&op).at_ms {
                Some(time_ms) if time_ms > at_ms => break 'pieces,
                Some(time_ms) => note(op.txid, time_ms),
                None => {}
            }
        }
        if is_archived {
            note(piece.last, piece.written_ms);
        }
    }
    Ok(found)
}

/// Returns the length of the prefix of `pieces` that ends with the last element whose first
/// timestamp is at or before `at_ms`.
async fn count_begun(store: &Store, pieces: &[&Piece], at_ms: u64) -> Result<usize> {
    let (mut low, mut high) = (0, pieces.len());
    while low < high {
        let middle = low.midpoint(high);
        match first_time(store, &pieces[middle..high]).await? {
            Some((index, begin_ms)) if begin_ms <= at_ms => low = middle + index + 1,
            _ => high = middle,
        }
    }
    Ok(low)
}

/// Returns the first timestamp in `pieces`, together with the index of the element that contains
/// it.
async fn first_time(store: &Store, pieces: &[&Piece]) -> Result<Option<(usize, u64)>> {
    for (index, piece) in pieces.iter().enumerate() {
        if let Some(at_ms) = restore_time(store, piece).await? {
            return Ok(Some((index, at_ms)));
        }
        let mut ops = OpStream::of_piece(store, piece).await?;
        while let Some(op) = ops.next_op().await? {
            if let Some(at_ms) = Meaning::of(&op).at_ms {
                return Ok(Some((index, at_ms)));
            }
        }
    }
    Ok(None)
}

/// If `piece` was written by a restore, returns the time of the restore. The cluster uses the new
/// timeline from that time on, even if the timeline is first archived or written to much later.
async fn restore_time(store: &Store, piece: &Piece) -> Result<Option<u64>> {
    if !reservation::TXNS.contains(&(piece.last.0 - piece.first.0 + 1)) {
        return Ok(None);
    }
    let (mut stream, mut ops) = (OpStream::of_piece(store, piece).await?, Vec::new());
    while let Some(op) = stream.next_op().await? {
        ops.push(op);
    }
    Ok(reservation::restored_by_ms(&ops, stream.layout_version()))
}
