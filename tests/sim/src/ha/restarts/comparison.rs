//! Compares how often NameNodes abort with `journalnode` and with the reference. Both have races,
//! so a single run of either says little.

use std::time::Duration;

use test_support::fault::{Fault, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use super::cluster::run;
use crate::ha::record::{Event, Record, Service};
use crate::ha::{Daemons, RunPlan};

/// The highest number of task orders over which the rates are compared.
const MAX_ORDERS: u64 = 60;

/// The number of orders under which the reference must suffer the same harm.
const MIN_REFERENCE_ORDERS: u64 = 3;

/// The number of task orders under which each kind of JournalNode has lost too many NameNodes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct AbortRates {
    orders: u64,
    shipped: u64,
    reference: u64,
}

impl AbortRates {
    /// Tries orders until the rates are comparable. Each function returns whether the order with
    /// the given number does the harm.
    pub(super) fn measure(shipped: impl Fn(u64) -> bool, reference: impl Fn(u64) -> bool) -> Self {
        let mut rates = Self::default();
        let mut shipped_orders = 0;
        while rates.orders < MAX_ORDERS && !rates.is_comparable() {
            rates.reference += u64::from(reference(rates.orders));
            rates.orders += 1;
            // No rate can be higher than the rate of a reference that always suffers the harm.
            if rates.reference < rates.orders {
                let harmed = (shipped_orders..rates.orders).filter(|round| shipped(*round));
                rates.shipped += harmed.count() as u64;
                shipped_orders = rates.orders;
            }
        }
        rates
    }

    /// Whether the reference suffers the harm repeatedly, and at least two thirds as often.
    pub(super) fn is_comparable(self) -> bool {
        self.reference >= MIN_REFERENCE_ORDERS && self.reference * 3 >= self.shipped * 2
    }
}

/// Measures how often a schedule costs `count` NameNodes, as it did for `journalnode` under
/// `order`. `counted` returns the number of aborts that count, on either side. An operator performs
/// the `rolls` for the reference, which must survive them.
pub(super) fn compare(
    schedule: &Schedule,
    rolls: &[TimedFault],
    order: u64,
    count: usize,
    counted: &dyn Fn(&Record) -> usize,
) -> AbortRates {
    let shipped = |round: u64| {
        let plan = RunPlan::new(schedule, Daemons::Shipped, order ^ (round << 48));
        round == 0 || counted(&run(&plan)) >= count
    };
    let reference = |round: u64| {
        let mut slower = with_later_exits(schedule, Duration::from_millis(round % 12 * 5));
        slower.faults.extend_from_slice(rolls);
        let record = run(&RunPlan::new(&slower, Daemons::Reference, order ^ (round << 48)));
        rolls.iter().all(|roll| record.last(Event::Rolled, roll.1.end) >= Some(roll.1.start))
            && counted(&record) + hidden_aborts(schedule, &record) >= count
    };
    AbortRates::measure(shipped, reference)
}

pub(super) fn aborts(record: &Record) -> Vec<Duration> {
    record.times(|event| matches!(event, Event::Lost(..))).collect()
}

/// Counts the NameNodes that the schedule killed while they were suspended or stuck in a write.
fn hidden_aborts(schedule: &Schedule, record: &Record) -> usize {
    let hides_abort = |TimedFault(fault, span): &&TimedFault| {
        let Fault::NameNodeDown(role) = fault else { return false };
        let service = record.sample_before(span.start).map(|it| it.services[*role as usize]);
        matches!(service, Some(Service::Frozen | Service::ReadsOnly | Service::Changing))
    };
    schedule.faults.iter().filter(hides_abort).count()
}

/// Delays each clean stop. No JVM exits in the instant of its signal, so a call that the reference
/// escapes by a few milliseconds is luck.
fn with_later_exits(schedule: &Schedule, delay: Duration) -> Schedule {
    let mut schedule = schedule.clone();
    for TimedFault(fault, span) in &mut schedule.faults {
        if matches!(fault, Fault::JournalNodeDown(_, Shutdown::Stop)) {
            span.start = (span.start + delay).min(span.end);
        }
    }
    schedule
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unlucky_run_of_the_reference_excuses_nothing() {
        let passes = |shipped_period: u64, reference_period: u64| {
            let every = |period| move |round: u64| round.is_multiple_of(period);
            AbortRates::measure(every(shipped_period), every(reference_period)).is_comparable()
        };
        assert!(!passes(1, MAX_ORDERS) && !passes(1, 3) && !passes(3, 12));
        assert!(passes(1, 1) && passes(12, 12));
    }
}
