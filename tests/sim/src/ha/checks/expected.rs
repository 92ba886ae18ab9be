//! The expected frequencies of accepted differences and of exercised properties. Without them, a
//! regression could hide behind an exception, and a property could be disabled unnoticed.

use std::collections::BTreeMap;

use super::{
    COINCIDENCE, acknowledgements, actions, comparison, deadlines, election, exceptions, leases,
    lock, outcomes, properties, scripts, stalls, suspensions,
};

/// If fewer seeds than this usually exercise a property, chance explains that no seed does.
const MIN_USUAL_COUNT: f64 = 5.0;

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
        (exceptions::PARTITIONED_HOST, 570),
        (exceptions::EXPIRED_LEASE, 800),
        (exceptions::BLOCKED_CLIENTS, 450),
        (exceptions::SLOW_CHECKS, 63),
        (exceptions::UNENFORCED_LEASE, 61),
        (exceptions::REQUESTED_FAILOVER, 140),
        (exceptions::STARTUP_RACE, 2),
        (exceptions::ELECTION_RACE, 2),
        (exceptions::PAUSE, 240),
        (exceptions::SILENT_NAMENODE, 19),
        (exceptions::LOST_RELEASE, 2),
        (exceptions::EARLY_RETRY, 2),
        (exceptions::HUNG_PROMOTION, 6),
        (exceptions::LONG_HANG, 2),
        (exceptions::UNLUCKY_TAKEOVER, 6),
        (exceptions::AWAITED_QUORUM, 3),
        (exceptions::INTERRUPTED, 130),
        (exceptions::LOST_BREADCRUMB, 2),
        (exceptions::STALLED_DISK, 275),
        (exceptions::UNSAFE_TIMEOUT, 40),
        (COINCIDENCE, 15),
    ],
    exercised: &[
        (acknowledgements::SAFE_TIMEOUT, 1600),
        (acknowledgements::NO_LOST_EDIT, 150),
        (stalls::REPLACED, 170),
        (stalls::JUSTIFIED, 200),
        (suspensions::KILLED, 350),
        (suspensions::REPLACED, 520),
        (suspensions::RESUMED, 300),
        (suspensions::NO_TRANSITION, 720),
        (suspensions::EXCUSED, 1000),
        (properties::ONE_ACTIVE, 770),
        (properties::LOCK_FIRST, 8200),
        (properties::QUORUM_FIRST, 4500),
        (properties::PAUSE_HOLDS, 1900),
        (properties::ROUTINE, 4900),
        (properties::SAFE_STOPS, 190),
        (properties::IN_ORDER, 8200),
        (properties::WATCHED, 300),
        (actions::GRACEFUL_FIRST, 620),
        (scripts::NOT_EARLY, 52),
        (scripts::LEASE_LAST, 92),
        (scripts::AWAITED, 320),
        (actions::REFUSAL_HOLDS, 460),
        (actions::SPARED, 100),
        (actions::SUPERSEDED, 1400),
        (actions::ELIGIBLE, 8200),
        (actions::SUCCESSOR, 580),
        (actions::BREADCRUMB_KEPT, 280),
        (actions::LEASE_FIRST, 1500),
        (actions::CALM, 10000),
        (outcomes::TRUE_HISTORY, 10000),
        (actions::UP_TO_DATE, 52),
        (outcomes::HANDED_OVER, 400),
        (lock::ACTIVE_FIRST, 160),
        (lock::READY_FIRST, 140),
        (lock::RELEASED, 930),
        (leases::NEEDED, 190),
        (election::LOCK_KEPT, 1800),
        (election::RECLAIMS, 560),
        (election::DEMOTES, 170),
        (election::JOINS, 5400),
        (actions::KILL_HELPS, 1000),
        (actions::ONLY_ACTIVE, 2700),
        (leases::EXPIRES, 1800),
        (leases::RENEWED, 2900),
        (leases::NOT_PAUSED, 93),
        (outcomes::PLANNED, 340),
        (outcomes::PROMPT, 260),
        (outcomes::KEPT, 260),
        (outcomes::EXITS, 3100),
        (outcomes::TRUE_SUCCESS, 1200),
        (deadlines::LOST_HOST, 1300),
        (deadlines::CRASHED, 830),
        (deadlines::UNHEALTHY, 380),
        (deadlines::HUNG, 1200),
        (deadlines::VACANT, 1300),
        (comparison::NO_LOSS, 2200),
        (comparison::NO_WAIT, 590),
        (comparison::NO_DEMOTION, 2700),
        (comparison::NO_DOWNTIME, 1500),
    ],
};

/// The usual counts of the cluster simulation without self-fencing.
pub const EXPECTED_WITHOUT_LEASE: Expected = Expected {
    exceptions: &[
        (exceptions::INTERRUPTED, 10),
        (exceptions::LOST_BREADCRUMB, 10),
        (exceptions::PARTITIONED_HOST, 10),
        (exceptions::PAUSE, 160),
        (exceptions::REQUESTED_FAILOVER, 80),
        (exceptions::SILENT_NAMENODE, 5),
        (exceptions::SLOW_CHECKS, 65),
        (exceptions::STARTUP_RACE, 2),
        (exceptions::ELECTION_RACE, 2),
        (exceptions::LOST_RELEASE, 2),
        (exceptions::EARLY_RETRY, 2),
        (exceptions::HUNG_PROMOTION, 6),
        (exceptions::LONG_HANG, 2),
        (exceptions::UNLUCKY_TAKEOVER, 6),
        (exceptions::AWAITED_QUORUM, 3),
        (exceptions::STALLED_DISK, 275),
        (COINCIDENCE, 15),
    ],
    exercised: &[
        (acknowledgements::NO_LOST_EDIT, 150),
        (acknowledgements::SAFE_TIMEOUT, 1600),
        (stalls::JUSTIFIED, 200),
        (stalls::REPLACED, 170),
        (actions::BREADCRUMB_KEPT, 280),
        (actions::CALM, 10000),
        (actions::ELIGIBLE, 8100),
        (actions::GRACEFUL_FIRST, 670),
        (actions::KILL_HELPS, 1200),
        (actions::REFUSAL_HOLDS, 480),
        (actions::SPARED, 100),
        (actions::SUCCESSOR, 620),
        (comparison::NO_DEMOTION, 3100),
        (comparison::NO_DOWNTIME, 1500),
        (comparison::NO_LOSS, 1600),
        (comparison::NO_WAIT, 5),
        (deadlines::CRASHED, 1400),
        (deadlines::HUNG, 780),
        (deadlines::LOST_HOST, 110),
        (deadlines::UNHEALTHY, 400),
        (deadlines::VACANT, 1600),
        (election::DEMOTES, 540),
        (election::JOINS, 5800),
        (election::LOCK_KEPT, 1500),
        (election::RECLAIMS, 600),
        (leases::NEEDED, 120),
        (leases::NOT_PAUSED, 90),
        (leases::RENEWED, 2600),
        (lock::ACTIVE_FIRST, 160),
        (lock::READY_FIRST, 140),
        (lock::RELEASED, 920),
        (outcomes::EXITS, 3000),
        (outcomes::HANDED_OVER, 340),
        (outcomes::KEPT, 240),
        (outcomes::PLANNED, 340),
        (outcomes::PROMPT, 240),
        (outcomes::TRUE_HISTORY, 10000),
        (outcomes::TRUE_SUCCESS, 1200),
        (properties::IN_ORDER, 8100),
        (properties::LOCK_FIRST, 8000),
        (properties::ONE_ACTIVE, 25),
        (properties::PAUSE_HOLDS, 1800),
        (properties::QUORUM_FIRST, 4700),
        (properties::ROUTINE, 4500),
        (properties::SAFE_STOPS, 140),
        (scripts::AWAITED, 340),
        (scripts::NOT_EARLY, 30),
    ],
};

impl Expected {
    /// Describes each accepted difference that more seeds need than chance explains.
    pub fn excesses(self, seeds: u64, exceptions: &BTreeMap<&str, u64>) -> Vec<String> {
        let usual = |table: &[(&str, u32)], name: &str| usual_count(table, name, seeds);
        let margin = |usual: f64| 4.0 * usual.sqrt() + 2.0;
        let mut found = Vec::new();
        for (name, count) in exceptions {
            if usual(self.exceptions, name).is_none_or(|it| *count as f64 > it + margin(it)) {
                found.push(format!("too many seeds need the accepted difference \"{name}\""));
            }
        }
        found
    }

    /// Describes each property that is not listed, or that too few seeds exercise.
    pub fn idle_properties(self, seeds: u64, exercised: &BTreeMap<&str, u64>) -> Vec<String> {
        let usual = |table: &[(&str, u32)], name: &str| usual_count(table, name, seeds);
        let mut found = Vec::new();
        for name in exercised.keys().filter(|name| usual(self.exercised, name).is_none()) {
            found.push(format!("the property \"{name}\" has no expected count"));
        }
        for (name, _) in self.exercised {
            let count = exercised.get(name).copied().unwrap_or(0);
            let is_too_low = |usual: f64| usual >= MIN_USUAL_COUNT && (count as f64) < usual / 5.0;
            if usual(self.exercised, name).is_some_and(is_too_low) {
                found.push(format!("too few seeds exercise the property \"{name}\""));
            }
        }
        found
    }
}

fn usual_count(table: &[(&str, u32)], name: &str, seeds: u64) -> Option<f64> {
    let (_, count) = table.iter().find(|(listed, _)| *listed == name)?;
    Some(f64::from(*count) * seeds as f64 / 10_000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seeds_of_the_release_gate_notice_every_idle_property() {
        let idle = EXPECTED.idle_properties(2000, &[].into());
        assert_eq!(idle.len(), EXPECTED.exercised.len());
    }

    #[test]
    fn a_growing_exception_and_an_idle_property_are_reported() {
        let expected = Expected { exceptions: &[("a", 100)], exercised: &[("b", 100)] };
        let count = |a, b| {
            expected.excesses(10_000, &[a].into()).len()
                + expected.idle_properties(10_000, &[b].into()).len()
        };
        assert_eq!(count(("a", 120), ("b", 50)), 0);
        assert_eq!(count(("a", 150), ("b", 50)), 1);
        assert_eq!(count(("a", 120), ("b", 10)), 1);
        assert_eq!(count(("new", 1), ("renamed", 50)), 3);
    }
}
