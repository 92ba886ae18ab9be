//! Derives a schedule from a seed: some restarts, and a few kinds of faults around them.

use std::time::Duration;

use test_support::fault::JournalEvent::*;
use test_support::fault::{Fault, Packets, Peers, Role, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

use crate::seed::Seed;

/// Produces a fault of one kind, for the given JournalNode if the kind needs one.
type Kind = fn(&mut Seed, usize) -> Fault;

/// The kinds of faults, each with its weight.
const KINDS: [(usize, Kind); 16] = [
    (4, |_, _| Fault::SafeMode(Role::Active)),
    (3, |_, _| Fault::Journal(Backoff)),
    (1, |_, _| Fault::NameNodeBusy(Role::Active)),
    (2, |_, _| Fault::GcPause(Role::Active)),
    (1, |_, _| Fault::SlowNetwork(Role::Active)),
    (5, partition),
    (1, |_, node| Fault::Journal(PeersUnreachable(node))),
    (1, |_, node| Fault::Journal(NameNodesUnreachable(node))),
    (1, |_, node| Fault::JournalNodeFrozen(node)),
    (4, |_, _| Fault::Journal(Write)),
    (2, |_, _| Fault::Journal(Roll)),
    (2, |_, _| Fault::FailoverTo(Role::Standby)),
    (2, |seed, _| Fault::NameNodeDown(seed.pick(&[Role::Active, Role::Standby]))),
    (4, |_, node| Fault::Journal(DiskStalled(node))),
    (2, |_, node| Fault::Journal(NotSuperuser(node))),
    (1, |_, node| Fault::Journal(IsolatedWithActive(node))),
];

/// The time of the first restart. Other faults may begin earlier.
const FIRST_RESTART: Duration = Duration::from_secs(5);

/// Returns the schedule of a seed.
pub fn generate(seed: u64) -> Schedule {
    let theme = &mut Seed::new(seed, 23);
    if theme.percent(10) {
        return stop_beside_a_restarted_peer(theme);
    }
    let seed = &mut Seed::new(seed, 22);
    if seed.percent(40) {
        return single_decision(seed);
    }
    let loses_host = seed.percent(30);
    let has_controllers = seed.percent(if loses_host { 50 } else { 15 });
    let mut faults = restarts(seed);
    let first_restart = faults[0].clone();
    if loses_host {
        faults.truncate(seed.pick(&[1, 1, 5]));
        faults.extend(lost_host(seed, first_restart.1.end, has_controllers));
    }
    faults.extend(disk_fault(seed, &first_restart, &faults));
    let mut enabled: Vec<_> =
        (0..seed.pick(&[0, 1, 1, 2, 2, 3, 4])).map(|_| seed.pick_weighted(&KINDS)).collect();
    enabled.extend(vec![(|_, node| Fault::Journal(OkToStop(node))) as Kind; seed.index(4)]);
    for kind in enabled {
        let node = seed.index(3);
        let other = faults[seed.index(faults.len())].1.clone();
        let fault = kind(seed, node);
        let anchor = seed.pick(&[other.start, other.end]);
        let gap = gap(seed);
        let is_command =
            matches!(fault, Fault::Journal(Write | Roll | OkToStop(_)) | Fault::FailoverTo(_));
        let is_later = seed.percent(if is_command { 75 } else { 30 });
        let start = if is_later { anchor + gap } else { anchor.saturating_sub(gap) };
        let longest_ms = if is_command { 101 } else { seed.pick(&[3000, 20_000, 60_000, 60_000]) };
        faults.push(TimedFault(fault, start..start + seed.millis(100, longest_ms)));
    }
    faults.sort_by_key(|timed| timed.1.start);
    Schedule {
        is_busy: seed.percent(35),
        has_controllers,
        tails_in_progress: seed.percent(50),
        faults,
        ..Schedule::default()
    }
}

/// Returns a schedule with one restart or one `ok-to-stop`, next to at most one fault of a peer. In
/// such a schedule, the checks know the right decision.
fn single_decision(seed: &mut Seed) -> Schedule {
    let node = seed.index(3);
    let peer = (node + 1 + seed.index(2)) % 3;
    let at = FIRST_RESTART + seed.millis(0, 6000);
    let action = seed.pick(&[
        Fault::JournalNodeDown(node, Shutdown::Stop),
        Fault::JournalNodeDown(node, Shutdown::Crash),
        Fault::Journal(OkToStop(node)),
    ]);
    let mut faults = vec![TimedFault(action, at..at + seed.millis(500, 2000))];
    let mut add = |seed: &mut Seed, fault, percent| {
        let span = seed.millis(100, 1500)..at + seed.millis(5000, 30_000);
        faults.extend(seed.percent(percent).then_some(TimedFault(fault, span)));
    };
    let partitioned = partition(seed, peer);
    let peer_fault = seed.pick(&[
        Fault::JournalNodeDown(peer, Shutdown::Crash),
        Fault::JournalNodeDown(peer, Shutdown::Crash),
        Fault::Journal(DiskStalled(peer)),
        partitioned,
        partitioned,
    ]);
    add(seed, peer_fault, 70);
    let writer_fault = seed.pick(&[
        Fault::SafeMode(Role::Active),
        Fault::GcPause(Role::Active),
        Fault::NameNodeBusy(Role::Active),
        Fault::Journal(NameNodesUnreachable(node)),
    ]);
    add(seed, writer_fault, 25);
    if seed.percent(50) {
        faults.push(TimedFault(Fault::Journal(Write), Duration::ZERO..Duration::from_millis(100)));
    }
    faults.sort_by_key(|timed| timed.1.start);
    Schedule {
        is_busy: seed.percent(25),
        tails_in_progress: seed.percent(50),
        faults,
        ..Schedule::default()
    }
}

/// Stops a node while a restarted peer may still need a roll. The stop can come minutes later, when
/// the peer's intervals between checks and between requests have reached their maximum.
fn stop_beside_a_restarted_peer(seed: &mut Seed) -> Schedule {
    let node = 1 + seed.index(2);
    let peer = seed.pick(&[0, 3 - node, 3 - node]);
    let third = 3 - node - peer;
    let longest_ms = seed.pick(&[15_000, 60_000, 240_000]);
    let at = FIRST_RESTART + seed.millis(1000, longest_ms);
    let shutdown = seed.pick(&[Shutdown::Crash, Shutdown::Crash, Shutdown::Stop]);
    let restart = FIRST_RESTART..FIRST_RESTART + seed.millis(500, 1000);
    let stop = at..at + seed.millis(500, 40_000);
    let mut faults = vec![
        TimedFault(Fault::JournalNodeDown(peer, shutdown), restart),
        TimedFault(Fault::JournalNodeDown(node, Shutdown::Stop), stop),
    ];
    let obstacles = [
        Fault::SafeMode(Role::Active),
        Fault::Journal(NotSuperuser(peer)),
        Fault::Journal(NameNodesUnreachable(peer)),
        Fault::Journal(NameNodesUnreachable(node)),
        Fault::Journal(DiskStalled(third)),
        partition(seed, peer),
        partition(seed, third),
    ];
    let end = at - FIRST_RESTART + seed.millis(0, 30_000);
    let obstacle = TimedFault(seed.pick(&obstacles), Duration::ZERO..end);
    faults.extend(seed.percent(80).then_some(obstacle));
    let write_at = at + seed.millis(0, 40_000);
    faults.push(TimedFault(Fault::Journal(Write), write_at..write_at + Duration::from_millis(100)));
    faults.sort_by_key(|timed| timed.1.start);
    Schedule {
        is_busy: seed.percent(15),
        is_mixed: seed.percent(50),
        tails_in_progress: seed.percent(50),
        faults,
        ..Schedule::default()
    }
}

/// Restarts nodes in turn or at once.
fn restarts(seed: &mut Seed) -> Vec<TimedFault> {
    let crash_percent = seed.pick(&[0, 0, 30, 100]);
    let first = seed.index(3);
    let mut faults = Vec::new();
    let mut start = FIRST_RESTART;
    for turn in 0..seed.pick(&[1, 1, 2, 3, 3, 5]) {
        let shutdown = if seed.percent(crash_percent) { Shutdown::Crash } else { Shutdown::Stop };
        let longest_ms = seed.pick(&[600, 600, 600, 3000, 30_000]);
        let end = start + seed.millis(500, longest_ms);
        faults.push(TimedFault(Fault::JournalNodeDown((first + turn) % 3, shutdown), start..end));
        start = seed.pick(&[start, end, end]) + gap(seed);
    }
    faults
}

/// Partitions a host with the active NameNode and a JournalNode for long enough that the standby
/// takes over. Either daemon may be restarted when the host returns.
fn lost_host(seed: &mut Seed, after: Duration, has_controllers: bool) -> Vec<TimedFault> {
    let node = seed.index(3);
    let start = after + seed.millis(0, 14_000);
    let mut end = start + seed.millis(30_000, 60_000);
    let brief = |fault, at| TimedFault(fault, at..at + Duration::from_millis(500));
    let mut faults = vec![TimedFault(Fault::Journal(IsolatedWithActive(node)), start..end)];
    if !has_controllers {
        faults.push(brief(Fault::FailoverTo(Role::Standby), start + gap(seed)));
    }
    // If the new writer's calls fail for long enough, the node misses the whole recovery.
    if seed.percent(15) {
        let refused = end..end + Duration::from_secs(85);
        let partition =
            Fault::Partitioned(Role::Standby, Peers::QuorumHost(node), Packets::Rejected);
        end = refused.end;
        faults.push(TimedFault(partition, refused));
    }
    let optional = [
        brief(Fault::Journal(Write), start + gap(seed)),
        brief(Fault::JournalNodeDown(node, Shutdown::Stop), end - seed.millis(0, 30_000)),
        brief(Fault::NameNodeDown(Role::Active), end + gap(seed)),
        brief(Fault::Journal(Write), end + gap(seed)),
        TimedFault(Fault::Journal(NotSuperuser(node)), start..end + Duration::from_secs(20)),
    ];
    faults.extend(optional.into_iter().filter(|_| seed.percent(55)));
    faults
}

/// Damages or snapshots a disk during a restart. A quorum tolerates the loss of only one disk.
fn disk_fault(seed: &mut Seed, restart: &TimedFault, faults: &[TimedFault]) -> Option<TimedFault> {
    let TimedFault(Fault::JournalNodeDown(node, _), span) = restart else { return None };
    let event = seed.pick(&[BlockLost(*node), DiskReverted(*node), DiskReverted(*node)]);
    let anchor = faults[seed.index(faults.len())].1.end;
    let end = anchor.saturating_sub(gap(seed)).max(span.end + seed.millis(1000, 5000));
    seed.percent(30).then_some(TimedFault(Fault::Journal(event), span.start..end))
}

fn gap(seed: &mut Seed) -> Duration {
    let longest_ms = seed.pick(&[10, 500, 3000, 14_000]);
    seed.millis(0, longest_ms)
}

fn partition(seed: &mut Seed, node: usize) -> Fault {
    use Packets::*;
    let peers = if seed.percent(15) { Peers::JournalNodes } else { Peers::QuorumHost(node) };
    let packets = seed.pick(&[Dropped, Dropped, InboundDropped, OutboundDropped, Rejected]);
    Fault::Partitioned(Role::Active, peers, packets)
}
