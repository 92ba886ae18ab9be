//! Tests handshakes between this crate's server and client, using certificates created with
//! `openssl` as an operator would create them. Whether Java accepts each certificate was determined
//! with JDK 17, using one connection per test case.

use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

use super::*;

/// Shell functions shared by all test cases. `authority` and `request` take a key type, and `sign`
/// takes extra options. `$DATA` holds the files that are slow to generate: RSA keys, and a
/// certificate for the longest key.
const COMMANDS: &str = r#"
set -e
cp $DATA/rsa2048.pem key.pem; cp key.pem ca.key
RSA="rsa:2048 -key $DATA/rsa2048.pem"
authority() { openssl req -x509 -newkey "$@" -nodes -keyout ca.key -out ca.pem -subj /CN=authority -days 9; }
request() { openssl req -new -newkey "$@" -nodes -keyout key.pem -out csr -subj /CN=jn1; }
sign() { openssl x509 -req -in csr -CA ca.pem -CAkey ca.key -CAcreateserial -out cert.pem "$@"; }
extend() { printf "$1" > extensions; sign -days 9 -extfile extensions; }
P256="ec -pkeyopt ec_paramgen_curve:P-256"
P521="ec -pkeyopt ec_paramgen_curve:P-521"
"#;

/// Inserts an intermediate CA between the root CA in `ca.pem` and the certificate.
const BETWEEN: &str = r#"
authority $P256; request $P256; extend "$RIGHTS"
mv ca.pem root.pem; mv cert.pem ca.pem; mv key.pem ca.key
openssl req -new -newkey $P256 -nodes -keyout key.pem -out csr -subj /CN=jn1
extend "subjectAltName=DNS:jn1"
cat ca.pem >> cert.pem; mv root.pem ca.pem"#;

/// Creates `cert.pem`, `key.pem` and `ca.pem`.
fn make(directory: &Path, script: &str) {
    let data = concat!(env!("CARGO_MANIFEST_DIR"), "/src/tls/testdata");
    let script = format!("{COMMANDS}{script}");
    let ran = Command::new("bash")
        .args(["-c", &script])
        .env("DATA", data)
        .current_dir(directory)
        .output()
        .expect("openssl is needed");
    assert!(ran.status.success(), "{script}\n{}", String::from_utf8_lossy(&ran.stderr));
}

fn server(directory: &Path) -> Result<ServerTls, TlsError> {
    ServerTls::open(ServerTlsOptions {
        identity: identity(directory),
        callers: Some(trust(directory)),
        ciphers: CipherRules::default(),
        reload_interval: Some(Duration::ZERO),
    })
}

fn client(directory: &Path) -> ClientTls {
    let options = ClientTlsOptions {
        trust: Some(trust(directory)),
        identity: Some(identity(directory)),
        host_check: HostCheck::Named,
        reload_interval: Some(Duration::ZERO),
    };
    ClientTls::new(move || Ok(options.clone()))
}

fn identity(directory: &Path) -> IdentitySource {
    let file = |name| directory.join(name);
    IdentitySource::Pem { certificate: file("cert.pem"), key: file("key.pem") }
}

fn trust(directory: &Path) -> TrustSource {
    TrustSource { path: directory.join("ca.pem"), passwords: Default::default() }
}

/// Sends one byte in each direction. Both sides present their certificates.
async fn talk(server: &ServerTls, client: &ClientTls) -> io::Result<()> {
    let (one, other) = duplex(1 << 16);
    let serve = async {
        let mut stream = server.accept(one).await?;
        let byte = stream.read_u8().await?;
        stream.write_u8(byte).await?;
        stream.flush().await
    };
    let call = async {
        let mut stream = client.connect("jn1", other).await?;
        stream.write_u8(7).await?;
        stream.flush().await?;
        assert_eq!(stream.read_u8().await?, 7);
        Ok(())
    };
    let (served, called) = tokio::join!(serve, call);
    called.and(served)
}

async fn outcome(script: &str) -> Result<(), String> {
    let directory = TempDir::new().unwrap();
    make(directory.path(), script);
    let server = server(directory.path()).map_err(|error| error.to_string())?;
    talk(&server, &client(directory.path())).await.map_err(|error| error.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn private_ca_certificates_that_java_accepts_are_accepted() {
    for (kind, script) in [
        ("X.509 v1", "authority $RSA; request $RSA; sign -days 9"),
        (
            "an authority of X.509 v1",
            "openssl req -new -newkey $P256 -nodes -keyout ca.key -out csr -subj /CN=authority
             openssl x509 -req -in csr -signkey ca.key -out ca.pem -days 9
             request $P256; sign -days 9",
        ),
        ("RSA 1024", "authority rsa:1024; request rsa:1024; sign -days 9"),
        (
            "RSA 8192",
            "cp $DATA/rsa8192.pem key.pem; openssl x509 -in key.pem -out cert.pem; cp cert.pem ca.pem",
        ),
        ("P-521", "authority $P521; request $P521; sign -days 9"),
        (
            "RSASSA-PSS in the signature",
            "authority $RSA -sigopt rsa_padding_mode:pss; request $RSA
             sign -days 9 -sigopt rsa_padding_mode:pss",
        ),
        (
            "RSASSA-PSS in the key",
            "authority $RSA; request rsa-pss -pkeyopt rsa_keygen_bits:2048; sign -days 9",
        ),
        ("SHA-1", "authority $RSA -sha1; request $RSA; sign -days 9 -sha1"),
        ("SHA-1 with P-256", "authority $P256 -sha1; request $P256; sign -days 9 -sha1"),
        ("SHA-512 with P-256", "authority $P256 -sha512; request $P256; sign -days 9 -sha512"),
        (
            "self-signed, itself in the truststore, and at its end",
            "request $P256; openssl x509 -req -in csr -signkey key.pem -out cert.pem -days -1
             cp cert.pem ca.pem",
        ),
        (
            "an authority between, for these names",
            &format!(
                "RIGHTS='basicConstraints=CA:TRUE\nnameConstraints=permitted;DNS:jn1'{BETWEEN}"
            ),
        ),
    ] {
        assert_eq!(outcome(script).await, Ok(()), "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_that_java_rejects_are_rejected_with_a_remedy() {
    for (script, reason) in [
        ("authority $P256; request $P256; sign -days -1", "expired"),
        (
            "authority $P256; openssl req -new -newkey $P256 -nodes -keyout key.pem -out csr -subj /
             extend subjectAltName=DNS:jn2",
            "not valid for name",
        ),
        ("authority $P256; request $P256; sign -days 9; authority $P256", "may have a new key"),
        (
            "authority $P256; request $P256; sign -days 9
             openssl req -x509 -key ca.key -out ca.pem -subj /CN=other -days 9",
            "UnknownIssuer",
        ),
        ("authority $RSA; request $RSA; sign -days 9 -md5", "MD5"),
        ("authority $RSA; request rsa:512; sign -days 9", "private key has an unsupported type"),
        ("authority $P256; request $P256; extend keyUsage=keyAgreement", "keyUsage"),
        ("authority $P256; request $P256; extend extendedKeyUsage=clientAuth", "a TLS server"),
        (
            "authority $P256 -addext basicConstraints=critical,CA:FALSE; request $P256; sign -days 9",
            "is not a CA",
        ),
        (&format!("RIGHTS=basicConstraints=CA:FALSE{BETWEEN}"), "is not a CA"),
        (
            &format!("RIGHTS='basicConstraints=CA:TRUE\nnameConstraints=permitted;DNS:a'{BETWEEN}"),
            "for the names in the certificate",
        ),
        (
            "authority $P256; request $P256; sign -days 9; openssl ecparam -name prime256v1 \
             -genkey -noout -out key.pem",
            "does not match the certificate",
        ),
    ] {
        let refusal = outcome(script).await.expect_err(script);
        assert!(refusal.contains(reason), "{script}: {refusal}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn renewed_ca_is_used_for_the_next_connection_unless_the_file_is_partial() {
    let directory = TempDir::new().unwrap();
    let script = "authority $P256; request $P256; sign -days 9";
    make(directory.path(), script);
    let (server, client) = (server(directory.path()).unwrap(), client(directory.path()));
    talk(&server, &client).await.unwrap();
    for name in ["ca.pem", "cert.pem"] {
        let path = directory.path().join(name);
        let whole = fs::read(&path).unwrap();
        fs::write(&path, &whole[..whole.len() / 2]).unwrap();
        talk(&server, &client).await.unwrap();
    }
    make(directory.path(), script);
    talk(&server, &client).await.unwrap();
}

#[test]
fn weak_cryptography_is_reported_with_a_remedy() {
    let directory = TempDir::new().unwrap();
    make(directory.path(), "authority rsa:1024; request rsa:1024; sign -days 9 -sha1");
    let weakness = identity(directory.path()).weakness().unwrap().unwrap();
    for text in ["expires on", "version 1", "1024 bits", "SHA-1"] {
        assert!(weakness.found.contains(text), "{weakness:?}");
    }
    assert!(weakness.remedy.contains("-extfile"), "{weakness:?}");
    let trusted = trust(directory.path()).weakness().unwrap().unwrap();
    assert!(!trusted.found.contains("SHA-1"), "its own signature is never checked: {trusted:?}");

    make(
        directory.path(),
        "authority $P256 -days 99; request $P256; extend subjectAltName=DNS:jn1",
    );
    let named = identity(directory.path()).weakness().unwrap().unwrap();
    assert!(!named.found.contains("common name"), "{named:?}");
    make(directory.path(), "authority $P256; request $P256; extend keyUsage=digitalSignature");
    let common = identity(directory.path()).weakness().unwrap().unwrap();
    assert!(common.found.contains("only in its common name"), "{common:?}");
}
