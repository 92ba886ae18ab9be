use std::{
    net::{IpAddr, ToSocketAddrs},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use dns_lookup::{LookupError, LookupErrorKind, lookup_addr};
use ipnet::IpNet;

use super::{error::SecurityError, expiring_cache::ExpiringCache};
use crate::{conf::trimmed_strings, host::dns::is_reverse_name_absent, process::LOOKUP_TIMEOUT};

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

/// A list of hosts by address, address range or name; `*` alone matches every host, an empty list
/// matches none.
///
/// Names are resolved once, when the list is parsed. A name that does not resolve is skipped with a
/// warning. Java: `MachineList`. Unlike in Hadoop, IPv6 ranges are supported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MachineList {
    all: bool,
    ranges: Vec<IpNet>,
}

impl MachineList {
    /// Reads the comma-separated list that `key` holds.
    pub fn parse(
        key: &str,
        text: &str,
        names: &dyn HostNames,
    ) -> Result<MachineList, SecurityError> {
        let entries = trimmed_strings(text);
        let mut list = MachineList { all: entries == ["*"], ranges: Vec::new() };
        if list.all {
            return Ok(list);
        }
        for entry in entries {
            if entry.contains('/') {
                let bad =
                    || SecurityError::BadAddressRange { key: key.to_owned(), entry: entry.clone() };
                list.ranges.push(entry.parse().map_err(|_| bad())?);
                continue;
            }
            // Hadoop uses only the first address of a name.
            match entry.parse().ok().or_else(|| names.addresses_of(&entry).first().copied()) {
                Some(address) => list.ranges.push(IpAddr::to_canonical(&address).into()),
                None => tracing::warn!("{key}: host {entry:?} cannot be resolved and is ignored"),
            }
        }
        Ok(list)
    }

    /// Whether the host of this address is in the list.
    pub fn includes(&self, address: IpAddr) -> bool {
        self.all || self.ranges.iter().any(|range| range.contains(&address.to_canonical()))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// A resolver that is backed by a fixed table.
    #[derive(Debug, Default)]
    pub(in crate::security) struct Names(pub(in crate::security) BTreeMap<String, IpAddr>);

    impl HostNames for Names {
        fn name_of(&self, address: IpAddr) -> String {
            let found = self.0.iter().find(|(_, known)| **known == address);
            found.map_or(address.to_string(), |(name, _)| name.clone())
        }

        fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
            name.parse().ok().or(self.0.get(name).copied()).into_iter().collect()
        }

        fn local_name(&self) -> String {
            "local.example".to_owned()
        }
    }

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

    fn includes(text: &str, address: &str) -> bool {
        let names = Names([("nn01".to_owned(), "1.2.3.4".parse().unwrap())].into());
        let list = MachineList::parse("k", text, &names).unwrap();
        list.includes(address.parse().unwrap())
    }

    /// JN-036. Compared with Hadoop 3.4.3's MachineList.
    #[test]
    fn lists_are_read_as_java_reads_them() {
        let rows = [
            ("*", true, true),
            ("1.2.3.4", true, false),
            ("1.2.3.0/24", true, true),
            ("1.2.3.4/32", true, false),
            ("1.2.3.5/31", true, true),
            ("*,1.2.3.4", true, false),
            ("", false, false),
            ("unknown.invalid, 1.2.3.4", true, false),
            ("nn01", true, false),
            ("0.0.0.0/0", true, true),
            ("10.0.0.0/8", false, false),
        ];
        for (text, first, second) in rows {
            assert_eq!(
                (includes(text, "1.2.3.4"), includes(text, "1.2.3.5")),
                (first, second),
                "{text:?}"
            );
        }
    }

    #[test]
    fn ipv6_and_mapped_addresses_are_compared_by_value() {
        assert!(includes("1.2.3.4", "::ffff:1.2.3.4"));
        assert!(includes("fe80::/10", "fe80::1"));
        assert!(!includes("fe80::/10", "1.2.3.4"));
        assert!(includes("::1", "0:0:0:0:0:0:0:1"));
    }

    #[test]
    fn a_bad_range_names_its_key() {
        for entry in ["1.2.3.4/33", "nn01/8", "1.2.3.4/", "/8", "1.2.3.4/-1"] {
            let error = MachineList::parse("k.hosts", entry, &Names::default()).unwrap_err();
            assert!(error.to_string().contains(" in k.hosts: expected"), "{error}");
        }
    }
}
