//! A drop-in replacement for the HDFS JournalNode.
//!
//! [`engine`] makes decisions without I/O; [`storage`] persists them in the file formats of Java's
//! JournalNode; [`journal`] connects the two. [`rpc`] and [`http`] serve Hadoop, [`inspect`] serves
//! operators; [`index`] remembers what was read; [`sync`] and [`scrub`] mend segments from peers;
//! [`tools`] are the command-line tools. [`quorum`] is a client of several nodes; `restart` keeps restarts
//! from breaking the quorum; `archive` keeps a copy of the namespace elsewhere.
//!
//! # Invariants
//!
//! | | invariant | held by |
//! |---|---|---|
//! | 1 | the promised epoch never decreases, not even by an upgrade or a rollback | `State::commit`, `engine::requests::upgrade` |
//! | 2 | the writer epoch is never above the promise, and durable before the segment exists | `State::commit`, `engine::requests::start_log_segment` |
//! | 3 | the next transaction is the last one plus one | `engine::requests::journal`, `State::commit` |
//! | 4 | nothing is acknowledged, cached or listed before it is durable | the order in `Journal::perform` |
//! | 5 | the content of a finalized segment ends where its name says, and is synced before the rename | `storage::journal_storage` |
//! | 6 | the Paxos record is the commit point of a recovery: before it nothing has changed, after it a crash is rolled forward | `engine::requests::accept_recovery` and `prepare_recovery` |
//! | 7 | after a failed sync a file is never trusted again: it is cut back to what was synced, or the journal goes out of service | `storage::segment_writer`, `State::segment_failed` |
//! | 8 | every rename is followed by a sync of its directory | `storage` |
//! | 9 | data that an earlier process may have left in the page cache alone is written again before it is reported | `storage::rewrite_unsynced` |
//!
//! The asserts in `State::commit` hold in release builds too. A panic takes the journal out of
//! service, not the process.
//!
//! # Damage
//!
//! A refusal is the protocol's answer, and maps to the exception class that Java throws there. A
//! fault is a failed disk or peer.
//!
//! | failed | what stops | what continues |
//! |---|---|---|
//! | writing a batch | that batch | the segment, cut back to the last synced batch |
//! | syncing a batch | that segment, until the writer starts the next | the journal |
//! | any other sync, or cutting back | that journal, until a restart | the other journals |
//! | reading a journal's directory | the request; the next one tries again | everything else |
//! | a finalized segment is damaged | serving that segment, until a peer's copy has replaced it | everything else |
//! | the index | nothing: it is rebuilt | everything |
//! | too little free space | new segments | open segments; it resumes by itself |
//!
//! # Threads
//!
//! One tokio runtime with a worker per core. The number of calls and bytes that wait is bounded
//! (`hadoop_ipc::server::ServerOptions`). `dfs.journalnode.handler.count` sizes the queue of calls,
//! as in Java, but no handler threads exist that a slow recovery could use up. Eight further threads
//! serve up to 128 connections whose clients make one call after the other. The workers take such a
//! connection back when the client pauses, when a call takes longer than 100 ms, and when the server
//! stops or hands over. At most eight journals of an edits directory write a batch at a
//! time.
//!
//! The index has one task, which checks the journals every half second (idle ones every five),
//! and three threads of RocksDB's. No lock of a journal is held while it reads. Events go through a
//! bounded queue that drops, and counts, rather than waits. The inspection service queues at most
//! four responses per call; then HTTP/2's flow control holds the call.

pub(crate) mod archive;
mod compat;
pub mod daemon;
pub mod editlog;
pub mod engine;
pub mod fetch;
pub mod http;
pub mod index;
pub mod inspect;
pub mod journal;
pub mod logging;
pub mod metrics;
pub mod node;
pub mod overview;
pub mod quorum;
pub(crate) mod restart;
pub mod rpc;
pub mod scrub;
pub mod settings;
pub mod slow_disk;
pub mod storage;
pub mod sync;
pub mod tls;
pub mod tools;
pub mod types;
pub(crate) mod wire;

mod throttle;

#[cfg(feature = "testing")]
#[doc(hidden)]
pub use archive::check_archive_input;

/// The Hadoop release whose protocols, files and pages these are.
const COMPATIBLE_WITH: &str = "3.4.3";

/// Returns the version to show. Java shows `3.4.3, r<git revision>`, and tools compare the part
/// before the comma: so that is the release this is compatible with, and the version of this
/// program takes the place of the revision.
pub(crate) fn version() -> String {
    format!("{COMPATIBLE_WITH}, r{}", env!("CARGO_PKG_VERSION"))
}
