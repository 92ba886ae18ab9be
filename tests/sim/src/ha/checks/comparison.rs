//! Compares a run of `zkfc-rs` with runs of the reference.
//!
//! Both implementations have races, so harm counts only if the reference avoids it under many orders
//! of tasks, and also in the [variants](super::variants) of the schedule that take away its luck.

use std::time::Duration;

use test_support::fault::{Fault, Setting};
use test_support::schedule::Schedule;

use super::exceptions::{self, Exceptions};
use super::variants;
use crate::Violation;
use crate::ha::record::{Event, Record, SAMPLE_INTERVAL, Service};
use crate::ha::run::{RunPlan, run};
use crate::ha::topology::Daemons;

/// The number of task orders under which the reference must avoid the harm.
const REFERENCE_ORDERS: u64 = 40;

/// Returns by how much downtime may exceed the reference's: one session timeout, and at least 10 s.
fn downtime_tolerance(schedule: &Schedule) -> Duration {
    let is_long = |fault| matches!(fault, Fault::Reconfigured(_, Setting::LongSession));
    Duration::from_secs(if schedule.faults.iter().any(|timed| is_long(timed.0)) { 20 } else { 10 })
}

/// The harm that a cluster has suffered during a period.
#[derive(Clone, Copy, Debug, Default)]
struct Harm {
    lost_namenodes: usize,
    has_lost_active_role: bool,
    downtime: Duration,
}

impl Harm {
    /// Adds up the harm during a period. If `excuses` is given, accepted differences do not count.
    fn of(
        record: &Record,
        period: std::ops::Range<Duration>,
        mut excuses: Option<(&Schedule, &mut Exceptions)>,
    ) -> Self {
        let mut harm = Self::default();
        let mut counts = |find: &dyn Fn(&Schedule) -> Option<&'static str>| {
            let Some((schedule, used)) = &mut excuses else { return true };
            let exception = find(schedule);
            used.extend(exception);
            exception.is_none()
        };
        for (at, event) in record.events.iter().filter(|(at, _)| period.contains(at)) {
            if matches!(event, Event::Lost(..) | Event::Demoting(_))
                && counts(&|schedule| exceptions::for_event(schedule, record, *at, *event))
            {
                harm.lost_namenodes += usize::from(matches!(event, Event::Lost(..)));
                harm.has_lost_active_role = true;
            }
        }
        // Once all NameNodes are gone for good, the downtime depends only on when the run ends.
        let last_alive =
            record.samples.iter().rposition(|sample| sample.services != [Service::Down; 3]);
        let samples = &record.samples[..last_alive.map_or(0, |index| index + 1)];
        for sample in samples.iter().filter(|sample| period.contains(&sample.at)) {
            if !sample.is_available()
                && counts(&|schedule| exceptions::for_downtime(schedule, record, sample))
            {
                harm.downtime += SAMPLE_INTERVAL;
            }
        }
        harm
    }

    fn plus(self, other: Self) -> Self {
        Self {
            lost_namenodes: self.lost_namenodes + other.lost_namenodes,
            has_lost_active_role: self.has_lost_active_role || other.has_lost_active_role,
            downtime: self.downtime + other.downtime,
        }
    }

    fn worst(self, other: Self) -> Self {
        Self {
            lost_namenodes: self.lost_namenodes.max(other.lost_namenodes),
            downtime: self.downtime.max(other.downtime),
            ..self.plus(other)
        }
    }

    /// Returns the property that is violated if the reference has suffered at most `reference`.
    fn excess_over(self, reference: Self, schedule: &Schedule) -> Option<&'static str> {
        if self.lost_namenodes > reference.lost_namenodes {
            Some("no NameNode is lost that Hadoop's ZKFC keeps")
        } else if self.lost_namenodes < reference.lost_namenodes {
            // Keeping a NameNode alive is worth a longer wait.
            None
        } else if self.has_lost_active_role && !reference.has_lost_active_role {
            Some("no NameNode is demoted that Hadoop's ZKFC keeps active")
        } else if self.downtime > reference.downtime + downtime_tolerance(schedule) {
            Some("HDFS is not down much longer than with Hadoop's ZKFC")
        } else {
            None
        }
    }
}

pub(super) fn check(
    schedule: &Schedule,
    order: u64,
    shipped: &Record,
    used: &mut Exceptions,
) -> Option<Violation> {
    let always = Duration::ZERO..Duration::MAX;
    let mut applicable = Exceptions::new();
    let harm = Harm::of(shipped, always.clone(), Some((schedule, &mut applicable)));
    let mut worst = Harm::default();
    for round in 0..REFERENCE_ORDERS {
        let plan = RunPlan::new(
            &variants::for_round(schedule, round),
            Daemons::Reference,
            order ^ (round << 48),
        );
        let reference = run(&plan);
        worst = worst.worst(Harm::of(&reference, always.clone(), None));
        let variants = variants::from_diverged_positions(&plan, shipped, &reference);
        // For each variant, the worst harm of this round up to the time at which the variant begins.
        let mut before: Vec<_> = variants
            .iter()
            .map(|variant| Harm::of(&reference, Duration::ZERO..variant.diverged_at, None))
            .collect();
        for (index, variant) in variants.iter().enumerate() {
            if harm.excess_over(worst, schedule).is_none() {
                break;
            }
            let (record, earlier) = (run(&variant.plan), before[index]);
            let until = |end: Duration| {
                let end =
                    variant.counts_from.saturating_add(end.saturating_sub(variant.diverged_at));
                earlier.plus(Harm::of(&record, variant.counts_from..end, None))
            };
            worst = worst.worst(until(Duration::MAX));
            for (later, before) in variants.iter().zip(&mut before) {
                if later.diverged_at > variant.diverged_at {
                    *before = before.worst(until(later.diverged_at));
                }
            }
        }
        if harm.excess_over(worst, schedule).is_none() {
            if Harm::of(shipped, always, None).excess_over(worst, schedule).is_some() {
                used.append(&mut applicable);
            }
            return None;
        }
    }
    Some(Violation::new(
        harm.excess_over(worst, schedule)?,
        format!("{harm:?}, but at most {worst:?}"),
    ))
}
