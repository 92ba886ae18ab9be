//! The properties that `zkfc-rs` must have, whatever Hadoop's ZKFC does.

use std::time::Duration;

use test_support::fault::{Fault, Role, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use super::exceptions::{self, Exceptions};
use super::reachability::Period;
use crate::Violation;
use crate::ha::record::{Event, Loss, Record, Service};
use crate::ha::topology::session_timeout;

/// The time that a failover may take in addition to the session timeout and the transition.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) fn check(
    schedule: &Schedule,
    record: &Record,
    used: &mut Exceptions,
) -> Option<Violation> {
    let found = [
        ("two NameNodes never serve at the same time", split_brain(schedule, record, used)),
        (
            "only a planned failover changes a NameNode during a pause",
            change_during_pause(schedule, record),
        ),
        ("routine operations leave the active NameNode alone", needless_change(schedule, record)),
        ("stopping controllers causes no outage", outage_after_stops(schedule, record)),
        ("a standby replaces a lost NameNode in time", missed_failover(schedule, record)),
        ("ZooKeeper's responses reach the engine in order", reordered_responses(record)),
        ("a controller in the election watches the lock", lost_watch(schedule, record)),
    ];
    let found =
        found.into_iter().find_map(|(property, detail)| Some(Violation::new(property, detail?)));
    found.or_else(|| record.violations.first().cloned())
}

fn split_brain(schedule: &Schedule, record: &Record, used: &mut Exceptions) -> Option<String> {
    record.samples.iter().find_map(|sample| {
        let serving =
            Role::ALL.into_iter().filter(|role| sample.services[*role as usize].serves_reads());
        serving.clone().nth(1)?;
        let promoted_at = |role: &Role| {
            record
                .times(|event| event == Event::Promoted(*role))
                .filter(|at| *at <= sample.at)
                .last()
        };
        let stale = serving.min_by_key(promoted_at)?;
        let exception = exceptions::for_stale_reads(schedule, stale, sample.at);
        used.extend(exception);
        exception.is_none().then(|| format!("{stale:?} serves stale reads at {:?}", sample.at))
    })
}

/// Whether an event shows that a controller is performing a failover.
fn is_intervention(event: Event) -> bool {
    match event {
        Event::Lost(_, loss) => loss == Loss::KilledOverSsh,
        other => matches!(other, Event::Promoting(_) | Event::Demoting(_)),
    }
}

fn change_during_pause(schedule: &Schedule, record: &Record) -> Option<String> {
    // Hadoop's ZKFC ignores the pause.
    if schedule.faults.iter().any(|timed| matches!(timed.0, Fault::HadoopController(_))) {
        return None;
    }
    let mut changes = record.events.iter().filter(|(_, event)| is_intervention(*event));
    let (at, event) = changes.find(|(at, _)| {
        let earlier = |wanted| record.times(move |event| event == wanted).filter(|time| time <= at);
        let Some(paused_at) = earlier(Event::Paused).last() else { return false };
        let is_planned =
            earlier(Event::FailoverRequested).count() > earlier(Event::FailoverReturned).count();
        let is_stop = |fault| {
            matches!(fault, Fault::ControllerDown(_, Shutdown::Stop) | Fault::HostShutdown(_))
        };
        // SIGTERM just before the pause has requested a failover, which may still be running.
        let was_stopped = schedule.faults.iter().any(|TimedFault(fault, span)| {
            is_stop(*fault)
                && (span.start..span.start + Duration::from_secs(1)).contains(&paused_at)
        });
        let is_planned = is_planned || was_stopped && *at < paused_at + FAILOVER_TIMEOUT;
        // A failover that was running at the start of the pause, or a planned failover whose command
        // has returned, ends when the cluster settles.
        let since = earlier(Event::FailoverReturned).last().unwrap_or_default().max(paused_at);
        let has_settled = record
            .samples
            .iter()
            .any(|sample| (since..*at).contains(&sample.at) && sample.is_settled());
        earlier(Event::ResumeRequested).all(|resumed_at| resumed_at < paused_at)
            && has_settled
            && !is_planned
    })?;
    Some(format!("{event:?} at {at:?}"))
}

/// Whether a fault gives no reason for a failover away from the first active NameNode.
fn is_routine(fault: Fault) -> bool {
    use Fault::*;
    match fault {
        Paused | ControllerDown(_, Shutdown::Reload) | Reconfigured(..) | SafeMode(_) => true,
        Reconnection(_) | ResponseLost(_) | NotificationLost(_) => true,
        ControllerDown(role, _)
        | ControllerFrozen(role)
        | GcPause(role)
        | NameNodeDown(role)
        | NameNodeBusy(role)
        | NameNodeUnhealthy(role)
        | PowerLoss(role)
        | HostShutdown(role)
        | SessionExpired(role)
        | SlowNetwork(role)
        | Partitioned(role, ..) => role != Role::Active,
        _ => false,
    }
}

fn needless_change(schedule: &Schedule, record: &Record) -> Option<String> {
    let is_change = |event: Event| is_intervention(event) || matches!(event, Event::Suspended(_));
    let (at, event) = record.events.iter().find(|(_, event)| is_change(*event))?;
    let mut reasons =
        schedule.faults.iter().filter(|timed| timed.1.start <= *at && !is_routine(timed.0));
    let has_reason = match (reasons.next(), reasons.next()) {
        // One short burst of load is routine too.
        (Some(TimedFault(Fault::NameNodeBusy(_), span)), None) => {
            span.end - span.start > Duration::from_millis(500)
        }
        (first, _) => first.is_some(),
    };
    (!has_reason).then(|| format!("{event:?} at {at:?}"))
}

/// Finds an outage of two seconds in a schedule that only stops and reloads controllers.
fn outage_after_stops(schedule: &Schedule, record: &Record) -> Option<String> {
    let is_stop = |timed: &TimedFault| {
        matches!(timed.0, Fault::ControllerDown(_, Shutdown::Stop | Shutdown::Reload))
    };
    let outage = record
        .samples
        .windows(20)
        .find(|window| window.iter().all(|sample| !sample.is_available()))?;
    (schedule.transition_seconds == 0 && schedule.faults.iter().all(is_stop))
        .then(|| format!("HDFS is down at {:?}", outage[0].at))
}

/// Checks the failover after the loss of the first active NameNode or its host. Hadoop's ZKFC does
/// not replace a lost host, so the comparison cannot find this kind of bug.
fn missed_failover(schedule: &Schedule, record: &Record) -> Option<String> {
    use Fault::*;
    let is_loss = |fault| {
        matches!(
            fault,
            ActiveKilled
                | NameNodeDown(Role::Active)
                | PowerLoss(Role::Active)
                | HostShutdown(Role::Active)
        )
    };
    let is_minor = |fault| {
        matches!(
            fault,
            Reconnection(_)
                | ResponseLost(_)
                | NotificationLost(_)
                | SafeMode(_)
                | GcPause(Role::Active)
                | NameNodeBusy(Role::Active)
        )
    };
    let TimedFault(fault, span) = schedule.faults.iter().find(|timed| is_loss(timed.0))?;
    let transition = Duration::from_secs(schedule.transition_seconds);
    let deadline = span.start + session_timeout(schedule) + FAILOVER_TIMEOUT + transition;
    let is_obstructed = Period::new(schedule, Duration::ZERO..deadline)
        .any(|fault| !is_loss(fault) && !is_minor(fault));
    let mut samples =
        record.samples.iter().filter(|sample| (span.start..deadline).contains(&sample.at));
    let has_recovered = samples.any(|sample| {
        sample.services[1..].contains(&Service::Serving)
            || sample.at > span.end && sample.is_available()
    });
    (!is_obstructed && !has_recovered)
        .then(|| format!("no NameNode serves at {deadline:?}, after {fault:?}"))
}

/// Finds a controller that saw its own lock before it learned that it had created the lock. Such a
/// controller activates its NameNode twice.
fn reordered_responses(record: &Record) -> Option<String> {
    let mut is_confirmed = [false; 3];
    for (at, event) in &record.events {
        match *event {
            Event::LockConfirmed(role) => is_confirmed[role as usize] = true,
            Event::LockFree(role) | Event::SessionOpened(role) => {
                is_confirmed[role as usize] = false
            }
            Event::LockCreated(role) if is_confirmed[role as usize] => {
                return Some(format!("{event:?} at {at:?}"));
            }
            _ => {}
        }
    }
    None
}

/// Finds a controller that lacks its watch for two seconds in a settled cluster. The periodic check
/// would restore the watch a little later, and so hide the bug.
fn lost_watch(schedule: &Schedule, record: &Record) -> Option<String> {
    use Fault::*;
    record.samples.windows(20).find_map(|window| {
        let lacks_watch = |role: &Role| {
            window.iter().all(|sample| sample.lacks_watch[*role as usize] && sample.is_settled())
        };
        let role = Role::ALL.into_iter().find(lacks_watch)?;
        let at = window.last()?.at;
        // A controller that has just opened a session is still on its way into the election.
        let mut sessions = record.times(|event| event == Event::SessionOpened(role));
        if sessions.any(|opened| opened <= at && at < opened + Duration::from_secs(6)) {
            return None;
        }
        let may_stall = |fault| match fault {
            // The session of the previous process still looks like a member of the election.
            ControllerDown(other, _) => {
                other == role && Period::before(schedule, at, 14).has(fault)
            }
            SessionExpired(other) | Reconnection(other) | ResponseLost(other) => {
                other == role && Period::before(schedule, at, 6).has(fault)
            }
            FailoverTo(_) | SlowNetwork(_) => false,
            _ => true,
        };
        (!Period::new(schedule, Duration::ZERO..at).any(may_stall))
            .then(|| format!("{role:?} has no watch at {at:?}"))
    })
}
