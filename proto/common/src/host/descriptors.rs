//! The descriptors that this process may have open. Each server gets a part of them for its
//! connections, so that clients that leave theirs open do not use up those of files.

use std::io;
use std::time::{Duration, Instant};

use rustix::process::{Resource, getrlimit};
use tokio::time::sleep;
use tracing::warn;

/// The part of the descriptors for connections of RPC. A hand-over takes a second one for each.
pub const RPC_PART: u64 = 4;

/// The part for connections to each other port.
pub const OTHER_PART: u64 = 16;

/// Returns the number of connections that fit into the descriptors, divided by `parts`.
pub fn connections_in(parts: u64) -> usize {
    let limit = getrlimit(Resource::Nofile).current;
    limit.map_or(usize::MAX, |limit| usize::try_from(limit / parts).unwrap_or(usize::MAX).max(1))
}

/// The time without a fault after which it is over.
const OVER_AFTER: Duration = Duration::from_secs(60);

/// A recurring fault, to be logged once until it is over.
#[derive(Debug, Default)]
pub struct Episode {
    last: Option<Instant>,
}

impl Episode {
    /// Notes the fault. Returns whether it is the first time since it was over.
    pub fn begins(&mut self) -> bool {
        self.begins_at(Instant::now())
    }

    fn begins_at(&mut self, now: Instant) -> bool {
        let before = self.last.replace(now);
        before.is_none_or(|before| now.saturating_duration_since(before) >= OVER_AFTER)
    }
}

/// The pause after a failed accept: the usual reason, no free descriptor, lasts for a while.
const PAUSE: Duration = Duration::from_millis(100);

/// The connections that a server could not accept.
#[derive(Debug)]
pub struct AcceptFailures {
    server: &'static str,
    episode: Episode,
}

impl AcceptFailures {
    /// Names the server for its log line.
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
    fn a_lasting_trouble_is_logged_once() {
        let (mut episode, start) = (Episode::default(), Instant::now());
        let mut at = |seconds| episode.begins_at(start + Duration::from_secs(seconds));
        assert_eq!(
            [0, 1, 50, 100, 160, 161].map(&mut at),
            [true, false, false, false, true, false]
        );
    }
}
