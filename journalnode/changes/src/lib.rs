//! `journalnode changes`: searches, counts and prints the operations of the edit log.
//!
//! `journalnode_backup::reader` delivers the edits, and `journalnode_log::editlog` decodes them.
//! `dump` prints its operations with [`Formatter`] too.

mod change;
mod command;
mod cursor;
mod format;
mod glob_set;
mod held;
mod operations;
mod period;
mod search;
mod selection;
mod subtrees;
mod top;

pub use change::{Change, Time};
pub use command::{ChangesArgs, run};
pub use format::{Formatter, check_operation};
