//! Verifies the signatures of certificates and handshakes with these algorithms, all of which Java
//! accepts by default: RSA from 1024 bits, ECDSA on the three NIST curves, Ed25519, and SHA-1 in
//! certificates. MD5 is rejected, as in Java. DSA and Ed448 are not supported.

use rsa::{
    Pkcs1v15Sign, Pss,
    pkcs1::DecodeRsaPublicKey,
    sha2::{
        Sha224, Sha256, Sha384, Sha512,
        digest::{Digest, FixedOutputReset, const_oid::AssociatedOid},
    },
    signature::hazmat::PrehashVerifier,
};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::CertificateDer;
use rustls::{CertificateError, DigitallySignedStruct, Error, PeerMisbehaved, SignatureScheme};
use sha1::Sha1;
use x509_parser::{
    certificate::X509Certificate,
    signature_algorithm::RsaSsaPssParams,
    x509::{AlgorithmIdentifier, SubjectPublicKeyInfo},
};

use super::names::parse;
use super::refusal::refused;

/// `rsa_pss_pss_sha256`, `384` and `512`: the schemes for keys that are restricted to RSASSA-PSS.
/// `rustls` has no names for them.
pub(super) const PSS_KEY_SCHEMES: [SignatureScheme; 3] = [
    SignatureScheme::Unknown(0x0809),
    SignatureScheme::Unknown(0x080a),
    SignatureScheme::Unknown(0x080b),
];

const RSA: &str = "1.2.840.113549.1.1.1";
pub(super) const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const ELLIPTIC: &str = "1.2.840.10045.2.1";
const ED25519: &str = "1.3.101.112";

/// The public key of a certificate.
pub(super) enum PublicKey {
    Rsa(rsa::PublicKey),
    P256(p256::ecdsa::VerifyingKey),
    P384(p384::ecdsa::VerifyingKey),
    P521(p521::ecdsa::VerifyingKey),
    Ed25519(Vec<u8>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Method {
    Pkcs1,
    Pss { salt_bytes: usize },
    Ecdsa,
    Ed25519,
}

#[derive(Clone, Copy)]
enum Hash {
    Sha1,
    Sha224,
    Sha256,
    Sha384,
    Sha512,
}

impl PublicKey {
    pub(super) fn decode(info: &SubjectPublicKeyInfo<'_>) -> Result<Self, CertificateError> {
        let bytes = info.subject_public_key.data.as_ref();
        let key = match info.algorithm.algorithm.to_id_string().as_str() {
            RSA | RSA_PSS => rsa::PublicKey::from_pkcs1_der(bytes).ok().map(Self::Rsa),
            ELLIPTIC => Self::on_curve(info, bytes),
            ED25519 => Some(Self::Ed25519(bytes.to_vec())),
            _ => None,
        };
        key.ok_or_else(|| {
            refused(
                "a key in the certificate chain has an unsupported type; the supported types are \
                 RSA with 1024 to 8192 bits, P-256, P-384, P-521 and Ed25519",
            )
        })
    }

    fn on_curve(info: &SubjectPublicKeyInfo<'_>, point: &[u8]) -> Option<Self> {
        let curve = info.algorithm.parameters.as_ref()?.as_oid().ok()?.to_id_string();
        match curve.as_str() {
            "1.2.840.10045.3.1.7" => {
                p256::ecdsa::VerifyingKey::from_sec1_bytes(point).ok().map(Self::P256)
            }
            "1.3.132.0.34" => {
                p384::ecdsa::VerifyingKey::from_sec1_bytes(point).ok().map(Self::P384)
            }
            "1.3.132.0.35" => {
                p521::ecdsa::VerifyingKey::from_sec1_bytes(point).ok().map(Self::P521)
            }
            _ => None,
        }
    }

    fn has_signed(&self, (method, hash): (Method, Hash), message: &[u8], signature: &[u8]) -> bool {
        if let (Self::Ed25519(key), Method::Ed25519) = (self, method) {
            let key = ring::signature::UnparsedPublicKey::new(&ring::signature::ED25519, key);
            return key.verify(message, signature).is_ok();
        }
        match hash {
            Hash::Sha1 => self.has_signed_digest::<Sha1>(method, message, signature),
            Hash::Sha224 => self.has_signed_digest::<Sha224>(method, message, signature),
            Hash::Sha256 => self.has_signed_digest::<Sha256>(method, message, signature),
            Hash::Sha384 => self.has_signed_digest::<Sha384>(method, message, signature),
            Hash::Sha512 => self.has_signed_digest::<Sha512>(method, message, signature),
        }
    }

    fn has_signed_digest<D: Digest + AssociatedOid + FixedOutputReset>(
        &self,
        method: Method,
        message: &[u8],
        signature: &[u8],
    ) -> bool {
        let digest = D::digest(message);
        match (self, method) {
            (Self::Rsa(key), Method::Pkcs1) => {
                key.verify(Pkcs1v15Sign::new::<D>(), &digest, signature).is_ok()
            }
            (Self::Rsa(key), Method::Pss { salt_bytes }) => {
                key.verify(Pss::<D>::new_with_salt(salt_bytes), &digest, signature).is_ok()
            }
            (Self::P256(key), Method::Ecdsa) => p256::ecdsa::Signature::from_der(signature)
                .is_ok_and(|signature| key.verify_prehash(&digest, &signature).is_ok()),
            (Self::P384(key), Method::Ecdsa) => p384::ecdsa::Signature::from_der(signature)
                .is_ok_and(|signature| key.verify_prehash(&digest, &signature).is_ok()),
            (Self::P521(key), Method::Ecdsa) => p521::ecdsa::Signature::from_der(signature)
                .is_ok_and(|signature| key.verify_prehash(&digest, &signature).is_ok()),
            _ => false,
        }
    }
}

/// Checks that the owner of `key` has signed a certificate.
pub(super) fn check_certificate(
    certificate: &X509Certificate<'_>,
    key: &PublicKey,
) -> Result<(), CertificateError> {
    let named = &certificate.signature_algorithm;
    let algorithm = algorithm(named).filter(|_| *named == certificate.tbs_certificate.signature);
    let algorithm = algorithm.ok_or_else(|| {
        refused(format!(
            "a certificate in the chain uses an unsupported signature algorithm ({}); reissue \
             that certificate with SHA-256",
            match named.algorithm.to_id_string().as_str() {
                "1.2.840.113549.1.1.4" => "MD5",
                "1.2.840.113549.1.1.2" => "MD2",
                other => other,
            }
        ))
    })?;
    let message = certificate.tbs_certificate.as_ref();
    match key.has_signed(algorithm, message, &certificate.signature_value.data) {
        true => Ok(()),
        false => Err(CertificateError::BadSignature),
    }
}

fn algorithm(named: &AlgorithmIdentifier<'_>) -> Option<(Method, Hash)> {
    Some(match named.algorithm.to_id_string().as_str() {
        "1.2.840.113549.1.1.5" | "1.3.14.3.2.29" => (Method::Pkcs1, Hash::Sha1),
        "1.2.840.113549.1.1.14" => (Method::Pkcs1, Hash::Sha224),
        "1.2.840.113549.1.1.11" => (Method::Pkcs1, Hash::Sha256),
        "1.2.840.113549.1.1.12" => (Method::Pkcs1, Hash::Sha384),
        "1.2.840.113549.1.1.13" => (Method::Pkcs1, Hash::Sha512),
        "1.2.840.10045.4.1" => (Method::Ecdsa, Hash::Sha1),
        "1.2.840.10045.4.3.1" => (Method::Ecdsa, Hash::Sha224),
        "1.2.840.10045.4.3.2" => (Method::Ecdsa, Hash::Sha256),
        "1.2.840.10045.4.3.3" => (Method::Ecdsa, Hash::Sha384),
        "1.2.840.10045.4.3.4" => (Method::Ecdsa, Hash::Sha512),
        // Ed25519 always uses SHA-512.
        ED25519 => (Method::Ed25519, Hash::Sha512),
        RSA_PSS => return pss(named),
        _ => return None,
    })
}

fn pss(named: &AlgorithmIdentifier<'_>) -> Option<(Method, Hash)> {
    let parameters = RsaSsaPssParams::try_from(named.parameters.as_ref()?).ok()?;
    let name = parameters.hash_algorithm_oid().to_id_string();
    let hash = match name.as_str() {
        "1.3.14.3.2.26" => Hash::Sha1,
        "2.16.840.1.101.3.4.2.4" => Hash::Sha224,
        "2.16.840.1.101.3.4.2.1" => Hash::Sha256,
        "2.16.840.1.101.3.4.2.2" => Hash::Sha384,
        "2.16.840.1.101.3.4.2.3" => Hash::Sha512,
        _ => return None,
    };
    // Require MGF1 to use the signature's hash algorithm, as `openssl` and `keytool` always do.
    let mask = parameters.mask_gen_algorithm().ok()?;
    let is_usual = mask.hash.to_id_string() == name && parameters.trailer_field() == 1;
    let salt_bytes = usize::try_from(parameters.salt_length()).ok()?;
    is_usual.then_some((Method::Pss { salt_bytes }, hash))
}

/// Returns the signature schemes that are offered to peers. A Java server presents a certificate
/// only if the list includes the certificate's own signature scheme. SHA-1 is therefore listed,
/// although no handshake may use it.
pub(super) fn offered() -> Vec<SignatureScheme> {
    let mut schemes = vec![
        SignatureScheme::ECDSA_NISTP256_SHA256,
        SignatureScheme::ECDSA_NISTP384_SHA384,
        SignatureScheme::ECDSA_NISTP521_SHA512,
        SignatureScheme::ED25519,
        SignatureScheme::RSA_PSS_SHA256,
        SignatureScheme::RSA_PSS_SHA384,
        SignatureScheme::RSA_PSS_SHA512,
    ];
    schemes.extend(PSS_KEY_SCHEMES);
    schemes.extend([
        SignatureScheme::RSA_PKCS1_SHA256,
        SignatureScheme::RSA_PKCS1_SHA384,
        SignatureScheme::RSA_PKCS1_SHA512,
        SignatureScheme::ECDSA_SHA1_Legacy,
        SignatureScheme::RSA_PKCS1_SHA1,
    ]);
    schemes
}

/// Checks that the owner of a certificate has signed this handshake. `with_pkcs1` is false for TLS
/// 1.3, which does not allow PKCS #1 signatures.
pub(super) fn check_handshake(
    certificate: &CertificateDer<'_>,
    message: &[u8],
    signed: &DigitallySignedStruct,
    with_pkcs1: bool,
) -> Result<HandshakeSignatureValid, Error> {
    let certificate = parse(certificate)?;
    let pss = |salt_bytes| Method::Pss { salt_bytes };
    let algorithm = match signed.scheme {
        SignatureScheme::RSA_PSS_SHA256 | SignatureScheme::Unknown(0x0809) => {
            (pss(32), Hash::Sha256)
        }
        SignatureScheme::RSA_PSS_SHA384 | SignatureScheme::Unknown(0x080a) => {
            (pss(48), Hash::Sha384)
        }
        SignatureScheme::RSA_PSS_SHA512 | SignatureScheme::Unknown(0x080b) => {
            (pss(64), Hash::Sha512)
        }
        SignatureScheme::RSA_PKCS1_SHA256 if with_pkcs1 => (Method::Pkcs1, Hash::Sha256),
        SignatureScheme::RSA_PKCS1_SHA384 if with_pkcs1 => (Method::Pkcs1, Hash::Sha384),
        SignatureScheme::RSA_PKCS1_SHA512 if with_pkcs1 => (Method::Pkcs1, Hash::Sha512),
        SignatureScheme::ECDSA_NISTP256_SHA256 => (Method::Ecdsa, Hash::Sha256),
        SignatureScheme::ECDSA_NISTP384_SHA384 => (Method::Ecdsa, Hash::Sha384),
        SignatureScheme::ECDSA_NISTP521_SHA512 => (Method::Ecdsa, Hash::Sha512),
        SignatureScheme::ED25519 => (Method::Ed25519, Hash::Sha512),
        _ => return Err(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme.into()),
    };
    let key = PublicKey::decode(certificate.public_key())?;
    match key.has_signed(algorithm, message, signed.signature()) {
        true => Ok(HandshakeSignatureValid::assertion()),
        false => Err(CertificateError::BadSignature.into()),
    }
}
