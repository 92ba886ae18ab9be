//! The checks of a host that `journalnode check` and `zkfc-rs doctor` share.

pub mod finding;
pub mod listening;
pub mod names;
pub mod site_files;
