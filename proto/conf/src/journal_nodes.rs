//! Resolves the JournalNodes of a journal whose URI has one DNS name for all of them
//! (`dfs.namenode.edits.qjournals.resolution-enabled`). Java: `Util.getAddressesList`,
//! `DNSDomainNameResolver`.
//!
//! The number of JournalNodes determines the size of a quorum. A lookup is therefore ignored if it
//! fails, or if it finds fewer nodes than an earlier lookup of this process. Otherwise a DNS server
//! that omits nodes which are down could turn a minority into a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::LazyLock;

use hadoop_process::host::names::{HostNames, SystemHostNames};
use parking_lot::Mutex;
use tokio::task::spawn_blocking;
use tracing::warn;

use crate::nameservices::{GROUP_NAMES, SHARED_EDITS_DIR, SharedEditsError};
use crate::{ConfError, Configuration, HostPort, QuorumJournalUri};

/// The URI of a journal, and whether its host names must be expanded through DNS.
#[derive(Clone, Debug)]
pub struct SharedJournal {
    /// The address in the configuration.
    pub written: QuorumJournalUri,
    /// Whether each name may resolve to several JournalNodes.
    pub has_group_names: bool,
}

/// The DNS name that represents all JournalNodes cannot be resolved.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot resolve {0}, which must resolve to all JournalNodes because {GROUP_NAMES} is enabled; \
     check DNS and {SHARED_EDITS_DIR}"
)]
pub struct NoAddress(String);

/// Converts the error for public functions whose error type has no matching variant.
impl From<NoAddress> for SharedEditsError {
    fn from(error: NoAddress) -> Self {
        let (key, origin) = (SHARED_EDITS_DIR.to_owned(), "the site files".to_owned());
        let expected = format!("a resolvable host name ({error})");
        ConfError::BadValue { key, value: error.0, origin, expected }.into()
    }
}

impl SharedJournal {
    /// Wraps an address returned by [`shared_journal`](crate::nameservices::shared_journal).
    pub fn new(conf: &Configuration, written: QuorumJournalUri) -> Self {
        Self { written, has_group_names: conf.boolean(GROUP_NAMES).unwrap_or_default() }
    }

    /// Returns the URI with every JournalNode listed by its own name. If one name stands for all
    /// nodes, each call performs a blocking DNS lookup, and fails if the name has never resolved.
    pub fn resolve(&self) -> Result<QuorumJournalUri, NoAddress> {
        static NAMES: LazyLock<SystemHostNames> = LazyLock::new(SystemHostNames::new);
        static KNOWN: Mutex<Known> = Mutex::new(Known(BTreeMap::new()));
        resolve_with(self, &*NAMES, &KNOWN)
    }

    /// Like [`Self::resolve`], for a caller that must not block.
    pub async fn resolve_apart(&self) -> Result<QuorumJournalUri, NoAddress> {
        if !self.has_group_names {
            return Ok(self.written.clone());
        }
        let owned = self.clone();
        let resolved = spawn_blocking(move || owned.resolve()).await;
        resolved.unwrap_or_else(|_| Err(NoAddress(self.written.to_string())))
    }
}

fn resolve_with(
    SharedJournal { written: journal, has_group_names }: &SharedJournal,
    names: &dyn HostNames,
    known: &Mutex<Known>,
) -> Result<QuorumJournalUri, NoAddress> {
    if !has_group_names {
        return Ok(journal.clone());
    }
    let mut nodes = BTreeMap::new();
    for group in &journal.journal_nodes {
        let found = members(group, names);
        let mut known = known.lock();
        let members = known.update(group, found);
        if members.is_empty() {
            return Err(NoAddress(group.host.clone()));
        }
        nodes.extend(members.into_iter().map(|node| (node.to_string(), node)));
    }
    let journal_nodes = nodes.into_values().collect();
    Ok(QuorumJournalUri { journal_nodes, ..journal.clone() })
}

/// Returns the nodes that a name resolves to. Each node is identified by its reverse DNS name,
/// because Kerberos tickets and certificates are issued for that name. The IP address is used
/// instead if it has no name, or shares its name with another node.
fn members(group: &HostPort, names: &dyn HostNames) -> Vec<HostPort> {
    let addresses: BTreeSet<_> =
        names.addresses_of(&group.host).iter().map(IpAddr::to_canonical).collect();
    let mut by_name: BTreeMap<String, Vec<IpAddr>> = BTreeMap::new();
    for address in addresses {
        by_name.entry(names.name_of(address)).or_default().push(address);
    }
    let hosts = by_name.into_iter().flat_map(|(name, addresses)| {
        let of_kind = |is_v4| addresses.iter().filter(|one| one.is_ipv4() == is_v4).count();
        // A single node may have both an IPv4 and an IPv6 address.
        let is_one = of_kind(true) <= 1 && of_kind(false) <= 1;
        if is_one { vec![name] } else { addresses.iter().map(IpAddr::to_string).collect() }
    });
    hosts.map(|host| HostPort { host, port: group.port }).collect()
}

/// The nodes that each name has resolved to.
#[derive(Debug, Default)]
struct Known(BTreeMap<String, Group>);

#[derive(Debug, Default)]
struct Group {
    nodes: Vec<HostPort>,
    /// The number of nodes in the last lookup, kept so that each change is logged only once.
    found: usize,
}

impl Known {
    /// Stores the result of a lookup, unless it has fewer nodes than the stored result. Returns the
    /// stored nodes.
    fn update(&mut self, name: &HostPort, found: Vec<HostPort>) -> Vec<HostPort> {
        let group = self.0.entry(name.to_string()).or_default();
        let (now, before) = (found.len(), group.nodes.len());
        if now >= before {
            group.nodes = found;
        } else if now != group.found {
            warn!(
                "the number of JournalNodes in DNS for {name} changed from {before} to {now}; \
                 still assuming that there are {before}. DNS must list all JournalNodes, \
                 including those that are down. If you removed JournalNodes, reload this daemon"
            );
        }
        group.found = now;
        group.nodes.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nameservices::shared_journal;
    use crate::{Configuration, Environment};

    /// The addresses that the name `all` resolves to, each with its reverse DNS name.
    #[derive(Debug)]
    struct Names(Vec<(&'static str, &'static str)>);

    impl HostNames for Names {
        fn name_of(&self, address: IpAddr) -> String {
            let text = address.to_string();
            let found = self.0.iter().find(|(known, name)| *known == text && !name.is_empty());
            found.map_or(text, |(_, name)| (*name).to_owned())
        }

        fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
            assert_eq!(name, "all");
            self.0.iter().map(|(address, _)| address.parse().unwrap()).collect()
        }

        fn local_name(&self) -> String {
            unreachable!()
        }
    }

    const THREE: [(&str, &str); 3] =
        [("10.0.0.3", "jn3"), ("10.0.0.1", "jn1"), ("10.0.0.2", "jn2")];

    fn written(is_on: &str) -> SharedJournal {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("dfs.namenode.shared.edits.dir", "qjournal://all:18485/j", "test");
        conf.set("dfs.namenode.edits.qjournals.resolution-enabled", is_on, "test");
        SharedJournal::new(&conf, shared_journal(&conf, None).unwrap().unwrap())
    }

    fn found(names: &[(&'static str, &'static str)], known: &Mutex<Known>) -> String {
        match resolve_with(&written("true"), &Names(names.to_vec()), known) {
            Ok(journal) => journal.to_string(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn one_name_stands_for_all_nodes_only_if_that_is_configured() {
        let known = Mutex::default();
        assert_eq!(found(&THREE, &known), "qjournal://jn1:18485;jn2:18485;jn3:18485/j");
        let plain = resolve_with(&written("false"), &Names(THREE.to_vec()), &known).unwrap();
        assert_eq!(plain.to_string(), "qjournal://all:18485/j");
    }

    #[test]
    fn a_shorter_answer_does_not_make_a_minority_a_majority() {
        let known = Mutex::default();
        let nowhere = found(&[], &known);
        assert!(nowhere.contains("all") && nowhere.contains("resolution-enabled"), "{nowhere}");
        let all = found(&THREE, &known);
        assert_eq!(found(&THREE[..1], &known), all);
        assert_eq!(found(&[], &known), all);
        let mut moved = THREE;
        moved[0] = ("10.0.0.4", "jn4");
        assert_eq!(found(&moved, &known), all.replace("jn3", "jn4"));
    }

    #[test]
    fn nodes_are_counted_and_not_names_or_addresses() {
        let same = THREE.map(|(address, _)| (address, "all"));
        let addresses = "qjournal://10.0.0.1:18485;10.0.0.2:18485;10.0.0.3:18485/j";
        assert_eq!(found(&same, &Mutex::default()), addresses);
        assert_eq!(found(&THREE.map(|(address, _)| (address, "")), &Mutex::default()), addresses);
        let both = [("10.0.0.1", "jn1"), ("fd00::1", "jn1")];
        assert_eq!(found(&both, &Mutex::default()), "qjournal://jn1:18485/j");
    }
}
