//! The reasons why a fact about a server is missing.

use super::text::Text;
use crate::logging::without_error_codes;

/// A fact about a server, or the reason why it is missing.
pub type Polled<T> = Result<T, PollError>;

/// The reason why a poll did not return a fact.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{message}")]
pub struct PollError {
    /// The class of the failure.
    pub kind: PollErrorKind,
    /// The message of the server or of the system.
    pub message: Text,
}

/// The classes of [`PollError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PollErrorKind {
    /// Nobody has polled for the fact.
    NotPolled,
    /// The host refuses connections, so the server does not run.
    Refused,
    /// The server sent nothing before the timeout, or its host is unreachable.
    Silent,
    /// The server responded with an error, or the connection broke.
    Failed,
    /// The server does not implement the protocol, as a Router does not.
    UnknownProtocol,
    /// The server does not allow this user to make the call.
    Denied,
    /// The server requires Kerberos, and this process has no usable ticket.
    NotLoggedIn,
    /// The fact is not available to this kind of poller, or with this host's site files.
    Unavailable,
}

impl PollError {
    /// Creates an error.
    pub fn new(kind: PollErrorKind, message: impl AsRef<str>) -> Self {
        Self { kind, message: without_error_codes(message.as_ref()).into() }
    }

    /// Returns the error for a fact that nobody has polled for.
    pub fn not_polled() -> Self {
        Self::new(PollErrorKind::NotPolled, "not polled")
    }

    /// Whether the poller is limited, as opposed to the server being at fault. A restriction is listed
    /// as not checked, and never raises an alarm.
    pub fn is_restriction(&self) -> bool {
        use PollErrorKind::{Denied, NotLoggedIn, Unavailable};
        matches!(self.kind, Denied | NotLoggedIn | Unavailable)
    }

    /// Whether the server was polled and is at fault.
    pub fn is_fault(&self) -> bool {
        !self.is_restriction() && self.kind != PollErrorKind::NotPolled
    }
}

/// Whether a fact is missing because of a [restriction](PollError::is_restriction).
pub(super) fn is_restricted<T>(polled: &Polled<T>) -> bool {
    polled.as_ref().is_err_and(PollError::is_restriction)
}

/// Returns the class of the error, if the fact is missing.
pub(super) fn error_kind<T>(polled: &Polled<T>) -> Option<PollErrorKind> {
    polled.as_ref().err().map(|error| error.kind)
}
