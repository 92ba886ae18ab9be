//! A drop-in replacement for the HDFS JournalNode.
//!
//! `journalnode-log` makes the decisions and persists them, and [`journal`] connects those two
//! parts. [`rpc`] and [`http`] serve Hadoop's daemons, and [`inspect`] serves operators. [`index`]
//! caches the results of reading segments. [`sync`] and [`scrub`] fetch missing and damaged
//! segments from peers, and `restart` prevents restarts from breaking the quorum. [`tools`] contains
//! the command-line tools.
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

pub mod daemon;
pub mod http;
pub mod index;
pub mod inspect;
pub mod journal;
pub mod logging;
pub mod metrics;
pub mod node;
pub mod overview;
mod report;
pub(crate) mod restart;
pub mod rpc;
pub mod scrub;
pub mod settings;
#[cfg(feature = "testing")]
pub mod simulation;
pub mod slow_disk;
pub mod sync;
pub mod tls;
pub mod tools;

/// The Hadoop release whose protocols, file formats and web pages this crate implements.
const COMPATIBLE_WITH: &str = "3.4.3";

/// Returns the version to display. Hadoop shows `3.4.3, r<git revision>`, and tools compare the
/// part before the comma. That part is therefore the compatible Hadoop release, and this program's
/// version replaces the revision.
pub(crate) fn version() -> String {
    format!("{COMPATIBLE_WITH}, r{}", env!("CARGO_PKG_VERSION"))
}
