//! Counts the changes that a restore discards.

use anyhow::Result;
use bytes::Bytes;
use journalnode_log::editlog::Op;
use journalnode_log::editlog::operation::{Bookkeeping, Change, Meaning, split_path};
use journalnode_log::types::TxId;

use super::lost_data::LostData;
use super::paths::{NameFilter, PathMap};
use super::plan::RestorePlan;
use super::written_data::WrittenData;
use crate::archive::reservation::{is_hold_file, is_hold_path, is_reservation};
use crate::archive::timeline::Timeline;

/// The size up to which the operations that may release old blocks are kept in memory. Beyond that
/// size, they are read from the archive again.
const MAX_KEPT_BYTES: usize = 256 << 20;

/// The changes made in one timeline after the restore point.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Loss {
    pub(crate) timeline: u64,
    pub(crate) transactions: u64,
    /// The first and the last timestamp in the discarded edits.
    pub(crate) span_ms: Option<(u64, u64)>,
    /// The number of files created, including temporary files.
    pub(crate) files: u64,
    /// The total size of the new blocks, as far as the edit log records it.
    pub(crate) bytes: u64,
    /// The number of blocks, in open or appended files, that have more data than `bytes` counts.
    pub(crate) unmeasured_blocks: usize,
    /// Whether the counts are incomplete because some edits are missing or damaged.
    pub(crate) is_incomplete: bool,
    /// The paths of the restore point whose blocks the discarded edits released.
    pub(crate) without_data: Vec<String>,
    /// The reason why `without_data` lacks the files that were overwritten.
    pub(crate) unchecked: Option<String>,
    /// Whether the discarded edits finish an earlier restore, which releases blocks too.
    pub(crate) finishes_restore: bool,
}

#[derive(Default)]
struct Tally {
    loss: Loss,
    written: WrittenData,
    /// The paths that the discarded edits change.
    changed: Option<NameFilter>,
    /// The new directories into which nothing was moved. A new file there overwrites nothing old.
    new_directories: PathMap<()>,
    /// The operations that [`LostData`] needs, and their total size.
    kept: Vec<Op>,
    needed_bytes: usize,
}

impl Loss {
    /// Counts the changes after the restore point. In a later timeline, counts the changes since
    /// the restore that started the timeline.
    pub(super) async fn count(timeline: &Timeline, plan: &RestorePlan<'_>) -> Result<Self> {
        let is_later = timeline.number != plan.timeline.number;
        let oldest = timeline.catalog.images.first().map_or(TxId(0), |image| image.txid);
        let (mut first, last) =
            (if is_later { oldest } else { plan.last }.next(), timeline.last_txid());
        let mut tally = Tally::default();
        let scan = timeline.scan(first..=last, |op| {
            if is_later && is_reservation(op) {
                (tally, first) = (Tally::default(), op.txid);
            }
            tally.add(op);
        });
        let is_incomplete = !scan.await?;
        let mut loss = Self {
            timeline: timeline.number,
            bytes: tally.written.bytes(),
            unmeasured_blocks: tally.written.unmeasured_blocks(),
            is_incomplete,
            ..tally.loss
        };
        if let Some(changed) = tally.changed {
            let index = plan.index(changed).await?;
            let mut lost = LostData::new(&index);
            if tally.needed_bytes <= MAX_KEPT_BYTES {
                tally.kept.iter().for_each(|op| lost.observe(op));
            } else {
                timeline.scan(first..=last, |op| lost.observe(op)).await?;
            }
            loss.without_data = lost.into_paths();
            loss.unchecked = index.failure;
        }
        Ok(loss)
    }
}

impl Tally {
    fn add(&mut self, op: &Op) {
        let Meaning { at_ms, change, made, .. } = Meaning::of(op);
        self.loss.transactions += 1;
        if matches!(change, Some(Change::Created(_))) && !is_hold_file(op) {
            self.loss.files += 1;
        }
        self.loss.finishes_restore |=
            matches!(&change, Some(Change::Deleted(path)) if is_hold_path(path));
        match (&change, made) {
            (Some(Change::Created(path)), _)
                if self.new_directories.0.contains_key(split_path(path).0) => {}
            (Some(change), _) => {
                for path in change.paths() {
                    self.changed.get_or_insert_default().add(path);
                    self.new_directories.delete(path);
                    self.new_directories.0.remove(split_path(path).0);
                }
                self.keep(op);
            }
            (None, Some(directory)) => {
                self.new_directories.0.insert(directory, ());
                self.keep(op);
            }
            (None, None) => {}
        }
        if let Some(at_ms) = at_ms {
            let (from_ms, until_ms) = self.loss.span_ms.unwrap_or((at_ms, at_ms));
            self.loss.span_ms = Some((from_ms.min(at_ms), until_ms.max(at_ms)));
        }
        self.written.observe(op);
        if let Some(Bookkeeping::SnapshotCreated(_)) = Bookkeeping::of(op) {
            self.keep(op);
        }
    }

    fn keep(&mut self, op: &Op) {
        self.needed_bytes += op.bytes.len();
        if self.needed_bytes <= MAX_KEPT_BYTES {
            // A clone would keep the whole buffer of the download alive.
            self.kept.push(Op { txid: op.txid, bytes: Bytes::copy_from_slice(&op.bytes) });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::tests::script;

    #[test]
    fn only_files_that_cannot_overwrite_an_old_file_are_skipped() {
        for (text, skipped) in [
            ("mkdir /n; put /n/a; put /n/a; put /old/a", 2),
            ("mkdir /n; mv /old/a /n/a; put /n/a", 0),
            ("mkdir /n; mv /old/a /n; put /n/a", 0),
            ("mkdir /n; mkdir /n/d; rm /n; mv /old /n; put /n/d/a", 0),
        ] {
            let mut tally = Tally::default();
            script(text).iter().for_each(|op| tally.add(op));
            assert_eq!(text.split(';').count() - tally.kept.len(), skipped, "{text}");
        }
    }
}
