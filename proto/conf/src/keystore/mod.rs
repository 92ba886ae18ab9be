//! Reads keys and certificates from Java keystores (JKS, JCEKS, PKCS12), which `keytool` writes,
//! and from PEM files. The format is detected from the content. Java does not enforce the
//! configured type either.

mod java;
mod serialized;

use std::io;
use std::path::{Path, PathBuf};

use encoding_rs::UTF_8;
use hadoop_process::host::files;
use java::completed;
use p12_keystore::error::Error as Pkcs12Error;
use p12_keystore::{KeyStore as Pkcs12, KeyStoreEntry, Pkcs12ImportPolicy};
use rustls_pki_types::pem::{Error as PemError, PemObject};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use thiserror::Error;

pub use java::Secret;

const JKS: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];

const JCEKS: [u8; 4] = [0xce, 0xce, 0xce, 0xce];

/// The tag of a DER `SEQUENCE`, with which a PKCS12 file begins.
const DER_SEQUENCE: u8 = 0x30;

const PEM: &[u8] = b"-----BEGIN ";

/// The contents of a keystore.
#[derive(Clone, Debug, Default)]
pub struct KeyStore {
    /// The keys, each with its certificates, in file order (for PKCS12, in alias order).
    pub identities: Vec<Identity>,
    /// Certificates imported as trusted.
    pub imported: Vec<CertificateDer<'static>>,
    /// Secrets of a JCEKS keystore.
    pub secrets: Vec<Secret>,
}

/// The passwords of a keystore.
#[derive(Clone, Default, derive_more::Debug, PartialEq, Eq)]
#[debug("Passwords {{ .. }}")]
pub struct Passwords {
    /// The password of the keystore.
    pub store: Option<String>,
    /// The password of the keys, if it differs from the keystore password. A PKCS12 keystore has
    /// only one password.
    pub key: Option<String>,
}

impl KeyStore {
    /// Reads a file.
    pub fn read(path: &Path, passwords: &Passwords) -> Result<Self, KeyStoreError> {
        let parsed = read(path).and_then(|content| Self::parse(&content, passwords));
        parsed.map_err(|problem| KeyStoreError { path: path.to_owned(), problem })
    }

    /// Reads an identity from two PEM files.
    pub fn read_pem_pair(certificate: &Path, key: &Path) -> Result<Self, KeyStoreError> {
        let failed = |path: &Path, problem| KeyStoreError { path: path.to_owned(), problem };
        let text = |path| {
            let content = read(path).map_err(|problem| failed(path, problem))?;
            Ok(UTF_8.decode(&content).0.into_owned())
        };
        // The certificate file may lack a final newline.
        parse_pem(format!("{}\n{}", text(certificate)?, text(key)?).as_bytes())
            .map_err(|problem| failed(key, problem))
    }

    fn parse(content: &[u8], passwords: &Passwords) -> Result<Self, Problem> {
        match content {
            _ if content.starts_with(&JKS) || content.starts_with(&JCEKS) => {
                java::parse(content, passwords)
            }
            [DER_SEQUENCE, ..] => parse_pkcs12(content, passwords),
            _ if content.windows(PEM.len()).any(|window| window == PEM) => {
                // A byte order mark would hide the first block.
                parse_pem(UTF_8.decode(content).0.as_bytes())
            }
            _ => Err(Problem::Unknown),
        }
    }

    /// Returns the certificates that are trusted when this keystore is used as a truststore: the
    /// imported certificates, and the certificates of its own keys (`TrustStoreUtil`).
    pub fn trusted(&self) -> impl Iterator<Item = &CertificateDer<'static>> {
        self.imported.iter().chain(self.identities.iter().filter_map(|owner| owner.chain.first()))
    }
}

fn read(path: &Path) -> Result<Vec<u8>, Problem> {
    files::read_small(path).map_err(|error| Problem::Read(files::explain(path, error)))
}

impl Passwords {
    /// Uses one password for both the keystore and its keys.
    pub fn one(password: &str) -> Self {
        Self { store: Some(password.to_owned()), key: None }
    }

    fn of_keys(&self) -> Option<&str> {
        self.key.as_deref().or(self.store.as_deref())
    }
}

/// A private key with its certificates.
#[derive(derive_more::Debug)]
#[debug("Identity {{ certificates: {}, .. }}", chain.len())]
pub struct Identity {
    /// The certificate, followed by any intermediate certificates.
    pub chain: Vec<CertificateDer<'static>>,
    /// The key of the first certificate.
    pub key: PrivateKeyDer<'static>,
}

impl Clone for Identity {
    fn clone(&self) -> Self {
        Self { chain: self.chain.clone(), key: self.key.clone_key() }
    }
}

/// A keystore that cannot be used, and the remedy.
#[derive(Debug, Error)]
#[error("{}: {problem}", path.display())]
pub struct KeyStoreError {
    /// The file.
    pub path: PathBuf,
    /// Why the file cannot be read.
    pub problem: Problem,
}

/// A problem with a keystore.
#[derive(Debug, Error)]
pub enum Problem {
    /// The file cannot be read.
    #[error("{0}")]
    Read(#[from] io::Error),
    /// The file is not in any supported format.
    #[error("unknown format: expected a JKS, JCEKS or PKCS12 keystore, or a PEM file")]
    Unknown,
    /// The format is recognized, but the content is invalid.
    #[error("the file is damaged: {0}")]
    Damaged(String),
    /// A password is needed, but none is configured.
    #[error("the keystore requires a password, but none is configured")]
    NoPassword,
    /// The keystore password is wrong.
    #[error("the keystore password is wrong, or the file is damaged")]
    WrongPassword,
    /// The keystore password is correct, but the key password is wrong.
    #[error("the private key password is wrong")]
    WrongKeyPassword,
    /// A PEM file contains an encrypted key.
    #[error(
        "the private key is encrypted; decrypt it with `openssl pkey -in FILE`, and make the \
         result readable only by the daemon's user"
    )]
    EncryptedPem,
}

/// Parses a key with its certificates. If there is no key, the certificates are trusted
/// certificates.
fn parse_pem(content: &[u8]) -> Result<KeyStore, Problem> {
    let damaged = |error: PemError| Problem::Damaged(error.to_string());
    let chain = CertificateDer::pem_slice_iter(content).collect::<Result<Vec<_>, _>>();
    let chain = chain.map_err(damaged)?;
    match PrivateKeyDer::from_pem_slice(content) {
        // The CAs next to a key are trusted too, in case the file is also used as a truststore.
        Ok(key) => Ok(KeyStore {
            imported: chain.get(1..).unwrap_or_default().to_vec(),
            identities: vec![Identity { chain, key }],
            ..Default::default()
        }),
        Err(_) if is_encrypted(content) => Err(Problem::EncryptedPem),
        Err(PemError::NoItemsFound) => Ok(KeyStore { imported: chain, ..Default::default() }),
        Err(error) => Err(damaged(error)),
    }
}

/// Whether a PEM file has an encrypted key, either as a PKCS#8 block or with the legacy header.
fn is_encrypted(content: &[u8]) -> bool {
    String::from_utf8_lossy(content).contains("ENCRYPTED")
}

/// Parses PKCS12, which is written by `keytool` since Java 9 and by `openssl pkcs12 -export`.
fn parse_pkcs12(content: &[u8], passwords: &Passwords) -> Result<KeyStore, Problem> {
    // If no password is configured, try the empty password, which some truststores use.
    let password = passwords.store.as_deref().unwrap_or_default();
    let opened = Pkcs12::from_pkcs12(content, password, Pkcs12ImportPolicy::Strict);
    let store = opened.map_err(|error| problem(&error, passwords.store.is_some()))?;
    let mut found = KeyStore::default();
    for (_, entry) in store.entries() {
        match entry {
            KeyStoreEntry::PrivateKeyChain(owner) => {
                let chain = owner.certs().iter().map(|one| one.as_der().to_vec().into());
                let chain: Vec<_> = chain.collect();
                let key = completed(owner.key().as_der().to_vec(), chain.first());
                found.identities.push(Identity { chain, key });
            }
            KeyStoreEntry::Certificate(one) => found.imported.push(one.as_der().to_vec().into()),
            KeyStoreEntry::Secret(_) => {}
        }
    }
    Ok(found)
}

fn problem(error: &Pkcs12Error, has_password: bool) -> Problem {
    match error {
        Pkcs12Error::MacError(_) | Pkcs12Error::UnpadError | Pkcs12Error::Pkcs5Error(_) => {
            if has_password {
                Problem::WrongPassword
            } else {
                Problem::NoPassword
            }
        }
        other => Problem::Damaged(other.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::{Identity, KeyStore, Passwords, Problem};

    const JKS: &[u8] = include_bytes!("testdata/identity.jks");
    const JCEKS: &[u8] = include_bytes!("testdata/identity.jceks");
    /// The keystore that `hadoop credential create` wrote.
    const CREDENTIALS: &[u8] = include_bytes!("testdata/credentials.jceks");
    const PKCS12: &[u8] = include_bytes!("testdata/identity.p12");
    /// A keystore that uses the ciphers of Java 8.
    const LEGACY: &[u8] = include_bytes!("testdata/legacy.p12");
    const TRUST_JKS: &[u8] = include_bytes!("testdata/trust.jks");
    const TRUST_PKCS12: &[u8] = include_bytes!("testdata/trust.p12");

    fn both_passwords() -> Passwords {
        Passwords { store: Some("storepass".to_owned()), key: Some("keypass".to_owned()) }
    }

    fn only(store: &KeyStore) -> &Identity {
        assert_eq!((store.identities.len(), store.imported.len()), (1, 0));
        &store.identities[0]
    }

    /// Asserts, by making a signature, that the key matches the certificate.
    fn assert_is_whole(identity: &Identity) {
        use ring::signature::{self, EcdsaKeyPair, KeyPair};
        let (random, algorithm) =
            (ring::rand::SystemRandom::new(), &signature::ECDSA_P256_SHA256_ASN1_SIGNING);
        let key = EcdsaKeyPair::from_pkcs8(algorithm, identity.key.secret_der(), &random).unwrap();
        let public = key.public_key().as_ref();
        assert_eq!(identity.chain.len(), 1);
        assert!(identity.chain[0].windows(public.len()).any(|window| window == public));
    }

    #[test]
    fn keys_and_certificates_of_keytool_are_read() {
        for store in [JKS, JCEKS] {
            assert_is_whole(only(&KeyStore::parse(store, &both_passwords()).unwrap()));
        }
        for store in [PKCS12, LEGACY] {
            assert_is_whole(only(&KeyStore::parse(store, &Passwords::one("storepass")).unwrap()));
        }
    }

    #[test]
    fn trusted_certificates_are_read_from_any_truststore_format() {
        let owner = KeyStore::parse(PKCS12, &Passwords::one("storepass")).unwrap();
        let certificate = &only(&owner).chain[0];
        for store in [TRUST_JKS, TRUST_PKCS12] {
            let store = KeyStore::parse(store, &Passwords::one("storepass")).unwrap();
            assert!(store.identities.is_empty());
            assert_eq!(store.trusted().collect::<Vec<_>>(), [certificate]);
        }
        // Java also trusts the certificate of a private key in a truststore.
        assert_eq!(owner.trusted().collect::<Vec<_>>(), [certificate]);
        // The certificates of a JKS are not encrypted.
        let open = KeyStore::parse(TRUST_JKS, &Passwords::default()).unwrap();
        assert_eq!(open.trusted().count(), 1);
    }

    #[test]
    fn the_error_says_which_password_is_wrong() {
        let problem = |store, passwords: &Passwords| KeyStore::parse(store, passwords).unwrap_err();
        let wrong = Passwords::one("nonsense");
        for store in [JKS, JCEKS, PKCS12, LEGACY, TRUST_PKCS12] {
            assert!(matches!(problem(store, &wrong), Problem::WrongPassword));
            assert!(matches!(problem(store, &Passwords::default()), Problem::NoPassword));
        }
        let store_only = Passwords::one("storepass");
        for store in [JKS, JCEKS] {
            assert!(matches!(problem(store, &store_only), Problem::WrongKeyPassword));
        }
        assert!(matches!(problem(b"nonsense", &wrong), Problem::Unknown));
        assert!(matches!(problem(b"", &wrong), Problem::Unknown));
    }

    #[test]
    fn secrets_are_found_by_their_name() {
        let store = KeyStore::parse(CREDENTIALS, &Passwords::one("none")).unwrap();
        let open =
            |alias| store.secrets.iter().find(|one| one.alias == alias).unwrap().open("none");
        assert_eq!(open("ssl.server.keystore.password").unwrap(), "storepass");
        assert_eq!(open("ha.zookeeper.auth").unwrap(), "digest:hdfs-zkfcs:Schlüssel");
        assert!(matches!(store.secrets[0].open("other"), Err(Problem::WrongKeyPassword)));
    }

    #[test]
    fn a_damaged_file_is_an_error_and_nothing_worse() {
        for store in [JKS, JCEKS, CREDENTIALS, PKCS12, LEGACY, TRUST_JKS, TRUST_PKCS12] {
            for end in 0..store.len() {
                assert!(KeyStore::parse(&store[..end], &both_passwords()).is_err());
            }
        }
        // Without a password, the integrity of a JKS keystore is not checked.
        for place in 0..TRUST_JKS.len() {
            let mut damaged = TRUST_JKS.to_vec();
            damaged[place] ^= 0xff;
            let _ = KeyStore::parse(&damaged, &Passwords::default());
        }
    }

    #[test]
    fn secrets_are_read_only_under_the_seal_of_the_keystore() {
        for place in 0..CREDENTIALS.len() {
            let mut damaged = CREDENTIALS.to_vec();
            damaged[place] ^= 0xff;
            assert!(KeyStore::parse(&damaged, &Passwords::default()).is_err());
        }
        let open = KeyStore::parse(CREDENTIALS, &Passwords::default());
        assert!(matches!(open, Err(Problem::NoPassword)));
    }

    #[test]
    fn pem_files_are_read_alike() {
        use rustls_pki_types::CertificateDer;
        const BODY: &str = "AAAA";
        let folder = tempfile::tempdir().unwrap();
        let block = |kind: &str| format!("-----BEGIN {kind}-----\n{BODY}\n-----END {kind}-----\n");
        let certificate = block("CERTIFICATE");
        let read = |text: &str| KeyStore::parse(text.as_bytes(), &Passwords::default());
        let expected = CertificateDer::from(vec![0, 0, 0]);
        let trust = read(&format!("# of the authority\n{certificate}")).unwrap();
        assert_eq!(trust.trusted().collect::<Vec<_>>(), [&expected]);
        let whole = read(&(block("PRIVATE KEY") + &certificate + &certificate)).unwrap();
        assert_eq!(whole.identities[0].chain, [expected.clone(), expected]);
        let marked = |name, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, format!("\u{feff}{text}")).unwrap();
            path
        };
        let (chain, key) = (marked("chain", &certificate), marked("key", &block("PRIVATE KEY")));
        assert_eq!(KeyStore::read_pem_pair(&chain, &key).unwrap().identities[0].chain.len(), 1);
        assert_eq!(read(&format!("\u{feff}{certificate}")).unwrap().trusted().count(), 1);
        let encrypted = read(&(block("ENCRYPTED PRIVATE KEY") + &certificate)).unwrap_err();
        assert!(matches!(encrypted, Problem::EncryptedPem));
    }
}
