//! Parses what operators type, for `restore` and `changes`.

pub mod glob;
pub mod time;
