//! Reads a range of the edit log for `changes`, from a majority of JournalNodes, from an
//! archive or from local files.
//!
//! The reader delivers the transactions in order and at most once. It reports each part of the
//! range that it cannot deliver, and fails if the history that it has read was replaced.
//!
//! Timestamps need not increase, because each NameNode has its own clock. A time range therefore
//! never shortens the reading of JournalNodes or files, and the caller filters the operations.

mod archive_range;
mod bookmark;
mod events;
mod files;
mod gap;
mod node_copies;
mod passes;
mod read_ahead;
mod source;
mod span_reader;

pub use self::bookmark::{Bookmark, Diverged};
pub use self::events::{Edits, Event, Events, in_background};
pub use self::gap::Gap;
pub use self::passes::{Range, read};
pub use self::source::Source;
