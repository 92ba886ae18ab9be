//! Checks that an outage ends in time whenever the state of the cluster makes a failover possible.
//! The comparison cannot do this, because Hadoop's ZKFC never replaces a lost host.

use std::time::Duration;

use failover::internal::ControllerEvent::{PromotionDecided, SessionOpened};
use test_support::fault::Role;

use super::leases::{BindingLease, binding_leases};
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

/// The timeout of a health check, plus the wait for a paused JVM.
pub(super) const HANG_TIMEOUT: Duration = seconds(45 + 20);

/// The longest outage of ZooKeeper after which a lease record still counts.
const MAX_ZOOKEEPER_OUTAGE: Duration = seconds(50);

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    let leases = binding_leases(run);
    let timeout = longest_session_timeout(run.schedule) + FAILOVER_TIMEOUT;
    for &candidate in run.schedule.roles() {
        let takeover = Takeover { run, leases: &leases, candidate };
        let mut waited = Duration::ZERO;
        let mut detection = Duration::ZERO;
        for sample in &run.record.samples {
            if sample.is_available() || !takeover.is_possible(sample) {
                waited = Duration::ZERO;
                detection = Duration::ZERO;
            } else if !sample.services.contains(&Service::Changing) {
                waited += SAMPLE_INTERVAL;
                detection = detection.max(detection_time(run, sample, waited));
                verdict.require(takeover.property(sample), waited <= timeout + detection, || {
                    format!("{candidate:?} could have taken over for {waited:?} at {:?}", sample.at)
                });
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
    fn is_possible(&self, sample: &Sample) -> bool {
        let is_other = |role: &Role| *role != self.candidate;
        let is_passive = |role| matches!(sample.service(role), Service::Down | Service::Standby);
        sample.host(self.candidate).can_become_active()
            // A write of an active candidate may be waiting for TCP after a partition.
            && sample.service(self.candidate) != Service::ReadsOnly
            && sample.is_formatted
            && !self.run.record.may_be_paused(sample.at)
            && sample.lock_holder.filter(is_other).is_none_or(|holder| must_yield(sample, holder))
            && match sample.breadcrumb {
                Some(old) => old == self.candidate || self.can_fence(sample, old),
                None => Role::ALL.into_iter().filter(is_other).all(is_passive),
            }
    }

    fn can_fence(&self, sample: &Sample, old: Role) -> bool {
        let host = sample.host(old);
        let last = |event| self.run.record.last(event, sample.at);
        if host.health == Health::Down
            && let Some(at) = last(Event::FencingConfirmed(old))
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
            // The fencing methods spare a starting or busy NameNode for a minute.
            Health::Busy => false,
            Health::Healthy | Health::Unhealthy => host.has_sshd || host.accepts_demotion,
            Health::Down | Health::Stopped | Health::Hung => host.has_sshd,
        }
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
        lease.period.contains(&at)
            && hosts().all(|host| host.is_candidate() && host.supports_leases)
            && outage() < MAX_ZOOKEEPER_OUTAGE
            && !since.iter().any(survives_shutdown)
            && record.last(Event::PauseRequested, at) < Some(lease.period.start)
    }

    fn property(&self, sample: &Sample) -> &'static str {
        let Some(old) = sample.breadcrumb.filter(|old| *old != self.candidate) else {
            return VACANT;
        };
        match sample.host(old).health {
            _ if !sample.host(self.candidate).reaches_host[old as usize] => LOST_HOST,
            Health::Down => CRASHED,
            Health::Unhealthy => UNHEALTHY,
            Health::Hung | Health::Stopped => HUNG,
            Health::Healthy | Health::Busy => VACANT,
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
