//! Variants of a schedule that take away the luck of the reference.
//!
//! The two clusters may be in different positions when a later fault begins. For example, `zkfc-rs`
//! may be in the middle of a failover that Hadoop's ZKFC begins two seconds later. No controller
//! can foresee the fault, so the reference has to face the fault in the position of `zkfc-rs` too.

use std::time::Duration;

use failover::simulation::ControllerEvent::{LockCreated, PromotionDecided};
use test_support::fault::{Fault, Role};
use test_support::schedule::{Schedule, TimedFault};

use crate::ha::fault_traits::{Length, traits};
use crate::ha::record::{Event, Loss, Record, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::run::{RunPlan, run};
use crate::ha::topology::longest_session_timeout;
use crate::seed::Seed;

/// A transition that begins within this time after a fault was decided before the fault, unless the
/// fault itself can start a failover and no takeover has just begun.
const DECISION_DELAY: Duration = Duration::from_millis(30);

/// The time that a variant allows for reaching its position.
const LEAD_TIME: Duration = Duration::from_secs(1);

/// The time by which Hadoop's ZKFC may begin a promotion later than `zkfc-rs` does.
const LATER_PROMOTION: Duration = Duration::from_secs(4);

/// The time by which a fault may be moved. It is half of the downtime that `zkfc-rs` may add
/// anyway.
const MAX_SHIFT: Duration = Duration::from_secs(5);

/// The time within which a controller that is fencing notices that a host is reachable again.
const RETURN_DELAY: Duration = Duration::from_secs(20);

/// A run of the reference from the position of `zkfc-rs`.
pub(super) struct Variant {
    pub(super) plan: RunPlan,
    /// The time in the original schedule at which the variant continues.
    pub(super) diverged_at: Duration,
    /// The corresponding time in the variant.
    pub(super) counts_from: Duration,
}

/// Returns the schedule, and also a version whose faults affect both implementations alike.
pub(super) fn for_reference(schedule: &Schedule) -> Vec<Schedule> {
    let mut schedules = vec![schedule.clone(); 2];
    schedules[1].faults.retain(|timed| !traits(timed.0).affects_only_reference);
    for TimedFault(fault, span) in &mut schedules[1].faults {
        match *fault {
            // Hadoop's ZKFC rarely writes, so it would escape the closed connection.
            Fault::ResponseLost(role) => *fault = Fault::Reconnection(role),
            // A promotion that begins later must hang for as long.
            Fault::PromotionHangs(_) => span.end += LATER_PROMOTION,
            // Hadoop's ZKFC exits at once, so it would escape a freeze during its shutdown.
            Fault::ControllerDown(role, _) => {
                let is_freeze = |it: &&TimedFault| {
                    it.0 == Fault::ControllerFrozen(role) && span.contains(&it.1.start)
                };
                let freezes = schedule.faults.iter().filter(is_freeze);
                span.end = freezes.map(|it| it.1.end).fold(span.end, Duration::max);
            }
            _ => {}
        }
    }
    schedules.dedup();
    schedules
}

/// Returns a variant for each fault at whose beginning the two clusters differed.
pub(super) fn from_diverged_positions(
    plan: &RunPlan,
    shipped: &Record,
    reference: &Record,
) -> Vec<Variant> {
    let variant = |at| {
        let is_trigger = |timed: &TimedFault| {
            traits(timed.0).can_start_failover && (at..at + DECISION_DELAY).contains(&timed.1.start)
        };
        let mut decisions = shipped
            .times(|event| matches!(event, Event::Controller(_, LockCreated | PromotionDecided)));
        let is_decided = decisions.any(|time| time < at && at < time + DECISION_DELAY);
        let may_be_caused = !is_decided && plan.schedule.faults.iter().any(is_trigger);
        let decided_until = if may_be_caused { at } else { at + DECISION_DELAY };
        let position = Position::of(shipped, at, decided_until);
        let is_diverged = position.failover_began.is_some()
            || position != Position::of(reference, at, decided_until)
            || has_orphaned_lock(plan, reference, at);
        is_diverged.then(|| position.variant(plan, at))
    };
    later_starts(plan).filter_map(variant).collect()
}

fn later_starts(plan: &RunPlan) -> impl Iterator<Item = Duration> {
    plan.schedule.faults.iter().map(|timed| timed.1.start).filter(|at| !at.is_zero())
}

/// Whether the lock belongs to a process that has exited. A failover is then on its way, and may
/// happen to move the active role away from the next fault.
fn has_orphaned_lock(plan: &RunPlan, reference: &Record, at: Duration) -> bool {
    let since = at.saturating_sub(longest_session_timeout(&plan.schedule));
    let Some(now) = reference.sample_before(at) else { return false };
    now.lock_holder.is_some_and(|holder| {
        !reference
            .holds_in(since..at, |it| it.host(holder).controller == now.host(holder).controller)
    })
}

/// For each fault that has hit `zkfc-rs` on its way to a promotion, returns a plan in which that
/// fault hits the reference at the same step. The later faults move with it.
pub(super) fn with_moved_faults(plan: &RunPlan, shipped: &Record) -> impl Iterator<Item = RunPlan> {
    later_starts(plan).filter_map(move |at| {
        let step = Step::of(shipped, at)?;
        let mut pilot = RunPlan { cutoff: at + MAX_SHIFT, ..plan.clone() };
        pilot.schedule.faults.retain(|timed| timed.1.start < at);
        let start = step.time_in(&run(&pilot), at).filter(|it| it.abs_diff(at) <= MAX_SHIFT)?;
        let mut moved = plan.clone();
        for TimedFault(_, span) in moved.schedule.faults.iter_mut().filter(|it| it.1.start >= at) {
            *span = span.start + start - at..span.end + start - at;
        }
        Some(moved)
    })
}

/// If the reference starts its first script earlier than `zkfc-rs`, returns a plan in which the
/// faults that end around that script end earlier too. A script kills a NameNode that happens to be
/// restarted meanwhile, whichever controller has started the script.
pub(super) fn with_earlier_ends(
    plan: &RunPlan,
    shipped: &Record,
    reference: &Record,
) -> Option<RunPlan> {
    let first = |record: &Record| record.times(|it| matches!(it, Event::ScriptStarted(..))).next();
    let started_at = first(shipped)?;
    let lead = started_at.checked_sub(first(reference)?)?;
    let ended_at = shipped.times(|it| matches!(it, Event::ScriptEnded(..))).next()?;
    let mut moved = plan.clone();
    for TimedFault(_, span) in &mut moved.schedule.faults {
        if (started_at.saturating_sub(MAX_SHIFT)..ended_at).contains(&span.end)
            && span.start + lead < span.end
        {
            span.end -= lead;
        }
    }
    (moved.schedule != plan.schedule).then_some(moved)
}

/// If `zkfc-rs` kills a NameNode soon after its host has become reachable again, returns a plan in
/// which the other faults of that moment last longer. Each controller notices the host's return only
/// at its next SYN, so the reference may otherwise arrive just after those faults by luck.
pub(super) fn with_later_ends(plan: &RunPlan, shipped: &Record) -> Option<RunPlan> {
    let (killed_at, old) = shipped.events.iter().find_map(|&(at, event)| match event {
        Event::Lost(role, Loss::KilledOverSsh) => Some((at, role)),
        _ => None,
    })?;
    let holder = shipped.sample_before(killed_at)?.lock_holder?;
    let recent = shipped.samples_in(killed_at.saturating_sub(RETURN_DELAY)..killed_at);
    let unreachable = recent.iter().rfind(|it| !it.host(holder).reaches_host[old as usize])?;
    let returned_at = unreachable.at + SAMPLE_INTERVAL;
    let mut moved = plan.clone();
    for TimedFault(_, span) in &mut moved.schedule.faults {
        if span.contains(&returned_at) {
            span.end += RETURN_DELAY;
        }
    }
    (moved.schedule != plan.schedule).then_some(moved)
}

/// The point that a failover has reached.
#[derive(Clone, Copy)]
enum Step {
    /// No NameNode is active, and no controller has taken the lock yet.
    Vacancy,
    /// A controller has taken the lock, killed the old NameNode or begun the promotion this long
    /// ago. The event is the one that marks this step in a run of the reference.
    After(Event, Duration),
}

impl Step {
    fn of(record: &Record, at: Duration) -> Option<Self> {
        let is_step = |event| {
            matches!(
                event,
                Event::Controller(_, LockCreated)
                    | Event::Lost(_, Loss::KilledOverSsh)
                    | Event::Controller(_, PromotionDecided)
            )
        };
        // A kill that was sent before the fault may take effect just after the fault.
        let kills = record.times(|event| matches!(event, Event::KillSent(..)));
        let sent_at = kills.take_while(|time| *time <= at + DECISION_DELAY).last();
        let is_in_flight = sent_at.is_some_and(|time| time <= at);
        let latest = |event| match event {
            Event::Lost(..) if is_in_flight => at + DECISION_DELAY,
            _ => at,
        };
        let mut events = record.events.iter();
        let last = events.rfind(|(time, event)| *time <= latest(*event) && is_step(*event));
        match last {
            Some(&(time, Event::Controller(role, PromotionDecided)))
                if record.last(Event::Promoting(role), at) >= Some(time)
                    && record.last(Event::Promoted(role), at) < Some(time) =>
            {
                Some(Self::After(Event::Promoting(role), at - time))
            }
            Some((_, Event::Controller(_, PromotionDecided))) | None => {
                record.sample_before(at).filter(|it| is_vacant(it)).map(|_| Self::Vacancy)
            }
            Some(&(time, Event::Controller(role, _))) => {
                Some(Self::After(Event::ReferenceHoldsLock(role), at - time))
            }
            Some(&(time, event)) => Some(Self::After(event, at.saturating_sub(time))),
        }
    }

    /// Returns the time at which another run is at this step, choosing the occurrence next to `at`.
    fn time_in(self, record: &Record, at: Duration) -> Option<Duration> {
        let times: Vec<_> = match self {
            Self::Vacancy => {
                record.samples.iter().filter(|it| is_vacant(it)).map(|it| it.at).collect()
            }
            Self::After(step, delay) => {
                record.times(|event| event == step).map(|time| time + delay).collect()
            }
        };
        times.into_iter().min_by_key(|time| time.abs_diff(at))
    }
}

fn is_vacant(sample: &Sample) -> bool {
    !sample.is_available() && !sample.services.contains(&Service::Changing)
}

#[derive(Debug, PartialEq, Eq)]
struct Position {
    /// The NameNode that is active, or that is the target of the running failover.
    active: Role,
    /// The NameNode that was active before the running failover.
    previous: Role,
    /// The start of the latest transition of the running failover.
    failover_began: Option<Duration>,
    down: Vec<Role>,
}

impl Position {
    fn of(record: &Record, at: Duration, decided_until: Duration) -> Self {
        let mut active = Role::Active;
        let mut previous = Role::Active;
        let mut failover_began = None;
        for (time, event) in record.events.iter().take_while(|(time, _)| *time < decided_until) {
            match *event {
                Event::Demoting(role) if is_demoted_at_restart(record, role, *time) => {}
                Event::Demoting(_) if at < *time + Duration::from_secs(5) => {
                    (active, failover_began) = (other_than(previous), Some(*time))
                }
                Event::Promoting(role) => (active, failover_began) = (role, Some(*time)),
                Event::Promoted(role) if *time < at => {
                    (active, previous, failover_began) = (role, role, None)
                }
                Event::Lost(role, _) if role == active => failover_began = None,
                _ => {}
            }
        }
        // A controller that holds the lock and is still fencing is about to promote its NameNode.
        if failover_began.is_none() {
            active =
                record.sample_before(at).and_then(|sample| sample.lock_holder).unwrap_or(active);
        }
        let is_down = |role: &Role| {
            record
                .sample_before(at)
                .is_some_and(|sample| sample.services[*role as usize] == Service::Down)
        };
        Self {
            active,
            previous,
            failover_began,
            down: Role::ALL.into_iter().filter(is_down).collect(),
        }
    }

    /// Returns a plan that reaches this position, and then continues the schedule from `at`.
    fn variant(&self, plan: &RunPlan, at: Duration) -> Variant {
        let mut plan = plan.clone();
        let counts_from = LEAD_TIME + at.saturating_sub(self.failover_began.unwrap_or(at));
        let faults = &mut plan.schedule.faults;
        faults.retain(|timed| {
            timed.1.end > at && (timed.1.start >= at || traits(timed.0).length != Length::Moment)
        });
        for TimedFault(fault, span) in faults.iter_mut() {
            // The promotion that leads to the position must hang if the original promotion does.
            let hangs = *fault == Fault::PromotionHangs(self.active)
                && self.failover_began.is_some_and(|began| span.start <= began);
            let start =
                if hangs { Duration::ZERO } else { counts_from + span.start.saturating_sub(at) };
            *span = start..counts_from + (span.end - at);
        }
        plan.first_active = self.active;
        if self.failover_began.is_some() {
            plan.first_active =
                if self.previous == self.active { other_than(self.active) } else { self.previous };
            let requested = LEAD_TIME - Seed::new(plan.order, 22).millis(5, 150);
            faults.push(TimedFault(Fault::FailoverTo(self.active), requested..LEAD_TIME));
        }
        // A NameNode that is needed to reach the position goes down afterwards.
        let end = plan.schedule.end().max(counts_from) + LEAD_TIME;
        for role in self.down.iter().copied().filter(|role| *role != self.active) {
            let stays_down = |TimedFault(fault, span): &TimedFault| {
                span.start == counts_from
                    && [Fault::PowerLoss(role), Fault::NameNodeDown(role)].contains(fault)
            };
            if plan.schedule.faults.iter().any(stays_down) {
                // The fault that has stopped the NameNode continues, and restarts it at its end.
            } else if role == plan.first_active {
                plan.schedule.faults.push(TimedFault(Fault::NameNodeDown(role), counts_from..end));
            } else if plan.schedule.roles().contains(&role) {
                plan.dead.push(role);
            }
        }
        Variant { plan, diverged_at: at, counts_from }
    }
}

/// Whether Hadoop's ZKFC has demoted its NameNode because it found the lock of the previous
/// process. No failover begins until that lock expires.
fn is_demoted_at_restart(record: &Record, role: Role, at: Duration) -> bool {
    let is_restarted = record
        .samples_in(at..at + Duration::from_secs(1))
        .iter()
        .all(|it| it.lock_holder == Some(role) && it.host(role).controller.is_some());
    is_restarted && record.sample_before(at).is_some_and(|it| !it.host(role).runs_zkfc_rs)
}

fn other_than(role: Role) -> Role {
    if role == Role::Active { Role::Standby } else { Role::Active }
}
