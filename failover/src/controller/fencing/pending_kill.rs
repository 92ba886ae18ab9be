//! Decides when SSH may kill a NameNode that the graceful step did not reach.
//!
//! When a partition heals, the SSH login and the NameNode respond at the same time. The NameNode
//! must then get the chance to step down that it would have had without the partition.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::time::Duration;

use crate::controller::peer::PortState;

/// A kill command that is ready to be sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingKill {
    /// The state of the NameNode's port when SSH responded.
    pub(super) port: PortState,
    /// The timeout of the graceful step.
    pub(super) timeout: Duration,
}

impl PendingKill {
    /// Whether the command may be sent. `failed_after` is the time at which a repeated graceful
    /// step last failed. It counts from the response of SSH, or from the start of that step if the
    /// step began earlier.
    ///
    /// The passing of time alone never allows the kill, because a slow step may be about to
    /// succeed. An early failure does not allow it either, because the NameNode may be starting or
    /// busy.
    pub(super) fn is_allowed(self, failed_after: Option<Duration>) -> bool {
        self.port != PortState::Open || failed_after >= Some(self.timeout)
    }
}

#[cfg(test)]
mod tests {
    use PortState::{Open, Refused, Silent};

    use super::*;

    #[test]
    fn a_reachable_namenode_is_killed_only_after_failing_for_a_whole_timeout() {
        for (port, failed_after, is_allowed) in [
            (Refused, None, true),
            (Silent, None, true),
            (Open, None, false),
            (Open, Some(4), false),
            (Open, Some(5), true),
        ] {
            let kill = PendingKill { port, timeout: Duration::from_secs(5) };
            assert_eq!(
                kill.is_allowed(failed_after.map(Duration::from_secs)),
                is_allowed,
                "{kill:?}"
            );
        }
    }
}
