//! Authentication of HTTP requests, as in Hadoop's `AuthenticationFilter`. With
//! `hadoop.http.authentication.type=kerberos` a client authenticates once by SPNEGO, then sends a
//! signed cookie.

mod cookie;
mod filter;
mod options;

use std::collections::HashMap;
use std::fmt;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hadoop_ipc::kerberos::{Acceptor, KerberosError, Login, Mech};
use hadoop_security::AuthToLocal;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tracing::warn;

pub use filter::Filter;
pub(super) use filter::{Admission, PeerAddress};
pub use options::{FilterOptions, Kind};

/// The server's side of SPNEGO.
pub trait Negotiator: fmt::Debug + Send + Sync {
    /// Verifies the token of a client. May block.
    fn accept(&self, token: &[u8]) -> Result<Accepted, String>;
}

/// An authenticated client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Accepted {
    /// The client's principal.
    pub principal: String,
    /// The client's local user name (`hadoop.security.auth_to_local`).
    pub user: String,
    /// The token that authenticates this node to the client.
    pub answer: Vec<u8>,
}

/// The service name for which web clients request a ticket.
const WEB_SERVICE: &str = "HTTP";

/// SPNEGO with the keys of principals `HTTP/host@REALM`.
#[derive(Debug)]
pub struct Spnego {
    acceptor: Acceptor,
    names: AuthToLocal,
}

impl Spnego {
    /// Fails if the keytab has no key for `principal`.
    pub fn new(principal: &str, keytab: &Path, names: AuthToLocal) -> Result<Self, KerberosError> {
        Ok(Self { acceptor: Acceptor::new(principal, keytab, Mech::Spnego)?, names })
    }

    /// Accepts tickets for every `HTTP/` principal in the keytab, whichever name a client uses for
    /// this host. Fails if the keytab has no such principal.
    pub(crate) fn with_all_keys(keytab: &Path, names: AuthToLocal) -> Result<Self, KerberosError> {
        Ok(Self { acceptor: Acceptor::of_service(WEB_SERVICE, keytab, Mech::Spnego)?, names })
    }
}

impl Negotiator for Spnego {
    fn accept(&self, token: &[u8]) -> Result<Accepted, String> {
        let context = self.acceptor.accept();
        let step = context.step(token).map_err(|error| error.to_string())?;
        if !step.complete {
            // Kerberos needs only one token, so connections keep no negotiation state.
            return Err(
                "the client's first SPNEGO token did not complete the authentication".to_owned()
            );
        }
        let principal = context.peer().map_err(|error| error.to_string())?;
        let user = self.names.short_name(&principal).map_err(|error| error.to_string())?;
        Ok(Accepted { principal, user, answer: step.token.unwrap_or_default().to_vec() })
    }
}

/// The time for which a caller is remembered after its last call.
const KNOWN_CALLER_TTL: Duration = Duration::from_secs(600);
/// The timeout for checking whether the KDC is reachable.
const KDC_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a successful KDC check is cached. Segments are requested in quick succession.
const KDC_UP_TTL: Duration = Duration::from_secs(1);
/// How long a failed KDC check is cached.
const KDC_DOWN_TTL: Duration = Duration::from_secs(30);

/// The Kerberos server that issues tickets.
pub trait Kdc: fmt::Debug + Send + Sync {
    /// Whether the KDC is reachable. May block.
    fn answers(&self) -> bool;
}

impl Kdc for Login {
    fn answers(&self) -> bool {
        self.reaches_kdc()
    }
}

/// Callers that have recently authenticated to the RPC server and received a list of segments.
///
/// While the KDC is unavailable, no caller can obtain a ticket for the web server, and a standby
/// NameNode exits if it cannot fetch segments at its promotion. During a KDC outage only, these callers may
/// therefore fetch segments without a ticket, from the address at which they authenticated. So can
/// every other program at that address, which is why a site must enable this mechanism.
#[derive(Debug)]
pub struct KnownCallers {
    kdc: Arc<dyn Kdc>,
    names: AuthToLocal,
    by_address: Mutex<HashMap<IpAddr, (Instant, String)>>,
    kdc_is_away: tokio::sync::Mutex<Option<(Instant, bool)>>,
}

impl KnownCallers {
    /// Creates an empty set.
    pub fn new(kdc: Arc<dyn Kdc>, names: AuthToLocal) -> Self {
        let (by_address, kdc_is_away) = Default::default();
        Self { kdc, names, by_address, kdc_is_away }
    }

    /// Remembers that a caller of the RPC server has authenticated as `principal`.
    pub fn remember(&self, address: IpAddr, principal: &str) {
        let now = Instant::now();
        let mut known = self.by_address.lock();
        known.retain(|_, (since, _)| now.duration_since(*since) < KNOWN_CALLER_TTL);
        known.insert(address.to_canonical(), (now, principal.to_owned()));
    }

    /// Returns the caller that recently authenticated from `address`, but only if the KDC is
    /// unavailable.
    async fn without_ticket(&self, address: IpAddr) -> Option<Caller> {
        let principal = self.principal_at(address)?;
        let user = self.names.short_name(&principal).ok()?;
        if !self.is_kdc_unreachable().await {
            return None;
        }
        warn!(
            "the KDC is not responding; allowing {principal} at {address} to fetch edits without a \
             ticket for the web server, because that client has already authenticated to the RPC \
             server"
        );
        Some(Caller::Proven { user, principal })
    }

    fn principal_at(&self, address: IpAddr) -> Option<String> {
        let known = self.by_address.lock();
        let (since, principal) = known.get(&address.to_canonical())?;
        (since.elapsed() < KNOWN_CALLER_TTL).then(|| principal.clone())
    }

    async fn is_kdc_unreachable(&self) -> bool {
        // Only one request probes the KDC. Concurrent requests wait for its result.
        let mut known = self.kdc_is_away.lock().await;
        if let Some((asked, is_away)) = *known
            && asked.elapsed() < if is_away { KDC_DOWN_TTL } else { KDC_UP_TTL }
        {
            return is_away;
        }
        let kdc = Arc::clone(&self.kdc);
        let answered = timeout(KDC_TIMEOUT, spawn_blocking(move || kdc.answers())).await;
        let is_away = match answered {
            Ok(Ok(answers)) => !answers,
            // If the check itself panicked or was cancelled, the KDC may still be up.
            Ok(Err(_)) => false,
            Err(_) => true,
        };
        *known = Some((Instant::now(), is_away));
        is_away
    }
}

/// The sender of a request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::http) enum Caller {
    /// The request was not authenticated.
    #[default]
    Anonymous,
    /// The caller supplied this user name, which has not been verified.
    Claimed(String),
    /// The caller authenticated by Kerberos.
    Proven {
        /// The local name of the principal.
        user: String,
        /// The principal.
        principal: String,
    },
}

impl Caller {
    /// Returns the name of the user, if there is one.
    pub(in crate::http) fn user(&self) -> Option<&str> {
        match self {
            Self::Anonymous => None,
            Self::Claimed(user) | Self::Proven { user, .. } => Some(user),
        }
    }
}
