//! Counts the changes that a restore discards.

use std::collections::HashMap;

use anyhow::Result;

use crate::archive::edits::OpStream;
use crate::archive::operation::{Bookkeeping, Change, Meaning};
use crate::archive::reservation::{is_hold_file, is_reservation};
use crate::archive::store::is_damage;
use crate::archive::timeline::Timeline;
use crate::quorum::engine::Op;
use crate::types::TxId;

/// The changes made in one timeline after the restore point.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Loss {
    pub(crate) timeline: u64,
    pub(crate) transactions: u64,
    /// The first and the last timestamp in the discarded edits.
    pub(crate) span_ms: Option<(u64, u64)>,
    /// The number of files created, including temporary files.
    pub(crate) files: u64,
    /// The total size of the new blocks in closed files.
    pub(crate) bytes: u64,
    /// Whether the counts are incomplete because some edits are missing or damaged.
    pub(crate) is_incomplete: bool,
}

#[derive(Default)]
struct Tally {
    loss: Loss,
    /// The lengths of the blocks that were allocated after the restore point.
    blocks: HashMap<i64, u64>,
}

impl Loss {
    /// Counts the changes after transaction `after`. If `after` is `None`, counts the changes since
    /// the restore that started the timeline.
    pub(super) async fn count(timeline: &Timeline, after: Option<TxId>) -> Result<Self> {
        let oldest = timeline.catalog.images.first().map_or(TxId(0), |image| image.txid);
        let (mut tally, mut next) = (Tally::default(), after.unwrap_or(oldest).next());
        for piece in &timeline.catalog.pieces {
            if piece.last < next || timeline.catalog.replacement(piece).is_some() {
                continue;
            }
            tally.loss.is_incomplete |= piece.first > next;
            let read = async {
                let mut ops = OpStream::of_piece(&timeline.store, piece).await?;
                ops.skip_to(next).await?;
                while let Some(op) = ops.next_op().await? {
                    if after.is_none() && is_reservation(&op) {
                        tally = Tally::default();
                    }
                    tally.add(&op);
                }
                anyhow::Ok(())
            };
            match read.await {
                Err(error) if is_damage(&error) => tally.loss.is_incomplete = true,
                read => read?,
            }
            next = piece.last.next();
        }
        let bytes = tally.blocks.into_values().fold(0, u64::saturating_add);
        Ok(Self { timeline: timeline.number, bytes, ..tally.loss })
    }
}

impl Tally {
    fn add(&mut self, op: &Op) {
        let Meaning { at_ms, change, .. } = Meaning::of(op);
        self.loss.transactions += 1;
        if matches!(change, Some(Change::Created(_))) && !is_hold_file(op) {
            self.loss.files += 1;
        }
        if let Some(at_ms) = at_ms {
            let (from_ms, until_ms) = self.loss.span_ms.unwrap_or((at_ms, at_ms));
            self.loss.span_ms = Some((from_ms.min(at_ms), until_ms.max(at_ms)));
        }
        match Bookkeeping::of(op) {
            Some(Bookkeeping::BlockAllocated(id)) => drop(self.blocks.insert(id, 0)),
            Some(Bookkeeping::FileClosed(blocks)) => {
                for (id, bytes) in blocks {
                    self.blocks.entry(id).and_modify(|known| *known = bytes);
                }
            }
            _ => {}
        }
    }
}
