use std::io::{self, ErrorKind};

use hadoop_ipc::call::class_name;
use hadoop_ipc::client::{ClientError, HowClosed, RemoteException, SaslTimedOut, Target};
use hadoop_ipc::net::ConnectFailure;
use hadoop_process::logging::without_error_codes;
use thiserror::Error;

/// A failed call to a NameNode or to another controller.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{target}: {message}")]
pub struct Fault {
    /// The server that was called.
    pub target: String,
    /// The kind of the failure.
    pub kind: FaultKind,
    /// A one-line message: a Java exception's class and the first line of its message, or the
    /// operating system's error.
    pub message: String,
}

/// The kind of a failure. Errors returned by the server come first, then transport errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
pub enum FaultKind {
    /// The NameNode reports that it is unhealthy (`HealthCheckFailedException`).
    #[display("unhealthy")]
    HealthCheckFailed,
    /// The server could not perform the request (`ServiceFailedException`).
    #[display("operation failed")]
    ServiceFailed,
    /// The server rejects the call for this user or in its current state (`AccessControlException`,
    /// `AuthorizationException`).
    #[display("access denied")]
    AccessDenied,
    /// The server is still starting, or its call queue is full (`RetriableException`).
    #[display("not started yet")]
    NotStartedYet,
    /// The NameNode rejects the call because it is standby (`StandbyException`).
    #[display("standby")]
    Standby,
    /// The server returned some other exception.
    #[display("exception")]
    Remote,
    /// No process listens at the address.
    #[display("connection refused")]
    Refused,
    /// The connection attempt timed out.
    #[display("connect timed out")]
    ConnectTimedOut,
    /// The host name does not resolve.
    #[display("host name does not resolve")]
    Unresolved,
    /// There is no route to the address.
    #[display("unreachable")]
    Unreachable,
    /// The server accepted the connection, and perhaps the call, but did not respond in time.
    #[display("timed out")]
    TimedOut,
    /// The connection broke during the call.
    #[display("connection broken")]
    Broken(HowClosed),
    /// The response is invalid.
    #[display("malformed response")]
    Malformed,
}

impl Fault {
    pub(crate) fn new(target: &Target, error: ClientError) -> Self {
        let (kind, message) = match error {
            ClientError::Remote(remote) => (of_class(&remote.exception.class), first_line(&remote)),
            ClientError::Connect { source, .. } => {
                // The kernel of a hung server accepts connections, so only SASL times out.
                let is_hung = source.get_ref().is_some_and(|cause| cause.is::<SaslTimedOut>());
                let kind = if is_hung { FaultKind::TimedOut } else { of_connect(source.kind()) };
                (kind, format!("cannot connect: {}", connect_cause(&source)))
            }
            ClientError::Authentication(_) | ClientError::Kerberos(_) => {
                (FaultKind::AccessDenied, error.to_string())
            }
            ClientError::Timeout { after, .. } => {
                (FaultKind::TimedOut, format!("no response within {after:?}"))
            }
            ClientError::Closed(closed) => {
                let cause = without_error_codes(&closed.to_string());
                (FaultKind::Broken(closed.how), format!("the connection was lost: {cause}"))
            }
            ClientError::Frame(_) | ClientError::Malformed(_) => {
                (FaultKind::Malformed, error.to_string())
            }
        };
        Self { target: target.to_string(), kind, message }
    }

    /// Whether the server sent nothing at all. This includes `Unreachable`, which a dead host
    /// causes once its neighbours' ARP entries have expired.
    pub(crate) fn is_silence(&self) -> bool {
        use FaultKind::{ConnectTimedOut, TimedOut, Unreachable};
        matches!(self.kind, TimedOut | ConnectTimedOut | Unreachable)
    }

    /// Whether the connection attempt is retried after this fault, as in Hadoop.
    pub(super) fn is_worth_another_connect(&self) -> bool {
        matches!(self.kind, FaultKind::Refused | FaultKind::Unreachable)
    }
}

fn of_class(class: &str) -> FaultKind {
    match class {
        class_name::HEALTH_CHECK_FAILED => FaultKind::HealthCheckFailed,
        class_name::SERVICE_FAILED => FaultKind::ServiceFailed,
        class_name::ACCESS_CONTROL | class_name::AUTHORIZATION => FaultKind::AccessDenied,
        class_name::RETRIABLE => FaultKind::NotStartedYet,
        class_name::STANDBY => FaultKind::Standby,
        _ => FaultKind::Remote,
    }
}

fn of_connect(kind: ErrorKind) -> FaultKind {
    match kind {
        ErrorKind::ConnectionRefused => FaultKind::Refused,
        ErrorKind::TimedOut => FaultKind::ConnectTimedOut,
        ErrorKind::NotFound => FaultKind::Unresolved,
        _ => FaultKind::Unreachable,
    }
}

/// Returns the cause of a connection failure, without its remedy. Advice to start the server is
/// misleading during a failover, where the old NameNode is expected to be down. The advice for a
/// DNS failure is kept.
fn connect_cause(error: &io::Error) -> String {
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(ConnectFailure { cause, .. }) => without_error_codes(cause),
        None => without_error_codes(&error.to_string()),
    }
}

/// Returns the first line of a Java exception's message. The rest is a stack trace, or advice for
/// Java programmers.
fn first_line(remote: &RemoteException) -> String {
    let exception = &remote.exception;
    let line = exception.message.lines().next().unwrap_or_default();
    format!("{}: {line}", exception.simple_name())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use hadoop_ipc::call::RpcException;
    use hadoop_ipc::client::Closed;

    use super::*;

    fn fault(error: ClientError) -> Fault {
        Fault::new(&Target::new("nn1", 8020), error)
    }

    fn thrown(class: &'static str, message: &str) -> Fault {
        let exception = RpcException::new(class, message);
        fault(ClientError::Remote(RemoteException { exception, code: None, fatal: false }))
    }

    #[test]
    fn fc_083_java_exception_classes_are_distinguished() {
        let cases = [
            (class_name::HEALTH_CHECK_FAILED, FaultKind::HealthCheckFailed),
            (class_name::SERVICE_FAILED, FaultKind::ServiceFailed),
            (class_name::ACCESS_CONTROL, FaultKind::AccessDenied),
            (class_name::AUTHORIZATION, FaultKind::AccessDenied),
            (class_name::RETRIABLE, FaultKind::NotStartedYet),
            (class_name::STANDBY, FaultKind::Standby),
            (class_name::IO, FaultKind::Remote),
        ];
        for (class, kind) in cases {
            assert_eq!(thrown(class, "").kind, kind, "{class}");
        }
    }

    #[test]
    fn the_message_is_the_class_and_one_line() {
        let fault = thrown(class_name::SERVICE_FAILED, "no quorum\nmore\n\tat x.Y");
        assert_eq!(fault.to_string(), "nn1:8020: ServiceFailedException: no quorum");
    }

    #[test]
    fn a_refused_connect_is_reported_without_error_codes_or_advice() {
        let cause = "nn1 at ::1: refused (os error 111), at 10.0.0.1: refused (os error 111)";
        let failure = ConnectFailure { cause: cause.to_owned(), remedy: "start the server" };
        let source = Arc::new(io::Error::new(ErrorKind::ConnectionRefused, failure));
        let refused = fault(ClientError::Connect { target: Target::new("nn1", 8020), source });
        assert_eq!(refused.message, "cannot connect: nn1 at ::1: refused, at 10.0.0.1: refused");
    }

    #[test]
    fn a_sasl_timeout_indicates_a_hung_server() {
        let source = Arc::new(SaslTimedOut { awaits_ticket: false }.into());
        let hung = fault(ClientError::Connect { target: Target::new("nn1", 8020), source });
        assert_eq!(hung.kind, FaultKind::TimedOut);
        assert_eq!(hung.message, "cannot connect: authentication timed out");
    }

    #[test]
    fn transport_errors_are_distinguished() {
        let connect = |kind: ErrorKind| {
            let source = Arc::new(io::Error::from(kind));
            fault(ClientError::Connect { target: Target::new("nn1", 8020), source })
        };
        let cases = [
            (ErrorKind::ConnectionRefused, FaultKind::Refused),
            (ErrorKind::TimedOut, FaultKind::ConnectTimedOut),
            (ErrorKind::NotFound, FaultKind::Unresolved),
            (ErrorKind::HostUnreachable, FaultKind::Unreachable),
        ];
        for (kind, expected) in cases {
            assert_eq!(connect(kind).kind, expected);
        }
        let target = Target::new("nn1", 8020);
        let after = Duration::from_secs(5);
        let timeout = ClientError::Timeout { target, after, awaits_ticket: false };
        assert_eq!(fault(timeout).kind, FaultKind::TimedOut);
        let reset = Closed::from(io::Error::from(ErrorKind::ConnectionReset));
        let reset = fault(ClientError::Closed(reset));
        assert_eq!(reset.kind, FaultKind::Broken(HowClosed::Reset));
    }
}
