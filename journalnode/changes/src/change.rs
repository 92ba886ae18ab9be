use journalnode_log::editlog::Operation;
use journalnode_log::types::TxId;

/// What the edit log says about the time of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Time {
    /// The operation has this timestamp.
    Own(u64),
    /// The operation has no timestamp, and follows an operation that has this timestamp.
    After(u64),
    /// No earlier timestamp was read.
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

impl<'a> Change<'a> {
    /// Decodes a whole operation. `latest_ms` is the last timestamp before the operation, and is
    /// updated.
    #[inline]
    pub fn new(txid: TxId, bytes: &'a [u8], latest_ms: &mut Option<u64>) -> Self {
        let mut operation = Operation::of(bytes);
        if !operation.is_decoded {
            // In an unexpected layout, any field may have been read from the bytes of another.
            operation = Operation::default();
        }
        let time = match (operation.at_ms, *latest_ms) {
            (Some(at_ms), _) => Time::Own(at_ms),
            (None, Some(at_ms)) => Time::After(at_ms),
            (None, None) => Time::Unknown,
        };
        *latest_ms = operation.at_ms.or(*latest_ms);
        Self { txid, time, bytes, operation }
    }

    #[inline]
    pub(crate) fn opcode(&self) -> u8 {
        self.bytes.first().copied().unwrap_or(u8::MAX)
    }
}
