//! The RPC server. [`Connection`] implements the protocol without I/O, and the other modules add
//! sockets, tasks and limits.

pub(crate) mod authorize;
mod call_threads;
mod connection;
mod execute;
mod gate;
mod hand_over;
mod lent_connection;
pub(crate) mod listener;
pub mod metrics;
mod options;
mod router;
pub(crate) mod session;
mod writer;

pub use crate::call::{CallError, RpcException, decode_request};
pub use crate::sasl::Auth;
pub use authorize::{Authorize, ServiceLevel, authorize_protocols};
pub use connection::{
    Action, CallerState, CarriedProtection, CloseReason, Connection, ConnectionSettings,
    ConnectionState, IncomingCall,
};
pub use gate::ExportedConnection;
pub use hand_over::{HaltError, HandOverControl};
pub use listener::{Server, disable_call_threads};
pub use metrics::{MetricsSnapshot, RpcMetrics};
pub use options::{IdleRules, ServerOptions};
pub use router::{Call, Caller, Protocol, ProtocolDescriptor, Router};
pub use session::connection_closed;
