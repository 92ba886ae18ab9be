//! The archive is an object store that holds fsimages and edits, and lags the cluster by seconds. A
//! NameNode directory can be rebuilt from the archive for any restore point.
//!
//! [`Archiver`] reads fsimages and edits in the same way as a standby NameNode. It works with
//! Hadoop's daemons as well as with `journalnode`, and does not modify their data. [`Restorer`]
//! needs only the archive, which has this layout:
//!
//! ```text
//! CID-….1711363522/                 a namespace, named CLUSTER_ID.NAMESPACE_ID
//!   timeline-1/                     a history; a restore, upgrade or rollback starts a new one
//!     images/00000000000000000100-<md5>.zst     a checkpoint
//!     images/00000000000000000100-<md5>.json    its VERSION; written last, marks it complete
//!     edits/00000000000000000101-00000000000000000200.zst     a finalized segment
//!     open/00000000000000000201-00000000000000000213.zst      a part of the in-progress segment
//! ```
//!
//! The name of an object is derived from its transaction IDs and, for an fsimage, its MD5.
//! Concurrent archivers therefore write the same content under the same name. Only a repair
//! overwrites an object with different content, to replace a damaged segment.

mod archiver;
mod catalog;
mod cloud;
mod cluster;
mod edits;
#[cfg(feature = "testing")]
mod fuzzing;
mod generation;
mod hdfs_path;
mod namespace;
mod reservation;
mod restorer;
mod retention;
mod snapshots;
mod store;
#[cfg(test)]
mod tests;
mod time_search;
mod timeline;

pub(crate) use archiver::{
    Archiver, ArchiverOptions, JournalSource, OpenSegment, Position, Progress, SegmentCopy, Wanted,
};
pub(crate) use catalog::Piece;
pub(crate) use cluster::{Cluster, ClusterNameNode, download_credentials};
pub(crate) use edits::{DamagedEdits, OpStream};
#[cfg(feature = "testing")]
pub use fuzzing::check_archive_input;
pub(crate) use generation::{Generation, is_epoch_of_restore};
pub(crate) use hdfs_path::{MAX_NAME_BYTES, common_ancestor, is_within, lineage};
pub(crate) use namespace::{Namespace, Owner};
pub(crate) use restorer::{
    CURRENT, Edit, EditReader, Effect, Found, Hold, Inode, Loss, NameDirectory, PathIndex, PathMap,
    RestorePlan, RestoreRequest, RestoredTree, Restorer, RollingUpgrade, Target, UNFINISHED,
    UndoRequest, UndoneDeletion, ensure_free,
};
pub(crate) use snapshots::{Releases, SnapshotFailures, SnapshotPolicy};
pub(crate) use store::{Store, is_damage};
pub(crate) use timeline::Timeline;
