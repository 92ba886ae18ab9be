//! Continuous backup and point-in-time restore of the HDFS namespace.

pub(crate) mod archive;
pub(crate) mod restore;
