//! Settings per nameservice and NameNode: `key`, `key.NS`, `key.NS.NN`.
//!
//! Java: `DFSUtil`, `DFSUtilClient`, `HAUtil`.

use super::{
    address::{HostPort, QuorumJournalUri, QuorumJournalUriError},
    configuration::Configuration,
    error::ConfError,
};
use crate::keys::{
    HA_NAMENODES, HTTP_POLICY, INTERNAL_NAMESERVICES, NAMENODE_HTTP_ADDRESS,
    NAMENODE_HTTPS_ADDRESS, NAMENODE_RPC_ADDRESS, NAMESERVICES,
};

pub(super) use crate::keys::NAMESERVICE_ID;
pub(crate) use crate::keys::SHARED_EDITS_DIR;
pub(crate) const GROUP_NAMES: &str = "dfs.namenode.edits.qjournals.resolution-enabled";

/// The default RPC port of a NameNode. Java: `DFS_NAMENODE_RPC_PORT_DEFAULT`.
pub const NAMENODE_RPC_PORT: u16 = 8020;

/// One NameNode of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NameNodeAddress {
    /// The NameNode's nameservice; `None` in a cluster without nameservices.
    pub nameservice: Option<String>,
    /// The NameNode's ID within the nameservice; `None` without high availability.
    pub namenode: Option<String>,
    /// The unresolved address of the NameNode's RPC server.
    pub address: HostPort,
}

/// An invalid setting for the shared edits of a nameservice.
#[derive(Debug, thiserror::Error)]
pub enum SharedEditsError {
    /// A value cannot be read.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// The NameNodes of one nameservice have different values.
    #[error(
        "{SHARED_EDITS_DIR}.{nameservice}.* differs between the NameNodes of {nameservice}: {found:?}"
    )]
    Differing {
        /// The nameservice.
        nameservice: String,
        /// The values found, one per NameNode; `None` for a NameNode that has no value.
        found: Vec<Option<String>>,
    },
    /// The value is not a `qjournal://` address.
    #[error("{SHARED_EDITS_DIR}: {0}")]
    Uri(#[from] QuorumJournalUriError),
}

/// All configured nameservices.
pub fn nameservices(conf: &Configuration) -> Result<Vec<String>, ConfError> {
    conf.strings(NAMESERVICES)
}

/// Returns the nameservices that this cluster runs: `dfs.internal.nameservices` if set, and
/// otherwise all nameservices.
pub fn internal_nameservices(conf: &Configuration) -> Result<Vec<String>, ConfError> {
    let internal = conf.strings(INTERNAL_NAMESERVICES)?;
    if internal.is_empty() { nameservices(conf) } else { Ok(internal) }
}

/// Returns the NameNode IDs of a nameservice. The list is empty without high availability.
pub fn namenode_ids(conf: &Configuration, nameservice: &str) -> Result<Vec<String>, ConfError> {
    conf.strings(&suffixed_key(HA_NAMENODES, Some(nameservice), None))
}

/// Builds `key.NS.NN`, `key.NS`, `key.NN` or `key`. A missing or empty suffix is omitted together
/// with its dot.
pub fn suffixed_key(key: &str, nameservice: Option<&str>, namenode: Option<&str>) -> String {
    let suffixes =
        [nameservice, namenode].into_iter().flatten().filter(|suffix| !suffix.is_empty());
    suffixes.fold(key.to_owned(), |key, suffix| format!("{key}.{suffix}"))
}

/// Returns the most specific of `key.NS.NN`, `key.NS` and `key` that is set. Hadoop instead copies
/// the specific value to the plain key: `DFSUtil.setGenericConf`.
pub fn effective_key(
    conf: &Configuration,
    key: &str,
    nameservice: &str,
    namenode: Option<&str>,
) -> String {
    let special = suffixed_key(key, Some(nameservice), namenode);
    let general = suffixed_key(key, Some(nameservice), None);
    let set = [special, general].into_iter().find(|candidate| conf.raw(candidate).is_some());
    set.unwrap_or_else(|| key.to_owned())
}

/// Returns the RPC address of every NameNode that has one, in configuration order. Java:
/// `DFSUtilClient.getAddresses`.
pub fn namenode_rpc_addresses(conf: &Configuration) -> Result<Vec<NameNodeAddress>, ConfError> {
    let mut found = Vec::new();
    for nameservice in or_none(nameservices(conf)?) {
        let ids = namenode_ids(conf, nameservice.as_deref().unwrap_or_default())?;
        for namenode in or_none(ids) {
            let key =
                suffixed_key(NAMENODE_RPC_ADDRESS, nameservice.as_deref(), namenode.as_deref());
            if let Some(address) = conf.optional_address(&key, NAMENODE_RPC_PORT)? {
                found.push(NameNodeAddress { nameservice: nameservice.clone(), namenode, address });
            }
        }
    }
    Ok(found)
}

/// Wraps each ID in `Some`, or returns a single `None` if there are no IDs. Java:
/// `emptyAsSingletonNull`.
fn or_none(ids: Vec<String>) -> Vec<Option<String>> {
    if ids.is_empty() { vec![None] } else { ids.into_iter().map(Some).collect() }
}

/// Whether the cluster's web servers use only HTTPS.
pub fn is_https_only(conf: &Configuration) -> Result<bool, ConfError> {
    Ok(conf.trimmed(HTTP_POLICY)?.is_some_and(|policy| policy.eq_ignore_ascii_case("HTTPS_ONLY")))
}

/// Returns the possible base URLs of a NameNode's web server. There can be several, because the
/// default port changed in Hadoop 3.
pub fn namenode_web_servers(
    conf: &Configuration,
    namenode: &NameNodeAddress,
) -> Result<Vec<String>, ConfError> {
    let (scheme, key, ports) = match is_https_only(conf)? {
        true => ("https", NAMENODE_HTTPS_ADDRESS, [9871, 50_470]),
        false => ("http", NAMENODE_HTTP_ADDRESS, [9870, 50_070]),
    };
    let nameservice = namenode.nameservice.as_deref().unwrap_or_default();
    let key = effective_key(conf, key, nameservice, namenode.namenode.as_deref());
    let listens = conf.optional_address(&key, ports[0])?;
    let host = &namenode.address.host;
    let server = |port| format!("{scheme}://{}", HostPort { host: host.clone(), port });
    Ok(match listens {
        Some(address) if !address.is_wildcard() => vec![format!("{scheme}://{address}")],
        Some(HostPort { port, .. }) if !conf.is_default(&key) => vec![server(port)],
        _ => ports.map(server).into(),
    })
}

/// Returns the shared edits directory of a nameservice, as its NameNodes resolve it:
/// `dfs.namenode.shared.edits.dir.NS.NN`, then the key with `.NS`, then the plain key. If the
/// per-NameNode values differ, the more general key is used. Returns `None` if no key is set.
pub fn shared_edits_dir(
    conf: &Configuration,
    nameservice: Option<&str>,
) -> Result<Option<String>, SharedEditsError> {
    let Some(nameservice) = nameservice else { return Ok(non_empty(conf, SHARED_EDITS_DIR)?) };
    let plain = shared_edits_value(conf, SHARED_EDITS_DIR, nameservice)?;
    match suffixed_shared_edits_dir(conf, nameservice) {
        Err(SharedEditsError::Differing { .. }) if plain.is_some() => Ok(plain),
        suffixed => Ok(suffixed?.or(plain)),
    }
}

/// Like [`shared_edits_dir`], but ignores the key without a suffix. A host's site files may have
/// only the key of its own NameNode.
pub(super) fn suffixed_shared_edits_dir(
    conf: &Configuration,
    nameservice: &str,
) -> Result<Option<String>, SharedEditsError> {
    let read = |namenode| {
        let key = suffixed_key(SHARED_EDITS_DIR, Some(nameservice), namenode);
        shared_edits_value(conf, &key, nameservice)
    };
    let (general, ids) = (read(None)?, namenode_ids(conf, nameservice)?);
    let found = ids.iter().map(|id| read(Some(id))).collect::<Result<Vec<_>, _>>()?;
    let mut values = found.iter().filter_map(|own| own.as_ref().or(general.as_ref()));
    let first = values.next().cloned();
    if values.all(|value| Some(value) == first.as_ref()) {
        return Ok(first.or(general));
    }
    let differing = || SharedEditsError::Differing { nameservice: nameservice.to_owned(), found };
    general.map(Some).ok_or_else(differing)
}

/// Reads a key the way a NameNode of the nameservice does, that is, with `dfs.nameservice.id` set.
pub(super) fn shared_edits_value(
    conf: &Configuration,
    key: &str,
    nameservice: &str,
) -> Result<Option<String>, ConfError> {
    if !conf.raw(key).is_some_and(|raw| raw.contains("${")) {
        return non_empty(conf, key);
    }
    let mut own = conf.clone();
    own.set(NAMESERVICE_ID, nameservice, "the NameNode");
    non_empty(&own, key)
}

fn non_empty(conf: &Configuration, key: &str) -> Result<Option<String>, ConfError> {
    Ok(conf.trimmed(key)?.filter(|value| !value.is_empty()))
}

/// Parses [`shared_edits_dir`] as a `qjournal://` address. To contact or count the JournalNodes,
/// use [`SharedJournal`](crate::journal_nodes::SharedJournal), because one DNS name may resolve to
/// all of them.
pub fn shared_journal(
    conf: &Configuration,
    nameservice: Option<&str>,
) -> Result<Option<QuorumJournalUri>, SharedEditsError> {
    let dir = shared_edits_dir(conf, nameservice)?;
    let Some(dir) = dir else { return Ok(None) };
    // The `GROUP_NAMES` setting controls how the host names are resolved, so the URI is unusable if
    // that setting cannot be read.
    conf.boolean(GROUP_NAMES)?;
    Ok(Some(QuorumJournalUri::parse(&dir)?))
}

/// Checks the addresses of the JournalNodes.
pub fn check_journal_addresses(conf: &Configuration) -> Result<(), ConfError> {
    let nameservices = internal_nameservices(conf)?;
    let named = nameservices.iter().map(|name| Some(name.as_str()));
    for nameservice in named.chain([None]) {
        let journal = shared_journal(conf, nameservice);
        let Err(SharedEditsError::Uri(QuorumJournalUriError::Address { text, source })) = journal
        else {
            continue;
        };
        let has_it =
            |key: &&str| conf.trimmed(key).is_ok_and(|value| value.as_ref() == Some(&text));
        let keys = conf.written().map(|(key, _)| key);
        let key = keys.filter(|key| key.starts_with(SHARED_EDITS_DIR)).find(has_it);
        let key = key.unwrap_or(SHARED_EDITS_DIR).to_owned();
        let expected = format!("qjournal://host:port;host:port;host:port/journal, but {source}");
        return Err(ConfError::BadValue { origin: conf.place(&key), key, value: text, expected });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Environment;

    fn conf(pairs: &[(&str, &str)]) -> Configuration {
        let mut conf = Configuration::empty(Environment::empty());
        pairs.iter().for_each(|(key, value)| conf.set(key, value, "test"));
        conf
    }

    #[test]
    fn internal_nameservices_win_over_all() {
        let mut conf = conf(&[("dfs.nameservices", "a, b ,far")]);
        assert_eq!(internal_nameservices(&conf).unwrap(), ["a", "b", "far"]);
        conf.set("dfs.internal.nameservices", "a,b", "test");
        assert_eq!(internal_nameservices(&conf).unwrap(), ["a", "b"]);
        assert_eq!(nameservices(&conf).unwrap(), ["a", "b", "far"]);
    }

    #[test]
    fn the_most_specific_key_that_is_set_is_read() {
        let key = "dfs.ha.zkfc.port";
        let mut conf = conf(&[(key, "1")]);
        assert_eq!(effective_key(&conf, key, "ns", Some("nn1")), key);
        conf.set("dfs.ha.zkfc.port.ns", "2", "test");
        assert_eq!(effective_key(&conf, key, "ns", Some("nn1")), "dfs.ha.zkfc.port.ns");
        conf.set("dfs.ha.zkfc.port.ns.nn1", "3", "test");
        assert_eq!(effective_key(&conf, key, "ns", Some("nn1")), "dfs.ha.zkfc.port.ns.nn1");
        assert_eq!(effective_key(&conf, key, "ns", Some("nn2")), "dfs.ha.zkfc.port.ns");
    }

    #[test]
    fn shared_edits_are_looked_up_as_namenodes_do() {
        let uri = "qjournal://n1/j";
        let mut conf = conf(&[
            ("dfs.ha.namenodes.ns", "nn1,nn2"),
            ("dfs.namenode.shared.edits.dir.ns.nn1", uri),
            ("dfs.namenode.shared.edits.dir.ns.nn2", uri),
        ]);
        assert_eq!(shared_edits_dir(&conf, None).unwrap(), None);
        assert_eq!(shared_edits_dir(&conf, Some("ns")).unwrap().as_deref(), Some(uri));
        assert_eq!(shared_edits_dir(&conf, Some("other")).unwrap(), None);
        conf.set("dfs.namenode.shared.edits.dir.ns.nn2", "qjournal://n2/j", "test");
        let error = shared_edits_dir(&conf, Some("ns")).unwrap_err();
        assert!(matches!(error, SharedEditsError::Differing { .. }));
        conf.set("dfs.namenode.shared.edits.dir.ns", "qjournal://n3/j", "test");
        assert_eq!(shared_journal(&conf, Some("ns")).unwrap().unwrap().journal_id, "j");
        conf.set("dfs.namenode.shared.edits.dir", " qjournal://n4/k ", "test");
        let found =
            |conf: &Configuration, name| shared_edits_dir(conf, Some(name)).unwrap().unwrap();
        assert_eq!(found(&conf, "ns"), "qjournal://n3/j");
        assert_eq!(found(&conf, "other"), "qjournal://n4/k");
        conf.set("dfs.namenode.shared.edits.dir.ns.nn2", uri, "test");
        assert_eq!(found(&conf, "ns"), uri);
        conf.set("dfs.namenode.shared.edits.dir", "file:///x", "test");
        assert!(matches!(shared_journal(&conf, None), Err(SharedEditsError::Uri(_))));
    }

    #[test]
    fn a_cluster_without_nameservices_has_one_namenode() {
        let conf = conf(&[("dfs.namenode.rpc-address", "nn:9000")]);
        let found = namenode_rpc_addresses(&conf).unwrap();
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].nameservice.as_deref(), found[0].address.port), (None, 9000));
    }

    #[test]
    fn a_wrong_address_among_the_journalnodes_is_named_with_its_key() {
        let key = "dfs.namenode.shared.edits.dir.a";
        let check = |value: &str| {
            check_journal_addresses(&conf(&[("dfs.nameservices", "a"), (key, value)]))
                .map_err(|error| error.to_string())
        };
        for bad in ["node2:848S", "node2:99999", "node2：8485", "node2 :8485", "n1,n2", "\"node2\""]
        {
            let error = check(&format!("qjournal://node1:8485;{bad};node3:8485/a")).unwrap_err();
            assert!(error.starts_with(&format!("{key} = ")) && error.contains(&format!("{bad:?}")));
        }
        for good in ["qjournal://node1;node2:8485;/a", "file:///mnt/edits", ""] {
            assert_eq!(check(good), Ok(()), "{good}");
        }
    }
}
