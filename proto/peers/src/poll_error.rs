//! Classifies failed calls for the cluster model.

use std::io::{self, ErrorKind};

use hadoop_ipc::call::class_name::{ACCESS_CONTROL, AUTHORIZATION, RPC_NO_SUCH_PROTOCOL};
use hadoop_ipc::client::{ClientError, HowClosed};

use crate::reason;
use crate::refusal::is_busy;
use crate::state::{PollError, PollErrorKind};

/// Whether a server has refused the caller, by a permission check or by service-level
/// authorization.
pub fn is_access_denied(error: &ClientError) -> bool {
    let ClientError::Remote(remote) = error else { return false };
    [ACCESS_CONTROL, AUTHORIZATION].contains(&&*remote.exception.class)
}

/// Classifies a failed RPC.
pub fn of_call(error: &ClientError) -> PollError {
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
                false if is_busy(error) => PollErrorKind::Busy,
                false => PollErrorKind::Failed,
            }
        }
        _ if error.is_ticket_late() => PollErrorKind::LateTicket,
        ClientError::Connect { source, .. } => kind_of_connect(source),
        ClientError::Timeout { .. } => PollErrorKind::Silent,
        // The first call that times out closes the connection, which fails the other calls on it.
        ClientError::Closed(closed) if closed.how == HowClosed::Here => PollErrorKind::Silent,
        ClientError::Closed(_) => PollErrorKind::Disconnected,
        ClientError::Kerberos(_) => PollErrorKind::NoTicket,
        _ => PollErrorKind::Failed,
    };
    PollError::new(kind, reason(error))
}

/// Classifies a failed attempt to connect.
pub fn kind_of_connect(error: &io::Error) -> PollErrorKind {
    match error.kind() {
        ErrorKind::ConnectionRefused => PollErrorKind::Refused,
        ErrorKind::NotFound => PollErrorKind::Unresolved,
        // The server has accepted the connection, so its host is up, but a handshake has failed.
        ErrorKind::InvalidData
        | ErrorKind::UnexpectedEof
        | ErrorKind::ConnectionReset
        | ErrorKind::BrokenPipe => PollErrorKind::Disconnected,
        _ => PollErrorKind::Silent,
    }
}

/// Classifies a failed request for a web page.
pub(crate) fn of_page(server: &str, error: &io::Error) -> PollError {
    let is_denied = error.kind() == ErrorKind::PermissionDenied;
    let kind = if is_denied { PollErrorKind::Denied } else { PollErrorKind::Failed };
    PollError::new(kind, format!("{server}: {error}"))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hadoop_ipc::client::{Client, ClientOptions, Identity, Target};
    use hadoop_proto::JsonProto;

    use super::*;

    #[test]
    fn a_server_that_breaks_off_a_handshake_is_not_silent() {
        use ErrorKind::*;
        let kind = |kind: ErrorKind| kind_of_connect(&kind.into());
        for broken in [InvalidData, UnexpectedEof, ConnectionReset, BrokenPipe] {
            assert_eq!(kind(broken), PollErrorKind::Disconnected, "{broken:?}");
        }
        for silent in [TimedOut, HostUnreachable, NetworkUnreachable] {
            assert_eq!(kind(silent), PollErrorKind::Silent, "{silent:?}");
        }
    }

    #[tokio::test]
    async fn every_call_to_a_suspended_server_counts_as_unanswered() {
        // The kernel accepts the connection, but nothing reads from it.
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let target = Target::new("127.0.0.1", listener.local_addr().unwrap().port());
        let client = Client::new(target, ClientOptions::new("p", 1, Identity::Claimed(None)));
        client.connect().await.unwrap();
        let kind = async |timeout| {
            let reply: Result<JsonProto, _> =
                client.call_within(timeout, "m", &JsonProto::default()).await;
            of_call(&reply.unwrap_err()).kind
        };
        let kinds = tokio::join!(kind(Duration::from_secs(60)), kind(Duration::from_millis(100)));
        assert_eq!(kinds, (PollErrorKind::Silent, PollErrorKind::Silent));
    }
}
