//! Java's own keystore formats: JKS, which `keytool` wrote by default before Java 9, and JCEKS,
//! which adds secrets and protects keys with Triple DES. Source: `JavaKeyStore` and `KeyProtector`
//! of `sun.security.provider`; `JceKeyStore`, `KeyProtector` and `PBES1Core` of
//! `com.sun.crypto.provider`.
//!
//! Java omits the public key from an elliptic curve private key. `ring` requires the public key, so
//! it is extracted from the certificate.

use bytes::Buf;
use cbc::{
    Decryptor,
    cipher::{BlockModeDecrypt, KeyIvInit, block_padding::Pkcs7},
};
use der::{
    Any, Decode, Encode, Sequence,
    asn1::{BitString, ObjectIdentifier, OctetString},
};
use des::TdesEde3;
use md5::{Digest, Md5};
use ring::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use x509_cert::{Certificate, spki::AlgorithmIdentifierOwned};

use super::serialized::ByteFields;
use super::{Identity, KeyStore, Passwords, Problem};

const KEY_ENTRY: u32 = 1;

const CERTIFICATE_ENTRY: u32 = 2;

const SECRET_ENTRY: u32 = 3;

/// The first format version in which each certificate is preceded by its type.
const TYPED_VERSION: u32 = 2;

/// A fixed string that Java includes in the keystore's digest.
const WHITENER: &[u8] = b"Mighty Aphrodite";

/// An `EncryptedPrivateKeyInfo`.
#[derive(Sequence)]
struct ProtectedKey {
    algorithm: AlgorithmIdentifierOwned,
    data: OctetString,
}

pub(super) fn parse(content: &[u8], passwords: &Passwords) -> Result<KeyStore, Problem> {
    let end = content.len().checked_sub(SHA1_OUTPUT_LEN).ok_or_else(cut_short)?;
    let (mut rest, seal) = content.split_at(end);
    if let Some(password) = &passwords.store
        && sha1(&[&utf16(password), WHITENER, rest]) != seal
    {
        return Err(Problem::WrongPassword);
    }
    let _magic = number(&mut rest)?;
    let version = number(&mut rest)?;
    let mut store = KeyStore::default();
    for _ in 0..number(&mut rest)? {
        let kind = number(&mut rest)?;
        let alias = text(&mut rest)?;
        let _created = rest.split_off(..size_of::<u64>()).ok_or_else(cut_short)?;
        match kind {
            KEY_ENTRY => store.identities.push(identity(&mut rest, version, passwords)?),
            CERTIFICATE_ENTRY => store.imported.push(certificate(&mut rest, version)?),
            // Serialized objects are read only if the keystore's digest proves them unmodified.
            SECRET_ENTRY if passwords.store.is_none() => return Err(Problem::NoPassword),
            SECRET_ENTRY => {
                let alias = String::from_utf8_lossy(alias).into_owned();
                store.secrets.push(Secret::read(alias, &mut rest)?);
            }
            other => {
                return Err(Problem::Damaged(format!("an entry has the unknown type {other}")));
            }
        }
    }
    Ok(store)
}

fn identity(rest: &mut &[u8], version: u32, passwords: &Passwords) -> Result<Identity, Problem> {
    let protected = block(rest)?;
    let count = number(rest)?;
    let chain: Result<Vec<_>, _> = (0..count).map(|_| certificate(rest, version)).collect();
    let (chain, password) = (chain?, passwords.of_keys().ok_or(Problem::NoPassword)?);
    let key = completed(recover(protected, password)?, chain.first());
    Ok(Identity { chain, key })
}

fn recover(protected: &[u8], password: &str) -> Result<Vec<u8>, Problem> {
    let damaged = |error| Problem::Damaged(format!("cannot decode a private key: {error}"));
    let ProtectedKey { algorithm, data } = ProtectedKey::from_der(protected).map_err(damaged)?;
    if algorithm.oid == TRIPLE_DES {
        let parameters = algorithm.parameters.to_der().map_err(damaged)?;
        let protection = Protection::from_der(&parameters).map_err(damaged)?;
        return protection.open(data.as_bytes(), password);
    }
    unmask(data.as_bytes(), password)
}

/// Decrypts a JKS private key. The key is XORed with a chain of digests that is seeded with a salt,
/// and is followed by a checksum.
fn unmask(mut sealed: &[u8], password: &str) -> Result<Vec<u8>, Problem> {
    let salt = sealed.split_off(..SHA1_OUTPUT_LEN).ok_or_else(cut_short)?;
    let end = sealed.len().checked_sub(SHA1_OUTPUT_LEN).ok_or_else(cut_short)?;
    let (covered, seal) = sealed.split_at(end);
    let password = utf16(password);
    let mut pad = salt.to_vec();
    let mut key = Vec::with_capacity(covered.len());
    for piece in covered.chunks(SHA1_OUTPUT_LEN) {
        pad = sha1(&[&password, &pad]);
        key.extend(piece.iter().zip(&pad).map(|(byte, pad)| byte ^ pad));
    }
    if sha1(&[&password, &key]) == seal { Ok(key) } else { Err(Problem::WrongKeyPassword) }
}

fn certificate(rest: &mut &[u8], version: u32) -> Result<CertificateDer<'static>, Problem> {
    if version >= TYPED_VERSION {
        text(rest)?;
    }
    Ok(block(rest)?.to_vec().into())
}

fn text<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], Problem> {
    let length = rest.try_get_u16().map_err(|_| cut_short())?;
    rest.split_off(..usize::from(length)).ok_or_else(cut_short)
}

fn block<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], Problem> {
    let length = number(rest)?;
    rest.split_off(..length as usize).ok_or_else(cut_short)
}

fn number(rest: &mut &[u8]) -> Result<u32, Problem> {
    rest.try_get_u32().map_err(|_| cut_short())
}

fn cut_short() -> Problem {
    Problem::Damaged("the data is truncated".to_owned())
}

fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn sha1(parts: &[&[u8]]) -> Vec<u8> {
    let mut context = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    parts.iter().for_each(|part| context.update(part));
    context.finish().as_ref().to_vec()
}

/// The OID of `PBEWithMD5AndTripleDES`, which protects private keys. Its parameters are a
/// [`Protection`].
pub(super) const TRIPLE_DES: ObjectIdentifier =
    ObjectIdentifier::new_unwrap("1.3.6.1.4.1.42.2.19.1");

const KEY_BYTES: usize = 24;

/// The highest iteration count that Java accepts.
const MAX_ROUNDS: u32 = 5_000_000;

/// A secret that is stored under an alias, for example by `hadoop credential create`.
#[derive(Clone, Debug)]
pub struct Secret {
    /// The alias, in lower case.
    pub alias: String,
    protection: Protection,
    sealed: Vec<u8>,
}

/// A `PBEParameter`: the salt and iteration count for deriving a key from a password.
#[derive(Clone, Debug, Sequence)]
pub(super) struct Protection {
    salt: OctetString,
    rounds: u32,
}

impl Secret {
    /// Reads a `SealedObject` from the start of `rest`.
    pub(super) fn read(alias: String, rest: &mut &[u8]) -> Result<Self, Problem> {
        let object = object(rest)?;
        let protection = Protection::from_der(bytes(&object, "encodedParams")?);
        let sealed = bytes(&object, "encryptedContent")?.to_vec();
        Ok(Self { alias, protection: protection.map_err(damaged)?, sealed })
    }

    /// Decrypts the secret with the keystore password.
    pub fn open(&self, password: &str) -> Result<String, Problem> {
        let key = self.protection.open(&self.sealed, password)?;
        String::from_utf8(bytes(&object(&mut &key[..])?, "key")?.to_vec()).map_err(damaged)
    }
}

impl Protection {
    /// Decrypts `sealed` with a key that is derived from the password.
    pub(super) fn open(&self, sealed: &[u8], password: &str) -> Result<Vec<u8>, Problem> {
        if self.rounds > MAX_ROUNDS {
            return Err(Problem::Damaged(format!(
                "the iteration count of a key is too high: {}",
                self.rounds
            )));
        }
        let (first, second) = self.salt.as_bytes().split_at(self.salt.as_bytes().len() / 2);
        let derived = [self.digest(first, password), self.digest(second, password)].concat();
        let (key, start) = derived.split_at(KEY_BYTES);
        let cipher = Decryptor::<TdesEde3>::new_from_slices(key, start).map_err(damaged)?;
        cipher.decrypt_padded_vec::<Pkcs7>(sealed).map_err(|_| Problem::WrongKeyPassword)
    }

    fn digest(&self, salt: &[u8], password: &str) -> [u8; 16] {
        let next = |digest: &[u8]| -> [u8; 16] {
            Md5::new().chain_update(digest).chain_update(password).finalize().into()
        };
        (1..self.rounds).fold(next(salt), |digest, _| next(&digest))
    }
}

/// Reads the next serialized Java object.
fn object<'a>(source: &mut &'a [u8]) -> Result<ByteFields<'a>, Problem> {
    ByteFields::read(source).ok_or_else(|| damaged("the data is not a serialized Java key"))
}

fn bytes<'a>(object: &ByteFields<'a>, field: &str) -> Result<&'a [u8], Problem> {
    object.get(field).ok_or_else(|| damaged(format!("the field {field} is missing")))
}

fn damaged(error: impl std::fmt::Display) -> Problem {
    Problem::Damaged(format!("cannot decode a key or secret: {error}"))
}

const EC_PUBLIC_KEY: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");

/// `PrivateKeyInfo` of RFC 5208.
#[derive(Sequence)]
struct Pkcs8 {
    version: u8,
    algorithm: AlgorithmIdentifierOwned,
    key: OctetString,
}

/// `ECPrivateKey` of RFC 5915.
#[derive(Sequence)]
struct EllipticKey {
    version: u8,
    scalar: OctetString,
    #[asn1(context_specific = "0", optional = "true", tag_mode = "EXPLICIT")]
    curve: Option<Any>,
    #[asn1(context_specific = "1", optional = "true", tag_mode = "EXPLICIT")]
    public: Option<BitString>,
}

/// Adds the missing public key to an elliptic curve key. Other keys are returned unchanged.
pub(super) fn completed(
    pkcs8: Vec<u8>,
    owner: Option<&CertificateDer<'_>>,
) -> PrivateKeyDer<'static> {
    let whole = owner.and_then(|owner| with_public_half(&pkcs8, owner).ok().flatten());
    PrivatePkcs8KeyDer::from(whole.unwrap_or(pkcs8)).into()
}

fn with_public_half(pkcs8: &[u8], owner: &[u8]) -> der::Result<Option<Vec<u8>>> {
    let mut info = Pkcs8::from_der(pkcs8)?;
    if info.algorithm.oid != EC_PUBLIC_KEY {
        return Ok(None);
    }
    let mut key = EllipticKey::from_der(info.key.as_bytes())?;
    if key.public.is_some() {
        return Ok(None);
    }
    let owner = Certificate::from_der(owner)?;
    let public = &owner.tbs_certificate().subject_public_key_info().subject_public_key;
    key.public = Some(public.clone());
    info.key = OctetString::new(key.to_der()?)?;
    info.to_der().map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_with_zero_iterations_cannot_be_decrypted() {
        let protection = Protection { salt: OctetString::new([1; 8]).unwrap(), rounds: 0 };
        assert!(protection.open(&[0; 8], "password").is_err());
    }
}
