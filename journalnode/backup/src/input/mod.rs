//! Parses what operators type, for `restore` and `changes`.

pub(crate) mod duration;
pub mod glob;
mod mount_table;
pub mod nameservice;
pub mod time;
