use std::time::UNIX_EPOCH;

use failover::types::ActiveNode;
use failover::zookeeper::ledger::History;
use journalnode_log::editlog::{HEADER_BYTES, Record, Records, Scan, ScanError, scan, verify};
use journalnode_log::storage::content::{
    decode_paxos_record, decode_version, encode_paxos_record, encode_version,
};
use journalnode_log::types::TxId;

/// Compares the readers of a file of `current/` with one another. `tests/compat/readers/scanner.rs`
/// compares them with Java's scanner.
pub(super) fn check_edits(file: &[u8]) {
    match scan(file, None) {
        Ok(found) => check_found(file, found),
        Err(ScanError::Read(never)) => match never {},
        Err(ScanError::Flags { .. } | ScanError::Unsupported(_)) => {
            assert!(matches!(Records::open(file), Ok(Err(_))), "a listing without a scan");
        }
    }
}

fn check_found(file: &[u8], found: Scan) {
    assert!(found.valid_bytes <= file.len() as u64);
    assert_eq!(found.last.is_some(), found.transactions > 0);
    let records = listed(file);
    check_listed(file, &records);
    check_highest(&records, found);
    check_limits(file, found);
    check_verified(file, &records, found);
}

/// Returns no records for an invalid header.
fn listed(file: &[u8]) -> Vec<Record> {
    let Ok(Ok(mut records)) = Records::open(file) else { return Vec::new() };
    std::iter::from_fn(|| records.next_record().unwrap_or_else(|never| match never {})).collect()
}

/// Records lie in order, inside of the file.
fn check_listed(file: &[u8], records: &[Record]) {
    let mut at = 0;
    for record in records {
        let (offset, end) = match *record {
            Record::Op { offset, len_bytes, .. } | Record::Padding { offset, len_bytes, .. } => {
                (offset, offset + len_bytes)
            }
            Record::Damage { offset, resumes_at, .. } => (offset, resumes_at.unwrap_or(offset)),
        };
        assert!(at <= offset && offset <= end && end <= file.len() as u64, "{record:?} at {at}");
        at = end;
    }
}

/// As in Java, the scan ends at a transaction without a number; the list continues.
fn check_highest(records: &[Record], found: Scan) {
    let txids = || records.iter().filter_map(txid);
    if txids().all(|txid| TxId::from_java(txid).is_some()) {
        assert_eq!(found.last, txids().max().map(TxId));
        assert_eq!(found.transactions, txids().count() as u64);
    }
}

fn txid(record: &Record) -> Option<i64> {
    match record {
        Record::Op { txid, .. } => Some(*txid),
        Record::Damage { .. } | Record::Padding { .. } => None,
    }
}

/// Checks that a limit stops a scan early, and never makes it find more.
fn check_limits(file: &[u8], found: Scan) {
    let Some(last) = found.last else { return };
    for limit in [TxId(last.0.saturating_sub(1)), last] {
        let limited = scan(file, Some(limit)).unwrap_or_else(|error| panic!("{error:?}"));
        assert!(limited.last <= found.last && limited.transactions <= found.transactions);
        assert!(limited.last >= Some(limit), "{limited:?} below {limit}");
    }
}

/// Checks that a file accepted as a finalized segment is not corrupt and matches the scan.
fn check_verified(file: &[u8], records: &[Record], found: Scan) {
    let (Some(first), Some(last)) = (records.iter().find_map(txid), found.last) else { return };
    let Ok(extent) = verify(file, TxId(first), last) else { return };
    assert!(!records.iter().any(|record| matches!(record, Record::Damage { .. })));
    assert_eq!(last.0.wrapping_sub(first) as u64 + 1, found.transactions);
    assert_eq!(extent.content_bytes, found.valid_bytes);
    assert!(extent.content_bytes >= HEADER_BYTES as u64);
}

/// Checks that a record is the same after it is written and read again.
pub(super) fn check_paxos(data: &[u8]) {
    if let Ok(record) = decode_paxos_record(data) {
        assert_eq!(decode_paxos_record(&encode_paxos_record(&record)), Ok(record));
    }
}

/// Checks that a `VERSION` is the same after it is written and read again.
pub(super) fn check_version(data: &[u8]) {
    match decode_version(data) {
        Ok(info) => {
            let again = decode_version(&encode_version(&info, UNIX_EPOCH));
            assert_eq!(again.ok(), Some(info));
        }
        Err(error) => assert!(error.java_class().contains('.'), "{error}"),
    }
}

/// Checks the readers of lock and breadcrumb, and of the history beside them.
pub(super) fn check_znode(data: &[u8]) {
    match ActiveNode::decode(data) {
        Ok(node) => assert_eq!(ActiveNode::decode(&node.encode()), Ok(node)),
        Err(bad) => assert_eq!(bad.bytes, data),
    }
    let history = History::read(data);
    let again = History::read(history.text().as_bytes());
    assert_eq!(again, history);
    assert!(history.latest_first().len() <= history.text().lines().count());
}
