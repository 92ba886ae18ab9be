//! The scrub rereads finalized segments at a limited rate, and replaces corrupt segments with a
//! peer's copy.
//!
//! The scrub reads files concurrently with the journal, and never changes the journal's state
//! itself. The engine decides whether to mark a segment as damaged and whether to replace it.

mod check;
mod repair;
mod scrubber;

pub use check::Finding;
pub use journalnode_log::storage::paced_file::{Digest, SegmentRecord};
pub use scrubber::{NotChecked, ScrubEvent, ScrubOptions, ScrubTotals, Scrubber};
