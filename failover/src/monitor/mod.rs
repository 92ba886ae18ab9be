//! Reports on the controller and on the cluster. Nothing here changes a decision of the controller.

pub(crate) mod cluster;
pub mod http;
pub(crate) mod overview;
