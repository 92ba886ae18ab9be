//! Tests of the controller's network code against scripted servers, for behaviour that a real
//! NameNode cannot be made to show on demand.

// A panic in a helper function fails the test that called it.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod health;
mod http;
mod transitions;
mod zkfc;

use std::net::SocketAddr;
use std::time::Duration;

use failover::namenode::{CallOptions, NameNode};
use failover::types::NameNodeId;
use hadoop_ipc::client::Target;
use tokio::time::timeout;

/// Returns a client for nn1 at that address, without retries.
fn name_node(address: SocketAddr) -> NameNode {
    let options = CallOptions::new(Some("hdfs".to_owned())).without_retries();
    NameNode::new(NameNodeId::new("ns1", "nn1"), target(address), &options)
}

fn target(address: SocketAddr) -> Target {
    Target::new(address.ip().to_string(), address.port())
}

/// The timeout of each wait. Only a failing test reaches it.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns the output of the future. Panics if it takes too long.
async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(WAIT_TIMEOUT, future).await.expect("it hangs")
}
