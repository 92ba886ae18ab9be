//! Compares a run of `zkfc-rs` with runs of the reference.
//!
//! Both implementations have races, so harm counts only if the reference avoids it under many orders
//! of tasks, and also in the [variants](super::variants) of the schedule that take away its luck.

use std::time::Duration;

use test_support::schedule::Schedule;

use super::exceptions::{self, Exceptions};
use super::variants;
use crate::Violation;
use crate::ha::record::{Event, Record, SAMPLE_INTERVAL};
use crate::ha::run::{RunPlan, run};
use crate::ha::topology::Daemons;

/// The number of task orders under which the reference must avoid the harm.
const REFERENCE_ORDERS: u64 = 40;

/// Downtime is much longer if it exceeds the reference's by more than one default session timeout.
const DOWNTIME_TOLERANCE: Duration = Duration::from_secs(10);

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
        for sample in record.samples.iter().filter(|sample| period.contains(&sample.at)) {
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
    fn excess_over(self, reference: Self) -> Option<&'static str> {
        if self.lost_namenodes > reference.lost_namenodes {
            Some("no NameNode is lost that Hadoop's ZKFC keeps")
        } else if self.lost_namenodes < reference.lost_namenodes {
            // Keeping a NameNode alive is worth a longer wait.
            None
        } else if self.has_lost_active_role && !reference.has_lost_active_role {
            Some("no NameNode is demoted that Hadoop's ZKFC keeps active")
        } else if self.downtime > reference.downtime + DOWNTIME_TOLERANCE {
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
        for variant in variants::from_diverged_positions(&plan, shipped, &reference) {
            if harm.excess_over(worst).is_some() {
                let before = Harm::of(&reference, Duration::ZERO..variant.diverged_at, None);
                worst = worst.worst(before.plus(Harm::of(
                    &run(&variant.plan),
                    variant.counts_from..Duration::MAX,
                    None,
                )));
            }
        }
        if harm.excess_over(worst).is_none() {
            if Harm::of(shipped, always, None).excess_over(worst).is_some() {
                used.append(&mut applicable);
            }
            return None;
        }
    }
    Some(Violation::new(harm.excess_over(worst)?, format!("{harm:?}, but at most {worst:?}")))
}
