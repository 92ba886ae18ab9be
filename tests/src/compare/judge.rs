//! The comparison of two outcomes. It does no I/O.

use std::fmt;
use std::time::Duration;

use test_support::fault::{Fault, Peers, Role};
use test_support::schedule::{Schedule, TimedFault};

use super::probe::Sample;

/// A shorter gap between two successful calls is not downtime.
const SHORTEST_DOWNTIME: Duration = Duration::from_secs(1);

/// Downtime is clearly longer if it exceeds Hadoop's by more than one session timeout. Which controller
/// wins a race, and where ZooKeeper's tick falls, change a single run by less than that.
const DOWNTIME_TOLERANCE: Duration = Duration::from_secs(10);

/// What happened to one cluster during a schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The hosts whose NameNode has exited, although the schedule did not kill it.
    pub lost: Vec<&'static str>,
    /// The time in which no NameNode served: writes in a busy schedule, and reads in an idle one.
    pub downtime: Duration,
    /// The part of the downtime in which the active's controller could not renew its lease.
    pub downtime_without_lease: Duration,
    /// Whether a NameNode served at the end.
    pub has_recovered: bool,
    /// The number of reads that a NameNode served while another NameNode served reads too.
    pub stale_reads: usize,
    /// The time of the first read from the former standby.
    pub failover_at: Option<Duration>,
    /// The number of times that the serving NameNode changed.
    pub failovers: usize,
    /// The logs of both controllers during the schedule.
    pub controller_logs: String,
}

impl Outcome {
    /// Evaluates the calls of a schedule that was observed until `end`.
    pub(super) fn of(
        schedule: &Schedule,
        samples: &[Sample],
        active: usize,
        end: Duration,
    ) -> Self {
        let served = || samples.iter().filter(|one| one.has_succeeded);
        let reads = || served().filter(|one| !one.is_write);
        let gaps = gaps(schedule, samples, end);
        let lacks_lease =
            |tenth: &u128| prevents_renewal(schedule, Duration::from_millis(*tenth as u64 * 100));
        let tenths =
            gaps.iter().flat_map(|(from, to)| from.as_millis() / 100..to.as_millis() / 100);
        let mut servers: Vec<_> =
            [active].into_iter().chain(reads().map(|one| one.namenode)).collect();
        servers.dedup();
        Self {
            downtime: gaps.iter().map(|(from, to)| to.saturating_sub(*from)).sum(),
            downtime_without_lease: Duration::from_millis(100)
                * tenths.filter(lacks_lease).count() as u32,
            has_recovered: gaps.last().is_none_or(|(_, to)| *to < end),
            stale_reads: stale_reads(samples),
            failover_at: reads().find(|one| one.namenode != active).map(|one| one.received),
            failovers: servers.len() - 1,
            ..Self::default()
        }
    }

    fn counted_downtime(&self) -> Duration {
        self.downtime.saturating_sub(self.downtime_without_lease)
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "down {:.1} s", self.downtime.as_secs_f32())?;
        if !self.has_recovered {
            f.write_str(" and did not recover")?;
        }
        let Self { failovers, lost, stale_reads, .. } = self;
        write!(f, ", failovers {failovers}, lost {lost:?}, stale reads {stale_reads}")
    }
}

/// Whether the active's controller can renew its lease neither through ZooKeeper nor through the
/// JournalNodes at this time.
pub(super) fn prevents_renewal(schedule: &Schedule, time: Duration) -> bool {
    [Peers::ZooKeeper, Peers::JournalNodes].into_iter().all(|service| {
        schedule.faults_at(time).any(|fault| match fault {
            Fault::Partitioned(Role::Active, peers, _) => peers == Peers::All || peers == service,
            Fault::ZooKeeperDown(_) => service == Peers::ZooKeeper,
            Fault::JournalNodesDown(_) => service == Peers::JournalNodes,
            _ => false,
        })
    })
}

/// Returns the periods without a successful call of the kind that the schedule measures.
pub(super) fn gaps(
    schedule: &Schedule,
    samples: &[Sample],
    end: Duration,
) -> Vec<(Duration, Duration)> {
    let served = samples.iter().filter(|one| one.has_succeeded && one.is_write == schedule.is_busy);
    let times = [Duration::ZERO].into_iter().chain(served.map(|one| one.received)).chain([end]);
    let times: Vec<_> = times.collect();
    let pairs = times.windows(2).map(|pair| (pair[0], pair[1]));
    pairs.filter(|(from, to)| to.saturating_sub(*from) > SHORTEST_DOWNTIME).collect()
}

/// Counts the reads that lie between two consecutive successful reads from the other NameNode.
fn stale_reads(samples: &[Sample]) -> usize {
    let reads = |namenode| -> Vec<&Sample> {
        samples.iter().filter(|one| !one.is_write && one.namenode == namenode).collect()
    };
    let count = |these: &[&Sample], others: &[&Sample]| {
        let is_enclosed = |read: &Sample| {
            others.windows(2).any(|pair| {
                let encloses = pair[0].received <= read.sent && read.received <= pair[1].sent;
                encloses && pair.iter().all(|other| other.has_succeeded)
            })
        };
        these.iter().filter(|read| read.has_succeeded && is_enclosed(read)).count()
    };
    let (first, second) = (reads(0), reads(1));
    count(&first, &second).max(count(&second, &first))
}

/// A way in which the cluster with `zkfc-rs` fared worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Harm {
    /// It lost more NameNodes.
    LostNameNode,
    /// It was down clearly longer, or did not recover.
    LongerDowntime,
    /// It served stale reads, and Hadoop's daemons did not.
    StaleReads,
}

/// The result of comparing two outcomes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// The harm that no accepted difference explains.
    pub harms: Vec<Harm>,
    /// The accepted differences that occurred. `tests/README.md` gives the reason for each.
    pub accepted: Vec<&'static str>,
}

/// Compares the outcome with `zkfc-rs` and `journalnode` to the outcome with Hadoop's daemons.
pub fn judge(schedule: &Schedule, hadoop: &Outcome, ours: &Outcome) -> Verdict {
    let mut verdict = Verdict::default();
    // A standby that was itself partitioned must first give the active's host time to return.
    let standby_partitions = schedule.faults.iter().filter(|timed| {
        matches!(timed.0, Fault::Partitioned(Role::Standby, Peers::All | Peers::ZooKeeper, _))
    });
    let waits_until = standby_partitions
        .map(|timed| {
            timed.1.end + Duration::from_secs(if schedule.has_short_sessions { 5 } else { 10 })
        })
        .max();
    let is_partition = |TimedFault(fault, span): &TimedFault| {
        Some(span.end) > waits_until
            && matches!(
                fault,
                Fault::Partitioned(Role::Active, Peers::All, _)
                    | Fault::Partitioned(_, Peers::NameNodeHosts, _)
            )
    };
    let has_self_fenced = schedule.faults.iter().any(is_partition)
        && ours.controller_logs.contains("waiting for the lease of");
    match ours.lost.len().saturating_sub(hadoop.lost.len()) {
        0 => {}
        1 if has_self_fenced && ours.has_recovered => {
            verdict.accepted.push("a partitioned NameNode is replaced");
        }
        _ => verdict.harms.push(Harm::LostNameNode),
    }
    let is_longer = |ours: Duration, hadoop| ours > hadoop + DOWNTIME_TOLERANCE;
    if hadoop.has_recovered {
        if !ours.has_recovered || is_longer(ours.counted_downtime(), hadoop.counted_downtime()) {
            verdict.harms.push(Harm::LongerDowntime);
        } else if is_longer(ours.downtime, hadoop.downtime) {
            verdict.accepted.push("reads pause while the lease cannot be renewed");
        }
    }
    if ours.stale_reads > 0 && hadoop.stale_reads == 0 {
        verdict.harms.push(Harm::StaleReads);
    }
    verdict
}

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::fault::Outage;

    /// Returns a read every 200 ms, which succeeds during these seconds.
    fn reads(namenode: usize, serves: impl Fn(u64) -> bool) -> impl Iterator<Item = Sample> {
        (0..300).map(move |index| {
            let sent = Duration::from_millis(index * 200 + namenode as u64 * 100);
            let received = sent + Duration::from_millis(1);
            Sample { namenode, is_write: false, sent, received, has_succeeded: serves(index / 5) }
        })
    }

    fn outcome(
        schedule: &Schedule,
        old: impl Fn(u64) -> bool,
        new: impl Fn(u64) -> bool,
    ) -> Outcome {
        let mut samples: Vec<_> = reads(0, old).chain(reads(1, new)).collect();
        samples.sort_by_key(|sample| sample.received);
        Outcome::of(schedule, &samples, 0, Duration::from_secs(60))
    }

    #[test]
    fn each_kind_of_harm_is_found() {
        let schedule = Schedule::default();
        let hadoop = outcome(&schedule, |second| second < 10, |second| second >= 15);
        assert_eq!((hadoop.downtime.as_secs(), hadoop.failovers, hadoop.stale_reads), (5, 1, 0));
        for (ours, harms) in [
            (outcome(&schedule, |s| s < 10, |s| s >= 24), vec![]),
            (outcome(&schedule, |s| s < 10, |s| s >= 26), vec![Harm::LongerDowntime]),
            (outcome(&schedule, |s| s < 57, |_| false), vec![Harm::LongerDowntime]),
            (outcome(&schedule, |s| s < 16, |s| s >= 15), vec![Harm::StaleReads]),
            (Outcome { lost: vec!["nn01"], ..hadoop.clone() }, vec![Harm::LostNameNode]),
        ] {
            assert_eq!(judge(&schedule, &hadoop, &ours), Verdict { harms, accepted: Vec::new() });
        }
    }

    #[test]
    fn a_suspension_is_accepted_only_while_both_services_are_down() {
        let services =
            [Fault::ZooKeeperDown(Outage::Frozen), Fault::JournalNodesDown(Outage::Frozen)];
        let faults = services.map(|fault| fault.during(0..30)).to_vec();
        let schedule = Schedule { faults, ..Schedule::default() };
        let hadoop = outcome(&schedule, |_| true, |_| false);
        let verdict = |resumed_at| {
            let ours = outcome(&schedule, |s| s < 10 || s >= resumed_at, |_| false);
            judge(&schedule, &hadoop, &ours)
        };
        assert_eq!((verdict(31).harms, verdict(31).accepted.len()), (vec![], 1));
        assert_eq!(verdict(45).harms, [Harm::LongerDowntime]);
    }
}
