use journalnode_log::types::{Epoch, TxId};

use crate::Violation;

const PROMISED: &str = "a node's promised epoch never decreases";

const WRITER: &str = "a node's writer epoch never decreases";

const ORDER: &str = "a node's writer epoch never exceeds its promised epoch";

/// The epochs that one node reported, across all its restarts.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeEpochs {
    promised: Epoch,
    writer: Epoch,
}

impl NodeEpochs {
    /// Compares with the current values (`Journal.lastPromisedEpoch`, `lastWriterEpoch`).
    pub fn observe(&mut self, promised: Epoch, writer: Epoch) -> Option<Violation> {
        let before = std::mem::replace(self, Self { promised, writer });
        if promised < before.promised {
            return Some(fell(PROMISED, before.promised, promised));
        }
        if writer < before.writer {
            return Some(fell(WRITER, before.writer, writer));
        }
        let detail = || format!("writer epoch {writer}, promised epoch {promised}");
        (writer > promised).then(|| Violation::new(ORDER, detail()))
    }
}

fn fell(property: &'static str, from: Epoch, to: Epoch) -> Violation {
    Violation::new(property, format!("from {from} to {to}"))
}

const GROWS: &str = "a node's committed txid never decreases";

const KNOWN: &str = "a node reports only committed transactions as committed";

/// The last transaction that one process reported as committed. As in Hadoop, the `committed-txid`
/// file is not synced, so the next process may report a lower value.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommittedTxIds {
    last: Option<TxId>,
}

impl CommittedTxIds {
    /// Compares with the current value. `known` is the highest committed txid that any client
    /// knows.
    pub fn observe(&mut self, reported: Option<TxId>, known: Option<TxId>) -> Option<Violation> {
        let before = std::mem::replace(&mut self.last, reported);
        if reported < before {
            return Some(Violation::new(GROWS, format!("from {before:?} to {reported:?}")));
        }
        let detail = || format!("the node reports {reported:?}, but the clients know {known:?}");
        (reported > known).then(|| Violation::new(KNOWN, detail()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epochs_may_grow_and_not_fall() {
        let mut epochs = NodeEpochs::default();
        assert_eq!(epochs.observe(Epoch(3), Epoch(2)), None);
        assert!(epochs.observe(Epoch(2), Epoch(2)).is_some());
        assert!(epochs.observe(Epoch(2), Epoch(1)).is_some());
        assert!(epochs.observe(Epoch(2), Epoch(3)).is_some());
    }

    #[test]
    fn committed_txid_may_neither_decrease_nor_run_ahead() {
        let mut node = CommittedTxIds::default();
        assert_eq!(node.observe(None, None), None);
        assert_eq!(node.observe(Some(TxId(3)), Some(TxId(3))), None);
        assert!(node.observe(Some(TxId(2)), Some(TxId(3))).is_some());
        assert!(node.observe(Some(TxId(4)), Some(TxId(3))).is_some());
    }
}
