//! The limits for one caller of the inspection service.

use std::time::Duration;

use crate::editlog::MAX_OP_BYTES;

/// Most simultaneous connections; further ones are closed at once.
pub(super) const MAX_CONNECTIONS: usize = 32;

/// Most simultaneous calls of one connection.
pub(super) const MAX_STREAMS_PER_CONNECTION: u32 = 16;

/// Most simultaneous calls with an endless answer, over all connections: watch, tail, scrub.
pub(super) const MAX_LONG_CALLS: usize = 32;

/// Longest request.
pub(super) const MAX_REQUEST_BYTES: usize = 64 << 10;

/// Longest header of a request.
pub(super) const MAX_HEADER_BYTES: u32 = 16 << 10;

/// Longest answer: has room for any operation and its metadata.
pub(super) const MAX_ANSWER_BYTES: usize = MAX_OP_BYTES + (8 << 20);

/// Most answers of a long call that are queued for a slow caller.
pub(super) const MAX_QUEUED_ANSWERS: usize = 4;

/// Time limit for the first bytes of a new connection.
pub(super) const FIRST_BYTES: Duration = Duration::from_secs(10);

/// Time limit for the TLS handshake.
pub(super) const HANDSHAKE: Duration = Duration::from_secs(10);

/// Idle time after which a caller is pinged.
pub(super) const KEEP_ALIVE: Duration = Duration::from_secs(30);

/// Time limit for the answer to a ping.
pub(super) const KEEP_ALIVE_ANSWER: Duration = Duration::from_secs(20);

/// Time limit for sending pending answers at shutdown.
pub(super) const DRAIN: Duration = Duration::from_millis(500);

/// The range of intervals that a watcher may choose.
pub(super) const WATCH_INTERVAL_MS: std::ops::RangeInclusive<u32> = 100..=60_000;

/// The interval if the watcher does not choose one.
pub(super) const DEFAULT_WATCH_INTERVAL_MS: u32 = 1000;
