//! The differences from Hadoop's ZKFC that are accepted on purpose. Each has a row in
//! `docs/simulation.md`, and is only as wide as its reason.

use std::collections::BTreeSet;
use std::time::Duration;

use test_support::fault::{Fault, Role, Shutdown};
use test_support::schedule::Schedule;

use super::reachability::Period;
use crate::ha::record::{Event, Loss, Record, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::session_timeout;

/// The names of the exceptions that a run needed.
pub(super) type Exceptions = BTreeSet<&'static str>;

const PARTITIONED_HOST: &str = "a partitioned host is replaced";
const EXPIRED_LEASE: &str = "a NameNode without a lease serves no reads";
const UNENFORCED_LEASE: &str = "nothing can enforce the lease";
const STOPPED_PROCESS: &str = "a stopped process counts as hung";
const REQUESTED_FAILOVER: &str = "a requested failover takes place";
const STARTUP_RACE: &str = "sshfence races with a starting NameNode";
const PAUSE: &str = "a pause prevents failovers";

/// Returns the exception that allows a superseded NameNode to serve reads.
pub(super) fn for_stale_reads(
    schedule: &Schedule,
    role: Role,
    at: Duration,
) -> Option<&'static str> {
    let is_controller_frozen = Period::before(schedule, at, 1).has(Fault::ControllerFrozen(role))
        && Period::new(schedule, Duration::ZERO..at).lacks_zookeeper(role);
    let is_resumed_by_operator =
        Period::new(schedule, Duration::ZERO..at).has(Fault::NameNodeFrozen(role));
    (is_controller_frozen || is_resumed_by_operator).then_some(UNENFORCED_LEASE)
}

/// Returns the exception that allows a NameNode to lose its process or the active role.
pub(super) fn for_event(
    schedule: &Schedule,
    record: &Record,
    at: Duration,
    event: Event,
) -> Option<&'static str> {
    let (Event::Lost(role, _) | Event::Demoting(role)) = event else { return None };
    if matches!(event, Event::Demoting(_)) && is_requested(schedule, record, role, at) {
        return Some(REQUESTED_FAILOVER);
    }
    if event == Event::Lost(role, Loss::KilledAtStartup) {
        return Some(STARTUP_RACE);
    }
    let is_stopped = |seconds_ago: u64| {
        at.checked_sub(Duration::from_secs(seconds_ago)).is_some_and(|time| {
            schedule.faults_at(time).any(|fault| fault == Fault::NameNodeFrozen(role))
        })
    };
    // The process was stopped for seven seconds, until at most ten seconds ago.
    let was_stopped = (0..=10).any(|ended| (ended..ended + 7).all(is_stopped));
    if was_stopped {
        return Some(STOPPED_PROCESS);
    }
    (event != Event::Lost(role, Loss::NoQuorum) && looked_powered_off(schedule, record, role, at))
        .then_some(PARTITIONED_HOST)
}

/// Whether an operator has asked a NameNode to step down, with a command or with SIGTERM.
fn is_requested(schedule: &Schedule, record: &Record, role: Role, at: Duration) -> bool {
    let count =
        |wanted| record.times(move |event| event == wanted).filter(|time| *time <= at).count();
    let stops = [
        Fault::ControllerDown(role, Shutdown::Stop),
        Fault::HostShutdown(role),
        Fault::HadoopController(role),
    ];
    count(Event::FailoverRequested) > count(Event::FailoverReturned)
        || Period::before(schedule, at, 4).any(|fault| stops.contains(&fault))
}

/// Whether another controller relied on the NameNode's lease because it could not reach the host,
/// although that controller had not just been partitioned itself.
fn looked_powered_off(schedule: &Schedule, record: &Record, role: Role, until: Duration) -> bool {
    record.events.iter().filter(|(at, _)| *at <= until).any(|(at, event)| {
        let Event::EpochRaised(holder) = *event else { return false };
        Period::before(schedule, *at, 1).separates(role, holder)
            && !was_partitioned(schedule, holder, *at)
    })
}

/// Whether a host lacked ZooKeeper for two thirds of a session timeout, until less than one session
/// timeout ago. A shorter gap is no more than a move to another server.
fn was_partitioned(schedule: &Schedule, role: Role, at: Duration) -> bool {
    let timeout = (session_timeout(schedule).as_millis() / SAMPLE_INTERVAL.as_millis()) as u32;
    let lacks_zookeeper = |samples_ago: u32| {
        at.checked_sub(SAMPLE_INTERVAL * samples_ago)
            .is_some_and(|time| Period::before(schedule, time, 0).lacks_zookeeper(role))
    };
    (0..timeout).any(|ended| (ended..=ended + timeout * 2 / 3 + 1).all(lacks_zookeeper))
}

/// Returns the exception that allows HDFS to be unavailable at the time of a sample.
pub(super) fn for_downtime(
    schedule: &Schedule,
    record: &Record,
    sample: &Sample,
) -> Option<&'static str> {
    let count =
        |wanted| record.times(move |event| event == wanted).filter(|at| *at <= sample.at).count();
    if count(Event::PauseRequested) > count(Event::Resumed) {
        return Some(PAUSE);
    }
    if sample.services.contains(&Service::Changing) {
        // The transition to active is part of the failover that an exception has allowed.
        let cause = record.events.iter().rfind(|(at, event)| {
            *at <= sample.at
                && matches!(
                    event,
                    Event::Lost(..) | Event::Demoting(_) | Event::Suspended(_) | Event::Promoted(_)
                )
        });
        if let Some(exception) =
            cause.and_then(|(at, event)| for_event(schedule, record, *at, *event))
        {
            return Some(exception);
        }
    }
    let period = Period::before(schedule, sample.at, 2);
    let lacks_lease = |role: Role| {
        sample.services[role as usize] == Service::Frozen
            && period.lacks_journal_quorum(role)
            && period.lacks_zookeeper(role)
    };
    Role::ALL.into_iter().any(lacks_lease).then_some(EXPIRED_LEASE)
}
