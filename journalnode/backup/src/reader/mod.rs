//! Reads a range of the edit log for `changes` and `tail`, from a majority of JournalNodes, from an
//! archive or from local files.
//!
//! The reader delivers the transactions in order and at most once. It reports each part of the
//! range that it cannot deliver, and fails if the history that it has read was replaced.

mod bookmark;
mod events;
mod files;
mod gap;
mod passes;
mod source;
mod start;

pub use self::bookmark::{Bookmark, Diverged};
pub use self::events::{Edits, Event, Events, in_background};
pub use self::gap::Gap;
pub use self::passes::{Range, read};
pub use self::source::Source;
