//! Certificate chains and keystores. A fuzzer cannot guess a signature or a digest, so these targets
//! compute both again for each input.

use std::fs;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use hadoop_conf::keystore::{KeyStore, Passwords};
use hadoop_security::tls::{
    CallerVerifier, IdentitySource, Names, Trust, TrustSource, check_server_chain, explain,
};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use ring::signature::Ed25519KeyPair;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use tempfile::TempDir;
use x509_parser::parse_x509_certificate;

use super::settings::directory;

/// The seed of the key of `root.pem` and of every certificate in the corpus. The script
/// `proto/security/src/tls/testdata/make-cases` creates them.
const TRUSTED_SEED: [u8; 32] = [1; 32];
const UNTRUSTED_SEED: [u8; 32] = [2; 32];

/// With more certificates, the verifier's limit on its search would make their order matter.
const MAX_CHAIN_LENGTH: usize = 4;

/// A time in 2049, at which the certificates of the corpus are valid.
const NOW: UnixTime = UnixTime::since_unix_epoch(Duration::from_secs(2_500_000_000));

const HOSTS: [&str; 3] = ["jn1", "jn1.example.com", "127.0.0.1"];

/// The password of every keystore in the corpus, and of the keys and secrets in them.
const PASSWORD: &str = "storepass";

static TRUST: LazyLock<Trust> = LazyLock::new(|| {
    let path = write_file(include_bytes!("root.pem"));
    let trust = TrustSource { path, passwords: Passwords::default() }.read();
    trust.unwrap_or_else(|error| panic!("{error}"))
});

thread_local! {
    static DIRECTORY: TempDir = directory();
}

/// Checks a chain of concatenated DER certificates. The order of its CAs must not matter, a chain
/// that the trusted key has not signed must be refused, and a refusal must be one line of a log.
pub(super) fn check_chain(data: &[u8]) {
    let mut chain = signed_chain(data, &TRUSTED_SEED);
    let Some(peer) = chain.first() else { return };
    if let Some(names) = Names::read(peer) {
        let _ = HOSTS.map(|host| names.fit_zookeeper(host));
    }
    let accepted = verdicts(&chain);
    if chain.len() > 2 {
        chain[1..].reverse();
        assert_eq!(verdicts(&chain), accepted, "the order of the CAs matters");
    }
    let forged = verdicts(&signed_chain(data, &UNTRUSTED_SEED));
    assert!(!forged.contains(&true), "a forged chain is accepted");
}

/// Returns whether a chain is accepted from a server at each of [`HOSTS`], and from a client.
fn verdicts(chain: &[CertificateDer<'_>]) -> Vec<bool> {
    let hosts = HOSTS.into_iter().flat_map(ServerName::try_from);
    let servers = hosts.map(|host| check_server_chain(&TRUST, chain, &host, NOW));
    let client = CallerVerifier::new(TRUST.clone()).verify_client_cert(&chain[0], &chain[1..], NOW);
    let is_accepted = |result: Result<(), rustls::Error>| {
        let reason = result.as_ref().err().and_then(|error| explain(error, "the truststore"));
        assert!(reason.as_ref().is_none_or(|text| !text.contains(char::is_control)), "{reason:?}");
        result.is_ok()
    };
    servers.chain([client.map(drop)]).map(is_accepted).collect()
}

/// Splits the input into certificates, and overwrites the end of each with a new signature. Bytes that
/// cannot be parsed become the last certificate.
fn signed_chain(mut data: &[u8], seed: &[u8]) -> Vec<CertificateDer<'static>> {
    let key = Ed25519KeyPair::from_seed_unchecked(seed).unwrap_or_else(|error| panic!("{error}"));
    let mut chain = Vec::new();
    while !data.is_empty() && chain.len() < MAX_CHAIN_LENGTH {
        let Ok((rest, parsed)) = parse_x509_certificate(data) else {
            chain.push(data.to_vec().into());
            break;
        };
        let signature = key.sign(parsed.tbs_certificate.as_ref());
        let kept = (data.len() - rest.len()).saturating_sub(signature.as_ref().len());
        chain.push([&data[..kept], signature.as_ref()].concat().into());
        data = rest;
    }
    chain
}

/// Checks that a keystore in any format is read or refused with the name of its file, and that a JKS
/// or JCEKS keystore does not open with a wrong password.
pub(super) fn check_keystore(data: &[u8]) {
    let is_java_format =
        data.starts_with(&[0xfe, 0xed, 0xfe, 0xed]) || data.starts_with(&[0xce; 4]);
    let path = if is_java_format { write_file(&with_digest(data)) } else { write_file(data) };
    if is_java_format {
        assert!(KeyStore::read(&path, &Passwords::one("wrong")).is_err());
    }
    let _ = KeyStore::read(&path, &Passwords::default());
    let passwords = Passwords::one(PASSWORD);
    let store = match KeyStore::read(&path, &passwords) {
        Ok(store) => store,
        Err(error) => return assert_eq!(error.path, path),
    };
    let _ = store.secrets.first().map(|secret| secret.open(PASSWORD));
    let trust = TrustSource { path: path.clone(), passwords: passwords.clone() };
    let _ = (trust.read().map(CallerVerifier::new), trust.weakness());
    let identity = IdentitySource::KeyStore { path, passwords };
    let _ = (identity.certified_key(), identity.weakness());
}

/// Replaces the digest at the end of a JKS or JCEKS keystore with the correct one.
fn with_digest(data: &[u8]) -> Vec<u8> {
    let content = &data[..data.len().saturating_sub(SHA1_OUTPUT_LEN)];
    let password: Vec<u8> = PASSWORD.encode_utf16().flat_map(u16::to_be_bytes).collect();
    let covered = [&password[..], b"Mighty Aphrodite", content].concat();
    [content, digest(&SHA1_FOR_LEGACY_USE_ONLY, &covered).as_ref()].concat()
}

fn write_file(content: &[u8]) -> PathBuf {
    let path = DIRECTORY.with(|directory| directory.path().join("store"));
    fs::write(&path, content).unwrap_or_else(|error| panic!("{error}"));
    path
}
