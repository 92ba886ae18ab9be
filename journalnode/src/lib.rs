//! A drop-in replacement for the HDFS JournalNode.
//!
//! [`engine`] makes decisions without I/O, [`storage`] persists them in the file formats of
//! Hadoop's JournalNode, and [`journal`] connects the two. [`rpc`] and [`http`] serve Hadoop's
//! daemons, and [`inspect`] serves operators. [`index`] caches the results of reading segments.
//! [`sync`] and [`scrub`] fetch missing and damaged segments from peers. [`tools`] contains the
//! command-line tools. [`quorum`] is a client for a quorum of JournalNodes, `restart` prevents
//! restarts from breaking the quorum, and `backup` backs up the namespace.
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
//!
//! # Failure handling
//!
//! A *refusal* is a rejection that the protocol defines, and maps to the exception class that
//! Hadoop's JournalNode throws in the same case. A *fault* is a failure of a disk or a peer.
//!
//! | failure | what stops | what continues |
//! |---|---|---|
//! | writing a batch | that batch | the segment, which is truncated to the end of the previous batch |
//! | syncing a batch | that segment, until the writer starts the next | the journal |
//! | any other sync, or the truncation after a failure | that journal, until a restart | the other journals |
//! | inspecting the directory for external changes | nothing: the next request inspects it again | everything |
//! | loading a journal | the request; the next one tries again | everything else |
//! | a finalized segment cannot be read to its end | nothing: a peer's copy replaces it | everything |
//! | the index | nothing: it is rebuilt | everything |
//! | a full disk | the writes that need more space, until there is space again | everything else |
//!
//! # Threads
//!
//! The daemon runs one tokio runtime with one worker per core. The number of queued calls and bytes
//! is bounded (`hadoop_ipc::server::ServerOptions`). `dfs.journalnode.handler.count` sizes the call
//! queue, as in Hadoop, but there are no handler threads that a slow recovery could exhaust. Up to
//! four additional threads, or up to eight while calls are slow, serve at most 128 connections
//! whose clients make back-to-back calls. Such a connection returns to the workers when the client
//! pauses, when a call takes longer than 100 ms, and when the server stops or hands over. At most
//! eight journals per edits directory write a batch concurrently.
//!
//! The index uses three RocksDB threads and one task, which polls the journals every half second
//! (every five seconds while they are idle). The task holds no journal lock while it reads. Events
//! pass through a bounded queue; when the queue is full, events are dropped and counted, so the
//! sender never waits. The inspection service queues at most four responses per call, after which
//! HTTP/2 flow control blocks the call.

pub(crate) mod backup;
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
#[cfg(feature = "testing")]
pub mod simulation;
pub mod slow_disk;
pub mod storage;
pub mod sync;
pub mod tls;
pub mod tools;
pub mod types;
pub(crate) mod wire;

mod progress_bar;
mod throttle;

#[cfg(feature = "testing")]
pub use backup::archive::check_archive_input;

/// The Hadoop release whose protocols, file formats and web pages this crate implements.
const COMPATIBLE_WITH: &str = "3.4.3";

/// Returns the version to display. Hadoop shows `3.4.3, r<git revision>`, and tools compare the
/// part before the comma. That part is therefore the compatible Hadoop release, and this program's
/// version replaces the revision.
pub(crate) fn version() -> String {
    format!("{COMPATIBLE_WITH}, r{}", env!("CARGO_PKG_VERSION"))
}
