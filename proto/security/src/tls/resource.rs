//! Reads `ssl-server.xml` and `ssl-client.xml`, and this project's settings for using PEM files
//! instead of keystores.

use std::path::PathBuf;
use std::time::Duration;

use hadoop_conf::keystore::{KeyStore, Passwords, Problem};
use hadoop_conf::{ConfError, Configuration};

use super::{IdentitySource, TrustSource};

/// PEM files to use instead of keystores, for the HTTPS port and for downloads from other nodes.
const CERTIFICATE: &str = "dfs.journalnode.https.tls.certificate";
const KEY: &str = "dfs.journalnode.https.tls.key";

/// The PEM file with the CAs that sign the certificates of peers.
const AUTHORITIES: &str = "dfs.journalnode.https.tls.ca";

/// The braces are part of the key, because Java does not substitute them.
const STORES_RELOAD: &str = "ssl.{0}.stores.reload.interval";

/// Hadoop's default, in milliseconds.
const RELOAD_MS: i64 = 10_000;

/// `ssl-server.xml` or `ssl-client.xml`: a configuration that is separate from the site files, and
/// whose keys share one prefix.
#[derive(Clone, Debug)]
pub struct SslResource {
    /// The name of the file.
    pub name: String,
    /// The file's contents.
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

    /// Creates the resource from the keys in `conf` itself. Hadoop falls back to these keys if the
    /// file does not exist.
    pub fn within(conf: &Configuration, name: String, prefix: &'static str) -> Self {
        Self { name, conf: conf.clone(), prefix }
    }

    /// Returns the value of `ssl.server.<key>` or `ssl.client.<key>`.
    pub fn value(&self, key: &str) -> Result<Option<String>, ConfError> {
        let value = self.conf.trimmed(&self.full(key))?;
        Ok(value.filter(|value| !value.is_empty()))
    }

    /// Returns the path and passwords of a keystore or a truststore, if one is configured.
    ///
    /// Both passwords are optional. An unreadable credential provider is therefore an error only if
    /// the store cannot be opened without the provider's password.
    pub fn store(&self, kind: &str) -> Result<Option<(PathBuf, Passwords)>, ConfError> {
        let Some(path) = self.value(&format!("{kind}.location"))? else { return Ok(None) };
        let path = PathBuf::from(path);
        let (store, store_error) = self.optional_password(&format!("{kind}.password"))?;
        let (key, key_error) = self.optional_password(&format!("{kind}.keypassword"))?;
        let passwords = Passwords { store, key };
        let problem = || KeyStore::read(&path, &passwords).err().map(|error| error.problem);
        match (store_error, key_error) {
            (Some(error), _) if problem().is_some() => Err(error),
            (None, Some(error)) if matches!(problem(), Some(Problem::WrongKeyPassword)) => {
                Err(error)
            }
            _ => Ok(Some((path, passwords))),
        }
    }

    /// Returns a password, or the error of a credential provider that may hold it.
    fn optional_password(
        &self,
        key: &str,
    ) -> Result<(Option<String>, Option<ConfError>), ConfError> {
        match self.conf.password(&self.full(key)) {
            Err(error @ ConfError::Provider { .. }) => Ok((None, Some(error))),
            found => Ok((found?, None)),
        }
    }

    fn full(&self, key: &str) -> String {
        format!("{}.{key}", self.prefix)
    }
}

/// Returns the identity in PEM files. The certificate and the key must both be set, or neither.
pub fn pem_identity(conf: &Configuration) -> Result<Option<IdentitySource>, ConfError> {
    let file = |key| -> Result<Option<PathBuf>, ConfError> {
        Ok(conf.trimmed(key)?.filter(|path| !path.is_empty()).map(PathBuf::from))
    };
    let half = |key, file: PathBuf| {
        conf.bad_value(
            key,
            &file.to_string_lossy(),
            "the certificate and the key to be set together",
        )
    };
    match (file(CERTIFICATE)?, file(KEY)?) {
        (Some(certificate), Some(key)) => Ok(Some(IdentitySource::Pem { certificate, key })),
        (None, None) => Ok(None),
        (Some(certificate), None) => Err(half(CERTIFICATE, certificate)),
        (None, Some(key)) => Err(half(KEY, key)),
    }
}

/// Returns the PEM file with the trusted CAs, if one is configured.
pub fn pem_authorities(conf: &Configuration) -> Result<Option<TrustSource>, ConfError> {
    let path = conf.trimmed(AUTHORITIES)?.filter(|path| !path.is_empty());
    Ok(path.map(|path| TrustSource { path: path.into(), passwords: Passwords::default() }))
}

/// Returns the interval at which to check for renewed certificates; `None` disables the check.
pub fn reload_interval(conf: &Configuration) -> Result<Option<Duration>, ConfError> {
    let millis = conf.long_or(STORES_RELOAD, RELOAD_MS)?;
    Ok(u64::try_from(millis).ok().filter(|millis| *millis > 0).map(Duration::from_millis))
}

/// Whether a key names one of the PEM files or sets the reload interval.
pub fn is_own_key(key: &str) -> bool {
    [CERTIFICATE, KEY, AUTHORITIES, STORES_RELOAD].contains(&key)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    const DATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../conf/src/keystore/testdata");
    const SKIPPED: &str = "jceks://file/no/such.jceks,jceks://hdfs@nn1/x.jceks";

    fn passwords(kind: &str, file: &str, providers: &str) -> Result<Passwords, String> {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("hadoop.security.credential.provider.path", providers, "test");
        conf.set(&format!("ssl.server.{kind}.location"), &format!("{DATA}/{file}"), "test");
        let store = SslResource::within(&conf, "test".to_owned(), "ssl.server").store(kind);
        store.map(|store| store.unwrap().1).map_err(|error| error.to_string())
    }

    /// Returns a list of credential providers whose last entry has the keystore password, but not
    /// the key password.
    fn all_providers() -> String {
        format!("{SKIPPED},localjceks://file{DATA}/credentials.jceks")
    }

    #[test]
    fn a_skipped_provider_is_no_error_if_the_store_opens() {
        let found = passwords("keystore", "identity.p12", &all_providers()).unwrap();
        assert_eq!((found.store.as_deref(), found.key), (Some("storepass"), None));
        assert_eq!(passwords("truststore", "trust.jks", SKIPPED).unwrap().store, None);
    }

    #[test]
    fn a_skipped_provider_is_named_with_the_password_that_is_missing() {
        for (file, providers, key) in [
            ("identity.p12", SKIPPED, "ssl.server.keystore.password"),
            ("identity.jks", &all_providers(), "ssl.server.keystore.keypassword"),
        ] {
            let message = passwords("keystore", file, providers).unwrap_err();
            assert!(message.starts_with(key) && message.contains("jceks://hdfs@nn1"), "{message}");
        }
    }
}
