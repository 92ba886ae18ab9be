//! Reduces a failing schedule to the faults and conditions that the failure needs.

use test_support::fault::Fault;
use test_support::fencing::Fencing;
use test_support::schedule::Schedule;

use super::checks::Verdict;
use crate::Violation;

/// Returns a schedule that violates the same property with the same order of tasks, and from which
/// no single fault or condition can be removed.
pub fn shrink(
    judge: fn(&Schedule, u64) -> Verdict,
    mut schedule: Schedule,
    order: u64,
    mut violation: Violation,
) -> (Schedule, Violation) {
    loop {
        let smaller = simplifications(&schedule).into_iter().find_map(|simpler| {
            let found = judge(&simpler, order).violation?;
            (found.property == violation.property).then_some((simpler, found))
        });
        match smaller {
            Some(smaller) => (schedule, violation) = smaller,
            None => return (schedule, violation),
        }
    }
}

fn simplifications(schedule: &Schedule) -> Vec<Schedule> {
    let without = |index| {
        let mut simpler = schedule.clone();
        simpler.faults.remove(index);
        simpler
    };
    let mut all: Vec<_> = (0..schedule.faults.len()).rev().map(without).collect();
    all.extend([
        Schedule { demotion_seconds: 0, ..schedule.clone() },
        Schedule { transition_seconds: 0, ..schedule.clone() },
        Schedule { has_third_namenode: false, ..schedule.clone() },
        Schedule { has_short_sessions: false, ..schedule.clone() },
        Schedule { has_controllers: false, ..schedule.clone() },
        Schedule { tails_in_progress: false, ..schedule.clone() },
        Schedule { has_service_port: false, ..schedule.clone() },
        Schedule { is_hadoop_2: false, ..schedule.clone() },
        Schedule { clients: None, ..schedule.clone() },
        Schedule { is_busy: false, clients: None, ..schedule.clone() },
        Schedule { fencing: Fencing::Ssh, ..schedule.clone() },
    ]);
    all.retain(|simpler| {
        let possible = Fault::all(simpler.roles());
        simpler != schedule && simpler.faults.iter().all(|timed| possible.contains(&timed.0))
    });
    all
}
