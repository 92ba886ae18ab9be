//! Checks that each drastic step of a controller has its reason in the true state of the cluster.
//!
//! The controller has several defences against most kinds of harm. If one defence is missing, the
//! outcome is often unchanged, but the step that the defence should have prevented is visible.

use std::time::Duration;

use failover::simulation::ControllerEvent::{
    EpochRaised, LeaseReliedOn, LockCreated, PromotionDecided,
};
use test_support::fault::{Fault, Packets, Role};

use super::exceptions::is_requested;
use super::suspensions::has_reached_limit;
use super::{Run, Verdict, seconds};
use crate::ha::record::{Event, Health, Loss, SAMPLE_INTERVAL, Sample, Service};

pub(super) const GRACEFUL_FIRST: &str = "SSH kills no NameNode that would step down";
pub(super) const SPARED: &str = "SSH spares a starting or busy NameNode for a minute";
pub(super) const KILL_HELPS: &str = "SSH kills only for a takeover that can go on";
pub(super) const ONLY_ACTIVE: &str = "self-fencing suspends no standby";
pub(super) const SUPERSEDED: &str =
    "self-fencing kills only a superseded or long suspended NameNode";
pub(super) const ELIGIBLE: &str = "the lock is taken only for a NameNode that could become active";
pub(super) const SUCCESSOR: &str = "a requested step-down needs a successor and a journal quorum";
pub(super) const REFUSAL_HOLDS: &str = "a refused failover demotes no NameNode afterwards";
pub(super) const BREADCRUMB_KEPT: &str = "the breadcrumb is deleted only after a step-down";
pub(super) const LEASE_FIRST: &str = "the epoch is raised only to end a lease";
pub(super) const UP_TO_DATE: &str =
    "a superseded NameNode is not promoted while it is still active";
pub(super) const CALM: &str = "a controller does not repeat its steps without a delay";

/// The time for which the fencing methods spare a starting or busy NameNode.
pub(super) const SPARED_SECONDS: u64 = 60;

/// The timeout of the graceful step, plus the time of an SSH login.
const GRACEFUL_SECONDS: u64 = 7;

/// The largest number of decisions that a controller needs within one second.
const MAX_DECISIONS: usize = 100;

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    for &(at, event) in &run.record.events {
        let action = Action { run, at };
        match event {
            Event::Lost(role, Loss::KilledOverSsh | Loss::KilledAtStartup) => {
                action.check_ssh_kill(role, verdict);
            }
            Event::Lost(role, Loss::KilledByOwnController) => {
                let holds = !run.record.events.contains(&(at, Event::KilledWithoutRival(role)))
                    || has_reached_limit(run, role, at);
                verdict.require(SUPERSEDED, holds, || action.detail(role));
            }
            Event::KillSent(role) => action.check_killer(role, verdict),
            Event::Suspended(role) => {
                let is_standby = |it: &Sample| {
                    it.service(role) == Service::Standby && it.host(role).health == Health::Healthy
                };
                // A new process that cannot withdraw an old lease record has to enforce the lease.
                let is_restart =
                    |fault| matches!(fault, Fault::ControllerDown(host, _) if host == role);
                let holds = !action.has_held(2, is_standby)
                    || action.may_be_outdated(2)
                    || run.recent_faults(at, 15).any(is_restart);
                verdict.require(ONLY_ACTIVE, holds, || action.detail(role));
            }
            Event::Controller(role, LockCreated) => {
                action.check_lock(role, verdict);
                action.check_superseded(role, verdict);
            }
            Event::Controller(role, EpochRaised) => {
                let last = |step| run.record.last(Event::Controller(role, step), at);
                let holds = last(LeaseReliedOn) >= last(LockCreated);
                verdict.require(LEASE_FIRST, holds, || action.detail(role));
            }
            Event::Demoting(role) => action.check_step_down(role, verdict),
            Event::FailoverRefused => action.check_refusal(verdict),
            _ => {}
        }
    }
    check_breadcrumb(run, verdict);
    for &role in run.schedule.roles() {
        let is_decision = |event| matches!(event, Event::Controller(by, _) if by == role);
        let times: Vec<_> = run.record.times(is_decision).collect();
        let burst =
            times.windows(MAX_DECISIONS + 1).find(|it| it[MAX_DECISIONS] - it[0] < seconds(1));
        verdict
            .require(CALM, burst.is_none(), || format!("{role:?} at {:?}", burst.map(|it| it[0])));
    }
}

fn check_breadcrumb(run: Run<'_>, verdict: &mut Verdict) {
    for pair in run.record.samples.windows(2) {
        if let (Some(role), None) = (pair[0].breadcrumb, pair[1].breadcrumb)
            && !run.faults_in(pair[0].at..pair[1].at).any(|it| it == Fault::ZooKeeperDataLost)
        {
            let holds = matches!(pair[1].service(role), Service::Down | Service::Standby)
                || run.record.last(Event::Demoted(role), pair[1].at) >= Some(pair[0].at);
            verdict.require(BREADCRUMB_KEPT, holds, || format!("{role:?} at {:?}", pair[1].at));
        }
    }
}

/// Whether the host of `silent` neither accepts nor refuses connections from the host of
/// `observer`.
pub(super) fn is_silent_host(run: Run<'_>, sample: &Sample, observer: Role, silent: Role) -> bool {
    let rejects = |fault| matches!(fault, Fault::Partitioned(_, _, Packets::Rejected));
    !sample.host(observer).reaches_host[silent as usize]
        && !run.schedule.faults_at(sample.at).any(rejects)
}

/// A step that a controller has taken.
#[derive(Clone, Copy)]
struct Action<'a> {
    run: Run<'a>,
    at: Duration,
}

impl Action<'_> {
    /// Whether a condition held in all samples of this many seconds before the step.
    fn has_held(self, length: u64, holds: impl Fn(&Sample) -> bool) -> bool {
        let since = self.at.checked_sub(seconds(length));
        since.is_some_and(|since| self.run.record.holds_in(since..self.at, holds))
    }

    /// Like [`Self::has_held`], including the sample after the step. The condition may otherwise
    /// have ended between the last sample and the step.
    fn still_holds(self, length: u64, holds: impl Fn(&Sample) -> bool) -> bool {
        Self { at: self.at + SAMPLE_INTERVAL, ..self }.has_held(length, holds)
    }

    /// Whether the step may have been decided long ago, or by Hadoop's ZKFC.
    fn may_be_outdated(self, length: u64) -> bool {
        self.run
            .recent_faults(self.at, length)
            .any(|fault| matches!(fault, Fault::ControllerFrozen(_) | Fault::HadoopController(_)))
    }

    fn check_ssh_kill(self, role: Role, verdict: &mut Verdict) {
        if self.may_be_outdated(GRACEFUL_SECONDS) {
            return;
        }
        let would_step_down = |it: &Sample| {
            let host = it.host(role);
            matches!(host.health, Health::Healthy | Health::Unhealthy)
                && (host.accepts_demotion || it.service(role) == Service::Standby)
                && it.service(role) != Service::Changing
                && !self.run.is_too_slow_to_step_down(role, it.at)
        };
        // A short partition can fail the graceful step, and spare the login that follows.
        let recently = self.at.saturating_sub(seconds(GRACEFUL_SECONDS * 2))..self.at;
        let is_flaky = self.run.schedule.faults.iter().any(|timed| {
            matches!(timed.0, Fault::Partitioned(..)) && recently.contains(&timed.1.start)
        });
        let is_needless = self.has_held(GRACEFUL_SECONDS, would_step_down) && !is_flaky;
        verdict.require(GRACEFUL_FIRST, !is_needless, || self.detail(role));
        let is_busy = |it: &Sample| it.host(role).health == Health::Busy;
        if self.has_held(GRACEFUL_SECONDS, is_busy) {
            // A controller counts from the first busy NameNode that it had to fence.
            let was_spared =
                |it: &Sample| it.breadcrumb.is_some_and(|old| it.host(old).health == Health::Busy);
            let early = Duration::ZERO..self.at.saturating_sub(seconds(SPARED_SECONDS));
            let holds = self.run.record.samples_in(early).iter().any(was_spared);
            verdict.require(SPARED, holds, || self.detail(role));
        }
    }

    fn check_killer(self, killer: Role, verdict: &mut Verdict) {
        let Some(now) = self.run.record.sample_before(self.at) else { return };
        if now.breadcrumb.is_none_or(|old| now.service(old) == Service::Down)
            || self.may_be_outdated(4)
        {
            return;
        }
        let is_observer =
            |it: &Sample| it.host(killer).is_observer && it.host(killer).health == Health::Healthy;
        let lacks_lock =
            |it: &Sample| it.host(killer).reaches_zookeeper && it.lock_holder != Some(killer);
        let lacks_quorum = |it: &Sample| !it.host(killer).reaches_journal;
        // A partition delays the news of a lost lock, and separates the login from the quorum
        // check.
        let is_partition = |fault| matches!(fault, Fault::Partitioned(..) | Fault::Journal(_));
        let is_informed = !self.run.recent_faults(self.at, 30).any(is_partition);
        let locked_at = self.run.record.last(Event::Controller(killer, LockCreated), self.at);
        let has_lost_lock =
            self.still_holds(3, lacks_lock) && locked_at.is_none_or(|at| at + seconds(3) < self.at);
        let is_needless = self.has_held(2, is_observer)
            || is_informed && (has_lost_lock || self.still_holds(3, lacks_quorum));
        verdict.require(KILL_HELPS, !is_needless, || self.detail(killer));
    }

    fn check_lock(self, role: Role, verdict: &mut Verdict) {
        let is_unfit = |it: &Sample| {
            let host = it.host(role);
            (host.is_observer || matches!(host.health, Health::Down | Health::Unhealthy))
                && host.runs_zkfc_rs
                // A request for the lock waits while ZooKeeper does not respond.
                && host.reaches_zookeeper
                && it.lock_holder != Some(role)
        };
        verdict.require(ELIGIBLE, !self.still_holds(4, is_unfit), || self.detail(role));
    }

    /// Checks a lock that was taken for an active NameNode which has missed the edits of another.
    /// The controller knows that if it has promoted the NameNode, and has seen it stay active.
    fn check_superseded(self, role: Role, verdict: &mut Verdict) {
        let record = self.run.record;
        let promoting_at = |role| record.last(Event::Promoting(role), self.at);
        let term = record.last(Event::Promoted(role), self.at).unwrap_or_default()..self.at;
        let has_stayed_active = |it: &Sample| {
            let is_suspended = record.is_suspended(role, it.at);
            (it.service(role).serves_reads() && it.host(role).health == Health::Healthy
                || is_suspended)
                && it.host(role).accepts_demotion
                && it.host(role).runs_zkfc_rs
        };
        let named = record.sample_before(self.at).and_then(|sample| sample.breadcrumb);
        let is_void = |fault| fault == Fault::NameNodeFrozen(role) || fault == Fault::Renamed(role);
        if named.is_some_and(|other| promoting_at(other) > promoting_at(role))
            && record.holds_in(term.clone(), has_stayed_active)
            && self.run.keeps_process(role, term.clone())
            && !self.run.faults_in(term).any(is_void)
        {
            let decided = record.times(|it| it == Event::Controller(role, PromotionDecided));
            let found = decided.filter(|at| *at >= self.at).find(|at| {
                let is_active = |it: &Sample| {
                    it.service(role).serves_reads() || it.service(role) == Service::Frozen
                };
                record.holds_in(self.at..*at + SAMPLE_INTERVAL, is_active)
                    && self.run.keeps_process(role, self.at..*at + SAMPLE_INTERVAL)
                    && !self.run.faults_in(self.at..*at).any(|it| it == Fault::ZooKeeperDataLost)
            });
            verdict.require(UP_TO_DATE, found.is_none(), || format!("{role:?} at {found:?}"));
        }
    }

    fn check_step_down(self, role: Role, verdict: &mut Verdict) {
        let is_in_charge = |it: &Sample| {
            it.lock_holder == Some(role) && it.is_settled() && it.host(role).controller.is_some()
        };
        if !is_requested(self.run, role, self.at)
            || self.run.record.events.contains(&(self.at, Event::DemotedByOperator(role)))
            || self.may_be_outdated(4)
            || !self.has_held(4, is_in_charge)
        {
            return;
        }
        // Only an operator may choose a standby that is in safe mode.
        let is_planned = self
            .run
            .faults_in(Duration::ZERO..self.at)
            .any(|it| matches!(it, Fault::FailoverTo(_)));
        let is_fit = |it: &Sample, other: Role| {
            let host = it.host(other);
            other != role
                && host.controller.is_some()
                // A silent NameNode cannot report that it has become an observer.
                && !(host.is_observer && host.health == Health::Healthy)
                && (is_planned || !host.is_in_safe_mode)
                && !matches!(host.health, Health::Down | Health::Unhealthy)
        };
        let lacks_successor = |it: &Sample| !Role::ALL.into_iter().any(|other| is_fit(it, other));
        let lacks_quorum = |it: &Sample| !it.host(role).reaches_journal;
        let successors_lack_quorum = |it: &Sample| {
            let mut others = self.run.schedule.roles().iter().filter(|other| **other != role);
            others.all(|other| it.host(*other).runs_zkfc_rs && !it.host(*other).reaches_journal)
        };
        let holds = !self.still_holds(4, lacks_successor)
            && !self.still_holds(4, lacks_quorum)
            && !self.still_holds(4, successors_lack_quorum);
        verdict.require(SUCCESSOR, holds, || self.detail(role));
    }

    /// Checks the time after a refusal for which the active NameNode and its controller are
    /// undisturbed.
    fn check_refusal(self, verdict: &mut Verdict) {
        let Self { run, at } = self;
        let Some(role) = run.record.sample_before(at).and_then(|it| it.lock_holder) else { return };
        let is_in_charge = |it: &Sample| {
            it.lock_holder == Some(role)
                && it.service(role).serves_reads()
                && it.host(role).is_candidate()
                && it.host(role).reaches_zookeeper
                && !it.host(role).reaches_host.contains(&false)
        };
        let demotion = run.record.times(|it| it == Event::Demoting(role)).find(|&demoted_at| {
            // These faults delay the news of the refusal, or end a session between two samples.
            let is_disturbing = |fault| {
                use Fault::*;
                matches!(
                    fault,
                    SlowNetwork(_) | ControllerFrozen(_) | ControllerDown(..) | HadoopController(_)
                ) || [SessionExpired(role), FalseExpiry(role), ZooKeeperDataLost].contains(&fault)
            };
            demoted_at > at + SAMPLE_INTERVAL
                && run.record.holds_in(at..demoted_at, is_in_charge)
                && !is_requested(run, role, demoted_at)
                && !run.faults_in(at..demoted_at).any(is_disturbing)
        });
        verdict.require(REFUSAL_HOLDS, demotion.is_none(), || format!("{role:?} at {demotion:?}"));
    }

    fn detail(self, role: Role) -> String {
        format!("{role:?} at {:?}", self.at)
    }
}
