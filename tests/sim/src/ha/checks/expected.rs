//! The expected frequencies of accepted differences and of exercised properties. Without them, a
//! regression could hide behind an exception, and a property could be disabled unnoticed.

use std::collections::BTreeMap;

use super::{comparison, deadlines, exceptions, leases, outcomes, properties};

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
        (exceptions::PARTITIONED_HOST, 1),
        (exceptions::EXPIRED_LEASE, 1),
        (exceptions::UNENFORCED_LEASE, 1),
        (exceptions::STOPPED_PROCESS, 1),
        (exceptions::REQUESTED_FAILOVER, 1),
        (exceptions::STARTUP_RACE, 1),
        (exceptions::PAUSE, 1),
        (exceptions::SILENT_NAMENODE, 1),
        (exceptions::STALLED_PROMOTION, 1),
        (exceptions::INTERRUPTED, 1),
        (exceptions::LOST_BREADCRUMB, 1),
    ],
    exercised: &[
        (properties::ONE_ACTIVE, 1),
        (properties::LOCK_FIRST, 1),
        (properties::QUORUM_FIRST, 1),
        (properties::PAUSE_HOLDS, 1),
        (properties::ROUTINE, 1),
        (properties::SAFE_STOPS, 1),
        (properties::IN_ORDER, 1),
        (properties::WATCHED, 1),
        (leases::EXPIRES, 1),
        (leases::RENEWED, 1),
        (leases::NOT_PAUSED, 1),
        (outcomes::PLANNED, 1),
        (outcomes::PROMPT, 1),
        (outcomes::KEPT, 1),
        (outcomes::EXITS, 1),
        (outcomes::TRUE_SUCCESS, 1),
        (deadlines::LOST_HOST, 1),
        (deadlines::CRASHED, 1),
        (deadlines::UNHEALTHY, 1),
        (deadlines::HUNG, 1),
        (deadlines::VACANT, 1),
        (comparison::NO_LOSS, 1),
        (comparison::NO_DEMOTION, 1),
        (comparison::NO_DOWNTIME, 1),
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
