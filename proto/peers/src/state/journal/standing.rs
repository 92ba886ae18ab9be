//! What one JournalNode observes of its writer, without asking any other node.

use serde::{Deserialize, Serialize};

/// The state of a journal relative to the NameNode that writes to it, as observed by one node.
/// `Display` gives the words for people, and [`Self::label`] gives the name for programs.
///
/// An idle NameNode sends no requests. If it has excluded a node, the node finds out only at the
/// next flush, when it receives a heartbeat. A short gap between requests is therefore normal.
/// However, a running standby makes the writer start a new segment on all nodes every
/// `dfs.ha.log-roll.period`. A node that receives no request for longer than that period is
/// excluded or unreachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
pub enum Standing {
    /// The node has an in-progress segment, and has recently received a request from its writer.
    #[display("in sync")]
    #[serde(rename = "in-step")]
    InSync,
    /// The node has no writer: there has never been one, the last writer finalized its segment
    /// without starting another, or no writer has sent a request for a long time.
    #[display("idle")]
    #[serde(rename = "idle")]
    Idle,
    /// A writer may be writing without the node: no segment has been started on the node since the
    /// node started or since a new writer appeared.
    #[display("waiting for the writer")]
    #[serde(rename = "awaiting-writer")]
    AwaitingWriter,
    /// The node has evidence that the writer has excluded it.
    #[display("excluded")]
    #[serde(rename = "out-of-step")]
    Excluded,
}

impl Standing {
    /// Every standing.
    pub const ALL: [Self; 4] = [Self::InSync, Self::Idle, Self::AwaitingWriter, Self::Excluded];

    /// Returns the stable name that the metrics share with the JSON outputs.
    pub fn label(self) -> &'static str {
        match self {
            Self::InSync => "in-step",
            Self::Idle => "idle",
            Self::AwaitingWriter => "awaiting-writer",
            Self::Excluded => "out-of-step",
        }
    }

    /// Whether the node is neither excluded nor waiting for a writer.
    pub fn is_ready(self) -> bool {
        matches!(self, Self::InSync | Self::Idle)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_and_json_use_the_documented_names() {
        let documented = ["in-step", "idle", "awaiting-writer", "out-of-step"];
        assert_eq!(Standing::ALL.map(Standing::label), documented);
        assert_eq!(serde_json::json!(Standing::ALL), serde_json::json!(documented));
    }
}
