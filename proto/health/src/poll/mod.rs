//! The poller that populates the cluster model. Polling never modifies the cluster.
//!
//! A poller retains its connections and cached state between polls. `zkfc-rs` adds the state of
//! ZooKeeper to the poller's results.

mod confirmation;
mod controller;
mod denial;
mod facts;
mod hadoop_daemon;
mod journal;
mod journal_node;
mod namenode;
mod nameservice;
mod progress;
mod role_probe;
mod service_probe;
mod tailing;
mod unsynced_edits;

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::{Client, ClientOptions, Identity, Target};

use crate::journal_client::Caller;
use crate::web::Credentials;

pub use confirmation::confirmation_time;
pub use controller::ControllerPoller;
pub use denial::DenialCache;
pub use hadoop_daemon::HadoopDaemonCache;
pub use journal::{JournalPoller, PolledJournal};
pub use namenode::NameNodeAddresses;
pub use nameservice::{NameservicePoller, judge_cluster};
pub use progress::with_progress;
pub use service_probe::ServiceProbe;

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

fn rpc_client(
    protocol: &str,
    address: &HostPort,
    identity: &Identity,
    timeout: Duration,
) -> Client {
    let options = ClientOptions {
        connect_timeout: timeout,
        call_timeout: timeout,
        ..ClientOptions::new(protocol, 1, identity.clone())
    };
    Client::new(Target::new(address.host.clone(), address.port), options)
}
