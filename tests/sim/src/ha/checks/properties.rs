//! The safety properties that `zkfc-rs` must have, whatever Hadoop's ZKFC does.

use std::time::Duration;

use failover::simulation::ControllerEvent::{
    LockConfirmed, LockCreated, LockFree, PromotionDecided, SessionOpened,
};
use test_support::fault::{Fault, Role, Shutdown};
use test_support::schedule::TimedFault;

use super::deadlines::{EXTENDED_STOP_TIMEOUT, FAILOVER_TIMEOUT};
use super::{Run, Verdict, exceptions, seconds};
use crate::ha::fault_traits::traits;
use crate::ha::record::{Event, Loss, Sample, Service};

pub(super) const ONE_ACTIVE: &str = "two NameNodes never serve at the same time";
pub(super) const LOCK_FIRST: &str = "a promotion needs the lock and the breadcrumb";
pub(super) const QUORUM_FIRST: &str = "no NameNode is promoted without a journal quorum";
pub(super) const PAUSE_HOLDS: &str = "only a planned failover changes a NameNode during a pause";
pub(super) const ROUTINE: &str = "routine operations leave the active NameNode alone";
pub(super) const SAFE_STOPS: &str = "stopping controllers causes no outage";
pub(super) const IN_ORDER: &str = "ZooKeeper's responses reach the engine in order";
pub(super) const WATCHED: &str = "a controller in the election watches the lock";

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    check_split_brain(run, verdict);
    check_promotions(run, verdict);
    check_pauses(run, verdict);
    check_routine(run, verdict);
    check_stops(run, verdict);
    check_order_of_responses(run, verdict);
    check_watches(run, verdict);
}

fn check_split_brain(run: Run<'_>, verdict: &mut Verdict) {
    for sample in &run.record.samples {
        let serving = Role::ALL.into_iter().filter(|role| sample.service(*role).serves_reads());
        let promoted_at = |role: &Role| run.record.last(Event::Promoted(*role), sample.at);
        if serving.clone().count() > 1
            && let Some(stale) = serving.min_by_key(promoted_at)
        {
            let exception = exceptions::for_stale_reads(run, stale, sample.at);
            verdict.exceptions.extend(exception);
            let detail = || format!("{stale:?} serves stale reads at {:?}", sample.at);
            verdict.require(ONE_ACTIVE, exception.is_some(), detail);
        } else if sample.blocks_new_clients() {
            verdict.exercised.insert(ONE_ACTIVE);
        }
    }
}

fn check_promotions(run: Run<'_>, verdict: &mut Verdict) {
    for &(at, event) in &run.record.events {
        let Event::Controller(role, PromotionDecided) = event else { continue };
        let detail = || format!("{role:?} at {at:?}");
        // These faults end a session before its timeout, which no client can foresee.
        let early_ends = [Fault::SessionExpired(role), Fault::ZooKeeperDataLost];
        if !run.recent_faults(at, 1).any(|fault| early_ends.contains(&fault)) {
            let has_lock = !run.record.events.contains(&(at, Event::PromotionWithoutLock(role)));
            verdict.require(LOCK_FIRST, has_lock, detail);
        }
        // The controller checks the quorum before it takes the lock.
        let earlier = run.record.samples_in(Duration::ZERO..at);
        if let Some(free) = earlier.iter().rfind(|sample| sample.lock_holder != Some(role))
            && free.service(role) == Service::Standby
            && free.at > seconds(10)
        {
            let samples = run.record.samples_in(free.at - seconds(10)..at + seconds(1));
            let had_reason = |it: &Sample| {
                let host = it.host(role);
                host.reaches_journal || !host.runs_zkfc_rs || !host.reaches_zookeeper
            };
            verdict.require(QUORUM_FIRST, samples.iter().any(had_reason), detail);
        }
    }
}

/// Whether an event shows that a controller is performing a failover.
fn is_intervention(run: Run<'_>, at: Duration, event: Event) -> bool {
    match event {
        Event::Lost(_, loss) => loss == Loss::KilledOverSsh,
        Event::Demoting(role) => !run.record.events.contains(&(at, Event::DemotedByOperator(role))),
        other => matches!(other, Event::Promoting(_)),
    }
}

/// Whether a NameNode is demoted that an earlier failover has replaced.
fn is_superseded_demotion(run: Run<'_>, at: Duration, event: Event) -> bool {
    let Event::Demoting(role) = event else { return false };
    run.record.sample_before(at).and_then(|it| it.breadcrumb).is_some_and(|named| named != role)
}

fn check_pauses(run: Run<'_>, verdict: &mut Verdict) {
    let Run { schedule, record } = run;
    for paused_at in record.times(|event| event == Event::Paused) {
        let mut resumes = record.times(|event| event == Event::ResumeRequested);
        let pause = paused_at..resumes.find(|at| *at >= paused_at).unwrap_or(Duration::MAX);
        // SIGTERM just before the pause has requested a failover, which may still be running.
        let was_stopped = schedule.faults.iter().any(|TimedFault(fault, span)| {
            matches!(fault, Fault::ControllerDown(_, Shutdown::Stop) | Fault::HostShutdown(_))
                && (span.start..span.start + seconds(1)).contains(&paused_at)
        });
        let change = record.events.iter().copied().find(|&(at, event)| {
            let is_planned =
                record.is_between(Event::FailoverRequested, Event::FailoverReturned, at)
                    || was_stopped && at < paused_at + FAILOVER_TIMEOUT;
            // Hadoop's ZKFC ignores the pause, and a loss of data deletes it.
            let is_void =
                |fault| matches!(fault, Fault::HadoopController(_) | Fault::ZooKeeperDataLost);
            // A failover that was running at the start of the pause, or a planned failover whose
            // command has returned, ends when the cluster settles.
            let since = record.last(Event::FailoverReturned, at).unwrap_or_default().max(paused_at);
            pause.contains(&at)
                && is_intervention(run, at, event)
                && !is_planned
                && !is_superseded_demotion(run, at, event)
                && !run.faults_in(paused_at.saturating_sub(seconds(1))..at).any(is_void)
                && record.samples_in(since..at).iter().any(Sample::is_settled)
        });
        verdict.require(PAUSE_HOLDS, change.is_none(), || format!("{change:?}"));
    }
}

fn check_routine(run: Run<'_>, verdict: &mut Verdict) {
    let mut reasons: Vec<_> =
        run.schedule.faults.iter().filter(|it| !traits(it.0).is_routine).collect();
    reasons.sort_by_key(|timed| timed.1.start);
    // One short burst of load is routine too.
    let is_burst = reasons.first().is_some_and(|TimedFault(fault, span)| {
        matches!(fault, Fault::NameNodeBusy(_)) && span.end - span.start <= seconds(1) / 2
    });
    let until = reasons.get(usize::from(is_burst)).map_or(Duration::MAX, |timed| timed.1.start);
    if run.schedule.faults.iter().any(|timed| timed.1.start < until) {
        let change = run.record.events.iter().copied().find(|&(at, event)| {
            at < until && (is_intervention(run, at, event) || matches!(event, Event::Suspended(_)))
        });
        verdict.require(ROUTINE, change.is_none(), || format!("{change:?}"));
    }
}

/// Looks for an outage that lasts two seconds longer than a demotion, while controllers have only
/// been stopped and reloaded.
fn check_stops(run: Run<'_>, verdict: &mut Verdict) {
    let is_stop =
        |fault| matches!(fault, Fault::ControllerDown(_, Shutdown::Stop | Shutdown::Reload));
    let others = run.schedule.faults.iter().filter(|timed| !is_stop(timed.0));
    let until = others.map(|timed| timed.1.start).min().unwrap_or(Duration::MAX);
    if run.schedule.transition_seconds == 0
        && seconds(run.schedule.demotion_seconds) < EXTENDED_STOP_TIMEOUT
        && run.faults_in(Duration::ZERO..until).any(is_stop)
    {
        let length = 10 * (2 + run.schedule.demotion_seconds as usize);
        for window in run.record.samples_in(Duration::ZERO..until).windows(length) {
            let detail = || format!("HDFS is down at {:?}", window[0].at);
            verdict.require(SAFE_STOPS, window.iter().any(Sample::is_available), detail);
        }
    }
}

/// Looks for a controller that saw its own lock before it learned that it had created the lock.
/// Such a controller activates its NameNode twice.
fn check_order_of_responses(run: Run<'_>, verdict: &mut Verdict) {
    let mut is_confirmed = [false; 3];
    for &(at, event) in &run.record.events {
        let Event::Controller(role, step) = event else { continue };
        let is_confirmed = &mut is_confirmed[role as usize];
        match step {
            LockConfirmed => *is_confirmed = true,
            LockFree | SessionOpened => *is_confirmed = false,
            LockCreated => {
                verdict.require(IN_ORDER, !*is_confirmed, || format!("{role:?} at {at:?}"))
            }
            _ => {}
        }
    }
}

/// Looks for a controller that lacks its watch for two seconds in a settled cluster. The periodic
/// check would restore the watch a little later, and so hide the bug.
fn check_watches(run: Run<'_>, verdict: &mut Verdict) {
    use Fault::*;
    for window in run.record.samples.windows(20) {
        let at = window[19].at;
        for role in Role::ALL.into_iter().filter(|role| window[0].lacks_watch[*role as usize]) {
            let is_recent = |fault, length| run.recent_faults(at, length).any(|it| it == fault);
            let may_stall = |fault| match fault {
                // The session of the previous process still looks like a member of the election.
                ControllerDown(other, _) => other == role && is_recent(fault, 14),
                SessionExpired(other) | Reconnection(other) | ResponseLost(other) => {
                    // After an outage, a standby polls the lock while it leaves it to the active
                    // NameNode. On a slow network, a poll takes more than a second.
                    let length = if is_recent(SlowNetwork(role), 2) { 26 } else { 6 };
                    other == role && is_recent(fault, length)
                }
                other => !matches!(other, FailoverTo(_) | SlowNetwork(_)),
            };
            // A controller that has just opened a session is still on its way into the election.
            let opened = run.record.last(Event::Controller(role, SessionOpened), at);
            if opened.is_none_or(|opened| opened + seconds(6) <= at)
                && !run.faults_in(Duration::ZERO..at).any(may_stall)
            {
                let is_lost =
                    window.iter().all(|it| it.lacks_watch[role as usize] && it.is_settled());
                verdict.require(WATCHED, !is_lost, || format!("{role:?} has no watch at {at:?}"));
            }
        }
    }
}
