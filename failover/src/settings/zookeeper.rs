use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hadoop_conf::keystore::Passwords;
use hadoop_conf::{ConfError, Configuration, Fallbacks, HostPort};
use hadoop_process::host::files;

use super::acl::{AclEntry, AuthEntry, DIGEST};
use super::jaas::LoginModule;
use super::kerberos::kerberos_options;
use super::{StartFailure, keys, non_empty, required, timing};

const PARENT: &str = "/hadoop-ha";

const ACL: &str = "world:anyone:rwcda";

/// The default port, for servers that are listed without a port.
pub(crate) const ZOOKEEPER_PORT: u16 = 2181;

const SESSION_TIMEOUT_MS: i32 = 10_000;

const OPERATION_RETRIES: i32 = 3;

/// Reads the settings in Hadoop's order: ACL, credentials, ensemble, timeout, certificates.
pub(super) fn settings(
    conf: &Configuration,
    nameservice: &str,
) -> Result<ZooKeeperSettings, StartFailure> {
    Ok(ZooKeeperSettings {
        acl: acl(conf)?,
        auth: auth(conf)?,
        quorum: quorum(conf)?,
        session_timeout: session_timeout(conf)?,
        parent: parent(conf, nameservice)?,
        operation_retries: timing::count(conf, keys::OPERATION_RETRIES, OPERATION_RETRIES)?,
        tls: tls(conf)?,
        sasl: sasl(conf)?,
    })
}

fn acl(conf: &Configuration) -> Result<Vec<AclEntry>, StartFailure> {
    let text = conf.string(keys::ACL)?.unwrap_or_else(|| ACL.to_owned());
    let text = or_file(keys::ACL, text)?;
    let shown = if text.contains(DIGEST) { "(not shown)" } else { &text };
    let bad = |reason| StartFailure::value(keys::ACL, shown, reason);
    let mut acl = AclEntry::parse_list(&text).map_err(|error| bad(error.to_string()))?;
    let Some(objection) = acl.iter().find_map(AclEntry::objection) else { return Ok(acl) };
    // Such an entry admits no client, and storing it in ZooKeeper could reveal a password.
    let may_lock_out =
        acl.iter().any(|entry| entry.objection().is_some() && entry.allows_election());
    acl.retain(|entry| entry.objection().is_none());
    if !acl.iter().any(AclEntry::allows_election) {
        return Err(bad(objection));
    }
    // The objection may contain the hash of a password, so it is not logged at every start.
    let message = format!("{}: ignoring the entries whose ID no client can have", keys::ACL);
    if may_lock_out {
        conf.note_broken(
            keys::ACL,
            format!("{message}; a controller that needs one is locked out"),
        );
    } else {
        conf.note_ignored(keys::ACL, message);
    }
    Ok(acl)
}

fn auth(conf: &Configuration) -> Result<Vec<AuthEntry>, StartFailure> {
    let text = match conf.password(keys::AUTH) {
        // An unreadable credential provider is not fatal, because it may hold only unrelated
        // credentials. `ControllerSettings::warning` reports it.
        Err(ConfError::Provider { .. }) => None,
        text => text?,
    };
    let text = or_file(keys::AUTH, text.unwrap_or_default())?;
    AuthEntry::parse_list(&text)
        .map_err(|reason| StartFailure::value(keys::AUTH, "(not shown)", reason))
}

/// Returns the value, or the content of the file if it has the form `@file`
/// (`ZKUtil.resolveConfIndirection`).
fn or_file(key: &'static str, value: String) -> Result<String, StartFailure> {
    match value.strip_prefix('@') {
        Some(path) => Ok(read_secret(key, Path::new(path.trim()))?.trim().to_owned()),
        None => Ok(value),
    }
}

/// Reads a file with credentials.
pub(super) fn read_secret(key: &'static str, path: &Path) -> Result<String, StartFailure> {
    let failure = |reason: String| StartFailure::File {
        key,
        path: path.to_owned(),
        reason: format!(
            "{reason}; the file must be UTF-8 text and readable by the controller's user"
        ),
    };
    files::read_small_text(path).map_err(|error| failure(files::explain(path, error).to_string()))
}

fn quorum(conf: &Configuration) -> Result<String, StartFailure> {
    let quorum = conf.required(keys::QUORUM)?;
    if quorum.is_empty() {
        let reason = "must list the ZooKeeper servers, for example host:2181,host:2181,host:2181";
        return Err(StartFailure::value(keys::QUORUM, quorum, reason));
    }
    let quorum = without_blanks(&quorum);
    check_servers(conf, &quorum)?;
    Ok(quorum)
}

/// Validates `host:port,host:port/path`, so that a typo is not mistaken for a server that is down.
fn check_servers(conf: &Configuration, quorum: &str) -> Result<(), StartFailure> {
    let servers = quorum.split('/').next().unwrap_or_default().split(',');
    // Without a plausible name, the list probably has wrong separators, and no server is reachable.
    let is_plausible = |server: &str| {
        HostPort::parse(&server.replace('_', "x"), ZOOKEEPER_PORT)
            .is_ok_and(|server| server.port != 0)
    };
    let has_server = servers.clone().any(is_plausible);
    for server in servers {
        let reason = match HostPort::parse(server, ZOOKEEPER_PORT) {
            Ok(HostPort { port: 0, .. }) => "the port must not be 0",
            Ok(_) => continue,
            Err(error) => error.reason,
        };
        let reason =
            format!("{server:?} is not a valid ZooKeeper address (host or host:port): {reason}");
        if parse_server(server).is_none() {
            return Err(StartFailure::value(keys::QUORUM, quorum, reason));
        }
        let message = format!("{}: {reason}; the address is tried anyway", keys::QUORUM);
        if has_server {
            conf.note_ignored(keys::QUORUM, message);
        } else {
            conf.note_broken(keys::QUORUM, message);
        }
    }
    Ok(())
}

/// Parses one server of the quorum. ZooKeeper's Java client accepts any host name, and uses the
/// other servers if the name does not resolve.
pub(crate) fn parse_server(server: &str) -> Option<HostPort> {
    HostPort::parse(server, ZOOKEEPER_PORT).ok().or_else(|| {
        let (host, port) = server.rsplit_once(':').unwrap_or((server, ""));
        let port = if port.is_empty() { ZOOKEEPER_PORT } else { port.parse().ok()? };
        let is_name = !host.is_empty() && !host.starts_with('[');
        is_name.then(|| HostPort { host: host.to_owned(), port })
    })
}

/// Removes empty entries, and the spaces around each entry, from the server list. ZooKeeper's Java
/// client tolerates them.
fn without_blanks(quorum: &str) -> String {
    let servers = quorum.split(',').map(str::trim).filter(|server| !server.is_empty());
    servers.collect::<Vec<_>>().join(",")
}

fn session_timeout(conf: &Configuration) -> Result<Duration, StartFailure> {
    let timeout = timing::millis(conf, keys::SESSION_TIMEOUT, SESSION_TIMEOUT_MS)?;
    if timeout.is_zero() {
        return Err(StartFailure::value(keys::SESSION_TIMEOUT, 0, "must be greater than 0"));
    }
    Ok(timeout)
}

fn parent(conf: &Configuration, nameservice: &str) -> Result<String, StartFailure> {
    let value = conf.string(keys::PARENT_ZNODE)?.unwrap_or_else(|| PARENT.to_owned());
    let bad = |reason| StartFailure::value(keys::PARENT_ZNODE, &value, reason);
    if !value.starts_with('/') {
        return Err(bad("must be an absolute path such as /hadoop-ha"));
    }
    let path = format!("{}/{nameservice}", value.strip_suffix('/').unwrap_or(&value));
    match path.split('/').skip(1).any(|name| matches!(name, "" | "." | "..")) {
        true => Err(bad("a ZooKeeper path must not contain //, /./ or /../")),
        false => Ok(path),
    }
}

fn tls(conf: &Configuration) -> Result<Option<TlsFiles>, StartFailure> {
    let for_zkfc = conf.boolean_or(keys::TLS_ENABLED_FOR_ZKFC, false)?;
    let enabled = match conf.trimmed(keys::TLS_ENABLED)? {
        Some(_) => conf.boolean_or(keys::TLS_ENABLED, for_zkfc)?,
        None => for_zkfc,
    };
    if !enabled {
        return Ok(None);
    }
    let why = "TLS to ZooKeeper is enabled, which requires hadoop.zk.ssl.keystore.location, \
               hadoop.zk.ssl.truststore.location and the passwords of both stores";
    let keystore = required(conf, keys::KEYSTORE, why)?;
    required(conf, keys::KEYSTORE_PASSWORD, why)?;
    let truststore = required(conf, keys::TRUSTSTORE, why)?;
    required(conf, keys::TRUSTSTORE_PASSWORD, why)?;
    let passwords = |key| conf.string(key).map(|store| Passwords { store, key: None });
    Ok(Some(TlsFiles {
        keystore: keystore.into(),
        keystore_passwords: passwords(keys::KEYSTORE_PASSWORD)?,
        truststore: truststore.into(),
        truststore_passwords: passwords(keys::TRUSTSTORE_PASSWORD)?,
    }))
}

/// The settings of the ZooKeeper client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZooKeeperSettings {
    /// The value of `ha.zookeeper.quorum`: `host:port,…`, optionally followed by a chroot path.
    pub quorum: String,
    /// The requested session timeout. The ensemble may grant a different value.
    pub session_timeout: Duration,
    /// The path of the nameservice's znode.
    pub parent: String,
    /// The ACL of the znodes.
    pub acl: Vec<AclEntry>,
    /// The credentials, in the order in which they are sent.
    pub auth: Vec<AuthEntry>,
    /// The number of retries for a request that gets no response. For `-formatZK`, it is the total
    /// number of attempts.
    pub operation_retries: u32,
    /// The certificates, if TLS is enabled.
    pub tls: Option<TlsFiles>,
    /// The SASL login, if it is configured.
    pub sasl: Option<SaslLogin>,
}

/// The Java client's default for `zookeeper.sasl.clientconfig`.
const SECTION: &str = "Client";

/// The Java client's default server principal, built from `zookeeper.sasl.client.username` and the
/// server's host name.
const SERVERS: &str = "zookeeper/_HOST";

/// Reads the SASL login for ZooKeeper. Returns `None` if no login is configured, in which case the
/// Java client does not log in either.
pub(super) fn sasl(conf: &Configuration) -> Result<Option<SaslLogin>, StartFailure> {
    match non_empty(conf, keys::JAAS_FILE)? {
        Some(path) => of_file(conf, Path::new(&path)).map(Some),
        None if conf.boolean_or(keys::ZOOKEEPER_KERBEROS, false)? => of_namenode(conf).map(Some),
        None => Ok(None),
    }
}

fn of_namenode(conf: &Configuration) -> Result<SaslLogin, StartFailure> {
    let Some(namenode) = kerberos_options(conf)? else {
        let reason = "the NameNode has no Kerberos principal, because \
                      hadoop.security.authentication is simple";
        return Err(StartFailure::value(keys::ZOOKEEPER_KERBEROS, true, reason));
    };
    kerberos(conf, namenode.principal, namenode.keytab)
}

fn of_file(conf: &Configuration, path: &Path) -> Result<SaslLogin, StartFailure> {
    let text = read_secret(keys::JAAS_FILE, path)?;
    let section = non_empty(conf, keys::JAAS_SECTION)?;
    let module = LoginModule::read(&text, section.as_deref().unwrap_or(SECTION));
    let module = module.map_err(|reason| StartFailure::File {
        key: keys::JAAS_FILE,
        path: path.to_owned(),
        reason,
    })?;
    match module {
        LoginModule::Digest { user, password } => Ok(SaslLogin::Password { user, password }),
        LoginModule::Keytab { principal, keytab } => kerberos(conf, principal, keytab),
    }
}

fn kerberos(
    conf: &Configuration,
    principal: String,
    keytab: PathBuf,
) -> Result<SaslLogin, StartFailure> {
    let servers = non_empty(conf, keys::ZOOKEEPER_PRINCIPAL)?;
    let servers = servers.unwrap_or_else(|| SERVERS.to_owned());
    Ok(SaslLogin::Kerberos { principal, keytab, servers })
}

/// The controller's SASL login to ZooKeeper.
#[derive(Clone, PartialEq, Eq)]
pub enum SaslLogin {
    /// A user name and a password shared with the servers (DIGEST-MD5).
    Password {
        /// The user.
        user: String,
        /// The password.
        password: String,
    },
    /// Kerberos (GSSAPI).
    Kerberos {
        /// The controller's principal: `service/host@REALM`.
        principal: String,
        /// The keytab of the controller's principal.
        keytab: PathBuf,
        /// The servers' principal, such as `zookeeper/_HOST`. `_HOST` stands for each server's host
        /// name.
        servers: String,
    },
}

impl fmt::Debug for SaslLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Password { user, .. } => write!(f, "DIGEST-MD5 as {user}"),
            Self::Kerberos { principal, servers, .. } => write!(f, "{principal} to {servers}"),
        }
    }
}

/// The keystores or PEM files for mutual TLS with ZooKeeper.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsFiles {
    /// The client certificate, followed by its chain, and its private key.
    pub keystore: PathBuf,
    /// The passwords of the keystore.
    pub keystore_passwords: Passwords,
    /// The CA certificates that sign the servers' certificates.
    pub truststore: PathBuf,
    /// The passwords of the truststore.
    pub truststore_passwords: Passwords,
}
