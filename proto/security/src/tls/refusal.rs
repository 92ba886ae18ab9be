//! Explains to an operator why a certificate was rejected.

use std::sync::Arc;

use rustls::{CertificateError, Error, OtherError};
use x509_parser::time::ASN1Time;

/// A rejection reason for which `rustls` has no variant. `rustls` formats it with `Debug`.
#[derive(derive_more::Debug, thiserror::Error)]
#[debug("{_0}")]
#[error("{0}")]
struct Reason(String);

pub(super) fn refused(reason: impl Into<String>) -> CertificateError {
    CertificateError::Other(OtherError(Arc::new(Reason(reason.into()))))
}

/// Returns the reason why a peer was rejected, with the remedy, or `None` if the error is not about
/// the peer's certificate. `truststore` is the file or configuration key of the trusted
/// certificates.
pub fn explain(error: &Error, truststore: &str) -> Option<String> {
    let Error::InvalidCertificate(reason) = error else { return None };
    let remedy = match reason {
        CertificateError::Other(reason) => {
            return Some(format!("invalid peer certificate: {reason}"));
        }
        CertificateError::UnknownIssuer => {
            format!("add the certificate, or the CA that signed it, to {truststore}")
        }
        CertificateError::BadSignature => {
            format!(
                "the issuing CA may have a new key, in which case add the CA's new certificate to \
                 {truststore}"
            )
        }
        CertificateError::ExpiredContext { not_after, .. } => {
            let end = i64::try_from(not_after.as_secs()).map(ASN1Time::from_timestamp);
            let end = end.ok().and_then(Result::ok).map(|end| end.to_string()).unwrap_or_default();
            return Some(format!(
                "invalid peer certificate: the certificate or its CA certificate expired on \
                 {end}; renew it on the peer"
            ));
        }
        CertificateError::NotValidYetContext { .. } => {
            "check that the clocks of both hosts are synchronized".to_owned()
        }
        CertificateError::NotValidForNameContext { .. } => {
            "reissue the certificate with the host in its subjectAltName, or connect with a name \
             that the certificate lists"
                .to_owned()
        }
        _ => return Some(error.to_string()),
    };
    Some(format!("{error}; {remedy}"))
}
