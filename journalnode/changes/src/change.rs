use journalnode_log::editlog::{Operation, decode};
use journalnode_log::types::TxId;

/// What the edit log says about the time of an operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Time {
    /// The operation has this timestamp.
    Own(u64),
    /// The operation has no timestamp, and follows an operation that has this timestamp.
    After(u64),
    /// No earlier timestamp was read.
    #[default]
    Unknown,
}

/// An operation at its place in the edit log.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    pub(crate) txid: TxId,
    pub(crate) time: Time,
    pub(crate) bytes: &'a [u8],
    pub(crate) operation: Operation<'a>,
}

impl Default for Change<'_> {
    fn default() -> Self {
        Self { txid: TxId(0), time: Time::Unknown, bytes: &[], operation: Operation::default() }
    }
}

impl<'a> Change<'a> {
    /// Decodes a whole operation. `latest_ms` is the last timestamp before the operation, and is
    /// updated.
    pub fn new(txid: TxId, bytes: &'a [u8], latest_ms: &mut Option<u64>) -> Self {
        let mut change = Self::default();
        change.replace(txid, bytes, latest_ms);
        change
    }

    /// Like [`Self::new`], but in place. A copy of this type costs as much as decoding an operation.
    #[inline(always)]
    pub(crate) fn replace(&mut self, txid: TxId, bytes: &'a [u8], latest_ms: &mut Option<u64>) {
        self.txid = txid;
        self.bytes = bytes;
        self.operation = Operation::default();
        self.operation.is_decoded = decode(bytes, &mut self.operation);
        if !self.operation.is_decoded {
            // In an unexpected layout, any field may have been read from the bytes of another.
            self.operation = Operation::default();
        }
        let at_ms = self.operation.at_ms;
        *latest_ms = at_ms.or(*latest_ms);
        self.time = at_ms.map(Time::Own).or(latest_ms.map(Time::After)).unwrap_or_default();
    }

    #[inline]
    pub(crate) fn opcode(&self) -> u8 {
        self.bytes.first().copied().unwrap_or(u8::MAX)
    }
}
