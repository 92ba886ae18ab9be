use std::fs;
use std::path::Path;

use anyhow::Result;
use journalnode_log::editlog::{encode_header, encode_op};
use journalnode_log::types::{LayoutVersion, SegmentFile, TxId};

/// `OP_START_LOG_SEGMENT` without its body, which is enough for code that only splits operations.
const OP_CODE: u8 = 24;

/// A log whose operations all look alike.
#[derive(Debug, Clone, Copy)]
pub struct LongLog {
    /// Number of transactions in each segment.
    pub txns_per_segment: u64,
    /// The size of each operation without its framing.
    pub body_bytes: usize,
}

impl LongLog {
    /// Returns operations as a writer sends them.
    pub fn records(self, first: u64, count: u64) -> Vec<u8> {
        let body = vec![0; self.body_bytes];
        let op = |txid| encode_op(OP_CODE, TxId(txid as i64), &body);
        (first..first + count).flat_map(op).collect()
    }

    /// Writes finalized segments in the format that a JournalNode uses on disk.
    pub fn fill(self, current: &Path, segments: u64) -> Result<()> {
        for index in 0..segments {
            let first = index * self.txns_per_segment + 1;
            let last = first + self.txns_per_segment - 1;
            let name = SegmentFile::finalized(TxId(first as i64), TxId(last as i64)).to_string();
            let header = encode_header(LayoutVersion::CURRENT);
            let records = self.records(first, self.txns_per_segment);
            fs::write(current.join(name), [&header[..], &records].concat())?;
        }
        Ok(())
    }
}
