//! SASL negotiation errors, mapped to the exceptions that Hadoop throws.

use thiserror::Error;

use crate::call::RpcException;
use crate::class_name;

/// A failed negotiation. The client gets the error, and its connection is closed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SaslError {
    /// Java's `SaslException`: an invalid token or an unexpected message.
    #[error("{0}")]
    Sasl(String),
    /// Java's `AccessControlException`: the authentication method is not offered.
    #[error("{0}")]
    AccessControl(String),
}

impl SaslError {
    /// A `SaslException`.
    pub fn sasl(message: impl Into<String>) -> Self {
        Self::Sasl(message.into())
    }

    /// Returns the generic error that a Kerberos mechanism reports for any token that it rejects.
    pub fn gss_initiate_failed() -> Self {
        Self::sasl("GSS initiate failed")
    }

    /// Returns the exception that is sent to a Hadoop client.
    pub fn exception(&self) -> RpcException {
        let class = match self {
            Self::Sasl(_) => class_name::SASL,
            Self::AccessControl(_) => class_name::ACCESS_CONTROL,
        };
        RpcException::new(class, self.to_string())
    }
}
