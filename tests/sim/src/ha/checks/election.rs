//! Checks that each controller has the place in the election that its NameNode's state requires. A
//! wrong place does harm only together with a later fault, so the outcome alone rarely shows it.

use std::time::Duration;

use failover::simulation::ControllerEvent::LockCreated;
use test_support::fault::{Fault, JournalEvent, Role, Server};

use super::deadlines::EXTENDED_STOP_TIMEOUT;
use super::exceptions::is_requested;
use super::properties::PAUSE_HOLDS;
use super::{Run, Verdict, seconds, stalls};
use crate::ha::record::{Event, Health, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::{longest_session_timeout, session_timeout};

pub(super) const LOCK_KEPT: &str = "a controller keeps the lock of its healthy active NameNode";
pub(super) const RECLAIMS: &str = "the controller of the active NameNode takes a free lock";
pub(super) const DEMOTES: &str = "a controller demotes its NameNode if another holds the lock";
pub(super) const JOINS: &str = "the controller of a healthy standby is in the election";

/// The time in which a controller reconnects, and in which the delay after a failover ends.
const REACTION_SECONDS: u64 = 16;

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    for pair in run.record.samples.windows(2) {
        if let Some(role) =
            pair[0].lock_holder.filter(|_| pair[1].lock_holder != pair[0].lock_holder)
        {
            check_loss_of_lock(run, role, &pair[1], verdict);
        }
    }
    for &role in run.schedule.roles() {
        check_position(run, role, verdict);
        for at in run.record.times(|event| event == Event::Controller(role, LockCreated)) {
            check_pause(run, role, at, verdict);
        }
    }
}

fn check_loss_of_lock(run: Run<'_>, role: Role, now: &Sample, verdict: &mut Verdict) {
    let record = run.record;
    let last = |event: fn(Role) -> Event| record.last(event(role), now.at);
    let stall = stalls::recent_stall(run, role, now.at);
    // The successor's graceful step follows the release within milliseconds.
    let is_being_fenced =
        stall.is_some() && last(Event::Demoting) > now.at.checked_sub(SAMPLE_INTERVAL);
    let is_active = !matches!(now.service(role), Service::Down | Service::Standby)
        && (last(Event::Demoting) <= last(Event::Promoting) || is_being_fenced);
    let length = longest_session_timeout(run.schedule).as_secs() + 5;
    let recent = record.recent_samples(now.at, length);
    if !is_active || recent.iter().any(|it| !it.host(role).reaches_zookeeper) {
        return;
    }
    let has_failed = |it: &Sample| matches!(it.host(role).health, Health::Unhealthy | Health::Busy);
    let is_hung = |it: &&Sample| it.host(role).health == Health::Hung;
    let hung = record.recent_samples(now.at, 70).iter().filter(is_hung).count();
    // The session of a process that has exited lasts for at least two thirds of its timeout.
    let expiry = session_timeout(run.schedule) * 3 / 5;
    let has_expired = recent.iter().any(|it| {
        it.at + expiry <= now.at
            && (!it.host(role).runs_zkfc_rs || it.host(role).controller.is_none())
    });
    let is_reason = |fault| {
        use Fault::*;
        match fault {
            SessionExpired(host)
            | FalseExpiry(host)
            | ControllerFrozen(host)
            | NameNodeFrozen(host)
            | HadoopController(host)
            | PromotionHangs(host)
            | ManualDemotion(host)
            | Partitioned(host, ..)
            // The NameNode can report its bad health between two samples in which it hangs.
            | NameNodeUnhealthy(host)
            | NameNodeBusy(host) => host == role,
            Journal(JournalEvent::Roll) => false,
            ZooKeeperDataLost | ZooKeeperServerDown(_) | Journal(_) => true,
            _ => false,
        }
    };
    // A controller that is asked to cede releases the lock even if its NameNode does not step down.
    let is_request = |fault| matches!(fault, Fault::FailoverTo(target) if target != role);
    // A transition that waits for the JournalNodes uses no CPU time, so its timeout is not extended.
    let has_timed_out = !run.delay(now.at, |slow| slow == Server::JournalNodes).is_zero()
        && record
            .recent_samples(now.at.saturating_sub(seconds(1)), 58)
            .iter()
            .all(|it| it.service(role) == Service::Changing);
    // Like Hadoop's ZKFC, a controller handles a failed health check only after its activation.
    let has_failed_earlier = last(Event::Promoted).is_some_and(|at| now.at < at + seconds(1))
        && record
            .last(Event::Controller(role, LockCreated), now.at)
            .is_some_and(|locked_at| record.samples_in(locked_at..now.at).iter().any(has_failed));
    let has_reason = recent.iter().any(has_failed)
        || has_failed_earlier
        || SAMPLE_INTERVAL * hung as u32 >= seconds(44)
        || has_expired
        || has_timed_out
        || run.recent_faults(now.at, length + run.schedule.transition_seconds).any(is_reason)
        || run.recent_faults(now.at, 60).any(is_request)
            && recent.iter().any(|it| {
                is_hung(&it)
                    || run.is_too_slow_to_step_down(role, it.at)
                    || !it.host(role).accepts_demotion
                    || !it.host(role).reaches_journal
            })
        || recent.iter().all(|it| it.breadcrumb != Some(role) || it.lock_holder != Some(role));
    if !has_reason && let Some(stalled) = stall {
        return stalls::check_release(run, role, stalled, verdict);
    }
    verdict.require(LOCK_KEPT, has_reason, || format!("{role:?} has lost it at {:?}", now.at));
}

fn check_position(run: Run<'_>, role: Role, verdict: &mut Verdict) {
    let wrong_position = |it: &Sample| {
        let host = it.host(role);
        if !host.is_candidate() || !host.reaches_zookeeper || !it.is_formatted {
            return None;
        }
        let is_other = it.lock_holder.is_some_and(|holder| holder != role);
        match it.service(role) {
            Service::Serving if it.lock_holder.is_none() && it.breadcrumb == Some(role) => {
                Some(RECLAIMS)
            }
            Service::Serving if is_other && host.accepts_demotion => Some(DEMOTES),
            // While its znode is missing, a controller retries at intervals of up to 30 s.
            Service::Standby if is_other && !host.watches_lock => {
                let is_loss = |fault| fault == Fault::ZooKeeperDataLost;
                // A new session is a write, which waits for up to two syncs. ZooKeeper's Java client
                // allows a third of the session timeout for that.
                let sync = run.delay(it.at, |slow| slow == Server::ZooKeeperDisks);
                let can_open_session = sync * 2 < session_timeout(run.schedule) / 3;
                (can_open_session && !run.recent_faults(it.at, 15).any(is_loss)).then_some(JOINS)
            }
            _ => None,
        }
        .filter(|property| *property == RECLAIMS || !run.record.may_be_paused(it.at))
        .map(|property| (property, host.controller))
    };
    let mut since: Option<(_, Duration)> = None;
    for sample in &run.record.samples {
        since = wrong_position(sample).map(|position| match since {
            Some((earlier, at)) if earlier == position => (position, at),
            _ => (position, sample.at),
        });
        if let Some(((property, _), at)) = since {
            // Opening a session and checking the lock take three round trips each.
            let slow = run.delay(sample.at, |slow| matches!(slow, Server::ZooKeeper(_)));
            let holds = sample.at < at + seconds(REACTION_SECONDS) + slow * 6;
            verdict.require(property, holds, || format!("{role:?} since {at:?}"));
        }
    }
}

fn check_pause(run: Run<'_>, role: Role, at: Duration, verdict: &mut Verdict) {
    let record = run.record;
    let is_standby = |it: &Sample| {
        let host = it.host(role);
        it.service(role) == Service::Standby && host.runs_zkfc_rs && host.reaches_zookeeper
    };
    // A request can wait in a frozen controller or in a partition for a long time.
    let is_void = |fault| {
        matches!(fault, Fault::ZooKeeperDataLost | Fault::HadoopController(_))
            || fault == Fault::FailoverTo(role)
    };
    // A pause cannot cancel a demotion, so a stopping controller finishes its failover.
    let finishes_failover = |paused_at| {
        Role::ALL.into_iter().filter(|old| *old != role).any(|old| {
            record.last(Event::Demoting(old), paused_at).is_some_and(|began| {
                is_requested(run, old, began)
                    && at <= began + EXTENDED_STOP_TIMEOUT
                    && record.last(Event::Demoted(old), at) > Some(paused_at)
            })
        })
    };
    if let Some(paused_at) = record.last(Event::Paused, at)
        && paused_at + seconds(4) < at
        && !finishes_failover(paused_at)
        && record.last(Event::ResumeRequested, at) < Some(paused_at)
        && record.recent_samples(at, 4).iter().all(|it| it.at > at || is_standby(it))
        && !run.faults_in(Duration::ZERO..at).any(is_void)
    {
        verdict.require(PAUSE_HOLDS, false, || format!("{role:?} has taken the lock at {at:?}"));
    }
}
