//! What other crates of this workspace need beyond the public API. Unsupported: it may change in any
//! release.

use serde::{Deserialize, Serialize};

use crate::overview::{JournalReport, OngoingFailover};
use crate::tools::time::utc;

/// The method of `QJournalProtocol` that makes `journalnode` keep a copy of a journal before a restore
/// replaces it. Hadoop's JournalNode does not have it.
pub const KEEP_JOURNAL_METHOD: &str = "keepJournal";

/// The request of [`KEEP_JOURNAL_METHOD`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepJournalRequest {
    /// The journal to copy.
    pub journal: String,
    /// The journal's nameservice.
    pub nameservice: Option<String>,
    /// The start of the restore, which names the copy. A repeated request keeps the first copy.
    pub restore_ms: u64,
}

/// Formats milliseconds since 1970 for use in a name, as `20261224T091500Z`.
pub fn compact_utc(at_ms: u64) -> String {
    utc(at_ms).replace(['-', ':'], "").replace(' ', "T")
}

/// Returns the time at which `transitionToActive` was sent, if the failover has come that far.
pub fn transition_began_ms(failover: &OngoingFailover) -> Option<u64> {
    failover.transition_began_ms()
}

/// The transactions that every JournalNode of a journal should have, as of one poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedTxids {
    committed: Option<u64>,
    held_by_majority: Option<u64>,
}

impl ExpectedTxids {
    /// Reads the expectation from the first reports.
    pub fn of(reports: &[JournalReport]) -> Self {
        let committed = JournalReport::committed(reports);
        Self { committed, held_by_majority: JournalReport::held_by_majority(reports) }
    }

    /// Returns the transaction below which a node has to be polled again.
    pub fn highest(self) -> Option<u64> {
        self.committed.max(self.held_by_majority)
    }

    /// Returns the committed transaction to show after that second poll. It is the one that the nodes
    /// report, unless that would hide a node which has missed only the last batch.
    pub fn committed(self, reports: &[JournalReport]) -> Option<u64> {
        let hidden = self.committed.unwrap_or(0)..self.highest().unwrap_or(0);
        let mut last_txids = reports.iter().filter_map(|report| report.node.last_txid);
        if last_txids.any(|last| hidden.contains(&last)) { self.highest() } else { self.committed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reports(last_txids: [u64; 3]) -> [JournalReport; 3] {
        last_txids.map(|last| {
            let mut report =
                JournalReport { committed_txid: Some(last - 1), ..JournalReport::default() };
            report.node.last_txid = Some(last);
            report
        })
    }

    #[test]
    fn a_node_that_has_missed_only_the_last_batch_is_not_hidden() {
        let expected = ExpectedTxids::of(&reports([29, 28, 29]));
        assert_eq!(expected.highest(), Some(29));
        assert_eq!(expected.committed(&reports([29, 28, 29])), Some(29));
        assert_eq!(expected.committed(&reports([29, 29, 29])), Some(28));
        let in_flight = reports([29, 28, 28]);
        assert_eq!(ExpectedTxids::of(&in_flight).committed(&in_flight), Some(28));
    }
}
