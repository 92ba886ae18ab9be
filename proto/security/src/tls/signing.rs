//! Signs with private keys that Java supports and `ring` does not: RSA with fewer than 2048 or more
//! than 4096 bits, RSA restricted to RSASSA-PSS, and P-521.

use std::sync::Arc;

use p521::{ecdsa::DerSignature, pkcs8::DecodePrivateKey};
use rsa::{
    Pkcs1v15Sign, Pss,
    pkcs1::{DecodeRsaPrivateKey, EncodeRsaPublicKey},
    sha2::{
        Sha256, Sha384, Sha512,
        digest::{Digest, FixedOutputReset, const_oid::AssociatedOid},
    },
    signature::Signer as _,
    traits::PublicKeyParts,
};
use rustls::{
    Error, SignatureAlgorithm, SignatureScheme,
    crypto::ring::sign::any_supported_type,
    pki_types::{PrivateKeyDer, SubjectPublicKeyInfoDer, alg_id},
    sign::{Signer, SigningKey, public_key_to_spki},
};

use super::signature::PSS_KEY_SCHEMES;

const RSA_SCHEMES: [SignatureScheme; 6] = [
    SignatureScheme::RSA_PSS_SHA256,
    SignatureScheme::RSA_PSS_SHA384,
    SignatureScheme::RSA_PSS_SHA512,
    SignatureScheme::RSA_PKCS1_SHA256,
    SignatureScheme::RSA_PKCS1_SHA384,
    SignatureScheme::RSA_PKCS1_SHA512,
];

/// Returns a key for signing handshakes, or `None` if the key type is unsupported. `for_pss` means
/// that the certificate allows only RSASSA-PSS.
pub(super) fn signing_key(key: &PrivateKeyDer<'_>, for_pss: bool) -> Option<Arc<dyn SigningKey>> {
    if let Ok(key) = any_supported_type(key) {
        return Some(key);
    }
    let bytes = key.secret_der();
    let rsa = match key {
        PrivateKeyDer::Pkcs1(_) => rsa::PrivateKey::from_pkcs1_der(bytes).ok(),
        _ => rsa::PrivateKey::from_pkcs8_der(bytes).ok(),
    };
    if let Some(key) = rsa {
        let schemes = if for_pss { &PSS_KEY_SCHEMES[..] } else { &RSA_SCHEMES };
        return Some(Arc::new(RsaKey { key: Arc::new(key), schemes }));
    }
    let elliptic = match key {
        PrivateKeyDer::Sec1(_) => p521::SecretKey::from_sec1_der(bytes).ok(),
        _ => p521::SecretKey::from_pkcs8_der(bytes).ok(),
    };
    elliptic.map(|key| Arc::new(P521Key(key.into())) as Arc<dyn SigningKey>)
}

#[derive(Debug)]
struct RsaKey {
    key: Arc<rsa::PrivateKey>,
    schemes: &'static [SignatureScheme],
}

#[derive(Debug)]
struct RsaSigner {
    key: Arc<rsa::PrivateKey>,
    scheme: SignatureScheme,
}

impl SigningKey for RsaKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        // A PSS signature holds two hashes and two bytes, which is too long for RSA 1024 with
        // SHA-512.
        let is_short = self.key.size() < 2 * Sha512::output_size() + 2;
        let fits = |scheme| !(is_short && scheme == SignatureScheme::RSA_PSS_SHA512);
        let mut schemes = self.schemes.iter().copied();
        let scheme = schemes.find(|scheme| fits(*scheme) && offered.contains(scheme))?;
        Some(Box::new(RsaSigner { key: Arc::clone(&self.key), scheme }))
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        let key = self.key.as_public_key().to_pkcs1_der().ok()?;
        Some(public_key_to_spki(&alg_id::RSA_ENCRYPTION, key.as_bytes()))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::RSA
    }
}

impl RsaSigner {
    fn pss<D: Digest + FixedOutputReset>(&self, message: &[u8]) -> rsa::errors::Result<Vec<u8>> {
        self.key.sign(Pss::<D>::new(), &D::digest(message))
    }

    fn pkcs1<D: Digest + AssociatedOid>(&self, message: &[u8]) -> rsa::errors::Result<Vec<u8>> {
        self.key.sign(Pkcs1v15Sign::new::<D>(), &D::digest(message))
    }
}

impl Signer for RsaSigner {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signed = match self.scheme {
            SignatureScheme::RSA_PKCS1_SHA256 => self.pkcs1::<Sha256>(message),
            SignatureScheme::RSA_PKCS1_SHA384 => self.pkcs1::<Sha384>(message),
            SignatureScheme::RSA_PKCS1_SHA512 => self.pkcs1::<Sha512>(message),
            SignatureScheme::RSA_PSS_SHA384 | SignatureScheme::Unknown(0x080a) => {
                self.pss::<Sha384>(message)
            }
            SignatureScheme::RSA_PSS_SHA512 | SignatureScheme::Unknown(0x080b) => {
                self.pss::<Sha512>(message)
            }
            _ => self.pss::<Sha256>(message),
        };
        signed.map_err(|error| Error::General(format!("cannot sign the handshake: {error}")))
    }

    fn scheme(&self) -> SignatureScheme {
        self.scheme
    }
}

#[derive(Clone, Debug)]
struct P521Key(p521::ecdsa::SigningKey);

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered
            .contains(&SignatureScheme::ECDSA_NISTP521_SHA512)
            .then(|| Box::new(self.clone()) as Box<dyn Signer>)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        let point = self.0.verifying_key().to_sec1_point(false);
        Some(public_key_to_spki(&alg_id::ECDSA_P521, point.as_bytes()))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signature: DerSignature = self.0.sign(message);
        Ok(signature.as_bytes().to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP521_SHA512
    }
}
