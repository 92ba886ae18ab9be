//! Polls the JournalNodes of a journal, for a decision or for the monitoring. Polling never modifies
//! the cluster. A poller retains its connections and cached state between polls.

mod denial;
mod hadoop_daemon;
mod journal;
mod journal_node;

pub use denial::DenialCache;
pub use hadoop_daemon::HadoopDaemonCache;
pub use journal::{JournalPoller, PolledJournal};

use std::time::Duration;

use hadoop_ipc::client::Identity;

use crate::journal_client::Caller;
use crate::web::Credentials;

/// The kind of program that reads a poller's results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// Web pages and metrics. They poll continuously, and need short timeouts because the overview
    /// page waits only 5 s for its data.
    Page,
    /// A command-line tool. It uses longer timeouts, reads every detail, and makes the controllers
    /// run fencing tests.
    Tool,
    /// A decision about restarting a JournalNode. It needs exact transaction IDs within a fraction
    /// of a second, and reads them from the web server if the RPC server denies access.
    Restart,
}

impl Reader {
    /// Returns the timeout for one call.
    pub fn timeout(self) -> Duration {
        Duration::from_secs(match self {
            Self::Page | Self::Restart => 2,
            Self::Tool => 5,
        })
    }
}

/// The identities with which this process calls the servers of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterAccess {
    /// The identity for JournalNodes, and the kind of caller, which determines the protocol.
    pub to_journalnodes: (Caller, Identity),
    /// The identity for NameNodes and their controllers.
    pub to_namenodes: Identity,
    /// The credentials for web servers.
    pub credentials: Credentials,
}
