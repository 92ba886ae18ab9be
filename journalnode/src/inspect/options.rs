use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use hadoop_process::host::files;
use thiserror::Error;
use tonic::transport::{Certificate, Identity};

/// The configuration of the inspection service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InspectOptions {
    /// Disabled.
    Off {
        /// The reason why the service is disabled.
        reason: String,
        /// Whether the service was configured explicitly. If so, a warning explains why it is
        /// disabled.
        asked_for: bool,
    },
    /// The service is enabled and listens on the given address.
    On(InspectAddress),
}

/// The address of the inspection service and its access rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectAddress {
    /// `dfs.journalnode.inspect-address`.
    pub address: SocketAddr,
    /// Mutual TLS; without it every caller that reaches the address is accepted.
    pub tls: Option<TlsFiles>,
}

/// The PEM files in `dfs.journalnode.inspect.tls.*`. The tools use the same files as clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFiles {
    /// The local certificate, with its intermediate certificates.
    pub certificate: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
    /// The CA certificates used to verify the peer.
    pub client_ca: PathBuf,
}

impl TlsFiles {
    /// Checks that all three files can be read.
    pub fn check(&self) -> Result<(), InspectError> {
        Pem::read(self).map(drop)
    }
}

impl InspectOptions {
    /// Returns the address to listen on, if enabled.
    pub fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::On(wanted) => Some(wanted.address),
            Self::Off { .. } => None,
        }
    }
}

impl InspectAddress {
    /// Whether any host in the network can read the status and start a scrub.
    pub(crate) fn is_open_to_all(&self) -> bool {
        self.tls.is_none() && !self.address.ip().is_loopback()
    }
}

/// An error that prevents the inspection service from starting. The daemon runs without it.
#[derive(Debug, Error)]
pub enum InspectError {
    /// The port is in use, or the address does not belong to this host.
    #[error(
        "cannot listen on {address} (dfs.journalnode.inspect-address): {source}, or change \
         dfs.journalnode.inspect-address"
    )]
    Bind {
        /// The address.
        address: SocketAddr,
        /// The error reported by the system.
        source: io::Error,
    },
    /// A file named in `dfs.journalnode.inspect.tls.*` cannot be read.
    #[error("cannot read {path} (dfs.journalnode.inspect.tls.*): {source}")]
    Read {
        /// The file's path.
        path: PathBuf,
        /// The error reported by the system.
        source: io::Error,
    },
    /// The files do not contain a certificate and its private key.
    #[error(
        "the files specified by dfs.journalnode.inspect.tls.* do not contain a valid certificate \
         and key: {0}"
    )]
    Tls(String),
}

/// The contents of the files named in `dfs.journalnode.inspect.tls.*`.
pub(super) struct Pem {
    pub(super) identity: Identity,
    pub(super) authorities: Certificate,
}

impl Pem {
    pub(super) fn read(files: &TlsFiles) -> Result<Self, InspectError> {
        // Another crate in the same build may enable a second crypto provider, in which case rustls
        // does not pick a default. An error means that a provider is already installed.
        let _ = hadoop_security::tls::crypto_provider().install_default();
        let identity = Identity::from_pem(content(&files.certificate)?, content(&files.key)?);
        Ok(Self { identity, authorities: Certificate::from_pem(content(&files.client_ca)?) })
    }
}

fn content(path: &Path) -> Result<String, InspectError> {
    let text = |content: Vec<u8>| encoding_rs::UTF_8.decode(&content).0.into_owned();
    std::fs::read(path).map(text).map_err(|error| {
        let source = files::explain(path, error);
        InspectError::Read { path: path.to_owned(), source }
    })
}
