use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hadoop_security::tls::{CallerVerifier, Renewed, crypto_provider, first_end};
use regex::Regex;
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::sign::SingleCertAndKey;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::{IdentitySource, TlsError, TrustSource};

const HTTP_1_1: &[u8] = b"http/1.1";

/// The options of an HTTPS port.
#[derive(Clone, Debug)]
pub struct ServerTlsOptions {
    /// This node's certificate and key.
    pub identity: IdentitySource,
    /// The CAs for client certificates; `None` if clients need no certificate
    /// (`dfs.client.https.need-auth`).
    pub callers: Option<TrustSource>,
    /// The ciphers that are offered.
    pub ciphers: CipherRules,
    /// The interval at which to check for renewed certificates; `None` for never.
    pub reload_interval: Option<Duration>,
}

impl ServerTlsOptions {
    /// Returns the options of a port that has no certificate, and thus fails every handshake.
    pub(crate) fn closed() -> Self {
        let identity = IdentitySource::Pem { certificate: PathBuf::new(), key: PathBuf::new() };
        Self { identity, callers: None, ciphers: CipherRules::default(), reload_interval: None }
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.identity.files() == Self::closed().identity.files()
    }
}

/// The server side of TLS. It reloads the certificate when the files on disk change.
#[derive(Debug)]
pub struct ServerTls(Arc<Renewed<Served>>);

/// A certificate in use.
#[derive(Debug)]
struct Served {
    config: Arc<ServerConfig>,
    /// The earliest expiry in the certificate chain, as Unix time; `None` if it cannot be read.
    ends_at: Option<i64>,
}

impl ServerTls {
    /// Loads the certificates immediately, so that a node with unusable certificates fails at
    /// startup.
    pub fn open(options: ServerTlsOptions) -> Result<Self, TlsError> {
        let mut files = options.identity.files();
        files.extend(options.callers.as_ref().map(|trust| trust.path.clone()));
        let interval = options.reload_interval;
        let is_closed = options.is_closed();
        let renewed = Renewed::new(files, interval, move || config(&options));
        if !is_closed {
            renewed.refresh()?;
        }
        Ok(Self(Arc::new(renewed)))
    }

    pub(crate) async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
    ) -> io::Result<TlsStream<S>> {
        let served = self.0.current().await.map_err(io::Error::other)?;
        TlsAcceptor::from(Arc::clone(&served.config)).accept(stream).await
    }

    /// Returns the expiry of the certificate that is served now, as Unix time.
    pub(crate) async fn ends_at(&self) -> Option<i64> {
        self.0.current().await.ok()?.ends_at
    }
}

fn config(options: &ServerTlsOptions) -> Result<Served, TlsError> {
    let unusable = |error: rustls::Error| TlsError::Unusable(format!("TLS: {error}"));
    let provider = options.ciphers.provider()?;
    let builder = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(unusable)?;
    let builder = match &options.callers {
        Some(trust) => {
            builder.with_client_cert_verifier(Arc::new(CallerVerifier::new(trust.read()?)))
        }
        None => builder.with_no_client_auth(),
    };
    let shown = options.identity.certified_key()?;
    let ends_at = first_end(&shown.cert);
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(shown)));
    config.alpn_protocols = vec![HTTP_1_1.to_vec()];
    Ok(Served { config: Arc::new(config), ends_at })
}

/// The ciphers that a server accepts (`ssl.server.include.cipher.list`,
/// `ssl.server.exclude.cipher.list`). As in Jetty, each entry is a JSSE cipher name or a pattern.
/// Weak ciphers are never offered.
#[derive(Clone, Debug, Default)]
pub struct CipherRules {
    /// The allowed ciphers. If the list is empty, all ciphers are allowed.
    pub include: Vec<String>,
    /// The excluded ciphers.
    pub exclude: Vec<String>,
}

impl CipherRules {
    fn provider(&self) -> Result<Arc<CryptoProvider>, TlsError> {
        let (include, exclude) = (patterns(&self.include), patterns(&self.exclude));
        let mut provider = crypto_provider();
        provider.cipher_suites.retain(|suite| {
            let name = java_name(&format!("{:?}", suite.suite()));
            let is_in = |list: &[Regex]| list.iter().any(|pattern| pattern.is_match(&name));
            (include.is_empty() || is_in(&include)) && !is_in(&exclude)
        });
        if provider.cipher_suites.is_empty() {
            return Err(TlsError::Unusable(
                "ssl.server.include.cipher.list and ssl.server.exclude.cipher.list rule out every \
                 cipher suite that this JournalNode supports; allow a TLS 1.3 cipher suite, or a \
                 TLS 1.2 cipher suite that uses ECDHE with GCM or ChaCha20"
                    .to_owned(),
            ));
        }
        Ok(Arc::new(provider))
    }
}

/// Compiles patterns that must match a whole cipher name. An invalid pattern matches nothing.
fn patterns(list: &[String]) -> Vec<Regex> {
    list.iter().filter_map(|pattern| Regex::new(&format!("^(?:{pattern})$")).ok()).collect()
}

/// Returns the JSSE name of a cipher. JSSE names of TLS 1.3 ciphers omit the protocol version.
fn java_name(name: &str) -> String {
    name.replacen("TLS13_", "TLS_", 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offered(include: &[&str], exclude: &[&str]) -> Result<Vec<String>, TlsError> {
        let list = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let rules = CipherRules { include: list(include), exclude: list(exclude) };
        let provider = rules.provider()?;
        let name =
            |suite: &rustls::SupportedCipherSuite| java_name(&format!("{:?}", suite.suite()));
        Ok(provider.cipher_suites.iter().map(name).collect())
    }

    #[test]
    fn names_and_patterns_select_among_safe_cipher_suites() {
        let all = offered(&[], &["TLS_DHE_RSA_WITH_AES_128_CBC_SHA", "SSL_RSA_.*"]).unwrap();
        assert_eq!(all.len(), crypto_provider().cipher_suites.len());
        let one = offered(&["TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"], &[]).unwrap();
        assert_eq!(one, ["TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"]);
        let rest = offered(&[], &["TLS_ECDHE_.*", "TLS_AES_128_GCM_SHA256"]).unwrap();
        assert!(!rest.is_empty() && rest.iter().all(|name| !name.contains("ECDHE")), "{rest:?}");
        assert!(
            offered(&[], &["TLS_.*"])
                .unwrap_err()
                .to_string()
                .contains("rule out every cipher suite")
        );
    }
}
