//! The decision for each request.

pub(crate) mod accept_recovery;
pub(crate) mod finalize_log_segment;
pub(crate) mod journal;
pub(crate) mod load;
pub(crate) mod manifest;
pub(crate) mod new_epoch;
pub(crate) mod prepare_recovery;
pub(crate) mod purge;
pub(crate) mod repair;
pub(crate) mod start_log_segment;
pub(crate) mod upgrade;
