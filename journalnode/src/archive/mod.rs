//! A second copy of the namespace, in an object store: images and edits, seconds old. A NameNode's
//! directory of any moment can be made from it.
//!
//! [`Archiver`] reads as a standby does, from Java's daemons as well as ours, and changes nothing
//! there. [`Restorer`] needs the archive alone. What is stored:
//!
//! ```text
//! CID-….1711363522/                 a namespace, by the ids of its cluster and its own
//!   timeline-1/                     a history; a restore, an upgrade or a rollback begins the next
//!     images/00000000000000000100-<md5>.zst     a checkpoint
//!     images/00000000000000000100-<md5>.json    its VERSION; written last, so that it is whole
//!     edits/00000000000000000101-00000000000000000200.zst     a finished segment
//!     open/00000000000000000201-00000000000000000213.zst      a part of the one being written
//! ```
//!
//! An object is named by what it holds, so a second archiver writes the same ones, and nothing is
//! ever overwritten with something else.

mod archiver;
mod catalog;
mod cloud;
mod cluster;
mod edits;
#[cfg(feature = "testing")]
mod fuzzing;
mod namespace;
mod operation;
mod reservation;
mod restorer;
mod retention;
mod snapshots;
mod store;
#[cfg(test)]
mod tests;
mod timeline;

pub(crate) use archiver::{Archiver, ArchiverOptions, Progress};
pub(crate) use cluster::{Cluster, ClusterNameNode};
#[cfg(feature = "testing")]
pub use fuzzing::check_archive_input;
pub(crate) use namespace::Namespace;
pub(crate) use operation::{Change, is_within};
pub(crate) use restorer::{
    CURRENT, Disappearance, Hold, Loss, NameDirectory, PathQuery, RestorePlan, RestoreRequest,
    Restorer, RollingUpgrade, SearchEvent, SearchResult, Target, UNFINISHED, ensure_free,
};
pub(crate) use snapshots::SnapshotPolicy;
pub(crate) use store::Store;
