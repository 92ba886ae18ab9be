//! Decides whether a schedule has shown a bug in `zkfc-rs`.

mod acknowledgements;
mod actions;
mod comparison;
mod deadlines;
mod election;
mod exceptions;
mod expected;
mod leases;
mod lock;
mod outcomes;
mod properties;
mod scripts;
mod stalls;
mod suspensions;
mod variants;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Role, Server};
use test_support::schedule::Schedule;

use super::impact::Impact;
use super::record::Record;
use super::run::{RunPlan, run};
use super::topology::Daemons;
use crate::Violation;

pub use expected::{EXPECTED, EXPECTED_WITHOUT_LEASE, Expected};

/// The name of the accepted difference that [`accept_coincidence`](super::accept_coincidence) finds.
pub(super) const COINCIDENCE: &str = "an outage needs three independent faults";

/// The time within which a controller is connected again after a fault has ended.
const RECONNECT_TIMEOUT: Duration = seconds(12);

/// The result of checking one schedule.
#[derive(Debug, Default)]
pub struct Verdict {
    /// The first violated property, if there is one.
    pub violation: Option<Violation>,
    /// Whether the only violation is an outage or a lost NameNode that the reference avoids.
    pub is_only_outage: bool,
    /// The names of the accepted differences from Hadoop without which the schedule would fail.
    pub exceptions: BTreeSet<&'static str>,
    /// The properties whose precondition occurred, so that the run could have violated them.
    pub exercised: BTreeSet<&'static str>,
    /// The simulated time of the run with `zkfc-rs`.
    pub simulated: Duration,
    /// What the faults have cost in that run.
    pub impact: Impact,
}

impl Verdict {
    /// Records that the precondition of a property has occurred, and whether the property held.
    pub(super) fn require(
        &mut self,
        property: &'static str,
        holds: bool,
        detail: impl FnOnce() -> String,
    ) {
        self.exercised.insert(property);
        if !holds && self.violation.is_none() {
            self.violation = Some(Violation::new(property, detail()));
        }
    }
}

/// Runs a schedule with `zkfc-rs` and with the reference, and checks all properties.
pub fn judge(schedule: &Schedule, order: u64) -> Verdict {
    rejudge(schedule, order, None)
}

/// Like [`judge`]. If an earlier run with the impact `passed` has passed, and this run is no worse,
/// then the reference is not run again.
pub fn rejudge(schedule: &Schedule, order: u64, passed: Option<Impact>) -> Verdict {
    let record = run(&RunPlan::new(schedule, Daemons::Shipped, order));
    let impact = Impact::of(&record);
    let mut verdict = Verdict { simulated: record.duration(), impact, ..Verdict::default() };
    let run = Run { schedule, record: &record };
    let checks = [
        properties::check,
        actions::check,
        scripts::check,
        election::check,
        lock::check,
        leases::check,
        suspensions::check,
        stalls::check,
        outcomes::check,
        deadlines::check,
    ];
    for check in checks {
        check(run, &mut verdict);
    }
    verdict.violation = verdict.violation.or_else(|| record.violations.first().cloned());
    if verdict.violation.is_none() {
        acknowledgements::check(run, order, &mut verdict);
    }
    let may_be_worse = passed.is_none_or(|passed| impact.excess_over(passed).next().is_some());
    if verdict.violation.is_none() && may_be_worse {
        comparison::check(run, order, &mut verdict);
        verdict.is_only_outage = verdict.violation.is_some();
    }
    verdict
}

/// A schedule, and what happened when it ran.
#[derive(Clone, Copy)]
struct Run<'a> {
    schedule: &'a Schedule,
    record: &'a Record,
}

impl Run<'_> {
    /// Returns the periods in which a fault was in effect. Overlapping occurrences are merged.
    fn spans(self, fault: Fault) -> impl Iterator<Item = Range<Duration>> {
        let occurrences = self.schedule.faults.iter().filter(|timed| timed.0 == fault);
        let mut spans: Vec<_> = occurrences.map(|timed| timed.1.clone()).collect();
        spans.sort_by_key(|span| span.start);
        spans.dedup_by(|later, earlier| {
            let overlaps = later.start < earlier.end;
            if overlaps {
                earlier.end = earlier.end.max(later.end);
            }
            overlaps
        });
        spans.into_iter()
    }

    /// Returns the faults that were in effect at any time during a period.
    fn faults_in(self, period: Range<Duration>) -> impl Iterator<Item = Fault> {
        let faults = self.schedule.faults.iter();
        faults.filter(move |it| it.1.start <= period.end && period.start < it.1.end).map(|it| it.0)
    }

    /// Returns the faults that were in effect during this many seconds before `end`.
    fn recent_faults(self, end: Duration, length: u64) -> impl Iterator<Item = Fault> {
        self.faults_in(end.saturating_sub(seconds(length))..end)
    }

    /// Returns the longest delay of the slow servers that match, at this time.
    fn delay(self, at: Duration, matches: impl Fn(Server) -> bool) -> Duration {
        self.schedule.faults_at(at).map(|fault| fault.delay(&matches)).max().unwrap_or_default()
    }

    /// Whether slow servers can make a step-down, with its two calls to the JournalNodes, miss its
    /// timeout of 5 s.
    fn is_too_slow_to_step_down(self, role: Role, at: Duration) -> bool {
        let delay = |server| self.delay(at, |slow| slow == server);
        let demotion = seconds(self.schedule.demotion_seconds);
        let syncs = delay(Server::JournalNodes) + delay(Server::NameNodeDisk(role));
        demotion + syncs * 2 + delay(Server::NameNode(role)) >= Duration::from_millis(4800)
    }

    /// Whether a fault that matches begins during a period.
    fn has_new_fault(self, period: Range<Duration>, matches: impl Fn(Fault) -> bool) -> bool {
        self.schedule.faults.iter().any(|it| period.contains(&it.1.start) && matches(it.0))
    }

    /// Whether one controller process has run on a host throughout a period.
    fn keeps_process(self, role: Role, period: Range<Duration>) -> bool {
        let first = self.record.samples_in(period.clone()).first();
        let process = first.and_then(|sample| sample.host(role).controller);
        process.is_some() && self.record.holds_in(period, |it| it.host(role).controller == process)
    }

    /// Whether ZooKeeper receives a host's requests promptly throughout a period. After a fault of
    /// the connection, TCP or the client may wait for several seconds.
    fn is_connected(self, role: Role, period: Range<Duration>) -> bool {
        use Fault::*;
        let period = period.start.saturating_sub(RECONNECT_TIMEOUT)..period.end;
        let is_disturbing = |fault| match fault {
            Partitioned(host, ..) | Reconnection(host) | ResponseLost(host) => host == role,
            FalseExpiry(host) | SlowNetwork(host) | NotificationLost(host) => host == role,
            Journal(JournalEvent::Roll) => false,
            ZooKeeperDown(_) | ZooKeeperServerDown(_) | ZooKeeperDataLost | Journal(_) => true,
            Slow(server, _) => server.is_zookeeper(),
            _ => false,
        };
        !self.faults_in(period).any(is_disturbing)
    }
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}
