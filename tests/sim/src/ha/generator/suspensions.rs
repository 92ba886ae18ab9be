//! Schedules in which self-fencing suspends the active NameNode, often for about a minute, and in
//! which something happens to its controller or to the lock meanwhile.

use std::time::Duration;

use test_support::fault::{Fault, Packets, Peers, Role, Shutdown};
use test_support::schedule::Schedule;

use super::themes::{add, add_background, maybe_delay, partition};
use super::{OUTAGES, length};
use crate::seed::Seed;

pub(super) fn add_suspension(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.transition_seconds = schedule.transition_seconds.min(3);
    match seed.index(10) {
        0..4 => long_outage(seed, schedule),
        4..6 => repeated_outages(seed, schedule),
        6..9 => return_to_rival(seed, schedule),
        _ => return unnoticed_demotion(seed, schedule),
    }
    if seed.percent(55) {
        add_disturbance(seed, schedule);
    }
    schedule.faults.sort_by_key(|timed| timed.1.start);
}

/// Makes ZooKeeper and the JournalNodes unavailable to all hosts, so that no failover is possible.
/// One of the two services may return `later` than the other.
fn add_outage(
    seed: &mut Seed,
    schedule: &mut Schedule,
    start: Duration,
    length: Duration,
    later: Duration,
) {
    let (zookeeper, journal) = seed.pick(&[(length + later, length), (length, length + later)]);
    if seed.percent(50) {
        add(schedule, Fault::ZooKeeperDown(seed.pick(&OUTAGES)), start, zookeeper);
        add(schedule, Fault::JournalNodesDown(seed.pick(&OUTAGES)), start, journal);
        return;
    }
    for role in schedule.roles() {
        for (peers, length) in [(Peers::ZooKeeper, zookeeper), (Peers::JournalNodes, journal)] {
            add(schedule, Fault::Partitioned(*role, peers, Packets::Dropped), start, length);
        }
    }
}

fn long_outage(seed: &mut Seed, schedule: &mut Schedule) {
    let (shortest_ms, longest_ms) =
        seed.pick(&[(12_000, 30_000), (30_000, 55_000), (55_000, 72_000), (72_000, 130_000)]);
    let length = seed.millis(shortest_ms, longest_ms);
    let later = maybe_delay(seed, 30_000);
    add_outage(seed, schedule, Duration::ZERO, length, later);
}

/// The suspensions add up to more than a minute. The NameNode runs between them, for less or for
/// more than the timeout of a write.
fn repeated_outages(seed: &mut Seed, schedule: &mut Schedule) {
    let (shortest_ms, longest_ms) = seed.pick(&[(3000, 12_000), (3000, 12_000), (22_000, 35_000)]);
    let mut start = Duration::ZERO;
    if seed.percent(40) {
        // Only the JournalNodes renew the lease between the suspensions.
        for _ in 0..3 {
            add(schedule, partition(Peers::JournalNodes), start, seed.millis(25_000, 45_000));
            start = schedule.end() + seed.millis(shortest_ms, longest_ms);
        }
        return add_background(schedule, Fault::ZooKeeperDown(seed.pick(&OUTAGES)));
    }
    for _ in 0..2 {
        let length = seed.millis(42_000, 62_000);
        add_outage(seed, schedule, start, length, Duration::ZERO);
        start = schedule.end() + seed.millis(shortest_ms, longest_ms);
    }
    if seed.percent(30) {
        // Without a standby, the controller withdraws the lease between the outages.
        let absence = schedule.faults[0].1.end + seed.millis(1000, 3000);
        let crashed = Duration::from_secs(20);
        add(
            schedule,
            Fault::ControllerDown(Role::Standby, Shutdown::Crash),
            crashed,
            absence - crashed,
        );
    }
}

/// A standby takes over. The old NameNode's host then reaches either ZooKeeper, where it finds the
/// rival's lock, or the JournalNodes, where it finds the rival's epoch, long before the other.
fn return_to_rival(seed: &mut Seed, schedule: &mut Schedule) {
    let first = seed.millis(11_000, 40_000);
    let second = first + seed.millis(5000, 40_000);
    let (zookeeper, journal) = seed.pick(&[(first, second), (first, second), (second, first)]);
    add(schedule, partition(Peers::ZooKeeper), Duration::ZERO, zookeeper);
    add(schedule, partition(Peers::JournalNodes), Duration::ZERO, journal);
    add(schedule, partition(Peers::NameNodeHosts), Duration::ZERO, seed.pick(&[first, second]));
}

/// The NameNode is suspended just after it has become standby, so it must not be killed.
fn unnoticed_demotion(seed: &mut Seed, schedule: &mut Schedule) {
    (schedule.is_busy, schedule.clients) = (false, None);
    let length = seed.millis(30_000, 100_000);
    let demoted = seed.millis(7000, 9000);
    add(schedule, Fault::ManualDemotion(Role::Active), demoted, Duration::from_secs(1));
    // The pause keeps the NameNode from reporting its new state.
    let paused = demoted + seed.millis(110, 200);
    add(schedule, Fault::GcPause(Role::Active), paused, seed.millis(4000, 12_000));
    if seed.percent(50) {
        add(schedule, Fault::ZooKeeperDown(seed.pick(&OUTAGES)), Duration::ZERO, length);
        add(schedule, partition(Peers::JournalNodes), paused, length - paused);
    } else {
        add(schedule, partition(Peers::ZooKeeper), Duration::ZERO, length);
        add(schedule, partition(Peers::NameNodeHosts), Duration::ZERO, length);
    }
}

fn add_disturbance(seed: &mut Seed, schedule: &mut Schedule) {
    use Fault::*;
    let role = Role::Active;
    let fault = seed.pick(&[
        ControllerDown(role, Shutdown::Crash),
        ControllerDown(role, Shutdown::Crash),
        ControllerDown(role, Shutdown::Reload),
        ControllerDown(role, Shutdown::Reload),
        ControllerDown(role, Shutdown::Stop),
        ControllerFrozen(role),
        GcPause(role),
        NameNodeFrozen(role),
        NameNodeDown(Role::Standby),
        FailoverTo(Role::Standby),
        Paused,
    ]);
    let latest_ms = schedule.end().as_millis() as u64;
    let start = seed.millis(0, latest_ms.min(45_000));
    add(schedule, fault, start, length(seed, fault));
    if matches!(fault, ControllerDown(..)) && seed.percent(40) {
        add_background(schedule, Containerized(role));
    }
}
