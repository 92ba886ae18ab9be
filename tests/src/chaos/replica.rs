use std::collections::{BTreeMap, HashMap};
use std::fs;

use anyhow::{Context, Result, anyhow, ensure};
use journalnode_log::editlog::{Record, Records};

use super::{Operation, OperationKind};
use crate::cluster::QUORUM;
use crate::inspect::{JournalDir, SegmentFile};

/// One transaction as it is in a file, checksum included.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transaction {
    /// The code of the edit operation.
    pub opcode: u8,
    /// The whole encoded transaction.
    pub bytes: Vec<u8>,
}

/// The finalized segments of one JournalNode.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Replica {
    /// The name of the JournalNode.
    pub node: String,
    /// The first and last transaction of each segment.
    pub segments: Vec<(u64, u64)>,
    /// All transactions in the segments.
    pub transactions: BTreeMap<u64, Transaction>,
}

impl Replica {
    /// Reads the replicas of all JournalNodes, up to the last transaction that all have finalized
    /// now. NameNodes finalize more segments during the read.
    pub fn of_all(journals: &[JournalDir]) -> Result<Vec<Self>> {
        let ends = journals.iter().map(|dir| Ok(dir.finalized()?.last().map_or(0, |it| it.last)));
        let ends = ends.collect::<Result<Vec<_>>>()?;
        let last = ends.into_iter().min().unwrap_or_default();
        QUORUM.into_iter().zip(journals).map(|(node, dir)| Self::read(node, dir, last)).collect()
    }

    /// Reads the segments that begin at or before `last`. Fails if a file is corrupt or does not
    /// match its name.
    pub fn read(node: &str, dir: &JournalDir, last: u64) -> Result<Self> {
        let mut replica = Self { node: node.to_owned(), ..Self::default() };
        for segment in dir.finalized()?.into_iter().filter(|it| it.first <= last) {
            replica.add(&segment).with_context(|| segment.path.display().to_string())?;
        }
        Ok(replica)
    }

    fn add(&mut self, segment: &SegmentFile) -> Result<()> {
        let bytes = fs::read(&segment.path)?;
        let mut records = Records::open(&bytes[..])??;
        let mut next = segment.first;
        while let Some(record) = records.next_record()? {
            match record {
                Record::Op { offset, len_bytes, opcode, txid } => {
                    ensure!(u64::try_from(txid) == Ok(next), "expected txid {next}, found {txid}");
                    let end = offset + len_bytes;
                    let bytes = bytes[usize::try_from(offset)?..usize::try_from(end)?].to_vec();
                    let known = self.transactions.insert(next, Transaction { opcode, bytes });
                    ensure!(known.is_none(), "txid {next} is also in another segment");
                    next += 1;
                }
                Record::Padding { stray: None, .. } => {}
                damage => return Err(anyhow!("{damage:?}")),
            }
        }
        ensure!(next == segment.last + 1, "the segment ends before txid {next}");
        self.segments.push((segment.first, segment.last));
        Ok(())
    }
}

/// Opcodes of Hadoop's log.
const OP_ADD: u8 = 0;

const OP_RENAME_OLD: u8 = 1;

const OP_MKDIR: u8 = 3;

/// The suffix of the source of a rename.
const FROM: &str = ".from";

/// The position of each client operation in the log.
#[derive(Debug, Default)]
pub struct Applied {
    txids: HashMap<(u8, String), Vec<u64>>,
}

impl Applied {
    /// Collects the operations on paths in `folder`.
    pub fn of(replica: &Replica, folder: &str) -> Self {
        let mut applied = Self::default();
        for (txid, transaction) in &replica.transactions {
            if let Some(name) = name_in(transaction, folder) {
                applied.txids.entry((transaction.opcode, name)).or_default().push(*txid);
            }
        }
        applied
    }

    /// Returns the transactions of one operation.
    pub fn txids(&self, operation: &Operation) -> &[u64] {
        let name = operation.name.as_str();
        let key = match operation.kind {
            OperationKind::Mkdir => (OP_MKDIR, name.to_owned()),
            OperationKind::Create => (OP_ADD, name.to_owned()),
            OperationKind::Rename => (OP_RENAME_OLD, format!("{name}{FROM}")),
        };
        self.txids.get(&key).map_or(&[], Vec::as_slice)
    }
}

/// Returns the first path of a transaction, without the folder. Paths are of letters, digits, `-`,
/// `.` and `/`.
fn name_in(transaction: &Transaction, folder: &str) -> Option<String> {
    let before = format!("{folder}/");
    let bytes = &transaction.bytes;
    let at = bytes.windows(before.len()).position(|window| window == before.as_bytes())?;
    let rest = bytes[at + before.len()..].iter();
    let is_part = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(**byte, b'-' | b'.' | b'/');
    Some(rest.take_while(is_part).map(|byte| char::from(*byte)).collect())
}

#[cfg(test)]
mod tests {
    use journalnode_log::editlog::{encode_header, encode_op};
    use journalnode_log::types::{LayoutVersion, TxId};

    use super::*;
    use crate::chaos::{Checker, Violation};

    const OP_MKDIR: u8 = 3;

    fn file(txids: &[i64]) -> Vec<u8> {
        let ops = txids.iter().flat_map(|txid| encode_op(OP_MKDIR, TxId(*txid), b"body"));
        encode_header(LayoutVersion::CURRENT).into_iter().chain(ops).collect()
    }

    fn read(node: &str, segment: &str, bytes: &[u8]) -> Result<Replica> {
        let folder = tempfile::tempdir()?;
        fs::create_dir(folder.path().join("current"))?;
        fs::write(folder.path().join("current").join(segment), bytes)?;
        Replica::read(node, &JournalDir::at(folder.path().to_owned()), u64::MAX)
    }

    const ONE_TO_TWO: &str = "edits_0000000000000000001-0000000000000000002";

    #[test]
    fn replica_comparison_ignores_padding_but_not_content() {
        let plain = file(&[1, 2]);
        let padded: Vec<u8> = plain.iter().copied().chain([0xff; 40]).collect();
        let other = encode_op(OP_MKDIR, TxId(2), b"bodY");
        let changed = [file(&[1]), other].concat();
        let replicas = [("node1", plain), ("node2", padded), ("node3", changed)]
            .map(|(node, bytes)| read(node, ONE_TO_TWO, &bytes).unwrap());
        let (one, other) = ("node1".to_owned(), "node3".to_owned());
        assert_eq!(Checker::replicas(&replicas), [Violation::Differs { txid: 2, one, other }]);
    }

    #[test]
    fn a_segment_finalized_by_some_nodes_is_not_a_difference() {
        let folder = tempfile::tempdir().unwrap();
        let journals = QUORUM.map(|node| JournalDir::at(folder.path().join(node)));
        for (index, journal) in journals.iter().enumerate() {
            fs::create_dir_all(journal.current()).unwrap();
            fs::write(journal.current().join(ONE_TO_TWO), file(&[1, 2])).unwrap();
            if index > 0 {
                let next = "edits_0000000000000000003-0000000000000000003";
                fs::write(journal.current().join(next), file(&[3])).unwrap();
            }
        }
        let replicas = Replica::of_all(&journals).unwrap();
        assert_eq!(Checker::replicas(&replicas), []);
        assert_eq!(replicas[2].segments, [(1, 2)]);
    }

    #[test]
    fn a_file_that_is_not_what_its_name_says_is_refused() {
        for txids in [&[1, 3][..], &[1], &[1, 2, 3], &[2, 1]] {
            assert!(read("node1", ONE_TO_TWO, &file(txids)).is_err(), "{txids:?}");
        }
        let mut torn = file(&[1, 2]);
        torn.truncate(torn.len() - 1);
        assert!(read("node1", ONE_TO_TWO, &torn).is_err());
    }
}
