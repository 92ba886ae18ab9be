//! Items that the daemons and the simulation need beyond the public API. They are unsupported, and
//! may change in any release.

pub use crate::client::caller::{connect_with_sasl_timeouts, with_sasl_in_call_timeout};
pub use crate::client::error::SaslTimedOut;
pub use crate::client::link::look_up;
pub use crate::kerberos::library::{check_replay_cache, is_library_failure};
pub use crate::kerberos::service::{controller_auth, journal_auth};
pub use crate::net::local::is_local_address;
#[cfg(feature = "simulation")]
pub use crate::net::network::{Connection, Listener, Network, Reader, Writer, install_network};
pub use crate::server::authorize::authorize_protocols;
pub use crate::server::listener::disable_call_threads;
pub use crate::server::session::connection_closed;
