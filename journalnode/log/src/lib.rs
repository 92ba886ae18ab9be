//! The journal itself. This crate has no network code.
//!
//! [`engine`] makes the decisions without I/O, [`storage`] persists them in the file formats of
//! Hadoop's JournalNode, and [`editlog`] parses the edits. `Journal::perform` in the daemon
//! connects the engine to the storage.
//!
//! # Invariants
//!
//! | | invariant | held by |
//! |---|---|---|
//! | 1 | the promised epoch never decreases, not even in an upgrade or a rollback | `State::commit`, `engine::requests::upgrade` |
//! | 2 | the writer epoch is never higher than the promised epoch, and is durable before the segment exists | `State::commit`, `engine::requests::start_log_segment` |
//! | 3 | the next transaction is the last one plus one | `engine::requests::journal`, `State::commit` |
//! | 4 | nothing is acknowledged, cached or listed before it is durable on this node or, for a lagging node, on a quorum | the order in `Journal::perform` |
//! | 5 | the content of a finalized segment ends where its name says, and is synced before the rename | `storage::journal_storage` |
//! | 6 | the Paxos record is the commit point of a recovery: before it nothing has changed, after it a crash is rolled forward | `engine::requests::accept_recovery` and `prepare_recovery` |
//! | 7 | after a failed sync a file is never trusted again: it is truncated to what was synced, or the journal goes out of service | `storage::segment_writer`, `State::segment_failed` |
//! | 8 | every rename, except within `edits.sync/`, is followed by a sync of its directory | `storage` |
//! | 9 | data that an earlier process may have left only in the page cache is rewritten before it is reported, or synced if it cannot be rewritten | `storage::rewrite_unsynced` |
//!
//! The assertions in `State::commit` are also enabled in release builds. A panic takes the journal
//! out of service, but does not terminate the process.

pub mod editlog;
pub mod engine;
pub mod storage;
pub mod throttle;
pub mod types;
pub mod wire;
