use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_process::host::names::{HostNames, SystemHostNames};
use hadoop_security::{
    Authentication, KerberosName, SecurityError, ServerPrincipal, default_realm, simple_user,
};

use crate::kerberos::Login;
use crate::sasl::QopMask;

/// The address of a server. The name is resolved at every connect.
#[derive(Debug, Clone, PartialEq, Eq, Hash, derive_more::Display)]
#[display("{host}:{port}")]
pub struct Target {
    /// Host name or address.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

/// The identity, protocol and limits of a client.
#[derive(Debug, Clone)]
pub struct ClientOptions {
    /// `declaringClassProtocolName` of every call.
    pub protocol: String,
    /// The protocol of the connection. Servers authorize this protocol, not the protocol of each
    /// call.
    pub connection_protocol: String,
    /// `clientProtocolVersion` of every call.
    pub version: u64,
    /// The identity of the client.
    pub identity: Identity,
    /// The timeout for connecting (`ipc.client.connect.timeout`), and separately for
    /// authenticating. It does not include the DNS lookup.
    pub connect_timeout: Duration,
    /// The timeout for a call, including connecting and queueing (`ipc.client.rpc-timeout.ms`). It
    /// starts once the server's name is resolved.
    pub call_timeout: Duration,
    /// The interval at which a client sends pings while it waits for a reply (`ipc.ping.interval`).
    pub ping_interval: Duration,
    /// A connection without calls for this long is closed
    /// (`ipc.client.connection.maxidletime`).
    pub max_idle: Duration,
    /// The maximum number of calls in flight. Further calls are queued.
    pub max_calls_in_flight: usize,
    /// The maximum size of a reply, in bytes (`ipc.maximum.response.length`).
    pub max_response_length_bytes: usize,
}

impl ClientOptions {
    /// Creates options with Hadoop's defaults.
    pub fn new(protocol: impl Into<String>, version: u64, identity: impl Into<Identity>) -> Self {
        let protocol = protocol.into();
        Self {
            connection_protocol: protocol.clone(),
            protocol,
            version,
            identity: identity.into(),
            connect_timeout: Duration::from_secs(20),
            call_timeout: Duration::from_secs(120),
            ping_interval: Duration::from_secs(60),
            max_idle: Duration::from_secs(10),
            max_calls_in_flight: 64,
            max_response_length_bytes: 128 * 1024 * 1024,
        }
    }
}

impl Target {
    /// Creates a target from a host and a port.
    pub fn new(host: impl Into<String>, port: u16) -> Self {
        Self { host: host.into(), port }
    }
}

/// The identity that a client presents to its servers.
#[derive(Debug, Clone, derive_more::From)]
pub enum Identity {
    /// An unauthenticated user name; `None` for an anonymous client.
    #[from]
    Claimed(Option<String>),
    /// An authenticated principal.
    Proved(Arc<SecureClient>),
}

impl Identity {
    /// Returns the identity of the user that runs this process: the tickets from `kinit` in a
    /// secure cluster, and the user name otherwise. `server_key` is the configuration key of the
    /// servers' principal.
    pub fn of_user(conf: &Configuration, server_key: &str) -> Result<Self, SecurityError> {
        let login = match Authentication::from_configuration(conf)?.is_secure() {
            true => Some(Login::from_ticket_cache()?),
            false => None,
        };
        Self::of(conf, login, server_key)
    }

    /// Returns the identity of a login. Without a login, uses `HADOOP_USER_NAME` or the name of the
    /// user that runs this process.
    pub fn of(
        conf: &Configuration,
        login: Option<Login>,
        server_key: &str,
    ) -> Result<Self, SecurityError> {
        let Some(login) = login else {
            return Ok(Self::Claimed(simple_user(conf)));
        };
        let names = Arc::new(SystemHostNames::new());
        let secure = SecureClient::from_configuration(conf, login, server_key, names)?;
        Ok(Self::Proved(Arc::new(secure)))
    }
}

/// The Kerberos login of a client in a secure cluster, and the rules for verifying a server's
/// principal.
#[derive(Debug, Clone)]
pub struct SecureClient {
    pub(super) login: Login,
    pub(super) server: ServerPrincipal,
    pub(super) protections: QopMask,
    /// Whether the client may fall back to SIMPLE authentication
    /// (`ipc.client.fallback-to-simple-auth-allowed`).
    pub(super) falls_back: bool,
    pub(super) names: Arc<dyn HostNames>,
    /// The host in this process's principal, which selects the source address of connections.
    /// `None` if `ipc.client.bind.wildcard.addr` allows any source address.
    pub(crate) own_host: Option<String>,
}

impl SecureClient {
    /// Creates the client for servers whose principal is configured under the given key, such as
    /// `dfs.journalnode.kerberos.principal`.
    pub fn from_configuration(
        conf: &Configuration,
        login: Login,
        server_key: &str,
        names: Arc<dyn HostNames>,
    ) -> Result<Self, SecurityError> {
        let realm = default_realm(conf.environment());
        let leaves_from_any = conf.boolean_or("ipc.client.bind.wildcard.addr", false)?;
        let name = KerberosName::parse(login.principal()).ok();
        let own_host = name.and_then(|name| name.host).filter(|_| !leaves_from_any);
        Ok(Self {
            own_host,
            login,
            server: ServerPrincipal::from_configuration(conf, server_key, realm)?,
            protections: QopMask::from_configuration(conf)?,
            falls_back: conf.boolean("ipc.client.fallback-to-simple-auth-allowed")?,
            names,
        })
    }

    /// The login of this process.
    pub fn login(&self) -> &Login {
        &self.login
    }
}
