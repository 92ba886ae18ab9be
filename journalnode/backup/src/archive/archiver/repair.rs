//! Replaces missing or damaged segments in the archive while the JournalNodes still have them.

use std::collections::HashSet;
use std::time::Duration;

use anyhow::Result;
use hadoop_process::tools::time::now_ms;
use journalnode_log::types::TxId;
use tokio::time::Instant;
use tracing::warn;

use super::follower::Follower;
use super::journal_source::{JournalSource, Segment};
use crate::archive::catalog::{Catalog, Piece};
use crate::archive::edits::{OpStream, PieceWriter};
use crate::archive::store::is_damage;

/// The interval at which the archive's listing is compared with the JournalNodes' listing.
const LISTING_INTERVAL: Duration = Duration::from_secs(600);

/// The time after which the archived copy of a segment is read again.
const READING_INTERVAL: Duration = Duration::from_secs(86_400);

/// Tracks which archived segments of a timeline have been checked.
#[derive(Debug, Default)]
pub(super) struct Repair {
    listed_at: Option<Instant>,
    reading_began_at: Option<Instant>,
    /// The first transaction IDs of the segments that have been verified in the current round.
    intact: HashSet<TxId>,
    /// The segments to check, with the most urgent last.
    queue: Vec<Segment>,
}

impl Repair {
    /// Whether the next run lists the segments again, and so retries the checks that have failed.
    pub(super) fn is_listing_due(&self) -> bool {
        self.listed_at.is_none_or(|at| at.elapsed() >= LISTING_INTERVAL)
    }

    /// Checks a limited number of segments: missing segments first, then the newest.
    pub(super) async fn run(
        &mut self,
        follower: &mut Follower,
        journal: &JournalSource,
        most: usize,
    ) -> Result<()> {
        if self.is_listing_due() {
            self.listed_at = Some(Instant::now());
            self.fill_queue(follower, journal).await?;
        }
        for segment in self.queue.split_off(self.queue.len().saturating_sub(most)).iter().rev() {
            check(follower, journal, segment).await?;
            self.intact.insert(segment.first);
        }
        Ok(())
    }

    async fn fill_queue(&mut self, follower: &mut Follower, journal: &JournalSource) -> Result<()> {
        if self.reading_began_at.is_none_or(|at| at.elapsed() >= READING_INTERVAL) {
            (self.reading_began_at, self.intact) = (Some(Instant::now()), HashSet::new());
        }
        // Later segments have not been compared with the archived history yet.
        let end = follower.next_finished();
        let timeline = &mut follower.timeline;
        timeline.catalog.pieces = Catalog::read(&timeline.store).await?.pieces;
        let catalog = &timeline.catalog;
        let Some(oldest) = catalog.images.first().map(|image| image.txid) else { return Ok(()) };
        let listing = journal.list(oldest.next(), false).await?;
        let stored = |segment: &Segment| catalog.overlapping_segment(segment.first, segment.last?);
        let is_due = |segment: &Segment| {
            // A segment with other boundaries than the archived segment was written by a restore.
            let needs_check = |piece: &Piece| {
                (piece.first, Some(piece.last)) == (segment.first, segment.last)
                    && !self.intact.contains(&piece.first)
            };
            segment.last.is_some_and(|last| oldest < last && last < end)
                && stored(segment).is_none_or(needs_check)
        };
        self.queue = listing.segments().filter(is_due).collect();
        self.queue.sort_by_key(|segment| stored(segment).is_none());
        Ok(())
    }
}

async fn check(follower: &mut Follower, journal: &JournalSource, segment: &Segment) -> Result<()> {
    let Follower { timeline, namespace, epoch, .. } = follower;
    let oldest = timeline.catalog.images.first().map(|image| image.txid);
    // `--keep` may have deleted the segment since it was queued.
    let Some(last) = segment.last.filter(|last| Some(*last) > oldest) else { return Ok(()) };
    let piece =
        Piece { first: segment.first, last, is_finished: true, bytes: 0, written_ms: now_ms() };
    let is_listed = timeline.catalog.overlapping_segment(segment.first, last).is_some();
    let read = async { OpStream::of_piece(&timeline.store, &piece).await?.check().await };
    let fault = match is_listed.then_some(read) {
        None => format!("{}/{} is missing", timeline.store, piece.name()),
        Some(read) => match read.await {
            Err(error) if is_damage(&error) => format!("{error:#}"),
            result => return result,
        },
    };
    let copied = segment.read_any(async |copy| {
        let ops = journal.open(copy, Some(namespace)).await?;
        let writer = PieceWriter::begin(&timeline.store, &piece, ops.layout_version()).await?;
        writer.copy(ops, |_| Ok(()), journal.ensure_epoch(*epoch)).await
    });
    copied.await?;
    warn!(target: crate::LOG_TARGET, "{fault}; copied the segment again from a JournalNode");
    if !is_listed {
        timeline.catalog.add(piece);
    }
    Ok(())
}
