//! The operations that a restore appends to the edit log. They make Hadoop itself enforce
//! three rules.
//!
//! 1. No block is deleted before the operator has checked the result. Hold files refer to blocks
//!    that do not exist, so no NameNode reaches the threshold at which it would leave safe mode.
//! 2. DataNodes accept commands from the restored NameNode. A DataNode ignores an active NameNode
//!    whose transaction ID is lower than the highest ID it has seen, so the log is padded past the
//!    end of the abandoned timeline.
//! 3. A NameNode with a checkpoint of the abandoned timeline cannot load its namespace. That
//!    NameNode skips the start of the restored log, and the last operations need a file that the
//!    skipped part has created or kept.
//!
//! A copy for a rehearsal gets only the first rule.

use std::iter::repeat_n;

use anyhow::{Result, ensure};
use hadoop_peers::file_system::HOLD_FILE_PREFIX;
use hadoop_process::tools::time::compact_utc;
use journalnode_log::types::TxId;

use super::name_directory::NameDirectory;
use super::new_op::{NewFile, NewOp};

/// The maximum number of blocks per hold file, which keeps each operation far below
/// `dfs.namenode.max.op.size`.
const BLOCKS_PER_FILE: usize = 10_000;

/// The maximum total number of blocks in the hold files. More blocks would use a noticeable share
/// of a NameNode's heap.
const MAX_HOLD_BLOCKS: f64 = 20e6;

/// The maximum number of padding transactions. They take 500 MB, which a NameNode replays in about
/// a minute.
const MAX_PADDING_TXNS: i64 = 20_000_000;

/// The cluster properties that are needed to generate the epilogue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hold {
    /// `dfs.namenode.safemode.threshold-pct`.
    pub(crate) safe_mode_threshold: f64,
    /// An upper bound on the transaction IDs that any NameNode or DataNode has seen; `None` if the
    /// DataNodes must not obey the restored NameNode.
    pub(crate) highest_txid: Option<TxId>,
}

impl Hold {
    /// The hold for a rehearsal, whose NameNode has Hadoop's default threshold.
    pub(crate) const REHEARSAL: Self = Self { safe_mode_threshold: 0.999, highest_txid: None };

    /// Whether a restore to transaction `last` pads the log past the end of the abandoned timeline.
    pub(crate) fn pads(&self, last: TxId) -> bool {
        self.highest_txid.is_some_and(|highest| highest.0 - last.0 <= MAX_PADDING_TXNS)
    }

    /// Returns the number of missing blocks that are needed to keep a NameNode below its safe mode
    /// threshold, given at most `real_blocks` real blocks.
    fn missing_blocks(&self, real_blocks: u64) -> Result<i64> {
        let threshold = self.safe_mode_threshold.min(1.0);
        // Hadoop multiplies in single precision, and rounds down.
        let needed = (real_blocks as f64 * (1.0 - threshold + 1e-6) + 2.0) / threshold;
        ensure!(
            threshold > 0.0 && needed <= MAX_HOLD_BLOCKS,
            "dfs.namenode.safemode.threshold-pct is {threshold}, which is too low to keep the \
             NameNodes in safe mode. Set it to 0.999 on all NameNode hosts until the restore is \
             finished"
        );
        Ok(needed.ceil() as i64)
    }
}

/// The operations that are appended to a restored edit log.
pub(super) struct Epilogue<'a> {
    pub(super) now_ms: u64,
    pub(super) reserved_id: i64,
    pub(super) max_blocks: u64,
    /// A path that exists only because a deletion was undone.
    pub(super) recovered_path: Option<String>,
    /// The renames that replace newer files. They follow the check of `recovered_path`.
    pub(super) renames: &'a [(String, String)],
}

impl Epilogue<'_> {
    pub(super) fn write(&self, directory: &mut NameDirectory, hold: Hold) -> Result<()> {
        let (layout_version, pads) = (directory.layout_version(), hold.pads(directory.last()));
        let last_id = self.reserved_id + hold.missing_blocks(self.max_blocks)?;
        let marker = self.hold_file(0);
        let create_marker = [NewOp::create(&marker, layout_version)];
        // If a deletion was undone, the reservation must directly follow the archived edits, or an
        // archiver from an earlier release will not detect the restore. Otherwise the marker (the
        // first hold file) must come first, so that every NameNode with a checkpoint of the
        // abandoned timeline skips its creation (rule 3).
        if self.recovered_path.is_some() || hold.highest_txid.is_none() {
            directory.add_reservation(self.reserved_id)?;
            directory.add_operations(create_marker)?;
        } else {
            directory.add_operations(create_marker)?;
            directory.add_reservation(self.reserved_id)?;
        }
        let highest_txid = hold.highest_txid.filter(|_| pads);
        let padding = highest_txid.and_then(|it| usize::try_from(it.0 - directory.last().0).ok());
        let filler = NewOp::set_generation_stamp(self.reserved_id);
        directory.add_operations(repeat_n(filler, padding.unwrap_or(0)))?;

        let ids: Vec<_> = (self.reserved_id + 1..=last_id).collect();
        let files = ids.chunks(BLOCKS_PER_FILE).zip(0..).flat_map(|(ids, number)| {
            let file = self.hold_file(number);
            let create = (number > 0).then(|| NewOp::create(&file, layout_version));
            create.into_iter().chain([NewOp::close(&file, ids)])
        });
        let check = self.recovered_path.as_deref().map(NewOp::require);
        let renames = self.renames.iter().map(|(from, to)| NewOp::rename(from, to, self.now_ms));
        let last = [NewOp::allocate_block(last_id)];
        directory.add_operations(files.chain(check).chain(renames).chain(last))
    }

    fn hold_file(&self, number: i64) -> NewFile {
        let path = format!("/{HOLD_FILE_PREFIX}{}-{number}", compact_utc(self.now_ms));
        NewFile { inode_id: self.reserved_id + number, path, at_ms: self.now_ms }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namenode_with_all_real_blocks_stays_below_its_threshold() {
        let hold = |threshold| Hold { safe_mode_threshold: threshold, highest_txid: None };
        for threshold in [0.5_f32, 0.99, 0.999, 1.0, 1.5] {
            for real in [0, 1, 999, 1000, 123_456, 16_777_217] {
                let missing = hold(threshold.into()).missing_blocks(real).unwrap().cast_unsigned();
                // `BlockManagerSafeMode.setBlockTotal`.
                let required = ((real + missing) as f32 * threshold) as u64;
                assert!(real < required, "{threshold} {real} {missing}");
            }
        }
        assert!(hold(0.999).missing_blocks(2_000_000_000).unwrap() < 2_100_000);
        for threshold in [0.0, -1.0] {
            assert!(hold(threshold).missing_blocks(1).is_err());
        }
    }
}
