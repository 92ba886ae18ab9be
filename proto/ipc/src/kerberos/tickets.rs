//! The tickets of a keytab login.
//!
//! The library renews tickets by clearing their cache. Before MIT Kerberos 1.15.4, that crashes any
//! thread that is reading the cache. A lock would make all threads wait for a slow KDC. Each login
//! therefore fills a new cache, and a cache that threads share is never cleared.

use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use gss_credentials::{MemoryCache, Source, acquire, unique_memory_name};
use libgssapi::credential::Cred;
use libgssapi::error::Error;
use parking_lot::Mutex;
use tracing::debug;

/// How long the caller that starts a renewal waits before it uses the old tickets.
const RENEWAL_TIMEOUT: Duration = Duration::from_millis(200);
/// The minimum time between attempts to renew tickets that are still valid.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(30);

/// A ticket-granting ticket, and the service tickets that were obtained with it.
#[derive(Debug)]
pub(super) struct Tickets {
    principal: String,
    cache: MemoryCache,
    initial_lifetime: Duration,
    last_renewal: Mutex<Option<Instant>>,
}

impl Tickets {
    /// Returns credentials, which must not outlive `self`. Never contacts the KDC.
    pub(super) fn credentials(&self, is_spnego: bool) -> Result<Cred, Error> {
        // An empty keytab keeps the library from renewing the tickets, even with a default keytab.
        let keytab = &unique_memory_name();
        let source = Source::Initiate { keytab, ticket_cache: self.cache.name() };
        acquire(&self.principal, is_spnego, source)
    }

    fn remaining_lifetime(&self) -> Duration {
        self.credentials(false).and_then(|credentials| credentials.lifetime()).unwrap_or_default()
    }

    /// Records an attempt to renew the tickets. Returns false if there has been a recent attempt.
    fn claim_renewal(&self) -> bool {
        let mut last = self.last_renewal.lock();
        let is_due = last.is_none_or(|last| last.elapsed() >= RENEWAL_INTERVAL);
        if is_due {
            *last = Some(Instant::now());
        }
        is_due
    }
}

/// A principal's keytab and latest tickets.
#[derive(Debug)]
pub(super) struct KeytabLogin {
    principal: String,
    keytab: String,
    latest: Mutex<Option<Arc<Tickets>>>,
}

impl KeytabLogin {
    /// `keytab` has the form `FILE:/path`.
    pub(super) fn new(principal: &str, keytab: String) -> Self {
        Self { principal: principal.to_owned(), keytab, latest: Mutex::default() }
    }

    /// Returns valid tickets, and renews them after half their lifetime. Blocks on the KDC only if
    /// there are no valid tickets.
    pub(super) fn ensure_tickets(self: &Arc<Self>) -> Result<Arc<Tickets>, Error> {
        let Some(tickets) = self.latest.lock().clone() else { return self.replace(None) };
        let remaining = tickets.remaining_lifetime();
        if remaining.is_zero() {
            return self.replace(Some(&tickets));
        }
        if remaining > tickets.initial_lifetime / 2 || !tickets.claim_renewal() {
            return Ok(tickets);
        }
        Ok(self.renew_in_background(Arc::clone(&tickets)).unwrap_or(tickets))
    }

    /// Obtains tickets from the KDC, without sharing them.
    pub(super) fn log_in(&self) -> Result<Tickets, Error> {
        let cache = MemoryCache::empty();
        let source = Source::Initiate { keytab: &self.keytab, ticket_cache: cache.name() };
        let initial_lifetime = acquire(&self.principal, false, source)?.lifetime()?;
        let principal = self.principal.clone();
        Ok(Tickets { principal, cache, initial_lifetime, last_renewal: Mutex::default() })
    }

    /// Logs in, and replaces the `old` tickets. If another thread has been faster, its tickets are
    /// kept, because they may already include service tickets.
    fn replace(&self, old: Option<&Arc<Tickets>>) -> Result<Arc<Tickets>, Error> {
        let new = Arc::new(self.log_in()?);
        let mut latest = self.latest.lock();
        latest.take_if(|latest| old.is_some_and(|old| Arc::ptr_eq(latest, old)));
        Ok(Arc::clone(latest.get_or_insert_with(|| Arc::clone(&new))))
    }

    /// Starts a renewal. Returns the new tickets if they arrive promptly.
    fn renew_in_background(self: &Arc<Self>, old: Arc<Tickets>) -> Option<Arc<Tickets>> {
        let (sender, receiver) = mpsc::channel();
        let login = Arc::clone(self);
        let renew = move || match login.replace(Some(&old)) {
            Ok(new) => drop(sender.send(new)),
            Err(error) => debug!("cannot renew the tickets of {}: {error}", login.principal),
        };
        thread::Builder::new().name("ticket-renewal".to_owned()).spawn(renew).ok()?;
        receiver.recv_timeout(RENEWAL_TIMEOUT).ok()
    }
}
