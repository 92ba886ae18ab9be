//! Draws the fault schedule of each round. `scripts/chaos --replay` accepts these schedules.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::fault::MachineFault::{
    ClockJump, DiskError, DiskFull, Isolated, JournalNodeReloaded, PacketLoss, SlowQuorumHost,
};
use test_support::fault::{Fault, Host, Jump, Outage, Packets, Peers, Role, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

/// The number of steps in a round. The second begins while the first is still in effect.
const STEPS_PER_ROUND: usize = 2;

/// The time between a step and the next. The longest exceeds the difference between the session
/// timeout and the NameNode's edit log timeout.
const HOLD_MS: Range<u64> = 2_000..9_000;

/// The duration of a burst, or of the pause between two bursts.
const BURST_MS: Range<u64> = 40..400;

/// The loss of the active NameNode is the fault that HA exists for, so it meets more other faults.
const EXTRA_ACTIVE_KILLS: usize = 4;

const NODES: [usize; 3] = [0, 1, 2];

/// Faults that begin together.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    /// The faults last until the end of the round.
    Lasting(Vec<Fault>),
    /// The faults end at once.
    Brief(Vec<Fault>),
    /// The fault comes and goes until the next step.
    Intermittent(Fault),
}

impl Step {
    fn all() -> Vec<Self> {
        let roles = [Role::Active, Role::Standby];
        let frozen_zookeeper = Fault::ZooKeeperDown(Outage::Frozen);
        let mut steps = vec![
            Self::Brief(NODES.map(|node| Fault::Machine(JournalNodeReloaded(node))).into()),
            Self::Brief(roles.map(|role| Fault::ControllerDown(role, Shutdown::Reload)).into()),
            Self::Lasting(vec![frozen_zookeeper]),
            Self::Lasting(vec![frozen_zookeeper, Fault::JournalNodesDown(Outage::Frozen)]),
        ];
        let kill = Self::Lasting(vec![Fault::NameNodeDown(Role::Active)]);
        steps.extend(std::iter::repeat_n(kill, EXTRA_ACTIVE_KILLS));
        steps.extend(roles.into_iter().flat_map(Self::of_namenode_host));
        steps.extend(NODES.into_iter().flat_map(Self::of_quorum_host));
        steps
    }

    fn of_namenode_host(role: Role) -> Vec<Self> {
        let host = Host::NameNode(role);
        let crash = Fault::ControllerDown(role, Shutdown::Crash);
        let single = [
            Fault::NameNodeDown(role),
            crash,
            Fault::NameNodeFrozen(role),
            Fault::ControllerFrozen(role),
            Fault::Partitioned(role, Peers::NameNodeHosts, Packets::Dropped),
            Fault::Partitioned(role, Peers::JournalNodes, Packets::Dropped),
            Fault::Partitioned(role, Peers::ZooKeeper, Packets::Dropped),
            Fault::SlowNetwork(role),
            Fault::Machine(Isolated(host)),
            Fault::Machine(PacketLoss(host)),
            Fault::Machine(ClockJump(host, Jump::Forward)),
            Fault::Machine(ClockJump(host, Jump::Back)),
        ];
        let mut steps = single.map(|fault| Self::Lasting(vec![fault])).to_vec();
        steps.push(Self::Lasting(vec![Fault::NameNodeDown(role), crash]));
        for packets in [Packets::Dropped, Packets::InboundDropped, Packets::OutboundDropped] {
            let partition = |node| Fault::Partitioned(role, Peers::QuorumHost(node), packets);
            steps.push(Self::Lasting(NODES.map(partition).into()));
        }
        steps
    }

    fn of_quorum_host(node: usize) -> Vec<Self> {
        let host = Host::Quorum(node);
        let crash = |node| Fault::JournalNodeDown(node, Shutdown::Crash);
        let single = [
            crash(node),
            Fault::JournalNodeFrozen(node),
            Fault::Machine(Isolated(host)),
            Fault::Machine(PacketLoss(host)),
            Fault::Machine(SlowQuorumHost(node)),
            Fault::Machine(ClockJump(host, Jump::Forward)),
            Fault::Machine(ClockJump(host, Jump::Back)),
            Fault::Machine(DiskFull(node)),
            Fault::Machine(DiskError(node)),
        ];
        let mut steps = single.map(|fault| Self::Lasting(vec![fault])).to_vec();
        let others = NODES.into_iter().filter(|other| *other != node);
        steps.push(Self::Lasting(others.map(crash).collect()));
        steps.push(Self::Intermittent(Fault::JournalNodeFrozen(node)));
        steps.push(Self::Intermittent(Fault::Machine(Isolated(host))));
        steps
    }

    /// Returns the step's faults, with their times in a round that lasts until `end_ms`.
    fn schedule(&self, turn_ms: Range<u64>, end_ms: u64, rng: &mut impl Rng) -> Vec<TimedFault> {
        let timed = |fault: Fault, start, end| {
            TimedFault(fault, Duration::from_millis(start)..Duration::from_millis(end))
        };
        let mut start = turn_ms.start;
        match self {
            Self::Lasting(faults) => faults.iter().map(|it| timed(*it, start, end_ms)).collect(),
            Self::Brief(faults) => faults.iter().map(|it| timed(*it, start, start + 1)).collect(),
            Self::Intermittent(fault) => {
                let mut bursts = Vec::new();
                while start < turn_ms.end {
                    let end = turn_ms.end.min(start + rng.random_range(BURST_MS));
                    bursts.push(timed(*fault, start, end));
                    start = end + rng.random_range(BURST_MS);
                }
                bursts
            }
        }
    }
}

/// Returns the number of rounds in which every step occurs.
pub fn rounds_per_cycle() -> usize {
    Step::all().len() / STEPS_PER_ROUND
}

/// Returns the schedules of a seed's rounds. Steps are drawn without replacement, so that each
/// step occurs soon.
pub(super) fn plan(seed: u64, rounds: usize) -> Vec<Schedule> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut pack = Vec::new();
    let mut round = || {
        if pack.len() < STEPS_PER_ROUND {
            pack = Step::all();
            pack.shuffle(&mut rng);
        }
        let holds_ms = [(); STEPS_PER_ROUND].map(|()| rng.random_range(HOLD_MS));
        let end_ms = holds_ms.iter().sum();
        let mut schedule = Schedule { is_busy: true, ..Schedule::default() };
        let mut start_ms = 0;
        for (step, hold_ms) in pack.drain(..STEPS_PER_ROUND).zip(holds_ms) {
            schedule.faults.extend(step.schedule(start_ms..start_ms + hold_ms, end_ms, &mut rng));
            start_ms += hold_ms;
        }
        schedule
    };
    (0..rounds).map(|_| round()).collect()
}

/// Whether the faults together can leave a NameNode's host without both ZooKeeper and a majority
/// of JournalNodes for seconds.
pub(super) fn can_expire_lease(schedule: &Schedule) -> bool {
    let faults = || schedule.faults.iter().map(|TimedFault(fault, _)| *fault);
    let lost_nodes: BTreeSet<_> = faults().flat_map(lost_journalnodes).collect();
    // A rolling restart affects one node at a time.
    let is_rolling = faults().any(|fault| matches!(fault, Fault::Machine(JournalNodeReloaded(_))));
    faults().any(can_hide_zookeeper) && lost_nodes.len() + usize::from(is_rolling) > NODES.len() / 2
}

/// One server is enough, because it may hold the session or be the leader.
fn can_hide_zookeeper(fault: Fault) -> bool {
    match fault {
        Fault::Partitioned(_, peers, _) => {
            !matches!(peers, Peers::JournalNodes | Peers::NameNodeHosts)
        }
        // The controller of a suspended NameNode releases the lock.
        Fault::NameNodeFrozen(_)
        | Fault::ControllerFrozen(_)
        | Fault::ZooKeeperDown(_)
        | Fault::SlowNetwork(_)
        | Fault::Machine(Isolated(_) | PacketLoss(_) | SlowQuorumHost(_)) => true,
        _ => false,
    }
}

fn lost_journalnodes(fault: Fault) -> Vec<usize> {
    match fault {
        // A controller that wakes up suspends its NameNode first, and checks afterwards.
        Fault::ControllerFrozen(_)
        | Fault::JournalNodesDown(_)
        | Fault::Partitioned(_, Peers::JournalNodes, _)
        | Fault::SlowNetwork(_)
        | Fault::Machine(Isolated(Host::NameNode(_)) | PacketLoss(Host::NameNode(_))) => {
            NODES.into()
        }
        Fault::JournalNodeDown(node, _)
        | Fault::JournalNodeFrozen(node)
        | Fault::Partitioned(_, Peers::QuorumHost(node), _)
        | Fault::Machine(
            Isolated(Host::Quorum(node))
            | PacketLoss(Host::Quorum(node))
            | SlowQuorumHost(node)
            | DiskError(node),
        ) => vec![node],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::Testbed;

    #[test]
    fn a_seed_decides_the_faults() {
        assert_eq!(plan(7, 30), plan(7, 30));
        assert_ne!(plan(7, 30), plan(8, 30));
        assert_eq!(plan(7, 30)[..5], plan(7, 5), "a prefix is the same");
    }

    /// The second step of a round does not count, because the first may have caused a failover.
    #[test]
    fn several_rounds_of_a_cycle_begin_by_killing_the_active_namenode() {
        let schedules = plan(1, rounds_per_cycle());
        let first_faults = schedules.iter().map(|schedule| schedule.faults[0].0);
        assert!(
            first_faults.filter(|fault| *fault == Fault::NameNodeDown(Role::Active)).count() >= 3
        );
    }

    #[test]
    fn one_cycle_has_every_step_and_can_be_replayed() {
        let steps = Step::all();
        let schedules = plan(1, rounds_per_cycle());
        let contains = |faults: &[Fault]| {
            schedules.iter().any(|schedule| {
                faults.iter().all(|fault| schedule.faults.iter().any(|timed| timed.0 == *fault))
            })
        };
        for step in &steps {
            match step {
                Step::Lasting(faults) | Step::Brief(faults) => {
                    assert!(contains(faults), "{step:?}")
                }
                Step::Intermittent(fault) => assert!(contains(&[*fault]), "{step:?}"),
            }
        }
        for schedule in &schedules {
            assert_eq!(schedule.to_string().parse().as_ref(), Ok(schedule));
            Testbed::ensure_supported(schedule).unwrap();
        }
    }
}
