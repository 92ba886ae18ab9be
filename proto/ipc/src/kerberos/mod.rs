//! Kerberos authentication of this process, its clients and its servers.
//!
//! [`Login`] is a principal with its tickets, for outgoing calls. [`Acceptor`] is a principal with
//! its key, for incoming calls. Both create security contexts ([`GssContext`]), which RPC uses
//! inside SASL and HTTP uses inside `Negotiate` headers (see [`Mech`]). A daemon needs both, and
//! [`Service`] combines them.
//!
//! Without the feature `kerberos` the API is the same, and every login fails with
//! [`KerberosError::NotBuiltIn`].
//!
//! The MIT library is loaded on first use, so the binary also starts on hosts without it. Tickets
//! stay in memory, and a new key takes effect at their next renewal.
//!
//! The library gets its files through `gss_acquire_cred_from`, because environment variables allow
//! only one keytab per process, and changing them needs `unsafe` code. These alternatives were
//! rejected:
//!
//! - Re-execute the daemon with the environment variables set. All principals would have to share
//!   one keytab, so keys would be copied to a second file.
//! - Run `kinit` or `k5start` next to the daemon. This approach requires an additional supervised
//!   process, and stores tickets on disk.
//! - Use a Kerberos implementation in pure Rust. No complete Kerberos implementation in Rust is
//!   known to exist.

#[cfg(not(feature = "kerberos"))]
mod absent;
#[cfg(feature = "kerberos")]
mod gss;
pub(crate) mod library;
pub(crate) mod service;
#[cfg(feature = "kerberos")]
mod tickets;

#[cfg(not(feature = "kerberos"))]
use absent as gss;

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use tokio::{task::spawn_blocking, time::timeout};

use crate::sasl::GssContext;

pub use gss::{Acceptor, Login};
pub use hadoop_security::{KerberosCause, KerberosError};
pub use library::{check_replay_cache, is_library_failure};
pub use service::{KerberosMechanism, KerberosOptions, Service, controller_auth, journal_auth};

/// A client's context, with its first token.
#[derive(derive_more::Debug)]
#[debug("StartedContext {{ token: {} bytes, complete: {complete} }}", token.len())]
pub struct StartedContext {
    /// The context, which processes the server's tokens, if any. No step blocks on the KDC.
    pub context: Arc<dyn GssContext>,
    /// The first token for the server.
    pub token: Bytes,
    /// Whether the context is complete, so that no token from the server is needed.
    pub complete: bool,
}

/// The encoding of Kerberos tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Mech {
    /// Plain Kerberos tokens, as used by RPC and ZooKeeper.
    Krb5,
    /// Tokens wrapped in SPNEGO, as used in HTTP `Negotiate` headers.
    Spnego,
}

/// The maximum time that an unresponsive KDC may delay a request for metrics.
const METRICS_KDC_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the expiry of a login's tickets as Unix time, for metrics; 0 without a login.
pub async fn ticket_end_seconds(login: Option<&Login>) -> f64 {
    let Some(login) = login.cloned() else { return 0.0 };
    let lifetime = timeout(METRICS_KDC_TIMEOUT, spawn_blocking(move || login.lifetime())).await;
    // If the lifetime is unknown, report the tickets as expiring now.
    let left = lifetime.ok().and_then(Result::ok).flatten().unwrap_or_default();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    (now + left).as_secs_f64().round()
}
