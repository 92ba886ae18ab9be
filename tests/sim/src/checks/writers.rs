use bytes::Bytes;
use journalnode_log::types::{Epoch, TxId};

use crate::Violation;
use crate::history::Ledger;

const FENCING: &str = "a fenced writer never reaches a quorum";

const ONCE: &str = "each epoch has only one writer";

/// Checks that a request failed if it was sent after a newer writer had won its epoch: a majority
/// had already promised the newer epoch (`Journal.checkRequest`).
pub fn no_success_after_fencing(ledger: &Ledger, epoch: Epoch, asked_at: u64) -> Option<Violation> {
    let newer = ledger.opened.range(Epoch(epoch.0 + 1)..);
    let (by, _) = newer.into_iter().find(|(_, opened)| opened.at < asked_at)?;
    Some(Violation::new(FENCING, format!("epoch {epoch} succeeded after epoch {by} had won")))
}

/// Two majorities cannot have promised the same epoch to two writers (`Journal.newEpoch`).
pub fn epoch_is_won_once(ledger: &Ledger, epoch: Epoch) -> Option<Violation> {
    ledger.opened.get(&epoch).map(|_| Violation::new(ONCE, format!("epoch {epoch} was won twice")))
}

const RECOVERY: &str = "a new writer continues after the last acknowledged transaction";

/// A new writer must continue after every transaction that was acknowledged to older writers. A
/// majority of the nodes has each such transaction, and recovery also involves a majority
/// (`QuorumJournalManager.recoverUnclosedSegment`).
pub fn recovery_has_what_was_acknowledged(
    ledger: &Ledger,
    epoch: Epoch,
    next: TxId,
) -> Option<Violation> {
    let mut later = ledger.acknowledged.range(next..);
    let (txid, lost) = later.find(|(_, attempt)| attempt.epoch < epoch)?;
    Some(violation(epoch, next, *txid, lost.epoch))
}

/// Checks recovery against a late acknowledgement: if a newer writer won in the meantime, its
/// recovery must have found the transaction.
pub fn recovery_had_what_was_acknowledged(
    ledger: &Ledger,
    epoch: Epoch,
    txid: TxId,
) -> Option<Violation> {
    let mut newer = ledger.opened.range(Epoch(epoch.0 + 1)..);
    let (by, opened) = newer.find(|(_, opened)| opened.next <= txid)?;
    Some(violation(*by, opened.next, txid, epoch))
}

fn violation(epoch: Epoch, next: TxId, txid: TxId, acknowledged: Epoch) -> Violation {
    let detail = format!(
        "epoch {epoch} continues at txid {next}, but txid {txid} was acknowledged in \
         epoch {acknowledged}"
    );
    Violation::new(RECOVERY, detail)
}

const ONE_CONTENT: &str = "a committed transaction never changes";

/// Checks that a committed transaction was never seen as committed with different bytes.
pub fn one_content(ledger: &Ledger, txid: TxId, bytes: &Bytes) -> Option<Violation> {
    let acknowledged = ledger.acknowledged.get(&txid).map(|attempt| &attempt.bytes);
    let known = acknowledged.into_iter().chain(ledger.read.get(&txid));
    let differs = known.into_iter().any(|before| before != bytes);
    differs.then(|| {
        Violation::new(ONE_CONTENT, format!("txid {txid} was committed with different bytes"))
    })
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::TxId;

    use super::*;
    use crate::history::{Attempt, Opened};

    #[test]
    fn only_requests_sent_after_fencing_must_fail() {
        let mut ledger = Ledger::default();
        ledger.opened.insert(Epoch(2), Opened { at: 10, next: TxId(5) });
        assert_eq!(no_success_after_fencing(&ledger, Epoch(1), 9), None);
        assert!(no_success_after_fencing(&ledger, Epoch(1), 11).is_some());
        assert_eq!(no_success_after_fencing(&ledger, Epoch(2), 11), None);
        assert!(epoch_is_won_once(&ledger, Epoch(2)).is_some());
    }

    #[test]
    fn acknowledged_transaction_missed_by_recovery_is_detected() {
        let mut ledger = Ledger::default();
        let attempt = Attempt { epoch: Epoch(1), bytes: "x".into() };
        ledger.acknowledged.insert(TxId(7), attempt);
        assert!(recovery_has_what_was_acknowledged(&ledger, Epoch(2), TxId(7)).is_some());
        assert_eq!(recovery_has_what_was_acknowledged(&ledger, Epoch(2), TxId(8)), None);
        ledger.opened.insert(Epoch(3), Opened { at: 1, next: TxId(8) });
        assert_eq!(recovery_had_what_was_acknowledged(&ledger, Epoch(2), TxId(7)), None);
        assert!(recovery_had_what_was_acknowledged(&ledger, Epoch(2), TxId(8)).is_some());
        assert_eq!(recovery_had_what_was_acknowledged(&ledger, Epoch(3), TxId(8)), None);
    }

    #[test]
    fn changed_content_of_a_read_transaction_is_detected() {
        let mut ledger = Ledger::default();
        ledger.read.insert(TxId(1), "a".into());
        assert_eq!(one_content(&ledger, TxId(1), &"a".into()), None);
        assert!(one_content(&ledger, TxId(1), &"b".into()).is_some());
        assert_eq!(one_content(&ledger, TxId(2), &"b".into()), None);
    }
}
