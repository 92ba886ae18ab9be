//! The reason why a certificate is refused, in words for an operator.

use std::sync::Arc;

use rustls::{CertificateError, Error, OtherError};
use x509_parser::time::ASN1Time;

/// A reason that `rustls` has no name for. It shows it by `Debug`.
#[derive(derive_more::Debug, thiserror::Error)]
#[debug("{_0}")]
#[error("{0}")]
struct Reason(String);

pub(super) fn refused(reason: impl Into<String>) -> CertificateError {
    CertificateError::Other(OtherError(Arc::new(Reason(reason.into()))))
}

/// Returns the reason why a peer was refused, and the remedy. `truststore` is the file or the key of
/// the configuration with the trusted certificates. `None` if the peer's certificate is not the
/// reason.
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
            format!("its CA may have a new key: add the CA's new certificate to {truststore}")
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
            "compare the clocks of both hosts".to_owned()
        }
        CertificateError::NotValidForNameContext { .. } => {
            "reissue the certificate with the host in its subjectAltName, or connect with a name \
             that it lists"
                .to_owned()
        }
        _ => return Some(error.to_string()),
    };
    Some(format!("{error}; {remedy}"))
}
