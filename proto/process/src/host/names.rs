//! Forward and reverse resolution of host names.

use std::net::{IpAddr, ToSocketAddrs};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use dns_lookup::{LookupError, LookupErrorKind, lookup_addr};

use super::dns::is_reverse_name_absent;
use crate::expiring_cache::ExpiringCache;
use crate::program::LOOKUP_TIMEOUT;

/// The timeout of a reverse lookup that refreshes a cached name. It is short because connections
/// wait for the lookup, and DNS may be down.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(250);

/// How long a name is cached. The cache avoids a DNS round trip for every connection (HDFS-17776).
const NAME_CACHE_TTL: Duration = Duration::from_secs(60);

/// The maximum number of addresses whose names are cached.
const MAX_CACHED_NAMES: usize = 4096;

/// Forward and reverse resolution of host names.
pub trait HostNames: Send + Sync + std::fmt::Debug {
    /// Returns the host name of an address, or the address as text if it has no name. Java:
    /// `DNSDomainNameResolver.getHostnameByIP`.
    fn name_of(&self, address: IpAddr) -> String;

    /// Returns the addresses of a host name. The list is empty if the name does not resolve.
    fn addresses_of(&self, name: &str) -> Vec<IpAddr>;

    /// Returns the fully qualified name of this host. Java: `SecurityUtil.getLocalHostName`.
    fn local_name(&self) -> String;
}

/// Resolves names through the operating system: the hosts file, DNS and any other source in the
/// name service switch. Lookups block. Results of `name_of` are cached for a minute, and for longer
/// while DNS is slow or down.
#[derive(Debug)]
pub struct SystemHostNames {
    names: ExpiringCache<IpAddr, String>,
}

impl SystemHostNames {
    /// Creates a resolver with an empty cache.
    pub fn new() -> SystemHostNames {
        SystemHostNames { names: ExpiringCache::new(MAX_CACHED_NAMES) }
    }
}

impl Default for SystemHostNames {
    fn default() -> Self {
        SystemHostNames::new()
    }
}

impl HostNames for SystemHostNames {
    fn name_of(&self, address: IpAddr) -> String {
        let address = address.to_canonical();
        let text = address.to_string();
        self.names.find_or_ask(&address, Instant::now(), |earlier| {
            let earlier = earlier.filter(|name| *name != text);
            let limit = if earlier.is_some() { REFRESH_TIMEOUT } else { LOOKUP_TIMEOUT };
            let has_earlier = earlier.is_some();
            let is_absent = move || !has_earlier || is_reverse_name_absent(address);
            let name = reverse_lookup(move || lookup_addr(&address), is_absent, limit, earlier);
            (name.unwrap_or_else(|| text.clone()), NAME_CACHE_TTL)
        })
    }

    fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
        let addresses = (name, 0).to_socket_addrs();
        addresses.map(|found| found.map(|address| address.ip()).collect()).unwrap_or_default()
    }

    fn local_name(&self) -> String {
        let short = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let Some(address) = self.addresses_of(&short).into_iter().next() else { return short };
        let name = self.name_of(address);
        if name.parse::<IpAddr>().is_ok() { short } else { name }
    }
}

/// Performs a reverse lookup. Returns `None` if the address has no name and `is_absent` confirms
/// this result. Returns the `earlier` name after any other failure, or after `timeout`.
fn reverse_lookup(
    look_up: impl FnOnce() -> Result<String, LookupError> + Send + 'static,
    is_absent: impl Fn() -> bool + Send + 'static,
    timeout: Duration,
    earlier: Option<String>,
) -> Option<String> {
    let (sender, result) = mpsc::channel();
    // The sender is dropped after a temporary failure, or if the thread cannot be started.
    let run = move || match look_up().map_err(|error| error.kind()) {
        Ok(name) => sender.send(Some(name.strip_suffix('.').unwrap_or(&name).to_owned())),
        Err(LookupErrorKind::NoName | LookupErrorKind::NoData) if is_absent() => sender.send(None),
        Err(_) => Ok(()),
    };
    let _ = thread::Builder::new().name("lookup".to_owned()).spawn(run);
    result.recv_timeout(timeout).unwrap_or(earlier)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_name_survives_an_outage_of_dns_but_not_its_deletion() {
        let earlier = || Some("old.example".to_owned());
        let after = |found| reverse_lookup(move || found, || true, LOOKUP_TIMEOUT, earlier());
        assert_eq!(after(Ok("nn01.example.".to_owned())).as_deref(), Some("nn01.example"));
        assert_eq!(after(Err(LookupError::new(libc::EAI_NONAME))), None);
        assert_eq!(after(Err(LookupError::new(libc::EAI_AGAIN))), earlier());
        let hidden_outage = || Err(LookupError::new(libc::EAI_NONAME));
        assert_eq!(reverse_lookup(hidden_outage, || false, LOOKUP_TIMEOUT, earlier()), earlier());
        let (_reply, pending) = mpsc::channel();
        let hangs = move || Ok(pending.recv().unwrap_or_default());
        assert_eq!(reverse_lookup(hangs, || true, Duration::ZERO, earlier()), earlier());
    }

    #[test]
    fn loopback_has_a_name_or_stays_itself() {
        let name = SystemHostNames::new().name_of("127.0.0.1".parse().unwrap());
        assert!(!name.is_empty());
        assert!(!SystemHostNames::new().local_name().is_empty());
    }
}
