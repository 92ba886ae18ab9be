//! Appends a journal's edits to a timeline for as long as the journal has not diverged from the
//! archived history.
//!
//! The epoch reveals a restore (see [`Generation`]). The edits are compared as well, because a
//! rollback and a restore by an earlier release do not start a generation.

use std::collections::HashSet;
use std::ops::RangeInclusive;
use std::slice;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Error, Result, anyhow, ensure};
use hadoop_process::tools::time::now_ms;
use journalnode_log::editlog::Op;
use journalnode_log::editlog::opcodes::DELETE;
use journalnode_log::editlog::operation::{Meaning, opcode};
use journalnode_log::types::TxId;
use tracing::warn;

use super::journal_source::{JournalSource, Listing, Segment};
use super::open_segment::{OpenSegment, Part, Position, Wanted};
use crate::archive::catalog::Piece;
use crate::archive::edits::{OpStream, PieceWriter};
use crate::archive::generation::Generation;
use crate::archive::namespace::Namespace;
use crate::archive::reservation::{replaces_deletion, reveals_restore};
use crate::archive::timeline::Timeline;

/// The maximum number of archived objects to search for an operation with a timestamp. An idle
/// cluster writes no timestamps.
const SEARCHED_PIECES: usize = 16;

/// The maximum number of parts of the in-progress segment to search for deletions. A standby
/// NameNode rolls the edit log after about sixty parts.
const SEARCHED_PARTS: usize = 256;

/// A follower that has not begun a pass for this long may have missed a whole restore. If that
/// restore was interrupted after the format, a NameNode can even have reached the old epoch again.
const PASS_TTL_MS: u64 = 10_000;

const DIVERGED: &str = "the journal has diverged from the archive";

/// A timeline and its position in the journal. After an error, the follower must be opened and
/// checked again.
pub(super) struct Follower {
    pub(super) timeline: Timeline,
    pub(super) namespace: Namespace,
    /// The journal's `cTime` when the timeline was opened.
    c_time: i64,
    /// The journal's epoch before the timeline was listed.
    pub(super) epoch: u64,
    /// The last archived operation.
    last: Option<Op>,
    /// The last operation with a timestamp, as of when the timeline was opened. Operations without
    /// a timestamp can be identical in different timelines, so they cannot identify a timeline.
    dated: Option<Op>,
    /// The transaction IDs of the archived deletions in the in-progress segment. A restore that
    /// undoes a deletion rewrites the segment with a different operation at the deletion's
    /// transaction ID. The rewritten segment must not replace the archived parts.
    open_deletions: HashSet<TxId>,
    /// Whether the timeline has yet to copy the segments of the restore that started it: it has no
    /// edits, or it ends among those segments. At any other time, a segment that a restore
    /// generated belongs to the next timeline.
    accepts_restore: bool,
    /// The first transaction of the in-progress segment; `None` before the first pass.
    segment: Option<TxId>,
    /// The position of `last` in the in-progress segment.
    position: Option<Position>,
    /// The time at which the last pass began. Unlike the monotonic clock, the time of day includes a
    /// suspension of the host.
    passed_at_ms: u64,
}

impl Follower {
    /// Creates a follower by reading the last archived operations of a timeline.
    pub(super) async fn open(timeline: Timeline, c_time: i64, epoch: u64) -> Result<Self> {
        let namespace = timeline.namespace(timeline.newest_image()?).await?;
        let mut pieces: Vec<_> = timeline.catalog.pieces.iter().collect();
        pieces.sort_by_key(|piece| (piece.last, piece.is_finished));
        let mut last = None;
        let mut dated = None;
        let mut open_deletions = HashSet::new();
        let mut accepts_restore = pieces.is_empty();
        for (age, piece) in pieces.into_iter().rev().enumerate() {
            let is_open = !piece.is_finished && timeline.catalog.replacement(piece).is_none();
            let is_searched = dated.is_none() && age < SEARCHED_PIECES;
            if !(is_searched || is_open && age < SEARCHED_PARTS) {
                break;
            }
            let mut ops = OpStream::of_piece(&timeline.store, piece).await?;
            let mut newest_dated = None;
            while let Some(op) = ops.next_op().await? {
                open_deletions.extend((is_open && opcode(&op) == DELETE).then_some(op.txid));
                if Meaning::of(&op).at_ms.is_some() {
                    newest_dated = Some(op.clone());
                }
                if age == 0 {
                    accepts_restore |=
                        piece.is_finished && reveals_restore(&op, &(piece.first..=piece.last));
                    last = Some(op);
                }
            }
            dated = dated.or(newest_dated);
        }
        let segment = None;
        let position = None;
        Ok(Self {
            timeline,
            namespace,
            c_time,
            epoch,
            last,
            dated,
            open_deletions,
            accepts_restore,
            segment,
            position,
            passed_at_ms: 0,
        })
    }

    /// Whether the journal either contains the last archived operations or has already purged them.
    pub(super) async fn is_continued(&self, journal: &JournalSource) -> Result<bool> {
        if self.namespace.generation.is_some_and(|own| own != Generation::of_epoch(self.epoch)) {
            return Ok(false);
        }
        let Some(last) = &self.last else { return Ok(true) };
        let listing = journal.list(self.dated.as_ref().unwrap_or(last).txid, true).await?;
        for op in self.dated.iter().filter(|dated| *dated != last).chain([last]) {
            if !self.is_in_journal(journal, &listing, op).await? {
                return Ok(false);
            }
        }
        match listing.segments().find(|segment| segment.last > Some(last.txid)) {
            Some(next) => Ok(!self.starts_next_timeline(journal, &next).await?),
            None => Ok(true),
        }
    }

    /// Fails if the journal shows neither `op` nor evidence of another history. A JournalNode hides
    /// the in-progress segment of a fenced writer until the next writer has recovered that segment.
    async fn is_in_journal(
        &self,
        journal: &JournalSource,
        listing: &Listing,
        op: &Op,
    ) -> Result<bool> {
        let segment = listing.segments().rfind(|segment| segment.first <= op.txid);
        let found = match segment {
            Some(segment) if segment.last.is_none() => {
                self.read_open(journal, listing, &segment, op.txid).await?.into_iter().next()
            }
            Some(segment) if segment.last >= Some(op.txid) => {
                self.read_op(journal, &segment, op.txid).await?
            }
            _ if listing.segments().any(|later| later.first > op.txid) => return Ok(true),
            _ => None,
        };
        ensure!(found.is_some() || self.is_rolled_back(journal).await?, not_served(op.txid));
        Ok(found.as_ref() == Some(op))
    }

    /// Whether the newest segment of a journal that ends before the archive contradicts the archive.
    async fn is_rolled_back(&self, journal: &JournalSource) -> Result<bool> {
        let listing = journal.list(TxId(1), true).await?;
        let Some(newest) = listing.segments().next_back() else { return Ok(false) };
        let catalog = &self.timeline.catalog;
        // A writer starts a segment only after a majority has finalized the previous segment.
        let started = catalog.newest_finished().or(catalog.pieces.first());
        let end = newest.last.map_or(newest.first, TxId::next);
        if started.is_some_and(|piece| end < piece.first) {
            return Ok(true);
        }
        let ops = match newest.last {
            Some(last) => Vec::from_iter(self.read_op(journal, &newest, last).await?),
            None => self.read_open(journal, &listing, &newest, newest.first).await?,
        };
        self.timeline.contradicts(&ops).await
    }

    /// Returns the first operations from `since` on that a majority has in an in-progress segment.
    async fn read_open(
        &self,
        journal: &JournalSource,
        listing: &Listing,
        segment: &Segment,
        since: TxId,
    ) -> Result<Vec<Op>> {
        let wanted = Wanted {
            segment: segment.first,
            since,
            is_known: true,
            position: None,
            finishes_downloads: false,
        };
        let mut open =
            OpenSegment::read(journal, &listing.servers, Some(&self.namespace), wanted).await?;
        Ok(open.next_part().await.map(|part| part.ops).unwrap_or_default())
    }

    /// Whether a later restore generated this finalized segment. After a restore that undid a
    /// deletion, the journal has the same last operations as the archive, and only the next segment
    /// reveals the restore.
    async fn starts_next_timeline(
        &self,
        journal: &JournalSource,
        segment: &Segment,
    ) -> Result<bool> {
        let Some(last) = segment.last else { return Ok(false) };
        let read = segment.read_any(async |copy| {
            let mut ops = journal.open(copy, Some(&self.namespace)).await?;
            Ok([ops.next_op().await?, ops.next_op().await?])
        });
        let txids = segment.first..=last;
        Ok(read.await?.iter().flatten().any(|op| self.is_of_next_timeline(op, &txids)))
    }

    fn is_of_next_timeline(&self, op: &Op, segment: &RangeInclusive<TxId>) -> bool {
        let is_new = self.last.as_ref().is_none_or(|last| last.txid < op.txid);
        // In such a generation, the operation is from a restore that belongs to this history.
        let is_epoch_enough = self.namespace.generation.is_some_and(Generation::is_restored);
        is_new && !is_epoch_enough && !self.accepts_restore && reveals_restore(op, segment)
    }

    /// Fails if `op` must not be archived in this timeline. Every operation is checked as it is
    /// copied, because a restore can replace the journal at any moment after
    /// [`Self::is_continued`].
    fn ensure_belongs(&self, op: &Op, segment: &RangeInclusive<TxId>) -> Result<()> {
        ensure!(
            self.agrees_with_archive(op),
            "transaction {} differs from the archived copy",
            op.txid
        );
        let is_restored = self.is_of_next_timeline(op, segment);
        ensure!(!is_restored, "{DIVERGED}: the namespace was restored");
        Ok(())
    }

    async fn read_op(
        &self,
        journal: &JournalSource,
        segment: &Segment,
        txid: TxId,
    ) -> Result<Option<Op>> {
        let read = segment.read_any(async |copy| {
            let mut ops = journal.open(copy, Some(&self.namespace)).await?;
            ops.skip_to(txid).await?;
            ops.next_op().await
        });
        read.await
    }

    /// Copies the finalized segments, then the available part of the in-progress segment. Returns
    /// how long the JournalNodes took to reach the new edits in the in-progress segment.
    pub(super) async fn copy_edits(&mut self, journal: &JournalSource) -> Result<Duration> {
        let begun_ms = now_ms();
        self.ensure_others_agree(journal).await?;
        self.passed_at_ms = begun_ms;
        self.ensure_in_place().await?;
        journal.ensure_epoch(self.epoch).await?;
        let is_first_pass = self.segment.is_none();
        let mut next = self.next_finished();
        let listing = journal.list(next.previous(), is_first_pass).await?;
        for segment in listing.segments() {
            if let Some(last) = segment.last.filter(|last| *last >= next) {
                if !is_first_pass {
                    self.ensure_follows(journal, &segment).await?;
                }
                self.copy_finished(journal, &segment, last).await?;
                next = last.next();
            }
        }
        let open = listing.segments().next_back().filter(|segment| segment.last.is_none());
        let first = open.map(|segment| segment.first).or(self.segment).unwrap_or(next);
        self.segment = Some(first);
        let reading = self.copy_open(journal, &listing, first).await?;
        self.accepts_restore = false;
        // A journal that ends before the archive does must not be mistaken for an idle journal.
        let has_end = self.position.is_some() || listing.segments().next().is_some();
        self.last.as_ref().filter(|_| !has_end).map_or(Ok(reading), |op| Err(not_served(op.txid)))
    }

    /// Fails if the newest fsimage is missing. Writes alone would not reveal an unmounted disk,
    /// because the empty mount point still accepts files.
    async fn ensure_in_place(&self) -> Result<()> {
        let name = self.timeline.newest_image()?.description();
        ensure!(
            self.timeline.store.has(&name).await?,
            "{}/{name} no longer exists",
            self.timeline.store
        );
        Ok(())
    }

    async fn ensure_follows(&self, journal: &JournalSource, segment: &Segment) -> Result<()> {
        let has_all_parts = segment.last >= self.last.as_ref().map(|op| op.txid);
        ensure!(
            Some(segment.first) == self.segment && has_all_parts,
            "{DIVERGED}: the segment boundaries differ"
        );
        ensure!(!self.timeline.has_successor().await?, "{DIVERGED}: a newer timeline exists");
        self.ensure_not_upgraded(journal).await
    }

    async fn ensure_not_upgraded(&self, journal: &JournalSource) -> Result<()> {
        ensure!(
            journal.c_time().await? == self.c_time,
            "{DIVERGED}: the journal's cTime has changed"
        );
        Ok(())
    }

    async fn copy_finished(
        &mut self,
        journal: &JournalSource,
        segment: &Segment,
        last: TxId,
    ) -> Result<()> {
        let piece =
            Piece { first: segment.first, last, is_finished: true, bytes: 0, written_ms: now_ms() };
        let copied = segment.read_any(async |copy| {
            let ops = journal.open(copy, Some(&self.namespace)).await?;
            let writer = PieceWriter::begin(&self.timeline.store, &piece, ops.layout_version());
            let replacement = OnceLock::new();
            let check = |op: &Op| {
                if replaces_deletion(op, segment.first) {
                    replacement.get_or_init(|| op.clone());
                }
                self.ensure_belongs(op, &(segment.first..=last))
            };
            let confirm = async { self.confirm(journal, replacement.get()).await };
            writer.await?.copy(ops, check, confirm).await
        });
        let end = copied.await?;
        self.add(piece, end);
        (self.segment, self.position) = (Some(last.next()), None);
        self.open_deletions.retain(|txid| *txid > last);
        Ok(())
    }

    /// Makes the last check before edits are stored. `replacement` is the first of them that a
    /// restore has put in the place of a deletion. This follower may never have seen the deletion,
    /// if it lags behind the archiver that stored it.
    async fn confirm(&self, journal: &JournalSource, replacement: Option<&Op>) -> Result<()> {
        if let Some(op) = replacement {
            let is_undone = self.timeline.contradicts(slice::from_ref(op)).await?;
            ensure!(!is_undone, "{DIVERGED}: a deletion was undone");
        }
        self.ensure_others_agree(journal).await?;
        journal.ensure_epoch(self.epoch).await
    }

    /// After a pause, compares the journal with the edits that other archivers have stored meanwhile.
    async fn ensure_others_agree(&self, journal: &JournalSource) -> Result<()> {
        if now_ms().abs_diff(self.passed_at_ms) <= PASS_TTL_MS {
            return Ok(());
        }
        let current = self.timeline.list_again().await?;
        if current.last_txid() > self.timeline.last_txid() {
            let ahead = Self::open(current, self.c_time, self.epoch).await?;
            let is_continued = ahead.is_continued(journal).await?;
            ensure!(is_continued, "{DIVERGED}: another archiver has stored other edits");
        }
        Ok(())
    }

    fn agrees_with_archive(&self, op: &Op) -> bool {
        self.last.as_ref().is_none_or(|last| last.txid != op.txid || last == op)
            && (opcode(op) == DELETE || !self.open_deletions.contains(&op.txid))
    }

    async fn copy_open(
        &mut self,
        journal: &JournalSource,
        listing: &Listing,
        segment: TxId,
    ) -> Result<Duration> {
        // Read the last archived operation again, to verify that the segment has not changed.
        let mut known = self.last.clone().filter(|op| op.txid >= segment);
        let since = known.as_ref().map_or(segment, |op| op.txid);
        let wanted = Wanted {
            segment,
            since,
            is_known: known.is_some(),
            position: self.position,
            finishes_downloads: false,
        };
        let mut open =
            OpenSegment::read(journal, &listing.servers, Some(&self.namespace), wanted).await?;
        let reading = open.skipping();
        if known.is_none() {
            self.ensure_not_upgraded(journal).await?;
        }
        while let Some(Part { mut ops, position }) = open.next_part().await {
            if let Some(archived) = known.take() {
                let reread = ops.remove(0);
                ensure!(reread == archived, "{DIVERGED}: the last archived operation differs");
            }
            if let Some((first, last)) = ops.first().zip(ops.last()) {
                let first = first.txid;
                let last = last.txid;
                ops.iter().try_for_each(|op| self.ensure_belongs(op, &(segment..=last)))?;
                self.confirm(journal, ops.iter().find(|op| replaces_deletion(op, segment))).await?;
                let piece =
                    Piece { first, last, is_finished: false, bytes: 0, written_ms: now_ms() };
                let mut writer =
                    PieceWriter::begin(&self.timeline.store, &piece, position.layout_version)
                        .await?;
                for op in &ops {
                    writer.add(&op.bytes).await?;
                }
                writer.finish().await?;
                let deletions = ops.iter().filter(|op| opcode(op) == DELETE);
                self.open_deletions.extend(deletions.map(|op| op.txid));
                self.add(piece, ops.pop());
            }
            self.position = Some(position);
        }
        known.map_or(Ok(reading), |op| Err(not_served(op.txid)))
    }

    fn add(&mut self, piece: Piece, end: Option<Op>) {
        let next = self.last.as_ref().map_or_else(|| self.next_finished(), |op| op.txid.next());
        if piece.first > next {
            let last = piece.first.previous();
            warn!(target: crate::LOG_TARGET,
                "transactions {next} to {last} have been purged from the JournalNodes, so the \
                 archive has a gap"
            );
        }
        if self.last.is_none() || piece.last >= next {
            self.last = end;
        }
        self.timeline.catalog.add(piece);
    }

    /// Returns the first transaction after the archived finalized segments.
    pub(super) fn next_finished(&self) -> TxId {
        let catalog = &self.timeline.catalog;
        let image = catalog.images.first().map_or(TxId(0), |image| image.txid);
        catalog.newest_finished().map_or(image, |piece| piece.last).next()
    }
}

fn not_served(txid: TxId) -> Error {
    anyhow!(
        "the JournalNodes do not serve the archived transaction {txid} at the moment, which is \
         normal until a NameNode has become active"
    )
}
