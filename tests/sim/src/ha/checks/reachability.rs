//! Derives from the schedule alone which servers a NameNode's host could reach.

use std::ops::Range;
use std::time::Duration;

use test_support::fault::{Fault, Role};
use test_support::schedule::Schedule;

use crate::ha::kernel::is_between;
use crate::ha::topology::{ZOOKEEPER_PORT, namenode_host, quorum_host};
use crate::hosts::{NODES, RPC_PORT};

/// The faults that were in effect at any time during a period.
pub(super) struct Period(Vec<Fault>);

impl Period {
    pub(super) fn new(schedule: &Schedule, span: Range<Duration>) -> Self {
        let faults = schedule
            .faults
            .iter()
            .filter(|timed| timed.1.start <= span.end && span.start < timed.1.end);
        Self(faults.map(|timed| timed.0).collect())
    }

    /// Returns the period of this many seconds that ends at `end`.
    pub(super) fn before(schedule: &Schedule, end: Duration, seconds: u64) -> Self {
        Self::new(schedule, end.saturating_sub(Duration::from_secs(seconds))..end)
    }

    pub(super) fn has(&self, fault: Fault) -> bool {
        self.0.contains(&fault)
    }

    pub(super) fn any(&self, matches: impl Fn(Fault) -> bool) -> bool {
        self.0.iter().copied().any(matches)
    }

    fn is_cut(&self, role: Role, server: (std::net::IpAddr, u16)) -> bool {
        self.any(|fault| match fault {
            Fault::Partitioned(cut, peers, _) => {
                is_between(namenode_host(cut), peers, namenode_host(role), server.into())
            }
            _ => false,
        })
    }

    pub(super) fn separates(&self, one: Role, other: Role) -> bool {
        one != other
            && (self.is_cut(one, (namenode_host(other), 0))
                || self.is_cut(other, (namenode_host(one), 0)))
    }

    pub(super) fn lacks_zookeeper(&self, role: Role) -> bool {
        let up = || (0..NODES).filter(|index| !self.has(Fault::ZooKeeperServerDown(*index)));
        self.any(|fault| matches!(fault, Fault::ZooKeeperDown(_)))
            || up().count() <= NODES / 2
            || up().all(|index| self.is_cut(role, (quorum_host(index), ZOOKEEPER_PORT)))
    }

    pub(super) fn lacks_journal_quorum(&self, role: Role) -> bool {
        let is_down = |index| {
            self.any(|fault| match fault {
                Fault::JournalNodeDown(down, _) | Fault::JournalNodeFrozen(down) => down == index,
                other => matches!(other, Fault::JournalNodesDown(_)),
            })
        };
        (0..NODES)
            .filter(|index| is_down(*index) || self.is_cut(role, (quorum_host(*index), RPC_PORT)))
            .count()
            > NODES / 2
    }
}
