//! `ssl-server.xml` and `ssl-client.xml`, and our own keys for PEM files in their place.

use std::path::PathBuf;
use std::time::Duration;

use super::{IdentitySource, TrustSource};
use crate::conf::{ConfError, Configuration};
use crate::keystore::Passwords;

/// PEM files in the place of keystores, for the HTTPS port and for fetching from others.
const CERTIFICATE: &str = "dfs.journalnode.https.tls.certificate";
const KEY: &str = "dfs.journalnode.https.tls.key";

/// PEM file of the authorities that sign the certificates of others.
const AUTHORITIES: &str = "dfs.journalnode.https.tls.ca";

/// Java leaves the braces as they are.
const STORES_RELOAD: &str = "ssl.{0}.stores.reload.interval";

/// Hadoop's default, in milliseconds.
const RELOAD_MS: i64 = 10_000;

/// `ssl-server.xml` or `ssl-client.xml`: a configuration of its own beside the site files, whose
/// keys all begin alike.
#[derive(Clone, Debug)]
pub struct SslResource {
    /// The name of the file.
    pub name: String,
    /// Its content.
    pub conf: Configuration,
    prefix: &'static str,
}

impl SslResource {
    /// Reads the file that `key` names. `None` if it does not exist.
    pub fn read(
        conf: &Configuration,
        key: &str,
        prefix: &'static str,
    ) -> Result<Option<Self>, ConfError> {
        let name = conf.required(key)?;
        let mut own = Configuration::empty(conf.environment().clone());
        if let Some(directory) = conf.conf_dir() {
            own.set_conf_dir(directory);
        }
        Ok(own.add_resource(&name)?.then_some(Self { name, conf: own, prefix }))
    }

    /// Creates the resource from the values of these keys in `conf` itself, which Java uses if the
    /// file does not exist.
    pub fn within(conf: &Configuration, name: String, prefix: &'static str) -> Self {
        Self { name, conf: conf.clone(), prefix }
    }

    /// Returns the value of `ssl.server.<key>` or `ssl.client.<key>`.
    pub fn value(&self, key: &str) -> Result<Option<String>, ConfError> {
        let value = self.conf.trimmed(&self.full(key))?;
        Ok(value.filter(|value| !value.is_empty()))
    }

    /// Returns a keystore or a truststore, if one is named.
    pub fn store(&self, kind: &str) -> Result<Option<(PathBuf, Passwords)>, ConfError> {
        let Some(path) = self.value(&format!("{kind}.location"))? else { return Ok(None) };
        let passwords = Passwords {
            store: self.conf.password(&self.full(&format!("{kind}.password")))?,
            key: self.conf.password(&self.full(&format!("{kind}.keypassword")))?,
        };
        Ok(Some((PathBuf::from(path), passwords)))
    }

    fn full(&self, key: &str) -> String {
        format!("{}.{key}", self.prefix)
    }
}

/// Returns the identity in PEM files: certificate and key, or neither.
pub fn pem_identity(conf: &Configuration) -> Result<Option<IdentitySource>, ConfError> {
    let file = |key| -> Result<Option<PathBuf>, ConfError> {
        Ok(conf.trimmed(key)?.filter(|path| !path.is_empty()).map(PathBuf::from))
    };
    let half = |key, file: PathBuf| {
        conf.bad_value(key, &file.to_string_lossy(), "both certificate and key, or neither")
    };
    match (file(CERTIFICATE)?, file(KEY)?) {
        (Some(certificate), Some(key)) => Ok(Some(IdentitySource::Pem { certificate, key })),
        (None, None) => Ok(None),
        (Some(certificate), None) => Err(half(CERTIFICATE, certificate)),
        (None, Some(key)) => Err(half(KEY, key)),
    }
}

/// Returns the authorities in a PEM file.
pub fn pem_authorities(conf: &Configuration) -> Result<Option<TrustSource>, ConfError> {
    let path = conf.trimmed(AUTHORITIES)?.filter(|path| !path.is_empty());
    Ok(path.map(|path| TrustSource { path: path.into(), passwords: Passwords::default() }))
}

/// Returns the interval at which to check for renewed certificates; `None` for never.
pub fn reload_interval(conf: &Configuration) -> Result<Option<Duration>, ConfError> {
    let millis = conf.long_or(STORES_RELOAD, RELOAD_MS)?;
    Ok(u64::try_from(millis).ok().filter(|millis| *millis > 0).map(Duration::from_millis))
}

/// Whether a key is one of those that set how other servers are reached over TLS.
pub fn is_own_key(key: &str) -> bool {
    [CERTIFICATE, KEY, AUTHORITIES, STORES_RELOAD].contains(&key)
}
