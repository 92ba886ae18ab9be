//! Tests of TLS against a local server. The certificates are generated with `openssl`, as they
//! would be in production.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use hadoop_ipc::net::{self, TcpStream};
use hadoop_security::tls::{CallerVerifier, IdentitySource, TrustSource, crypto_provider};
use rustls::ServerConfig;
use rustls::sign::SingleCertAndKey;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::client::TlsStream;

use super::{Tls, explain};
use crate::settings::TlsFiles;

const SIGNED: &str = "
    openssl req -x509 $KEY -keyout ca.key -out ca.pem -subj /CN=authority -days 9
    openssl req -new $KEY -keyout key.pem -out csr -subj /CN=$NAME
    openssl x509 -req -in csr -CA ca.pem -CAkey ca.key -CAcreateserial -days 9 -out cert.pem $MORE";

const SELF_SIGNED: &str = "
    openssl req -x509 $KEY -keyout key.pem -out cert.pem -subj /CN=localhost -days 9
    cp cert.pem ca.pem";

/// Creates the TLS files for the client and the server. An empty `extension` produces an X.509 v1
/// certificate.
fn make(directory: &Path, script: &str, name: &str, extension: &str) {
    std::fs::write(directory.join("extension"), extension).unwrap();
    let more = if extension.is_empty() { "" } else { "-extfile extension" };
    let ran = Command::new("sh")
        .args(["-ec", &format!("{script}\ncat key.pem cert.pem > both.pem")])
        .env("KEY", "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes")
        .envs([("NAME", name), ("MORE", more)])
        .current_dir(directory)
        .output()
        .expect("openssl is needed");
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

fn files(directory: &Path) -> TlsFiles {
    TlsFiles {
        keystore: directory.join("both.pem"),
        truststore: directory.join("ca.pem"),
        ..TlsFiles::default()
    }
}

/// Connects to an echo server that uses the certificates currently in `directory`.
async fn connect(tls: &Tls, directory: &Path, host: &str) -> Result<TlsStream<TcpStream>, String> {
    let TlsFiles { keystore, truststore, .. } = files(directory);
    let passwords = Default::default;
    let trust = TrustSource { path: truststore, passwords: passwords() }.read().unwrap();
    let identity = IdentitySource::KeyStore { path: keystore, passwords: passwords() };
    let config = ServerConfig::builder_with_provider(Arc::new(crypto_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(Arc::new(CallerVerifier::new(trust)))
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity.certified_key().unwrap())));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        let Ok(mut stream) = TlsAcceptor::from(Arc::new(config)).accept(stream).await else {
            return;
        };
        while let Ok(byte) = stream.read_u8().await {
            stream.write_u8(byte).await.unwrap();
            stream.flush().await.unwrap();
        }
    });
    let stream = net::connect("127.0.0.1", address.port()).await.unwrap();
    let mut stream = tls.connect(host, stream).await.map_err(|error| explain(error).to_string())?;
    echo(&mut stream).await;
    Ok(stream)
}

async fn echo(stream: &mut TlsStream<TcpStream>) {
    stream.write_u8(7).await.unwrap();
    stream.flush().await.unwrap();
    assert_eq!(stream.read_u8().await.unwrap(), 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn server_names_are_verified_as_in_the_java_client() {
    for (script, name, extension, host) in [
        (SIGNED, "localhost", "", "localhost"),
        (SIGNED, "zk1", "subjectAltName=IP:127.0.0.1", "localhost"),
        (SIGNED, "zk1", "subjectAltName=DNS:localhost", "127.0.0.1"),
        (SELF_SIGNED, "", "", "localhost"),
    ] {
        let directory = TempDir::new().unwrap();
        make(directory.path(), script, name, extension);
        let tls = Tls::read(&files(directory.path())).unwrap();
        let connected = connect(&tls, directory.path(), host).await;
        assert!(connected.is_ok(), "{name} {extension} as {host}: {connected:?}");
    }
    let directory = TempDir::new().unwrap();
    make(directory.path(), SIGNED, "localhost", "subjectAltName=DNS:zk1");
    let tls = Tls::read(&files(directory.path())).unwrap();
    let refusal = connect(&tls, directory.path(), "localhost").await.unwrap_err();
    assert!(refusal.contains("not valid for name") && refusal.contains("zk1"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn renewed_ca_is_used_without_a_restart_and_keeps_sessions() {
    let directory = TempDir::new().unwrap();
    make(directory.path(), SIGNED, "localhost", "");
    let tls = Tls::read(&files(directory.path())).unwrap();
    let mut session = connect(&tls, directory.path(), "localhost").await.unwrap();
    make(directory.path(), SIGNED, "localhost", "");
    connect(&tls, directory.path(), "localhost").await.unwrap();
    echo(&mut session).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_keystore_is_opened_with_the_configured_password() {
    let directory = TempDir::new().unwrap();
    let export =
        "openssl pkcs12 -export -in cert.pem -inkey key.pem -out zk.p12 -passout pass:hush";
    make(directory.path(), &format!("{SIGNED}\n{export}"), "localhost", "");
    let mut files =
        TlsFiles { keystore: directory.path().join("zk.p12"), ..files(directory.path()) };
    assert!(Tls::read(&files).is_err());
    files.keystore_passwords.store = Some("hush".to_owned());
    let tls = Tls::read(&files).unwrap();
    connect(&tls, directory.path(), "localhost").await.unwrap();
}
