//! Divides the file descriptor limit of this process among its servers. Each server may use only a
//! fraction for connections, so that idle clients cannot exhaust the descriptors needed for files.

use std::io;
use std::time::{Duration, Instant};

use rustix::process::{Resource, getrlimit};
use tokio::time::sleep;
use tracing::warn;

/// RPC connections may use a quarter of the descriptors. A handover needs a second descriptor for
/// each connection.
pub const RPC_PART: u64 = 4;

/// Each non-RPC port may use a sixteenth of the file descriptors for its connections.
pub(crate) const OTHER_PART: u64 = 16;

/// Returns the connection limit: the file descriptor limit divided by `parts`.
pub fn connections_in(parts: u64) -> usize {
    let limit = getrlimit(Resource::Nofile).current;
    limit.map_or(usize::MAX, |limit| usize::try_from(limit / parts).unwrap_or(usize::MAX).max(1))
}

/// An [`Episode`] ends when its fault has not occurred for this long.
const EPISODE_TIMEOUT: Duration = Duration::from_secs(60);

/// A recurring fault that is logged only once per episode.
#[derive(Debug, Default)]
pub struct Episode {
    last: Option<Instant>,
}

impl Episode {
    /// Records an occurrence of the fault. Returns whether it starts a new episode.
    pub fn begins(&mut self) -> bool {
        self.begins_at(Instant::now())
    }

    fn begins_at(&mut self, now: Instant) -> bool {
        let before = self.last.replace(now);
        before.is_none_or(|before| now.saturating_duration_since(before) >= EPISODE_TIMEOUT)
    }
}

/// The delay after a failed `accept`. The usual cause, running out of file descriptors, does not
/// clear immediately.
const PAUSE: Duration = Duration::from_millis(100);

/// Logs failures of `accept`, and backs off after each.
#[derive(Debug)]
pub struct AcceptFailures {
    server: &'static str,
    episode: Episode,
}

impl AcceptFailures {
    /// `server` names the server in log messages.
    pub fn new(server: &'static str) -> Self {
        Self { server, episode: Episode::default() }
    }

    /// Logs a failure, and waits before the next attempt.
    pub async fn pause(&mut self, error: &io::Error) {
        if self.episode.begins() {
            let server = self.server;
            let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
            warn!(
                "{server}: cannot accept a connection: {error}. This process is limited to \
                 {limit} open files and connections. If it has reached the limit, find the \
                 clients that leave connections open (ss -tnp), or raise LimitNOFILE"
            );
        }
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_persistent_fault_is_logged_once() {
        let (mut episode, start) = (Episode::default(), Instant::now());
        let mut at = |seconds| episode.begins_at(start + Duration::from_secs(seconds));
        assert_eq!(
            [0, 1, 50, 100, 160, 161].map(&mut at),
            [true, false, false, false, true, false]
        );
    }
}
