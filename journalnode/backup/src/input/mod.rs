//! Parses what operators type, for `restore` and `changes`.

pub(crate) mod duration;
pub mod glob;
pub mod time;
