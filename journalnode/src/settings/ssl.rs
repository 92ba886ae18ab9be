use hadoop_conf::nameservices::is_https_only;
use hadoop_conf::{ConfError, Configuration, Fallbacks, ProviderProblem, trimmed_strings};
use hadoop_security::RpcService;
use hadoop_security::tls::{SslResource, pem_authorities, pem_identity, reload_interval};
use regex::Regex;

use super::{SettingsError, keys};
use crate::tls::{CipherRules, IdentitySource, ServerTls, ServerTlsOptions, TlsError, TrustSource};

const SERVER_PREFIX: &str = "ssl.server";
const PROTOCOLS: &str = "hadoop.ssl.enabled.protocols";
const SNI_HOST_CHECK: &str = "hadoop.http.sni.host.check.enabled";
const STORES_FACTORY: &str = "hadoop.ssl.keystores.factory.class";

/// Matches the names of all TLS 1.2 cipher suites, and of no TLS 1.3 cipher suite.
const TLS_1_2_SUITES: &str = ".*_WITH_.*";

/// Returns the TLS options of the HTTPS port. If only Java could serve HTTPS with the configured
/// keystore and cipher suites, the port rejects all clients.
pub(super) fn server_tls(conf: &Configuration) -> Result<ServerTlsOptions, SettingsError> {
    let options = configured_tls(conf);
    let Some(reason) = unsupported_part(conf, &options) else {
        return close_if_unenforceable(conf, options?);
    };
    let message = format!("the HTTPS port rejects all clients: {reason}");
    if is_https_only(conf)? {
        let message = format!("NameNodes cannot download edits from this node, because {message}");
        conf.note_broken(keys::HTTP_POLICY, message);
    } else {
        conf.note_ignored(keys::HTTP_POLICY, message);
    }
    Ok(ServerTlsOptions::closed())
}

/// Closes the HTTPS port if it has a restriction that only Java can apply. If the NameNodes have no
/// other port, the node does not start.
fn close_if_unenforceable(
    conf: &Configuration,
    options: ServerTlsOptions,
) -> Result<ServerTlsOptions, SettingsError> {
    let mut unsupported = Vec::new();
    if conf.boolean_or(SNI_HOST_CHECK, false).unwrap_or(true) {
        unsupported.push((SNI_HOST_CHECK, format!("{SNI_HOST_CHECK} = true")));
    }
    for pattern in options.ciphers.exclude.iter().filter(|pattern| Regex::new(pattern).is_err()) {
        let setting = format!("the pattern {pattern} in ssl.server.exclude.cipher.list");
        unsupported.push((keys::SSL_SERVER_RESOURCE, setting));
    }
    let is_needed = is_https_only(conf)?;
    // The factory selects the trusted certificates for downloads from peers, which prefer HTTP.
    if let Ok(Some(class)) = conf.trimmed(STORES_FACTORY)
        && is_needed
        && !["", "org.apache.hadoop.security.ssl.FileBasedKeyStoresFactory"].contains(&&*class)
    {
        unsupported.push((STORES_FACTORY, format!("{STORES_FACTORY} = {class}")));
    }
    for (key, setting) in &unsupported {
        let problem = format!("{setting} is not supported");
        match is_needed {
            true => {
                let refusal = RpcService::Journal.refusal();
                let message = format!("{problem}, so {refusal}. Remove the setting on this host");
                conf.note_unenforceable(key, message);
            }
            false => {
                conf.note_ignored(key, format!("the HTTPS port rejects all clients: {problem}"));
            }
        }
    }
    Ok(if is_needed || unsupported.is_empty() { options } else { ServerTlsOptions::closed() })
}

/// Whether TLS 1.3 is the only supported version that the configuration enables.
fn requires_tls_1_3(conf: &Configuration) -> bool {
    let versions = conf.strings(PROTOCOLS).unwrap_or_default();
    let is_enabled = |name| versions.iter().any(|version| version == name);
    is_enabled("TLSv1.3") && !is_enabled("TLSv1.2")
}

/// Returns the feature that only Java supports. A mistake in a keystore remains an error, so that a
/// reload does not replace a working process.
fn unsupported_part(
    conf: &Configuration,
    options: &Result<ServerTlsOptions, SettingsError>,
) -> Option<String> {
    match options {
        Err(SettingsError::Conf(error @ ConfError::Provider { problem, .. })) => {
            matches!(**problem, ProviderProblem::Elsewhere).then(|| error.to_string())
        }
        Ok(options @ ServerTlsOptions { identity: IdentitySource::KeyStore { .. }, .. }) => {
            match ServerTls::open(options.clone()).err()? {
                TlsError::KeyStore(error) => has_foreign_store(conf).then(|| error.to_string()),
                TlsError::Unusable(reason) => {
                    let features = ["unsupported type", "cipher suite"];
                    features.iter().any(|feature| reason.contains(feature)).then_some(reason)
                }
                _ => None,
            }
        }
        _ => None,
    }
}

/// Whether a store has a type that needs a Java security provider, such as BCFKS or PKCS11.
fn has_foreign_store(conf: &Configuration) -> bool {
    let resource = SslResource::read(conf, keys::SSL_SERVER_RESOURCE, SERVER_PREFIX);
    let Ok(Some(resource)) = resource else { return false };
    let types = ["keystore.type", "truststore.type"].map(|key| resource.value(key).ok().flatten());
    let is_known =
        |name: String| matches!(&*name.to_lowercase(), "jks" | "jceks" | "pkcs12" | "pem");
    !types.into_iter().flatten().all(is_known)
}

/// Reads the PEM settings of `journalnode` if they are present, and otherwise `ssl-server.xml`.
fn configured_tls(conf: &Configuration) -> Result<ServerTlsOptions, SettingsError> {
    let resource = SslResource::read(conf, keys::SSL_SERVER_RESOURCE, SERVER_PREFIX)?;
    let own = if resource.is_some() { conf.defaulting(pem_identity) } else { pem_identity(conf) }?;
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
    let mut ciphers = CipherRules {
        include: list("include.cipher.list")?,
        exclude: list("exclude.cipher.list")?,
    };
    if requires_tls_1_3(conf) {
        ciphers.exclude.push(TLS_1_2_SUITES.to_owned());
    }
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
    let read = |kind| resource.map_or(Ok(None), |resource| resource.store(kind));
    let store = match read("truststore")? {
        // Without a truststore, Hadoop's web server trusts the certificates in its keystore.
        None => read("keystore")?,
        store => store,
    };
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
