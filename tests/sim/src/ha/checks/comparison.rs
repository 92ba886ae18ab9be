//! Compares a run of `zkfc-rs` with runs of the reference.
//!
//! Both implementations have races, so the comparison counts how often each suffers a harm under
//! the same orders of tasks. The reference also runs the [variants](super::variants) of the
//! schedule that take away its luck.

use std::ops::Range;
use std::time::Duration;

use test_support::schedule::Schedule;

use super::exceptions::{self, Exceptions};
use super::{Run, Verdict, seconds, variants};
use crate::ha::rates::HarmRates;
use crate::ha::record::{Event, Record, SAMPLE_INTERVAL, Sample, Service};
use crate::ha::run::{RunPlan, run};
use crate::ha::topology::{Daemons, longest_session_timeout};

pub(super) const NO_LOSS: &str = "no NameNode is lost that Hadoop's ZKFC keeps";
pub(super) const NO_DEMOTION: &str = "no NameNode is demoted that Hadoop's ZKFC keeps active";
pub(super) const NO_DOWNTIME: &str = "HDFS is not down much longer than with Hadoop's ZKFC";
pub(super) const NO_WAIT: &str =
    "a replaced NameNode blocks clients no longer than with Hadoop's ZKFC";

const ALWAYS: Range<Duration> = Duration::ZERO..Duration::MAX;

/// Returns by how much downtime may exceed the reference's: one session timeout, and at least 10 s.
fn downtime_tolerance(schedule: &Schedule) -> Duration {
    longest_session_timeout(schedule).max(seconds(10))
}

/// The harm that a cluster has suffered during a period.
#[derive(Clone, Copy, Debug, Default)]
struct Harm {
    lost_namenodes: usize,
    has_lost_active_role: bool,
    downtime: Duration,
    /// The time in which a NameNode serves, but a new client that tries the old NameNode first gets
    /// a connection and no response.
    client_wait: Duration,
}

impl Harm {
    /// Adds up the harm during a period. If `excuses` is given, accepted differences do not count.
    fn of(
        record: &Record,
        period: Range<Duration>,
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
                && counts(&|schedule| exceptions::for_event(Run { schedule, record }, *at, *event))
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
                && counts(&|schedule| exceptions::for_downtime(Run { schedule, record }, sample))
            {
                harm.downtime += SAMPLE_INTERVAL;
            }
            if sample.blocks_new_clients()
                && counts(&|schedule| exceptions::for_client_wait(Run { schedule, record }, sample))
            {
                harm.client_wait += SAMPLE_INTERVAL;
            }
        }
        harm
    }

    fn plus(self, other: Self) -> Self {
        Self {
            lost_namenodes: self.lost_namenodes + other.lost_namenodes,
            has_lost_active_role: self.has_lost_active_role || other.has_lost_active_role,
            downtime: self.downtime + other.downtime,
            client_wait: self.client_wait + other.client_wait,
        }
    }

    fn worst(self, other: Self) -> Self {
        Self {
            lost_namenodes: self.lost_namenodes.max(other.lost_namenodes),
            downtime: self.downtime.max(other.downtime),
            client_wait: self.client_wait.max(other.client_wait),
            ..self.plus(other)
        }
    }

    /// Returns the property that is violated if the reference has suffered at most `reference`.
    fn excess_over(self, reference: Self, schedule: &Schedule) -> Option<&'static str> {
        if self.lost_namenodes > reference.lost_namenodes {
            Some(NO_LOSS)
        } else if self.client_wait
            > reference.client_wait + reference.downtime + downtime_tolerance(schedule)
        {
            Some(NO_WAIT)
        } else if self.lost_namenodes < reference.lost_namenodes {
            // Keeping a NameNode alive is worth a longer wait.
            None
        } else if self.has_lost_active_role && !reference.has_lost_active_role {
            Some(NO_DEMOTION)
        } else if self.downtime > reference.downtime + downtime_tolerance(schedule) {
            Some(NO_DOWNTIME)
        } else {
            None
        }
    }
}

pub(super) fn check(first: Run<'_>, order: u64, verdict: &mut Verdict) {
    let schedule = first.schedule;
    if first.record.samples.iter().any(Sample::blocks_new_clients) {
        verdict.exercised.insert(NO_WAIT);
    }
    let gross = Harm::of(first.record, ALWAYS, None);
    let Some(mut property) = gross.excess_over(Harm::default(), schedule) else { return };
    let mut applicable = Exceptions::new();
    let harm = Harm::of(first.record, ALWAYS, Some((schedule, &mut applicable)));
    let is_as_bad = |other: Harm| harm.excess_over(other, schedule).is_none();
    let repeats_harm = |order| {
        let record = run(&RunPlan::new(schedule, Daemons::Shipped, order));
        is_as_bad(Harm::of(&record, ALWAYS, Some((schedule, &mut Exceptions::new()))))
    };
    let mut worst = Harm::default();
    let rates = HarmRates::measure(order, repeats_harm, |other_order| {
        // If all harm is accepted, one run shows whether the accepted differences were needed.
        if other_order != order && is_as_bad(Harm::default()) {
            return true;
        }
        let mut reference = Harm::default();
        for schedule in variants::for_reference(schedule) {
            let plan = RunPlan::new(&schedule, Daemons::Reference, other_order);
            reference = reference.worst(harm_to_reference(&plan, first.record, is_as_bad));
            if is_as_bad(reference) {
                break;
            }
        }
        property = harm.excess_over(reference, schedule).unwrap_or(property);
        worst = worst.worst(reference);
        is_as_bad(reference)
    });
    if gross.excess_over(worst, schedule).is_some() {
        verdict.exceptions.append(&mut applicable);
    }
    // The reference passes through the same steps, but the variants hit only some of them. The
    // deadlines still limit the downtime.
    let is_bad_luck = !rates.is_comparable()
        && harm.excess_over(worst, schedule).is_none_or(|excess| excess == NO_DOWNTIME)
        && rates.shipped <= rates.orders / 4
        && exceptions::has_fault_during_takeover(first);
    verdict.exceptions.extend(is_bad_luck.then_some(exceptions::UNLUCKY_TAKEOVER));
    let detail = || format!("{harm:?}, {rates:?}; the reference had at most {worst:?}");
    verdict.require(property, rates.is_comparable() || is_bad_luck, detail);
}

/// Returns the worst harm to the reference under one order of tasks. Once that harm `is_enough`,
/// the remaining variants are skipped.
fn harm_to_reference(plan: &RunPlan, shipped: &Record, is_enough: impl Fn(Harm) -> bool) -> Harm {
    let reference = run(plan);
    let mut worst = Harm::of(&reference, ALWAYS, None);
    if is_enough(worst) {
        return worst;
    }
    let variants = variants::from_diverged_positions(plan, shipped, &reference);
    // For each variant, the worst harm up to the time at which the variant begins.
    let mut before: Vec<_> = variants
        .iter()
        .map(|variant| Harm::of(&reference, Duration::ZERO..variant.diverged_at, None))
        .collect();
    for (index, variant) in variants.iter().enumerate() {
        if is_enough(worst) {
            break;
        }
        let record = run(&variant.plan);
        let earlier = before[index];
        let until = |end: Duration| {
            let end = variant.counts_from.saturating_add(end.saturating_sub(variant.diverged_at));
            earlier.plus(Harm::of(&record, variant.counts_from..end, None))
        };
        worst = worst.worst(until(Duration::MAX));
        for (later, before) in variants.iter().zip(&mut before) {
            if later.diverged_at > variant.diverged_at {
                *before = before.worst(until(later.diverged_at));
            }
        }
    }
    let mut moved = variants::with_moved_faults(plan, shipped)
        .chain(variants::with_earlier_ends(plan, shipped, &reference))
        .chain(variants::with_later_ends(plan, shipped));
    while !is_enough(worst)
        && let Some(plan) = moved.next()
    {
        worst = worst.worst(Harm::of(&run(&plan), ALWAYS, None));
    }
    worst
}
