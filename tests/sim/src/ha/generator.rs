//! Derives a fault schedule from a seed.
//!
//! Each seed enables only a few kinds of faults ("swarm testing"), because most bugs need two or
//! three particular faults and the absence of all others.

use std::ops::Range;
use std::time::Duration;

use test_support::fault::{Fault, Outage, Packets, Peers, Role, Setting, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use crate::seed::Seed;

/// Produces a fault of one kind, for the given host if the kind needs one.
type Kind = fn(&mut Seed, Role) -> Fault;

const OUTAGES: [Outage; 2] = [Outage::Killed, Outage::Frozen];

/// The kinds of faults, each with its weight.
const KINDS: [(usize, Kind); 28] = [
    (5, |_, _| Fault::Paused),
    (5, |_, role| Fault::ControllerDown(role, Shutdown::Reload)),
    (4, |_, role| Fault::ControllerDown(role, Shutdown::Stop)),
    (2, |_, role| Fault::ControllerDown(role, Shutdown::Crash)),
    (2, |_, role| Fault::ControllerFrozen(role)),
    (3, |_, role| Fault::FailoverTo(role)),
    (1, reconfiguration),
    (1, |_, role| Fault::HadoopController(role)),
    (1, |_, role| Fault::SafeMode(role)),
    (4, |_, role| Fault::GcPause(role)),
    (1, |_, role| Fault::NameNodeFrozen(role)),
    (3, |_, role| Fault::NameNodeDown(role)),
    (1, |_, _| Fault::ActiveKilled),
    (2, |_, role| Fault::NameNodeBusy(role)),
    (1, |_, role| Fault::NameNodeUnhealthy(role)),
    (2, |_, role| Fault::PowerLoss(role)),
    (2, |_, role| Fault::HostShutdown(role)),
    (3, |_, role| Fault::Partitioned(role, Peers::All, Packets::Dropped)),
    (4, partial_partition),
    (2, |_, role| Fault::SlowNetwork(role)),
    (2, |seed, _| Fault::ZooKeeperDown(seed.pick(&OUTAGES))),
    (1, |seed, _| Fault::ZooKeeperServerDown(seed.index(3))),
    (1, |_, role| Fault::SessionExpired(role)),
    (2, |_, role| Fault::Reconnection(role)),
    (2, |_, role| Fault::ResponseLost(role)),
    (2, |_, role| Fault::NotificationLost(role)),
    (2, |seed, _| Fault::JournalNodesDown(seed.pick(&OUTAGES))),
    (1, journalnode_fault),
];

/// The kinds of faults during maintenance, which runs while automatic failover is paused.
const MAINTENANCE_KINDS: [(usize, Kind); 7] = [
    (6, |_, role| Fault::ControllerDown(role, Shutdown::Reload)),
    (2, |_, role| Fault::ControllerDown(role, Shutdown::Stop)),
    (4, |_, role| Fault::NameNodeDown(role)),
    (1, |_, role| Fault::HostShutdown(role)),
    (1, |_, role| Fault::FailoverTo(role)),
    (1, |seed, _| Fault::ZooKeeperDown(seed.pick(&OUTAGES))),
    (1, partial_partition),
];

/// The kinds of faults that make ZooKeeper's events and responses race on a slow network.
const RACING_KINDS: [(usize, Kind); 5] = [
    (3, |_, role| Fault::ControllerDown(role, Shutdown::Reload)),
    (3, |_, role| Fault::Reconnection(role)),
    (2, |_, role| Fault::ResponseLost(role)),
    (2, |_, role| Fault::FailoverTo(role)),
    (1, |_, role| Fault::SessionExpired(role)),
];

/// Returns the fault schedule of a seed.
pub fn generate(seed: u64) -> Schedule {
    let seed = &mut Seed::new(seed, 21);
    let mut schedule = Schedule {
        is_busy: seed.percent(50),
        has_third_namenode: seed.percent(20),
        has_short_sessions: seed.percent(20),
        transition_seconds: if seed.percent(12) { seed.pick(&[3, 3, 20, 50, 70]) } else { 0 },
        ..Schedule::default()
    };
    let (kinds, background): (&[_], _) = match seed.index(8) {
        0 => (&MAINTENANCE_KINDS, Some(Fault::Paused)),
        1 => (&RACING_KINDS, Some(Fault::SlowNetwork(seed.pick(schedule.roles())))),
        _ => (&KINDS, None),
    };
    let weighted: Vec<Kind> =
        kinds.iter().flat_map(|(weight, kind)| vec![*kind; *weight]).collect();
    let enabled: Vec<Kind> =
        (0..seed.pick(&[1, 2, 2, 3, 3, 3, 4])).map(|_| seed.pick(&weighted)).collect();
    for index in 0..enabled.len() + seed.index(3) {
        let kind = enabled.get(index).copied().unwrap_or_else(|| seed.pick(&enabled));
        add_fault(seed, kind, &mut schedule);
    }
    if let Some(fault) = background {
        let start = seed.millis(0, 500) * seed.pick(&[0, 1]);
        schedule.faults.push(TimedFault(fault, start..schedule.end() + seed.millis(500, 15_000)));
    }
    schedule.faults.sort_by_key(|timed| timed.1.start);
    schedule
}

fn add_fault(seed: &mut Seed, kind: Kind, schedule: &mut Schedule) {
    let role = if seed.percent(20) { Role::Active } else { seed.pick(schedule.roles()) };
    let fault = kind(seed, role);
    let span = span(seed, fault, &schedule.faults);
    // A switch or a deployment tool affects several hosts together, and they return one by one.
    if seed.percent(15) {
        let twin = kind(seed, if role == Role::Active { Role::Standby } else { Role::Active });
        let start = span.start + seed.millis(0, 20);
        let longer = seed.millis(0, 9000).min(length(seed, twin));
        schedule.faults.push(TimedFault(twin, start..span.end + longer));
    }
    schedule.faults.push(TimedFault(fault, span));
}

/// Places a fault at the beginning, in the middle or at the end of an earlier fault.
fn span(seed: &mut Seed, fault: Fault, earlier: &[TimedFault]) -> Range<Duration> {
    let length = length(seed, fault);
    if earlier.is_empty() {
        return Duration::ZERO..length;
    }
    let other = earlier[seed.index(earlier.len())].1.clone();
    let longest_gap_ms = seed.pick(&[10, 500, 3000, 14_000]);
    let gap = seed.millis(0, longest_gap_ms);
    let start = match seed.index(6) {
        0..=2 => other.start + gap,
        3 => seed.millis(other.start.as_millis() as u64, other.end.as_millis() as u64),
        4 => other.end.saturating_sub(gap),
        _ => other.end + gap,
    };
    // Faults with a common cause end at nearly the same time.
    let ends_together =
        length > Duration::from_secs(4) && start + length / 2 < other.end && seed.percent(30);
    start..if ends_together { other.end + seed.millis(0, 8000) } else { start + length }
}

fn length(seed: &mut Seed, fault: Fault) -> Duration {
    let (shortest_ms, longest_ms) = match fault {
        Fault::ControllerDown(_, Shutdown::Reload)
        | Fault::FailoverTo(_)
        | Fault::ActiveKilled
        | Fault::SessionExpired(_)
        | Fault::Reconnection(_) => (500, 501),
        Fault::PowerLoss(_) | Fault::HostShutdown(_) => (10_000, 60_000),
        Fault::NameNodeBusy(_) => seed.pick(&[(20, 300), (20, 300), (300, 15_000)]),
        _ => seed.pick(&[
            (50, 3000),
            (3000, 12_000),
            (8000, 20_000),
            (8000, 30_000),
            (20_000, 60_000),
        ]),
    };
    seed.millis(shortest_ms, longest_ms)
}

fn reconfiguration(seed: &mut Seed, role: Role) -> Fault {
    let settings = [
        Setting::NoSelfFencing,
        Setting::NoKeptLogin,
        Setting::LongSession,
        Setting::NoThirdNameNode,
    ];
    Fault::Reconfigured(role, seed.pick(&settings[..4 - usize::from(role == Role::Third)]))
}

fn partial_partition(seed: &mut Seed, role: Role) -> Fault {
    let host = Peers::QuorumHost(seed.index(3));
    let peers = [Peers::All, Peers::ZooKeeper, Peers::JournalNodes, Peers::NameNodeHosts, host];
    let packets = [
        Packets::Dropped,
        Packets::Dropped,
        Packets::InboundDropped,
        Packets::OutboundDropped,
        Packets::Rejected,
    ];
    Fault::Partitioned(role, seed.pick(&peers), seed.pick(&packets))
}

fn journalnode_fault(seed: &mut Seed, _: Role) -> Fault {
    let index = seed.index(3);
    seed.pick(&[
        Fault::JournalNodeDown(index, Shutdown::Stop),
        Fault::JournalNodeDown(index, Shutdown::Crash),
        Fault::JournalNodeFrozen(index),
    ])
}
