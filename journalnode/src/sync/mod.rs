//! The syncer: fetches finished segments that are missing here from the other JournalNodes of
//! the shared edits directory (`JournalNodeSyncer`), and makes a node that lost its directory a
//! member again (HDFS-16690, with a majority; docs/decisions.md).
//!
//! Pure functions ([`missing`], [`agreed`]) decide; the rest asks peers,
//! fetches files and leaves every change of the journal to the engine.

mod goal;
mod membership;
mod peer;
mod rejoin;
mod syncer;

pub use crate::journal::RejoinProgress;
pub use goal::{Agreement, Goal, PeerReport, RejoinBlocked, agreed};
pub use peer::QuorumMembers;
pub(crate) use peer::{Peer, Peers, is_local, is_self};
pub use rejoin::namespace_of_node;
pub use syncer::{SyncOptions, SyncTrigger, Syncers, missing};

pub use crate::compat::sync::{Member, NotYet, Testimony};
