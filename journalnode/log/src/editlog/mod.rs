//! The part of the edit log format that is needed to frame operations, verify them, and find the
//! last transaction. The module does no I/O of its own; it reads files through [`ReadAt`].

mod edits_reader;
mod format;
mod frame;
mod op_decoder;
pub mod operation;
mod records;
mod scan;
mod survey;
#[cfg(test)]
mod tests;
mod verify;

pub(crate) use edits_reader::EditsReader;
pub use edits_reader::{EditsError, Position};
pub use format::{
    HEADER_BYTES, Header, MAX_OP_BYTES, MIN_OP_BYTES, MalformedRecords, OP_INVALID, OpFrame, Split,
    count, encode_header, encode_op, opcode_name, read_header, split,
};
pub use frame::ReadAt;
pub use op_decoder::{BadOp, Op, OpDecoder, agreed_prefix};
pub use records::{Damage, HeaderFault, Record, Records};
pub use scan::{Checkpoint, Scan, ScanError, Tail, scan, scan_from};
pub use survey::{Defect, Survey, survey};
pub use verify::{Extent, SegmentError, verify};
