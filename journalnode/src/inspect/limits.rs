//! The limits and timeouts of the inspection service.

use std::time::Duration;

/// The maximum number of concurrent connections. Further connections are closed immediately.
pub(super) const MAX_CONNECTIONS: usize = 32;

/// The maximum number of concurrent calls per connection.
pub(super) const MAX_STREAMS_PER_CONNECTION: u32 = 16;

/// The maximum number of concurrent streaming calls across all connections.
pub(super) const MAX_LONG_CALLS: usize = 32;

/// The maximum size of a request.
pub(super) const MAX_REQUEST_BYTES: usize = 64 << 10;

/// The maximum size of a request's headers.
pub(super) const MAX_HEADER_BYTES: u32 = 16 << 10;

/// The maximum number of responses that a streaming call queues for a slow caller.
pub(super) const MAX_QUEUED_ANSWERS: usize = 4;

/// Time limit for the first bytes of a new connection.
pub(super) const FIRST_BYTES_TIMEOUT: Duration = Duration::from_secs(10);

/// Idle time after which a caller is pinged.
pub(super) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);

/// The timeout for the reply to a ping.
pub(super) const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);

/// The timeout for sending pending responses at shutdown.
pub(super) const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// The interval at which the daemon checks that its socket still exists, or tries again to create
/// the socket.
pub(super) const SOCKET_CHECK_INTERVAL: Duration = Duration::from_secs(5);
