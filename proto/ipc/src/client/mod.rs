//! The RPC client, which multiplexes concurrent calls over one connection to one server.
//!
//! [`Client`] connects on demand, closes the connection when it is idle, and reconnects after a
//! failure. It never retries a call, because only the caller knows whether a retry is safe.

pub(crate) mod caller;
pub(crate) mod error;
pub(crate) mod link;
mod negotiation;
mod options;
mod pending;
mod reply;
mod request;

pub use caller::{Client, Disconnected, connect_with_sasl_timeouts, with_sasl_in_call_timeout};
pub use error::{ClientError, Closed, HowClosed, RemoteException, SaslTimedOut};
pub use link::look_up;
pub use options::{ClientOptions, Identity, SecureClient, Target};
