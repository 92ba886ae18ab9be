//! Finds weaknesses in certificates that are still accepted, and suggests remedies.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hadoop_conf::keystore::KeyStore;
use rsa::traits::PublicKeyParts;
use rustls::pki_types::CertificateDer;
use x509_parser::x509::{SubjectPublicKeyInfo, X509Version};

use super::names::{Names, parse};
use super::signature::PublicKey;
use super::{IdentitySource, TlsError, TrustSource};

const SOON: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The maximum number of weaknesses shown. A truststore may contain hundreds of CAs.
const MAX_SHOWN: usize = 5;

/// The weaknesses found in the certificates of one file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Weakness {
    /// A description of the weaknesses.
    pub found: String,
    /// The remedies.
    pub remedy: String,
}

/// How a certificate is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Use {
    /// A daemon presents the certificate to its peers.
    Shown,
    /// The certificate is in a truststore, or is a CA certificate in a daemon's own chain. Its
    /// signature algorithm and its host names are not examined.
    Trusted,
}

impl IdentitySource {
    /// Returns the weaknesses of the certificates, if there are any.
    pub fn weakness(&self) -> Result<Option<Weakness>, TlsError> {
        let chain = self.read()?.chain;
        let own = chain.first().into_iter().flat_map(|one| weaknesses(one, Use::Shown));
        let others = chain.iter().skip(1).flat_map(|one| weaknesses(one, Use::Trusted));
        Ok(Weakness::summarize(own.chain(others)))
    }
}

impl TrustSource {
    /// Returns the weaknesses of the certificates, if there are any.
    pub fn weakness(&self) -> Result<Option<Weakness>, TlsError> {
        let store = KeyStore::read(&self.path, &self.passwords)?;
        Ok(Weakness::summarize(store.trusted().flat_map(|one| weaknesses(one, Use::Trusted))))
    }
}

impl Weakness {
    fn summarize(all: impl Iterator<Item = (String, &'static str)>) -> Option<Self> {
        let (mut found, mut remedies): (Vec<_>, Vec<_>) = all.unzip();
        if found.len() > MAX_SHOWN {
            let more = format!("{} more", found.len() - MAX_SHOWN);
            found.truncate(MAX_SHOWN);
            found.push(more);
        }
        remedies.sort_unstable();
        remedies.dedup();
        let weakness = Self { found: found.join("; "), remedy: remedies.join("; ") };
        (!found.is_empty()).then_some(weakness)
    }
}

fn weaknesses(certificate: &CertificateDer<'_>, usage: Use) -> Vec<(String, &'static str)> {
    let Ok(certificate) = &parse(certificate) else { return Vec::new() };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut all = Vec::new();
    let subject = certificate.subject();
    let mut add = |found: &str, remedy| all.push((format!("{subject} {found}"), remedy));
    let end = certificate.validity().not_after;
    let left = end.timestamp() - now.as_secs() as i64;
    if left < 0 {
        add(&format!("expired on {end}"), "renew the certificate now");
    } else if left < SOON.as_secs() as i64 {
        add(
            &format!("expires on {end}"),
            "renew the certificate; the daemons reload the file automatically",
        );
    }
    if certificate.version() != X509Version::V3 {
        let remedy = match usage {
            Use::Shown => {
                "reissue the certificate with extensions (`openssl x509 -req -extfile FILE`)"
            }
            Use::Trusted => {
                "ask the certificate's owner to reissue it with `openssl req -x509` or `keytool`"
            }
        };
        add("uses X.509 version 1, which many programs reject", remedy);
    }
    if let Some(bits) = key_bits(certificate.public_key()).filter(|bits| *bits < 2048) {
        add(
            &format!("has a key of only {bits} bits"),
            "reissue the certificate with an RSA key of at least 2048 bits",
        );
    }
    if usage == Use::Trusted {
        return all;
    }
    let signed = certificate.signature_algorithm.algorithm.to_id_string();
    if ["1.2.840.113549.1.1.5", "1.3.14.3.2.29", "1.2.840.10045.4.1"].contains(&signed.as_str()) {
        add("is signed with SHA-1", "ask the CA to reissue the certificate with SHA-256");
    }
    if certificate.version() == X509Version::V3
        && Names::in_certificate(certificate).are_common_alone()
    {
        add(
            "has the host name only in its common name, which newer clients ignore",
            "reissue the certificate with the host in its subjectAltName",
        );
    }
    all
}

/// Returns the length of an RSA key.
fn key_bits(info: &SubjectPublicKeyInfo<'_>) -> Option<u32> {
    match PublicKey::decode(info).ok()? {
        PublicKey::Rsa(key) => Some(key.n().bit_width_vartime()),
        _ => None,
    }
}
