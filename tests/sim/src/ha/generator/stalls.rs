//! Schedules in which the local disk of the active NameNode hangs, or is slow but moving.

use std::ops::Range;
use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Outage, Peers, Role, Server, Shutdown};
use test_support::schedule::Schedule;

use super::themes::{add, partition};
use super::{OUTAGES, length};
use crate::seed::Seed;

pub(super) fn add_stall(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.transition_seconds = schedule.transition_seconds.min(3);
    // The controller has seen the NameNode sync.
    let start = seed.millis(5000, 10_000);
    let (shortest_ms, longest_ms) = seed.pick(&[
        (10_000, 44_000),
        (44_000, 65_000),
        (65_000, 125_000),
        (125_000, 200_000),
        (125_000, 200_000),
    ]);
    let length = seed.millis(shortest_ms, longest_ms);
    let fault = match seed.percent(20) {
        true => {
            let longest_ms = seed.pick(&[2000, 20_000, 40_000]);
            Fault::Slow(Server::NameNodeDisk(Role::Active), seed.within(200, longest_ms) as u16)
        }
        false => Fault::NameNodeDiskStalled(Role::Active),
    };
    add(schedule, fault, start, length);
    // A roll takes about ten milliseconds.
    let rolls = [start - seed.millis(0, 10), start + seed.millis(0, shortest_ms)];
    if seed.percent(if schedule.is_busy { 40 } else { 70 }) {
        add(
            schedule,
            Fault::Journal(JournalEvent::Roll),
            seed.pick(&rolls),
            Duration::from_secs(1),
        );
    }
    if seed.percent(55) {
        add_second_fault(seed, schedule, start..start + length);
    }
    schedule.faults.sort_by_key(|timed| timed.1.start);
}

fn add_second_fault(seed: &mut Seed, schedule: &mut Schedule, stall: Range<Duration>) {
    use Fault::*;
    let any_time = seed.millis(stall.start.as_millis() as u64, stall.end.as_millis() as u64);
    // These faults forbid the failover, and end before or after the last moment for it.
    let obstacle = seed.pick(&[
        Paused,
        NameNodeDown(Role::Standby),
        SafeMode(Role::Standby),
        Observer(Role::Standby),
        ControllerDown(Role::Standby, Shutdown::Crash),
        SshDown(Role::Active),
    ]);
    let outage = seed.pick(&OUTAGES);
    let interruption = seed.pick(&[
        GcPause(Role::Active),
        JournalNodesDown(Outage::Frozen),
        partition(Peers::JournalNodes),
        ZooKeeperDown(outage),
        ControllerDown(Role::Active, Shutdown::Reload),
        ControllerDown(Role::Active, Shutdown::Crash),
        ControllerFrozen(Role::Active),
        FailoverTo(Role::Standby),
    ]);
    match seed.index(10) {
        0..4 => add(schedule, obstacle, Duration::ZERO, any_time + seed.millis(0, 20_000)),
        4..8 => {
            let start = seed.pick(&[any_time, stall.start + (any_time - stall.start) / 4]);
            add(schedule, interruption, start, length(seed, interruption));
        }
        _ => add(schedule, ActiveKilled, any_time, Duration::from_secs(1)),
    }
}
