//! Checks that every object is intact, and that each timeline contains a single history.

use std::collections::VecDeque;

use anyhow::{Result, ensure};
use itertools::Itertools;
use journalnode_log::editlog::opcodes::{CLOSE, DELETE, END_LOG_SEGMENT, START_LOG_SEGMENT};
use journalnode_log::editlog::operation::{opcode, required_path, written_path};
use journalnode_log::editlog::{Op, checksum};
use journalnode_log::types::TxId;

use super::name_directory::copy_image;
use super::{Restorer, gap_text};
use crate::archive::catalog::Piece;
use crate::archive::edits::OpStream;
use crate::archive::generation::Generation;
use crate::archive::reservation::{is_hold_file, is_hold_path, is_reservation, replaces_deletion};
use crate::archive::store::{Store, is_damage};
use crate::archive::timeline::Timeline;

/// The result of verifying a namespace's archive.
#[derive(Debug, Default)]
pub(crate) struct Verification {
    pub(crate) txns: u64,
    pub(crate) problems: Vec<String>,
}

impl Restorer {
    /// Reads and verifies all fsimages and edits. Returns an error only if the store cannot be
    /// read.
    pub(crate) async fn verify(&self) -> Result<Verification> {
        let mut found = Verification::default();
        for timeline in &self.timelines {
            let Timeline { store, catalog, .. } = timeline;
            let generation = found.check_images(timeline).await?;
            let traces = found.check_edits(timeline).await?;
            // The epoch has kept other histories out of such a timeline. Its own history may
            // contain only a part of a restore, if that restore was abandoned.
            if !generation.is_some_and(Generation::is_restored) {
                let mixture = self.find_mixture(timeline, &traces).await?;
                found.problems.extend(mixture.map(|txid| mixture_text(store, txid)));
            }
            let ranges = catalog.ranges().into_iter();
            found.txns +=
                ranges.map(|range| range.last.0.abs_diff(range.image.txid.0)).sum::<u64>();
            found.problems.extend(catalog.gaps().into_iter().map(|gap| gap_text(store, gap)));
        }
        found.problems = found.problems.into_iter().unique().collect();
        Ok(found)
    }

    /// Returns a transaction that belongs to another history.
    async fn find_mixture(
        &self,
        timeline: &Timeline,
        traces: &RestoreTraces,
    ) -> Result<Option<TxId>> {
        let (None, Some(txid), false) = (traces.orphan, traces.unconfirmed_undo, traces.has_gap)
        else {
            return Ok(traces.orphan.filter(|_| !traces.has_gap));
        };
        // The archiver may not have reached the end of the restore that started this timeline.
        let mut is_own_restore = false;
        for earlier in self.timelines.iter().filter(|one| one.number < timeline.number) {
            earlier.scan(txid..=txid, |op| is_own_restore |= opcode(op) == DELETE).await?;
        }
        Ok((!is_own_restore).then_some(txid))
    }
}

impl Verification {
    /// Returns the generation of the timeline, if all of its fsimages record one.
    async fn check_images(&mut self, timeline: &Timeline) -> Result<Option<Generation>> {
        let (store, mut generation) = (&timeline.store, None);
        let mut has_early_image = false;
        self.problems.extend(timeline.newest_image().err().map(|error| error.to_string()));
        for image in &timeline.catalog.images {
            let read = async {
                let own = timeline.namespace(image).await?.generation;
                has_early_image |= own.is_none();
                if let Some(own) = own {
                    ensure!(*generation.get_or_insert(own) == own, mixture_text(store, image.txid));
                }
                copy_image(store, image, &mut std::io::sink()).await
            };
            self.problems.extend(damage(store, &image.description(), read.await).await?);
        }
        Ok(generation.filter(|_| !has_early_image))
    }

    async fn check_edits(&mut self, timeline: &Timeline) -> Result<RestoreTraces> {
        let Timeline { store, catalog, .. } = timeline;
        let mut traces = RestoreTraces::default();
        let mut furthest = None::<Reference<'_>>;
        for (piece, is_replaced) in catalog.with_replaced() {
            let read = async {
                if let Some(earlier) = furthest.as_mut().filter(|it| piece.first <= it.piece.last) {
                    earlier.compare(store, piece).await?;
                }
                if is_replaced {
                    return Ok(());
                }
                let mut ops = OpStream::of_piece(store, piece).await?;
                while let Some(op) = ops.next_op().await? {
                    traces.observe(&op, piece);
                }
                ops.check().await
            };
            self.problems.extend(damage(store, &piece.name(), read.await).await?);
            furthest.take_if(|earlier| earlier.piece.last < piece.last);
            furthest.get_or_insert(Reference { piece, ops: None, checksums: VecDeque::new() });
        }
        Ok(traces)
    }
}

/// An object with which the later objects that overlap it are compared. It is read only once,
/// although a segment can overlap thousands of parts.
struct Reference<'a> {
    piece: &'a Piece,
    ops: Option<OpStream>,
    /// The operations that were read, and that a later object may still overlap.
    checksums: VecDeque<(TxId, u32)>,
}

impl Reference<'_> {
    /// Fails if the objects differ. Damage is left to the check of each object.
    async fn compare(&mut self, store: &Store, later: &Piece) -> Result<()> {
        match self.find_difference(store, later).await {
            Ok(Some(txid)) => Err(anyhow::anyhow!(mixture_text(store, txid))),
            Err(error) if !is_damage(&error) => Err(error),
            _ => Ok(()),
        }
    }

    async fn find_difference(&mut self, store: &Store, later: &Piece) -> Result<Option<TxId>> {
        let own = match self.ops.take() {
            Some(ops) => ops,
            None => OpStream::of_piece(store, self.piece).await?,
        };
        let own = self.ops.insert(own);
        own.skip_to(later.first).await?;
        self.checksums.drain(..self.checksums.partition_point(|(txid, _)| *txid < later.first));
        let mut other = OpStream::of_piece(store, later).await?;
        for index in 0.. {
            if index == self.checksums.len() {
                self.checksums
                    .extend(own.next_op().await?.map(|op| (op.txid, checksum(&op.bytes))));
            }
            match self.checksums.get(index).zip(other.next_op().await?) {
                Some((own, op)) if *own == (op.txid, checksum(&op.bytes)) => {}
                different => return Ok(different.map(|(_, op)| op.txid)),
            }
        }
        Ok(None)
    }
}

/// The operations in a timeline that a restore generated. A single history contains all operations
/// of a restore or none, whereas an archiver that missed a restore has copied only some.
#[derive(Default)]
struct RestoreTraces {
    /// The transaction ID and the opcode of the previous operation.
    previous: Option<(TxId, u8)>,
    /// Whether the previous operation starts a segment although no segment had ended.
    follows_unfinished_segment: bool,
    has_gap: bool,
    has_hold_file: bool,
    /// Whether any operation may have replaced a deletion.
    may_undo: bool,
    /// The first replaced deletion that no reservation has followed yet.
    unconfirmed_undo: Option<TxId>,
    /// The first operation that depends on a generated operation that the timeline lacks.
    orphan: Option<TxId>,
}

impl RestoreTraces {
    fn observe(&mut self, op: &Op, piece: &Piece) {
        if self.previous.is_some_and(|(txid, _)| op.txid <= txid) {
            return;
        }
        let previous = self.previous.replace((op.txid, opcode(op)));
        self.has_gap |= previous.is_some_and(|(txid, _)| txid.next() < op.txid);
        let required = required_path(op);
        let is_start = opcode(op) == START_LOG_SEGMENT;
        if replaces_deletion(op, piece.first) {
            self.unconfirmed_undo.get_or_insert(op.txid);
            self.may_undo = true;
        } else if is_reservation(op) {
            self.unconfirmed_undo = None;
        } else if op.txid == piece.first.next() && matches!(previous, Some((_, START_LOG_SEGMENT)))
        {
            self.may_undo |= self.follows_unfinished_segment;
        }
        self.follows_unfinished_segment =
            is_start && previous.is_some_and(|(_, code)| code != END_LOG_SEGMENT);
        self.may_undo |= is_start && piece.first == piece.last && piece.is_finished;
        self.has_hold_file |= op.txid == piece.first && is_hold_file(op);
        let closes_hold_file =
            opcode(op) == CLOSE && written_path(op).is_some_and(|path| is_hold_path(&path));
        if required.is_some() && !self.may_undo || closes_hold_file && !self.has_hold_file {
            self.orphan.get_or_insert(op.txid);
        }
    }
}

fn mixture_text(store: &Store, txid: TxId) -> String {
    format!(
        "{store} mixes the histories from before and after a restore, at transaction {txid} or \
         earlier. This cannot be repaired; choose a restore point from before that restore, or \
         another timeline"
    )
}

/// Describes the damage to an object, if any. An object that `--keep` has deleted in the meantime
/// is not reported as damaged.
async fn damage(store: &Store, name: &str, read: Result<()>) -> Result<Option<String>> {
    match read {
        Err(error) if is_damage(&error) => Ok(Some(format!("{error:#}"))),
        Err(error) if store.has(name).await.unwrap_or(true) => Err(error),
        _ => Ok(None),
    }
}
