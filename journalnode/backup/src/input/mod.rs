//! Parses what operators type, for `restore` and `changes`.

pub mod time;
