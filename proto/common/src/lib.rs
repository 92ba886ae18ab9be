//! The code that `journalnode` and `zkfc-rs` share, apart from RPC: Hadoop's configuration files,
//! keystores, authorization, and the output for operators and scripts, including the overview page.

mod cluster;
pub mod command_line;
pub mod conf;
mod daemon;
pub mod host;
#[doc(hidden)]
pub mod internal;
pub mod journal_nodes;
mod keys;
pub mod keystore;
pub mod logging;
pub mod mutant;
pub mod overview;
mod plural;
mod poll_cache;
mod process;
pub mod prometheus;
pub mod security;
mod storage_directories;
pub mod supervisor;
mod task;
#[cfg(feature = "tls")]
pub mod tls;
pub mod tools;
