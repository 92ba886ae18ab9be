//! The journals configured in Hadoop's site files, such as `hdfs-site.xml`, and their NameNodes.

use std::time::Duration;

use crate::poller::{ClusterAccess, JournalPoller};
use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::keys::{
    HA_TAIL_EDITS_IN_PROGRESS, IPC_CLIENT_CONNECTION_MAXIDLETIME, NAMENODE_SERVICERPC_ADDRESS,
    SECURITY_AUTHENTICATION,
};
use hadoop_conf::nameservices::{
    NAMENODE_RPC_PORT, NameNodeAddress, SharedEditsError, internal_nameservices,
    namenode_rpc_addresses, shared_journal, suffixed_key,
};
use hadoop_conf::{Configuration, HostPort, QuorumJournalUri, own_journal};

/// Returns the time after which the writer has closed an unused connection, with a margin of one
/// second. The NameNodes are assumed to have the same setting as this host.
pub fn writer_max_idle(conf: &Configuration) -> Duration {
    let millis = conf.int_or(IPC_CLIENT_CONNECTION_MAXIDLETIME, 10_000).unwrap_or(10_000);
    Duration::from_millis(millis.try_into().unwrap_or(0)) + Duration::from_secs(1)
}

/// Whether the writer aborts its SASL handshake with the slowest node when a majority has responded
/// to a read. The NameNodes are assumed to have the same settings as this host.
pub fn writer_aborts_handshakes(conf: &Configuration) -> bool {
    let authentication = conf.trimmed(SECURITY_AUTHENTICATION).ok().flatten();
    authentication.is_some_and(|method| method.eq_ignore_ascii_case("kerberos"))
        && conf.boolean(HA_TAIL_EDITS_IN_PROGRESS).unwrap_or(false)
}

/// A journal of the cluster.
#[derive(Clone, Debug)]
pub struct ConfiguredJournal {
    /// The nameservice that owns the journal; `None` in a cluster without nameservices.
    pub nameservice: Option<String>,
    /// The JournalNodes and the ID of the journal.
    pub address: SharedJournal,
    /// The NameNodes that write to the journal. Empty if the configuration does not identify them.
    pub namenodes: Vec<RpcAddresses>,
}

/// The RPC addresses of a NameNode. Both serve the calls that a restart needs.
#[derive(Clone, Debug)]
pub struct RpcAddresses {
    /// `dfs.namenode.rpc-address`.
    pub client: HostPort,
    /// `dfs.namenode.servicerpc-address`, whose call queue clients cannot fill.
    pub service: Option<HostPort>,
}

impl RpcAddresses {
    fn new(
        conf: &Configuration,
        NameNodeAddress { nameservice, namenode, address }: NameNodeAddress,
    ) -> Self {
        let key =
            suffixed_key(NAMENODE_SERVICERPC_ADDRESS, nameservice.as_deref(), namenode.as_deref());
        Self {
            client: address,
            service: conf.optional_address(&key, NAMENODE_RPC_PORT).ok().flatten(),
        }
    }
}

impl ConfiguredJournal {
    /// Returns all journals, in the order of their nameservices. Fails if any of them cannot be
    /// read.
    pub fn all(conf: &Configuration) -> Result<Vec<Self>, SharedEditsError> {
        let (journals, errors) = Self::readable(conf);
        errors.into_iter().next().map_or(Ok(journals), Err)
    }

    /// Returns the journals whose settings are valid, and an error for each invalid journal.
    pub fn readable(conf: &Configuration) -> (Vec<Self>, Vec<SharedEditsError>) {
        let mut nameservices: Vec<_> = match internal_nameservices(conf) {
            Ok(names) => names.into_iter().map(Some).collect(),
            Err(error) => return (Vec::new(), vec![error.into()]),
        };
        if nameservices.is_empty() {
            nameservices.push(None);
        }
        let mut journals: Vec<(QuorumJournalUri, Vec<Option<String>>)> = Vec::new();
        let mut errors = Vec::new();
        for nameservice in nameservices {
            let uri = match shared_journal(conf, nameservice.as_deref()) {
                Ok(Some(uri)) => uri,
                Ok(None) => continue,
                Err(error) => {
                    errors.push(error);
                    continue;
                }
            };
            match journals.iter_mut().find(|(known, _)| *known == uri) {
                Some((_, users)) => users.push(nameservice),
                None => journals.push((uri, vec![nameservice])),
            }
        }
        (journals.into_iter().map(|(uri, users)| Self::new(conf, uri, &users)).collect(), errors)
    }

    /// Creates a journal from a URI that the nameservices in `users` share. A configuration key
    /// without a nameservice suffix applies to all of them, but only one nameservice can own the
    /// journal. Only the owner's NameNodes are used; otherwise a roll could be requested from a
    /// nameservice whose quorum was not checked.
    fn new(conf: &Configuration, uri: QuorumJournalUri, users: &[Option<String>]) -> Self {
        let is_owner = |user: &&Option<String>| {
            user.as_deref().is_none_or(|name| own_journal(conf, name).is_ok())
        };
        let owner = users.iter().find(is_owner);
        let namenodes = namenode_rpc_addresses(conf).unwrap_or_default().into_iter();
        let namenodes = namenodes.filter(|namenode| Some(&namenode.nameservice) == owner);
        Self {
            nameservice: owner.or(users.first()).cloned().flatten(),
            address: SharedJournal::new(conf, uri),
            namenodes: namenodes.map(|namenode| RpcAddresses::new(conf, namenode)).collect(),
        }
    }

    /// Returns a poller for the journal's nodes.
    pub fn poller(
        &self,
        conf: &Configuration,
        access: &ClusterAccess,
        timeout: Duration,
    ) -> JournalPoller {
        JournalPoller::for_restarts(
            conf,
            self.address.clone(),
            self.nameservice.as_deref(),
            access,
            timeout,
        )
    }

    /// Returns the ID of the journal.
    pub fn id(&self) -> &str {
        &self.address.written.journal_id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each journal with the hosts of its NameNodes.
    fn journals(more: &[(&str, &str)]) -> Vec<String> {
        let federation = [
            ("dfs.nameservices", "a,b"),
            ("dfs.namenode.rpc-address.a", "nn-a:8020"),
            ("dfs.namenode.rpc-address.b", "nn-b:8020"),
        ];
        let all = ConfiguredJournal::all(&hadoop_conf::Configuration::of_pairs(
            &[&federation, more].concat(),
        ))
        .unwrap();
        let describe = |journal: &ConfiguredJournal| {
            let hosts = journal.namenodes.iter().map(|namenode| namenode.client.host.as_str());
            format!("{}:{}", journal.id(), hosts.collect::<String>())
        };
        all.iter().map(describe).collect()
    }

    #[test]
    fn each_journal_has_the_namenodes_of_its_own_nameservice() {
        let plain = |uri| ("dfs.namenode.shared.edits.dir", uri);
        let of_b = ("dfs.namenode.shared.edits.dir.b", "qjournal://n/y");
        assert_eq!(journals(&[plain("qjournal://n/x"), of_b]), ["x:nn-a", "y:nn-b"]);
        assert_eq!(journals(&[plain("qjournal://n/b")]), ["b:nn-b"]);
        assert_eq!(journals(&[plain("qjournal://n/x"), ("dfs.nameservice.id", "b")]), ["x:nn-b"]);
    }

    #[test]
    fn a_writer_aborts_handshakes_only_with_kerberos_and_in_progress_tailing() {
        let keys = [(SECURITY_AUTHENTICATION, "Kerberos"), (HA_TAIL_EDITS_IN_PROGRESS, "true")];
        assert!(writer_aborts_handshakes(&hadoop_conf::Configuration::of_pairs(&keys)));
        assert!(
            keys.chunks(1)
                .all(|key| !writer_aborts_handshakes(&hadoop_conf::Configuration::of_pairs(key)))
        );
    }

    #[test]
    fn an_invalid_nameservice_does_not_hide_the_other_journals() {
        let conf = hadoop_conf::Configuration::of_pairs(&[
            ("dfs.nameservices", "a,b"),
            ("dfs.namenode.shared.edits.dir.a", "qjournal://n:port/x"),
            ("dfs.namenode.shared.edits.dir.b", "qjournal://n/y"),
        ]);
        let (journals, errors) = ConfiguredJournal::readable(&conf);
        assert_eq!(journals.iter().map(ConfiguredJournal::id).collect::<Vec<_>>(), ["y"]);
        assert_eq!(errors.len(), 1);
        assert!(ConfiguredJournal::all(&conf).is_err());
    }

    #[test]
    fn a_journal_that_may_belong_to_several_nameservices_has_no_namenodes() {
        assert_eq!(journals(&[("dfs.namenode.shared.edits.dir", "qjournal://n/x")]), ["x:"]);
    }
}
