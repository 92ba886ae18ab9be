//! Checks that an operator's fencing script starts no earlier than with Hadoop's ZKFC, and that its
//! controller does nothing else to the cluster until the script has ended.

use std::ops::Range;
use std::time::Duration;

use failover::simulation::ControllerEvent::{
    EpochRaised, LeaseReliedOn, LockCreated, PromotionDecided,
};
use test_support::fault::{Fault, Role};
use test_support::fencing::Fencing;

use super::actions::is_silent_host;
use super::{Run, Verdict, seconds};
use crate::ha::kernel::ProcessId;
use crate::ha::record::{Event, SAMPLE_INTERVAL, Sample};

pub(super) const NOT_EARLY: &str = "a script against a silent host waits for Hadoop's timeouts";
pub(super) const AWAITED: &str = "a controller waits for the end of its script";
pub(super) const LEASE_LAST: &str = "the lease is claimed only after the script has run";

/// The two connection attempts of Hadoop's graceful step.
pub(super) const CONNECT_TIMEOUT: Duration = seconds(40);
const SSH_TIMEOUT: Duration = seconds(30);

/// Returns the time that Hadoop's ZKFC spends on a silent host before it starts the script.
pub(super) fn time_before_script(fencing: Fencing) -> Duration {
    match fencing {
        Fencing::Ssh | Fencing::SshThenTrue => Duration::ZERO,
        Fencing::Script(_) | Fencing::ScriptThenTrue(_) => CONNECT_TIMEOUT,
        Fencing::SshThenScript(_) => CONNECT_TIMEOUT + SSH_TIMEOUT,
    }
}

/// One execution of a fencing script.
pub(super) struct ScriptRun {
    pub(super) role: Role,
    controller: ProcessId,
    pub(super) period: Range<Duration>,
}

pub(super) fn script_runs(run: Run<'_>) -> Vec<ScriptRun> {
    let events = &run.record.events;
    let as_run = |(index, &(start, event)): (usize, &(Duration, Event))| {
        let Event::ScriptStarted(role, controller) = event else { return None };
        let end =
            events[index..].iter().find(|(_, it)| *it == Event::ScriptEnded(role, controller));
        let later = run.record.samples_in(start..Duration::MAX);
        let power_loss = || later.iter().find(|it| !it.host(role).is_up).map(|it| it.at);
        let end = end.map(|(at, _)| *at).or_else(power_loss).unwrap_or(Duration::MAX);
        Some(ScriptRun { role, controller, period: start..end })
    };
    events.iter().enumerate().filter_map(as_run).collect()
}

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    check_claims(run, verdict);
    for script in script_runs(run) {
        check_start(run, &script, verdict);
        let is_step = |event| match event {
            Event::Controller(by, EpochRaised | PromotionDecided | LockCreated)
            | Event::KillSent(by)
            | Event::ScriptStarted(by, _) => by == script.role,
            _ => false,
        };
        // A new process knows nothing of the script, just like a restarted ZKFC of Hadoop.
        let is_same_process = |at: Duration| {
            let sample = run.record.sample_before(at);
            sample.is_some_and(|it| it.host(script.role).controller == Some(script.controller))
        };
        let Range { start, end } = script.period;
        let step =
            run.record.times(is_step).find(|&at| start < at && at < end && is_same_process(at));
        verdict.require(AWAITED, step.is_none(), || format!("{:?} at {step:?}", script.role));
    }
}

fn check_claims(run: Run<'_>, verdict: &mut Verdict) {
    for &(at, event) in &run.record.events {
        if let Event::Controller(role, LeaseReliedOn) = event
            && run.schedule.fencing.script().is_some()
        {
            let locked_at = run.record.last(Event::Controller(role, LockCreated), at);
            let attempt = locked_at.unwrap_or_default()..=at;
            let has_run = |it: &ScriptRun| it.role == role && attempt.contains(&it.period.end);
            let holds = script_runs(run).iter().any(has_run);
            verdict.require(LEASE_LAST, holds, || format!("{role:?} at {at:?}"));
        }
    }
}

fn check_start(run: Run<'_>, script: &ScriptRun, verdict: &mut Verdict) {
    let (role, start) = (script.role, script.period.start);
    let Some(locked_at) = run.record.last(Event::Controller(role, LockCreated), start) else {
        return;
    };
    // A connection to a host without power may fail early, because there is no route.
    let drops_packets = |it: &Sample| {
        it.breadcrumb.is_some_and(|old| it.host(old).is_up && is_silent_host(run, it, role, old))
    };
    let attempt = locked_at.saturating_sub(seconds(1))..start + SAMPLE_INTERVAL;
    if run.record.holds_in(attempt.clone(), drops_packets)
        && !run.faults_in(attempt).any(|fault| fault == Fault::HadoopController(role))
    {
        let earliest = locked_at + time_before_script(run.schedule.fencing);
        verdict.require(NOT_EARLY, start >= earliest, || format!("{role:?} at {start:?}"));
    }
}
