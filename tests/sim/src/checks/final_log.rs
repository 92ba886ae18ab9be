use std::collections::BTreeMap;

use bytes::Bytes;
use journalnode_log::types::TxId;

use crate::Violation;
use crate::history::Ledger;

const KEPT: &str = "every acknowledged transaction is in the log";

const WRITTEN: &str = "every transaction in the log was sent by a writer";

/// Every acknowledged transaction is in the final log with the acknowledged bytes, and the log has
/// only transactions that a writer tried to write.
pub fn acknowledged_is_kept(ledger: &Ledger, log: &BTreeMap<TxId, Bytes>) -> Option<Violation> {
    for (txid, attempt) in &ledger.acknowledged {
        match log.get(txid) {
            Some(bytes) if *bytes == attempt.bytes => {}
            Some(_) => {
                let detail = format!("txid {txid} of epoch {} has different bytes", attempt.epoch);
                return Some(Violation::new(KEPT, detail));
            }
            None => {
                let detail = format!("txid {txid} of epoch {} is missing", attempt.epoch);
                return Some(Violation::new(KEPT, detail));
            }
        }
    }
    let attempted = |txid: &TxId, bytes: &Bytes| {
        let attempts = ledger.attempts.get(txid);
        attempts.is_some_and(|all| all.iter().any(|attempt| attempt.bytes == *bytes))
    };
    let foreign = log.iter().find(|(txid, bytes)| !attempted(txid, bytes));
    foreign.map(|(txid, _)| {
        Violation::new(WRITTEN, format!("no writer sent txid {txid} with these bytes"))
    })
}

const PROPERTY: &str = "every transaction that a reader sees is in the final log";

/// Every transaction that a standby read as committed is in the final log with the same bytes: it
/// was applied and cannot be undone (HDFS-17710).
pub fn reader_saw_the_log(ledger: &Ledger, log: &BTreeMap<TxId, Bytes>) -> Option<Violation> {
    let (txid, _) = ledger.read.iter().find(|(txid, bytes)| log.get(txid) != Some(bytes))?;
    Some(Violation::new(PROPERTY, format!("txid {txid} was read, but is missing or different")))
}

const SAME: &str = "all replicas are identical";

const WHOLE: &str = "the log has no gap";

/// Checks that, after healing, all replicas have byte-identical finalized segments that cover the
/// log from its first transaction. Returns that log. `replicas` holds each node's finalized
/// segments, keyed by first transaction and split into transactions.
pub fn replicas_agree(
    replicas: &[BTreeMap<TxId, Vec<(TxId, Bytes)>>],
) -> Result<BTreeMap<TxId, Bytes>, Violation> {
    let Some((one, others)) = replicas.split_first() else { return Ok(BTreeMap::new()) };
    for (number, other) in others.iter().enumerate() {
        let segments = one.keys().chain(other.keys());
        if let Some(first) = segments.into_iter().find(|first| one.get(first) != other.get(first)) {
            let detail = format!("nodes 1 and {} differ in segment {first}", number + 2);
            return Err(Violation::new(SAME, detail));
        }
    }
    let mut expected = TxId(1);
    for (txid, _) in one.values().flatten() {
        if *txid != expected {
            return Err(Violation::new(WHOLE, format!("expected txid {expected}, found {txid}")));
        }
        expected = expected.next();
    }
    Ok(one.values().flatten().cloned().collect())
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::Epoch;

    use super::*;
    use crate::history::Attempt;

    fn log(bytes: &'static str) -> BTreeMap<TxId, Bytes> {
        BTreeMap::from([(TxId(1), bytes.into())])
    }

    #[test]
    fn missing_changed_and_invented_transactions_are_detected() {
        let mut ledger = Ledger::default();
        let attempt = Attempt { epoch: Epoch(1), bytes: "a".into() };
        ledger.attempts.insert(TxId(1), vec![attempt.clone()]);
        assert_eq!(acknowledged_is_kept(&ledger, &log("a")), None);
        assert!(acknowledged_is_kept(&ledger, &log("b")).is_some());
        ledger.acknowledged.insert(TxId(1), attempt);
        assert!(acknowledged_is_kept(&ledger, &BTreeMap::new()).is_some());
        assert!(acknowledged_is_kept(&ledger, &log("b")).is_some());
    }

    #[test]
    fn lost_transaction_that_a_standby_read_is_detected() {
        let mut ledger = Ledger::default();
        ledger.read.insert(TxId(1), "a".into());
        let log = BTreeMap::from([(TxId(1), Bytes::from("a"))]);
        assert_eq!(reader_saw_the_log(&ledger, &log), None);
        assert!(reader_saw_the_log(&ledger, &BTreeMap::new()).is_some());
    }

    fn replica(segments: &[(i64, &[(i64, &'static str)])]) -> BTreeMap<TxId, Vec<(TxId, Bytes)>> {
        let op = |(txid, bytes): &(i64, &'static str)| (TxId(*txid), Bytes::from(*bytes));
        let segment = |(first, ops): &(i64, &[(i64, &'static str)])| {
            (TxId(*first), ops.iter().map(op).collect())
        };
        segments.iter().map(segment).collect()
    }

    #[test]
    fn a_byte_or_a_segment_that_differs_is_found() {
        let one = replica(&[(1, &[(1, "a"), (2, "b")]), (3, &[(3, "c")])]);
        assert_eq!(replicas_agree(&[one.clone(), one.clone()]).unwrap().len(), 3);
        let other = replica(&[(1, &[(1, "a"), (2, "x")]), (3, &[(3, "c")])]);
        assert!(replicas_agree(&[one.clone(), other]).is_err());
        let shorter = replica(&[(1, &[(1, "a"), (2, "b")])]);
        assert!(replicas_agree(&[one, shorter]).is_err());
    }

    #[test]
    fn a_gap_is_found() {
        let gap = replica(&[(1, &[(1, "a")]), (3, &[(3, "c")])]);
        assert!(replicas_agree(&[gap.clone(), gap]).is_err());
    }
}
