use std::fmt;

use hadoop_process::tools::time::utc;
use journalnode_log::types::TxId;

/// A part of the requested range that the source does not provide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gap {
    /// The source lacks these transactions, but has later ones.
    Missing(TxId, TxId),
    /// A segment is unreadable from this transaction on, for the given reason.
    Damaged(TxId, String),
    /// These transactions may be committed, but could not be read from a majority of the nodes.
    Unconfirmed(TxId, TxId),
    /// The range begins before the oldest transaction. The second value is the first timestamp.
    StartsLater(TxId, Option<u64>),
    /// The range extends beyond the last transaction. The second value is the time up to which the
    /// source is complete.
    EndsEarlier(TxId, Option<u64>),
    /// The archive has another history for a part of the range, under this timeline number.
    OtherTimeline(u64),
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time =
            |at_ms: &Option<u64>| at_ms.map_or(String::new(), |at| format!(" ({})", utc(at)));
        match self {
            Self::Missing(first, last) => {
                write!(f, "transactions {first} to {last} have been purged or are missing")
            }
            Self::Damaged(first, why) => {
                write!(f, "cannot read transaction {first} and the rest of its segment: {why}")
            }
            Self::Unconfirmed(first, last) => write!(
                f,
                "cannot read transactions {first} to {last} from a majority of the JournalNodes, \
                 although they may be committed; check the nodes with `journalnode status`"
            ),
            Self::StartsLater(first, at_ms) => write!(
                f,
                "the edits begin with transaction {first}{}, so the earlier part of the range is \
                 not available",
                time(at_ms)
            ),
            Self::EndsEarlier(last, at_ms) => write!(
                f,
                "the edits end with transaction {last}{}, so the later part of the range is not \
                 available",
                at_ms.map_or(String::new(), |at| format!(" as of {}", utc(at)))
            ),
            Self::OtherTimeline(number) => write!(
                f,
                "the edits from before a restore, an upgrade or a rollback were not searched; \
                 search them with --timeline {number}"
            ),
        }
    }
}
