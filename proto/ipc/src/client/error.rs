use std::io;
use std::sync::Arc;
use std::time::Duration;

use hadoop_process::logging::without_code;
use hadoop_proto::DecodeError;
use hadoop_proto::common::rpc_response_header_proto::RpcErrorCodeProto;
use thiserror::Error;

use super::Target;
use crate::call::RpcException;
use crate::frame::FrameError;
use crate::kerberos::KerberosError;
use crate::sasl::SaslError;

/// An exception thrown by the server.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{exception}")]
pub struct RemoteException {
    /// Java class and message.
    pub exception: RpcException,
    /// The layer that failed, if the server reported it.
    pub code: Option<RpcErrorCodeProto>,
    /// Whether the server also closed the connection, which failed every call in flight.
    pub fatal: bool,
}

/// A failed call. Unless stated otherwise, the server may have executed it.
#[derive(Debug, Clone, Error)]
pub enum ClientError {
    /// The server replied with an exception.
    #[error(transparent)]
    Remote(RemoteException),
    /// The connection could not be established, so the server did not receive the call.
    #[error("cannot connect to {target}: {source}")]
    Connect {
        /// The server that could not be reached.
        target: Target,
        /// The operating system's error, or `TimedOut` if the attempt timed out.
        source: Arc<io::Error>,
    },
    /// The client does not trust the server, or has no credentials. The server did not receive the
    /// call.
    #[error("cannot authenticate: {0}")]
    Authentication(#[from] SaslError),
    /// No Kerberos ticket was available, so the server did not receive the call.
    #[error(transparent)]
    Kerberos(#[from] KerberosError),
    /// The call timed out.
    #[error("no response from {target} within {after:?}")]
    Timeout {
        /// The server that did not answer.
        target: Target,
        /// The timeout.
        after: Duration,
        /// Whether the server has offered Kerberos, and the client still waits for the ticket.
        awaits_ticket: bool,
    },
    /// The connection was closed while the call was in flight.
    #[error("connection closed: {0}")]
    Closed(Closed),
    /// A reply is longer than allowed.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// A reply is malformed.
    #[error("malformed response: {0}")]
    Malformed(Arc<str>),
}

/// The cause inside a [`ClientError::Connect`] if the server has accepted the connection, but the
/// SASL negotiation has timed out.
#[derive(Debug, Error)]
#[error("authentication timed out")]
pub struct SaslTimedOut {
    /// Whether the server has offered Kerberos, and the client still waits for the ticket.
    pub awaits_ticket: bool,
}

impl From<SaslTimedOut> for io::Error {
    fn from(cause: SaslTimedOut) -> Self {
        Self::new(io::ErrorKind::TimedOut, cause)
    }
}

impl ClientError {
    /// Whether the time ran out while the client waited for a Kerberos ticket. The cause is then the
    /// KDC or DNS, because the server had already responded.
    pub fn is_ticket_late(&self) -> bool {
        match self {
            Self::Timeout { awaits_ticket, .. } => *awaits_ticket,
            Self::Connect { source, .. } => {
                let cause = source.get_ref().and_then(|cause| cause.downcast_ref::<SaslTimedOut>());
                cause.is_some_and(|cause| cause.awaits_ticket)
            }
            _ => false,
        }
    }

    pub(super) fn unconnected(target: &Target, cause: impl Into<io::Error>) -> Self {
        Self::Connect { target: target.clone(), source: Arc::new(cause.into()) }
    }

    pub(super) fn closed(reason: impl Into<Arc<str>>) -> Self {
        Self::Closed(Closed::here(reason))
    }

    pub(super) fn malformed(reason: impl Into<Arc<str>>) -> Self {
        Self::Malformed(reason.into())
    }
}

impl From<DecodeError> for ClientError {
    fn from(error: DecodeError) -> Self {
        Self::malformed(error.to_string())
    }
}

impl From<io::Error> for ClientError {
    fn from(error: io::Error) -> Self {
        Self::Closed(error.into())
    }
}

/// The reason why a connection was closed.
#[derive(Debug, Clone, PartialEq, Eq, derive_more::Display)]
#[display("{reason}")]
pub struct Closed {
    /// How the connection ended.
    pub how: HowClosed,
    /// A description of how the connection ended.
    pub reason: Arc<str>,
}

/// The way in which a connection ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum HowClosed {
    /// The server's operating system sent EOF, so the server process has closed the socket or has
    /// exited. A firewall or other middlebox does not send EOF on its own.
    HungUp,
    /// The connection was reset. Either the server process has exited, or a middlebox dropped the
    /// connection.
    Reset,
    /// Any other operating system error.
    Broken,
    /// The client closed the connection.
    Here,
}

impl Closed {
    pub(super) fn here(reason: impl Into<Arc<str>>) -> Self {
        Self { how: HowClosed::Here, reason: reason.into() }
    }

    pub(super) fn hung_up() -> Self {
        Self { how: HowClosed::HungUp, reason: "the server disconnected".into() }
    }
}

impl From<io::Error> for Closed {
    fn from(error: io::Error) -> Self {
        // After a reset has been read, a write fails with EPIPE.
        let how = match error.kind() {
            io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => HowClosed::Reset,
            _ => HowClosed::Broken,
        };
        Self { how, reason: without_code(&error.to_string()).into() }
    }
}
