use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hadoop_ipc::net::TcpStream;
use hadoop_process::host::names::{HostNames, SystemHostNames};
use hadoop_process::task;
use hadoop_security::tls::{
    HostCheck, IdentitySource, Names, Renewed, TrustSource, Wildcard, client_config,
    explain as certificate,
};
use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig, Error};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::settings::keys::{KEYSTORE, TRUSTSTORE};
use crate::settings::{StartFailure, TlsFiles};

/// The TLS settings for connections to ZooKeeper. Each new connection uses the certificates that
/// are currently on disk.
#[derive(Clone, derive_more::Debug)]
#[debug("Tls")]
pub(super) struct Tls(Arc<Renewed<ClientConfig>>);

impl Tls {
    /// Reads the certificates. Authentication is mutual, and the server's certificate must name its
    /// host, as with Hadoop's ZKFC.
    pub(super) fn read(files: &TlsFiles) -> Result<Self, StartFailure> {
        let TlsFiles { keystore, keystore_passwords, truststore, truststore_passwords } =
            files.clone();
        let trust = TrustSource { path: truststore.clone(), passwords: truststore_passwords };
        let identity =
            IdentitySource::KeyStore { path: keystore.clone(), passwords: keystore_passwords };
        let is_trust_readable = {
            let trust = trust.clone();
            move || trust.read().is_ok()
        };
        let load = move || {
            client_config(trust.read()?, Some(&identity), (HostCheck::Anybody, Wildcard::AnyDepth))
        };
        let files = vec![keystore.clone(), truststore.clone()];
        let renewed = Renewed::new(files, Some(Duration::ZERO), load);
        match renewed.refresh() {
            Ok(_) => Ok(Self(Arc::new(renewed))),
            Err(error) if is_trust_readable() => Err(failure(KEYSTORE, &keystore, &error)),
            Err(error) => Err(failure(TRUSTSTORE, &truststore, &error)),
        }
    }

    pub(super) async fn connect(
        &self,
        host: &str,
        stream: TcpStream,
    ) -> io::Result<TlsStream<TcpStream>> {
        let config = self.0.current().await.map_err(io::Error::other)?;
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let address = stream.peer_addr()?.ip();
        let connected = TlsConnector::from(config).connect(name.clone(), stream).await;
        let stream = connected.map_err(|error| match cause(&error) {
            Some(_) => error,
            None => io::Error::new(
                error.kind(),
                format!("TLS connection failed: {error}; check that this is the server's TLS port"),
            ),
        })?;
        check_name(&stream, &name, address).await?;
        Ok(stream)
    }
}

/// Compares the server's certificate with its address, then with its name, as in `ZKTrustManager`.
/// A server that is configured by its address may have a certificate for its name.
async fn check_name(
    stream: &TlsStream<TcpStream>,
    host: &ServerName<'static>,
    address: IpAddr,
) -> io::Result<()> {
    let refused =
        |reason| io::Error::new(io::ErrorKind::InvalidData, Error::InvalidCertificate(reason));
    let shown = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
    let names =
        shown.and_then(Names::read).ok_or_else(|| refused(CertificateError::BadEncoding))?;
    if names.fit_zookeeper(&address.to_string()) {
        return Ok(());
    }
    let name = match host {
        ServerName::IpAddress(_) => {
            let found = task::spawn_blocking(move || SystemHostNames::new().name_of(address)).await;
            found.map_err(io::Error::other)?
        }
        host => host.to_str().into_owned(),
    };
    if names.fit_zookeeper(&name) { Ok(()) } else { Err(refused(names.do_not_fit(host))) }
}

/// Adds a suggested fix to a TLS error. With TLS 1.3, a server's rejection of the client
/// certificate may arrive after the handshake.
pub(super) fn explain(error: io::Error) -> io::Error {
    let Some(cause) = cause(&error) else { return error };
    let text = certificate(cause, TRUSTSTORE).unwrap_or_else(|| {
        let remedy = match cause {
            Error::AlertReceived(_) => {
                "check that the server trusts the certificate in hadoop.zk.ssl.keystore.location"
            }
            _ => "check that this is the server's TLS port",
        };
        format!("{cause}; {remedy}")
    });
    io::Error::new(error.kind(), format!("TLS connection failed: {text}"))
}

fn cause(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

fn failure(key: &'static str, path: &Path, reason: &impl ToString) -> StartFailure {
    let reason = reason.to_string();
    let prefix = format!("{}: ", path.display());
    let reason = reason.strip_prefix(&prefix).unwrap_or(&reason).to_owned();
    StartFailure::File { key, path: path.to_owned(), reason }
}

#[cfg(test)]
mod tests;
