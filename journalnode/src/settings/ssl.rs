use hadoop_common::conf::{Configuration, trimmed_strings};
use hadoop_common::tls::{SslResource, pem_authorities, pem_identity, reload_interval};

use super::{SettingsError, keys};
use crate::tls::{CipherRules, IdentitySource, ServerTlsOptions, TrustSource};

const SERVER_PREFIX: &str = "ssl.server";

/// Returns the TLS options of the HTTPS port. They come from the PEM settings of `journalnode` if
/// present, and otherwise from `ssl-server.xml`.
pub(super) fn server_tls(conf: &Configuration) -> Result<ServerTlsOptions, SettingsError> {
    let resource = SslResource::read(conf, keys::SSL_SERVER_RESOURCE, SERVER_PREFIX)?;
    let own = pem_identity(conf)?;
    let identity = match (own, &resource) {
        (Some(identity), _) => identity,
        (None, Some(resource)) => key_store(resource)?,
        (None, None) => {
            let name = conf.required(keys::SSL_SERVER_RESOURCE)?;
            return Err(SettingsError::NoCertificate(format!(
                "{name} was not found in the directory of hdfs-site.xml"
            )));
        }
    };
    let needs_certificate = conf.boolean_or(keys::CLIENT_NEEDS_CERTIFICATE, false)?;
    let callers = needs_certificate.then(|| callers(conf, resource.as_ref())).transpose()?;
    let list = |key| -> Result<Vec<String>, SettingsError> {
        let text = resource.as_ref().map(|resource| resource.value(key)).transpose()?.flatten();
        Ok(trimmed_strings(&text.unwrap_or_default()))
    };
    let ciphers = CipherRules {
        include: list("include.cipher.list")?,
        exclude: list("exclude.cipher.list")?,
    };
    Ok(ServerTlsOptions { identity, callers, ciphers, reload_interval: reload_interval(conf)? })
}

fn key_store(resource: &SslResource) -> Result<IdentitySource, SettingsError> {
    let store = resource.store("keystore")?;
    let (path, passwords) = store.ok_or_else(|| {
        SettingsError::NoCertificate(format!(
            "{} does not set ssl.server.keystore.location",
            resource.name
        ))
    })?;
    Ok(IdentitySource::KeyStore { path, passwords })
}

fn callers(
    conf: &Configuration,
    resource: Option<&SslResource>,
) -> Result<TrustSource, SettingsError> {
    if let Some(authorities) = pem_authorities(conf)? {
        return Ok(authorities);
    }
    let store = resource.map(|resource| resource.store("truststore")).transpose()?.flatten();
    let (path, passwords) = store.ok_or(SettingsError::Value {
        key: keys::CLIENT_NEEDS_CERTIFICATE,
        value: "true".to_owned(),
        reason: "client authentication requires a list of trusted CAs; set \
            ssl.server.truststore.location in ssl-server.xml, or dfs.journalnode.https.tls.ca",
    })?;
    Ok(TrustSource { path, passwords })
}

/// Returns the configuration that names the keystore of the HTTPS port (usually `ssl-server.xml`),
/// if there is one.
pub fn server_store(conf: &Configuration) -> Option<Configuration> {
    let resource = SslResource::read(conf, keys::SSL_SERVER_RESOURCE, SERVER_PREFIX);
    resource.ok().flatten().map(|resource| resource.conf)
}
