//! Items that the simulation needs beyond the public API. They are unsupported, and may change in
//! any release.

pub use crate::net::network::{Connection, Listener, Network, Reader, Writer, install_network};
