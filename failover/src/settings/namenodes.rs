use hadoop_conf::nameservices::{NAMENODE_RPC_PORT, is_https_only, namenode_ids, suffixed_key};
use hadoop_conf::suffixes::{OF_CONTROLLERS, OF_NAMENODES, OF_ZKFC_RS, is_overridden};
use hadoop_conf::{ConfError, Configuration, Fallbacks, HostPort};

use super::{StartFailure, keys, non_empty};
use crate::types::NameNodeId;

const HTTP_PORT: u16 = 9870;

const HTTPS_PORT: u16 = 9871;

const HADOOP_2_HTTP_PORT: u16 = 50070;

const HADOOP_2_HTTPS_PORT: u16 = 50470;

const ZKFC_PORT: i32 = 8019;

/// Returns the settings of one NameNode. `conf` must be the configuration as written in the site
/// files, so that the local NameNode's values do not apply to other NameNodes, as they would in
/// Hadoop.
pub(super) fn settings_of(
    conf: &Configuration,
    id: &NameNodeId,
) -> Result<NameNodeSettings, StartFailure> {
    let no_address = || StartFailure::NoAddress {
        nameservice: id.nameservice.clone(),
        namenode: id.namenode.clone(),
    };
    let service = address(conf, keys::SERVICE_RPC_ADDRESS, id, NAMENODE_RPC_PORT)?;
    let service = match service {
        Some(service) => service,
        None => address(conf, keys::RPC_ADDRESS, id, NAMENODE_RPC_PORT)?.ok_or_else(no_address)?,
    };
    settings_at(conf, id, service)
}

/// Like [`settings_of`], but with a given service address, which may differ from the configured
/// one.
pub(super) fn settings_at(
    conf: &Configuration,
    id: &NameNodeId,
    service: HostPort,
) -> Result<NameNodeSettings, StartFailure> {
    let own = promoted(conf, id)?;
    let https = is_https_only(&own)?;
    Ok(NameNodeSettings {
        client_address: address(conf, keys::RPC_ADDRESS, id, NAMENODE_RPC_PORT)?
            .unwrap_or_else(|| service.clone()),
        lifeline_address: lifeline(conf, id)?,
        http_address: http_address(&own, https, &service)?,
        addresses: addresses(conf, &own, id, &service, https)?,
        https,
        zkfc_port: zkfc_port(&own)?,
        fencing_methods: own.string(keys::FENCING_METHODS)?.filter(|text| !text.is_empty()),
        principal: non_empty(&own, keys::KERBEROS_PRINCIPAL)?,
        properties: own.written().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        service_address: service,
        id: id.clone(),
    })
}

/// Returns the other NameNodes of the nameservice that have an address. Hadoop's ZKFC reads the
/// settings of another NameNode only when it needs that NameNode.
pub(super) fn others(
    conf: &Configuration,
    local: &NameNodeId,
) -> Result<Vec<NameNodeSettings>, StartFailure> {
    let ids = namenode_ids(conf, &local.nameservice)?;
    let others = ids.into_iter().filter(|id| *id != local.namenode);
    let read = |id: String| {
        let id = NameNodeId::new(&local.nameservice, id);
        let error = match settings_of(conf, &id) {
            Ok(settings) => return Some(settings),
            Err(error) => error,
        };
        let message = format!("{error}; a failover that involves {id} may fail");
        conf.note_broken(&error.key().unwrap_or_default(), message);
        // The service address is enough to query and to fence the NameNode.
        let own_key = |key| suffixed_key(key, Some(&id.nameservice), Some(&id.namenode));
        let mut reduced = conf.clone();
        reduced.reset(&own_key(keys::LIFELINE_RPC_ADDRESS));
        reduced.reset(&own_key(keys::ZKFC_PORT));
        settings_of(&reduced, &id).ok()
    };
    Ok(others.filter_map(read).collect())
}

fn address(
    conf: &Configuration,
    key: &str,
    id: &NameNodeId,
    default_port: u16,
) -> Result<Option<HostPort>, StartFailure> {
    let key = suffixed_key(key, Some(&id.nameservice), Some(&id.namenode));
    Ok(conf.optional_address(&key, default_port)?)
}

/// Returns the lifeline address. The port is required, because calls would otherwise go to port 0.
fn lifeline(conf: &Configuration, id: &NameNodeId) -> Result<Option<HostPort>, StartFailure> {
    let lifeline = address(conf, keys::LIFELINE_RPC_ADDRESS, id, 0)?;
    match lifeline {
        Some(HostPort { host, port: 0 }) => {
            let reason = format!("the address for {id} must include a port (host:port)");
            Err(StartFailure::value(keys::LIFELINE_RPC_ADDRESS, host, reason))
        }
        lifeline => Ok(lifeline),
    }
}

/// Returns the address of the NameNode's web server. A wildcard address is replaced by the
/// NameNode's host.
fn http_address(
    own: &Configuration,
    https: bool,
    service: &HostPort,
) -> Result<HostPort, StartFailure> {
    let (key, port) =
        if https { (keys::HTTPS_ADDRESS, HTTPS_PORT) } else { (keys::HTTP_ADDRESS, HTTP_PORT) };
    let listens = own.defaulting(|own| own.optional_address(key, port))?;
    Ok(match listens {
        Some(address) if !address.is_wildcard() => address,
        Some(HostPort { port, .. }) => HostPort { host: service.host.clone(), port },
        None => HostPort { host: service.host.clone(), port },
    })
}

/// Returns the default addresses of Hadoop 2's web servers, if the configuration sets none.
fn hadoop_2_web_addresses(own: &Configuration, https: bool, host: &str) -> Vec<HostPort> {
    let plain = Some((keys::HTTP_ADDRESS, HADOOP_2_HTTP_PORT));
    let encrypted = https.then_some((keys::HTTPS_ADDRESS, HADOOP_2_HTTPS_PORT));
    let ports = plain.into_iter().chain(encrypted).filter(|(key, _)| own.is_default(key));
    ports.map(|(_, port)| HostPort { host: host.to_owned(), port }).collect()
}

fn addresses(
    conf: &Configuration,
    own: &Configuration,
    id: &NameNodeId,
    service: &HostPort,
    https: bool,
) -> Result<Vec<HostPort>, StartFailure> {
    let mut all = vec![service.clone()];
    all.extend(address(conf, keys::RPC_ADDRESS, id, NAMENODE_RPC_PORT)?);
    all.extend(lifeline(conf, id)?);
    all.push(http_address(own, false, service)?);
    all.push(http_address(own, true, service)?);
    all.extend(hadoop_2_web_addresses(own, https, &service.host));
    Ok(all)
}

fn zkfc_port(own: &Configuration) -> Result<u16, StartFailure> {
    let port = own.int_or(keys::ZKFC_PORT, ZKFC_PORT)?;
    let reason = "must be a port from 1 to 65535, or 0 for any free port";
    u16::try_from(port).map_err(|_| StartFailure::value(keys::ZKFC_PORT, port, reason))
}

/// The configuration of one NameNode: its own keys (`….<nameservice>.<namenode>`) override the
/// general ones. Addresses are not resolved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameNodeSettings {
    /// The id of the NameNode.
    pub id: NameNodeId,
    /// The address for HA transitions, and for health checks unless there is a lifeline address.
    pub service_address: HostPort,
    /// The address for clients.
    pub client_address: HostPort,
    /// The separate address for health checks, if one is configured.
    pub lifeline_address: Option<HostPort>,
    /// The address of the NameNode's web server.
    pub http_address: HostPort,
    /// All configured addresses of the NameNode, including web servers that may be disabled.
    pub addresses: Vec<HostPort>,
    /// Whether the web server uses only HTTPS.
    pub https: bool,
    /// The controller's port. If it is 0, the operating system picks a port, which is recorded only
    /// in ZooKeeper.
    pub zkfc_port: u16,
    /// The NameNode's `dfs.ha.fencing.methods`; `None` if it is not configured.
    pub fencing_methods: Option<String>,
    /// The NameNode's `dfs.namenode.kerberos.principal`, as configured. `_HOST` is not replaced.
    pub principal: Option<String>,
    /// The NameNode's complete configuration, with values as written. Fencing scripts receive it as
    /// their environment.
    pub properties: Vec<(String, String)>,
}

impl NameNodeSettings {
    /// Returns the address for health checks.
    pub fn health_address(&self) -> &HostPort {
        self.lifeline_address.as_ref().unwrap_or(&self.service_address)
    }

    /// Returns the possible addresses of the web server, with the newer default first.
    pub fn web_addresses(&self) -> impl Iterator<Item = &HostPort> {
        let port = if self.https { HADOOP_2_HTTPS_PORT } else { HADOOP_2_HTTP_PORT };
        // `addresses` contains Hadoop 2's default only if the configuration sets no web address.
        let of_hadoop_2 = self.addresses.iter().find(|address| address.port == port);
        std::iter::once(&self.http_address).chain(of_hadoop_2)
    }

    /// Returns the web addresses as URLs without a path.
    pub(crate) fn web_servers(&self) -> impl Iterator<Item = String> {
        let scheme = if self.https { "https" } else { "http" };
        self.web_addresses().map(move |address| format!("{scheme}://{address}"))
    }

    /// Returns the configured address of the NameNode's controller. ZooKeeper may record another
    /// port.
    pub(crate) fn zkfc_address(&self) -> HostPort {
        HostPort { host: self.service_address.host.clone(), port: self.zkfc_port }
    }
}

/// The source shown in messages for keys that are derived from the NameNode's identity.
const SOURCE: &str = "the NameNode";

/// Returns the effective configuration of one NameNode, in which its suffixed keys are copied to
/// the plain keys (`NameNode.initializeGenericKeys`). The keys of `zkfc-rs` are copied too.
pub(super) fn promoted(conf: &Configuration, id: &NameNodeId) -> Result<Configuration, ConfError> {
    let mut own = conf.derive();
    own.set(keys::NAMESERVICE_ID, &id.nameservice, SOURCE);
    own.set(keys::NAMENODE_ID, &id.namenode, SOURCE);
    for key in OF_NAMENODES {
        promote(conf, &mut own, key, id, Some(&id.namenode))?;
    }
    promote(conf, &mut own, keys::AUTOMATIC_FAILOVER, id, None)?;
    promote_own_keys(conf, &mut own, &id.nameservice, Some(&id.namenode));
    if let Some(address) = own.string(keys::RPC_ADDRESS)? {
        own.set(keys::DEFAULT_FS, &format!("hdfs://{address}"), SOURCE);
    }
    Ok(own)
}

/// Like [`promoted`], but also copies the suffixed keys of the NameNode's controller.
pub(super) fn promoted_for_controller(
    conf: &Configuration,
    id: &NameNodeId,
) -> Result<Configuration, ConfError> {
    let mut own = promoted(conf, id)?;
    for key in OF_CONTROLLERS {
        promote(conf, &mut own, key, id, Some(&id.namenode))?;
    }
    Ok(own)
}

/// Returns the configuration with the keys of `zkfc-rs` that apply to a whole nameservice.
pub(super) fn promoted_for_nameservice(conf: &Configuration, nameservice: &str) -> Configuration {
    let mut own = conf.derive();
    own.set(keys::NAMESERVICE_ID, nameservice, SOURCE);
    promote_own_keys(conf, &mut own, nameservice, None);
    own
}

/// Copies the suffixed keys of `zkfc-rs`. Variables are replaced only when a key is read, so that an
/// invalid value has the same consequences with and without a suffix.
fn promote_own_keys(
    conf: &Configuration,
    own: &mut Configuration,
    nameservice: &str,
    namenode: Option<&str>,
) {
    for key in OF_ZKFC_RS {
        // The most specific key is copied last.
        for set in [None, namenode].map(|id| suffixed_key(key, Some(nameservice), id)) {
            if let Some(value) = conf.raw(&set).filter(|_| !is_overridden(conf, key, &set)) {
                own.set(key, value, &format!("{set} in {}", conf.place(&set)));
            }
        }
    }
}

fn promote(
    conf: &Configuration,
    own: &mut Configuration,
    key: &str,
    id: &NameNodeId,
    namenode: Option<&str>,
) -> Result<(), ConfError> {
    let special = suffixed_key(key, Some(&id.nameservice), namenode);
    let general = suffixed_key(key, Some(&id.nameservice), None);
    for set in [special, general] {
        if let Some(value) = conf.string(&set)? {
            own.set(key, &value, &format!("{set} in {}", conf.place(&set)));
            break;
        }
    }
    Ok(())
}
