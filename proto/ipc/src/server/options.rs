use std::{sync::Arc, time::Duration};

use super::Authorize;
use crate::sasl::Auth;

/// The limits and settings of a server. Settings that also exist in Hadoop have Hadoop's defaults.
#[derive(Clone)]
pub struct ServerOptions {
    /// The maximum size of a request, in bytes (`ipc.maximum.data.length`).
    pub max_data_length_bytes: usize,
    /// The maximum number of accepted but unfinished calls across all connections (the handler
    /// count times `ipc.server.handler.queue.size`). At the limit, the server stops reading.
    pub max_queued_calls: usize,
    /// The maximum number of calls per connection whose reply is not yet written. At the limit, the
    /// server stops reading from that connection only.
    pub max_calls_per_connection: usize,
    /// The maximum total size of accepted but unfinished requests across all connections. A larger
    /// request is counted as exactly this size.
    pub max_queued_bytes: usize,
    /// The maximum number of connections; 0 for no configured limit (`ipc.server.max.connections`).
    /// A share of the open file limit always applies as well. At the limit, a new connection
    /// replaces an unused connection, or else is accepted and closed.
    pub max_connections: usize,
    /// The maximum number of connections waiting to be accepted (`ipc.server.listen.queue.size`).
    pub listen_backlog: u32,
    /// The timeout for writing a reply, after which the connection is closed
    /// (`ipc.server.purge.interval`).
    pub purge_interval: Duration,
    /// The rules for closing idle connections.
    pub idle: IdleRules,
    /// SO_REUSEADDR on the listening socket (`ipc.server.reuseaddr`).
    pub reuse_addr: bool,
    /// Replies larger than this many bytes are logged (`ipc.server.max.response.size`).
    pub max_response_size_bytes: usize,
    /// The time that calls in flight may take to finish during a shutdown.
    pub shutdown_grace: Duration,
    /// The authentication of clients.
    pub auth: Auth,
    /// The authorization of users by protocol; `None` allows all (`hadoop.security.authorization`).
    pub authorize: Option<Arc<dyn Authorize>>,
}

/// The rules for closing idle connections. They apply only when many connections are open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IdleRules {
    /// Idle connections are closed only if at least this many connections are open
    /// (`ipc.client.idlethreshold`).
    pub threshold_connections: usize,
    /// A connection is idle if it is unused for longer than this (twice
    /// `ipc.client.connection.maxidletime`).
    pub max_idle: Duration,
    /// Time between two scans (`ipc.client.connection.idle-scan-interval.ms`).
    pub scan_interval: Duration,
    /// The maximum number of connections closed per scan (`ipc.client.kill.max`).
    pub max_closed_per_scan: usize,
}

impl Default for ServerOptions {
    fn default() -> Self {
        Self {
            max_data_length_bytes: 128 * 1024 * 1024,
            max_queued_calls: 5 * 100,
            max_calls_per_connection: 128,
            max_queued_bytes: 512 * 1024 * 1024,
            max_connections: 0,
            listen_backlog: 256,
            purge_interval: Duration::from_secs(15 * 60),
            idle: IdleRules::default(),
            reuse_addr: true,
            max_response_size_bytes: 1024 * 1024,
            shutdown_grace: Duration::from_secs(10),
            auth: Auth::Simple,
            authorize: None,
        }
    }
}

impl Default for IdleRules {
    fn default() -> Self {
        Self {
            threshold_connections: 4000,
            max_idle: Duration::from_secs(20),
            scan_interval: Duration::from_secs(10),
            max_closed_per_scan: 10,
        }
    }
}

/// The connection state that the idle scan examines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Usage {
    /// The id of the connection.
    pub(super) id: u64,
    /// Whether the client has ever sent anything.
    pub(super) has_spoken: bool,
    /// The time since the client last sent anything.
    pub(super) unused: Duration,
    /// The number of calls whose reply has not been written yet.
    pub(super) calls: usize,
}

/// Returns the idle connections to close now. Source: `Server.ConnectionManager.closeIdle`.
pub(super) fn connections_to_close(
    connections: impl ExactSizeIterator<Item = Usage>,
    rules: &IdleRules,
) -> Vec<u64> {
    let surplus = (connections.len() + 1).saturating_sub(rules.threshold_connections);
    connections
        .filter(|usage| usage.calls == 0 && usage.unused > rules.max_idle)
        .map(|usage| usage.id)
        .take(surplus.min(rules.max_closed_per_scan))
        .collect()
}

/// Returns the connection to evict when the limit is reached. Connections whose clients never sent
/// anything go first, then idle connections. Within each group, the longest unused connection is
/// chosen.
pub(super) fn connection_to_replace(
    connections: impl Iterator<Item = Usage>,
    rules: &IdleRules,
) -> Option<u64> {
    let is_unused =
        |usage: &Usage| usage.calls == 0 && (!usage.has_spoken || usage.unused > rules.max_idle);
    let unused = connections.filter(is_unused);
    unused.max_by_key(|usage| (!usage.has_spoken, usage.unused)).map(|usage| usage.id)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn idle(id: u64) -> Usage {
        Usage { id, has_spoken: true, unused: Duration::from_secs(3600), calls: 0 }
    }

    fn rules(threshold_connections: usize) -> IdleRules {
        IdleRules { threshold_connections, max_closed_per_scan: 2, ..IdleRules::default() }
    }

    #[test]
    fn below_the_threshold_no_connection_is_closed() {
        // JN-026
        let connections = [idle(1), idle(2), idle(3)];
        assert!(connections_to_close(connections.into_iter(), &rules(4)).is_empty());
    }

    #[test]
    fn closing_stops_below_the_threshold() {
        let connections = [idle(1), idle(2), idle(3)];
        assert_eq!(connections_to_close(connections.into_iter(), &rules(3)), [1]);
    }

    #[test]
    fn closing_stops_at_the_limit_per_scan() {
        let connections = [idle(1), idle(2), idle(3)];
        assert_eq!(connections_to_close(connections.into_iter(), &rules(1)), [1, 2]);
    }

    #[test]
    fn a_client_that_never_sent_anything_is_evicted_first() {
        let silent = |id, seconds| Usage {
            has_spoken: false,
            unused: Duration::from_secs(seconds),
            ..idle(id)
        };
        let fresh = Usage { unused: Duration::from_secs(20), ..idle(4) };
        let busy = Usage { calls: 1, ..idle(5) };
        let replaced = |connections: &[Usage]| {
            connection_to_replace(connections.iter().copied(), &IdleRules::default())
        };
        assert_eq!(replaced(&[idle(1), silent(2, 1), silent(3, 2), fresh]), Some(3));
        assert_eq!(replaced(&[fresh, idle(1), busy]), Some(1));
        assert_eq!(replaced(&[fresh, busy]), None);
    }

    #[test]
    fn busy_and_fresh_connections_stay() {
        let busy = Usage { calls: 1, ..idle(1) };
        let fresh = Usage { unused: Duration::from_secs(20), ..idle(2) };
        let connections = [busy, fresh, idle(3)];
        assert_eq!(connections_to_close(connections.into_iter(), &rules(1)), [3]);
    }
}
