//! Certificate path validation, by the rules of `sun.security.validator.PKIXValidator`:
//!
//! - A certificate that is itself in the truststore is accepted, whatever it contains.
//! - Any other certificate needs a path to a trust anchor in the truststore. Only the anchor's key,
//!   subject and right to sign are checked. Its signature, validity period and version are not.
//! - Every intermediate certificate needs a current validity period, a valid signature and the
//!   right to sign, which only X.509 version 3 can express. A version 1 CA is therefore accepted
//!   only as a trust anchor.

use std::cell::Cell;

use rustls::{
    CertificateError,
    pki_types::{CertificateDer, UnixTime},
};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{ParsedExtension, X509Extension};
use x509_parser::oid_registry::Oid;
use x509_parser::x509::{X509Name, X509Version};

use super::constraints::{allow, allow_common_name, has_distances, is_self_issued, plain};
use super::names::{Names, parse};
use super::policies;
use super::refusal::refused;
use super::signature::{PublicKey, check_certificate};
use super::sources::Trust;

/// The maximum number of intermediate CAs in a path, as in Java.
const MAX_BETWEEN: usize = 5;

/// The maximum number of certificates examined for one peer, whose chain may contain cycles.
const MAX_EXAMINED: u32 = 100;

/// The critical extensions that are checked by this module, by `constraints` or by `policies`.
const KNOWN_EXTENSIONS: [&str; 10] = [
    "2.5.29.15",
    "2.5.29.17",
    "2.5.29.19",
    "2.5.29.30",
    "2.5.29.32",
    "2.5.29.33",
    "2.5.29.36",
    "2.5.29.37",
    "2.5.29.54",
    "2.16.840.1.113730.1.1",
];

/// The side of a connection that presents a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Server,
    Client,
}

/// Validates a peer's certificate, using the intermediate certificates that the peer has sent.
/// Returns the names for which the certificate is valid.
pub(super) fn check(
    trust: &Trust,
    certificate: &CertificateDer<'_>,
    others: &[CertificateDer<'_>],
    side: Side,
    now: UnixTime,
) -> Result<Names, CertificateError> {
    let owner = parse(certificate)?;
    let names = Names::in_certificate(&owner);
    if trust.knows(certificate) {
        return Ok(names);
    }
    let others: Vec<_> = others.iter().filter_map(|other| parse(other).ok()).collect();
    let search = Search { trust, others: &others, now, examined: Cell::new(0) };
    search.check_one(&owner)?;
    let mut path = vec![&owner];
    search.check_above(&mut path)?;
    check_purpose(&owner, side)?;
    // Java exempts the common name from the constraints if there are alternative names, but Hadoop
    // still compares it with the host. A constrained CA could then sign for any host.
    let mut constraints = path.iter().skip(1).filter_map(|ca| ca.name_constraints().ok().flatten());
    let is_permitted = constraints.all(|found| allow_common_name(found.value, &owner));
    Ok(if is_permitted { names } else { names.without_common_name() })
}

struct Search<'a> {
    trust: &'a Trust,
    others: &'a [X509Certificate<'a>],
    now: UnixTime,
    examined: Cell<u32>,
}

impl<'a> Search<'a> {
    /// Searches for the issuer of the last certificate in `path`, which begins with the peer's
    /// certificate. On success, `path` is complete except for the trust anchor.
    fn check_above(&self, path: &mut Vec<&'a X509Certificate<'a>>) -> Result<(), CertificateError> {
        let Some(last) = path.last().copied() else { return Err(CertificateError::UnknownIssuer) };
        let issuer = plain(last.issuer());
        let mut reason = CertificateError::UnknownIssuer;
        for anchor in self.trust.named(&issuer) {
            match parse(anchor).and_then(|anchor| {
                check_anchor(&anchor)?;
                check_signature(last, &anchor)?;
                policies::check(path)
            }) {
                Ok(()) => return Ok(()),
                Err(error) => reason = error,
            }
        }
        let next: Vec<_> = self.others.iter().filter(|one| !path.contains(one)).collect();
        for next in next.into_iter().filter(|next| plain(next.subject()) == issuer) {
            let checked = self
                .check_one(next)
                .and_then(|()| check_authority(next, path))
                .and_then(|()| check_signature(last, next));
            path.push(next);
            match checked.and_then(|()| self.check_above(path)) {
                Ok(()) => return Ok(()),
                Err(CertificateError::UnknownIssuer) => {}
                Err(error) => reason = error,
            }
            path.pop();
        }
        Err(reason)
    }

    /// Applies the checks that every certificate in a path must pass.
    fn check_one(&self, one: &X509Certificate<'_>) -> Result<(), CertificateError> {
        self.examined.set(self.examined.get() + 1);
        if self.examined.get() > MAX_EXAMINED {
            return Err(refused("the certificate chain contains too many certificates"));
        }
        let time =
            |at: i64| UnixTime::since_unix_epoch(std::time::Duration::from_secs(at.max(0) as u64));
        let (from, to) = (one.validity().not_before, one.validity().not_after);
        let (not_before, not_after) = (time(from.timestamp()), time(to.timestamp()));
        if self.now < not_before {
            return Err(CertificateError::NotValidYetContext { time: self.now, not_before });
        }
        if self.now > not_after {
            return Err(CertificateError::ExpiredContext { time: self.now, not_after });
        }
        // Without this check, the common name would be used in place of a malformed subjectAltName.
        one.subject_alternative_name().map_err(|_| CertificateError::BadEncoding)?;
        let is_malformed = |one: &X509Extension<'_>| one.parsed_extension().error().is_some();
        let has_duplicates = one.extensions_map().is_err();
        if has_duplicates || one.extensions().iter().any(|one| one.critical && is_malformed(one)) {
            return Err(CertificateError::BadEncoding);
        }
        let known = |id: &Oid<'_>| KNOWN_EXTENSIONS.contains(&id.to_id_string().as_str());
        let unknown = one.extensions().iter().find(|one| one.critical && !known(&one.oid));
        match unknown {
            Some(extension) => Err(refused(format!(
                "the certificate chain has an unsupported critical extension: {}",
                extension.oid.to_id_string()
            ))),
            None => PublicKey::decode(one.public_key()).map(drop),
        }
    }
}

fn check_signature(
    signed: &X509Certificate<'_>,
    issuer: &X509Certificate<'_>,
) -> Result<(), CertificateError> {
    check_certificate(signed, &PublicKey::decode(issuer.public_key())?)
}

/// Checks that a trust anchor may sign certificates. X.509 version 1 certificates have no field for
/// this permission, and are accepted.
fn check_anchor(anchor: &X509Certificate<'_>) -> Result<(), CertificateError> {
    if anchor.version() == X509Version::V3 { check_right_to_sign(anchor).map(drop) } else { Ok(()) }
}

/// Checks that a CA may sign the certificates in `below`, which begins with the peer's certificate.
fn check_authority(
    authority: &X509Certificate<'_>,
    below: &[&X509Certificate<'_>],
) -> Result<(), CertificateError> {
    let between = below.iter().skip(1).filter(|one| !is_self_issued(one));
    let max_between = check_right_to_sign(authority)?.unwrap_or(MAX_BETWEEN);
    if below.len() > MAX_BETWEEN || between.clone().count() > max_between {
        return Err(refused(format!(
            "the certificate chain exceeds the path length allowed by the CA {}",
            named(authority.subject())
        )));
    }
    let constraints = authority.name_constraints().map_err(|_| CertificateError::BadEncoding)?;
    let Some(constraints) = constraints else { return Ok(()) };
    if has_distances(authority) {
        return Err(refused(format!(
            "the name constraints of the CA {} specify a minimum or maximum, which Java also \
             rejects; reissue the CA certificate without these fields",
            named(authority.subject())
        )));
    }
    if !below.first().into_iter().chain(between).all(|one| allow(constraints.value, one)) {
        return Err(refused(format!(
            "the CA {} is not allowed to sign for the names in the certificate; reissue the \
             certificate with names that the CA's nameConstraints permit",
            named(authority.subject())
        )));
    }
    Ok(())
}

/// Checks that a certificate is a CA. Returns its path length constraint, if it has one.
fn check_right_to_sign(authority: &X509Certificate<'_>) -> Result<Option<usize>, CertificateError> {
    let usage = authority.key_usage().map_err(|_| CertificateError::BadEncoding)?;
    let constraints = authority.basic_constraints().map_err(|_| CertificateError::BadEncoding)?;
    match constraints.filter(|_| authority.version() == X509Version::V3) {
        Some(found) if found.value.ca && usage.is_none_or(|usage| usage.value.key_cert_sign()) => {
            Ok(found.value.path_len_constraint.map(|length| length as usize))
        }
        _ => Err(refused(format!(
            "the certificate is signed by {}, which is not a CA; reissue the signer's certificate \
             with `basicConstraints=CA:TRUE`",
            named(authority.subject())
        ))),
    }
}

/// Checks that a certificate may be used for TLS (`EndEntityChecker`).
fn check_purpose(owner: &X509Certificate<'_>, side: Side) -> Result<(), CertificateError> {
    let usage = owner.key_usage().map_err(|_| CertificateError::BadEncoding)?;
    let extended = owner.extended_key_usage().map_err(|_| CertificateError::BadEncoding)?;
    let netscape =
        owner.extensions().iter().find_map(|extension| match extension.parsed_extension() {
            ParsedExtension::NSCertType(kind) => Some(kind),
            _ => None,
        });
    let is_for_side = match side {
        Side::Server => {
            extended.is_none_or(|found| found.value.any || found.value.server_auth)
                && netscape.is_none_or(|kind| kind.ssl_server())
        }
        Side::Client => {
            extended.is_none_or(|found| found.value.any || found.value.client_auth)
                && netscape.is_none_or(|kind| kind.ssl_client())
        }
    };
    if is_for_side && usage.is_none_or(|usage| usage.value.digital_signature()) {
        return Ok(());
    }
    Err(refused(format!(
        "the certificate is not valid for a TLS {}; reissue it with `keyUsage=digitalSignature` \
         and `extendedKeyUsage=serverAuth,clientAuth`, or with neither extension",
        if side == Side::Server { "server" } else { "client" }
    )))
}

fn named(subject: &X509Name<'_>) -> String {
    // The subject comes from the peer and is logged, so it must be escaped.
    subject.to_string().escape_debug().to_string()
}
