//! TLS that is compatible with the keystores and the trust rules of Hadoop's daemons.
//!
//! `rustls` handles the connections. Its verifier and `ring` reject some certificates from private
//! CAs that Java accepts, so this module replaces both: `path` validates certificate chains, and
//! `signature` verifies signatures.
//!
//! The crates `rsa`, `p256`, `p384` and `p521` handle the keys that `ring` does not support. These
//! alternatives were rejected:
//!
//! - Require new certificates. The whole cluster would have to change before a single JournalNode
//!   could be replaced.
//! - Link OpenSSL into the binary. OpenSSL's rules also differ from Java's, so a custom verifier
//!   would still be needed, and every OpenSSL security advisory would require a new release of the
//!   daemons.
//! - Use `aws-lc-rs`. The library cannot sign with RSA keys shorter than 2048 bits, and it would be
//!   an additional C library to build for glibc 2.17.

mod constraints;
mod exchange;
mod names;
mod path;
mod policies;
pub(crate) mod provider;
mod refusal;
mod renewed;
mod resource;
mod signature;
mod signing;
mod sources;
/// Checks a server's chain and host name as an HTTPS client does. The fuzz target calls this
/// function.
pub fn check_server_chain(
    trust: &Trust,
    chain: &[rustls_pki_types::CertificateDer<'_>],
    host: &rustls_pki_types::ServerName<'_>,
    now: rustls_pki_types::UnixTime,
) -> Result<(), rustls::Error> {
    let (server, others) = chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
    check_server(trust, (HostCheck::Named, Wildcard::AnyDepth), server, others, host, now)
}

#[cfg(test)]
mod tests;
mod verifier;
mod weakness;

use std::sync::Arc;

use rustls::{ClientConfig, Error, sign::SingleCertAndKey};

pub use names::{HostCheck, Names, Wildcard};
pub use provider::crypto_provider;
pub use refusal::explain;
pub use renewed::Renewed;
pub use renewed::reload_failures;
pub use resource::{SslResource, is_own_key, pem_authorities, pem_identity, reload_interval};
pub use sources::{IdentitySource, TlsError, Trust, TrustSource, first_end};
pub use verifier::CallerVerifier;
pub(crate) use verifier::check_server;
pub use weakness::Weakness;

/// Returns the configuration of a client, which presents its certificate if a server requests one.
pub fn client_config(
    trust: Trust,
    identity: Option<&IdentitySource>,
    host_check: (HostCheck, Wildcard),
) -> Result<ClientConfig, TlsError> {
    let mut provider = provider::crypto_provider();
    provider.kx_groups.push(&exchange::P521);
    let builder = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .map_err(|error: Error| TlsError::Unusable(format!("TLS: {error}")))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier::PeerVerifier { trust, host_check }));
    Ok(match identity {
        None => builder.with_no_client_auth(),
        Some(identity) => {
            let shown = SingleCertAndKey::from(identity.certified_key()?);
            builder.with_client_cert_resolver(Arc::new(shown))
        }
    })
}
