//! The properties of self-fencing. Whether a NameNode must have a lease follows from the state of
//! the cluster, so a controller that never offers one cannot pass.

use std::ops::Range;
use std::time::Duration;

use failover::simulation::ControllerEvent::{EpochRaised, PromotionDecided, SessionOpened};
use test_support::fault::JournalEvent::IsolatedWithActive;
use test_support::fault::{Fault, Role, Server, Setting};

use super::{Run, Verdict, seconds};
use crate::ha::fault_traits::traits;
use crate::ha::record::{Event, Health, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::topology::{longest_session_timeout, session_timeout};

pub(super) const EXPIRES: &str = "an isolated NameNode is suspended in time";
pub(super) const RENEWED: &str = "a NameNode is not suspended while its lease can be renewed";
pub(super) const NOT_PAUSED: &str = "no NameNode is suspended during a pause";
pub(super) const NEEDED: &str = "no NameNode is suspended for a lease that cannot help";

/// The time that a healthy cluster may take to set up or withdraw a lease.
const SETUP_SECONDS: u64 = 8;

/// The delay of the JournalNodes from which their responses come too late to renew a lease.
const SLOWEST_RENEWAL: Duration = Duration::from_millis(1490);

/// A period in which a NameNode has a lease that its controller cannot withdraw, because the host
/// is down or does not reach ZooKeeper.
pub(super) struct BindingLease {
    pub(super) holder: Role,
    pub(super) period: Range<Duration>,
}

pub(super) fn binding_leases(run: Run<'_>) -> Vec<BindingLease> {
    let mut leases = Vec::new();
    for &holder in run.schedule.roles() {
        let is_cut = |it: &Sample| !it.host(holder).is_up || !it.host(holder).reaches_zookeeper;
        for part in run.record.samples.chunk_by(|one, next| is_cut(one) == is_cut(next)) {
            if is_cut(&part[0]) && must_have_lease(run, holder, part[0].at) {
                leases.push(BindingLease { holder, period: part[0].at..part[part.len() - 1].at });
            }
        }
    }
    leases
}

pub(super) fn must_have_lease(run: Run<'_>, holder: Role, at: Duration) -> bool {
    let before = run.record.samples_in(at.saturating_sub(seconds(SETUP_SECONDS))..at);
    let supports = |role: Role| {
        before.iter().all(|it| it.host(role).can_become_active() && it.host(role).supports_leases)
    };
    // The samples can miss a fault that takes effect just before the loss.
    let interferes = |fault| match fault {
        Fault::HostShutdown(_) => false,
        Fault::ControllerDown(..)
        | Fault::Reconfigured(..)
        | Fault::Renamed(_)
        | Fault::ResponseLost(_)
        | Fault::ZooKeeperDataLost
        | Fault::Paused => true,
        // The controller withdraws a lease that the JournalNodes are too slow to renew.
        Fault::Slow(Server::JournalNodes, millis) => {
            Duration::from_millis(millis.into()) >= SLOWEST_RENEWAL
        }
        // A renewal needs four round trips to ZooKeeper, so its record may look too old. The
        // controller leaves a server that is even slower.
        Fault::Slow(Server::ZooKeeper(_), millis) => (1000..4000).contains(&millis),
        // The controller loses its connection, and then cannot rewrite the record in time.
        Fault::Slow(Server::ZooKeeperDisks, millis) => {
            Duration::from_millis(millis.into()) > session_timeout(run.schedule) * 2 / 5
        }
        other => traits(other).can_start_failover,
    };
    let is_serving = |it: &Sample| {
        it.lock_holder == Some(holder) && it.is_settled() && !run.record.may_be_paused(it.at)
    };
    // A standby's registration disappears for a moment when its earlier session expires.
    let is_new_session =
        |event| matches!(event, Event::Controller(role, SessionOpened) if role != holder);
    let expiry = longest_session_timeout(run.schedule);
    let has_gap = run
        .record
        .times(is_new_session)
        .any(|opened| (opened + expiry / 2..opened + expiry + seconds(7)).contains(&at));
    // A reactivation writes a new breadcrumb, and the lease record follows a few milliseconds
    // later.
    let reactivated_at = run.record.last(Event::Controller(holder, PromotionDecided), at);
    !run.schedule.has_no_lease
        && (holder == Role::Active || !before.is_empty())
        && reactivated_at.is_none_or(|time| time + SAMPLE_INTERVAL * 2 < at)
        && !has_gap
        && before.iter().all(is_serving)
        && supports(holder)
        && run.schedule.roles().iter().any(|role| *role != holder && supports(*role))
        && !run.recent_faults(at, SETUP_SECONDS).any(interferes)
}

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    binding_leases(run).iter().for_each(|lease| check_expiry(run, lease, verdict));
    for &role in run.schedule.roles() {
        check_renewal(run, role, verdict);
        check_withdrawal(run, role, verdict);
        check_need(run, role, verdict);
    }
}

fn check_expiry(run: Run<'_>, lease: &BindingLease, verdict: &mut Verdict) {
    let role = lease.holder;
    // The lock renews the lease of 3 s for at most as long as the session is valid.
    let limit = longest_session_timeout(run.schedule).as_secs() * 2 / 3 + 4;
    for sample in run.record.samples_in(lease.period.start + seconds(limit)..lease.period.end) {
        let is_isolated = |it: &Sample| it.host(role).is_up && !it.host(role).reaches_journal;
        // The split-brain check has narrower exceptions for these faults.
        let obstacles = [Fault::NameNodeFrozen(role), Fault::Containerized(role)];
        if run.record.recent_samples(sample.at, limit).iter().all(is_isolated)
            && !run.faults_in(lease.period.start..sample.at).any(|fault| obstacles.contains(&fault))
            // The host can reach one JournalNode after another within a single poll.
            && run.recent_faults(sample.at, limit)
                .filter(|it| matches!(it, Fault::Journal(IsolatedWithActive(_))))
                .count()
                < 2
        {
            let detail = || format!("{role:?} serves at {:?}", sample.at);
            verdict.require(EXPIRES, !sample.service(role).serves_reads(), detail);
        }
    }
}

fn check_renewal(run: Run<'_>, role: Role, verdict: &mut Verdict) {
    let record = run.record;
    let is_rival = |event| match event {
        Event::Controller(other, EpochRaised) | Event::Promoting(other) => other != role,
        _ => false,
    };
    let needs_renewal = |it: &&Sample| {
        it.service(role) == Service::Frozen
            || it.service(role).serves_reads() && !it.host(role).reaches_zookeeper
    };
    for sample in record.samples.iter().filter(needs_renewal) {
        let promoted_at = record.last(Event::Promoting(role), sample.at).unwrap_or_default();
        // Another lock holder may have raised the epoch on a minority of the JournalNodes.
        let is_contested = |it: &Sample| it.lock_holder.is_some_and(|holder| holder != role);
        if record.recent_samples(sample.at, 6).iter().all(|it| it.host(role).reaches_journal)
            && !run.recent_faults(sample.at, 6).any(|fault| fault == Fault::ControllerFrozen(role))
            && run.delay(sample.at, |slow| slow == Server::JournalNodes) < SLOWEST_RENEWAL
            && !record.times(is_rival).any(|at| (promoted_at..sample.at).contains(&at))
        {
            let is_wrong = sample.host(role).health == Health::Stopped
                && record.is_suspended(role, sample.at)
                && !run
                    .recent_faults(sample.at, 0)
                    .any(|fault| fault == Fault::NameNodeFrozen(role))
                && !record.samples_in(promoted_at..sample.at).iter().any(is_contested);
            verdict.require(RENEWED, !is_wrong, || format!("{role:?} at {:?}", sample.at));
        }
    }
}

fn check_withdrawal(run: Run<'_>, role: Role, verdict: &mut Verdict) {
    let record = run.record;
    for paused_at in record.times(|event| event == Event::Paused) {
        let withdrawn_at = paused_at + seconds(SETUP_SECONDS);
        let mut resumes = record.times(|event| event == Event::ResumeRequested);
        let pause = withdrawn_at..resumes.find(|at| *at >= paused_at).unwrap_or(Duration::MAX);
        let can_withdraw =
            |it: &Sample| it.lock_holder == Some(role) && it.host(role).can_become_active();
        if record.samples_in(paused_at..withdrawn_at).iter().all(can_withdraw)
            && record.samples_in(pause.clone()).iter().any(|it| !it.host(role).reaches_zookeeper)
            && !run.faults_in(paused_at..pause.end).any(|fault| fault == Fault::ZooKeeperDataLost)
        {
            let found =
                record.times(|it| it == Event::Suspended(role)).find(|at| pause.contains(at));
            verdict.require(NOT_PAUSED, found.is_none(), || format!("{role:?} at {found:?}"));
        }
    }
}

/// Checks the outages of ZooKeeper before which the controller had a reason to withdraw the lease,
/// and the time to do so.
fn check_need(run: Run<'_>, role: Role, verdict: &mut Verdict) {
    let is_cut = |it: &Sample| !it.host(role).reaches_zookeeper;
    let could_rely = |it: &Sample, other: Role| {
        let host = it.host(other);
        other != role && host.runs_zkfc_rs && host.health != Health::Down && !host.is_observer
    };
    let reasons: [&dyn Fn(&Sample) -> bool; 3] = [
        &|it| !Role::ALL.into_iter().any(|other| could_rely(it, other)),
        &|it| !it.host(role).reaches_journal,
        &|it| {
            let disabled = Fault::Reconfigured(role, Setting::NoSelfFencing);
            run.schedule.faults_at(it.at).any(|fault| fault == disabled)
        },
    ];
    let notice = longest_session_timeout(run.schedule).max(seconds(10)) + seconds(5);
    for part in run.record.samples.chunk_by(|one, next| is_cut(one) == is_cut(next)) {
        let outage = part[0].at..part[part.len() - 1].at;
        let Some(since) = outage.start.checked_sub(notice) else { continue };
        let before = run.record.samples_in(since..outage.start);
        let can_withdraw =
            |it: &Sample| it.lock_holder == Some(role) && it.is_settled() && !is_cut(it);
        let runs = |it: &Sample| it.host(role).is_candidate();
        if is_cut(&part[0])
            && before.iter().all(can_withdraw)
            && run.record.recent_samples(outage.start, SETUP_SECONDS).iter().all(runs)
            && reasons.iter().any(|reason| before.iter().all(reason))
        {
            let mut suspensions = run.record.times(|event| event == Event::Suspended(role));
            let found = suspensions.find(|at| outage.contains(at));
            verdict.require(NEEDED, found.is_none(), || format!("{role:?} at {found:?}"));
        }
    }
}
