//! Recognizes an outage that only a coincidence of three or more independent faults produces.
//!
//! Such an outage is a documented limit, and no reason for another condition in a daemon. A lost
//! edit, two serving NameNodes and all other violations never qualify.

use test_support::fault::{Fault, JournalEvent};
use test_support::schedule::{Schedule, TimedFault};

use super::checks::{COINCIDENCE, Verdict};
use crate::Violation;

/// The number of task orders under which each fault and each pair of faults must pass, so that a
/// race between two faults is not mistaken for a coincidence of three.
const ORDERS: u64 = 8;

/// A demotion that takes longer than this misses the graceful step, and is a fault of its own.
const MAX_DEMOTION_SECONDS: u64 = 5;

/// Replaces the verdict's violation with an accepted difference, if the violation is only an outage
/// and the schedule passes with any one or two of its faults. Returns the replaced violation.
pub fn accept_coincidence(
    judge: fn(&Schedule, u64) -> Verdict,
    schedule: &Schedule,
    order: u64,
    verdict: &mut Verdict,
) -> Option<Violation> {
    let passes = |part: &Schedule| {
        (0..ORDERS).all(|round| judge(part, order ^ (round << 48)).violation.is_none())
    };
    if !verdict.is_only_outage || !small_parts(schedule).iter().all(passes) {
        return None;
    }
    verdict.exceptions.insert(COINCIDENCE);
    verdict.violation.take()
}

/// Returns each version of a schedule that has one or two of its independent faults.
fn small_parts(schedule: &Schedule) -> Vec<Schedule> {
    let causes = causes(&schedule.faults);
    let mut distinct: Vec<_> = causes.iter().flatten().copied().collect();
    distinct.sort_unstable();
    distinct.dedup();
    let slow_demotion = (schedule.demotion_seconds > MAX_DEMOTION_SECONDS).then_some(causes.len());
    distinct.extend(slow_demotion);
    let keeping = |kept: [usize; 2]| {
        let faults = schedule.faults.iter().zip(&causes);
        let faults = faults.filter(|(_, cause)| cause.is_none_or(|it| kept.contains(&it)));
        let faults = faults.map(|(timed, _)| timed.clone()).collect();
        let is_slow = slow_demotion.is_none_or(|it| kept.contains(&it));
        let demotion_seconds = if is_slow { schedule.demotion_seconds } else { 0 };
        Schedule { faults, demotion_seconds, ..schedule.clone() }
    };
    let pairs = distinct
        .iter()
        .enumerate()
        .flat_map(|(index, one)| distinct[index..].iter().map(move |other| [*one, *other]));
    let parts: Vec<_> = pairs.map(keeping).collect();
    if parts.is_empty() { vec![schedule.clone()] } else { parts }
}

/// Gives each fault a number, which faults with a common cause share. The cluster's normal work and
/// the way in which it is deployed have no number.
fn causes(faults: &[TimedFault]) -> Vec<Option<usize>> {
    let is_work = |fault| match fault {
        Fault::Journal(event) => matches!(event, JournalEvent::Write | JournalEvent::Roll),
        _ => matches!(fault, Fault::Containerized(_) | Fault::Observer(_)),
    };
    let mut causes: Vec<_> =
        faults.iter().enumerate().map(|(index, it)| (!is_work(it.0)).then_some(index)).collect();
    for (index, one) in faults.iter().enumerate() {
        for earlier in (0..index).filter(|earlier| have_common_cause(one, &faults[*earlier])) {
            let (merged, kept) = (causes[index], causes[earlier]);
            causes.iter_mut().filter(|it| **it == merged).for_each(|it| *it = kept);
        }
    }
    causes
}

/// Whether two faults overlap, and are the same fault or partitions of the same host.
fn have_common_cause(one: &TimedFault, other: &TimedFault) -> bool {
    let is_same_link = matches!((one.0, other.0), (Fault::Partitioned(a, ..), Fault::Partitioned(b, ..)) if a == b);
    let is_same_node =
        partitioned_node(one.0).is_some_and(|it| partitioned_node(other.0) == Some(it));
    (is_same_link || is_same_node || one.0 == other.0)
        && one.1.start < other.1.end
        && other.1.start < one.1.end
}

/// Returns the JournalNode that a fault partitions from other hosts.
fn partitioned_node(fault: Fault) -> Option<usize> {
    use JournalEvent::{IsolatedWithActive, NameNodesUnreachable, PeersUnreachable, WriterHidden};
    match fault {
        Fault::Journal(
            PeersUnreachable(node)
            | NameNodesUnreachable(node)
            | WriterHidden(node, _)
            | IsolatedWithActive(node),
        ) => Some(node),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: &str = "GcPause(Active) 0..9; PowerLoss(Standby) 1..9; ZooKeeperDataLost 2..9";

    /// Reports an outage if a schedule has this many entries.
    fn outage_with<const FAULTS: usize>(schedule: &Schedule, _: u64) -> Verdict {
        let violation = (schedule.faults.len() >= FAULTS).then(|| Violation::new("outage", ""));
        Verdict { is_only_outage: violation.is_some(), violation, ..Verdict::default() }
    }

    fn is_accepted(judge: fn(&Schedule, u64) -> Verdict, schedule: &str) -> bool {
        let schedule = schedule.parse().unwrap();
        let mut verdict = judge(&schedule, 0);
        assert!(verdict.violation.is_some());
        accept_coincidence(judge, &schedule, 0, &mut verdict);
        verdict.violation.is_none()
    }

    #[test]
    fn only_an_outage_that_needs_three_faults_is_accepted() {
        assert!(is_accepted(outage_with::<3>, THREE));
        assert!(!is_accepted(outage_with::<2>, THREE));
        assert!(!is_accepted(outage_with::<0>, "idle"));
        let other_violation = |schedule: &Schedule, order| Verdict {
            is_only_outage: false,
            ..outage_with::<3>(schedule, order)
        };
        assert!(!is_accepted(other_violation, THREE));
    }

    #[test]
    fn writes_and_further_partitions_of_a_host_are_no_independent_faults() {
        let two = "Partitioned(Active, ZooKeeper, Dropped) 0..9; GcPause(Active) 0..9";
        for (third, is_independent) in [
            ("Journal(Write) 1..2", false),
            ("Containerized(Active) 0..20", false),
            ("GcPause(Active) 5..20", false),
            ("Partitioned(Active, JournalNodes, Dropped) 8..20", false),
            ("Partitioned(Active, JournalNodes, Dropped) 10..20", true),
            ("Partitioned(Standby, JournalNodes, Dropped) 8..20", true),
        ] {
            let schedule = format!("{two}; {third}");
            assert_eq!(is_accepted(outage_with::<3>, &schedule), is_independent, "{third}");
        }
        for node in [0, 1] {
            let schedule = format!(
                "GcPause(Active) 0..9; Journal(PeersUnreachable(0)) 0..9; \
                 Journal(NameNodesUnreachable({node})) 1..9"
            );
            assert_eq!(is_accepted(outage_with::<3>, &schedule), node == 1);
        }
    }
}
