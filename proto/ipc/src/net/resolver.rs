//! Host name resolution that tolerates an outage of DNS.
//!
//! The daemons use the last known address of a host while DNS is slow or down, so that an outage of
//! DNS does not interrupt them. However, if a name was deleted from DNS, its former address may now
//! belong to a different host. The daemons therefore keep the cached address if a lookup fails
//! temporarily (`EAI_AGAIN`), and discard the address if the lookup reports "no such name"
//! (`EAI_NONAME`). The same rule applies to the cached
//! results of reverse lookups. If glibc may report an outage as "no such name",
//! `proto/process/src/host/dns.rs` first confirms the result with the servers in `/etc/resolv.conf`.
//!
//! While no DNS server replies, the daemons cannot detect that a name was deleted, even if the name
//! was deleted from `/etc/hosts`. If DNS takes longer than 250 ms or has just failed, connections
//! use the old address until the negative reply has arrived. If a name that resolves to all
//! JournalNodes is deleted, the daemons keep the cached addresses, because the number of addresses
//! determines the size of the quorum.
//!
//! A fencing method must never reach the wrong host, so it uses [`Freshness::Current`].

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use std::{io, thread};

use LookupFailure::{NoSuchName, TryAgain};
use dns_lookup::{AddrInfoHints, LookupErrorKind, SockType, getaddrinfo};
use hadoop_process::host::dns::is_name_absent;
use itertools::Itertools;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tracing::{info, warn};

/// The timeout for a DNS lookup if an earlier result is cached.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(250);

/// The timeout for a DNS lookup if no result is cached. The system resolver gives up sooner: after
/// 30 s if three DNS servers are down.
const FIRST_LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a successful lookup counts as current. The steps of one operation then share a slow
/// lookup. A JVM reuses a result for 30 s.
const CURRENT_RESULT_TTL: Duration = Duration::from_secs(3);

/// The maximum number of cached names.
const MAX_NAMES: usize = 1024;

/// The maximum number of ports per name for which the last working address is cached.
const MAX_PORTS: usize = 16;

/// The result of a lookup: the name's addresses with port 0, or the reason for the failure.
type Found = Result<Vec<SocketAddr>, LookupFailure>;

/// The reason why a lookup returned no address.
#[derive(Clone, Debug, derive_more::Display)]
pub(super) enum LookupFailure {
    /// DNS replied that the name does not exist or has no address. An earlier address may belong to
    /// another host by now, so it must not be used.
    NoSuchName(String),
    /// DNS did not reply, or failed. An earlier address is probably still correct.
    TryAgain(String),
}

/// Which addresses a caller accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Freshness {
    /// The last known addresses are good enough while DNS is slow or down.
    LastKnown,
    /// The caller waits for the system resolver, and fails if the lookup fails.
    Current,
}

/// Starts a lookup, which reports its result to the [`Resolution`] from any thread.
type Ask = Box<dyn Fn(Resolution) + Send + Sync>;

/// Resolves host names, and caches the last successful result for each name.
///
/// Each use of a name starts a lookup unless one is running, because the host's address may have
/// changed. The cached result is used if the lookup fails or is slow, and is used immediately while
/// DNS is known to be slow. If a name no longer exists, its cached result is discarded.
pub(super) struct Resolver {
    ask: Ask,
    names: Mutex<HashMap<String, Name>>,
}

struct Name {
    /// The cached addresses. Empty before the first successful lookup, and after the name was
    /// deleted.
    known: Vec<SocketAddr>,
    /// The address that last accepted a connection, for each port.
    reached: Vec<SocketAddr>,
    lookup: Option<Lookup>,
    /// Whether the last lookup failed temporarily or took longer than [`REFRESH_TIMEOUT`].
    is_slow: bool,
    /// Whether the last lookup returned no address.
    has_failed: bool,
    /// The end of the last lookup, if that lookup has succeeded.
    confirmed: Option<Instant>,
    used: Instant,
}

/// A running lookup.
#[derive(Clone)]
struct Lookup {
    begun: Instant,
    found: watch::Receiver<Option<Found>>,
}

/// A pending DNS lookup, through which the lookup thread delivers its result.
pub(super) struct Resolution {
    resolver: Arc<Resolver>,
    name: String,
    /// Whether the name has a cached address, which a "no such name" result would discard.
    has_known: bool,
    found: watch::Sender<Option<Found>>,
}

/// The resolver of this process.
pub(super) static SYSTEM: LazyLock<Arc<Resolver>> =
    LazyLock::new(|| Resolver::new(Box::new(start_system_lookup)));

/// Runs the system resolver on a dedicated thread, so that the process can exit while it waits for
/// DNS.
fn start_system_lookup(answer: Resolution) {
    let ask = move || {
        let found = look_up(&answer.name, answer.has_known);
        answer.give(found);
    };
    if let Err(error) = thread::Builder::new().name("lookup".to_owned()).spawn(ask) {
        warn!("cannot start a thread for a DNS lookup: {error}");
    }
}

/// Calls `getaddrinfo`, which blocks. Some systems report a DNS outage as "no such name", so that
/// result is confirmed before a cached address is discarded.
fn look_up(name: &str, has_known: bool) -> Found {
    let hints = AddrInfoHints { socktype: SockType::Stream.into(), ..AddrInfoHints::default() };
    match getaddrinfo(Some(name), None, Some(hints)) {
        Ok(found) => Ok(found.flatten().map(|found| found.sockaddr).collect()),
        Err(error)
            if !matches!(error.kind(), LookupErrorKind::NoName | LookupErrorKind::NoData) =>
        {
            Err(TryAgain(error.to_string()))
        }
        Err(_) if has_known && !is_name_absent(name) => {
            Err(TryAgain("no DNS server returned a usable response".into()))
        }
        Err(error) => Err(NoSuchName(error.to_string())),
    }
}

impl Resolver {
    pub(super) fn new(ask: Ask) -> Arc<Self> {
        Arc::new(Self { ask, names: Mutex::default() })
    }

    /// Returns the addresses of a name; there is at least one. The address that last accepted a
    /// connection on this port comes first, and is also returned separately.
    pub(super) async fn resolve(
        self: &Arc<Self>,
        name: &str,
        port: u16,
        freshness: Freshness,
    ) -> io::Result<(Vec<SocketAddr>, Option<SocketAddr>)> {
        let (mut lookup, mut known, is_slow) = self.join_lookup(name);
        if freshness == Freshness::Current {
            known = self.just_confirmed(name).unwrap_or_default();
        }
        let lookup_timeout = match known.is_empty() {
            true => FIRST_LOOKUP_TIMEOUT,
            false if is_slow => Duration::ZERO,
            false => REFRESH_TIMEOUT,
        };
        let ended =
            timeout_at(lookup.begun + lookup_timeout, lookup.found.wait_for(Option::is_some));
        let found = match ended.await {
            Ok(Ok(found)) => found.clone().unwrap_or_else(|| Err(TryAgain("no response".into()))),
            Ok(Err(_)) => Err(TryAgain("the DNS lookup was aborted".into())),
            Err(_) => Err(TryAgain(format!("no DNS server responded within {lookup_timeout:?}"))),
        };
        let mut addresses = match found {
            Err(TryAgain(_)) if !known.is_empty() => known,
            Err(why) => return Err(unresolved(name, &why)),
            Ok(addresses) => addresses,
        };
        addresses.iter_mut().for_each(|address| address.set_port(port));
        let reached = self.reached(name, port);
        let reached = reached.and_then(|reached| addresses.iter().position(|at| *at == reached));
        if let Some(at) = reached {
            addresses[..=at].rotate_right(1);
        }
        let first = addresses.first().copied().filter(|_| reached.is_some());
        Ok((addresses, first))
    }

    /// Returns the result of a lookup that has succeeded within the [`CURRENT_RESULT_TTL`].
    fn just_confirmed(&self, name: &str) -> Option<Vec<SocketAddr>> {
        let names = self.names();
        let name = names.get(name)?;
        (name.confirmed?.elapsed() < CURRENT_RESULT_TTL).then(|| name.known.clone())
    }

    pub(super) fn has_failed(&self, name: &str) -> bool {
        self.names().get(name).is_some_and(|name| name.has_failed)
    }

    /// Records that a server accepted a connection at this address.
    pub(super) fn remember(&self, name: &str, address: SocketAddr) {
        if let Some(name) = self.names().get_mut(name) {
            name.reached.retain(|other| other.port() != address.port());
            name.reached.truncate(MAX_PORTS - 1);
            name.reached.insert(0, address);
        }
    }

    fn reached(&self, name: &str, port: u16) -> Option<SocketAddr> {
        let names = self.names();
        names.get(name)?.reached.iter().find(|reached| reached.port() == port).copied()
    }

    /// Joins the running lookup or starts a new one. Also returns the cached addresses, and whether
    /// lookups of this name are slow.
    fn join_lookup(self: &Arc<Self>, name: &str) -> (Lookup, Vec<SocketAddr>, bool) {
        let now = Instant::now();
        let mut names = self.names();
        if !names.contains_key(name) {
            forget_one(&mut names);
        }
        let entry = names.entry(name.to_owned()).or_insert_with(|| Name::new(now));
        entry.used = now;
        let known = entry.known.clone();
        let is_slow = entry.is_slow;
        // A lookup that failed to start has no sender.
        let running = entry.lookup.as_ref().filter(|lookup| lookup.found.has_changed().is_ok());
        if let Some(running) = running {
            return (running.clone(), known, is_slow);
        }
        let (sender, found) = watch::channel(None);
        let lookup = Lookup { begun: now, found };
        entry.lookup = Some(lookup.clone());
        drop(names);
        (self.ask)(Resolution {
            resolver: Arc::clone(self),
            name: name.to_owned(),
            has_known: !known.is_empty(),
            found: sender,
        });
        (lookup, known, is_slow)
    }

    fn names(&self) -> MutexGuard<'_, HashMap<String, Name>> {
        self.names.lock()
    }
}

/// Evicts an entry from the cache to make room for a new name.
fn forget_one(names: &mut HashMap<String, Name>) {
    if names.len() >= MAX_NAMES {
        let idle = names.iter().filter(|(_, name)| name.lookup.is_none());
        let oldest = idle.min_by_key(|(_, name)| name.used).map(|(key, _)| key.clone());
        if let Some(oldest) = oldest {
            names.remove(&oldest);
        }
    }
}

impl Name {
    fn new(now: Instant) -> Self {
        Self {
            known: Vec::new(),
            reached: Vec::new(),
            lookup: None,
            is_slow: false,
            has_failed: false,
            confirmed: None,
            used: now,
        }
    }

    /// Records the result of a lookup. Logs when lookups become slow, and when they recover.
    fn note(&mut self, name: &str, found: &Found) {
        let took = self.lookup.take().map_or(Duration::ZERO, |lookup| lookup.begun.elapsed());
        let is_slow = matches!(found, Err(TryAgain(_))) || took > REFRESH_TIMEOUT;
        self.has_failed = found.is_err();
        self.confirmed = found.is_ok().then(Instant::now);
        let was_slow = std::mem::replace(&mut self.is_slow, is_slow);
        match found {
            Ok(addresses) => self.known.clone_from(addresses),
            // The caller reports the error.
            Err(_) if self.known.is_empty() => return,
            Err(TryAgain(_)) => {}
            Err(NoSuchName(why)) => {
                self.known.clear();
                self.reached.clear();
                warn!(
                    "{name} no longer resolves, so its last known address has been discarded: \
                     {why}; if the host still exists, restore its name in DNS or in /etc/hosts"
                );
                return;
            }
        }
        match (was_slow, found) {
            (true, Ok(_)) if !self.is_slow => {
                info!("DNS lookup times for {name} are back to normal");
            }
            (false, Err(why)) => warn!(
                "the DNS lookup of {name} failed ({why}), so the last known address will be used, \
                 except by fencing methods; check the DNS servers in /etc/resolv.conf"
            ),
            (false, Ok(_)) if self.is_slow => warn!(
                "the DNS lookup of {name} took {took:.1?}; check the DNS servers in \
                 /etc/resolv.conf"
            ),
            _ => {}
        }
    }
}

impl Resolution {
    /// Completes the lookup with its result.
    pub(super) fn give(self, found: Found) {
        let found = match found {
            Ok(addresses) if addresses.is_empty() => {
                Err(NoSuchName("the DNS lookup returned no records".into()))
            }
            // `/etc/hosts` may list an address twice.
            Ok(addresses) => Ok(addresses.into_iter().unique().collect()),
            Err(failure) => Err(failure),
        };
        if let Some(name) = self.resolver.names().get_mut(&self.name) {
            name.note(&self.name, &found);
        }
        // The callers may have stopped waiting for this lookup.
        let _ = self.found.send(Some(found));
    }
}

fn unresolved(name: &str, why: &LookupFailure) -> io::Error {
    let text = format!(
        "cannot resolve {name}: {why}; check the name, /etc/hosts, and the DNS servers in \
         /etc/resolv.conf"
    );
    io::Error::new(io::ErrorKind::NotFound, text)
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::Freshness::{Current, LastKnown};
    use super::*;

    /// A resolver whose lookups wait until the test answers them.
    fn scripted() -> (Arc<Resolver>, std::sync::mpsc::Receiver<Resolution>) {
        let (asked, lookups) = std::sync::mpsc::channel();
        (Resolver::new(Box::new(move |answer| asked.send(answer).unwrap())), lookups)
    }

    fn at(last: u8) -> Vec<SocketAddr> {
        vec![([10, 0, 0, last], 0).into()]
    }

    /// Returns a resolver that answers each lookup after `delay`, with the value of `found` at that
    /// time.
    fn delayed(delay: Duration, found: &Arc<Mutex<Result<u8, LookupFailure>>>) -> Arc<Resolver> {
        let found = Arc::clone(found);
        Resolver::new(Box::new(move |answer| {
            let found = Arc::clone(&found);
            tokio::spawn(async move {
                sleep(delay).await;
                let found = found.lock().clone().map(at);
                answer.give(found);
            });
        }))
    }

    async fn last(resolver: &Arc<Resolver>) -> u8 {
        let (addresses, _) = resolver.resolve("nn1", 8020, LastKnown).await.unwrap();
        assert_eq!(addresses[0].port(), 8020);
        let SocketAddr::V4(address) = addresses[0] else { panic!("{addresses:?}") };
        address.ip().octets()[3]
    }

    #[tokio::test(start_paused = true)]
    async fn a_name_that_moved_is_found_at_once() {
        let found = Arc::new(Mutex::new(Ok(1)));
        let resolver = delayed(Duration::from_millis(5), &found);
        assert_eq!(last(&resolver).await, 1);
        *found.lock() = Ok(2);
        assert_eq!(last(&resolver).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_lookup_is_awaited_and_later_lookups_only_briefly() {
        let found = Arc::new(Mutex::new(Ok(1)));
        let resolver = delayed(Duration::from_secs(5), &found);
        let begun = Instant::now();
        assert_eq!(last(&resolver).await, 1);
        assert_eq!(begun.elapsed().as_secs(), 5);
        *found.lock() = Ok(2);
        let begun = Instant::now();
        assert_eq!(last(&resolver).await, 1);
        assert!(begun.elapsed() <= REFRESH_TIMEOUT, "{:?}", begun.elapsed());
        // The lookup continued in the background.
        sleep(Duration::from_secs(6)).await;
        assert_eq!(last(&resolver).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_answer_is_kept_while_lookups_fail() {
        let found = Arc::new(Mutex::new(Ok(1)));
        let resolver = delayed(Duration::from_millis(5), &found);
        assert_eq!(last(&resolver).await, 1);
        *found.lock() = Err(TryAgain("timed out".into()));
        for _ in 0..3 {
            assert_eq!(last(&resolver).await, 1);
            sleep(Duration::from_secs(3600)).await;
        }
        *found.lock() = Ok(2);
        last(&resolver).await;
        sleep(Duration::from_secs(1)).await;
        assert_eq!(last(&resolver).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_current_address_is_awaited_and_never_replaced_by_an_old_address() {
        let found = Arc::new(Mutex::new(Ok(1)));
        let resolver = delayed(Duration::from_secs(5), &found);
        let current = async || resolver.resolve("nn1", 0, Current).await.map(|found| found.0);
        assert_eq!(last(&resolver).await, 1);
        *found.lock() = Ok(2);
        sleep(CURRENT_RESULT_TTL).await;
        let begun = Instant::now();
        assert_eq!((current().await.unwrap(), current().await.unwrap()), (at(2), at(2)));
        assert_eq!(begun.elapsed().as_secs(), 5, "the second caller has waited again");
        *found.lock() = Err(TryAgain("timed out".into()));
        sleep(CURRENT_RESULT_TTL).await;
        assert_eq!(current().await.unwrap_err().kind(), io::ErrorKind::NotFound);
        assert_eq!(last(&resolver).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_deleted_name_loses_its_address_until_it_exists_again() {
        let found = Arc::new(Mutex::new(Ok(1)));
        let resolver = delayed(Duration::from_millis(5), &found);
        assert_eq!(last(&resolver).await, 1);
        // A DNS outage after the deletion must not bring the address back.
        for failure in [NoSuchName("deleted".into()), TryAgain("timed out".into())] {
            *found.lock() = Err(failure);
            let error = resolver.resolve("nn1", 8020, LastKnown).await.unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::NotFound);
        }
        *found.lock() = Ok(2);
        assert_eq!(last(&resolver).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_deletion_counts_even_if_no_caller_waits_for_the_reply() {
        let found = Arc::new(Mutex::new(Ok(1)));
        let resolver = delayed(Duration::from_secs(5), &found);
        assert_eq!(last(&resolver).await, 1);
        *found.lock() = Err(NoSuchName("deleted".into()));
        assert_eq!(last(&resolver).await, 1);
        sleep(Duration::from_secs(6)).await;
        assert!(resolver.resolve("nn1", 8020, LastKnown).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_name_that_never_had_an_address_is_not_found() {
        let (resolver, lookups) = scripted();
        let lost = tokio::spawn({
            let resolver = Arc::clone(&resolver);
            async move { resolver.resolve("nn1", 1, LastKnown).await }
        });
        let error = lost.await.unwrap().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::NotFound);
        assert!(error.to_string().starts_with("cannot resolve nn1: no DNS server"), "{error}");
        lookups.recv().unwrap().give(Ok(Vec::new()));
        let empty = tokio::join!(resolver.resolve("nn1", 1, LastKnown), async {
            lookups.recv().unwrap().give(Ok(Vec::new()));
        });
        assert!(empty.0.unwrap_err().to_string().contains("the DNS lookup returned no records"));
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_lookups_of_one_name_are_coalesced() {
        let (resolver, lookups) = scripted();
        let ask = || resolver.resolve("nn1", 1, LastKnown);
        let (one, other, ()) = tokio::join!(ask(), ask(), async {
            lookups.recv().unwrap().give(Ok([at(1), at(1), at(2)].concat()));
        });
        let expected: Vec<SocketAddr> = vec![([10, 0, 0, 1], 1).into(), ([10, 0, 0, 2], 1).into()];
        assert_eq!((one.unwrap().0, other.unwrap().0), (expected.clone(), expected));
        assert!(lookups.try_recv().is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_working_address_comes_first() {
        let resolver = Resolver::new(Box::new(|answer| answer.give(Ok([at(1), at(2)].concat()))));
        resolver.resolve("nn1", 1, LastKnown).await.unwrap();
        let second = SocketAddr::from(([10, 0, 0, 2], 1));
        resolver.remember("nn1", second);
        let (addresses, reached) = resolver.resolve("nn1", 1, LastKnown).await.unwrap();
        assert_eq!((addresses[0], addresses.len(), reached), (second, 2, Some(second)));
        assert_eq!(resolver.resolve("nn1", 7, LastKnown).await.unwrap().1, None);
    }

    #[tokio::test]
    async fn the_resolver_caches_a_bounded_number_of_names() {
        let resolver = Resolver::new(Box::new(|answer| answer.give(Ok(at(1)))));
        for no in 0..MAX_NAMES + 10 {
            resolver.resolve(&format!("host{no}"), 1, LastKnown).await.unwrap();
        }
        assert_eq!(resolver.names().len(), MAX_NAMES);
    }
}
