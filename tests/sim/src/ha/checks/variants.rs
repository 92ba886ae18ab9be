//! Variants of a schedule that take away the luck of the reference.
//!
//! The two clusters may be in different positions when a later fault begins. For example, `zkfc-rs`
//! may be in the middle of a failover that Hadoop's ZKFC begins two seconds later. No controller can
//! foresee the fault, so the reference has to face the fault in the position of `zkfc-rs` too.

use std::time::Duration;

use test_support::fault::{Fault, Role};
use test_support::schedule::{Schedule, TimedFault};

use crate::ha::fault_traits::{Length, traits};
use crate::ha::record::{Event, Record, Service};
use crate::ha::run::RunPlan;
use crate::seed::Seed;

/// A transition that begins within this time after a fault was decided before the fault, unless the
/// fault itself can start a failover.
const DECISION_DELAY: Duration = Duration::from_millis(30);

/// The time that a variant allows for reaching its position.
const LEAD_TIME: Duration = Duration::from_secs(1);

/// The time by which Hadoop's ZKFC may begin a promotion later than `zkfc-rs` does.
const LATER_PROMOTION: Duration = Duration::from_secs(4);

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
        let decided_until =
            if plan.schedule.faults.iter().any(is_trigger) { at } else { at + DECISION_DELAY };
        let position = Position::of(shipped, at, decided_until);
        let is_diverged = position.failover_began.is_some()
            || position != Position::of(reference, at, decided_until);
        is_diverged.then(|| position.variant(plan, at))
    };
    plan.schedule
        .faults
        .iter()
        .filter(|timed| !timed.1.start.is_zero())
        .filter_map(|timed| variant(timed.1.start))
        .collect()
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
        let (mut active, mut previous, mut failover_began) = (Role::Active, Role::Active, None);
        for (time, event) in record.events.iter().take_while(|(time, _)| *time < decided_until) {
            match *event {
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
        for TimedFault(_, span) in faults.iter_mut() {
            *span = counts_from + span.start.saturating_sub(at)..counts_from + (span.end - at);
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
            if role == plan.first_active {
                plan.schedule.faults.push(TimedFault(Fault::NameNodeDown(role), counts_from..end));
            } else if plan.schedule.roles().contains(&role) {
                plan.dead.push(role);
            }
        }
        Variant { plan, diverged_at: at, counts_from }
    }
}

fn other_than(role: Role) -> Role {
    if role == Role::Active { Role::Standby } else { Role::Active }
}
