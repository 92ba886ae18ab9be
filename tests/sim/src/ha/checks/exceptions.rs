//! The differences from Hadoop's ZKFC that are accepted on purpose. Each has a row in
//! `tests/sim/README.md`, and is only as wide as its reason.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use failover::simulation::ControllerEvent::{
    EpochRaised, LeaseReliedOn, LockCreated, PromotionDecided, SessionOpened,
};
use test_support::fault::{Fault, Role, Server, Shutdown};
use test_support::schedule::TimedFault;

use super::deadlines::{FAILOVER_TIMEOUT, HANG_TIMEOUT};
use super::suspensions::has_reached_limit;
use super::{Run, seconds, stalls};
use crate::ha::record::{
    Event, Health, HostState, Loss, LostEdit, SAMPLE_INTERVAL, Sample, Service,
};
use crate::ha::topology::{has_unsafe_timeout, longest_session_timeout, session_timeout};

/// The names of the exceptions that a run needed.
pub(super) type Exceptions = BTreeSet<&'static str>;

pub(super) const PARTITIONED_HOST: &str = "a partitioned host is replaced";
pub(super) const EXPIRED_LEASE: &str = "a NameNode without a lease serves no reads";
pub(super) const BLOCKED_CLIENTS: &str = "clients wait for a NameNode that no script can stop";
pub(super) const SLOW_CHECKS: &str = "the checks before a promotion wait for a slow server";
pub(super) const UNENFORCED_LEASE: &str = "nothing can enforce the lease";
pub(super) const REQUESTED_FAILOVER: &str = "a requested failover takes place";
pub(super) const STARTUP_RACE: &str = "fencing races with a starting NameNode";
pub(super) const ELECTION_RACE: &str = "two controllers start at the same moment";
pub(super) const PAUSE: &str = "a pause prevents failovers";
pub(super) const SILENT_NAMENODE: &str = "a new session waits for its silent NameNode";
pub(super) const AWAITED_QUORUM: &str = "a takeover waits for a journal quorum";
pub(super) const UNLUCKY_TAKEOVER: &str = "a fault hits a short step of a takeover";
pub(super) const HUNG_PROMOTION: &str = "a hung promotion is abandoned";
pub(super) const LONG_HANG: &str = "a hang is noticed despite a reconnection";
pub(super) const EARLY_RETRY: &str = "a stopped standby releases the lock at once";
pub(super) const LOST_RELEASE: &str = "the release of the lock is lost in a partition";
pub(super) const INTERRUPTED: &str = "a later fault interrupts an accepted failover";
pub(super) const LOST_BREADCRUMB: &str = "ZooKeeper has lost the breadcrumb";
pub(super) const STALLED_DISK: &str = "a stalled NameNode is replaced";
pub(super) const UNSAFE_TIMEOUT: &str =
    "a client with an unsafe timeout retries after a suspension";

/// `ha.failover-controller.graceful-fence.rpc-timeout.ms`.
const GRACEFUL_TIMEOUT: Duration = seconds(5);

/// Returns the exception that allows a superseded NameNode to serve reads.
pub(super) fn for_stale_reads(run: Run<'_>, role: Role, at: Duration) -> Option<&'static str> {
    let record = run.record;
    // In a container, the watchdog of a hung controller can only withdraw the lease, which needs
    // ZooKeeper.
    let is_controller_hung = run.spans(Fault::ControllerFrozen(role)).any(|span| {
        (span.start..span.end + seconds(1)).contains(&at)
            && run.faults_in(span.start..at).any(|fault| fault == Fault::Containerized(role))
            && record.samples_in(span.start..at).iter().any(|it| !it.host(role).reaches_zookeeper)
    });
    // SIGCONT has undone the current suspension, and the controller has not yet had the chance to
    // learn of the new epoch.
    let is_informed =
        |it: &Sample| it.host(role).reaches_journal && it.host(role).health == Health::Healthy;
    let is_resumed_by_operator = record.is_suspended(role, at)
        && run.spans(Fault::NameNodeFrozen(role)).any(|span| {
            span.end <= at && record.last(Event::Suspended(role), at) <= Some(span.end)
        })
        && !record.recent_samples(at, 5).iter().all(is_informed);
    if is_controller_hung || is_resumed_by_operator || has_lost_watchdog(run, role, at) {
        return Some(UNENFORCED_LEASE);
    }
    was_forgotten(run, role, at).then_some(LOST_BREADCRUMB)
}

/// Returns the exception that allows the loss of an edit that was acknowledged from memory.
pub(super) fn for_lost_edit(run: Run<'_>, lost: LostEdit) -> Option<&'static str> {
    let term = term(run, lost.role, lost.acknowledged_at);
    let suspended_at = run.record.last(Event::Suspended(lost.role), lost.acknowledged_at);
    (has_unsafe_timeout(run.schedule) && suspended_at.is_some_and(|at| term.contains(&at)))
        .then_some(UNSAFE_TIMEOUT)
}

/// Returns the time from the last promotion of a NameNode until `until`.
fn term(run: Run<'_>, role: Role, until: Duration) -> RangeInclusive<Duration> {
    run.record.last(Event::Promoting(role), until).unwrap_or_default()..=until
}

/// Whether a controller has died together with its watchdog, and no other controller could notice
/// that before it relied on the lease record, which was still recent.
fn has_lost_watchdog(run: Run<'_>, role: Role, at: Duration) -> bool {
    let record = run.record;
    let is_relying = |event| matches!(event, Event::Controller(_, LeaseReliedOn | EpochRaised));
    let has_relied = record.times(is_relying).any(|time| term(run, role, at).contains(&time));
    // A lock holder that finds the host silent reserves the lease at once, and uses it later.
    let is_reserving = |time: Duration, event| {
        let Event::Controller(holder, LockCreated) = event else { return false };
        has_relied
            && record
                .sample_before(time)
                .is_some_and(|it| !it.host(holder).reaches_host[role as usize])
    };
    let steps =
        record.events.iter().filter(|(time, it)| is_relying(*it) || is_reserving(*time, *it));
    let mut raised = steps.map(|(time, _)| *time).filter(|time| term(run, role, at).contains(time));
    raised.any(|raised_at| {
        let is_enforced =
            |it: &&Sample| it.host(role).runs_zkfc_rs && it.host(role).reaches_zookeeper;
        let enforced = record.samples_in(Duration::ZERO..raised_at).iter().rfind(is_enforced);
        let enforced_at = enforced.map_or(Duration::ZERO, |sample| sample.at);
        // The age of the record does not include the time in which a candidate could not take over.
        let is_obstructed = |host: &HostState| host.is_candidate() && !host.can_become_active();
        let unenforced = record.samples_in(enforced_at..raised_at);
        let age = unenforced.iter().filter(|it| !it.hosts.iter().any(is_obstructed)).count();
        // A controller that is asked to stop withdraws the record itself, if it reaches ZooKeeper.
        let exit = enforced_at..enforced_at + seconds(4);
        let is_abrupt = |fault| {
            matches!(fault, Fault::ControllerDown(_, Shutdown::Crash) | Fault::ControllerFrozen(_))
        };
        let has_left_record = run.faults_in(exit.clone()).any(is_abrupt)
            || record.samples_in(exit).iter().any(|it| !it.host(role).reaches_zookeeper);
        run.faults_in(enforced_at..at).any(|fault| fault == Fault::Containerized(role))
            && has_left_record
            && SAMPLE_INTERVAL * age as u32
                <= longest_session_timeout(run.schedule) * 3 / 2 + seconds(10)
            && !record.recent_samples(at, 20).iter().all(|it| is_enforced(&it))
    })
}

/// Whether ZooKeeper has lost the breadcrumb of an active NameNode, and another NameNode was
/// promoted while the active NameNode could not respond to its query.
fn was_forgotten(run: Run<'_>, role: Role, at: Duration) -> bool {
    let earlier = run.record.samples_in(Duration::ZERO..at);
    let named_at = earlier.iter().rfind(|it| it.breadcrumb == Some(role)).map(|it| it.at);
    let named_at = named_at.unwrap_or_default();
    let was_silent = |&(time, event): &(Duration, Event)| {
        let Event::Promoting(other) = event else { return false };
        (named_at..at).contains(&time)
            && run.record.recent_samples(time, 6).iter().any(|it| {
                // Hadoop's ZKFC sends no query.
                !it.host(other).runs_zkfc_rs
                    || !it.host(other).reaches_host[role as usize]
                    || it.host(role).health != Health::Healthy
                    || it.service(role) == Service::Changing
            })
    };
    run.faults_in(named_at..named_at + SAMPLE_INTERVAL).any(|it| it == Fault::ZooKeeperDataLost)
        && run.record.events.iter().any(was_silent)
}

/// Returns the exception that allows a NameNode to lose its process or the active role.
pub(super) fn for_event(run: Run<'_>, at: Duration, event: Event) -> Option<&'static str> {
    let (Event::Lost(role, _) | Event::Demoting(role)) = event else { return None };
    if matches!(event, Event::Demoting(_)) && is_requested(run, role, at) {
        return Some(REQUESTED_FAILOVER);
    }
    if event == Event::Demoting(role) && has_lost_election_at_start(run, role, at) {
        return Some(ELECTION_RACE);
    }
    if event == Event::Lost(role, Loss::KilledByOwnController) && has_reached_limit(run, role, at) {
        return Some(EXPIRED_LEASE);
    }
    if event != Event::Lost(role, Loss::NoQuorum) && stalls::released_at(run, role, at).is_some() {
        return Some(STALLED_DISK);
    }
    if event == Event::Lost(role, Loss::KilledAtStartup)
        || event == Event::Lost(role, Loss::KilledByScript)
            && has_started_during_script(run, role, at)
    {
        return Some(STARTUP_RACE);
    }
    if matches!(event, Event::Lost(_, Loss::KilledOverSsh | Loss::KilledByScript))
        && run.record.is_suspended(role, at)
        && run.record.sample_before(at).is_some_and(|it| !it.host(role).runs_zkfc_rs)
    {
        return Some(EXPIRED_LEASE);
    }
    if event == Event::Lost(role, Loss::KilledOverSsh)
        && let Some(exception) = for_kill(run, role, at)
    {
        return Some(exception);
    }
    let promoting_since = run.record.last(Event::Promoting(role), at);
    let has_failed_in_promotion = run.spans(Fault::NameNodeUnhealthy(role)).any(|span| {
        promoting_since.is_some_and(|since| since.abs_diff(span.start) < seconds(1) / 2)
            && (span.start..span.end + seconds(2)).contains(&at)
    });
    if event == Event::Demoting(role) && has_failed_in_promotion {
        return Some(UNLUCKY_TAKEOVER);
    }
    // The hang may have ended during the graceful step, too late for a demotion.
    if promoting_since > run.record.last(Event::Promoted(role), at.saturating_sub(seconds(6)))
        && promoting_since.is_some_and(|since| since + seconds(60) <= at)
        && run.recent_faults(at, 6).any(|fault| fault == Fault::PromotionHangs(role))
    {
        return Some(HUNG_PROMOTION);
    }
    (event != Event::Lost(role, Loss::NoQuorum) && looked_powered_off(run, role, at))
        .then_some(PARTITIONED_HOST)
}

/// Whether the lock was free, and the winner's controller has started just before that of `role`.
fn has_lost_election_at_start(run: Run<'_>, role: Role, at: Duration) -> bool {
    let margin = seconds(1) / 2;
    let started_near = |role: Role| {
        run.schedule.faults.iter().find_map(|TimedFault(fault, span)| {
            let is_down = matches!(fault, Fault::ControllerDown(it, _) if *it == role);
            (is_down && span.end.abs_diff(at) < margin).then_some(span.end)
        })
    };
    let Some(own_start) = started_near(role) else { return false };
    Role::ALL.into_iter().filter_map(started_near).any(|start| {
        start < own_start
            && run.record.sample_before(start).is_some_and(|it| it.lock_holder.is_none())
    })
}

/// Whether a NameNode was down or still starting when the script that has just killed it began.
fn has_started_during_script(run: Run<'_>, role: Role, at: Duration) -> bool {
    let starts = run.record.times(|event| matches!(event, Event::ScriptStarted(..)));
    let Some(began) = starts.take_while(|it| *it <= at).last() else { return false };
    let earlier = run.record.samples_in(Duration::ZERO..began).iter();
    let mut states = earlier.rev().map(|sample| sample.host(role).health);
    // A starting NameNode counts as busy.
    states.find(|health| *health != Health::Busy) == Some(Health::Down)
}

/// Returns the exception that allows SSH to kill a NameNode.
fn for_kill(run: Run<'_>, role: Role, at: Duration) -> Option<&'static str> {
    let record = run.record;
    let sample = record.sample_before(at)?;
    let host = sample.host(role);
    // The NameNode gets the timeout of the graceful step from both controllers.
    let is_too_slow = seconds(run.schedule.demotion_seconds) > GRACEFUL_TIMEOUT * 2
        && record.last(Event::Demoting(role), at).is_some_and(|began| {
            began + GRACEFUL_TIMEOUT * 2 <= at && is_requested(run, role, began)
        })
        && sample.service(role) == Service::Changing;
    if (!host.accepts_demotion || is_too_slow)
        && record.is_between(Event::FailoverRequested, Event::FailoverReturned, at)
    {
        Some(REQUESTED_FAILOVER)
    } else if has_only_breadcrumb(run, role, sample) && host.health != Health::Healthy {
        Some(UNLUCKY_TAKEOVER)
    } else if has_hung_across_reconnection(run, role, at) {
        Some(LONG_HANG)
    } else {
        is_early_retry(run, role, at).then_some(EARLY_RETRY)
    }
}

/// Whether a NameNode has hung for the whole timeout, during which its controller has reconnected.
fn has_hung_across_reconnection(run: Run<'_>, role: Role, at: Duration) -> bool {
    at.checked_sub(HANG_TIMEOUT).is_some_and(|since| {
        run.record.holds_in(since..at, |it| it.host(role).health == Health::Hung)
            && !run.record.holds_in(since..at, |it| it.host(role).reaches_zookeeper)
    })
}

/// Whether a standby's controller has written the breadcrumb, but the transition has not begun.
fn has_only_breadcrumb(run: Run<'_>, role: Role, sample: &Sample) -> bool {
    let last = |event| run.record.last(event, sample.at);
    matches!(sample.service(role), Service::Standby | Service::Down)
        && last(Event::Controller(role, PromotionDecided)) > last(Event::Promoting(role))
        && !was_active(run, role, sample.at)
}

/// Whether a NameNode was already active when its controller last decided on a promotion.
fn was_active(run: Run<'_>, role: Role, at: Duration) -> bool {
    let decided_at = run.record.last(Event::Controller(role, PromotionDecided), at);
    let sample = decided_at.and_then(|at| run.record.sample_before(at));
    sample.map_or(role == Role::Active, |it| {
        !matches!(it.service(role), Service::Standby | Service::Down)
    })
}

/// Whether a hung NameNode had the whole timeout of the graceful step, in an attempt that began
/// while the lock of a stopped standby would still have existed with Hadoop's ZKFC, or that a stop
/// would have interrupted during the slower SSH login of Hadoop's ZKFC.
fn is_early_retry(run: Run<'_>, role: Role, at: Duration) -> bool {
    let is_hung = |it: &Sample| matches!(it.host(role).health, Health::Hung | Health::Stopped);
    let recently =
        at.saturating_sub(longest_session_timeout(run.schedule) + seconds(7))..at + seconds(1) / 2;
    let was_stopped_while_fencing = |TimedFault(fault, span): &TimedFault| {
        let Fault::ControllerDown(other, Shutdown::Stop | Shutdown::Reload) = *fault else {
            return false;
        };
        let holder = run.record.sample_before(span.start).and_then(|it| it.lock_holder);
        other != role && holder == Some(other) && recently.contains(&span.start)
    };
    run.schedule.faults.iter().any(was_stopped_while_fencing)
        && run.record.samples_in(at.saturating_sub(seconds(5))..at).iter().all(is_hung)
}

/// Whether an operator has asked a NameNode to step down, with a command or with SIGTERM.
pub(super) fn is_requested(run: Run<'_>, role: Role, at: Duration) -> bool {
    let stops = [
        Fault::ControllerDown(role, Shutdown::Stop),
        Fault::HostShutdown(role),
        Fault::HadoopController(role),
    ];
    // A frozen successor executes the request of a stopping controller when it runs again.
    let is_delayed =
        Role::ALL.into_iter().flat_map(|it| run.spans(Fault::ControllerFrozen(it))).any(|span| {
            (span.end..span.end + seconds(1)).contains(&at)
                && run.faults_in(span.clone()).any(|fault| stops.contains(&fault))
        });
    is_delayed
        || run.record.is_between(Event::FailoverRequested, Event::FailoverReturned, at)
        || run.record.events.contains(&(at, Event::DemotedByOperator(role)))
        || run.recent_faults(at, 4).any(|fault| stops.contains(&fault))
}

/// Whether another controller relied on the NameNode's current lease because it could not reach or
/// fence the host, although that controller had not just been partitioned itself.
fn looked_powered_off(run: Run<'_>, role: Role, until: Duration) -> bool {
    let term = term(run, role, until);
    run.record.events.iter().filter(|(at, _)| term.contains(at)).any(|&(at, event)| {
        let Event::Controller(holder, LeaseReliedOn | EpochRaised) = event else { return false };
        let is_cut = |it: &Sample| {
            let host = it.host(role);
            let steps_down = host.accepts_demotion && host.health == Health::Healthy;
            let has_failed = !host.reaches_zookeeper || host.health != Health::Healthy;
            let is_unfenceable = !host.is_killable && !steps_down && has_failed;
            host.is_up && (is_unfenceable || !it.host(holder).reaches_host[role as usize])
        };
        run.record.recent_samples(at, 1).iter().any(is_cut) && !was_partitioned(run, holder, at)
    })
}

/// Whether a host lacked ZooKeeper for two thirds of a session timeout, until less than one session
/// timeout ago. A shorter gap is no more than a move to another server.
fn was_partitioned(run: Run<'_>, role: Role, at: Duration) -> bool {
    let timeout = session_timeout(run.schedule);
    let gap = timeout * 2 / 3;
    let samples = run.record.samples_in(at.saturating_sub(timeout + gap)..at);
    // A new process knows nothing of an earlier gap.
    let process = samples.last().and_then(|sample| sample.host(role).controller);
    let mut gaps =
        samples.split(|it| it.host(role).reaches_zookeeper || it.host(role).controller != process);
    gaps.any(|samples| SAMPLE_INTERVAL * samples.len().saturating_sub(2) as u32 > gap)
}

/// Returns the exception that allows a replaced NameNode to keep its clients waiting.
pub(super) fn for_client_wait(run: Run<'_>, sample: &Sample) -> Option<&'static str> {
    let has_happened =
        |matches: fn(Event) -> bool| run.record.times(matches).any(|at| at <= sample.at);
    let has_no_script_left = run.schedule.fencing.script().is_none()
        || has_happened(|event| matches!(event, Event::ScriptEnded(..)));
    (has_no_script_left
        && has_happened(|event| {
            matches!(event, Event::Controller(_, EpochRaised) | Event::Suspended(_))
        }))
    .then_some(BLOCKED_CLIENTS)
}

/// Returns the exception that allows HDFS to be unavailable at the time of a sample.
pub(super) fn for_downtime(run: Run<'_>, sample: &Sample) -> Option<&'static str> {
    if is_failover_prevented_by_pause(run, sample) {
        return Some(PAUSE);
    }
    if sample.services.contains(&Service::Changing) {
        // The transition to active is part of the failover that an exception has allowed.
        let cause = run.record.events.iter().rfind(|(at, event)| {
            *at <= sample.at
                && matches!(
                    event,
                    Event::Lost(..) | Event::Demoting(_) | Event::Suspended(_) | Event::Promoted(_)
                )
        });
        if let Some(exception) = cause.and_then(|(at, event)| for_event(run, *at, *event)) {
            return Some(exception);
        }
    }
    if let Some(holder) = sample.lock_holder
        && sample.service(holder) == Service::Frozen
        && let Some(opened) = run.record.last(Event::Controller(holder, SessionOpened), sample.at)
        // A new process also checks whether the NameNode is working on a transition.
        && sample.at < opened + HANG_TIMEOUT + FAILOVER_TIMEOUT
        && run.record.samples_in(opened..sample.at).iter().all(|it| match it.host(holder).health {
            Health::Hung => true,
            // Only a new process tests whether a signal has suspended its NameNode.
            Health::Stopped => run.keeps_process(holder, opened.saturating_sub(seconds(1))..it.at),
            _ => false,
        })
    {
        return Some(SILENT_NAMENODE);
    }
    let recent = run.record.recent_samples(sample.at, 2);
    let is_released = |role: Role| {
        let killed_at = run.record.last(Event::Lost(role, Loss::KilledByOwnController), sample.at);
        killed_at.is_some_and(|at| has_reached_limit(run, role, at) && served_at(run, sample) < at)
    };
    let lacks_lease = |role: Role| {
        let is_suspended =
            sample.service(role) == Service::Frozen && run.record.is_suspended(role, sample.at);
        (is_suspended || is_released(role))
            && recent.iter().any(|it| !it.host(role).reaches_journal)
            && recent.iter().any(|it| !it.host(role).reaches_zookeeper)
    };
    let lacks_controller = |role: Role| {
        run.record.is_suspended(role, sample.at)
            && sample.service(role) == Service::Frozen
            && run.recent_faults(sample.at, 0).any(|fault| fault == Fault::ControllerFrozen(role))
    };
    // After that kill, a standby needs both services, whereas the old NameNode needed only one.
    let lacks_successor = |role: Role| {
        let recovery = run.record.recent_samples(sample.at, recovery_time(run).as_secs());
        is_released(role)
            && recovery.iter().any(|it| !it.hosts.iter().any(HostState::can_become_active))
    };
    let is_excused = |role| lacks_lease(role) || lacks_controller(role) || lacks_successor(role);
    if Role::ALL.into_iter().any(is_excused) {
        return Some(EXPIRED_LEASE);
    }
    // The fencing methods spare a busy NameNode, and cannot reach a host without power.
    if sample.breadcrumb.is_some_and(|role| {
        let host = sample.host(role);
        (host.health == Health::Busy || !host.is_up) && has_only_breadcrumb(run, role, sample)
    }) {
        return Some(UNLUCKY_TAKEOVER);
    }
    if waits_for_slow_checks(run, sample) {
        return Some(SLOW_CHECKS);
    }
    if has_lost_release(run, sample) {
        return Some(LOST_RELEASE);
    }
    if has_missed_quorum(run, sample) {
        return Some(AWAITED_QUORUM);
    }
    is_interrupted(run, sample).then_some(INTERRUPTED)
}

/// Returns the time of the last sample before the outage.
fn served_at(run: Run<'_>, sample: &Sample) -> Duration {
    let earlier = run.record.samples_in(Duration::ZERO..sample.at);
    earlier.iter().rfind(|it| it.is_available()).map_or(Duration::ZERO, |it| it.at)
}

/// Whether an outage has lasted less than three delays of a slow server for each of its promotions.
fn waits_for_slow_checks(run: Run<'_>, sample: &Sample) -> bool {
    let delay = run.delay(sample.at, |slow| {
        slow.is_zookeeper()
            || [Server::JournalNodes, Server::NameNode(Role::Standby)].contains(&slow)
    });
    if delay.is_zero() {
        return false;
    }
    let served_at = served_at(run, sample);
    let later = run.record.samples_in(sample.at..Duration::MAX);
    let ended_at = later.iter().find(|it| it.is_available()).map_or(Duration::MAX, |it| it.at);
    let promotions = run.record.times(|event| matches!(event, Event::Promoting(_)));
    let attempts = promotions.filter(|at| (served_at..ended_at).contains(at)).count().max(1);
    sample.at < served_at + delay * 3 * attempts as u32
}

/// Whether the lock belongs to a NameNode that has exited during a partition from ZooKeeper.
fn has_lost_release(run: Run<'_>, sample: &Sample) -> bool {
    let Some(holder) = sample.lock_holder else { return false };
    let recent =
        run.record.recent_samples(sample.at, longest_session_timeout(run.schedule).as_secs() * 2);
    let has_exited = |pair: &[Sample]| {
        let host = pair[1].host(holder);
        pair[0].service(holder) != Service::Down
            && pair[1].service(holder) == Service::Down
            && host.runs_zkfc_rs
            && !host.reaches_zookeeper
    };
    sample.service(holder) == Service::Down && recent.windows(2).any(has_exited)
}

/// Whether the last candidate has failed within two seconds after the JournalNodes returned, so
/// that its controller had no time to take over. Hadoop's ZKFC promotes without a quorum, and the
/// NameNode survives that if the JournalNodes return within ten seconds.
fn has_missed_quorum(run: Run<'_>, sample: &Sample) -> bool {
    let outage = run.record.samples_in(served_at(run, sample)..sample.at + SAMPLE_INTERVAL);
    let is_waiting = |host: &HostState| host.is_candidate() && !host.reaches_journal;
    let Some(waited) = outage.iter().rposition(|it| it.hosts.iter().any(is_waiting)) else {
        return false;
    };
    let has_candidate = |it: &&Sample| it.hosts.iter().any(HostState::can_become_active);
    let chance = SAMPLE_INTERVAL * outage[waited..].iter().filter(has_candidate).count() as u32;
    !has_candidate(&sample) && !chance.is_zero() && chance < seconds(2)
}

/// Whether the outage includes an accepted failover that had a successor when it began, has not
/// completed, and cannot complete now.
fn is_interrupted(run: Run<'_>, sample: &Sample) -> bool {
    let served_at = served_at(run, sample);
    let is_stuck = !sample.hosts.iter().any(HostState::can_become_active);
    // The other controllers have ceded, or wait for a session to expire. The failover began with
    // the accepted event, or when a controller took the lock.
    let is_recovering = |accepted_at: Duration| {
        let mut locked = run.record.times(|it| matches!(it, Event::Controller(_, LockCreated)));
        let since = locked
            .find(|at| *at >= served_at.saturating_sub(seconds(5)))
            .map_or(accepted_at, |at| at.min(accepted_at));
        run.schedule.faults.iter().any(|TimedFault(_, span)| {
            let is_recent = |at| (at..at + recovery_time(run)).contains(&sample.at);
            span.start > since && (is_recent(span.start) || is_recent(span.end))
        })
    };
    let mut events =
        run.record.events.iter().filter(|(at, _)| (served_at..=sample.at).contains(at));
    let has_completed = events.clone().any(|(_, event)| matches!(event, Event::Promoted(_)));
    !has_completed && events.any(|&(at, event)| {
        let (Event::Lost(role, _) | Event::Demoting(role)) = event else { return false };
        // A frozen successor may have run again between the last sample and the step-down.
        let next = run.record.samples_in(at..at + SAMPLE_INTERVAL).first();
        let has_successor = |it: &Sample| {
            Role::ALL.into_iter().filter(|other| *other != role).any(|other| {
                let host = it.host(other);
                let runs_next = next.is_some_and(|next| next.host(other).runs_zkfc_rs);
                looks_ready(&HostState { runs_zkfc_rs: host.runs_zkfc_rs || runs_next, ..*host })
            })
        };
        // Several controllers can be stopped at once, and must then agree not to fail over.
        let is_stop =
            |fault| matches!(fault, Fault::ControllerDown(other, Shutdown::Stop) if other != role);
        // A takeover that relies on the lease begins while the old NameNode still serves.
        let mut relied = run.record.times(|it| matches!(it, Event::Controller(_, LeaseReliedOn)));
        let relied_at = relied.find(|time| term(run, role, at).contains(time));
        let began =
            relied_at.map_or(served_at, |time| served_at.min(time.saturating_sub(SAMPLE_INTERVAL)));
        let exception = for_event(run, at, event);
        let decided_at = relied_at.filter(|_| exception == Some(PARTITIONED_HOST)).unwrap_or(at);
        (is_stuck || is_recovering(at))
            && exception.is_some()
            && run.record.samples_in(began..at).iter().any(has_successor)
            && !run.recent_faults(decided_at, 0).any(is_stop)
    })
}

/// Returns the time in which another attempt follows an interrupted takeover.
fn recovery_time(run: Run<'_>) -> Duration {
    longest_session_timeout(run.schedule).max(seconds(10)) + seconds(6)
}

/// Whether a standby could become active, as far as a controller can know before the promotion.
fn looks_ready(host: &HostState) -> bool {
    HostState { accepts_promotion: !host.is_observer, ..*host }.can_become_active()
}

/// Whether a fault began after a controller had taken the lock, and before its NameNode was active.
pub(super) fn has_fault_during_takeover(run: Run<'_>) -> bool {
    let record = run.record;
    let mut starts = run.schedule.faults.iter().map(|timed| timed.1.start);
    starts.any(|start| {
        // The response to the request for the lock may have been on its way.
        let locked_at =
            |role| record.last(Event::Controller(role, LockCreated), start + SAMPLE_INTERVAL);
        let is_holder = |role| {
            record
                .samples_in(start..start + SAMPLE_INTERVAL * 2)
                .iter()
                .any(|it| it.lock_holder == Some(role) && !it.is_settled())
        };
        let is_taking_over =
            |role| locked_at(role) > record.last(Event::Promoted(role), start) || is_holder(role);
        !start.is_zero() && Role::ALL.into_iter().any(is_taking_over)
    })
}

/// Whether a pause prolongs an outage that no paused controller has caused.
fn is_failover_prevented_by_pause(run: Run<'_>, sample: &Sample) -> bool {
    let record = run.record;
    if !run.faults_in(Duration::ZERO..sample.at).any(|fault| fault == Fault::Paused) {
        return false;
    }
    let served_at = served_at(run, sample);
    // The pause has also prevented the failover if no controller could take over after its end.
    let outage = record.samples_in(served_at..sample.at + SAMPLE_INTERVAL);
    let had_chance = |it: &&Sample| it.hosts.iter().any(HostState::can_become_active);
    let mut chances = outage.iter().skip(1).rev().filter(had_chance);
    let is_prevented = record.may_be_paused(sample.at)
        || chances.clone().next().is_some() && chances.all(|it| record.may_be_paused(it.at));
    if !is_prevented {
        return false;
    }
    // A step that follows the pause within a second was decided before the pause.
    let was_paused =
        record.last(Event::Paused, sample.at).is_some_and(|at| at + seconds(1) < served_at);
    let has_caused = |&(at, event): &(Duration, Event)| {
        (served_at..=served_at + SAMPLE_INTERVAL).contains(&at)
            && match event {
                Event::Demoting(role) => !is_requested(run, role, at),
                Event::Lost(_, loss) => loss != Loss::NoQuorum,
                Event::Suspended(role) => sample.service(role) == Service::Frozen,
                _ => false,
            }
    };
    !(was_paused && record.events.iter().any(has_caused))
}
