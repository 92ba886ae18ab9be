//! Which keys take the suffixes `.NAMESERVICE` and `.NAMESERVICE.NAMENODE`.

use itertools::Itertools;

use crate::configuration::Configuration;
use crate::generic_options::COMMAND_LINE;
use crate::keys;
use crate::nameservices::{namenode_ids, suffixed_key};

/// The keys that can have a separate value for each NameNode (`NameNode.NAMENODE_SPECIFIC_KEYS`).
pub const OF_NAMENODES: [&str; 26] = [
    keys::NAMENODE_RPC_ADDRESS,
    keys::NAMENODE_RPC_BIND_HOST,
    keys::NAMENODE_NAME_DIR,
    keys::NAMENODE_EDITS_DIR,
    keys::SHARED_EDITS_DIR,
    "dfs.namenode.checkpoint.dir",
    "dfs.namenode.checkpoint.edits.dir",
    keys::NAMENODE_LIFELINE_RPC_ADDRESS,
    "dfs.namenode.lifeline.rpc-bind-host",
    keys::NAMENODE_SERVICERPC_ADDRESS,
    "dfs.namenode.servicerpc-bind-host",
    keys::NAMENODE_HTTP_ADDRESS,
    keys::NAMENODE_HTTPS_ADDRESS,
    "dfs.namenode.http-bind-host",
    "dfs.namenode.https-bind-host",
    keys::NAMENODE_KEYTAB_FILE,
    keys::NAMENODE_SECONDARY_HTTP_ADDRESS,
    "dfs.namenode.secondary.https-address",
    "dfs.secondary.namenode.keytab.file",
    "dfs.namenode.backup.address",
    "dfs.namenode.backup.http-address",
    "dfs.namenode.backup.dnrpc-address",
    keys::NAMENODE_KERBEROS_PRINCIPAL,
    "dfs.namenode.kerberos.internal.spnego.principal",
    "dfs.ha.fencing.methods",
    keys::HA_ZKFC_PORT,
];

/// The keys that can have a separate value for each controller
/// (`ZKFailoverController.ZKFC_CONF_KEYS`).
pub const OF_CONTROLLERS: [&str; 5] = [
    keys::HA_ZOOKEEPER_QUORUM,
    "ha.zookeeper.session-timeout.ms",
    "ha.zookeeper.parent-znode",
    "ha.zookeeper.acl",
    "ha.zookeeper.auth",
];

/// The keys that exist only in `zkfc-rs`. Each can have a separate value for each controller.
pub const OF_ZKFC_RS: [&str; 17] = [
    "dfs.ha.zkfc.rs.fencing.graceful-connect-timeout.ms",
    "dfs.ha.zkfc.rs.fencing.shell.comma",
    "dfs.ha.zkfc.rs.fencing.shell.export-secrets",
    "dfs.ha.zkfc.rs.fencing.shell.timeout",
    "dfs.ha.zkfc.rs.fencing.ssh.command-timeout",
    "dfs.ha.zkfc.rs.fencing.ssh.config-file",
    "dfs.ha.zkfc.rs.fencing.ssh.keep-login",
    "dfs.ha.zkfc.rs.fencing.ssh.known-hosts",
    "dfs.ha.zkfc.rs.fencing.ssh.known-hosts-file",
    "dfs.ha.zkfc.rs.fencing.test-interval",
    "dfs.ha.zkfc.rs.http-address",
    "dfs.ha.zkfc.rs.run-dir",
    "dfs.ha.zkfc.rs.self-fencing",
    "dfs.ha.zkfc.rs.zookeeper.jaas-file",
    "dfs.ha.zkfc.rs.zookeeper.jaas-section",
    "dfs.ha.zkfc.rs.zookeeper.kerberos",
    "dfs.ha.zkfc.rs.zookeeper.principal",
];

/// The prefix of [`OF_ZKFC_RS`]. No other program reads a key with this prefix.
const ZKFC_RS_PREFIX: &str = "dfs.ha.zkfc.rs.";

/// The keys that take only the suffix of a nameservice.
const OF_NAMESERVICES: [&str; 3] =
    [keys::AUTOMATIC_FAILOVER, keys::HA_NAMENODES, "dfs.journalnode.edits.dir"];

/// Hadoop's keys that look like one of the keys above with a suffix.
const LONGER_KEYS: [&str; 6] = [
    "dfs.journalnode.edits.dir.perm",
    "dfs.namenode.edits.dir.minimum",
    "dfs.namenode.edits.dir.required",
    "dfs.namenode.kerberos.principal.pattern",
    "dfs.namenode.name.dir.restore",
    "dfs.namenode.rpc-address.auxiliary-ports",
];

/// No key with one of these prefixes takes a suffix, unless a list above has the key. Elsewhere,
/// Hadoop's clients have more keys with suffixes.
const KNOWN_PREFIXES: [&str; 4] = ["dfs.ha.", "dfs.journalnode.", "dfs.qjournal.", "ha."];

/// The most specific suffix that a key takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// The key takes no suffix.
    Global,
    /// The key takes `.NAMESERVICE`.
    Nameservice,
    /// The key takes `.NAMESERVICE` and `.NAMESERVICE.NAMENODE`.
    NameNode,
}

impl Scope {
    /// Returns the scope of a key without a suffix.
    pub fn of(key: &str) -> Self {
        listed_keys().find(|(listed, _)| *listed == key).map_or(Self::Global, |(_, scope)| scope)
    }
}

fn listed_keys() -> impl Iterator<Item = (&'static str, Scope)> {
    let of_namenodes = OF_NAMENODES.into_iter().chain(OF_CONTROLLERS).chain(OF_ZKFC_RS);
    let of_nameservices = OF_NAMESERVICES.map(|key| (key, Scope::Nameservice));
    let global = LONGER_KEYS.map(|key| (key, Scope::Global));
    of_namenodes.map(|key| (key, Scope::NameNode)).chain(of_nameservices).chain(global)
}

/// Whether `-D key` overrides the suffixed form of one of [`OF_ZKFC_RS`] in a file. The systemd unit
/// sets the run directory with `-D`, and its sandbox may allow no other directory.
pub fn is_overridden(conf: &Configuration, key: &str, suffixed: &str) -> bool {
    let is_option = |key| conf.origin(key) == COMMAND_LINE;
    OF_ZKFC_RS.contains(&key) && is_option(key) && !is_option(suffixed)
}

/// A key that is set, but has no effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IneffectiveKey {
    /// The key with its suffix.
    pub key: String,
    /// Where the key is set, and why it has no effect.
    pub message: String,
    /// How to correct the key.
    pub remedy: String,
}

/// Returns the keys whose suffix has no effect, and the unknown keys with the prefix of `zkfc-rs`.
/// Call this after reading all settings, because every key that has been read counts as known.
pub fn ineffective_keys(conf: &Configuration) -> Vec<IneffectiveKey> {
    let conf = conf.base();
    let suffixes = configured_suffixes(conf);
    // A key can take effect through a variable, as in `${KEY.${dfs.nameservice.id}}`.
    let is_variable = |key: &str, plain: &str| {
        let uses = [format!("${{{key}}}"), format!("${{{plain}.${{")];
        conf.written().any(|(_, value)| uses.iter().any(|text| value.contains(text)))
    };
    let examine = |key: &str| {
        let parts = split(conf, key, &suffixes);
        let plain = parts.map_or(key, |(plain, _)| plain);
        let (reason, remedy) = if key.starts_with(ZKFC_RS_PREFIX) && !OF_ZKFC_RS.contains(&plain) {
            let reason = "which has no effect, because this version of zkfc-rs has no such key";
            let remedy = "remove the key, or look up its name in docs/reference/configuration.md";
            (reason.to_owned(), remedy.to_owned())
        } else {
            objection(conf, plain, parts?.1, &suffixes)?
        };
        let message = format!("{} sets {}, {reason}", conf.place(key), key.escape_debug());
        let found = IneffectiveKey { key: key.to_owned(), message, remedy };
        (!is_variable(key, plain)).then_some(found)
    };
    conf.written().filter_map(|(key, _)| examine(key)).collect()
}

/// Whether a key has the prefix of `zkfc-rs`, but does not begin with any of its keys.
pub fn is_unknown_to_zkfc_rs(key: &str) -> bool {
    key.starts_with(ZKFC_RS_PREFIX) && !OF_ZKFC_RS.iter().any(|known| key.starts_with(known))
}

/// Returns the suffix of each nameservice and NameNode, with the scope that the suffix needs.
fn configured_suffixes(conf: &Configuration) -> Vec<(String, Scope)> {
    let lists = [keys::NAMESERVICES, keys::INTERNAL_NAMESERVICES, keys::NAMESERVICE_ID];
    let names = lists.into_iter().flat_map(|key| conf.strings(key).unwrap_or_default());
    let mut suffixes = Vec::new();
    for name in names.unique() {
        let ids = namenode_ids(conf, &name).unwrap_or_default();
        suffixes.push((name.clone(), Scope::Nameservice));
        suffixes.extend(ids.iter().map(|id| (format!("{name}.{id}"), Scope::NameNode)));
    }
    suffixes
}

/// Splits a key into a known key and a suffix. Returns `None` if the key has no such form.
fn split<'a>(
    conf: &Configuration,
    key: &'a str,
    suffixes: &[(String, Scope)],
) -> Option<(&'a str, &'a str)> {
    if listed_keys().any(|(listed, _)| listed == key) {
        return None;
    }
    let splits = key.match_indices('.').map(|(at, _)| (&key[..at], &key[at + 1..])).collect_vec();
    let is_listed = |plain| listed_keys().any(|(listed, _)| listed == plain);
    if let Some(found) = splits.iter().rfind(|(plain, _)| is_listed(*plain)) {
        return Some(*found);
    }
    // Any other ending could be the last word of a key that the daemons do not know.
    let is_id = |text: &str| {
        let ending = format!(".{text}");
        suffixes.iter().any(|(suffix, _)| suffix == text || suffix.ends_with(&ending))
    };
    let is_known = |plain: &str| {
        conf.was_read(plain) || KNOWN_PREFIXES.iter().any(|prefix| plain.starts_with(prefix))
    };
    let found = splits.into_iter().find(|(plain, suffix)| is_id(suffix) && is_known(plain));
    found.filter(|_| !conf.was_read(key))
}

/// Returns why the suffix has no effect on the key `plain`, and the remedy.
fn objection(
    conf: &Configuration,
    plain: &str,
    suffix: &str,
    suffixes: &[(String, Scope)],
) -> Option<(String, String)> {
    let scope = Scope::of(plain);
    if scope == Scope::Global {
        return Some((
            format!("which has no effect, because {plain} takes no suffix"),
            format!("set {plain} without a suffix on the hosts that need it, or remove the key"),
        ));
    }
    let valid = suffixes.iter().filter(|(_, needed)| *needed <= scope);
    let valid = valid.map(|(suffix, _)| format!(".{suffix}")).join(", ");
    match suffixes.iter().find(|(configured, _)| configured == suffix) {
        // A JournalNode needs no list of the nameservices, because each NameNode names its own.
        None if suffixes.is_empty() => None,
        None => Some((
            "whose suffix matches no nameservice or NameNode in the site files".to_owned(),
            format!(
                "use one of the suffixes {valid}, add the missing name to {} or {}, or remove the \
                 key",
                keys::NAMESERVICES,
                keys::HA_NAMENODES
            ),
        )),
        Some((_, needed)) if *needed > scope => Some((
            format!("which has no effect, because {plain} takes only the suffix of a nameservice"),
            format!("use one of the suffixes {valid}, or remove the key"),
        )),
        Some(_) => {
            is_overridden(conf, plain, &suffixed_key(plain, Some(suffix), None)).then(|| {
                let reason = format!("which has no effect, because -D {plain} overrides it");
                (reason, "remove either the key or the option".to_owned())
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Environment;

    const SELF_FENCING: &str = "dfs.ha.zkfc.rs.self-fencing";

    fn conf(key: &str) -> Configuration {
        let mut conf = Configuration::empty(Environment::empty());
        let ids = [("dfs.nameservices", "ns1,ns.2"), ("dfs.ha.namenodes.ns1", "nn1,nn2")];
        for (key, value) in ids.into_iter().chain([(key, "x")]) {
            conf.set(key, value, "hdfs-site.xml");
        }
        conf.raw("hadoop.security.authorization");
        conf
    }

    fn messages(conf: &Configuration) -> String {
        ineffective_keys(conf).into_iter().map(|found| found.message).collect()
    }

    #[test]
    fn each_listed_key_is_reported_exactly_with_the_suffixes_that_it_does_not_take() {
        for (key, scope) in listed_keys().filter(|(key, _)| *key != keys::HA_NAMENODES) {
            for (suffix, has_effect) in [
                ("", true),
                (".ns1", scope >= Scope::Nameservice),
                (".ns.2", scope >= Scope::Nameservice),
                (".ns1.nn2", scope == Scope::NameNode),
                (".nn1", false),
                (".ns9", false),
                (".NS1", false),
                (".ns1.nn9", false),
                (".nn1.ns1", false),
                (".ns.2.nn1", false),
            ] {
                let found = messages(&conf(&format!("{key}{suffix}")));
                assert_eq!(found.is_empty(), has_effect, "{key}{suffix}: {found}");
            }
        }
    }

    #[test]
    fn other_known_keys_take_no_suffix() {
        for key in [
            "dfs.ha.fencing.ssh.private-key-files",
            "dfs.journalnode.scrub.interval",
            "ha.health-monitor.rpc-timeout.ms",
            "hadoop.security.authorization",
        ] {
            for suffix in ["ns1", "ns1.nn1", "nn1"] {
                let found = messages(&conf(&format!("{key}.{suffix}")));
                assert!(found.ends_with(&format!(" {key} takes no suffix")), "{suffix}: {found}");
            }
        }
    }

    #[test]
    fn an_unknown_key_of_zkfc_rs_is_reported_as_unknown_with_any_suffix() {
        for name in ["exit-without-zookeeper", "format.set-ancestor-acls", "self-fencing2", "ns1"] {
            for suffix in ["", ".ns1", ".ns1.nn1", ".nn1", ".ns9"] {
                let found = messages(&conf(&format!("{ZKFC_RS_PREFIX}{name}{suffix}")));
                assert!(found.ends_with("has no such key"), "{name}{suffix}: {found}");
            }
        }
        let mut variable = conf("dfs.ha.zkfc.rs.on");
        variable.set(SELF_FENCING, "${dfs.ha.zkfc.rs.on}", "hdfs-site.xml");
        assert_eq!(messages(&variable), "");
    }

    #[test]
    fn keys_that_may_have_an_effect_are_not_reported() {
        for key in ["dfs.client.failover.proxy.provider.ns1", "dfs.journalnode.enable.sync.format"]
        {
            assert_eq!(messages(&conf(key)), "");
        }
        for value in ["${dfs.journalnode.x.ns1}", "${dfs.journalnode.x.${dfs.nameservice.id}}"] {
            let mut conf = conf("dfs.journalnode.x.ns1");
            conf.set("dfs.journalnode.x", value, "hdfs-site.xml");
            assert_eq!(messages(&conf), "");
        }
        let mut alone = Configuration::empty(Environment::empty());
        alone.set("dfs.journalnode.edits.dir.ns1", "/edits", "hdfs-site.xml");
        assert_eq!(messages(&alone), "");
    }

    #[test]
    fn an_option_overrides_only_the_suffixed_keys_of_zkfc_rs_in_files() {
        for (key, is_overridden) in [(SELF_FENCING, true), (keys::HA_ZKFC_PORT, false)] {
            let suffixed = format!("{key}.ns1");
            let mut conf = conf(&suffixed);
            conf.set(key, "y", COMMAND_LINE);
            assert_eq!(messages(&conf).contains("overrides it"), is_overridden, "{key}");
            conf.set(&suffixed, "z", COMMAND_LINE);
            assert_eq!(messages(&conf), "");
        }
    }
}
