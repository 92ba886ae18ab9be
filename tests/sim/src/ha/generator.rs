//! Derives a fault schedule from a seed.
//!
//! Each seed enables only a few kinds of faults ("swarm testing"), because most bugs need two or
//! three particular faults and the absence of all others.

mod aim;
mod slow_servers;
mod stalls;
mod suspensions;
mod themes;

use std::ops::Range;
use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Outage, Packets, Peers, Role, Setting, Shutdown};
use test_support::fencing::{Effect, Fencing, Script};
use test_support::schedule::{Clients, Schedule, TimedFault};

use super::fault_traits::{Length, traits};
use super::topology::ADVISED_TIMEOUT;
use crate::seed::Seed;

/// Produces a fault of one kind, for the given host if the kind needs one.
type Kind = fn(&mut Seed, Role) -> Fault;

const OUTAGES: [Outage; 2] = [Outage::Killed, Outage::Frozen];

/// The kinds of faults, each with its weight.
const KINDS: [(usize, Kind); 37] = [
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
    (1, |_, role| Fault::FalseExpiry(role)),
    (2, |_, role| Fault::Reconnection(role)),
    (2, |_, role| Fault::ResponseLost(role)),
    (2, |_, role| Fault::NotificationLost(role)),
    (2, |seed, _| Fault::JournalNodesDown(seed.pick(&OUTAGES))),
    (1, journalnode_fault),
    (1, isolation),
    (1, |_, role| Fault::PromotionFails(role)),
    (1, |_, role| Fault::PromotionHangs(role)),
    (1, |_, role| Fault::DemotionFails(role)),
    (1, |_, role| Fault::SshDown(role)),
    (1, |_, role| Fault::Observer(role)),
    (1, |_, role| Fault::ManualDemotion(role)),
    (1, |_, _| Fault::ZooKeeperDataLost),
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

/// The failures after which a standby must take over.
const FAILURES: [Kind; 11] = [
    |_, role| Fault::PowerLoss(role),
    |_, role| Fault::PowerLoss(role),
    |_, role| Fault::HostShutdown(role),
    |_, role| Fault::Partitioned(role, Peers::All, Packets::Dropped),
    isolation,
    isolation,
    |_, role| Fault::NameNodeDown(role),
    |_, role| Fault::NameNodeUnhealthy(role),
    |_, role| Fault::NameNodeFrozen(role),
    |_, role| Fault::GcPause(role),
    |_, role| Fault::NameNodeBusy(role),
];

/// The kinds of faults that obstruct a failover, or that have the same cause as the failure.
const OBSTRUCTING_KINDS: [(usize, Kind); 12] = [
    (3, |seed, _| Fault::ZooKeeperServerDown(seed.index(3))),
    (1, |seed, _| Fault::ZooKeeperDown(seed.pick(&OUTAGES))),
    (2, journalnode_fault),
    (2, |_, role| Fault::PromotionFails(role)),
    (1, |_, role| Fault::DemotionFails(role)),
    (2, |_, role| Fault::SshDown(role)),
    (2, |_, role| Fault::Observer(role)),
    (2, |_, role| Fault::SafeMode(role)),
    (1, |_, role| Fault::FailoverTo(role)),
    (2, |_, role| Fault::ControllerDown(role, Shutdown::Crash)),
    (1, |_, role| Fault::ControllerFrozen(role)),
    (1, |_, role| Fault::SessionExpired(role)),
];

/// The kinds of faults that expire a lease without a failover, and that then change its enforcer.
const SUSPENDING_KINDS: [(usize, Kind); 6] = [
    (4, |seed, _| Fault::JournalNodesDown(seed.pick(&OUTAGES))),
    (2, |_, role| Fault::Partitioned(role, Peers::JournalNodes, Packets::Dropped)),
    (2, |_, role| Fault::ControllerDown(role, Shutdown::Crash)),
    (2, |_, role| Fault::ControllerDown(role, Shutdown::Reload)),
    (1, |_, role| Fault::ControllerDown(role, Shutdown::Stop)),
    (1, |_, role| Fault::NameNodeFrozen(role)),
];

/// The kinds of faults for which the manual promises a particular outcome if they occur alone.
const SINGLE_KINDS: [Kind; 12] = [
    |_, role| Fault::FailoverTo(role),
    |_, role| Fault::FailoverTo(role),
    |_, role| Fault::FailoverTo(role),
    |_, role| Fault::ControllerDown(role, Shutdown::Stop),
    |_, role| Fault::ControllerDown(role, Shutdown::Stop),
    |_, role| Fault::NameNodeDown(role),
    |_, role| Fault::NameNodeUnhealthy(role),
    |_, role| Fault::NameNodeFrozen(role),
    |_, role| Fault::PowerLoss(role),
    |_, role| Fault::Partitioned(role, Peers::All, Packets::Dropped),
    |seed, _| Fault::ZooKeeperDown(seed.pick(&OUTAGES)),
    |_, _| Fault::ZooKeeperDataLost,
];

/// Returns the fault schedule of a seed.
pub fn generate(number: u64) -> Schedule {
    let seed = &mut Seed::new(number, 21);
    let mut schedule = Schedule {
        is_busy: seed.percent(50),
        has_third_namenode: seed.percent(20),
        has_short_sessions: seed.percent(20),
        transition_seconds: if seed.percent(12) { seed.pick(&[3, 3, 20, 50, 70]) } else { 0 },
        ..Schedule::default()
    };
    let methods = &mut Seed::new(number, 24);
    if methods.percent(10) {
        schedule.fencing = scripted_fencing(methods);
    }
    let load = &mut Seed::new(number, 25);
    let family = load.index(100);
    // These schedules get no further faults, which would exceed what Hadoop or the lease tolerates.
    match methods.index(100) {
        _ if family < 12 => {
            choose_load(load, &mut schedule, 45);
            suspensions::add_suspension(seed, &mut schedule);
        }
        _ if family < 20 => {
            choose_load(load, &mut schedule, 75);
            stalls::add_stall(seed, &mut schedule);
        }
        0..5 => slow_servers::add_slow_server(seed, &mut schedule),
        5 => themes::last_resort(seed, &mut schedule),
        _ => {
            // Only a demotion of 6 s outlasts its call, but not the stop of a controller.
            if methods.percent(12) {
                schedule.demotion_seconds = methods.pick(&[3, 6, 6, 20, 50, 70]);
            }
            if schedule.is_busy && load.percent(40) {
                choose_load(load, &mut schedule, 100);
            }
            add_mixed_faults(seed, &mut schedule, number);
        }
    }
    schedule
}

/// Chooses Hadoop's release and its ports, and adds retrying clients with this probability.
fn choose_load(seed: &mut Seed, schedule: &mut Schedule, percent: u32) {
    schedule.is_hadoop_2 = seed.percent(50);
    if seed.percent(percent) {
        let advised = Some(ADVISED_TIMEOUT);
        let timeout = seed.pick(&[Some(Duration::from_secs(30)), advised, advised, advised, None]);
        // Twelve clients can occupy all handlers.
        schedule.clients = Some(Clients { count: seed.pick(&[3, 3, 12]), timeout });
        schedule.is_busy = true;
        schedule.has_service_port = seed.percent(35);
    } else {
        schedule.is_busy &= seed.percent(50);
    }
}

fn add_mixed_faults(seed: &mut Seed, schedule: &mut Schedule, order: u64) {
    match seed.index(100) {
        0..15 => add_single_faults(seed, schedule),
        15..48 => themes::add_theme(seed, schedule),
        _ => add_overlapping_faults(seed, schedule),
    }
    // Some themes need an idle cluster.
    schedule.clients = schedule.clients.filter(|_| schedule.is_busy);
    schedule.faults.sort_by_key(|timed| timed.1.start);
    if seed.percent(if schedule.faults.len() <= 3 { 45 } else { 15 }) {
        aim::add_aimed_fault(seed, schedule, order);
    }
}

fn scripted_fencing(seed: &mut Seed) -> Fencing {
    let effect = seed.pick(&[Effect::Kill, Effect::PowerOff, Effect::Fail]);
    let script = Script { effect, delay_seconds: seed.pick(&[0, 2, 7, 15]) };
    // Without a method that works, no cluster recovers from the loss of its active NameNode.
    match effect == Effect::Fail || seed.percent(30) {
        true => Fencing::SshThenScript(script),
        false => Fencing::Script(script),
    }
}

/// Adds faults between which the cluster has time to settle.
fn add_single_faults(seed: &mut Seed, schedule: &mut Schedule) {
    schedule.has_third_namenode |= seed.percent(30);
    let mut start = seed.millis(2000, 12_000);
    for _ in 0..=seed.index(2) {
        let role = seed.pick(schedule.roles());
        let fault = seed.pick(&SINGLE_KINDS)(seed, role);
        schedule.faults.push(TimedFault(fault, start..start + length(seed, fault)));
        start = schedule.end() + seed.millis(26_000, 30_000);
    }
    let role = seed.pick(schedule.roles());
    let background = match seed.index(8) {
        0 | 1 => Fault::Paused,
        2 | 3 => Fault::SafeMode(role),
        4 => Fault::Observer(role),
        _ => return,
    };
    let end = schedule.end() + Duration::from_secs(5);
    schedule.faults.push(TimedFault(background, Duration::ZERO..end));
}

fn add_overlapping_faults(seed: &mut Seed, schedule: &mut Schedule) {
    let theme = seed.index(12);
    let (kinds, background): (&[_], _) = match theme {
        0 => (&MAINTENANCE_KINDS, Some(Fault::Paused)),
        1 => (&RACING_KINDS, Some(Fault::SlowNetwork(seed.pick(schedule.roles())))),
        2 => (&SUSPENDING_KINDS, Some(Fault::ZooKeeperDown(seed.pick(&OUTAGES)))),
        3 | 4 => (&OBSTRUCTING_KINDS, None),
        _ => (&KINDS, None),
    };
    let enabled: Vec<Kind> =
        (0..seed.pick(&[1, 2, 2, 3, 3, 3, 4])).map(|_| seed.pick_weighted(kinds)).collect();
    for index in 0..enabled.len() + seed.index(3) {
        let kind = enabled.get(index).copied().unwrap_or_else(|| seed.pick(&enabled));
        add_fault(seed, kind, schedule);
    }
    if let Some(fault) = background {
        let start = seed.millis(0, 500) * seed.pick(&[0, 1]);
        schedule.faults.push(TimedFault(fault, start..schedule.end() + seed.millis(500, 15_000)));
    }
    if matches!(theme, 3 | 4) || seed.percent(20) {
        add_lasting_failure(seed, schedule);
    }
}

/// Adds a failure that outlasts the deadline of its failover.
fn add_lasting_failure(seed: &mut Seed, schedule: &mut Schedule) {
    let role = if seed.percent(65) { Role::Active } else { seed.pick(schedule.roles()) };
    let fault = seed.pick(&FAILURES)(seed, role);
    let start = match seed.index(3) {
        // A late failure shows whether the earlier faults have left a controller in a wrong state.
        0 => schedule.end() + seed.millis(5000, 20_000),
        1 => span(seed, fault, &schedule.faults).start,
        _ => {
            let delay = seed.millis(0, 16_000);
            for TimedFault(_, span) in &mut schedule.faults {
                *span = span.start + delay..span.end + delay;
            }
            Duration::ZERO
        }
    };
    let is_slow =
        matches!(fault, Fault::GcPause(_) | Fault::NameNodeFrozen(_) | Fault::NameNodeBusy(_));
    let mut end = start + Duration::from_secs(if is_slow { 105 } else { 50 });
    if seed.percent(15) {
        let confirmed = start + seed.millis(5000, 30_000);
        schedule.faults.push(TimedFault(Fault::FencingConfirmed, confirmed..end));
        end += Duration::from_secs(15);
    }
    schedule.faults.push(TimedFault(fault, start..end));
}

fn isolation(seed: &mut Seed, _: Role) -> Fault {
    Fault::Journal(JournalEvent::IsolatedWithActive(seed.index(3)))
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
    let (shortest_ms, longest_ms) = match traits(fault).length {
        Length::Moment | Length::Restart => (500, 501),
        Length::Reboot => (10_000, 60_000),
        Length::Burst => seed.pick(&[(20, 300), (20, 300), (300, 15_000)]),
        Length::Any => seed.pick(&[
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

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::mem::discriminant;

    use super::*;

    #[test]
    fn the_seeds_produce_every_kind_of_fault_that_a_schedule_can_name() {
        let generated = (0..1000).flat_map(|seed| generate(seed).faults);
        let generated: HashSet<_> = generated.map(|timed| discriminant(&timed.0)).collect();
        assert_eq!(generated, Fault::all(&Role::ALL).iter().map(discriminant).collect());
    }
}
