use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::nameservices::{namenode_ids, shared_journal};
use hadoop_conf::{ConfError, Configuration, Environment, Fallbacks, HostPort, QuorumJournalUri};
use hadoop_ipc::kerberos::KerberosOptions;
use hadoop_peers::state::PartFailure;
use hadoop_security::{ADMINISTRATORS, RpcService, note_group_mapping};
use thiserror::Error;

use super::kerberos::{kerberos_options, port_protections};
use super::{
    FenceConfigError, FenceOptions, HealthSettings, Host, NameNodeSettings, NameserviceSettings,
    PagesAddress, SiteFiles, StartFailure, SystemHost, TransitionSettings, ZooKeeperSettings,
    fencing_test_interval, host, keys, namenodes, non_empty, timing, zookeeper,
};
use crate::types::{ActiveNode, NameNodeId};

/// Hadoop's default for [`keys::START_SEGMENT_TIMEOUT`].
const DEFAULT_JOURNAL_TIMEOUT: Duration = Duration::from_secs(20);

/// The name under which a failure to run the fencing test is reported.
pub(crate) const FENCING_TEST_PART: &str = "the periodic fencing test";

/// All settings of a controller, parsed once at startup, so that a failover parses nothing.
#[derive(Clone, derive_more::Debug)]
pub struct ControllerSettings {
    /// The NameNode of this controller.
    pub local: NameNodeSettings,
    /// The local NameNode's host name, as written to the lock and the breadcrumb.
    pub local_host_name: String,
    /// All other NameNodes of the nameservice, including observers, in configuration order.
    pub peers: Vec<NameNodeSettings>,
    /// The address of the RPC server; port 0 for any port.
    pub rpc_bind: HostPort,
    /// The address of the status pages.
    pub http_address: PagesAddress,
    /// The controller's identity in a secure cluster.
    pub kerberos: Option<KerberosOptions>,
    /// The settings of the ZooKeeper client.
    pub zookeeper: ZooKeeperSettings,
    /// The settings of the local NameNode's health checks.
    pub health: HealthSettings,
    /// The timeouts of calls that change a NameNode's HA state.
    pub transitions: TransitionSettings,
    /// `dfs.cluster.administrators`: who may request failovers, besides the controller's own user.
    pub administrators: String,
    /// The effective configuration of the local NameNode.
    pub conf: Configuration,
    /// The JournalNodes; `None` if the edits are shared in another way.
    pub(crate) journal: Option<QuorumJournalUri>,
    /// The time that the NameNode gives a JournalNode to start a segment.
    pub(crate) journal_timeout: Duration,
    /// The timeout for connecting to the old active NameNode if a fencing script may follow.
    // Setting the key changes this timeout even if the value is the key's documented default.
    #[debug(skip)]
    pub(crate) connect_timeout_before_script: Duration,
    is_self_fencing_enabled: bool,
    /// The options of the fencing methods. As in Hadoop, an error fails the start only after the
    /// checks in ZooKeeper.
    pub(crate) fence_options: Result<FenceOptions, FenceConfigError>,
    /// Whether logins are kept open for `sshfence`.
    pub(crate) keeps_logins: bool,
    /// The interval between fencing tests; `None` if the tests are disabled.
    pub(crate) fencing_test_interval: Option<Duration>,
    /// The optional features that an invalid value has disabled.
    pub(crate) disabled: Vec<DisabledFeature>,
    /// The files from which the settings were read.
    #[debug(skip)]
    pub(crate) site_files: Arc<SiteFiles>,
}

/// An optional feature that an invalid value has disabled.
#[derive(Clone, Debug)]
pub(crate) struct DisabledFeature {
    /// The name of the feature in the controller's report.
    pub(crate) part: &'static str,
    /// What no longer works.
    pub(crate) consequence: &'static str,
    /// Why the value is invalid.
    pub(crate) cause: String,
}

impl ControllerSettings {
    /// Reads and validates the configuration in the same order as Hadoop's ZKFC, so that the first
    /// failure gives the same exit status. The only network access is for DNS lookups.
    pub fn from_conf(conf: &Configuration) -> Result<Self, StartFailure> {
        Self::from_conf_on(conf, &SystemHost::default())
    }

    /// Like [`ControllerSettings::from_conf`], but for the given host.
    pub fn from_conf_on(conf: &Configuration, host: &dyn Host) -> Result<Self, StartFailure> {
        let id = host::detect(conf, host)?;
        let local = namenodes::settings_of(conf, &id)?;
        let promoted = namenodes::promoted_for_controller(conf, &id)?;
        if !promoted.boolean_or(keys::AUTOMATIC_FAILOVER, false)? {
            return Err(StartFailure::AutomaticFailoverOff { nameservice: id.nameservice });
        }
        let mut kerberos = kerberos_options(&promoted)?;
        let zookeeper = zookeeper::settings(&promoted, &id.nameservice)?;
        for (key, _) in conf.written().filter(|(key, _)| key.contains(".rs.fencing.evidence.")) {
            let message = format!(
                "{key} has no effect, because fencing by evidence has been removed. A failover from \
                 a lost host now needs self-fencing, a fencing script or an operator. Remove the \
                 key, and see docs/power-loss.md"
            );
            conf.note_ignored(key, message);
        }
        let http_address = PagesAddress::from_conf(&promoted);
        let http_address =
            conf.tolerate(keys::STATUS_HTTP_ADDRESS, http_address, "the HTTP server is off");
        let peers = namenodes::others(conf, &id)?;
        let rpc_bind = rpc_bind(&promoted, &local)?;
        if let Some(kerberos) = &mut kerberos {
            kerberos.protections = port_protections(&promoted, rpc_bind.port)?;
        }
        note_group_mapping(&promoted, RpcService::Controller);
        let health = timing::health(&promoted)?;
        let transitions = timing::transitions(&promoted)?;
        let mut disabled = Vec::new();
        Ok(Self {
            // Ignore invalid settings of the journal here, because the NameNode reports them.
            journal: shared_journal(&promoted, Some(&id.nameservice)).ok().flatten(),
            journal_timeout: timing::millis(&promoted, keys::START_SEGMENT_TIMEOUT, 0)
                .ok()
                .filter(|timeout| !timeout.is_zero())
                .unwrap_or(DEFAULT_JOURNAL_TIMEOUT),
            connect_timeout_before_script: transitions.connect_timeout_before_script(&promoted),
            is_self_fencing_enabled: or_disabled(
                promoted.boolean_or(keys::SELF_FENCING, false),
                PartFailure::SELF_FENCING,
                "self-fencing is off",
                &mut disabled,
            ),
            fence_options: FenceOptions::from_conf(&promoted),
            keeps_logins: or_disabled(
                promoted.boolean_or(keys::KEEP_LOGIN, true),
                "the kept SSH login",
                "cannot keep an SSH connection open for fencing",
                &mut disabled,
            ),
            fencing_test_interval: or_disabled(
                fencing_test_interval(&promoted),
                FENCING_TEST_PART,
                "periodic fencing tests are disabled",
                &mut disabled,
            ),
            disabled,
            site_files: Arc::new(SiteFiles::new(&promoted, &id.nameservice)),
            local_host_name: host_name(&local.service_address.host, host),
            peers,
            rpc_bind,
            http_address: http_address.unwrap_or(PagesAddress::Off),
            kerberos,
            zookeeper,
            health,
            transitions,
            // Hadoop's default is a single space, which means no user.
            administrators: promoted.string(ADMINISTRATORS)?.unwrap_or_default(),
            conf: promoted,
            local,
        })
    }

    /// Returns the JournalNodes that show whether an active NameNode is partitioned. Returns `None`
    /// if self-fencing is disabled, or if the shared edits are not on JournalNodes.
    pub(crate) fn self_fencing_journal(&self) -> Option<QuorumJournalUri> {
        self.journal.clone().filter(|_| self.is_self_fencing_enabled)
    }

    /// Returns this controller's nameservice, in the form that the tools use. The field
    /// `automatic_failover` is empty, and `zookeeper` has only the local settings.
    pub(crate) fn nameservice(&self) -> NameserviceSettings {
        let name = self.local.id.nameservice.clone();
        let order = namenode_ids(&self.conf, &name).unwrap_or_default();
        let mut namenodes: Vec<_> = self.namenodes().cloned().collect();
        namenodes.sort_by_key(|one| order.iter().position(|id| *id == one.id.namenode));
        let id = self.local.id.clone();
        NameserviceSettings {
            name,
            namenodes: namenodes.into_iter().map(|one| (one.id.clone(), Ok(one))).collect(),
            zookeeper: vec![(id, Ok(self.zookeeper.clone()))],
            automatic_failover: Vec::new(),
        }
    }

    /// Returns all nameservices of this cluster, starting with this controller's nameservice.
    pub(crate) fn nameservices(&self) -> Vec<NameserviceSettings> {
        let own = self.nameservice();
        let others = NameserviceSettings::all(self.conf.base()).unwrap_or_default();
        let others: Vec<_> = others.into_iter().filter(|other| other.name != own.name).collect();
        std::iter::once(own).chain(others).collect()
    }

    /// Returns the local NameNode's record for the lock and the breadcrumb. Call this after the RPC
    /// server has bound its port.
    pub fn active_node(&self, zkfc_port: u16) -> ActiveNode {
        ActiveNode {
            id: self.local.id.clone(),
            hostname: self.local_host_name.clone(),
            port: self.local.service_address.port.into(),
            zkfc_port: zkfc_port.into(),
        }
    }

    /// Returns the settings of the NameNode that the lock or the breadcrumb names, with the ports
    /// recorded there (`DFSZKFailoverController.dataToTarget`). Hosts are compared by IP address,
    /// because their names may be written differently. This blocks on DNS lookups.
    ///
    /// Unlike Hadoop, this accepts a port that differs from the configured port, unless it now
    /// belongs to another NameNode. A NameNode that became active before its configuration was
    /// changed still listens on its old port, and must be fenced on that port.
    pub fn target(
        &self,
        node: &ActiveNode,
        host: &dyn Host,
    ) -> Result<NameNodeSettings, UnknownNode> {
        let unknown = || UnknownNode::Unknown { node: node.clone() };
        let configured = self.namenode(&node.id).ok_or_else(unknown)?;
        let address = &configured.service_address;
        let is_on_host = |address: &HostPort| {
            address.host == node.hostname || resolves_alike(&address.host, &node.hostname, host)
        };
        let is_taken = |port: u16| {
            let others = self.namenodes().filter(|other| other.id != node.id);
            let mut addresses = others.flat_map(|other| &other.addresses);
            addresses.any(|taken| taken.port == port && is_on_host(taken))
        };
        match (u16::try_from(node.port), u16::try_from(node.zkfc_port)) {
            (Ok(port @ 1..), Ok(zkfc_port))
                if is_on_host(address) && (port == address.port || !is_taken(port)) =>
            {
                let service_address = HostPort { host: address.host.clone(), port };
                Ok(NameNodeSettings { service_address, zkfc_port, ..configured.clone() })
            }
            _ => Err(UnknownNode::Elsewhere { node: node.clone(), configured: address.clone() }),
        }
    }

    /// Returns settings for a breadcrumb that [`target`](Self::target) rejects. The address comes
    /// from the breadcrumb, and everything else from the configuration for that ID, even if the ID
    /// is unknown.
    pub(crate) fn target_elsewhere(
        &self,
        node: &ActiveNode,
    ) -> Result<NameNodeSettings, StartFailure> {
        // Fencing methods get the port as recorded. An invalid port becomes 0, so that calls to it
        // fail.
        let port = u16::try_from(node.port).unwrap_or(0);
        let address = HostPort { host: node.hostname.clone(), port };
        namenodes::settings_at(self.conf.base(), &node.id, address)
    }

    /// Whether a name belongs to the host of the local NameNode. This blocks on DNS lookups.
    pub(crate) fn is_this_host(&self, name: &str, host: &dyn Host) -> bool {
        let is_local = |address: &IpAddr| host.is_local(*address);
        resolves_alike(&self.local.service_address.host, name, host)
            || host.addresses_of(name).iter().any(is_local)
    }

    /// Returns a startup warning about credentials that Hadoop's ZKFC may find but `zkfc-rs` does
    /// not.
    pub fn warning(&self) -> Option<String> {
        self.missing_credentials().or_else(|| self.missing_login())
    }

    /// Returns a note about an unset key whose default was different in Hadoop 2.7.
    pub(crate) fn changed_default(&self) -> Option<String> {
        self.conf.is_default(keys::SESSION_TIMEOUT).then(|| {
            format!(
                "{} is not set; using the default, {} ms. The default in Hadoop 2.7 was 5000 ms, \
                 so the lock of a failed host takes longer to expire than it did in that version",
                keys::SESSION_TIMEOUT,
                self.zookeeper.session_timeout.as_millis()
            )
        })
    }

    /// Warns if the JAAS configuration seems to be missing. Hadoop's ZKFC gets it through a JVM
    /// option.
    fn missing_login(&self) -> Option<String> {
        let wanted = self.zookeeper.acl.iter().any(|entry| entry.scheme == "sasl");
        (wanted && self.zookeeper.sasl.is_none()).then(|| {
            format!(
                "{} requires clients to authenticate with SASL, but no SASL login is configured \
                 for this controller. Set {} to the file that is passed to Hadoop's ZKFC with \
                 -Djava.security.auth.login.config, or set {} to true",
                keys::ACL,
                keys::JAAS_FILE,
                keys::ZOOKEEPER_KERBEROS
            )
        })
    }

    fn missing_credentials(&self) -> Option<String> {
        if !self.zookeeper.auth.is_empty() {
            return None;
        }
        let problem = match self.conf.password(keys::AUTH) {
            Err(problem) => problem,
            Ok(value) => {
                return Some(format!(
                    "{}: the file {} is empty, so no credentials are sent to ZooKeeper; write a line \
                     such as digest:USER:PASSWORD into the file",
                    keys::AUTH,
                    value?.strip_prefix('@')?.trim()
                ));
            }
        };
        Some(format!(
            "{problem}; if that provider holds the ZooKeeper credentials, put them in a file that \
             only this user can read, and set {} to @FILE",
            keys::AUTH
        ))
    }

    /// Returns the settings of this NameNode, if it is configured.
    pub fn namenode(&self, id: &NameNodeId) -> Option<&NameNodeSettings> {
        self.namenodes().find(|namenode| namenode.id == *id)
    }

    pub(crate) fn namenodes(&self) -> impl Iterator<Item = &NameNodeSettings> {
        std::iter::once(&self.local).chain(&self.peers)
    }
}

/// Returns the name of a host. A name is returned unchanged; an IP address is replaced by its
/// reverse DNS name, if it has one (`InetSocketAddress.getHostName`).
fn host_name(host: &str, names: &dyn Host) -> String {
    host.parse::<IpAddr>().map_or_else(|_| host.to_owned(), |address| names.name_of(address))
}

/// Whether two names resolve to the same address. As in Hadoop, only the first address of each name
/// counts.
fn resolves_alike(one: &str, other: &str, names: &dyn Host) -> bool {
    let first = |name: &str| names.addresses_of(name).into_iter().next();
    first(one).is_some_and(|address| first(other) == Some(address))
}

fn rpc_bind(conf: &Configuration, local: &NameNodeSettings) -> Result<HostPort, StartFailure> {
    let host = match non_empty(conf, keys::SERVICE_RPC_BIND_HOST)? {
        None => non_empty(conf, keys::RPC_BIND_HOST)?,
        host => host,
    };
    let host = host.map(|host| host.trim_matches(['[', ']']).to_owned());
    let host = host.unwrap_or_else(|| local.service_address.host.clone());
    Ok(HostPort { host, port: local.zkfc_port })
}

/// Returns the value of an optional feature. If the value is invalid, the feature is disabled.
fn or_disabled<T: Default>(
    value: Result<T, ConfError>,
    part: &'static str,
    consequence: &'static str,
    disabled: &mut Vec<DisabledFeature>,
) -> T {
    value.unwrap_or_else(|error| {
        disabled.push(DisabledFeature { part, consequence, cause: error.to_string() });
        T::default()
    })
}

/// Whether the site files turn self-fencing on for the controller of this NameNode.
pub(crate) fn is_self_fencing_enabled(namenode: &NameNodeSettings) -> bool {
    let mut conf = Configuration::empty(Environment::empty());
    namenode.properties.iter().for_each(|(key, value)| conf.set(key, value, "the site files"));
    matches!(conf.boolean_or(keys::SELF_FENCING, false), Ok(true))
}

/// A NameNode in ZooKeeper that does not match the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum UnknownNode {
    /// The NameNode is not in the configuration.
    #[error("ZooKeeper refers to {node}, which is not a configured NameNode")]
    Unknown {
        /// The NameNode in ZooKeeper.
        node: ActiveNode,
    },
    /// The NameNode is configured with a different address.
    #[error("ZooKeeper refers to {node}, but {} is configured at {configured}", node.id)]
    Elsewhere {
        /// The NameNode in ZooKeeper.
        node: ActiveNode,
        /// The configured address.
        configured: HostPort,
    },
}

#[cfg(test)]
mod default_tests;
#[cfg(test)]
mod tests;
