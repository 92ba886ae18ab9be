use bytes::Bytes;

use crate::types::TxId;

/// One operation of an edit log, with a valid checksum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Op {
    /// The transaction ID.
    pub txid: TxId,
    /// The whole operation, including its checksum.
    pub bytes: Bytes,
}

/// One or more consecutive operations with valid checksums, in one buffer.
#[derive(Clone, Debug)]
pub struct Batch {
    pub(super) first: TxId,
    pub(super) bytes: Bytes,
    /// The offset of each operation, followed by the end of the last operation.
    pub(super) bounds: Vec<usize>,
}

impl Batch {
    /// Copies consecutive operations; `None` if there are none.
    pub fn of(ops: &[Op]) -> Option<Self> {
        let mut bytes = Vec::new();
        let mut bounds = vec![0];
        for op in ops {
            bytes.extend_from_slice(&op.bytes);
            bounds.push(bytes.len());
        }
        Some(Self { first: ops.first()?.txid, bytes: bytes.into(), bounds })
    }

    /// Returns the ID of the first transaction.
    pub fn first(&self) -> TxId {
        self.first
    }

    /// Returns the ID of the last transaction.
    pub fn last(&self) -> TxId {
        TxId(self.first.0 + (self.bounds.len() - 2) as i64)
    }

    /// Returns the size of the operations.
    pub fn len_bytes(&self) -> usize {
        self.bounds[self.bounds.len() - 1] - self.bounds[0]
    }

    /// Returns each whole operation with its transaction ID.
    #[inline]
    pub fn ops(&self) -> impl DoubleEndedIterator<Item = (TxId, &[u8])> {
        let bytes = &self.bytes[..];
        let numbered = self.bounds.windows(2).enumerate();
        numbered.map(move |(index, at)| (TxId(self.first.0 + index as i64), &bytes[at[0]..at[1]]))
    }

    /// Returns the operation with this transaction ID.
    pub fn get(&self, txid: TxId) -> Option<&[u8]> {
        let index = usize::try_from(txid.0.checked_sub(self.first.0)?).ok()?;
        Some(&self.bytes[*self.bounds.get(index)?..*self.bounds.get(index + 1)?])
    }

    /// Keeps the operations from `first` to `last`; `None` if there are none.
    pub fn within(mut self, first: TxId, last: TxId) -> Option<Self> {
        let first = first.max(self.first);
        let last = last.min(self.last());
        if first > last {
            return None;
        }
        self.bounds.truncate((last.0 - self.first.0) as usize + 2);
        self.bounds.drain(..(first.0 - self.first.0) as usize);
        Some(Self { first, ..self })
    }
}
