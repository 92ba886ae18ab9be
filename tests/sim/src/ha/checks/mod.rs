//! Decides whether a schedule has shown a bug in `zkfc-rs`.

mod comparison;
mod exceptions;
mod properties;
mod reachability;
mod variants;

use std::collections::BTreeSet;
use std::time::Duration;

use test_support::schedule::Schedule;

use super::run::{RunPlan, run};
use super::topology::Daemons;
use crate::Violation;

/// The result of checking one schedule.
#[derive(Debug)]
pub struct Verdict {
    /// The first violated property, if there is one.
    pub violation: Option<Violation>,
    /// The names of the accepted differences from Hadoop without which the schedule would fail.
    pub exceptions: BTreeSet<&'static str>,
    /// The simulated time of the run with `zkfc-rs`.
    pub simulated: Duration,
}

/// Runs a schedule with `zkfc-rs` and with the reference, and checks all properties.
pub fn judge(schedule: &Schedule, order: u64) -> Verdict {
    let record = run(&RunPlan::new(schedule, Daemons::Shipped, order));
    let mut exceptions = BTreeSet::new();
    let violation = properties::check(schedule, &record, &mut exceptions)
        .or_else(|| comparison::check(schedule, order, &record, &mut exceptions));
    Verdict { violation, exceptions, simulated: record.duration() }
}
