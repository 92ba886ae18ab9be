//! The verdict on one JournalNode after a comparison of all nodes.

use serde::{Deserialize, Serialize};

/// Whether a JournalNode that has responded is in sync with the writer and the other nodes. A node
/// that has not responded has the error of its poll instead. `Display` gives the one term that all
/// texts for people use for the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "kebab-case")]
pub enum SyncState {
    /// The node has every committed transaction, and nothing indicates that the writer has excluded
    /// it.
    #[display("in sync")]
    InSync,
    /// The node lacks committed transactions, but the writer may still be sending to it.
    #[display("lagging")]
    Lagging,
    /// The writer has excluded the node, and sends it no edits until the next segment starts.
    #[display("excluded")]
    Excluded,
    /// The node has missed nothing during a restart, but its peers have not confirmed that yet, or
    /// the writer's next call may still go to the previous process and fail.
    #[display("resuming")]
    Resuming,
    /// The node's disk has failed or is full, or its journal belongs to another namespace.
    #[display("out of service")]
    OutOfService,
    /// The node does not have the journal.
    #[display("not formatted")]
    NotFormatted,
}
