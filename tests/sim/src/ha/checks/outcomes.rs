//! Checks what the manual promises for a single fault or command in a settled cluster. Without
//! other faults, the deadlines are much shorter than in [`super::deadlines`].

use std::mem::discriminant;
use std::time::Duration;

use failover::election::Reason;
use failover::simulation::ControllerEvent::Other;
use test_support::fault::{Fault, Role, Shutdown};
use test_support::fencing::Fencing;
use test_support::schedule::TimedFault;

use super::deadlines::HANG_TIMEOUT;
use super::exceptions::is_requested;
use super::scripts::time_before_script;
use super::{Run, Verdict, seconds};
use crate::ha::hosts::fencing_script::LOGIN_TIMEOUT;
use crate::ha::record::{Event, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::longest_session_timeout;

pub(super) const PLANNED: &str = "a planned failover reaches its target";
pub(super) const PROMPT: &str = "a ready standby takes over promptly";
pub(super) const HANDED_OVER: &str = "a promotion follows a requested step-down at once";
pub(super) const KEPT: &str = "a fault of ZooKeeper leaves the active NameNode alone";
pub(super) const EXITS: &str = "a controller exits soon after a signal";
pub(super) const TRUE_SUCCESS: &str =
    "a planned failover reports success only for an active NameNode";
pub(super) const TRUE_HISTORY: &str = "the history reports no outage that is longer than the run";

/// The time after which an earlier fault no longer delays anything. For two session timeouts after
/// a reconnection, a controller leaves a free lock to an active NameNode.
const AFTERMATH: Duration = seconds(26);

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    for timed in &run.schedule.faults {
        let active = match run.record.sample_before(timed.1.start) {
            Some(sample) => sample.lock_holder.filter(|_| sample.is_settled()),
            None => Some(Role::Active),
        };
        if let Some(active) = active {
            Trigger { run, timed, active }.check(verdict);
        }
        check_exit(run, timed, verdict);
    }
    for &(at, event) in &run.record.events {
        if let Event::Demoted(role) = event {
            check_successor(run, role, at, verdict);
        }
        let Event::FailoverSucceeded(target) = event else { continue };
        let requests = run.schedule.faults.iter().filter(|it| it.0 == Fault::FailoverTo(target));
        let since = requests.map(|timed| timed.1.start).min().unwrap_or_default();
        let samples = run.record.samples_in(since.saturating_sub(seconds(1))..at + seconds(1));
        let is_active = |it: &Sample| {
            it.lock_holder == Some(target)
                && (!matches!(it.service(target), Service::Down | Service::Standby)
                    || !it.host(target).runs_zkfc_rs)
        };
        let has_held = samples.iter().any(is_active)
            || run.record.last(Event::Promoted(target), at) >= Some(since);
        verdict.require(TRUE_SUCCESS, has_held, || format!("{target:?} at {at:?}"));
    }
    if let Some(outage) = run.record.longest_recorded_outage {
        // Only the promotion during the setup precedes the schedule.
        let holds = outage <= run.record.duration();
        verdict.require(TRUE_HISTORY, holds, || format!("an outage of {outage:?}"));
    }
}

/// Checks a step-down on request while all other NameNodes could take over. Unlike the other checks
/// in this file, it allows earlier faults and requests, whose delays must not apply.
fn check_successor(run: Run<'_>, role: Role, demoted_at: Duration, verdict: &mut Verdict) {
    let record = run.record;
    let Some(began) = record.last(Event::Demoting(role), demoted_at) else { return };
    let before = began.saturating_sub(seconds(2))..began;
    let period = before.start..demoted_at + seconds(3);
    let is_ready = |other: Role| {
        run.keeps_process(other, period.clone())
            && record.holds_in(period.clone(), |it| {
                it.host(other).can_become_active() && it.host(other).supports_leases
            })
    };
    let is_request = |fault| matches!(fault, Fault::FailoverTo(_) | Fault::ControllerDown(..));
    let requests = run.recent_faults(began, 0).filter(|fault| is_request(*fault)).count();
    if is_requested(run, role, began)
        && requests == 1
        && run.delay(began, |_| true).is_zero()
        && !record.events.contains(&(began, Event::DemotedByOperator(role)))
        && record.holds_in(before.clone(), |it| it.lock_holder == Some(role))
        && run.keeps_process(role, before)
        && !run.has_new_fault(began..period.end, |_| true)
        // A pause is a new fault when it takes effect, which is a little after its request.
        && record.last(Event::Paused, period.end) < Some(began)
        && !run.faults_in(period.clone()).any(|fault| fault == Fault::HadoopController(role))
        && run.schedule.roles().iter().all(|it| run.is_connected(*it, period.clone()))
        && run.schedule.roles().iter().all(|it| *it == role || is_ready(*it))
    {
        let mut promotions = record.times(|event| matches!(event, Event::Promoting(_)));
        let holds = promotions.any(|at| (began..period.end).contains(&at));
        verdict.require(HANDED_OVER, holds, || format!("{role:?} at {demoted_at:?}"));
    }
}

fn check_exit(run: Run<'_>, TimedFault(fault, span): &TimedFault, verdict: &mut Verdict) {
    let Fault::ControllerDown(role, _) = *fault else { return };
    // A controller that takes part in a failover has the whole time that its unit allows.
    let last = |reason: Reason, until: Duration| {
        run.record.last(Event::Controller(role, Other(discriminant(&reason))), until)
    };
    let is_demoting = last(Reason::Demoting, span.start + seconds(4))
        >= Some(span.start.saturating_sub(seconds(5)));
    let is_taking_over =
        last(Reason::FailoverAsked { caller: String::new() }, span.start + SAMPLE_INTERVAL)
            > last(Reason::FailoverEnded(Ok(())), span.start);
    let process = |at| run.record.sample_before(at)?.host(role).controller;
    // A reload does not shorten a stop that has begun, whose own deadline still applies.
    let is_stopping = run.schedule.faults.iter().any(|TimedFault(other, sent)| {
        *other == Fault::ControllerDown(role, Shutdown::Stop)
            && sent.start <= span.start
            && process(sent.start.max(SAMPLE_INTERVAL)) == process(span.start)
    });
    let limit = if is_stopping && (is_demoting || is_taking_over) { 10 } else { 6 };
    let deadline = span.start + seconds(limit);
    if let Some(signalled) = process(span.start)
        && !run.faults_in(span.start..deadline).any(|other| other == Fault::ControllerFrozen(role))
    {
        let detail = || format!("{role:?} still runs at {deadline:?}");
        verdict.require(EXITS, process(deadline) != Some(signalled), detail);
    }
}

/// A fault that begins while `active` serves and holds the lock.
struct Trigger<'a> {
    run: Run<'a>,
    timed: &'a TimedFault,
    active: Role,
}

impl Trigger<'_> {
    fn check(&self, verdict: &mut Verdict) {
        use Fault::*;
        let session_timeout = longest_session_timeout(self.run.schedule);
        let (role, limit) = match self.timed.0 {
            FailoverTo(target) => return self.check_planned_failover(target, verdict),
            ZooKeeperDown(_) | ZooKeeperServerDown(_) | ZooKeeperDataLost => {
                return self.check_no_failover(session_timeout, verdict);
            }
            ControllerDown(role, Shutdown::Stop) | NameNodeDown(role) => (role, seconds(2)),
            NameNodeUnhealthy(role) => (role, seconds(3)),
            NameNodeFrozen(role) => (role, HANG_TIMEOUT + seconds(9)),
            PowerLoss(role) if !self.run.schedule.has_no_lease => {
                (role, session_timeout + seconds(9))
            }
            _ => return,
        };
        // A script follows Hadoop's second connection attempt, and may have to log in.
        let script = match (self.run.schedule.fencing, self.timed.0) {
            (Fencing::Script(script), NameNodeDown(_) | NameNodeFrozen(_)) => {
                script.delay_seconds + 2
            }
            (fencing, PowerLoss(_)) => fencing.script().map_or(0, |script| {
                (time_before_script(fencing) + LOGIN_TIMEOUT).as_secs() + script.delay_seconds
            }),
            _ => 0,
        };
        let demotion = match self.timed.0 {
            ControllerDown(..) | NameNodeUnhealthy(_) => self.run.schedule.demotion_seconds,
            _ => 0,
        };
        let deadline = self.timed.1.start + limit + seconds(script + demotion);
        let successors = self.ready_standbys(deadline);
        if role == self.active
            && deadline < self.timed.1.end
            && !successors.is_empty()
            && self.others(deadline).next().is_none()
        {
            let is_ready =
                |role| self.samples(deadline).iter().any(|it| !it.host(role).is_in_safe_mode);
            let is_promoted = |role| is_ready(role) && self.has(Event::Promoting(role), deadline);
            verdict.require(PROMPT, Role::ALL.into_iter().any(is_promoted), || self.detail());
        }
    }

    fn check_planned_failover(&self, target: Role, verdict: &mut Verdict) {
        let transition = self.run.schedule.transition_seconds + self.run.schedule.demotion_seconds;
        let deadline = self.timed.1.start + seconds(transition + 3);
        if (target == self.active || self.ready_standbys(deadline).contains(&target))
            && self.others(deadline).all(|fault| fault == Fault::Paused)
        {
            // `hdfs haadmin` gives up after a minute.
            let is_reported =
                transition > 55 || self.has(Event::FailoverSucceeded(target), deadline);
            let sample = self.run.record.sample_before(deadline);
            let service = sample.map(|it| it.service(target));
            // The controllers that have ceded must be ready for the next failover. The controller
            // of a NameNode in safe mode first gives the others a head start.
            let has_rejoined = |it: &Sample| {
                it.hosts.iter().all(|host| host.watches_lock || !host.is_candidate())
                    || self.others(deadline).next().is_some()
                    || self
                        .samples(deadline)
                        .iter()
                        .flat_map(|it| it.hosts)
                        .any(|host| host.is_in_safe_mode)
            };
            let is_needless = target == self.active && self.has(Event::Demoting(target), deadline);
            let holds = is_reported
                && service == Some(Service::Serving)
                && !is_needless
                && sample.is_some_and(has_rejoined);
            verdict.require(PLANNED, holds, || self.detail());
        }
    }

    fn check_no_failover(&self, session_timeout: Duration, verdict: &mut Verdict) {
        let end = self.timed.1.end + session_timeout * 2;
        if self.others(end).all(|fault| fault == Fault::Paused) {
            let is_serving = |sample: &Sample| sample.service(self.active) == Service::Serving;
            let samples = self.run.record.samples_in(self.timed.1.start..end);
            verdict.require(KEPT, samples.iter().all(is_serving), || self.detail());
        }
    }

    /// Returns the other faults that may affect the outcome until `end`.
    fn others(&self, end: Duration) -> impl Iterator<Item = Fault> {
        let start = self.timed.1.start.saturating_sub(AFTERMATH);
        let others = self.run.schedule.faults.iter().filter(|it| !std::ptr::eq(*it, self.timed));
        others
            .filter(move |other| other.1.start <= end && start < other.1.end)
            .map(|other| other.0)
            // These only limit the choice of a standby, which the samples show.
            .filter(|fault| !matches!(fault, Fault::SafeMode(_) | Fault::FencingConfirmed))
    }

    fn samples(&self, end: Duration) -> &[Sample] {
        self.run.record.samples_in(self.timed.1.start.saturating_sub(seconds(1))..end)
    }

    fn ready_standbys(&self, end: Duration) -> Vec<Role> {
        let is_ready = |role: Role| {
            let mut hosts = self.samples(end).iter().map(|sample| sample.host(role));
            hosts.all(|host| host.can_become_active() && !host.is_in_safe_mode)
        };
        Role::ALL.into_iter().filter(|role| *role != self.active && is_ready(*role)).collect()
    }

    fn has(&self, event: Event, deadline: Duration) -> bool {
        self.run.record.last(event, deadline) >= Some(self.timed.1.start)
    }

    fn detail(&self) -> String {
        format!("{:?} at {:?}", self.timed.0, self.timed.1.start)
    }
}
