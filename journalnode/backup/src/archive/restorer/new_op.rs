//! Encodes the edit log operations that a restore generates (`FSEditLogOp.writeFields`).

use journalnode_log::editlog::opcodes::{
    ADD, ALLOCATE_BLOCK_ID, CLOSE, RENAME, SET_GENSTAMP_V2, SET_OWNER,
};
use journalnode_log::editlog::operation::body;
use journalnode_log::editlog::{Op, encode_op};
use journalnode_log::types::{LayoutVersion, TxId};

use crate::archive::reservation::ERASURE_CODING;

/// `RpcConstants.INVALID_CALL_ID`, which keeps an operation out of the retry cache.
const NO_CALL: i32 = -2;

/// The options of a rename, which are only `Options.Rename.NONE`.
const NO_OVERWRITE: [u8; 5] = [0, 0, 0, 1, 0];

/// An operation that has no transaction ID yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NewOp {
    opcode: u8,
    fields: Vec<u8>,
}

/// A file that a restore creates.
#[derive(Clone, Debug)]
pub(super) struct NewFile {
    pub(super) inode_id: i64,
    pub(super) path: String,
    pub(super) at_ms: u64,
}

impl NewOp {
    /// Returns a no-op that no NameNode writes, so that `--verify` can recognize it.
    pub(super) fn nothing() -> Self {
        Self::require("/")
    }

    pub(super) fn set_generation_stamp(stamp: i64) -> Self {
        Self::of(SET_GENSTAMP_V2).with(stamp.to_be_bytes())
    }

    pub(super) fn allocate_block(id: i64) -> Self {
        Self::of(ALLOCATE_BLOCK_ID).with(id.to_be_bytes())
    }

    /// Returns an operation that changes nothing, and fails if the path does not exist.
    pub(super) fn require(path: &str) -> Self {
        Self::of(SET_OWNER).with_text(path).with_text("").with_text("")
    }

    /// Returns a rename that replaces a deletion and has the same source path and timestamp.
    pub(super) fn rename_instead_of(deletion: &Op, target: &str) -> Option<Self> {
        let fields = body(deletion)?;
        let length = usize::from(u16::from_be_bytes(*fields.first_chunk()?));
        let (source, rest) = fields.split_at_checked(2 + length)?;
        let (time, call) = rest.split_at_checked(8)?;
        Some(
            Self::of(RENAME)
                .with(source)
                .with_text(target)
                .with(time)
                .with(NO_OVERWRITE)
                .with(call),
        )
    }

    pub(super) fn rename(from: &str, to: &str, at_ms: u64) -> Self {
        let op = Self::of(RENAME).with_text(from).with_text(to).with(at_ms.to_be_bytes());
        op.with(NO_OVERWRITE).with([0, 0]).with(NO_CALL.to_be_bytes())
    }

    pub(super) fn create(file: &NewFile, layout_version: LayoutVersion) -> Self {
        let (no_acl, no_xattrs, no_overwrite_nor_storage_policy) = ([0; 4], [0], [0, 0]);
        let op = Self::of_file(ADD, file, &[]).with(no_acl).with(no_xattrs);
        let op =
            op.with_text("journalnode restore").with_text("").with(no_overwrite_nor_storage_policy);
        let op = if layout_version.supports(ERASURE_CODING) { op.with([0]) } else { op };
        op.with([0, 0]).with(NO_CALL.to_be_bytes())
    }

    /// Returns an operation that closes a file whose blocks are one byte each. The operation fails
    /// on a NameNode that does not have the file.
    pub(super) fn close(file: &NewFile, block_ids: &[i64]) -> Self {
        Self::of_file(CLOSE, file, block_ids)
    }

    pub(super) fn encode(&self, txid: TxId) -> Vec<u8> {
        encode_op(self.opcode, txid, &self.fields)
    }

    fn of_file(opcode: u8, file: &NewFile, block_ids: &[i64]) -> Self {
        let (replication, block_size, mode) = (1_u16, 1_u64 << 20, 0o444_u16);
        let time = file.at_ms.to_be_bytes();
        let op = Self::of(opcode).with(file.inode_id.to_be_bytes()).with_text(&file.path);
        let op = op.with(replication.to_be_bytes()).with(time).with(time);
        let op = op.with(block_size.to_be_bytes()).with((block_ids.len() as u32).to_be_bytes());
        let (bytes, generation_stamp) = (1_u64.to_be_bytes(), 1001_u64.to_be_bytes());
        let op = block_ids
            .iter()
            .fold(op, |op, id| op.with(id.to_be_bytes()).with(bytes).with(generation_stamp));
        // The owner and the group are encoded as Hadoop's `Text`, each with a one-byte length
        // prefix.
        op.with(b"\x04hdfs\x0asupergroup").with(mode.to_be_bytes())
    }

    fn of(opcode: u8) -> Self {
        Self { opcode, fields: Vec::new() }
    }

    fn with(mut self, field: impl AsRef<[u8]>) -> Self {
        self.fields.extend(field.as_ref());
        self
    }

    fn with_text(self, text: &str) -> Self {
        let encoded = cesu8::to_java_cesu8(text);
        self.with((encoded.len() as u16).to_be_bytes()).with(encoded)
    }
}
