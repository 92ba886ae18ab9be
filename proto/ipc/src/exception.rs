use std::borrow::Cow;

use thiserror::Error;

/// A Java exception on the wire: its class and its message.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{class}: {message}")]
pub struct RpcException {
    /// The fully qualified Java class name, with `$` before nested class names.
    pub class: Cow<'static, str>,
    /// The result of `getMessage()`, without a class prefix or a stack trace.
    pub message: String,
}

impl RpcException {
    /// An exception of one of the classes in [`class_name`](crate::class_name).
    pub fn new(class: impl Into<Cow<'static, str>>, message: impl Into<String>) -> Self {
        Self { class: class.into(), message: message.into() }
    }

    /// Returns the class name without its package and outer classes, like Java's `getSimpleName`.
    pub fn simple_name(&self) -> &str {
        self.class.rsplit(['.', '$']).next().unwrap_or_default()
    }
}

/// The reason why a handler failed a call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The protocol has no method of that name. The server builds the error reply.
    #[error("no such method")]
    NoSuchMethod,
    /// The exception that Hadoop's handler would have thrown.
    #[error(transparent)]
    Exception(#[from] RpcException),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class_name;

    #[test]
    fn simple_name_drops_package_and_outer_class() {
        let nested = RpcException::new(class_name::RPC_VERSION_MISMATCH, "");
        assert_eq!(nested.simple_name(), "VersionMismatch");
        assert_eq!(RpcException::new(class_name::IO, "").simple_name(), "IOException");
        assert_eq!(RpcException::new("Bare", "").simple_name(), "Bare");
    }
}
