//! The cryptography library of all TLS connections.

use rustls::crypto::CryptoProvider;

/// Returns the provider that is based on `ring`.
#[expect(deprecated, reason = "ring has no post-quantum algorithms, but neither has Java 17")]
pub fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}
