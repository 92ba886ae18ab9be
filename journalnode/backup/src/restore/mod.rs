//! The plans, records and cluster operations that the commands in `tools::restore` are built from.

pub(crate) mod deleted;
pub(crate) mod local_namenode;
pub(crate) mod pending;
pub(crate) mod shared_journal;
pub(crate) mod site;
mod upload;
