//! Continuous backup and point-in-time restore of the HDFS namespace.
//!
//! - [`archive`] defines the archive format, and writes and reads archives.
//! - [`service`] runs the archiver and takes HDFS snapshots on a schedule.
//! - [`restore`] plans the recovery of deleted files, and replaces the journal of a cluster.
//!
//! The daemon does not use this module. Arguments, output and prompts are in `tools::archive` and
//! `tools::restore`.

pub(crate) mod archive;
pub(crate) mod restore;
pub(crate) mod service;
