//! Schedules for mechanisms that act only if several particular faults coincide.

use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Outage, Packets, Peers, Role, Setting, Shutdown};
use test_support::fencing::{Effect, Fencing, Script};
use test_support::schedule::{Schedule, TimedFault};

use super::{FAILURES, OUTAGES, length, scripted_fencing};
use crate::seed::Seed;

/// Adds the faults of one theme.
type Theme = fn(&mut Seed, &mut Schedule);

/// The themes, each with its weight.
const THEMES: [(usize, Theme); 20] = [
    (8, split_links),
    (6, lost_enforcer),
    (5, obstructed_request),
    (4, slow_fencing),
    (4, fencing_by_script),
    (2, abandoned_request),
    (2, failed_successor),
    (3, needless_lease),
    (3, repeated_fault),
    (2, hung_promotion),
    (2, renamed_namenodes),
    (1, hung_without_ssh),
    (1, reverted_disk),
    (2, lost_data),
    (2, paused_holder),
    (2, paused_successor),
    (3, uneven_return),
    (1, standby_in_safe_mode),
    (1, confirmation),
    (1, hadoop_successor),
];

const ISOLATED: Fault = partition(Peers::All);

const UNFENCEABLE: [Fault; 2] = [Fault::DemotionFails(Role::Active), Fault::SshDown(Role::Active)];

pub(super) const fn partition(peers: Peers) -> Fault {
    Fault::Partitioned(Role::Active, peers, Packets::Dropped)
}

pub(super) fn add_theme(seed: &mut Seed, schedule: &mut Schedule) {
    seed.pick_weighted(&THEMES)(seed, schedule);
}

pub(super) fn add(schedule: &mut Schedule, fault: Fault, start: Duration, length: Duration) {
    schedule.faults.push(TimedFault(fault, start..start + length));
}

/// Adds faults that end one second apart, so that the outcome does not depend on a race.
fn add_obstacles(schedule: &mut Schedule, faults: &[Fault], start: Duration, length: Duration) {
    for (fault, extra) in faults.iter().zip(0..) {
        add(schedule, *fault, start, length + Duration::from_secs(extra));
    }
}

/// Adds a fault that covers the whole schedule.
pub(super) fn add_background(schedule: &mut Schedule, fault: Fault) {
    add(schedule, fault, Duration::ZERO, schedule.end() + Duration::from_secs(1));
}

/// Returns no delay in half of the cases.
pub(super) fn maybe_delay(seed: &mut Seed, longest_ms: u64) -> Duration {
    seed.millis(0, longest_ms) * seed.pick(&[0, 1])
}

/// The active NameNode's host loses and regains its three kinds of peers at different times, so its
/// lease is renewed by the lock, by the JournalNodes, or not at all.
fn split_links(seed: &mut Seed, schedule: &mut Schedule) {
    let (shortest_ms, longest_ms) = seed.pick(&[(8000, 20_000), (20_000, 45_000)]);
    let healed = seed.millis(shortest_ms, longest_ms);
    for (peers, percent, latest_ms) in [
        (Peers::ZooKeeper, 100, 1),
        (Peers::NameNodeHosts, 80, 7000),
        (Peers::JournalNodes, 70, 16_000),
    ] {
        let start = maybe_delay(seed, latest_ms);
        let end = healed + maybe_delay(seed, 20_000);
        if seed.percent(percent) && start < end {
            schedule.faults.push(TimedFault(partition(peers), start..end));
        }
    }
    let fault = seed.pick(&[
        Fault::NameNodeFrozen(Role::Active),
        Fault::NameNodeFrozen(Role::Active),
        Fault::ControllerDown(Role::Active, Shutdown::Crash),
        Fault::ControllerDown(Role::Active, Shutdown::Reload),
        Fault::ControllerDown(Role::Active, Shutdown::Stop),
        Fault::JournalNodeDown(0, Shutdown::Crash),
        Fault::JournalNodeFrozen(0),
        Fault::Paused,
    ]);
    if seed.percent(60) {
        add(schedule, fault, seed.millis(0, healed.as_millis() as u64), length(seed, fault));
    }
    if seed.percent(10) {
        add_background(schedule, Fault::Reconfigured(Role::Standby, Setting::NoSelfFencing));
    }
}

/// The active NameNode's controller fails while its NameNode keeps serving and cannot be fenced.
/// The other controllers must not rely on a lease that nobody enforces.
fn lost_enforcer(seed: &mut Seed, schedule: &mut Schedule) {
    let obstacles: &[Fault] =
        seed.pick(&[&[ISOLATED][..], &[const { partition(Peers::NameNodeHosts) }], &UNFENCEABLE]);
    let start = seed.millis(0, 9000);
    let length = seed.millis(25_000, 50_000);
    add_obstacles(schedule, obstacles, start, length);
    if seed.percent(30) {
        // The watchdog reaches ZooKeeper again at about the time of the takeover.
        add(schedule, partition(Peers::ZooKeeper), Duration::ZERO, seed.millis(8000, 17_000));
    }
    let delay = seed.pick(&[
        Fault::NameNodeDown(Role::Standby),
        Fault::ControllerDown(Role::Standby, Shutdown::Crash),
        Fault::Partitioned(Role::Standby, Peers::JournalNodes, Packets::Dropped),
    ]);
    if seed.percent(40) {
        add(schedule, delay, seed.millis(0, 5000), length);
        add_obstacles(schedule, obstacles, start + length / 2, length);
    }
    let failure = seed.pick(&[
        Fault::ControllerFrozen(Role::Active),
        Fault::ControllerDown(Role::Active, Shutdown::Crash),
        Fault::ControllerDown(Role::Active, Shutdown::Crash),
        Fault::ControllerDown(Role::Active, Shutdown::Stop),
    ]);
    let length = schedule.end();
    add(schedule, failure, seed.millis(1, 1000), length);
    if seed.percent(50) {
        add_background(schedule, Fault::Containerized(Role::Active));
    }
}

/// An operator asks for a failover that cannot succeed, or should not begin.
fn obstructed_request(seed: &mut Seed, schedule: &mut Schedule) {
    use Fault::*;
    let stop = ControllerDown(Role::Active, Shutdown::Stop);
    let request = seed.pick(&[stop, stop, FailoverTo(Role::Standby)]);
    let role = if seed.percent(70) { Role::Standby } else { seed.pick(schedule.roles()) };
    let outage = seed.pick(&OUTAGES);
    let obstacles = [
        SafeMode(role),
        Observer(role),
        NameNodeUnhealthy(role),
        NameNodeDown(role),
        GcPause(role),
        GcPause(Role::Active),
        DemotionFails(Role::Active),
        PromotionFails(role),
        ControllerDown(role, Shutdown::Crash),
        ControllerFrozen(role),
        HadoopController(Role::Standby),
        Paused,
        Paused,
        ZooKeeperDown(outage),
        JournalNodesDown(outage),
        Partitioned(role, Peers::JournalNodes, Packets::Dropped),
    ];
    let start = seed.millis(5000, 7000);
    for _ in 0..seed.pick(&[1, 1, 2]) {
        let lead = if seed.percent(70) { start } else { seed.millis(0, 1000) };
        add(schedule, seed.pick(&obstacles), start - lead, lead + seed.millis(3000, 25_000));
    }
    add(schedule, request, start, length(seed, request));
}

/// A planned failover loses its target while the JournalNodes keep a controller waiting.
fn abandoned_request(seed: &mut Seed, schedule: &mut Schedule) {
    let start = seed.millis(2000, 3000);
    let longest_ms = seed.pick(&[3000, 17_000]);
    let wait_ms = seed.within(2000, longest_ms);
    let obstacle =
        seed.pick(&[Fault::JournalNodesDown(Outage::Frozen), partition(Peers::JournalNodes)]);
    add(schedule, obstacle, start, Duration::from_millis(wait_ms));
    add(schedule, Fault::FailoverTo(Role::Standby), start + seed.millis(1, 100), start);
    let failure =
        seed.pick(&[Fault::NameNodeDown(Role::Standby), Fault::NameNodeUnhealthy(Role::Standby)]);
    add(schedule, failure, start + seed.millis(200, wait_ms), seed.millis(5000, 25_000));
    if seed.percent(30) {
        add_background(schedule, Fault::Paused);
    }
}

/// A failure ends before, during or after a fencing script, with or without a lease.
fn fencing_by_script(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.fencing = scripted_fencing(seed);
    let failure = seed.pick(&FAILURES)(seed, Role::Active);
    let failure = seed.pick(&[failure, ISOLATED, Fault::NameNodeDown(Role::Active)]);
    let start = seed.millis(4000, 6000);
    let longest_ms = seed.pick(&[30_000, 100_000]);
    add(schedule, failure, start, seed.millis(12_000, longest_ms));
    let interruption = seed.pick(&[
        Fault::SessionExpired(Role::Standby),
        Fault::ControllerDown(Role::Standby, Shutdown::Reload),
        Fault::ControllerFrozen(Role::Standby),
        Fault::FencingConfirmed,
    ]);
    if seed.percent(40) {
        add(schedule, interruption, start + seed.millis(0, 8000), length(seed, interruption));
    }
    if seed.percent(50) {
        add_background(schedule, Fault::Reconfigured(Role::Active, Setting::NoSelfFencing));
    }
}

/// The active NameNode's host is lost for longer than all fencing methods take. The lease must come
/// after a script and before `true`, even if the standby's controller restarts in between.
pub(super) fn last_resort(seed: &mut Seed, schedule: &mut Schedule) {
    let failing = Script { effect: Effect::Fail, delay_seconds: seed.pick(&[0, 7]) };
    let scripted = scripted_fencing(seed);
    schedule.fencing =
        seed.pick(&[scripted, scripted, Fencing::SshThenTrue, Fencing::ScriptThenTrue(failing)]);
    let failure: &[Fault] = seed.pick(&[
        &[ISOLATED][..],
        &[ISOLATED],
        &[Fault::PowerLoss(Role::Active)],
        &[
            Fault::Partitioned(Role::Active, Peers::ZooKeeper, Packets::Rejected),
            Fault::Partitioned(Role::Active, Peers::NameNodeHosts, Packets::Rejected),
        ],
    ]);
    add_obstacles(schedule, failure, Duration::ZERO, Duration::from_secs(170));
    if seed.percent(40) {
        let shutdown = seed.pick(&[Shutdown::Reload, Shutdown::Stop, Shutdown::Crash]);
        let restart = Fault::ControllerDown(Role::Standby, shutdown);
        add(schedule, restart, seed.millis(14_000, 50_000), seed.millis(500, 3000));
    }
}

/// The takeover loses its purpose while it waits for the old NameNode to step down.
fn slow_fencing(seed: &mut Seed, schedule: &mut Schedule) {
    use Fault::*;
    let role = Role::Standby;
    add(schedule, SessionExpired(Role::Active), Duration::from_millis(20), Duration::from_secs(1));
    let pause = seed.millis(4000, 15_000);
    add(schedule, ControllerDown(Role::Active, Shutdown::Crash), Duration::ZERO, pause);
    add(schedule, GcPause(Role::Active), Duration::ZERO, pause);
    let outage = seed.pick(&OUTAGES);
    let fault = seed.pick(&[
        Observer(role),
        JournalNodesDown(outage),
        SessionExpired(role),
        ControllerDown(role, Shutdown::Stop),
        ControllerFrozen(role),
        FailoverTo(role),
        Paused,
    ]);
    add(schedule, fault, seed.millis(50, 2000), seed.millis(5000, 20_000));
}

/// The standby takes over from a partitioned NameNode, and then fails. The old NameNode's
/// controller gets the lock, but its NameNode has missed the edits of its successor.
fn failed_successor(seed: &mut Seed, schedule: &mut Schedule) {
    (schedule.has_third_namenode, schedule.transition_seconds) = (false, 0);
    let start = Duration::from_secs(4);
    let failed = start + Duration::from_secs(20);
    let length = failed - start + seed.millis(1000, 5000);
    add(schedule, ISOLATED, start, length);
    add(schedule, partition(Peers::JournalNodes), start, length + maybe_delay(seed, 15_000));
    add(schedule, Fault::NameNodeDown(Role::Standby), failed, seed.millis(10_000, 30_000));
    if seed.percent(25) {
        add(schedule, Fault::Paused, failed - Duration::from_secs(1), seed.millis(10_000, 20_000));
    }
}

/// ZooKeeper and the JournalNodes fail some time after the lease has lost its purpose.
fn needless_lease(seed: &mut Seed, schedule: &mut Schedule) {
    (schedule.is_busy, schedule.has_third_namenode) = (false, false);
    let start = seed.millis(16_000, 20_000);
    for outage in [Fault::ZooKeeperDown, Fault::JournalNodesDown] {
        add(schedule, outage(seed.pick(&OUTAGES)), start, seed.millis(10_000, 20_000));
    }
    let reason = seed.pick(&[
        Fault::Paused,
        Fault::Reconfigured(Role::Active, Setting::NoSelfFencing),
        Fault::HadoopController(Role::Standby),
        Fault::NameNodeDown(Role::Standby),
        Fault::Observer(Role::Standby),
        partition(Peers::JournalNodes),
    ]);
    add_background(schedule, reason);
}

/// One fault occurs often enough to look like flapping, and then the NameNode restarts.
fn repeated_fault(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.transition_seconds = 0;
    let kind: fn(Role) -> Fault = seed.pick(&[
        Fault::Reconnection,
        Fault::SessionExpired,
        Fault::NameNodeUnhealthy,
        Fault::NameNodeUnhealthy,
        Fault::FailoverTo,
    ]);
    let alternates = seed.percent(40);
    let mut start = Duration::ZERO;
    for turn in 0..4 + seed.index(3) {
        let role = if alternates { Role::ALL[turn % 2] } else { Role::Active };
        add(schedule, kind(role), start, seed.millis(1500, 2500));
        start = schedule.end() + seed.millis(2000, 4000);
    }
    add(schedule, Fault::NameNodeDown(Role::Active), start, seed.millis(500, 3000));
    if !alternates && seed.percent(75) {
        schedule.has_third_namenode = false;
        let length = schedule.end() + seed.millis(20_000, 40_000);
        add(schedule, Fault::NameNodeDown(Role::Standby), Duration::ZERO, length);
    }
}

/// The standby hangs in its transition, for about as long as the timeout of the promotion or
/// longer.
fn hung_promotion(seed: &mut Seed, schedule: &mut Schedule) {
    let trigger = seed.pick(&[
        Fault::FailoverTo(Role::Standby),
        Fault::NameNodeUnhealthy(Role::Active),
        Fault::NameNodeDown(Role::Active),
    ]);
    let longest_ms = seed.pick(&[3000, 3000, 100_000]);
    add(schedule, trigger, seed.millis(1, 1000), seed.millis(2000, longest_ms));
    let (shortest_ms, longest_ms) =
        seed.pick(&[(40_000, 60_000), (60_000, 68_000), (68_000, 130_000)]);
    let length = seed.millis(shortest_ms, longest_ms);
    add(schedule, Fault::PromotionHangs(Role::Standby), Duration::ZERO, length);
}

/// The active NameNode hangs, and only its lease allows a failover.
fn hung_without_ssh(seed: &mut Seed, schedule: &mut Schedule) {
    let fault = seed.pick(&[Fault::NameNodeFrozen(Role::Active), Fault::GcPause(Role::Active)]);
    add(schedule, fault, seed.millis(1000, 3000), Duration::from_secs(105));
    add_background(schedule, Fault::SshDown(Role::Active));
}

/// The standby finds its own ID in the breadcrumb, but with the name of another host.
fn renamed_namenodes(seed: &mut Seed, schedule: &mut Schedule) {
    let fault = match seed.percent(50) {
        true => Fault::ControllerDown(Role::Active, Shutdown::Crash),
        false => seed.pick(&FAILURES)(seed, Role::Active),
    };
    add(schedule, fault, seed.millis(4000, 8000), seed.millis(20_000, 50_000));
    add_background(schedule, Fault::Renamed(Role::Standby));
}

/// A JournalNode forgets the epoch of a failover. The old NameNode's host then reaches the
/// JournalNodes before it reaches ZooKeeper, and a majority reports the old epoch.
fn reverted_disk(seed: &mut Seed, schedule: &mut Schedule) {
    (schedule.is_busy, schedule.transition_seconds) = (false, 0);
    let reverted = seed.millis(25_000, 30_000);
    let start = Duration::from_secs(3);
    add(schedule, Fault::JournalNodeDown(2, Shutdown::Crash), Duration::ZERO, start / 3);
    add(schedule, Fault::Journal(JournalEvent::DiskReverted(2)), Duration::ZERO, reverted);
    let healed = reverted + seed.millis(0, 3000);
    add(schedule, Fault::Journal(JournalEvent::IsolatedWithActive(0)), start, healed);
    // The only node that knows of the failover may fail after it has responded.
    let crashed = start + healed + seed.millis(4000, 20_000);
    add(schedule, Fault::JournalNodeDown(1, Shutdown::Crash), crashed, seed.millis(2000, 6000));
    let length = schedule.end();
    add(schedule, partition(Peers::ZooKeeper), start, length);
    for role in &schedule.roles()[1..] {
        let fault = Fault::Partitioned(*role, Peers::QuorumHost(0), Packets::Rejected);
        add(schedule, fault, start + healed, length - healed);
    }
}

/// ZooKeeper loses its data while the active NameNode's controller cannot restore the znodes.
fn lost_data(seed: &mut Seed, schedule: &mut Schedule) {
    let obstacle = seed.pick(&[
        Fault::ControllerDown(Role::Active, Shutdown::Crash),
        Fault::ControllerFrozen(Role::Active),
        partition(Peers::ZooKeeper),
    ]);
    add(schedule, obstacle, Duration::ZERO, seed.millis(10_000, 40_000));
    add(schedule, Fault::ZooKeeperDataLost, seed.millis(1, 2000), seed.millis(500, 20_000));
}

/// During a pause, the lock's holder has to check or retake its lock, after its NameNode may have
/// lost the active role.
fn paused_holder(seed: &mut Seed, schedule: &mut Schedule) {
    use Fault::*;
    let role = Role::Active;
    let changed = seed.millis(2000, 4000);
    let change = seed.pick(&[ManualDemotion(role), NameNodeDown(role), NameNodeUnhealthy(role)]);
    add(schedule, change, changed, seed.millis(500, 3000));
    let fault = seed.pick(&[
        SessionExpired(role),
        Reconnection(role),
        ControllerDown(role, Shutdown::Reload),
        FailoverTo(role),
    ]);
    let longest_ms = seed.pick(&[1000, 10_000]);
    add(schedule, fault, changed + seed.millis(0, longest_ms), length(seed, fault));
    let length = schedule.end() + seed.millis(3000, 10_000);
    add(schedule, Paused, Duration::ZERO, length);
}

/// During a pause, an operator requests a failover to a standby that may have left the election.
fn paused_successor(seed: &mut Seed, schedule: &mut Schedule) {
    use Fault::*;
    let role = Role::Standby;
    let fault = seed.pick(&[
        Observer(role),
        SessionExpired(role),
        ControllerDown(role, Shutdown::Reload),
        NameNodeDown(role),
    ]);
    let length = seed.millis(500, 12_000);
    add(schedule, fault, seed.millis(1000, 2000), length);
    add(schedule, FailoverTo(role), seed.millis(7000, 12_000), Duration::from_secs(1));
    let length = schedule.end() + seed.millis(5000, 25_000);
    add(schedule, Paused, Duration::ZERO, length);
}

/// All sessions expire in a partition, which ends for the standbys before it ends for the active
/// NameNode's host.
fn uneven_return(seed: &mut Seed, schedule: &mut Schedule) {
    let length = seed.millis(12_000, 25_000);
    for role in &schedule.roles()[1..] {
        let fault = Fault::Partitioned(*role, Peers::ZooKeeper, Packets::Dropped);
        add(schedule, fault, Duration::ZERO, length);
    }
    let length = length + seed.millis(1000, 14_000);
    add(schedule, partition(Peers::ZooKeeper), Duration::ZERO, length);
    if seed.percent(40) {
        add(schedule, partition(Peers::NameNodeHosts), Duration::ZERO, length);
    }
}

/// The active NameNode fails while only one of two standbys could accept writes.
fn standby_in_safe_mode(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.has_third_namenode = true;
    let fault = seed.pick(&FAILURES)(seed, Role::Active);
    add(schedule, fault, seed.millis(5000, 7000), seed.millis(15_000, 30_000));
    add_background(schedule, Fault::SafeMode(seed.pick(&[Role::Standby, Role::Third])));
}

/// Only an operator's confirmation allows a failover. It comes during an attempt or between two.
fn confirmation(seed: &mut Seed, schedule: &mut Schedule) {
    add(schedule, Fault::PowerLoss(Role::Active), seed.millis(4000, 6000), Duration::from_secs(95));
    add(schedule, Fault::FencingConfirmed, seed.millis(5000, 45_000), Duration::from_secs(1));
    add_background(schedule, Fault::Reconfigured(Role::Active, Setting::NoSelfFencing));
}

/// A stopping controller asks Hadoop's ZKFC to take over, which gives up if a controller is down.
fn hadoop_successor(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.has_third_namenode = true;
    let stop = Fault::ControllerDown(Role::Active, Shutdown::Stop);
    add(schedule, stop, seed.millis(6000, 8000), seed.millis(5000, 20_000));
    add_background(schedule, Fault::HadoopController(Role::Standby));
    add_background(schedule, Fault::ControllerDown(Role::Third, Shutdown::Crash));
}
