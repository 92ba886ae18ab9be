//! An HTTP and HTTPS client for the web servers of other daemons. It uses SPNEGO if the cluster has
//! Kerberos.

mod client_tls;
mod credentials;
mod http_client;

pub use client_tls::{ClientTls, ClientTlsOptions};
pub use credentials::{ClientLogin, Credentials, KerberosLogin};
pub use http_client::{HttpClient, causes, root_cause};
