//! The syncer (`JournalNodeSyncer`) fetches missing finalized segments from the other JournalNodes
//! of the shared edits directory. It also lets a node that has lost its directory rejoin the
//! quorum. The rejoin corresponds to HDFS-16690, but requires a majority of the nodes; see
//! docs/design/journal.md.
//!
//! Pure functions ([`missing`], [`agreed`]) make the decisions. The remaining code polls peers and
//! fetches files, and leaves every change of the journal to the engine.

mod goal;
mod membership;
mod peer;
mod rejoin;
mod syncer;

pub use crate::journal::RejoinProgress;
pub use goal::{Agreement, Goal, PeerReport, RejoinBlocked, agreed};
pub(crate) use peer::QuorumMembers;
pub(crate) use peer::{Peer, Peers, is_self};
pub(crate) use rejoin::RejoinMode;
pub use rejoin::namespace_of_node;
pub use syncer::{SyncOptions, Syncers, missing};
