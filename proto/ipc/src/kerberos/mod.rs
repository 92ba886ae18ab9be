//! Kerberos authentication of this process, its clients and its servers.
//!
//! [`Login`] is a principal with its tickets, for outgoing calls; [`Acceptor`] is a principal with
//! its key, for incoming ones. Both make contexts ([`GssContext`]), which
//! RPC uses inside SASL and HTTP inside `Negotiate` headers (see [`Mech`]). A daemon needs both,
//! and is a [`Service`].
//!
//! Without the feature `kerberos` the API is the same, and every login fails with
//! [`KerberosError::NotBuiltIn`].

#[cfg(not(feature = "kerberos"))]
mod absent;
#[cfg(feature = "kerberos")]
mod gss;
mod service;

#[cfg(not(feature = "kerberos"))]
use absent as gss;

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use tokio::{task::spawn_blocking, time::timeout};

use crate::sasl::GssContext;

pub use gss::{Acceptor, Login};
pub use hadoop_common::security::{KerberosCause, KerberosError};
pub use service::{KerberosMechanism, KerberosOptions, Service};

/// A client's context, with its first token.
#[derive(derive_more::Debug)]
#[debug("StartedContext {{ token: {} bytes, complete: {complete} }}", token.len())]
pub struct StartedContext {
    /// Takes the server's answers, if any are to come. No step waits for the KDC.
    pub context: Arc<dyn GssContext>,
    /// The first token for the server.
    pub token: Bytes,
    /// The context expects nothing from the server.
    pub complete: bool,
}

/// The encoding of Kerberos tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Mech {
    /// As they are: RPC, and ZooKeeper.
    Krb5,
    /// In SPNEGO: the `Negotiate` headers of HTTP.
    Spnego,
}

pub use crate::compat::kerberos::{Initiated, Trouble};

/// A KDC that does not answer must not hold up those that ask for metrics.
const PATIENCE: Duration = Duration::from_secs(2);

/// When the tickets of a login end, as Unix time; 0 without a login. For metrics.
pub async fn ticket_end_seconds(login: Option<&Login>) -> f64 {
    let Some(login) = login.cloned() else { return 0.0 };
    let lifetime = timeout(PATIENCE, spawn_blocking(move || login.lifetime())).await;
    // Without an answer nothing is known to be left.
    let left = lifetime.ok().and_then(Result::ok).flatten().unwrap_or_default();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    (now + left).as_secs_f64().round()
}
