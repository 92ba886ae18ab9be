//! The properties of a NameNode that self-fencing has suspended, and of its controller.

use std::mem::discriminant;
use std::ops::Range;
use std::time::Duration;

use failover::election::Reason;
use failover::simulation::ControllerEvent::Other;
use test_support::fault::{Fault, JournalEvent, Peers, Role, Server};

use super::{Run, Verdict, seconds};
use crate::ha::record::{Event, Health, SAMPLE_INTERVAL, Sample, Service};

pub(super) const KILLED: &str = "an active NameNode is killed after a minute of suspension";
pub(super) const REPLACED: &str = "a suspended NameNode is killed once it is seen to be superseded";
pub(super) const RESUMED: &str = "a suspended NameNode is resumed when ZooKeeper returns";
pub(super) const NO_TRANSITION: &str = "no transition is sent to a suspended NameNode";
pub(super) const EXCUSED: &str = "a suspension does not count as a failed health check";

/// The sum of suspensions after which a NameNode is killed, by a clock that may run 5 % fast.
const SHORTEST_LIMIT: Duration = Duration::from_millis(56_500);
/// The same sum by a slow clock, with the time that the watchdog needs to replace the controller.
const LONGEST_LIMIT: Duration = seconds(64 + 4);

/// `dfs.qjournal.write-txns.timeout.ms`, by a fast and by a slow clock.
const SHORTEST_RESET: Duration = Duration::from_millis(18_500);
const LONGEST_RESET: Duration = Duration::from_millis(21_500);

/// The timeout of a health check, less a margin.
const SHORTEST_HEALTH_TIMEOUT: Duration = seconds(40);

/// The time in which a controller or a watchdog reconnects and acts.
const REACTION_SECONDS: u64 = 16;

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    for &role in run.schedule.roles() {
        let suspensions = suspensions(run, role);
        check_limit(run, role, &suspensions, verdict);
        for period in suspensions {
            let suspension = Suspension { run, role, period };
            suspension.check_end(verdict);
            suspension.check_transitions(verdict);
            suspension.check_health(verdict);
        }
    }
}

/// Whether an active NameNode's suspensions add up to a minute. A controller that starts beside a
/// stopped NameNode cannot know who has sent the signal.
pub(super) fn has_reached_limit(run: Run<'_>, role: Role, at: Duration) -> bool {
    let is_stopped = |it: &&Sample| {
        it.host(role).health == Health::Stopped && it.service(role) != Service::Standby
    };
    let mut sum = Duration::ZERO;
    let mut later = at;
    for sample in run.record.samples_in(Duration::ZERO..at).iter().rev().filter(is_stopped) {
        if later - sample.at > if sum.is_zero() { seconds(1) } else { LONGEST_RESET } {
            break;
        }
        sum += SAMPLE_INTERVAL;
        later = sample.at;
    }
    sum >= SHORTEST_LIMIT || !sum.is_zero() && has_old_lease_record(run, role, at)
}

/// Whether the controller has restarted, and finds a lease record that is a minute old. It cannot
/// know when the suspension began, so it counts all that time.
fn has_old_lease_record(run: Run<'_>, role: Role, at: Duration) -> bool {
    let Some(since) = at.checked_sub(SHORTEST_LIMIT) else { return false };
    let could_renew =
        |it: &Sample| it.lock_holder == Some(role) && it.host(role).can_become_active();
    !run.keeps_process(role, since..at) && !run.record.samples_in(since..at).iter().any(could_renew)
}

/// Returns the periods in which self-fencing kept a NameNode suspended that was not a standby.
fn suspensions(run: Run<'_>, role: Role) -> Vec<Range<Duration>> {
    let is_suspended = |it: &Sample| {
        it.host(role).health == Health::Stopped
            && it.service(role) == Service::Frozen
            && run.record.is_suspended(role, it.at)
            && !run.faults_in(Duration::ZERO..it.at).any(|it| it == Fault::NameNodeFrozen(role))
    };
    let parts = run.record.samples.chunk_by(|one, next| is_suspended(one) == is_suspended(next));
    let parts = parts.filter(|part| is_suspended(&part[0]));
    parts.map(|part| part[0].at..part[part.len() - 1].at).collect()
}

/// Whether nothing may have enforced the lease during a period. In a container, the watchdog can
/// neither replace the controller nor outlive it.
fn may_lack_enforcer(run: Run<'_>, role: Role, period: Range<Duration>) -> bool {
    run.faults_in(period.clone()).any(|fault| fault == Fault::Containerized(role))
        && !run.keeps_process(role, period)
}

fn check_limit(run: Run<'_>, role: Role, suspensions: &[Range<Duration>], verdict: &mut Verdict) {
    let mut sum = Duration::ZERO;
    let mut previous_end = Duration::ZERO;
    for period in suspensions {
        // A new controller does not learn the sum from the watchdog, which exits once it has withdrawn
        // the lease.
        let gap = previous_end..period.start;
        let has_same_enforcer = run.keeps_process(role, gap.clone())
            || run.record.holds_in(gap.clone(), |it| !it.host(role).reaches_zookeeper);
        if gap.end - gap.start >= SHORTEST_RESET || !has_same_enforcer {
            sum = Duration::ZERO;
        }
        sum += period.end - period.start;
        previous_end = period.end;
        if sum >= SHORTEST_LIMIT - seconds(1)
            && !may_lack_enforcer(run, role, Duration::ZERO..period.end)
        {
            let detail = || format!("{role:?} was suspended for {sum:?} at {:?}", period.end);
            verdict.require(KILLED, sum <= LONGEST_LIMIT, detail);
        }
    }
}

struct Suspension<'a> {
    run: Run<'a>,
    role: Role,
    period: Range<Duration>,
}

impl Suspension<'_> {
    /// Checks that the suspension ends soon after the host has had the chance to learn its outcome.
    fn check_end(&self, verdict: &mut Verdict) {
        let Self { run, role, .. } = *self;
        let is_obstacle = |fault| {
            use Fault::*;
            matches!(
                fault,
                Journal(JournalEvent::DiskReverted(_))
                    | Slow(Server::JournalNodes | Server::ZooKeeperDisks | Server::ZooKeeper(_), _)
                    | ZooKeeperDataLost
                    | HadoopController(_)
                    | Renamed(_)
            )
        };
        if run.faults_in(Duration::ZERO..self.period.end).any(is_obstacle) {
            return;
        }
        let has_enforcer = !may_lack_enforcer(run, role, Duration::ZERO..self.period.end);
        // Two JournalNodes must report the new epoch, which one of the three may not know.
        let is_superseded = |it: &Sample| {
            has_enforcer
                && it.is_available()
                && it.host(role).reaches_journal
                && !run.faults_in(self.period.start..it.at).any(hides_journalnode)
        };
        self.require_reaction(REPLACED, is_superseded, verdict);
        let can_take_lock = |it: &Sample| {
            it.host(role).runs_zkfc_rs
                && it.host(role).reaches_zookeeper
                && it.breadcrumb == Some(role)
                && run.record.holds_in(self.period.start..it.at + SAMPLE_INTERVAL, |earlier| {
                    earlier.lock_holder.is_none_or(|holder| holder == role)
                })
        };
        self.require_reaction(RESUMED, can_take_lock, verdict);
    }

    fn require_reaction(
        &self,
        property: &'static str,
        has_reason: impl Fn(&Sample) -> bool,
        verdict: &mut Verdict,
    ) {
        let mut since = None;
        for sample in self.run.record.samples_in(self.period.clone()) {
            since = has_reason(sample).then(|| since.unwrap_or(sample.at));
            if let Some(since) = since {
                let holds = sample.at < since + seconds(REACTION_SECONDS);
                verdict.require(property, holds, || format!("{:?} since {since:?}", self.role));
            }
        }
    }

    fn check_transitions(&self, verdict: &mut Verdict) {
        let Self { run, role, .. } = *self;
        let has_rival = |it: &Sample| {
            it.host(role).runs_zkfc_rs
                && it.host(role).reaches_zookeeper
                && it.lock_holder.is_some_and(|holder| holder != role)
        };
        let known = self.period.start + seconds(1)..self.period.end;
        let demotion = self.find_decision(&Reason::Demoting, known.clone());
        if demotion.is_some() || run.record.samples_in(known).iter().any(has_rival) {
            let detail = || format!("{role:?} at {demotion:?}");
            verdict.require(NO_TRANSITION, demotion.is_none(), detail);
        }
    }

    /// Checks that the controller's opinion of the NameNode's health does not change until a check
    /// that began after the suspension could have timed out.
    fn check_health(&self, verdict: &mut Verdict) {
        let Self { run, role, .. } = *self;
        let earlier = run.record.samples_in(Duration::ZERO..self.period.start);
        let is_healthy = |it: &&Sample| it.host(role).health == Health::Healthy;
        let healthy_at = earlier.iter().rfind(is_healthy).map_or(Duration::ZERO, |it| it.at);
        let settled = healthy_at.saturating_sub(seconds(3))..healthy_at + SAMPLE_INTERVAL;
        let Some(first) = run.record.samples_in(settled.clone()).first() else { return };
        let is_excused = |it: &&Sample| {
            let host = it.host(role);
            matches!(host.health, Health::Stopped | Health::Healthy | Health::Hung)
                && host.controller == first.host(role).controller
                && host.disk_wait.is_zero()
        };
        let watched = run.record.samples_in(first.at..self.period.end + SHORTEST_HEALTH_TIMEOUT);
        let Some(last) = watched.iter().take_while(is_excused).last() else { return };
        if last.at > self.period.start + SHORTEST_HEALTH_TIMEOUT
            && self.period.start < healthy_at + SHORTEST_HEALTH_TIMEOUT
            && run.record.holds_in(settled, |it| is_healthy(&it))
        {
            let health = failover::types::Health::Healthy;
            let reason = Reason::HealthChanged { from: health, to: health };
            let change = self.find_decision(&reason, self.period.start..last.at);
            verdict.require(EXCUSED, change.is_none(), || format!("{role:?} at {change:?}"));
        }
    }

    /// Returns the time at which the controller made a decision of this kind during a period.
    fn find_decision(&self, kind: &Reason, period: Range<Duration>) -> Option<Duration> {
        let decision = Event::Controller(self.role, Other(discriminant(kind)));
        self.run.record.times(move |event| event == decision).find(|at| period.contains(at))
    }
}

fn hides_journalnode(fault: Fault) -> bool {
    matches!(
        fault,
        Fault::JournalNodeDown(..)
            | Fault::JournalNodeFrozen(_)
            | Fault::Partitioned(_, Peers::QuorumHost(_), _)
    )
}
