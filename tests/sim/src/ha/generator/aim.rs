//! Aims a fault at one step of a failover.
//!
//! Many steps last only milliseconds, so a fault at a random time rarely hits them. A run is
//! deterministic, so a first run without the fault shows when each step occurs.

use std::time::Duration;

use failover::simulation::ControllerEvent::{
    EpochRaised, LeaseReliedOn, LockCreated, PromotionDecided,
};
use test_support::fault::{Fault, Packets, Peers, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use super::{Kind, OUTAGES, length};
use crate::ha::record::Event;
use crate::ha::run::{RunPlan, run};
use crate::ha::topology::Daemons;
use crate::seed::Seed;

/// The kinds of faults that can interrupt a step, each with its weight.
const KINDS: [(usize, Kind); 21] = [
    (4, |_, role| Fault::ControllerFrozen(role)),
    (2, |_, role| Fault::SessionExpired(role)),
    (1, |_, role| Fault::FalseExpiry(role)),
    (2, |_, role| Fault::Reconnection(role)),
    (2, |_, role| Fault::ResponseLost(role)),
    (3, |_, role| Fault::Partitioned(role, Peers::ZooKeeper, Packets::Dropped)),
    (1, |_, role| Fault::Partitioned(role, Peers::JournalNodes, Packets::Dropped)),
    (2, |seed, _| Fault::ZooKeeperDown(seed.pick(&OUTAGES))),
    (1, |_, _| Fault::ZooKeeperDataLost),
    (1, |seed, _| Fault::JournalNodesDown(seed.pick(&OUTAGES))),
    (3, |_, role| Fault::ControllerDown(role, Shutdown::Stop)),
    (2, |_, role| Fault::ControllerDown(role, Shutdown::Reload)),
    (1, |_, role| Fault::ControllerDown(role, Shutdown::Crash)),
    (3, |_, _| Fault::Paused),
    (3, |_, role| Fault::FailoverTo(role)),
    (2, |_, role| Fault::GcPause(role)),
    (1, |_, role| Fault::NameNodeFrozen(role)),
    (1, |_, role| Fault::NameNodeUnhealthy(role)),
    (1, |_, role| Fault::NameNodeDown(role)),
    (1, |_, role| Fault::NameNodeBusy(role)),
    (1, |_, role| Fault::Observer(role)),
];

/// The number of entries at the start of [`KINDS`] that cost a controller its lock or its
/// connection.
const LOSSES_OF_LOCK: usize = 6;

/// The length of the first run. Later steps are not aimed at.
const MAX_PILOT_DURATION: Duration = Duration::from_secs(45);

/// Adds a fault that begins at a step of the run with this order of tasks.
pub(super) fn add_aimed_fault(seed: &mut Seed, schedule: &mut Schedule, order: u64) {
    let cutoff = MAX_PILOT_DURATION.min(schedule.end() + Duration::from_secs(3));
    let pilot = run(&RunPlan { cutoff, ..RunPlan::new(schedule, Daemons::Shipped, order) });
    // Each kind of step has the same chance, however often a controller repeats it.
    let mut steps = Vec::new();
    for &(_, event) in &pilot.events {
        if let Event::Controller(role, _) | Event::Demoting(role) | Event::Suspended(role) = event
            && !steps.contains(&(event, role))
        {
            steps.push((event, role));
        }
    }
    // The steps between the lock and the promotion must each survive the loss of the lock.
    let is_focused = seed.percent(35);
    steps.retain(|(event, _)| !is_focused || is_part_of_takeover(*event));
    if steps.is_empty() {
        return;
    }
    let (step, actor) = seed.pick(&steps);
    let times: Vec<_> = pilot.times(|event| event == step).collect();
    let start = (seed.pick(&times) + seed.millis(0, 4)).saturating_sub(Duration::from_millis(1));
    let role = if is_focused || seed.percent(60) { actor } else { seed.pick(schedule.roles()) };
    let kinds = if is_focused { &KINDS[..LOSSES_OF_LOCK] } else { &KINDS };
    let fault = seed.pick_weighted(kinds)(seed, role);
    let length = length(seed, fault) + seed.millis(10_000, 15_000) * u32::from(is_focused);
    schedule.faults.push(TimedFault(fault, start..start + length));
}

fn is_part_of_takeover(event: Event) -> bool {
    matches!(
        event,
        Event::Controller(_, LockCreated | LeaseReliedOn | EpochRaised | PromotionDecided)
    )
}
