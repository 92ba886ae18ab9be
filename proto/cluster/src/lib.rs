//! Clients that read the state of a cluster: its JournalNodes and the web pages of all
//! daemons, Java's and ours. The public clients change nothing.

mod compat;
mod file_system;
#[doc(hidden)]
pub mod internal;
pub mod journal;
pub mod namenode;
mod poll;
mod poll_error;
pub mod web;

use std::time::Duration;

use hadoop_common::overview::without_code;
use hadoop_ipc::call::class_name::RPC_NO_SUCH_METHOD;
use hadoop_ipc::client::ClientError;

/// The time for which Java's daemons are not asked again for what only ours have: they log each call
/// that they do not know.
pub const JAVA_LASTS: Duration = Duration::from_secs(600);

/// Returns what went wrong, in one line for a person.
pub fn reason(error: &ClientError) -> String {
    match error {
        ClientError::Remote(remote) => {
            let message = remote.exception.message.lines().next().unwrap_or_default();
            format!("{}: {message}", remote.exception.simple_name())
        }
        ClientError::Connect { source, .. } => {
            format!("cannot connect: {}", without_code(&source.to_string()))
        }
        ClientError::Timeout { after, .. } => format!("no answer within {after:?}"),
        other => other.to_string().lines().next().unwrap_or_default().to_owned(),
    }
}

/// Whether a server does not know a method that only our daemons or later releases have.
pub fn is_unknown_method(error: &ClientError) -> bool {
    matches!(error, ClientError::Remote(remote) if remote.exception.class == RPC_NO_SUCH_METHOD)
}
