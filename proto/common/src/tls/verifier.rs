//! The rules of [`path`](super::path) for `rustls`.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::names::parse;
use super::path::{Side, check};
use super::signature::{check_handshake, offered};
use super::sources::Trust;
use super::{HostCheck, Names, Wildcard};

/// A verifier of servers.
#[derive(Debug)]
pub(super) struct PeerVerifier {
    pub(super) trust: Trust,
    pub(super) host_check: (HostCheck, Wildcard),
}

/// A verifier of clients, which have no name to check.
#[derive(Debug)]
pub struct CallerVerifier {
    trust: Trust,
    subjects: Vec<DistinguishedName>,
}

impl CallerVerifier {
    /// Returns a verifier that demands a certificate.
    pub fn new(trust: Trust) -> Self {
        let subjects = trust.subjects();
        Self { trust, subjects }
    }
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
        check(&self.trust, certificate, others, Side::Server, now)?;
        let (host_check, wildcard) = self.host_check;
        host_check.check(&Names::in_certificate(&parse(certificate)?), host, wildcard)?;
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
