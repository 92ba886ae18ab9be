//! The clients for the other servers of a cluster, and the rules on which the daemons' decisions
//! about those servers rest. The monitoring in `hadoop_health` builds on this crate.
//!
//! Each protocol has one client: [`journal_client`] for JournalNodes, [`ha_service`] and
//! [`file_system`] for NameNodes, and [`web`] for HTTP. The callers choose the timeouts, the retries
//! and the credentials. [`poller`] reads the [`state`] of a journal's nodes, and [`restart`] decides
//! from that state whether a roll or a shutdown is safe.

pub mod configured;
pub mod edit_sync;
pub mod file_system;
pub mod ha_service;
pub mod journal_client;
pub mod namenode;
pub mod poll_error;
pub mod poller;
pub mod refusal;
pub mod restart;
pub mod snapshots;
pub mod state;
pub mod web;

use hadoop_ipc::call::class_name::RPC_NO_SUCH_METHOD;
use hadoop_ipc::client::ClientError;
use hadoop_process::logging::without_error_codes;

/// Describes an error in one human-readable line.
pub fn reason(error: &ClientError) -> String {
    match error {
        _ if error.is_ticket_late() => {
            "the request for a Kerberos ticket has timed out; check the KDC and reverse DNS"
                .to_owned()
        }
        ClientError::Remote(remote) => {
            let message = remote.exception.message.lines().next().unwrap_or_default();
            format!("{}: {message}", remote.exception.simple_name())
        }
        ClientError::Connect { source, .. } => {
            format!("cannot connect: {}", without_error_codes(&source.to_string()))
        }
        ClientError::Timeout { after, .. } => format!("no response within {after:?}"),
        other => other.to_string().lines().next().unwrap_or_default().to_owned(),
    }
}

/// Whether the server lacks the called method. Some methods exist only in this project's daemons or
/// in newer Hadoop releases.
pub fn is_unknown_method(error: &ClientError) -> bool {
    matches!(error, ClientError::Remote(remote) if remote.exception.class == RPC_NO_SUCH_METHOD)
}
