//! Stubs for builds without Kerberos. These types are uninhabited.

use std::{convert::Infallible, path::Path, sync::Arc};

use super::{KerberosError, Mech, StartedContext};
use crate::sasl::{GssContext, SaslError};

/// The principal of this process as a client.
#[derive(Debug, Clone)]
pub struct Login(Infallible);

/// A server's principal, with its key.
#[derive(Debug)]
pub struct Acceptor(Infallible);

impl Login {
    /// Always fails, because this build has no Kerberos support.
    pub fn from_keytab(_principal: &str, _keytab: &Path) -> Result<Self, KerberosError> {
        Err(KerberosError::NotBuiltIn)
    }

    /// Always fails, because this build has no Kerberos support.
    pub fn from_ticket_cache() -> Result<Self, KerberosError> {
        Err(KerberosError::NotBuiltIn)
    }

    /// The full principal.
    pub fn principal(&self) -> &str {
        match self.0 {}
    }

    /// Checks that tickets can be obtained.
    pub fn check(&self) -> Result<(), KerberosError> {
        match self.0 {}
    }

    /// The remaining lifetime of the tickets.
    pub fn lifetime(&self) -> Option<std::time::Duration> {
        match self.0 {}
    }

    /// Whether a KDC is currently reachable.
    pub fn reaches_kdc(&self) -> bool {
        match self.0 {}
    }

    /// Initiates a security context with a server.
    pub fn initiate(&self, _target: &str, _mech: Mech) -> Result<StartedContext, KerberosError> {
        match self.0 {}
    }
}

impl Acceptor {
    /// Always fails, because this build has no Kerberos support.
    pub fn new(_principal: &str, _keytab: &Path, _mech: Mech) -> Result<Self, KerberosError> {
        Err(KerberosError::NotBuiltIn)
    }

    /// Always fails, because this build has no Kerberos support.
    pub fn of_service(_service: &str, _keytab: &Path, _mech: Mech) -> Result<Self, KerberosError> {
        Err(KerberosError::NotBuiltIn)
    }

    /// Creates a security context for one client.
    pub fn accept(&self) -> Arc<dyn GssContext> {
        match self.0 {}
    }

    /// Imports a security context that another process has exported.
    pub fn resume(&self, _exported: &[u8]) -> Result<Arc<dyn GssContext>, SaslError> {
        match self.0 {}
    }
}
