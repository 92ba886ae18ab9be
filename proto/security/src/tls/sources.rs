//! The files with keys and certificates.

use std::path::PathBuf;

use hadoop_conf::keystore::{Identity, KeyStore, KeyStoreError, Passwords};
use rustls::DistinguishedName;
use rustls::pki_types::CertificateDer;
use rustls::sign::{CertifiedKey, SigningKey};
use thiserror::Error;
use x509_parser::prelude::FromDer;
use x509_parser::x509::SubjectPublicKeyInfo;

use super::constraints::{PlainName, plain};
use super::names::parse;
use super::signature::{PublicKey, RSA_PSS};
use super::signing::signing_key;

/// The location of a private key and its certificates.
#[derive(Clone, Debug)]
pub enum IdentitySource {
    /// One file: a Java keystore or a PEM file.
    KeyStore {
        /// The path of the file.
        path: PathBuf,
        /// The passwords that open the file.
        passwords: Passwords,
    },
    /// Two PEM files.
    Pem {
        /// The certificate, followed by any intermediate certificates.
        certificate: PathBuf,
        /// The certificate's private key.
        key: PathBuf,
    },
}

impl IdentitySource {
    /// Reads the key and its certificates, and checks that they belong together.
    pub fn certified_key(&self) -> Result<CertifiedKey, TlsError> {
        let Identity { chain, key } = self.read()?;
        let unusable = |reason: &str| TlsError::Unusable(format!("{}: {reason}", self.shown()));
        let damaged = |_| unusable("the certificate is damaged");
        let owner = chain.first().ok_or_else(|| TlsError::NoIdentity(self.shown()))?;
        let owner = parse(owner).map_err(damaged)?;
        let public = owner.public_key();
        let for_pss = public.algorithm.algorithm.to_id_string() == RSA_PSS;
        // No peer would accept a certificate whose public key has an unsupported type.
        let key = signing_key(&key, for_pss).filter(|_| PublicKey::decode(public).is_ok());
        let key = key.ok_or_else(|| {
            unusable(
                "the private key has an unsupported type; generate an RSA key (2048 bits or more) \
                 or a P-256 key",
            )
        })?;
        if !is_half_of(&*key, &public.subject_public_key.data) {
            return Err(unusable("the private key does not match the certificate"));
        }
        Ok(CertifiedKey::new(chain, key))
    }

    pub(super) fn read(&self) -> Result<Identity, TlsError> {
        let identities = match self {
            Self::KeyStore { path, passwords } => KeyStore::read(path, passwords)?.identities,
            Self::Pem { certificate, key } => KeyStore::read_pem_pair(certificate, key)?.identities,
        };
        let whole = identities.into_iter().find(|identity| !identity.chain.is_empty());
        whole.ok_or_else(|| TlsError::NoIdentity(self.shown()))
    }

    /// Returns the files that may change when a certificate is renewed.
    pub fn files(&self) -> Vec<PathBuf> {
        match self {
            Self::KeyStore { path, .. } => vec![path.clone()],
            Self::Pem { certificate, key } => vec![certificate.clone(), key.clone()],
        }
    }

    fn shown(&self) -> String {
        let (Self::KeyStore { path, .. } | Self::Pem { certificate: path, .. }) = self;
        path.display().to_string()
    }
}

fn is_half_of(key: &dyn SigningKey, public: &[u8]) -> bool {
    key.public_key().is_some_and(|key| {
        let key = SubjectPublicKeyInfo::from_der(&key);
        key.is_ok_and(|(_, key)| key.subject_public_key.data.as_ref() == public)
    })
}

/// Returns the earliest expiry of the certificates in a chain, as Unix time.
pub fn first_end(chain: &[CertificateDer<'_>]) -> Option<i64> {
    let ends = chain.iter().filter_map(|one| Some(parse(one).ok()?.validity().not_after));
    ends.map(|end| end.timestamp()).min()
}

/// The file with the trusted certificates: a Java truststore, or certificates in PEM.
#[derive(Clone, Debug)]
pub struct TrustSource {
    /// The path of the file.
    pub path: PathBuf,
    /// The passwords of the file. A JKS truststore can be read without a password.
    pub passwords: Passwords,
}

impl TrustSource {
    /// Reads the file.
    pub fn read(&self) -> Result<Trust, TlsError> {
        let store = KeyStore::read(&self.path, &self.passwords)?;
        let trust = Trust::from_certificates(store.trusted().cloned());
        trust.ok_or_else(|| TlsError::NobodyTrusted(self.path.display().to_string()))
    }
}

/// The trusted certificates: CAs and, as in Java, every certificate that is itself in the
/// truststore.
#[derive(Clone, Debug)]
pub struct Trust(Vec<(PlainName, CertificateDer<'static>)>);

impl Trust {
    /// Builds the set of trusted certificates. Returns `None` if no certificate is usable.
    fn from_certificates(
        certificates: impl Iterator<Item = CertificateDer<'static>>,
    ) -> Option<Self> {
        let named = certificates.filter_map(|certificate| {
            let subject = plain(parse(&certificate).ok()?.subject());
            Some((subject, certificate))
        });
        let trust = Self(named.collect());
        (!trust.0.is_empty()).then_some(trust)
    }

    /// Returns the system's CA certificates. Hadoop's daemons use the JVM's truststore instead.
    pub fn of_system() -> Result<Self, TlsError> {
        let found = rustls_native_certs::load_native_certs();
        let reasons: Vec<String> = found.errors.iter().map(ToString::to_string).collect();
        Self::from_certificates(found.certs.into_iter()).ok_or_else(|| {
            let problem = "no truststore is configured (ssl.client.truststore.location in ssl-client.xml), \
                 and this host has no system CA certificates";
            TlsError::Unusable([vec![problem.to_owned()], reasons].concat().join("; "))
        })
    }

    /// Whether this certificate is itself trusted.
    pub(super) fn knows(&self, certificate: &CertificateDer<'_>) -> bool {
        self.0.iter().any(|(_, known)| known.as_ref() == certificate.as_ref())
    }

    /// Returns the certificates with this subject.
    pub(super) fn named(&self, subject: &PlainName) -> impl Iterator<Item = &CertificateDer<'_>> {
        self.0.iter().filter(move |(name, _)| name == subject).map(|(_, certificate)| certificate)
    }

    /// Returns the subjects, which a client uses to choose the certificate that it presents.
    pub(super) fn subjects(&self) -> Vec<DistinguishedName> {
        let subjects = self.0.iter().filter_map(|(_, certificate)| {
            let certificate = parse(certificate).ok()?;
            // `as_slice` strips the outer tag and length, and `in_sequence` adds them again.
            let (_, name) =
                x509_parser::der_parser::parse_der(certificate.subject().as_raw()).ok()?;
            Some(DistinguishedName::in_sequence(name.content.as_slice().ok()?))
        });
        subjects.collect()
    }
}

/// The reason why TLS is not available.
#[derive(Debug, Error)]
pub enum TlsError {
    /// A file cannot be used.
    #[error(transparent)]
    KeyStore(#[from] KeyStoreError),
    /// A keystore that holds trusted certificates only.
    #[error(
        "keystore {0} contains no private key with a certificate; a server needs both (`keytool \
         -list` must show a PrivateKeyEntry)"
    )]
    NoIdentity(String),
    /// A truststore without a trusted certificate.
    #[error("truststore {0} contains no usable certificates")]
    NobodyTrusted(String),
    /// The key or the certificate is unusable, or does not match the TLS settings.
    #[error("{0}")]
    Unusable(String),
}
