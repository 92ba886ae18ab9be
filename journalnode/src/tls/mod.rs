//! TLS with Hadoop's configuration: keystores, truststores, and the settings in `ssl-server.xml`
//! and `ssl-client.xml`. Nothing is loaded until a connection needs TLS or an HTTPS port is opened.

mod server_tls;
#[cfg(test)]
mod tests;

pub use hadoop_peers::web::{ClientTls, ClientTlsOptions};
pub use hadoop_security::tls::{HostCheck, IdentitySource, TlsError, TrustSource};
pub use server_tls::{CipherRules, ServerTls, ServerTlsOptions};
