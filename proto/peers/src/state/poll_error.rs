//! The errors that prevent a value from being polled from a server.

use hadoop_process::logging::without_error_codes;

use super::text::Text;

/// A value polled from a server, or the reason why it is missing.
pub type Polled<T> = Result<T, PollError>;

/// The reason why a poll did not return a value.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{message}")]
pub struct PollError {
    /// The kind of failure.
    pub kind: PollErrorKind,
    /// The error message from the server or the operating system.
    pub message: Text,
}

/// The kinds of [`PollError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PollErrorKind {
    /// The value has not been polled.
    NotPolled,
    /// The host refuses connections, so the server is not running.
    Refused,
    /// The server sent nothing before the timeout, or its host is unreachable.
    Silent,
    /// The server has offered Kerberos, but this process has not obtained a ticket in time.
    LateTicket,
    /// The server has rejected the call, because its call queue is full.
    Busy,
    /// The server's host name does not resolve.
    Unresolved,
    /// The connection broke.
    Disconnected,
    /// The server responded with an error.
    Failed,
    /// The server does not implement the protocol, for example because it is a Router.
    UnknownProtocol,
    /// The server does not allow this user to make the call.
    Denied,
    /// The server requires Kerberos, and has rejected a call without it.
    NotLoggedIn,
    /// This process has no usable Kerberos ticket, so it has not sent the call.
    NoTicket,
    /// The value is not available to this kind of poller, or with this host's site files.
    Unavailable,
    /// The response contradicts another server, so this host may have asked the wrong server.
    Contradicted,
}

impl PollError {
    /// Creates an error.
    pub fn new(kind: PollErrorKind, message: impl AsRef<str>) -> Self {
        Self { kind, message: without_error_codes(message.as_ref()).into() }
    }

    /// Restores an error from the message that another process has reported, if there is a message.
    pub fn reported(kind: PollErrorKind, message: Option<&Text>) -> Self {
        Self { kind, message: message.cloned().unwrap_or_default() }
    }

    /// Returns the error for a value that has not been polled.
    pub fn not_polled() -> Self {
        Self::new(PollErrorKind::NotPolled, "not polled")
    }

    /// Whether the error is caused by a restriction on the poller rather than by a server fault.
    /// Restrictions are reported as skipped checks, and never raise an alarm.
    pub fn is_restriction(&self) -> bool {
        use PollErrorKind::{Denied, NoTicket, NotLoggedIn, Unavailable};
        matches!(self.kind, Denied | NoTicket | NotLoggedIn | Unavailable)
    }

    /// Whether a server that works can cause the error, if that server or the KDC is overloaded.
    pub fn may_be_overload(&self) -> bool {
        matches!(self.kind, PollErrorKind::Silent | PollErrorKind::LateTicket | PollErrorKind::Busy)
    }

    /// Whether the poll was attempted and failed because of a server fault.
    pub fn is_fault(&self) -> bool {
        !self.is_restriction() && self.kind != PollErrorKind::NotPolled
    }
}

/// Whether a polled value is missing because of a [restriction](PollError::is_restriction).
pub fn is_restricted<T>(polled: &Polled<T>) -> bool {
    polled.as_ref().is_err_and(PollError::is_restriction)
}

/// Returns the kind of error, if the polled value is missing.
pub fn error_kind<T>(polled: &Polled<T>) -> Option<PollErrorKind> {
    polled.as_ref().err().map(|error| error.kind)
}

/// Returns the error text if a value was polled and the poll failed.
pub fn error_text<T>(fact: &Polled<T>) -> Option<Text> {
    let error = fact.as_ref().err().filter(|error| error.kind != PollErrorKind::NotPolled)?;
    Some(error.message.clone())
}
