//! The edit log format: frames operations, verifies them, decodes their fields, and finds the last
//! transaction. The module does no I/O of its own; it reads files through [`ReadAt`].

mod batch;
mod checksums;
mod decode;
mod edits_reader;
mod fields;
mod format;
mod frame;
mod op_decoder;
pub mod opcodes;
pub mod operation;
mod records;
mod scan;
#[cfg(test)]
mod search_tests;
mod survey;
#[cfg(test)]
mod tests;
mod verify;

pub use batch::{Batch, Op};
pub use decode::{Key, Operation, Value, Visitor, decode};
pub(crate) use edits_reader::EditsReader;
pub use edits_reader::{EditsError, Position};
pub use fields::{Acl, Block, Blocks, Text, Texts, XAttrs};
pub use format::{
    HEADER_BYTES, Header, MAX_OP_BYTES, MIN_OP_BYTES, MalformedRecords, OP_INVALID, OpFrame, Split,
    count, encode_header, encode_op, read_header, split,
};
pub use frame::ReadAt;
pub use op_decoder::{BadOp, OpDecoder, agreed_prefix, checksum};
pub use opcodes::opcode_name;
pub use records::{Damage, HeaderFault, Record, Records};
pub use scan::{Checkpoint, Scan, ScanError, Tail, scan};
pub use survey::{Defect, Survey, survey};
pub use verify::{Extent, SegmentError, verify};
