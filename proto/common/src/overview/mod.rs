//! The public cluster overview: the format of `/overview.json`, and the page that displays it. The
//! overview states how many more failures each nameservice can tolerate, and recommends repair
//! steps.
//!
//! Serve an [`Overview`] with [`Response::page`] and [`Response::data`]. The daemons themselves use
//! a private cluster model, and convert it to these types. This module does no I/O.

#[cfg_attr(all(clippy, not(test)), deprecated = "only for users of the public API")]
mod compat;
mod from_overview;
pub(crate) mod full_overview;
mod model;
mod reports;
mod responses;
mod to_overview;

#[cfg(test)]
mod tests;

#[allow(deprecated, reason = "the released path")]
pub use compat::SharedOverview;
pub use model::{
    Journal, JournalNode, JournalNodeState, NameNode, Nameservice, Overview, ZooKeeper,
    ZooKeeperServer,
};
pub use reports::JournalReport;
pub use responses::Response;
pub(crate) use responses::json_response;

pub use crate::cluster::{
    Archive, ArchiveReport, ControllerReport, Election, Failover, FencingTest, Hours,
    JournalNodeHours, Level, Lock, Margin, Margins, NameNodeState, OngoingFailover, Outcome, Pause,
    Phases, SilentSource, Sources, Step, Text, Verdict, without_code,
};
