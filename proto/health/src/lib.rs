//! The health of a cluster, whether it runs Hadoop's daemons or this project's daemons.
//!
//! [`poll`] uses the clients of `hadoop_peers` to populate the [`model`], whose rules assess the
//! cluster. [`overview`] presents the result as JSON and as a page. [`stop`] tells an operator
//! whether a JournalNode or a DataNode can be stopped. No decision of a daemon depends on this crate.

pub mod checks;
pub mod model;
pub mod overview;
pub mod poll;
pub mod poll_cache;
pub mod stop;
