//! The poller that populates the cluster model. Polling never modifies the cluster.
//!
//! A poller retains its connections and cached state between polls. `zkfc-rs` adds the state of
//! ZooKeeper to the poller's results.

mod confirmation;
mod controller;
mod facts;
mod namenode;
mod nameservice;
mod progress;
mod role_probe;
mod service_probe;
mod tailing;
mod transition;
mod unsynced_edits;
mod vitals;

use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::{Client, ClientOptions, Identity, Target};

pub use confirmation::confirmation_time;
pub use controller::ControllerPoller;
pub use namenode::NameNodeAddresses;
pub use nameservice::{NameservicePoller, judge_cluster};
pub use progress::with_progress;
pub use service_probe::ServiceProbe;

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
