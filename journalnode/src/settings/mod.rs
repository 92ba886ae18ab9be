//! The daemon's settings. They are read from Hadoop's configuration and validated before any
//! component starts.

mod access;
mod inspection;
mod journals;
mod keys;
mod login;
mod permission;
pub(crate) mod restarts;
mod servers;
mod ssl;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use hadoop_conf::nameservices::{internal_nameservices, suffixed_key};
use hadoop_conf::{ConfError, Configuration, Fallbacks, TimeUnit};
use hadoop_ipc::kerberos::KerberosOptions;
use hadoop_ipc::server::ServerOptions;
use hadoop_peers::web::Credentials;
use hadoop_process::host::names::SystemHostNames;
use hadoop_security::{NameError, SecurityError};
use journalnode_log::storage::StorageOptions;
use journals::{cache_bytes, idle_after, index_options, scrub_options, sync_options};
use login::kerberos_options;
use servers::{listen_address, rpc_options, web_options};
use thiserror::Error;

use crate::index::IndexOptions;
use crate::inspect::InspectOptions;
use crate::journal::{Blocking, JournalOptions};
use crate::node::EditsDirectories;
use crate::restart::RestartOptions;
use crate::scrub::ScrubOptions;
use crate::sync::SyncOptions;

pub use access::access;
pub(crate) use access::why_downloads_are_closed;
pub use inspection::inspect_options;
pub use keys::{
    EDITS_DIR, HTTP_ADDRESS, HTTP_BIND_HOST, HTTP_POLICY, HTTPS_ADDRESS, HTTPS_BIND_HOST, KEYTAB,
    PRINCIPAL, RPC_ADDRESS, RPC_BIND_HOST,
};
pub use login::{credentials, introduced};
pub(crate) use login::{node_access, user_access};
pub(crate) use restarts::REQUEST_ROLL;
pub use servers::{HttpsOptions, WebOptions};
pub use ssl::server_store;

/// The NameNode's default interval at which standbys poll for edits.
const TAIL_PERIOD: Duration = Duration::from_secs(60);

/// Hadoop's default timeout for downloading a segment during a recovery.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);

/// The substitute for an unlimited timeout. It is about 24 days.
const NO_TIMEOUT: Duration = Duration::from_millis(i32::MAX as u64);

/// The settings of the daemon's servers, journals and background tasks.
#[derive(Clone)]
pub struct Settings {
    /// `dfs.journalnode.edits.dir`.
    pub edits_dir: PathBuf,
    /// `dfs.journalnode.edits.dir.<nameservice>`, where set.
    pub edits_dirs_by_nameservice: BTreeMap<String, PathBuf>,
    /// The nameservices whose edits directories are created and checked at startup; `None` stands
    /// for the default directory. The other directories are created on first use.
    pub edits_dirs_at_start: Vec<Option<String>>,
    /// The address of the RPC server.
    pub rpc_address: SocketAddr,
    /// The addresses at which pages and segments are served, with their TLS options.
    pub web: WebOptions,
    /// The credentials for fetching segments.
    pub credentials: Credentials,
    /// The identity of this node in a secure cluster.
    pub kerberos: Option<KerberosOptions>,
    /// The limits of the RPC server. The daemon adds the access rules.
    pub rpc: ServerOptions,
    /// Options for the journals' files and caches.
    pub journals: JournalOptions,
    /// The timeout for downloading a segment from a peer during a recovery.
    pub transfer_timeout: Duration,
    /// The bandwidth limit for serving a segment, in bytes per second; `None` for no limit.
    pub transfer_bandwidth: Option<u64>,
    /// Options of the syncer, which fetches missed segments from the peers.
    pub sync: SyncOptions,
    /// Options of the periodic scrub.
    pub scrub: ScrubOptions,
    /// Options of the index.
    pub index: IndexOptions,
    /// The places for the socket of the inspection service.
    pub inspect: InspectOptions,
    pub(crate) restart: RestartOptions,
}

impl Settings {
    /// Reads and checks the configuration.
    pub fn from_conf(conf: &Configuration) -> Result<Self, SettingsError> {
        let kerberos = kerberos_options(conf, &SystemHostNames::new())?;
        let edits_dirs_by_nameservice = suffixed_edits_dirs(conf)?;
        let edits_dir = PathBuf::from(conf.required(keys::EDITS_DIR)?);
        let index = index_options(conf, &edits_dir, &edits_dirs_by_nameservice);
        let index = conf.tolerate(keys::INDEX_DIR, index, "the index is disabled");
        let reserve_bytes = conf.defaulting(reserve_bytes)?;
        let is_chosen = !conf.is_default(keys::EDITS_DIR)
            || edits_dirs_by_nameservice.values().any(|own| *own == edits_dir);
        let temporary_dir = (!is_chosen).then(|| edits_dir.clone());
        Ok(Self {
            edits_dir,
            edits_dirs_at_start: edits_dirs_at_start(conf)?,
            edits_dirs_by_nameservice,
            rpc_address: listen_address(conf, keys::RPC_BIND_HOST, keys::RPC_ADDRESS)?,
            web: web_options(conf)?,
            credentials: credentials(conf),
            rpc: rpc_options(conf)?,
            journals: JournalOptions {
                storage: conf.defaulting(storage_options)?,
                reserve_bytes,
                cache_bytes: conf.defaulting(cache_bytes)?,
                tail_period: tail_period(conf),
                blocking: Blocking::InPlace,
                idle_after: conf.defaulting(idle_after)?,
                temporary_dir,
            },
            transfer_timeout: conf.defaulting(|conf| {
                socket_timeout(conf, keys::TRANSFER_TIMEOUT, TRANSFER_TIMEOUT)
            })?,
            transfer_bandwidth: bandwidth(conf, keys::TRANSFER_BANDWIDTH, 50 << 20)?,
            sync: conf.defaulting(|conf| sync_options(conf, reserve_bytes))?,
            scrub: conf.defaulting(scrub_options)?,
            index: index.unwrap_or(IndexOptions { directory: None, bandwidth: None }),
            inspect: inspect_options(conf)?,
            restart: conf.defaulting(restarts::restart_options)?,
            kerberos,
        })
    }

    /// Returns the edits directories, without accessing them.
    pub fn directories(&self) -> EditsDirectories {
        EditsDirectories::new(self.edits_dir.clone(), self.edits_dirs_by_nameservice.clone())
    }
}

fn suffixed_edits_dirs(conf: &Configuration) -> Result<BTreeMap<String, PathBuf>, ConfError> {
    let prefix = format!("{}.", keys::EDITS_DIR);
    let mut directories = BTreeMap::new();
    for property in conf.properties() {
        let Some(nameservice) = property.key.strip_prefix(&prefix) else { continue };
        if property.key == keys::EDITS_DIR_PERM {
            continue;
        }
        if let Some(directory) = conf.trimmed(&property.key)? {
            directories.insert(nameservice.to_owned(), directory.into());
        }
    }
    Ok(directories)
}

/// Returns the nameservices whose edits directories are created at startup. With several
/// nameservices, each directory is created on first use instead (`JournalNode.start`).
fn edits_dirs_at_start(conf: &Configuration) -> Result<Vec<Option<String>>, ConfError> {
    let nameservices = internal_nameservices(conf)?;
    Ok(match nameservices.as_slice() {
        [] => vec![None],
        [one] => {
            let own = conf.trimmed(&suffixed_key(keys::EDITS_DIR, Some(one), None))?;
            vec![own.map(|_| one.clone())]
        }
        _ => Vec::new(),
    })
}

fn storage_options(conf: &Configuration) -> Result<StorageOptions, ConfError> {
    let permission = conf.trimmed(keys::EDITS_DIR_PERM)?.unwrap_or_else(|| "700".to_owned());
    let mode = permission::parse_mode(&permission).ok_or_else(|| {
        conf.bad_value(keys::EDITS_DIR_PERM, &permission, "a mode such as 700 or u=rwx")
    })?;
    let sync_on_write = conf.boolean_or(keys::NO_CHANNEL_FLUSH, false)?;
    Ok(StorageOptions { permission: mode, sync_on_write, ..StorageOptions::default() })
}

fn reserve_bytes(conf: &Configuration) -> Result<u64, ConfError> {
    let bytes = conf.long_bytes_or(keys::RESERVE, keys::DEFAULT_RESERVE_BYTES)?;
    u64::try_from(bytes).map_err(|_| conf.bad_value(keys::RESERVE, &bytes.to_string(), "0 or more"))
}

/// Reads a timeout in milliseconds. As for a Java socket, 0 means no timeout.
fn socket_timeout(
    conf: &Configuration,
    key: &str,
    default: Duration,
) -> Result<Duration, ConfError> {
    let timeout = conf.duration_or(key, TimeUnit::Milliseconds, default)?;
    Ok(if timeout.is_zero() { NO_TIMEOUT } else { timeout })
}

/// Returns the interval at which standbys poll for edits. An invalid value prevents the NameNode
/// from starting, but not this daemon.
fn tail_period(conf: &Configuration) -> Duration {
    conf.duration_or(keys::TAIL_PERIOD, TimeUnit::Seconds, TAIL_PERIOD).unwrap_or(TAIL_PERIOD)
}

/// Returns a bandwidth limit in bytes per second. A value of 0 or less means no limit.
fn bandwidth(conf: &Configuration, key: &str, default: i64) -> Result<Option<u64>, ConfError> {
    let bytes_per_second = conf.defaulting(|conf| conf.long_bytes_or(key, default))?;
    Ok(u64::try_from(bytes_per_second).ok().filter(|rate| *rate > 0))
}

/// A configuration error that prevents the daemon from starting.
#[derive(Debug, Error)]
pub enum SettingsError {
    /// A file or a value cannot be read.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// A value that is not valid.
    #[error("{key} = {value}: {reason}")]
    Value {
        /// The key.
        key: &'static str,
        /// The invalid value.
        value: String,
        /// The reason and the remedy.
        reason: &'static str,
    },
    /// A listen address that cannot be resolved.
    #[error(
        "cannot resolve host {host} in {key}: {source}; correct the host name, or add it to DNS or \
         /etc/hosts"
    )]
    Resolve {
        /// The key.
        key: &'static str,
        /// The host name.
        host: String,
        /// The error reported by the system.
        source: io::Error,
    },
    /// A security setting that cannot be used.
    #[error(transparent)]
    Security(#[from] SecurityError),
    /// This node's principal does not map to a local user.
    #[error("cannot map this node's principal to a user with hadoop.security.auth_to_local: {0}")]
    Name(#[from] NameError),
    /// A secure cluster needs this key.
    #[error("hadoop.security.authentication = kerberos, but {key} is not set")]
    Missing {
        /// The key.
        key: &'static str,
    },
    /// HTTPS is enabled, but there is no certificate.
    #[error(
        "dfs.http.policy requires HTTPS, which needs a certificate, but {0}; set \
         ssl.server.keystore.location and .password in ssl-server.xml, or \
         dfs.journalnode.https.tls.certificate and .key"
    )]
    NoCertificate(String),
}

impl SettingsError {
    /// Returns the key to set or correct. For a missing certificate, this is `dfs.http.policy`,
    /// which makes the certificate required.
    pub fn key(&self) -> Option<&str> {
        match self {
            Self::Conf(error) => error.key(),
            Self::Value { key, .. } | Self::Resolve { key, .. } | Self::Missing { key } => {
                Some(key)
            }
            Self::Security(error) => error.key(),
            Self::Name(_) => Some(keys::AUTH_TO_LOCAL),
            Self::NoCertificate(_) => Some(keys::HTTP_POLICY),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tail_period_comes_from_the_namenode_configuration() {
        for (value, millis) in [("100ms", 100), ("0", 0), ("5", 5000), ("often", 60_000)] {
            let conf = hadoop_conf::Configuration::of_pairs(&[(keys::TAIL_PERIOD, value)]);
            assert_eq!(tail_period(&conf).as_millis(), millis, "{value}");
        }
        assert_eq!(tail_period(&hadoop_conf::Configuration::of_pairs(&[])), TAIL_PERIOD);
    }
}
