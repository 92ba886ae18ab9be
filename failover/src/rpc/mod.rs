//! `ZKFCProtocol`: the calls of other controllers and of `hdfs haadmin`.
//!
//! [`ZkfcProtocol`] is the server side, over [`ControllerCalls`]; [`PeerController`] calls other
//! controllers; [`Admins`] are the users with access. [`Reports`] is for other daemons' overview.

mod admins;
mod calls;
mod zkfc_protocol;

pub use admins::Admins;
pub use calls::{CallFailure, ControllerCalls, PeerController, Reports, Requester};
pub use zkfc_protocol::{ZkfcProtocol, server_options};
