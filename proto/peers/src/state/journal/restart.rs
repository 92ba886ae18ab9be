//! The part of a JournalNode's report that safe restarts depend on.

use serde::{Deserialize, Serialize};

/// The shutdown phase of a JournalNode, as reported to its peers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ShutdownPhase {
    /// The process has received no signal to stop.
    #[default]
    Serving,
    /// The process has received a signal to stop. It will poll its peers again before it exits.
    Waiting,
    /// The process may exit at any moment.
    Leaving,
}

/// The restart section of a report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestartReport {
    /// Whether a segment is open and the writer's next batch is expected to succeed.
    pub accepts_edits: bool,
    /// The shutdown phase of the process.
    pub shutdown: ShutdownPhase,
    /// Whether the node may continue its segment after a restart, but still waits for its peers'
    /// confirmation or for the writer's new connection.
    pub is_resuming: bool,
    /// The time since the writer's last call of any kind, in milliseconds.
    pub writer_silent_ms: Option<u32>,
    /// The time since the writer opened its latest connection, in milliseconds.
    pub writer_connected_ms: Option<u32>,
    /// A random number by which a process recognizes its own report, even behind NAT.
    pub instance: Option<u32>,
}
