//! Classifies failed calls for the cluster model.

use std::io::{self, ErrorKind};

use hadoop_common::internal::cluster::{PollError, PollErrorKind};
use hadoop_ipc::call::class_name::{ACCESS_CONTROL, AUTHORIZATION, RPC_NO_SUCH_PROTOCOL};
use hadoop_ipc::client::ClientError;

use crate::reason;

/// Whether a server has refused the caller, by a permission check or by service-level
/// authorization.
pub fn is_access_denied(error: &ClientError) -> bool {
    let ClientError::Remote(remote) = error else { return false };
    [ACCESS_CONTROL, AUTHORIZATION].contains(&&*remote.exception.class)
}

/// Classifies a failed RPC.
pub(crate) fn of_call(error: &ClientError) -> PollError {
    let kind = match error {
        ClientError::Remote(remote) => {
            let (class, message) = (&*remote.exception.class, &remote.exception.message);
            // With service-level authorization, a server refuses an unknown protocol at once.
            let is_unknown_protocol = message.starts_with("Unknown protocol")
                || message.starts_with("Protocol ") && message.contains(" is not known");
            match is_access_denied(error) {
                _ if class == RPC_NO_SUCH_PROTOCOL || is_unknown_protocol => {
                    PollErrorKind::UnknownProtocol
                }
                true if message.contains("authentication is not enabled") => {
                    PollErrorKind::NotLoggedIn
                }
                true => PollErrorKind::Denied,
                false => PollErrorKind::Failed,
            }
        }
        ClientError::Connect { source, .. } => kind_of_connect(source),
        ClientError::Timeout { .. } => PollErrorKind::Silent,
        ClientError::Kerberos(_) => PollErrorKind::NotLoggedIn,
        _ => PollErrorKind::Failed,
    };
    PollError::new(kind, reason(error))
}

/// Classifies a failed attempt to connect.
pub(crate) fn kind_of_connect(error: &io::Error) -> PollErrorKind {
    match error.kind() {
        ErrorKind::ConnectionRefused => PollErrorKind::Refused,
        ErrorKind::NotFound => PollErrorKind::Failed,
        _ => PollErrorKind::Silent,
    }
}

/// Classifies a failed request for a web page.
pub(crate) fn of_page(server: &str, error: &io::Error) -> PollError {
    let is_denied = error.kind() == ErrorKind::PermissionDenied;
    let kind = if is_denied { PollErrorKind::Denied } else { PollErrorKind::Failed };
    PollError::new(kind, format!("{server}: {error}"))
}
