//! Maps a point in time to a transaction ID.
//!
//! Only some operations have a timestamp. An operation without a timestamp is restored only if a
//! later operation has a timestamp at or before the requested time, or if the operation was
//! archived by that time. This ensures that a later `chmod`, for example, is not restored.

use anyhow::{Result, bail, ensure};
use hadoop_process::tools::time::{now_ms, utc};
use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::Meaning;
use journalnode_log::types::TxId;

use crate::archive::catalog::{Piece, RestorableRange};
use crate::archive::edits::OpStream;
use crate::archive::reservation;
use crate::archive::store::Store;
use crate::archive::time_search::{count_begun, first_dated};
use crate::archive::timeline::Timeline;

/// An idle cluster writes no timestamps, and reading all of its segments would be slow.
const SEARCHED_PIECES: usize = 16;

/// The largest step back of a clock that is certain to be noticed.
const MAX_CLOCK_STEP_MS: u64 = 3_600_000;

/// A segment that began this long before a time is not expected to reach that time.
const MAX_SEGMENT_MS: u64 = 600_000;

/// Concurrent operations can be logged in another order than that of their timestamps.
const REORDERING_MS: u64 = 5_000;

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
    ensure_time_is_unique(timeline, last, at_ms).await?;
    Ok((timeline, last))
}

/// Fails if the clock showed `at_ms` twice, because the search may then have found either occurrence.
/// A failover starts a segment, so the first timestamps of the more distant segments are enough.
async fn ensure_time_is_unique(timeline: &Timeline, found: TxId, at_ms: u64) -> Result<()> {
    let pieces: Vec<_> = timeline.catalog.current().collect();
    let own = pieces.partition_point(|piece| piece.last <= found).min(pieces.len().max(1) - 1);
    let is_near =
        |piece: &Piece| piece.written_ms.abs_diff(pieces[own].written_ms) <= MAX_CLOCK_STEP_MS;
    let mut latest = (0, TxId(0));
    for (index, piece) in pieces.iter().enumerate().filter(|(_, piece)| is_near(piece)) {
        let first_ms = first_time(&timeline.store, piece).await.ok().flatten();
        let mut times = Vec::from_iter(first_ms.map(|it| (it, piece.first)));
        let may_span = |first_ms| (first_ms..first_ms + MAX_SEGMENT_MS).contains(&at_ms);
        if index.abs_diff(own) <= 1 || first_ms.is_some_and(may_span) {
            let visit = |op: &Op| times.extend(Meaning::of(op).at_ms.map(|it| (it, op.txid)));
            timeline.scan(piece.first..=piece.last, visit).await?;
        }
        for (time_ms, txid) in times {
            let (before_ms, before) = latest;
            ensure!(
                !(time_ms..before_ms).contains(&at_ms) || before_ms - time_ms <= REORDERING_MS,
                "{} occurred twice, because the clock went back from {} at transaction {before} to \
                 {} at transaction {txid}. Find the restore point with `journalnode changes --txid \
                 FIRST-LAST`, and select it with --to-txid",
                utc(at_ms),
                utc(before_ms),
                utc(time_ms)
            );
            latest = latest.max((time_ms, txid));
        }
    }
    Ok(())
}

/// Returns the earliest time that can be restored in a range.
pub(super) async fn earliest(timeline: &Timeline, range: &RestorableRange) -> u64 {
    let mut pieces = timeline.catalog.pieces_after(range.image.txid, None);
    pieces.truncate(SEARCHED_PIECES);
    let time_of = async |piece: &&Piece| first_time(&timeline.store, piece).await;
    let first = first_dated(&pieces, &time_of).await.ok().flatten();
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
    let begun = count_begun(&pieces, at_ms, async |piece| first_time(store, piece).await).await?;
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

/// Returns the first timestamp in `piece`.
async fn first_time(store: &Store, piece: &Piece) -> Result<Option<u64>> {
    if let Some(at_ms) = restore_time(store, piece).await? {
        return Ok(Some(at_ms));
    }
    let mut ops = OpStream::of_piece(store, piece).await?;
    while let Some(op) = ops.next_op().await? {
        if let Some(at_ms) = Meaning::of(&op).at_ms {
            return Ok(Some(at_ms));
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
