//! Checks that an outage ends in time whenever the state of the cluster makes a failover possible.
//! The comparison cannot do this, because Hadoop's ZKFC never replaces a lost host.

use std::ops::Range;
use std::time::Duration;

use failover::simulation::ControllerEvent::{LockCreated, PromotionDecided, SessionOpened};
use test_support::fault::{Fault, Packets, Role, Shutdown};

use super::actions::{SPARED_SECONDS, is_silent_host};
use super::leases::{BindingLease, binding_leases, must_have_lease};
use super::scripts::{CONNECT_TIMEOUT, script_runs, time_before_script};
use super::{Run, Verdict, seconds};
use crate::ha::record::{Event, Health, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::longest_session_timeout;

pub(super) const LOST_HOST: &str = "a standby replaces a lost host in time";
pub(super) const CRASHED: &str = "a standby replaces a crashed NameNode in time";
pub(super) const UNHEALTHY: &str = "a standby replaces an unhealthy NameNode in time";
pub(super) const HUNG: &str = "a standby replaces a hung NameNode in time";
pub(super) const VACANT: &str = "a NameNode fills the vacant active role in time";

/// The time that a failover may take in addition to the session timeout and the transition.
pub(super) const FAILOVER_TIMEOUT: Duration = seconds(20);

/// The time for which a stopping controller waits for a failover whose demotion has been sent.
pub(super) const EXTENDED_STOP_TIMEOUT: Duration = seconds(8);

/// The timeout of a health check, plus the wait for a paused JVM.
pub(super) const HANG_TIMEOUT: Duration = seconds(45 + 20);

/// The number of times that a failover may wait for a slow server, apart from the transition.
const SLOW_STEPS: u32 = 5;

/// The number of samples in which the holder of the lock reserves the lease of a silent host.
const RESERVATION_SAMPLES: usize = 80;

/// The longest outage of ZooKeeper after which a lease record still counts.
const MAX_ZOOKEEPER_OUTAGE: Duration = seconds(50);

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    let leases = binding_leases(run);
    let scripts = script_runs(run);
    let timeout = longest_session_timeout(run.schedule) + FAILOVER_TIMEOUT;
    for &candidate in run.schedule.roles() {
        let takeover = Takeover { run, leases: &leases, candidate };
        let mut waited = Duration::ZERO;
        let mut detection = Duration::ZERO;
        let mut fencing = Duration::ZERO;
        for sample in &run.record.samples {
            if serves_clients(sample) || !takeover.is_possible(sample) {
                waited = Duration::ZERO;
                detection = Duration::ZERO;
                fencing = Duration::ZERO;
            } else if !sample.services.contains(&Service::Changing)
                && !scripts.iter().any(|script| script.period.contains(&sample.at))
            {
                waited += SAMPLE_INTERVAL;
                detection = detection.max(detection_time(run, sample, waited));
                fencing = fencing.max(takeover.unavoidable_wait(sample));
                verdict.require(
                    takeover.property(sample),
                    waited <= timeout + detection + fencing,
                    || {
                        format!(
                            "{candidate:?} could have taken over for {waited:?} at {:?}",
                            sample.at
                        )
                    },
                );
            }
        }
    }
}

/// Returns the time that the lock holder may need to notice the failure of its NameNode.
fn detection_time(run: Run<'_>, sample: &Sample, waited: Duration) -> Duration {
    let is_waiting = |role: &Role| {
        let host = sample.host(*role);
        host.reaches_zookeeper && matches!(host.health, Health::Hung | Health::Stopped)
    };
    let Some(holder) = sample.lock_holder.filter(is_waiting) else { return Duration::ZERO };
    // A new process starts its timeouts again. So does a reconnection, after which Hadoop's ZKFC
    // repeats the promotion too. Both need a fault, so a controller cannot extend its own deadline.
    let last = |step| run.record.last(Event::Controller(holder, step), sample.at);
    let restarted_at = last(SessionOpened).max(last(PromotionDecided)).filter(|at| {
        let recently = at.saturating_sub(FAILOVER_TIMEOUT)..=*at;
        let mut changes = run.schedule.faults.iter().flat_map(|it| [it.1.start, it.1.end]);
        changes.any(|change| recently.contains(&change))
    });
    HANG_TIMEOUT + restarted_at.map_or(Duration::ZERO, |at| waited.saturating_sub(sample.at - at))
}

struct Takeover<'a> {
    run: Run<'a>,
    leases: &'a [BindingLease],
    candidate: Role,
}

impl Takeover<'_> {
    /// Returns the time that slow servers cost, and that a silent host gets before a script.
    fn unavoidable_wait(&self, sample: &Sample) -> Duration {
        // A second partition may drop the packets with which a firewall rejects the connection.
        let drops = |fault| matches!(fault, Fault::Partitioned(_, _, Packets::Dropped));
        let is_silent = |old: Role| {
            is_silent_host(self.run, sample, self.candidate, old)
                || !sample.host(self.candidate).reaches_host[old as usize]
                    && self.run.schedule.faults_at(sample.at).any(drops)
        };
        let attempts = u32::from(sample.breadcrumb.is_some_and(is_silent));
        time_before_script(self.run.schedule.fencing) * attempts
            + self.run.delay(sample.at, |_| true) * SLOW_STEPS
    }

    fn is_possible(&self, sample: &Sample) -> bool {
        let is_other = |role: &Role| *role != self.candidate;
        let is_passive = |role| matches!(sample.service(role), Service::Down | Service::Standby);
        sample.host(self.candidate).can_become_active()
            // A write of an active candidate may be waiting for TCP after a partition.
            && sample.service(self.candidate) != Service::ReadsOnly
            && sample.is_formatted
            && !self.is_blocked_by_own_session(sample)
            && !self.run.record.may_be_paused(sample.at)
            && sample.lock_holder.filter(is_other).is_none_or(|holder| must_yield(sample, holder))
            && match sample.breadcrumb {
                Some(old) => old == self.candidate || self.can_fence(sample, old),
                None => Role::ALL.into_iter().filter(is_other).all(is_passive),
            }
    }

    /// Whether the lock belongs to a session that ZooKeeper has wrongly reported as expired.
    fn is_blocked_by_own_session(&self, sample: &Sample) -> bool {
        let length = longest_session_timeout(self.run.schedule).as_secs() + 2;
        let mut faults = self.run.recent_faults(sample.at, length);
        sample.lock_holder == Some(self.candidate)
            && faults.any(|fault| fault == Fault::FalseExpiry(self.candidate))
    }

    fn can_fence(&self, sample: &Sample, old: Role) -> bool {
        let host = sample.host(old);
        let last = |event| self.run.record.last(event, sample.at);
        // An attempt waits for SSH's timeout, and with a script also for Hadoop's graceful step.
        let has_script = self.run.schedule.fencing.script().is_some();
        let attempt = seconds(15) + CONNECT_TIMEOUT * u32::from(has_script);
        if host.health == Health::Down
            && let Some(at) = last(Event::FencingConfirmed(old))
            && self.can_use_confirmation(at..sample.at)
            // A confirmation is used after the first attempt.
            && (at + attempt <= sample.at
                || sample.host(self.candidate).reaches_host[old as usize])
            && self
                .run
                .record
                .samples_in(at..sample.at)
                .iter()
                .all(|it| it.host(old).health == Health::Down)
        {
            return true;
        }
        if !sample.host(self.candidate).reaches_host[old as usize] {
            let mut leases = self.leases.iter().filter(|lease| lease.holder == old);
            return leases.any(|lease| self.can_rely_on(lease, sample.at));
        }
        match host.health {
            Health::Busy => {
                let is_waiting = |it: &Sample| {
                    it.host(old).health == Health::Busy
                        && it.host(self.candidate).reaches_host[old as usize]
                        && it.lock_holder != Some(old)
                        && !self.run.record.may_be_paused(it.at)
                };
                host.is_killable && self.has_witnessed(sample, SPARED_SECONDS, is_waiting)
            }
            Health::Healthy | Health::Unhealthy => host.is_killable || host.accepts_demotion,
            Health::Down => host.is_killable,
            Health::Stopped | Health::Hung => {
                host.is_killable || self.has_hung_with_lease(sample, old)
            }
        }
    }

    /// Whether no controller can have claimed a confirmation, which is used only once, and have
    /// lost its session or its process before it wrote the breadcrumb.
    fn can_use_confirmation(&self, period: Range<Duration>) -> bool {
        let is_undisturbed = |role: Role| {
            let locked_at = self.run.record.last(Event::Controller(role, LockCreated), period.end);
            locked_at.is_none()
                || self.run.keeps_process(role, period.clone())
                    && self.run.is_connected(role, period.clone())
                    && !self
                        .run
                        .has_new_fault(period.clone(), |it| it == Fault::SessionExpired(role))
        };
        let old = self.run.record.sample_before(period.end).and_then(|it| it.breadcrumb);
        Role::ALL.into_iter().filter(|role| Some(*role) != old).all(is_undisturbed)
    }

    /// Whether a NameNode had a lease when it stopped responding, and nothing else has failed
    /// since.
    fn has_hung_with_lease(&self, now: &Sample, old: Role) -> bool {
        let earlier = self.run.record.samples_in(Duration::ZERO..now.at);
        let healthy = earlier.iter().rfind(|it| it.host(old).health == Health::Healthy);
        healthy.is_some_and(|healthy| {
            let is_only_obstacle = |fault| {
                [Fault::SshDown(old), Fault::GcPause(old), Fault::NameNodeFrozen(old)]
                    .contains(&fault)
            };
            self.run.faults_in(healthy.at..now.at).all(is_only_obstacle)
                && must_have_lease(self.run, old, healthy.at)
                && self
                    .run
                    .record
                    .samples_in(healthy.at..now.at)
                    .iter()
                    .all(|it| it.host(self.candidate).is_candidate())
        })
    }

    /// Whether a condition has held for this many seconds, throughout which one process of the
    /// candidate's controller could have taken over.
    fn has_witnessed(&self, now: &Sample, length: u64, holds: impl Fn(&Sample) -> bool) -> bool {
        let process = now.host(self.candidate).controller;
        let expiries = [Fault::SessionExpired(self.candidate), Fault::FalseExpiry(self.candidate)];
        now.at >= seconds(length)
            && !self.run.recent_faults(now.at, length).any(|fault| expiries.contains(&fault))
            && self.run.record.recent_samples(now.at, length).iter().rev().all(|sample| {
                let host = sample.host(self.candidate);
                holds(sample) && host.can_become_active() && host.controller == process
            })
    }

    /// Whether the candidate has witnessed the loss. A controller that joins later cannot tell
    /// whether the lease was still being enforced when the host was lost.
    fn can_rely_on(&self, lease: &BindingLease, at: Duration) -> bool {
        let record = self.run.record;
        let since = record.samples_in(lease.period.start.saturating_sub(seconds(5))..at);
        let hosts = || since.iter().map(|sample| sample.host(self.candidate));
        let outage = || SAMPLE_INTERVAL * hosts().filter(|it| !it.reaches_zookeeper).count() as u32;
        // A NameNode that outlives the shutdown of its controller loses its lease.
        let survives_shutdown = |it: &Sample| {
            let host = it.host(lease.holder);
            !host.is_up && matches!(host.health, Health::Hung | Health::Stopped)
        };
        // A controller that has seen the host silent with the lock has reserved the lease.
        let is_reserving = |it: &Sample| {
            it.lock_holder == Some(self.candidate) && it.host(self.candidate).can_become_active()
        };
        let has_witnessed_loss = || {
            let gap = hosts().position(|host| !host.is_candidate());
            gap.is_none_or(|gap| {
                gap > RESERVATION_SAMPLES
                    && since[gap - RESERVATION_SAMPLES..gap].iter().all(is_reserving)
            })
        };
        lease.period.contains(&at)
            && hosts().all(|host| host.supports_leases) && has_witnessed_loss()
            && outage() < MAX_ZOOKEEPER_OUTAGE
            && !self.was_disturbed(lease, at)
            // The watchdog withdraws the lease if the controller hangs or crashes during the shutdown
            // of its host.
            && !since.iter().any(|it| self.fails_in_shutdown(it, lease.holder))
            && !since.iter().any(survives_shutdown)
            && record.last(Event::PauseRequested, at) < Some(lease.period.start)
    }

    fn fails_in_shutdown(&self, sample: &Sample, role: Role) -> bool {
        let has = |fault| self.run.schedule.faults_at(sample.at).any(|it| it == fault);
        let began = self
            .run
            .spans(Fault::HostShutdown(role))
            .any(|span| (span.start..span.start + seconds(1)).contains(&sample.at));
        began
            && (has(Fault::ControllerFrozen(role))
                || has(Fault::ControllerDown(role, Shutdown::Crash)))
    }

    /// Whether a later fault has hit a standby's session, or has delayed the lock until the lease
    /// record looked too old. The controller then waits for a fencing method, as Hadoop's ZKFC
    /// does.
    fn was_disturbed(&self, lease: &BindingLease, at: Duration) -> bool {
        use Fault::*;
        let begun = lease.period.start;
        let max_age = longest_session_timeout(self.run.schedule) * 3 / 2 + seconds(2);
        let mut locks =
            self.run.record.times(|it| it == Event::Controller(self.candidate, LockCreated));
        let is_late = locks.find(|time| *time >= begun).is_some_and(|time| time > begun + max_age);
        let later = self
            .run
            .schedule
            .faults
            .iter()
            .filter(|it| (begun + seconds(1)..at).contains(&it.1.start));
        later.map(|timed| timed.0).any(|fault| match fault {
            SessionExpired(role)
            | FalseExpiry(role)
            | ResponseLost(role)
            | Reconnection(role)
            | ControllerFrozen(role) => role != lease.holder,
            Partitioned(role, ..) => role != lease.holder && is_late,
            ZooKeeperDown(_) | ZooKeeperServerDown(_) => is_late,
            _ => false,
        })
    }

    fn property(&self, sample: &Sample) -> &'static str {
        let Some(old) = sample.breadcrumb.filter(|old| *old != self.candidate) else {
            return VACANT;
        };
        match sample.host(old).health {
            _ if !sample.host(self.candidate).reaches_host[old as usize] => LOST_HOST,
            Health::Down => CRASHED,
            Health::Unhealthy | Health::Busy => UNHEALTHY,
            Health::Hung | Health::Stopped => HUNG,
            Health::Healthy => VACANT,
        }
    }
}

/// Whether the holder of the lock will lose it, or has a reason to release it.
fn must_yield(sample: &Sample, holder: Role) -> bool {
    let host = sample.host(holder);
    host.controller.is_none()
        || !host.reaches_zookeeper
        || host.runs_zkfc_rs && !host.is_candidate()
}

/// Whether a NameNode is active, and does not reject its clients because it is overloaded.
fn serves_clients(sample: &Sample) -> bool {
    let serves = |role| sample.service(role) == Service::Serving;
    Role::ALL.into_iter().any(|role| serves(role) && sample.host(role).health != Health::Busy)
}
