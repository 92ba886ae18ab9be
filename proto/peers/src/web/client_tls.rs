use std::io;
use std::sync::Arc;
use std::time::Duration;

use hadoop_security::tls::{
    HostCheck, IdentitySource, Renewed, TlsError, Trust, TrustSource, Wildcard, client_config,
    explain,
};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::OnceCell;
use tokio::task::spawn_blocking;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The options for TLS connections to peers (`ssl-client.xml`).
#[derive(Clone, Debug, Default)]
pub struct ClientTlsOptions {
    /// The trusted certificates; `None` for the system's CAs.
    pub trust: Option<TrustSource>,
    /// The client certificate to present if a peer requests one.
    pub identity: Option<IdentitySource>,
    /// Whether a certificate must name the host.
    pub host_check: HostCheck,
    /// The interval at which to check for renewed certificates; `None` for never.
    pub reload_interval: Option<Duration>,
}

/// The client side of TLS. The files are read when a connection first needs them.
#[derive(Clone, derive_more::Debug)]
#[debug("ClientTls({:?})", _0.opened.get())]
pub struct ClientTls(Arc<Source>);

struct Source {
    options: Box<dyn Fn() -> Result<(ClientTlsOptions, Wildcard), TlsError> + Send + Sync>,
    opened: OnceCell<Arc<Renewed<ClientConfig>>>,
}

impl ClientTls {
    /// Creates the TLS client. `options` is not called until the options are first needed.
    pub fn new(
        options: impl Fn() -> Result<ClientTlsOptions, TlsError> + Send + Sync + 'static,
    ) -> Self {
        Self::with_wildcard(move || Ok((options()?, Wildcard::AnyDepth)))
    }

    /// Like `new`, but also accepts the wildcard rule, which the public options type cannot hold.
    pub(super) fn with_wildcard(
        options: impl Fn() -> Result<(ClientTlsOptions, Wildcard), TlsError> + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(Source { options: Box::new(options), opened: OnceCell::new() }))
    }

    /// Reads the certificate files immediately to verify that they are usable.
    pub async fn check(&self) -> Result<(), TlsError> {
        self.config().await.map(drop)
    }

    /// Performs the TLS handshake with `host` on an open connection.
    pub async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        stream: S,
    ) -> io::Result<TlsStream<S>> {
        let config = self.config().await.map_err(io::Error::other)?;
        let host = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        TlsConnector::from(config).connect(host, stream).await.map_err(explained)
    }

    async fn config(&self) -> Result<Arc<ClientConfig>, TlsError> {
        let source = Arc::clone(&self.0);
        let open = async || {
            let options = spawn_blocking(move || (source.options)()).await;
            options.unwrap_or_else(|panic| Err(TlsError::Unusable(panic.to_string()))).map(renewed)
        };
        self.0.opened.get_or_try_init(open).await?.current().await
    }
}

impl Default for ClientTls {
    fn default() -> Self {
        Self::new(|| Ok(ClientTlsOptions::default()))
    }
}

fn renewed((options, wildcard): (ClientTlsOptions, Wildcard)) -> Arc<Renewed<ClientConfig>> {
    let trust = options.trust.as_ref().map(|trust| trust.path.clone());
    let identity = options.identity.as_ref().map(IdentitySource::files);
    let files = trust.into_iter().chain(identity.into_iter().flatten()).collect();
    let interval = options.reload_interval;
    Arc::new(Renewed::new(files, interval, move || {
        let trust = options.trust.as_ref().map_or_else(Trust::of_system, TrustSource::read)?;
        client_config(trust, options.identity.as_ref(), (options.host_check, wildcard))
    }))
}

/// Adds a suggested fix to an error that the peer's certificate caused.
fn explained(error: io::Error) -> io::Error {
    const TRUSTSTORE: &str =
        "the truststore configured in ssl-client.xml (or dfs.journalnode.https.tls.ca)";
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
    match cause.and_then(|cause| explain(cause, TRUSTSTORE)) {
        Some(text) => io::Error::new(error.kind(), text),
        None => error,
    }
}
