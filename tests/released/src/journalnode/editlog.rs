//! The items of `editlog` in `journalnode`.

use std::ops::Range;

use journalnode::editlog::{
    Checkpoint, Damage, EditsError, EditsFlaw, EditsReader, Extent, HEADER_BYTES, Header,
    HeaderFault, MAX_OP_BYTES, MIN_OP_BYTES, MalformedRecords, OP_INVALID, OpFrame, Position,
    ReadAt, Record, Records, Scan, ScanError, SegmentError, SegmentFlaw, Split, Tail, count,
    encode_header, encode_op, opcode_name, read_header, scan, scan_from, split, verify,
};
use journalnode::types::{LayoutVersion, TxId};

use crate::any;

/// Stands for any type argument.
struct E;

fields!(Checkpoint { offset: u64, last: TxId, last_op_offset: u64, header: LayoutVersion });
variants!(Damage: Checksum, Length, CutOff, BehindTheEnd);
fields!(Damage::Length { len_bytes: i32 });
fields!(Damage::BehindTheEnd { at: u64 });
variants!(EditsError<E>: Read, Header, Missing);
fields!(EditsError<E>::Missing { missing: TxId, offset: u64 });
fields!(Extent { content_bytes: u64, stray: Option<u64> });
constant!(HEADER_BYTES: usize);
variants!(Header: Corrupt, Intact, Flags);
fields!(Header::Intact { layout_version: LayoutVersion, len_bytes: u64 });
fields!(Header::Flags { len_bytes: i32 });
variants!(HeaderFault: Corrupt, Flags, NotFramed);
fields!(HeaderFault::Flags { len_bytes: i32 });
constant!(MAX_OP_BYTES: usize);
constant!(MIN_OP_BYTES: usize);
fields!(MalformedRecords { offset: usize });
constant!(OP_INVALID: u8);
fields!(OpFrame { txid: TxId, range: Range<usize> });
fields!(Position { segment_first: TxId, offset: u64, txid: TxId });
variants!(Record: Op, Damage, Padding);
fields!(Record::Op { offset: u64, len_bytes: u64, opcode: u8, txid: i64 });
fields!(Record::Damage { offset: u64, resumes_at: Option<u64>, reason: Damage });
fields!(Record::Padding { offset: u64, len_bytes: u64, stray: Option<u64> });
fields!(Scan {
    header: Option<LayoutVersion>, last: Option<TxId>, whole: Option<TxId>, valid_bytes: u64,
    transactions: u64,
});
variants!(ScanError<E>: Read, Flags, Unsupported);
fields!(ScanError<E>::Flags { len_bytes: i32 });
variants!(SegmentError<E>: Read, Header, Damaged, OutOfOrder, OtherEnd);
fields!(SegmentError<E>::Damaged { offset: u64, behind: TxId });
fields!(SegmentError<E>::OutOfOrder { offset: u64, found: TxId, expected: TxId });
fields!(SegmentError<E>::OtherEnd { found: TxId, expected: TxId });
fields!(Tail { header: Option<LayoutVersion>, last: Option<TxId> });
signatures! {
    EditsError::Read(E) -> EditsError<E>;
    EditsError::Header(HeaderFault) -> EditsError<E>;
    EditsReader::new(TxId, u32, usize) -> EditsReader;
    EditsReader::next_txid(&EditsReader) -> TxId;
    EditsReader::is_full(&EditsReader) -> bool;
    EditsReader::into_log(EditsReader) -> (u32, Vec<u8>);
    HeaderFault::NotFramed(LayoutVersion) -> HeaderFault;
    Scan::tail(&Scan) -> Tail;
    Scan::whole_tail(&Scan) -> Tail;
    Scan::is_version_readable(&Scan) -> bool;
    ScanError::Read(E) -> ScanError<E>;
    ScanError::Unsupported(LayoutVersion) -> ScanError<E>;
    SegmentError::Read(E) -> SegmentError<E>;
    SegmentError::Header(HeaderFault) -> SegmentError<E>;
    count(&[u8]) -> Result<usize, MalformedRecords>;
    encode_header(LayoutVersion) -> [u8; 8];
    encode_op(u8, TxId, &[u8]) -> Vec<u8>;
    opcode_name(u8) -> Option<&'static str>;
    read_header(&[u8]) -> Header;
    split(&[u8]) -> Split<'_>;
}

fn edits_reader_read<S: ReadAt + ?Sized>(
    this: &mut EditsReader,
    source: &S,
    first: TxId,
    last: TxId,
    hint: Option<Position>,
) -> Result<Position, EditsError<S::Error>> {
    EditsReader::read(this, source, first, last, hint)
}

struct CustomReadAt;

impl ReadAt for CustomReadAt {
    type Error = std::io::Error;

    fn read_at(&self, _: &mut [u8], _: u64) -> Result<usize, Self::Error> {
        any()
    }
}

fn records_open<'a, S: ReadAt + ?Sized>(
    source: &'a S,
) -> Result<Result<Records<'a, S>, HeaderFault>, S::Error> {
    Records::open(source)
}

fn records_until_damage<'a, S: ReadAt + ?Sized>(this: Records<'a, S>) -> Records<'a, S> {
    Records::until_damage(this)
}

fn records_layout_version<'a, S: ReadAt + ?Sized>(this: &Records<'a, S>) -> LayoutVersion {
    Records::layout_version(this)
}

fn records_offset<'a, S: ReadAt + ?Sized>(this: &Records<'a, S>) -> u64 {
    Records::offset(this)
}

fn records_seek<'a, S: ReadAt + ?Sized>(this: &mut Records<'a, S>, offset: u64) {
    Records::seek(this, offset);
}

fn records_next_record<'a, S: ReadAt + ?Sized>(
    this: &mut Records<'a, S>,
) -> Result<Option<Record>, S::Error> {
    Records::next_record(this)
}

fn call_scan<S: ReadAt + ?Sized>(
    source: &S,
    limit: Option<TxId>,
) -> Result<Scan, ScanError<S::Error>> {
    scan(source, limit)
}

fn call_scan_from<S: ReadAt + ?Sized>(
    source: &S,
    checkpoint: Checkpoint,
) -> Result<Tail, ScanError<S::Error>> {
    scan_from(source, checkpoint)
}

fn call_verify<S: ReadAt + ?Sized>(
    source: &S,
    first: TxId,
    last: TxId,
) -> Result<Extent, SegmentError<S::Error>> {
    verify(source, first, last)
}
