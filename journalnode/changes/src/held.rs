//! Holds operations without a timestamp, until the next timestamp shows when they occurred.
//!
//! A recursive `chmod` logs millions of such operations in a row, so a long run is moved to a
//! temporary file.

use std::env::temp_dir;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, Write};

use anyhow::{Context, Result};
use journalnode_log::types::TxId;

use crate::change::Change;

const MAX_MEMORY_BYTES: usize = 8 << 20;

/// A queue of operations. Each record has the transaction ID, the earlier timestamp or 0, and the
/// length, as three 64-bit numbers, and then the operation.
#[derive(Debug, Default)]
pub(crate) struct HeldOperations {
    /// The oldest records. The file has no name, and only its owner can read it.
    file: Option<File>,
    records: Vec<u8>,
}

impl HeldOperations {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Appends an operation. `earlier_ms` is the last timestamp before the operation.
    pub(crate) fn push(&mut self, txid: TxId, earlier_ms: Option<u64>, op: &[u8]) -> Result<()> {
        if self.records.len() >= MAX_MEMORY_BYTES {
            self.spill().with_context(|| {
                format!(
                    "cannot write a temporary file in {}; set TMPDIR to a writable directory with \
                     free space",
                    temp_dir().display()
                )
            })?;
        }
        for number in [txid.0.cast_unsigned(), earlier_ms.unwrap_or(0), op.len() as u64] {
            self.records.extend_from_slice(&number.to_le_bytes());
        }
        self.records.extend_from_slice(op);
        Ok(())
    }

    pub(crate) fn clear(&mut self) {
        self.file = None;
        self.records.clear();
    }

    /// Visits the operations in their order.
    pub(crate) fn replay(self, mut visit: impl FnMut(&Change<'_>) -> Result<()>) -> Result<()> {
        if let Some(mut file) = self.file {
            file.rewind()?;
            replay_records(BufReader::new(file), &mut visit)?;
        }
        replay_records(&self.records[..], &mut visit)
    }

    fn spill(&mut self) -> io::Result<()> {
        let file = self.file.take().map_or_else(tempfile::tempfile, Ok)?;
        let written = self.file.insert(file).write_all(&self.records);
        self.records.clear();
        written
    }
}

fn replay_records(
    mut records: impl BufRead,
    visit: &mut impl FnMut(&Change<'_>) -> Result<()>,
) -> Result<()> {
    let mut op = Vec::new();
    while !records.fill_buf()?.is_empty() {
        let txid = TxId(read_number(&mut records)?.cast_signed());
        let mut earlier_ms = Some(read_number(&mut records)?).filter(|at_ms| *at_ms > 0);
        op.resize(read_number(&mut records)? as usize, 0);
        records.read_exact(&mut op)?;
        visit(&Change::new(txid, &op, &mut earlier_ms))?;
    }
    Ok(())
}

fn read_number(records: &mut impl Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    records.read_exact(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}
