//! `ZKFCProtocol`: the calls of other controllers and of `hdfs haadmin`.
//!
//! [`ZkfcProtocol`] is the server side, and delegates to [`ControllerCalls`]. [`PeerController`] is
//! the client for other controllers. [`Admins`] lists the authorized users. [`Reports`] provides
//! data for the overview pages of other daemons.

mod admins;
mod calls;
mod closed_port;
mod zkfc_protocol;

pub use admins::Admins;
pub(crate) use calls::PROTOCOL;
pub use calls::{CallFailure, ControllerCalls, PeerController, Reports, Requester};
pub(crate) use closed_port::closed_port;
pub use zkfc_protocol::{ZkfcProtocol, server_options};
