use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use hadoop_conf::keystore::KeyStoreError;
use hadoop_conf::{ConfError, Configuration};
use hadoop_ipc::kerberos::{KerberosError, is_library_failure};
use hadoop_ipc::server::{Protocol, Server, ServerOptions};
use hadoop_process::host::ports::{self, JOURNALNODE};
use hadoop_security::SecurityError;
use thiserror::Error;

use super::HandOverError;
use super::handover::{Endpoint, Sockets};
use crate::http::{HttpListener, HttpOptions, HttpServer, KnownCallers};
use crate::node::{DirectoryError, JournalNode};
use crate::rpc::{HttpAddress, InterQJournalProtocol, QJournalProtocol};
use crate::settings::{
    EDITS_DIR, HTTP_ADDRESS, HTTP_BIND_HOST, HTTP_POLICY, HTTPS_ADDRESS, HTTPS_BIND_HOST,
    HttpsOptions, KEYTAB, PRINCIPAL, RPC_ADDRESS, RPC_BIND_HOST, Settings, SettingsError,
    server_store,
};
use crate::tls::{ServerTls, TlsError};

/// Binds one or two ports, depending on `dfs.http.policy`.
pub(super) async fn bind_web(
    settings: &Settings,
    conf: &Configuration,
    sockets: &mut Sockets,
) -> Result<HttpServer, StartError> {
    let options = HttpOptions::from_conf(conf)?;
    let mut listeners = Vec::new();
    if let Some(address) = settings.web.http {
        let bound = sockets.open::<HttpListener>(Endpoint::Http, address, None).await;
        listeners.push(bound.map_err(bind_error(address, HTTP_ADDRESS, HTTP_BIND_HOST))?);
    }
    if let Some(HttpsOptions { address, tls }) = &settings.web.https {
        let tls = ServerTls::open(tls.clone())?;
        let bound = sockets.open::<HttpListener>(Endpoint::Https, *address, Some(tls)).await;
        listeners.push(bound.map_err(bind_error(*address, HTTPS_ADDRESS, HTTPS_BIND_HOST))?);
    }
    let mut listeners = listeners.into_iter();
    let first = listeners.next().ok_or(StartError::NoEntrance)?;
    Ok(HttpServer::on(first, listeners.next(), options))
}

/// Builds the error for a failure to listen on an address. The error names the configuration keys
/// that set the address.
fn bind_error(
    address: SocketAddr,
    key: &'static str,
    bind_host_key: &'static str,
) -> impl FnOnce(io::Error) -> StartError {
    move |error| {
        let source = ports::explain(JOURNALNODE, address, &error);
        StartError::Bind { address, key, bind_host_key, source }
    }
}

pub(super) async fn bind_rpc(
    address: SocketAddr,
    options: ServerOptions,
    node: &Arc<JournalNode>,
    (http, callers): (HttpAddress, Option<Arc<KnownCallers>>),
    sockets: &mut Sockets,
) -> Result<Server, StartError> {
    let protocols: Vec<Arc<dyn Protocol>> = vec![
        Arc::new(QJournalProtocol::new(Arc::clone(node), http.clone()).with_known_callers(callers)),
        Arc::new(InterQJournalProtocol::new(Arc::clone(node), http)),
    ];
    let bound = sockets.open::<Server>(Endpoint::Rpc, address, (options, protocols)).await;
    bound.map_err(bind_error(address, RPC_ADDRESS, RPC_BIND_HOST))
}

/// Raises the open file limit to the hard limit, as the JVM does. Clients quickly exhaust the usual
/// soft limit of 1024.
pub fn raise_descriptor_limit() {
    hadoop_process::daemon::raise_descriptor_limit();
}

/// An error that prevents the daemon from starting. No journal was modified, but a missing edits
/// directory may have been created.
#[derive(Debug, Error)]
pub enum StartError {
    /// The configuration cannot be read.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// The configuration is invalid.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// An edits directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// This node has no valid Kerberos identity.
    #[error(transparent)]
    Kerberos(#[from] KerberosError),
    /// The authorization rules cannot be read.
    #[error("cannot load the service-level authorization rules: {0}")]
    Authorization(#[from] SecurityError),
    /// The node would admit callers whom a setting excludes, or would lock out the NameNodes.
    #[error("{message}")]
    Unenforceable {
        /// The key of the setting.
        key: String,
        /// The problem and its remedy.
        message: String,
    },
    /// The hand-over from the previous process failed.
    #[error("cannot take over from the running process: {0}")]
    HandOver(#[from] HandOverError),
    /// The certificate of the HTTPS port cannot be used.
    #[error("cannot set up HTTPS: {0}")]
    Tls(#[from] TlsError),
    /// Neither HTTP nor HTTPS is enabled. No value of `dfs.http.policy` can cause this.
    #[error("neither HTTP nor HTTPS is enabled, so segments cannot be served")]
    NoEntrance,
    /// The port is in use, or the address does not belong to this host.
    #[error("cannot listen on {address} ({key}): {source}, or change {key} or {bind_host_key}")]
    Bind {
        /// The address.
        address: SocketAddr,
        /// The key that sets the address.
        key: &'static str,
        /// The key that overrides the host part of the address.
        bind_host_key: &'static str,
        /// The error reported by the system.
        source: io::Error,
    },
}

impl StartError {
    /// Returns the error message, extended with the configuration key and the file that need to be
    /// corrected.
    pub fn explain(&self, conf: &Configuration) -> String {
        match self.culprit(conf) {
            Some((conf, key)) => conf.explain(self, Some(&key)),
            None => self.to_string(),
        }
    }

    /// Returns the configuration key that caused the error, and the configuration that contains the
    /// key. The HTTPS port has a separate configuration.
    pub(crate) fn culprit(&self, conf: &Configuration) -> Option<(Configuration, String)> {
        if let Self::Tls(error) = self
            && let Some(path) = path_of(error)
            && let Some(store) = server_store(conf)
            && let Some(key) = key_of(&store, path)
        {
            return Some((store, key));
        }
        self.key(conf).map(|key| (conf.clone(), key))
    }

    /// Returns the configuration key that caused the error, if any.
    pub fn key(&self, conf: &Configuration) -> Option<String> {
        let key = match self {
            Self::Conf(error) => error.key(),
            Self::Kerberos(error) if is_library_failure(error) => None,
            Self::Settings(SettingsError::Security(SecurityError::Kerberos(error)))
            | Self::Kerberos(error) => return Some(key_of_login(conf, error)),
            Self::Settings(error) => error.key(),
            Self::Directory(error) => {
                return key_of(conf, error.directory()).or_else(|| Some(EDITS_DIR.to_owned()));
            }
            Self::Authorization(error) => error.key(),
            Self::Tls(error) => {
                let key = path_of(error).and_then(|path| key_of(conf, path));
                return key.or_else(|| Some(HTTP_POLICY.to_owned()));
            }
            Self::Bind { bind_host_key, source, .. }
                if source.kind() == io::ErrorKind::AddrNotAvailable
                    && !conf.is_default(bind_host_key) =>
            {
                Some(*bind_host_key)
            }
            Self::Bind { key, .. } => Some(*key),
            Self::Unenforceable { key, .. } => Some(key.as_str()),
            Self::HandOver(_) | Self::NoEntrance => None,
        };
        key.map(str::to_owned)
    }
}

fn path_of(error: &TlsError) -> Option<&Path> {
    match error {
        TlsError::KeyStore(KeyStoreError { path, .. }) => Some(path),
        TlsError::NoIdentity(path) | TlsError::NobodyTrusted(path) => Some(Path::new(path)),
        TlsError::Unusable(_) => None,
    }
}

/// Returns the configuration key that caused a failed Kerberos login. The failure may involve the
/// web server's keytab.
fn key_of_login(conf: &Configuration, error: &KerberosError) -> String {
    let keytab = match error {
        KerberosError::Keytab { path, .. } | KerberosError::NoKey { path, .. } => path,
        _ => return PRINCIPAL.to_owned(),
    };
    key_of(conf, keytab).unwrap_or_else(|| KEYTAB.to_owned())
}

/// Returns the configuration key whose value is `path`.
fn key_of(conf: &Configuration, path: &Path) -> Option<String> {
    let mut properties = conf.properties();
    let named = properties.find(|property| Path::new(property.value.trim()) == path);
    named.map(|property| property.key)
}
