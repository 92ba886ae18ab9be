//! Decides whether a schedule has shown a bug in the restart logic.

use std::collections::BTreeSet;
use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Packets, Peers, Role, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use super::cluster::{MAX_IDLE, run};
use super::comparison;
use super::outcomes;
use crate::Violation;
use crate::ha::checks::COINCIDENCE;
use crate::ha::rates::HarmRates;
use crate::ha::record::{Event, Record, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::{Daemons, Expected, Impact, RunPlan, Verdict};
use crate::hosts::NODES;

/// The time for which a call from the writer counts as evidence that the writer reaches a node.
const EVIDENCE_TTL: Duration = Duration::from_millis(1200);

/// The longest time for which a packet is on its way.
const MAX_LATENCY: Duration = Duration::from_millis(200);

/// The longest time for which a node delays its response to a read that tests the writer.
const READ_DELAY: Duration = Duration::from_millis(600);

/// The longest time that the last poll of `ok-to-stop` takes.
const POLL_DURATION: Duration = Duration::from_millis(2500);

const DELAYED_RECONNECTION: &str = "a read changes when TCP recovers from a partition";
const RESET_CONNECTION: &str = "a firewall resets a connection that a read has opened";
const FAULT_DURING_ROLL: &str = "a fault begins during a requested roll";
const EARLIER_ROLL: &str = "the reference aborts too after a successful roll";
const STALE_TAILER_CONNECTION: &str = "a promotion reuses connections from before a restart";
const UNINFORMED_NODE: &str = "a node that has not heard of the new writer serves its cache";
const REVERTED_EDIT: &str = "a reverted disk leaves an edit on a minority";
const FORGOTTEN_EPOCH: &str = "a reverted disk lets a writer get a lower epoch";
const SILENT_WITNESS: &str = "the only node that remembers the failover does not respond";

const NO_ABORT: &str = "restarts alone never abort a NameNode";
const NO_HARM: &str = "no NameNode aborts that Hadoop's JournalNodes keep";
const TRUE_YES: &str = "ok-to-stop never says yes wrongly";

/// The usual counts of the restart simulation.
pub const EXPECTED: Expected = Expected {
    exceptions: &[
        (DELAYED_RECONNECTION, 2),
        (RESET_CONNECTION, 1),
        (FAULT_DURING_ROLL, 2),
        (EARLIER_ROLL, 1),
        (STALE_TAILER_CONNECTION, 10),
        (UNINFORMED_NODE, 35),
        (REVERTED_EDIT, 250),
        (FORGOTTEN_EPOCH, 1),
        (SILENT_WITNESS, 1),
        (COINCIDENCE, 10),
    ],
    exercised: &[
        (NO_ABORT, 640),
        (NO_HARM, 6000),
        (TRUE_YES, 1250),
        (outcomes::WAITS, 260),
        (outcomes::GETS_ROLL, 800),
        (outcomes::EXITS, 1500),
        (outcomes::NO_WRITER, 70),
        (outcomes::REJOINS, 1100),
        (outcomes::TRUE_NO, 200),
        (outcomes::NEEDED_ROLL, 1800),
        (outcomes::SAFE_ROLL, 4000),
        (outcomes::RESUMES, 270),
        (outcomes::STAYING, 1250),
    ],
};

/// Runs a schedule with the shipped settings and with the reference, and checks all properties.
pub fn judge(schedule: &Schedule, order: u64) -> Verdict {
    let record = run(&RunPlan::new(schedule, Daemons::Shipped, order));
    let mut exceptions = BTreeSet::new();
    for (_, event) in &record.events {
        exceptions.extend(match event {
            Event::AppliedFromUninformedNode => Some(UNINFORMED_NODE),
            Event::RevertedAcknowledgedEdit => Some(REVERTED_EDIT),
            Event::RefusedLowerEpoch => Some(FORGOTTEN_EPOCH),
            _ => None,
        });
    }
    let mut find_harm = |rolls: &[TimedFault]| {
        harmful_abort(schedule, &record, &mut exceptions, |count, counted| {
            comparison::compare(schedule, rolls, order, count, counted)
        })
    };
    let mut harm = find_harm(&[]);
    let rolls = successful_rolls(schedule, &record);
    if harm.is_some() && !rolls.is_empty() && find_harm(&rolls).is_none() {
        exceptions.insert(EARLIER_ROLL);
        harm = None;
    }
    let stale_reads = split_brains(schedule, &record).into_iter().find_map(|at| {
        if has_resumed_without_witness(schedule, &record, at) {
            exceptions.insert(SILENT_WITNESS);
            return None;
        }
        Some(Violation::new("two NameNodes never serve", format!("both serve at {at:?}")))
    });
    let violation =
        record.violations.first().cloned().or_else(|| wrong_yes(schedule, &record)).or(stale_reads);
    let simulated = SAMPLE_INTERVAL * record.usable_nodes.len() as u32;
    let impact = Impact::of(&record);
    let exercised = exercised(schedule, &record);
    let mut verdict =
        Verdict { violation, exceptions, exercised, simulated, impact, is_only_outage: false };
    outcomes::check(schedule, &record, &mut verdict);
    // The aborts come last, so that an accepted abort hides no other violation.
    if verdict.violation.is_none() {
        verdict.is_only_outage = harm.as_ref().is_some_and(|it| it.property == NO_HARM);
        verdict.violation = harm;
    }
    verdict
}

/// Checks every abort of a run. `compare` finds out how often both kinds of JournalNodes lose a
/// number of NameNodes, if the given function counts the losses.
fn harmful_abort(
    schedule: &Schedule,
    record: &Record,
    exceptions: &mut BTreeSet<&'static str>,
    compare: impl Fn(usize, &dyn Fn(&Record) -> usize) -> HarmRates,
) -> Option<Violation> {
    let all = comparison::aborts(record);
    let first = all.first()?;
    if has_only_routine(schedule) && !has_restart_during_failover(record, *first) {
        return Some(Violation::new(NO_ABORT, format!("a NameNode aborted at {first:?}")));
    }
    let mut rates = compare(all.len(), &|record| comparison::aborts(record).len());
    if rates.is_comparable() {
        return None;
    }
    exceptions.extend(all.iter().filter_map(|at| excuse(schedule, record, *at)));
    let unexcused = |record: &Record| {
        let mut aborts = comparison::aborts(record);
        aborts.retain(|at| excuse(schedule, record, *at).is_none());
        aborts
    };
    let rest = unexcused(record);
    if rest.is_empty() {
        return None;
    } else if rest.len() < all.len() {
        rates = compare(rest.len(), &|record| unexcused(record).len());
    }
    let detail = format!("NameNodes aborted at {rest:?}; {rates:?}");
    (!rates.is_comparable()).then(|| Violation::new(NO_HARM, detail))
}

/// Returns the requested rolls after which a busy writer could use every node. A roll of an idle
/// writer does not count, because it opens connections.
fn successful_rolls(schedule: &Schedule, record: &Record) -> Vec<TimedFault> {
    let is_whole_after = |at: &Duration| {
        let period = *at + EVIDENCE_TTL..*at + EVIDENCE_TTL * 2;
        let samples = outcomes::samples_in(&record.writable_nodes, period.clone());
        record.last(Event::Rolled, period.start) >= Some(*at)
            && comparison::aborts(record).iter().all(|aborted_at| *aborted_at > period.end)
            && samples.iter().map(|nodes| *nodes == [true; NODES]).min() == Some(true)
    };
    let follows_restart = |at: &Duration| {
        schedule.faults.iter().any(|TimedFault(fault, span)| {
            matches!(fault, Fault::JournalNodeDown(..))
                && (span.end..span.end + MAX_IDLE).contains(at)
        })
    };
    record
        .times(|event| matches!(event, Event::Rolling { requester: Some(_) }))
        .filter(|at| schedule.is_busy && follows_restart(at) && is_whole_after(at))
        .map(|at| TimedFault(Fault::Journal(JournalEvent::Roll), at..at + EVIDENCE_TTL))
        .collect()
}

/// Returns the accepted difference that explains one abort.
fn excuse(schedule: &Schedule, record: &Record, at: Duration) -> Option<&'static str> {
    let is_first_writer =
        record.times(|event| matches!(event, Event::Lost(Role::Active, _))).next() == Some(at);
    if record.events.contains(&(at, Event::AbortedOnStaleConnection)) {
        Some(STALE_TAILER_CONNECTION)
    } else if record.events.contains(&(at, Event::AbortedOnRevertedEdit)) {
        Some(REVERTED_EDIT)
    } else if has_fault_during_roll(schedule, record, at) {
        Some(FAULT_DURING_ROLL)
    } else if is_first_writer && has_read_near_partition(schedule, record, at) {
        Some(DELAYED_RECONNECTION)
    } else if is_first_writer && has_reset_after_read(schedule, record, at) {
        Some(RESET_CONNECTION)
    } else {
        None
    }
}

fn exercised(schedule: &Schedule, record: &Record) -> BTreeSet<&'static str> {
    let properties = record.events.iter().filter_map(|(_, event)| match event {
        Event::StopAllowed { .. } => Some(TRUE_YES),
        Event::Rolling { requester: Some(_) } | Event::Reading => Some(NO_HARM),
        _ => None,
    });
    properties.chain(has_only_routine(schedule).then_some(NO_ABORT)).collect()
}

fn has_only_routine(schedule: &Schedule) -> bool {
    !schedule.is_mixed && schedule.faults.iter().all(is_routine)
}

/// Whether a restart has met a failover, up to `until`. Controllers can demote an overloaded
/// NameNode, and no node waits for the successor. The node has then exited between the demotion and
/// the next promotion, or so shortly before that the successor still has a connection to it.
fn has_restart_during_failover(record: &Record, until: Duration) -> bool {
    let mut is_demoted = false;
    record.events.iter().take_while(|(at, _)| *at <= until).any(|(_, event)| {
        match event {
            Event::Demoted(_) => is_demoted = true,
            Event::Promoted(_) => is_demoted = false,
            _ => {}
        }
        is_demoted && matches!(event, Event::JournalNodeExited(_) | Event::AbortedOnStaleConnection)
    })
}

/// Whether the promise that nodes can be restarted in any order covers a fault.
fn is_routine(TimedFault(fault, span): &TimedFault) -> bool {
    use JournalEvent::{Backoff, OkToStop, Roll, Write};
    match fault {
        Fault::SafeMode(_) | Fault::Journal(Write | Roll | Backoff | OkToStop(_)) => true,
        Fault::JournalNodeDown(_, Shutdown::Stop) | Fault::GcPause(_) | Fault::NameNodeBusy(_) => {
            span.end - span.start <= Duration::from_secs(3)
        }
        _ => false,
    }
}

/// Whether the NameNode aborted in a requested roll, and another node failed or became unreachable
/// between the decision to request that roll and its first calls. No check can foresee such a
/// fault.
fn has_fault_during_roll(schedule: &Schedule, record: &Record, aborted_at: Duration) -> bool {
    use Fault::{Journal, JournalNodeDown, JournalNodeFrozen};
    use JournalEvent::{DiskReverted, DiskStalled};
    let last_roll_event = record.events.iter().rfind(|(at, event)| {
        *at <= aborted_at && matches!(event, Event::Rolling { .. } | Event::Rolled)
            || *at < aborted_at && matches!(event, Event::Lost(..))
    });
    let Some((begun, Event::Rolling { requester: Some(requester) })) = last_roll_event else {
        return false;
    };
    let roll = begun.saturating_sub(EVIDENCE_TTL)..=aborted_at.min(*begun + EVIDENCE_TTL);
    schedule.faults.iter().any(|TimedFault(fault, span)| match fault {
        JournalNodeFrozen(node)
        | JournalNodeDown(node, Shutdown::Crash)
        | Journal(DiskStalled(node)) => node != requester && roll.contains(&span.start),
        Journal(DiskReverted(node)) => node != requester && roll.contains(&span.end),
        _ => {
            roll.contains(&span.start)
                && (0..NODES).any(|node| node != *requester && separates_first_writer(*fault, node))
        }
    })
}

/// Whether the NameNode aborted after a partition had healed, while it still waited for TCP to
/// retransmit on a connection that a read had opened or used when the partition began.
fn has_read_near_partition(schedule: &Schedule, record: &Record, aborted_at: Duration) -> bool {
    let has_stop = schedule
        .faults
        .iter()
        .any(|timed| matches!(timed.0, Fault::JournalNodeDown(_, Shutdown::Stop)));
    let is_awaited =
        |node| record.events.contains(&(aborted_at, Event::AbortedBeforeRetransmission(node)));
    schedule.faults.iter().any(|TimedFault(fault, span)| {
        // Only a clean restart may cause a read on connections that are already open.
        let end = if has_stop { span.end.min(span.start + MAX_IDLE) } else { span.start };
        let open = span.start.saturating_sub(MAX_IDLE)..=end;
        span.end < aborted_at
            && (0..NODES).any(|node| separates_first_writer(*fault, node) && is_awaited(node))
            && record.times(|event| event == Event::Reading).any(|at| open.contains(&at))
    })
}

/// Whether a firewall has reset the writer's connection to a node while a read was waiting for the
/// response, and the writer has been unable to use that node from then until its abort.
fn has_reset_after_read(schedule: &Schedule, record: &Record, aborted_at: Duration) -> bool {
    schedule.faults.iter().any(|TimedFault(fault, span)| {
        let pending = span.start.saturating_sub(READ_DELAY)..=span.start;
        let is_lost = |node: usize| {
            let usable_in = |period| outcomes::samples_in(&record.usable_nodes, period).iter();
            usable_in(span.start.saturating_sub(SAMPLE_INTERVAL)..span.start).all(|it| it[node])
                && usable_in(span.start + READ_DELAY..aborted_at).all(|it| !it[node])
        };
        matches!(fault, Fault::Partitioned(_, _, Packets::Rejected))
            && span.end.max(span.start + READ_DELAY + SAMPLE_INTERVAL) < aborted_at
            && record.times(|event| event == Event::Reading).any(|at| pending.contains(&at))
            && (0..NODES).any(|node| separates_first_writer(*fault, node) && is_lost(node))
    })
}

/// Whether a fault partitions the first active NameNode from a JournalNode.
fn separates_first_writer(fault: Fault, node: usize) -> bool {
    match fault {
        Fault::Partitioned(Role::Active, peers, _) => {
            [Peers::JournalNodes, Peers::QuorumHost(node)].contains(&peers)
        }
        Fault::Journal(JournalEvent::IsolatedWithActive(companion)) => companion != node,
        _ => false,
    }
}

/// Returns the start of each period in which the controllers let two NameNodes serve.
fn split_brains(schedule: &Schedule, record: &Record) -> Vec<Duration> {
    let is_split = |sample: &Sample| {
        schedule.has_controllers
            && sample.services.iter().filter(|service| service.serves_reads()).count() > 1
    };
    let periods = record.samples.chunk_by(|one, next| is_split(one) == is_split(next));
    periods.filter(|period| is_split(&period[0])).map(|period| period[0].at).collect()
}

/// Whether self-fencing has just resumed the first NameNode after a reverted disk had forgotten the
/// failover, while a fault kept its controller from getting the response of another node.
fn has_resumed_without_witness(schedule: &Schedule, record: &Record, at: Duration) -> bool {
    let resumed_at = record.last(Event::Continued(Role::Active), at);
    let Some(resumed_at) = resumed_at.filter(|resumed_at| at <= *resumed_at + SAMPLE_INTERVAL)
    else {
        return false;
    };
    let is_reverted = |node: usize| {
        schedule.faults.iter().any(|it| it.0 == Fault::Journal(JournalEvent::DiskReverted(node)))
    };
    let hides_node = |TimedFault(fault, span): &TimedFault| {
        let is_hidden = match *fault {
            Fault::SlowNetwork(Role::Active) => true,
            Fault::JournalNodeDown(node, _)
            | Fault::JournalNodeFrozen(node)
            | Fault::Partitioned(Role::Active, Peers::QuorumHost(node), _) => !is_reverted(node),
            _ => false,
        };
        is_hidden && span.contains(&resumed_at)
    };
    record.last(Event::RevertedPromise, resumed_at).is_some()
        && schedule.faults.iter().any(hides_node)
}

/// Finds a yes from `ok-to-stop` although another node was unusable throughout its last poll, or
/// was already partitioned from the writer when the command began. In safe mode, the command says
/// that it has not checked the connections.
fn wrong_yes(schedule: &Schedule, record: &Record) -> Option<Violation> {
    let sample = |at: Duration| (at.as_millis() / SAMPLE_INTERVAL.as_millis()) as usize;
    let is_role_change =
        |event| matches!(event, Event::Lost(..) | Event::Demoted(_) | Event::Promoted(_));
    record.events.iter().find_map(|(at, event)| {
        let Event::StopAllowed { node, took } = *event else { return None };
        let begun = at.saturating_sub(took.min(POLL_DURATION));
        let samples = record.usable_nodes.get(sample(begun)..=sample(*at) + 1)?;
        let has_first_writer = record.times(is_role_change).all(|changed| changed > *at)
            && record.samples[..=sample(*at) + 1]
                .iter()
                .all(|it| it.services[Role::Active as usize] != Service::Down);
        let is_in_safe_mode = schedule.faults.iter().any(|TimedFault(fault, span)| {
            *fault == Fault::SafeMode(Role::Active) && span.start <= *at && begun < span.end
        });
        let is_partitioned = |other| {
            schedule.faults.iter().any(|TimedFault(fault, span)| {
                separates_first_writer(*fault, other)
                    && (span.start + EVIDENCE_TTL < begun || span.start + MAX_LATENCY + took < *at)
                    && *at < span.end
            })
        };
        let other = (0..3).filter(|other| *other != node).find(|other| {
            samples.iter().all(|usable| !usable[*other])
                || has_first_writer && !is_in_safe_mode && is_partitioned(*other)
        })?;
        let detail = format!("yes for node {node} at {at:?}, although node {other} was unusable");
        Some(Violation::new(TRUE_YES, detail))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ha::record::Loss;

    const STALE: (u64, Event) = (5, Event::AbortedOnStaleConnection);
    const FIRST: (u64, Event) = (5, Event::Lost(Role::Standby, Loss::NoQuorum));
    const SECOND: (u64, Event) = (9, Event::Lost(Role::Active, Loss::NoQuorum));
    const CRASH: &str = "JournalNodeDown(0, Crash) 1..2";

    fn record_of(events: &[(u64, Event)]) -> Record {
        let mut record = Record::default();
        record.events.extend(events.iter().map(|(at, event)| (Duration::from_secs(*at), *event)));
        record
    }

    fn passes(schedule: &str, shipped: &[(u64, Event)], reference: &[(u64, Event)]) -> bool {
        let schedule = schedule.parse().unwrap();
        harmful_abort(&schedule, &record_of(shipped), &mut BTreeSet::new(), |count, counted| {
            HarmRates::measure(0, |_| true, |_| counted(&record_of(reference)) >= count)
        })
        .is_none()
    }

    #[test]
    fn nothing_excuses_an_abort_in_a_routine_schedule() {
        assert!(passes(CRASH, &[STALE, FIRST], &[]));
        assert!(!passes("JournalNodeDown(0, Stop) 1..2", &[STALE, FIRST], &[FIRST]));
    }

    #[test]
    fn the_reference_gets_only_a_successful_roll_of_a_busy_writer_after_a_restart() {
        let count = |faults: &str, is_busy, events: &[(u64, Event)], is_whole| {
            let mut record = record_of(events);
            record.writable_nodes = vec![[true, true, is_whole]; 100];
            successful_rolls(&Schedule { is_busy, ..faults.parse().unwrap() }, &record).len()
        };
        let roll = [(3, Event::Rolling { requester: Some(0) }), (3, Event::Rolled)];
        assert_eq!(count(CRASH, true, &roll, true), 1);
        assert_eq!(count("JournalNodeFrozen(0) 1..2", true, &roll, true), 0);
        assert_eq!(count(CRASH, false, &roll, true), 0);
        assert_eq!(count(CRASH, true, &roll[..1], true), 0);
        assert_eq!(count(CRASH, true, &[roll[0], roll[1], FIRST], true), 0);
        assert_eq!(count(CRASH, true, &roll, false), 0);
    }

    #[test]
    fn each_abort_needs_its_own_excuse() {
        assert!(!passes(CRASH, &[STALE, FIRST, SECOND], &[]));
        assert!(!passes(CRASH, &[FIRST, SECOND], &[FIRST]));
        assert!(!passes(CRASH, &[STALE, FIRST, SECOND], &[STALE, FIRST]));
        assert!(passes(CRASH, &[STALE, FIRST, SECOND], &[FIRST]));
    }
}
