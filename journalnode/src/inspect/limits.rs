//! The limits and timeouts of the inspection service.

use std::time::Duration;

/// The maximum number of concurrent connections. Further connections are closed immediately.
pub(super) const MAX_CONNECTIONS: usize = 32;

/// The maximum number of concurrent calls per connection.
pub(super) const MAX_STREAMS_PER_CONNECTION: u32 = 16;

/// The maximum number of concurrent streaming calls (watch, tail, scrub) across all connections.
pub(super) const MAX_LONG_CALLS: usize = 32;

/// The maximum size of a request.
pub(super) const MAX_REQUEST_BYTES: usize = 64 << 10;

/// The maximum size of a request's headers.
pub(super) const MAX_HEADER_BYTES: u32 = 16 << 10;

/// The maximum size of a response. It is large enough for any operation and its metadata.
pub(super) const MAX_ANSWER_BYTES: usize = i32::MAX as usize;

/// The maximum number of responses that a streaming call queues for a slow caller.
pub(super) const MAX_QUEUED_ANSWERS: usize = 4;

/// Time limit for the first bytes of a new connection.
pub(super) const FIRST_BYTES_TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit for the TLS handshake.
pub(super) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Idle time after which a caller is pinged.
pub(super) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);

/// The timeout for the reply to a ping.
pub(super) const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// The timeout for sending pending responses at shutdown.
pub(super) const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// The range of update intervals that a client may request when it watches the status.
pub(super) const WATCH_INTERVAL_MS: std::ops::RangeInclusive<u32> = 100..=60_000;

/// The update interval that applies if a watch request does not specify one.
pub(super) const DEFAULT_WATCH_INTERVAL_MS: u32 = 1000;
