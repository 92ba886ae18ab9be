//! The code that `journalnode` and `zkfc-rs` share, apart from RPC: Hadoop's configuration files,
//! keystores, authorization, and the output for operators and scripts, including the overview page.

pub mod cluster;
pub mod command_line;
pub mod conf;
pub mod daemon;
pub mod host;
pub mod journal_nodes;
pub mod keys;
pub mod keystore;
pub mod logging;
pub mod mutant;
pub mod overview;
pub mod plural;
pub mod poll_cache;
mod process;
pub mod prometheus;
pub mod security;
pub mod storage_directories;
pub mod supervisor;
pub mod task;
#[cfg(feature = "tls")]
pub mod tls;
pub mod tools;
