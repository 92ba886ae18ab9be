//! The expected frequencies of accepted differences and of exercised properties. Without them, a
//! regression could hide behind an exception, and a property could be disabled unnoticed.

use std::collections::BTreeMap;

use super::{actions, comparison, deadlines, election, exceptions, leases, outcomes, properties};

/// The usual counts in 10,000 random seeds.
#[derive(Clone, Copy, Debug)]
pub struct Expected {
    /// The seeds that need each accepted difference.
    pub exceptions: &'static [(&'static str, u32)],
    /// The seeds that exercise each property.
    pub exercised: &'static [(&'static str, u32)],
}

/// The usual counts of the cluster simulation.
pub const EXPECTED: Expected = Expected {
    exceptions: &[
        (exceptions::PARTITIONED_HOST, 260),
        (exceptions::EXPIRED_LEASE, 420),
        (exceptions::UNENFORCED_LEASE, 13),
        (exceptions::STOPPED_PROCESS, 220),
        (exceptions::REQUESTED_FAILOVER, 150),
        (exceptions::STARTUP_RACE, 2),
        (exceptions::PAUSE, 240),
        (exceptions::SILENT_NAMENODE, 5),
        (exceptions::EVIDENCE, 5000),
        (exceptions::FLAPPING, 5000),
        (exceptions::EARLY_RETRY, 5000),
        (exceptions::HUNG_PROMOTION, 5000),
        (exceptions::UNLUCKY_TAKEOVER, 5000),
        (exceptions::AWAITED_QUORUM, 5000),
        (exceptions::INTERRUPTED, 40),
        (exceptions::LOST_BREADCRUMB, 2),
    ],
    exercised: &[
        (properties::ONE_ACTIVE, 640),
        (properties::LOCK_FIRST, 8100),
        (properties::QUORUM_FIRST, 4000),
        (properties::PAUSE_HOLDS, 1900),
        (properties::ROUTINE, 5100),
        (properties::SAFE_STOPS, 260),
        (properties::IN_ORDER, 7600),
        (properties::WATCHED, 490),
        (actions::GRACEFUL_FIRST, 1),
        (actions::SPARED, 1),
        (actions::SUPERSEDED, 1),
        (actions::ELIGIBLE, 1),
        (actions::SUCCESSOR, 1),
        (actions::BREADCRUMB_KEPT, 1),
        (actions::SILENCE_FIRST, 1),
        (actions::CALM, 1),
        (outcomes::TRUE_HISTORY, 1),
        (leases::NEEDED, 1),
        (election::LOCK_KEPT, 1),
        (election::RECLAIMS, 1),
        (election::DEMOTES, 1),
        (election::JOINS, 1),
        (actions::KILL_HELPS, 1),
        (actions::ONLY_ACTIVE, 1),
        (leases::EXPIRES, 950),
        (leases::RENEWED, 2400),
        (leases::NOT_PAUSED, 55),
        (outcomes::PLANNED, 440),
        (outcomes::PROMPT, 550),
        (outcomes::KEPT, 280),
        (outcomes::EXITS, 3200),
        (outcomes::TRUE_SUCCESS, 1400),
        (deadlines::LOST_HOST, 1300),
        (deadlines::CRASHED, 1000),
        (deadlines::UNHEALTHY, 300),
        (deadlines::HUNG, 1000),
        (deadlines::VACANT, 1200),
        (comparison::NO_LOSS, 1700),
        (comparison::NO_DEMOTION, 2300),
        (comparison::NO_DOWNTIME, 1900),
    ],
};

impl Expected {
    /// Describes each count that is worse than chance explains for this number of seeds.
    pub fn deviations(
        self,
        seeds: u64,
        exceptions: &BTreeMap<&str, u64>,
        exercised: &BTreeMap<&str, u64>,
    ) -> Vec<String> {
        let usual = |table: &[(&str, u32)], name: &str| {
            let (_, count) = table.iter().find(|(listed, _)| *listed == name)?;
            Some(f64::from(*count) * seeds as f64 / 10_000.0)
        };
        let margin = |usual: f64| 4.0 * usual.sqrt() + 2.0;
        let mut found = Vec::new();
        for (name, count) in exceptions {
            if usual(self.exceptions, name).is_none_or(|it| *count as f64 > it + margin(it)) {
                found.push(format!("too many seeds need the accepted difference \"{name}\""));
            }
        }
        for name in exercised.keys().filter(|name| usual(self.exercised, name).is_none()) {
            found.push(format!("the property \"{name}\" has no expected count"));
        }
        for (name, _) in self.exercised {
            let count = exercised.get(name).copied().unwrap_or(0);
            if usual(self.exercised, name).is_some_and(|it| count < (it / 5.0) as u64) {
                found.push(format!("too few seeds exercise the property \"{name}\""));
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_growing_exception_and_an_idle_property_are_reported() {
        let expected = Expected { exceptions: &[("a", 100)], exercised: &[("b", 100)] };
        let count = |a, b| expected.deviations(10_000, &[a].into(), &[b].into()).len();
        assert_eq!(count(("a", 120), ("b", 50)), 0);
        assert_eq!(count(("a", 150), ("b", 50)), 1);
        assert_eq!(count(("a", 120), ("b", 10)), 1);
        assert_eq!(count(("new", 1), ("renamed", 50)), 3);
    }
}
