//! Clients of JournalNodes of either kind, for the daemon and for its commands.
//!
//! [`quorum`] has the calls that write a journal, and [`fetch`] downloads segments.
//! [`quorums`] finds the journals in the site files.

pub mod command;
pub mod fetch;
pub mod quorum;
pub mod quorums;
