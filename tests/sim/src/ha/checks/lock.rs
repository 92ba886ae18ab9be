//! Checks the moments at which a controller must leave the lock to another, or must release it. A
//! mistake here costs only seconds or one failover, which the comparison with Hadoop's ZKFC
//! accepts.

use std::ops::Range;
use std::time::Duration;

use failover::simulation::ControllerEvent::{LockConfirmed, LockCreated, PromotionDecided};
use test_support::fault::{Fault, Role, Shutdown};
use test_support::schedule::TimedFault;

use super::scripts::script_runs;
use super::{Run, Verdict, seconds};
use crate::ha::record::{Event, Health, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::{longest_session_timeout, session_timeout};

pub(super) const ACTIVE_FIRST: &str = "after an outage, the active NameNode gets the lock first";
pub(super) const READY_FIRST: &str = "a ready standby gets the lock before one in safe mode";
pub(super) const RELEASED: &str = "the lock is released if the NameNode has not stayed active";

/// The time within which a controller releases the lock. It covers the stop timeout.
const RELEASE_TIMEOUT: Duration = seconds(5);

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    for &role in run.schedule.roles() {
        let controller = Contender { run, role };
        controller.check_outages(verdict);
        controller.check_safe_mode(verdict);
        let failures = controller.failed_promotions().chain(controller.exits_of_namenode());
        for at in failures.chain(controller.stops_while_fencing()) {
            controller.check_release(at, verdict);
        }
    }
}

/// The controller of one host.
#[derive(Clone, Copy)]
struct Contender<'a> {
    run: Run<'a>,
    role: Role,
}

impl Contender<'_> {
    /// Checks the session timeout that follows each outage which this controller must have noticed.
    fn check_outages(self, verdict: &mut Verdict) {
        let Self { run, role } = self;
        let is_cut = |it: &Sample| !it.host(role).reaches_zookeeper;
        for part in run.record.samples.chunk_by(|one, next| is_cut(one) == is_cut(next)) {
            let outage = part[0].at..part[part.len() - 1].at;
            let Some(active) = part[0].lock_holder.filter(|holder| *holder != role) else {
                continue;
            };
            if !is_cut(&part[0])
                || outage.end - outage.start < longest_session_timeout(run.schedule) * 2 / 3
            {
                continue;
            }
            let must_wait = |it: &&Sample| {
                it.service(active) == Service::Serving
                    && it.host(active).health == Health::Healthy
                    && it.host(role).reaches_host[active as usize]
                    && self.is_undisturbed_standby(outage.start.saturating_sub(seconds(2))..it.at)
            };
            let after = outage.end..outage.end + session_timeout(run.schedule);
            let waiting = run.record.samples_in(after).iter().take_while(must_wait);
            if let Some(last) = waiting.filter(|it| it.lock_holder != Some(active)).last() {
                let holds = !self.has_taken_lock(outage.end..last.at);
                verdict.require(ACTIVE_FIRST, holds, || self.detail(last.at));
            }
        }
    }

    /// Checks the two seconds after another controller has lost the lock.
    fn check_safe_mode(self, verdict: &mut Verdict) {
        let Self { run, role } = self;
        let is_release = |pair: &&[Sample]| {
            pair[0].host(role).is_in_safe_mode
                && pair[0].lock_holder.is_some()
                && pair[0].lock_holder != pair[1].lock_holder
        };
        for pair in run.record.samples.windows(2).filter(is_release) {
            let head_start = pair[0].at..pair[0].at + seconds(2);
            let period = pair[0].at.saturating_sub(seconds(4))..head_start.end;
            // An earlier wait for the lock would count towards the head start.
            let earlier = pair[0].at.saturating_sub(seconds(4))..pair[0].at;
            let was_held = run.record.holds_in(earlier, |it| it.lock_holder == pair[0].lock_holder);
            let is_ready = |other: Role| {
                run.keeps_process(other, period.clone())
                    && run.record.holds_in(period.clone(), |it| {
                        it.host(role).is_in_safe_mode
                            && it.host(role).reaches_host[other as usize]
                            && it.host(other).can_become_active()
                            && !it.host(other).is_in_safe_mode
                    })
            };
            if was_held
                && Role::ALL.into_iter().any(|it| Some(it) != pair[0].lock_holder && is_ready(it))
                && self.is_undisturbed_standby(period.clone())
            {
                let holds = !self.has_taken_lock(head_start);
                verdict.require(READY_FIRST, holds, || self.detail(pair[0].at));
            }
        }
    }

    /// Whether one process has been a candidate throughout, knew all NameNodes, could rely on their
    /// prompt responses, and was not asked to take over.
    fn is_undisturbed_standby(self, period: Range<Duration>) -> bool {
        let Self { run, role } = self;
        let is_disturbing = |fault| {
            use Fault::*;
            match fault {
                ControllerDown(_, Shutdown::Stop) | HostShutdown(_) | HadoopController(_) => true,
                SlowNetwork(_) | ZooKeeperDataLost => true,
                FailoverTo(host) | Reconfigured(host, _) | Renamed(host) => host == role,
                _ => false,
            }
        };
        run.keeps_process(role, period.clone())
            && run.record.holds_in(period.clone(), |it| {
                it.host(role).is_candidate()
                    && (it.service(role) == Service::Standby || it.lock_holder == Some(role))
            })
            && !run.faults_in(Duration::ZERO..period.end).any(is_disturbing)
    }

    /// Returns the times of the promotions that the NameNode has rejected.
    fn failed_promotions(self) -> impl Iterator<Item = Duration> {
        let Self { run, role } = self;
        let rejects = move |it: &Sample| {
            let host = it.host(role);
            it.service(role) == Service::Standby
                && host.runs_zkfc_rs
                && host.health == Health::Healthy
                && !host.accepts_promotion
        };
        let decided = run.record.times(move |it| it == Event::Controller(role, PromotionDecided));
        decided.filter(move |at| {
            let period = *at..*at + RELEASE_TIMEOUT;
            run.record.holds_in(period.clone(), rejects) && run.keeps_process(role, period)
        })
    }

    /// Returns the times at which the active NameNode has exited, and its controller had to notice
    /// that.
    fn exits_of_namenode(self) -> impl Iterator<Item = Duration> {
        let Self { run, role } = self;
        let has_exited = move |pair: &&[Sample]| {
            !matches!(pair[0].service(role), Service::Down | Service::Standby)
                && pair[1].service(role) == Service::Down
        };
        let exits = run.record.samples.windows(2).filter(has_exited).map(|pair| pair[1].at);
        exits.filter(move |&at| {
            let period = at.saturating_sub(seconds(3))..at + RELEASE_TIMEOUT;
            let is_running = run.keeps_process(role, period.clone())
                && run.record.holds_in(period.clone(), |it| it.host(role).runs_zkfc_rs);
            // A stopping controller waits for the step-down that it has requested.
            let demoting_at = run.record.last(Event::Demoting(role), at);
            let is_stop = |fault| fault == Fault::ControllerDown(role, Shutdown::Stop);
            let is_stopping = demoting_at > run.record.last(Event::Demoted(role), at)
                && run.recent_faults(at, 0).any(is_stop)
                && !run.recent_faults(at.saturating_sub(seconds(1)), 0).any(is_stop)
                && !run.has_new_fault(at - SAMPLE_INTERVAL..period.end, |it| !is_stop(it));
            (is_running || is_stopping)
                && run.record.holds_in(at..at + seconds(2), |it| it.service(role) == Service::Down)
                && run.record.holds_in(period, |it| !run.record.may_be_paused(it.at))
        })
    }

    /// Returns the times at which the controller got a signal to exit while it was fencing.
    /// During a script, the lock must stay as long as that of Hadoop's ZKFC.
    fn stops_while_fencing(self) -> impl Iterator<Item = Duration> {
        let Self { run, role } = self;
        let signals = [Shutdown::Stop, Shutdown::Reload].map(|it| Fault::ControllerDown(role, it));
        let faults = run.schedule.faults.iter().filter(move |it| signals.contains(&it.0));
        faults.map(|TimedFault(_, span)| span.start).filter(move |&at| {
            let last = |step, until| run.record.last(Event::Controller(role, step), until);
            let Some(locked_at) = last(LockCreated, at) else { return false };
            let before = locked_at.saturating_sub(seconds(2))..at;
            let is_standby = |it: &Sample| {
                it.service(role) == Service::Standby && it.host(role).health == Health::Healthy
            };
            let is_abrupt = |fault| {
                fault == Fault::ControllerDown(role, Shutdown::Crash)
                    || [Fault::ControllerFrozen(role), Fault::PowerLoss(role)].contains(&fault)
            };
            last(PromotionDecided, at + RELEASE_TIMEOUT) < Some(locked_at)
                && !script_runs(run).iter().any(|it| it.role == role && it.period.contains(&at))
                && run.keeps_process(role, before.clone())
                && run.record.holds_in(before, |it| is_standby(it) && it.host(role).runs_zkfc_rs)
                && !run.faults_in(at..at + RELEASE_TIMEOUT).any(is_abrupt)
        })
    }

    fn check_release(self, at: Duration, verdict: &mut Verdict) {
        let Self { run, role } = self;
        let period = at..at + RELEASE_TIMEOUT;
        let is_holder = |it: &Sample| it.lock_holder == Some(role);
        if run.is_connected(role, period.clone()) && period.end < run.record.duration() {
            // The next process can take over the lock, and then has the chance to use it.
            let is_resumed = !run.keeps_process(role, period.clone())
                && run.record.last(Event::Controller(role, LockConfirmed), period.end) > Some(at);
            let holds = !run.record.holds_in(period.clone(), is_holder)
                || self.has_taken_lock(at + Duration::from_millis(1)..period.end)
                || is_resumed;
            verdict.require(RELEASED, holds, || self.detail(at));
        }
    }

    fn has_taken_lock(self, period: Range<Duration>) -> bool {
        let locked = Event::Controller(self.role, LockCreated);
        self.run.record.times(|event| event == locked).any(|at| period.contains(&at))
    }

    fn detail(self, at: Duration) -> String {
        format!("{:?} at {at:?}", self.role)
    }
}
