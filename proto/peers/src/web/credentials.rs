use std::fmt;
use std::sync::Arc;

use hadoop_conf::{ConfError, Configuration, Fallbacks};
use hadoop_ipc::kerberos::{Login, Mech};
use hadoop_process::host::names::{HostNames, SystemHostNames};
use hadoop_security::tls::{
    HostCheck, IdentitySource, SslResource, TlsError, TrustSource, Wildcard, is_own_key,
    pem_authorities, pem_identity, reload_interval,
};
use hadoop_security::{AuthToLocal, SecurityError, default_realm};

use super::{ClientTls, ClientTlsOptions};

/// The credentials that this process presents to web servers, and the rules for trusting those
/// servers.
#[derive(Clone, Debug, Default)]
pub struct Credentials {
    /// The TLS options for `https` addresses.
    pub tls: ClientTls,
    /// This process's login, for servers that require one.
    pub introduction: Option<Arc<dyn ClientLogin>>,
}

impl Credentials {
    /// Returns the credentials in this configuration, without a login. `ssl-client.xml` is not read
    /// before the first TLS connection.
    pub fn from_conf(conf: &Configuration) -> Self {
        let conf = excerpt(conf);
        let options = move || options(&conf).map_err(|error| TlsError::Unusable(error.to_string()));
        Self { tls: ClientTls::with_wildcard(options), introduction: None }
    }

    /// Adds a login that authenticates this process.
    #[must_use]
    pub fn logged_in(self, login: impl ClientLogin + 'static) -> Self {
        Self { introduction: Some(Arc::new(login)), ..self }
    }
}

/// The login that this process presents to web servers, on a cluster with Kerberos.
pub trait ClientLogin: fmt::Debug + Send + Sync {
    /// Returns the short user name, for servers that accept a name without authentication.
    fn user(&self) -> &str;

    /// Returns a SPNEGO token for the web server on `host`. May block while it obtains a new
    /// ticket.
    fn token(&self, host: &str) -> Result<Vec<u8>, String>;
}

/// This process's Kerberos principal, presented to web servers through SPNEGO.
#[derive(Debug)]
pub struct KerberosLogin {
    login: Login,
    user: String,
    names: SystemHostNames,
}

impl KerberosLogin {
    /// `user` is the short name of the login's principal.
    pub fn new(login: Login, user: &str) -> Self {
        Self { login, user: user.to_owned(), names: SystemHostNames::new() }
    }

    /// Like `new`, but derives the short name from `hadoop.security.auth_to_local`. If no rule
    /// matches, the first component of the principal is used; servers that require authentication
    /// ignore the name.
    pub fn from_conf(conf: &Configuration, login: Login) -> Result<Self, SecurityError> {
        let realm = default_realm(conf.environment());
        let rules = AuthToLocal::from_configuration(conf, realm.as_deref())?;
        let user = rules.short_name(login.principal());
        let first = || login.principal().split(['/', '@']).next().unwrap_or_default().to_owned();
        let user = user.unwrap_or_else(|_| first());
        Ok(Self::new(login, &user))
    }
}

impl ClientLogin for KerberosLogin {
    fn user(&self) -> &str {
        &self.user
    }

    fn token(&self, host: &str) -> Result<Vec<u8>, String> {
        // The service principal needs a host name even if the configuration has an IP address.
        // Hadoop resolves the name through `InetSocketAddress`.
        let host = match host.trim_matches(['[', ']']).parse() {
            Ok(address) => self.names.name_of(address),
            Err(_) => host.to_lowercase(),
        };
        let target = format!("HTTP/{host}");
        let initiated = self.login.initiate(&target, Mech::Spnego);
        Ok(initiated.map_err(|error| error.to_string())?.token.to_vec())
    }
}

const HOST_CHECK: &str = "hadoop.ssl.hostname.verifier";
const RESOURCE: &str = "hadoop.ssl.client.conf";
const PREFIX: &str = "ssl.client";

/// Extracts the TLS settings, so that the rest of the configuration need not be kept until a TLS
/// connection is opened.
fn excerpt(conf: &Configuration) -> Configuration {
    let mut excerpt = Configuration::empty(conf.environment().clone());
    if let Some(directory) = conf.conf_dir() {
        excerpt.set_conf_dir(directory);
    }
    let is_tls_key = |key: &str| {
        is_own_key(key) || [HOST_CHECK, RESOURCE].contains(&key) || key.starts_with(PREFIX)
    };
    for property in conf.properties().filter(|property| is_tls_key(&property.key)) {
        excerpt.set(&property.key, &property.value, &property.resource);
    }
    excerpt
}

/// Returns the options for outgoing connections, from this project's PEM settings or else from
/// `ssl-client.xml`.
fn options(conf: &Configuration) -> Result<(ClientTlsOptions, Wildcard), ConfError> {
    let resource = match SslResource::read(conf, RESOURCE, PREFIX)? {
        Some(resource) => resource,
        None => SslResource::within(conf, "the site files".to_owned(), PREFIX),
    };
    let trust = match pem_authorities(conf)? {
        Some(authorities) => Some(authorities),
        None => {
            resource.store("truststore")?.map(|(path, passwords)| TrustSource { path, passwords })
        }
    };
    let identity = match conf.defaulting(pem_identity)? {
        Some(identity) => Some(identity),
        None => resource
            .store("keystore")?
            .map(|(path, passwords)| IdentitySource::KeyStore { path, passwords }),
    };
    let ((host_check, wildcard), reload_interval) = (host_check(conf)?, reload_interval(conf)?);
    Ok((ClientTlsOptions { trust, identity, host_check, reload_interval }, wildcard))
}

fn host_check(conf: &Configuration) -> Result<(HostCheck, Wildcard), ConfError> {
    let name = conf.trimmed(HOST_CHECK)?.unwrap_or_default();
    match name.to_ascii_uppercase().as_str() {
        "" | "DEFAULT" => Ok((HostCheck::Named, Wildcard::AnyDepth)),
        "STRICT" | "STRICT_IE6" => Ok((HostCheck::Named, Wildcard::OneLevel)),
        "DEFAULT_AND_LOCALHOST" => Ok((HostCheck::NamedOrLocal, Wildcard::AnyDepth)),
        "ALLOW_ALL" => Ok((HostCheck::Anybody, Wildcard::AnyDepth)),
        _ => Err(conf.bad_value(
            HOST_CHECK,
            &name,
            "DEFAULT, DEFAULT_AND_LOCALHOST, STRICT, STRICT_IE6 or ALLOW_ALL",
        )),
    }
}
