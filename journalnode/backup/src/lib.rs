//! Continuous backup and point-in-time restore of the HDFS namespace.
//!
//! - `archive` defines the archive format, and writes and reads archives.
//! - `service` runs the archiver and takes HDFS snapshots on a schedule.
//! - `restore` plans the recovery of deleted files, and replaces the journal of a cluster.
//! - [`reader`] and [`input`] also serve `changes`.
//! - [`commands`] has all arguments, output and prompts. The daemon uses nothing of this crate.

mod archive;
pub mod commands;
pub mod input;
pub mod reader;
mod restore;
mod service;
#[cfg(feature = "testing")]
pub mod simulation;

#[cfg(feature = "testing")]
pub use archive::check_archive_input;

/// The name of this crate in `RUST_LOG` and in the log.
const LOG_TARGET: &str = "journalnode::backup";
