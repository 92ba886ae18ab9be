//! Adapts the validation in [`path`](super::path) to the verifier traits of `rustls`.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::path::{Side, check};
use super::signature::{check_handshake, offered};
use super::sources::Trust;
use super::{HostCheck, Wildcard};

/// Verifies the certificates of servers.
#[derive(Debug)]
pub(super) struct PeerVerifier {
    pub(super) trust: Trust,
    pub(super) host_check: (HostCheck, Wildcard),
}

/// Verifies the certificates of clients. No host name is checked.
#[derive(Debug)]
pub struct CallerVerifier {
    trust: Trust,
    subjects: Vec<DistinguishedName>,
}

impl CallerVerifier {
    /// Returns a verifier that requires a client certificate.
    pub fn new(trust: Trust) -> Self {
        let subjects = trust.subjects();
        Self { trust, subjects }
    }
}

/// Validates a server's certificate chain, and checks that the certificate matches the host name.
pub(crate) fn check_server(
    trust: &Trust,
    (host_check, wildcard): (HostCheck, Wildcard),
    certificate: &CertificateDer<'_>,
    others: &[CertificateDer<'_>],
    host: &ServerName<'_>,
    now: UnixTime,
) -> Result<(), Error> {
    let names = check(trust, certificate, others, Side::Server, now)?;
    Ok(host_check.check(&names, host, wildcard)?)
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        check_server(&self.trust, self.host_check, certificate, others, host, now)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        check_handshake(certificate, message, signed, true)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        check_handshake(certificate, message, signed, false)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        offered()
    }
}

impl ClientCertVerifier for CallerVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        check(&self.trust, certificate, others, Side::Client, now)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        check_handshake(certificate, message, signed, true)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        check_handshake(certificate, message, signed, false)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        offered()
    }
}
