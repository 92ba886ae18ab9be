//! The schedules that `scripts/chaos --compare` derives from seeds.

use std::ops::Range;

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::fault::{Fault, Outage, Packets, Peers, Role, Shutdown};
use test_support::schedule::{Schedule, TimedFault};

const ROLES: [Role; 3] = [Role::Active, Role::Active, Role::Standby];

/// Returns the schedule for this seed. Consecutive seeds cycle through the themes.
pub fn mixed_schedule(seed: u64) -> Schedule {
    let mut dice = Dice(ChaCha8Rng::seed_from_u64(seed));
    let mut schedule = Schedule { is_busy: dice.0.random_bool(0.5), ..Schedule::default() };
    schedule.faults = match seed % 10 {
        0 | 2 | 5 | 7 => dice.double_outage(),
        1 | 6 => vec![dice.failover(), dice.gc_pause()],
        3 => vec![dice.single_outage(), dice.failover()],
        4 | 8 => vec![dice.partition(), dice.controller_fault(2..20)],
        _ => {
            schedule.transition_seconds = dice.pick(&[20, 50, 70]);
            vec![dice.failover()]
        }
    };
    schedule
}

/// Returns a schedule in which single JournalNodes restart, crash and hang, often at the same time.
pub fn restart_schedule(seed: u64) -> Schedule {
    let mut dice = Dice(ChaCha8Rng::seed_from_u64(seed));
    let mut nodes = [0, 1, 2];
    nodes.shuffle(&mut dice.0);
    let count = dice.pick(&[2, 2, 3]);
    let mut faults: Vec<_> =
        nodes[..count].iter().map(|node| dice.journalnode_fault(*node)).collect();
    if dice.0.random_bool(0.3) {
        faults.push(if dice.0.random_bool(0.5) { dice.failover() } else { dice.gc_pause() });
    }
    Schedule { is_busy: seed.is_multiple_of(2), faults, ..Schedule::default() }
}

struct Dice(ChaCha8Rng);

impl Dice {
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices.choose(&mut self.0).copied().unwrap_or(choices[0])
    }

    fn timed(&mut self, fault: Fault, starts: Range<u64>, lengths: Range<u64>) -> TimedFault {
        let start = self.0.random_range(starts);
        fault.during(start..start + self.0.random_range(lengths))
    }

    fn outage(&mut self) -> Outage {
        self.pick(&[Outage::Killed, Outage::Frozen])
    }

    /// Both services fail and return in any order, often with a controller restart in between.
    fn double_outage(&mut self) -> Vec<TimedFault> {
        let services =
            [Fault::ZooKeeperDown(self.outage()), Fault::JournalNodesDown(self.outage())];
        let mut faults = services.map(|fault| self.timed(fault, 0..3, 10..32)).to_vec();
        if self.0.random_bool(0.6) {
            faults.push(self.controller_fault(4..18));
        }
        faults
    }

    fn single_outage(&mut self) -> TimedFault {
        let outage = self.outage();
        let fault = self.pick(&[Fault::ZooKeeperDown(outage), Fault::JournalNodesDown(outage)]);
        self.timed(fault, 0..4, 8..25)
    }

    fn controller_fault(&mut self, starts: Range<u64>) -> TimedFault {
        let role = self.pick(&ROLES);
        let (fault, lengths) = match self.0.random_range(0..4) {
            0 => (Fault::ControllerDown(role, Shutdown::Reload), 1..2),
            1 => (Fault::ControllerDown(role, Shutdown::Stop), 1..20),
            2 => (Fault::ControllerDown(role, Shutdown::Crash), 1..20),
            _ => (Fault::ControllerFrozen(role), 4..20),
        };
        self.timed(fault, starts, lengths)
    }

    fn journalnode_fault(&mut self, node: usize) -> TimedFault {
        let (fault, lengths) = match self.0.random_range(0..5) {
            0 | 1 => (Fault::JournalNodeDown(node, Shutdown::Stop), 1..5),
            2 | 3 => (Fault::JournalNodeDown(node, Shutdown::Crash), 1..5),
            _ => (Fault::JournalNodeFrozen(node), 3..26),
        };
        self.timed(fault, 0..10, lengths)
    }

    fn failover(&mut self) -> TimedFault {
        match self.0.random_range(0..3) {
            0 => self.timed(Fault::FailoverTo(Role::Standby), 0..8, 1..2),
            1 => self.timed(Fault::ActiveKilled, 0..8, 1..2),
            _ => self.controller_fault(0..8),
        }
    }

    fn gc_pause(&mut self) -> TimedFault {
        let role = self.pick(&ROLES);
        self.timed(Fault::GcPause(role), 0..10, 6..30)
    }

    fn partition(&mut self) -> TimedFault {
        let peers = self.pick(&[Peers::All, Peers::ZooKeeper, Peers::NameNodeHosts]);
        let fault = Fault::Partitioned(Role::Active, peers, Packets::Dropped);
        self.timed(fault, 0..3, 4..32)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::compare::judge::prevents_renewal;

    #[test]
    fn a_seed_decides_the_schedule() {
        assert_eq!(mixed_schedule(7), mixed_schedule(7));
        assert_ne!(mixed_schedule(7), mixed_schedule(17));
    }

    #[test]
    fn a_hundred_schedules_cover_every_theme_idle_and_busy() {
        let all: Vec<_> = (1..=100).map(mixed_schedule).collect();
        let has = |text: &str, is_busy| {
            all.iter().any(|one| one.is_busy == is_busy && one.to_string().contains(text))
        };
        for theme in ["ZooKeeperDown", "Reload", "Crash", "GcPause", "Partitioned", "transitions"] {
            assert!(has(theme, true) && has(theme, false), "{theme}");
        }
        let double = all
            .iter()
            .filter(|one| prevents_renewal(one, Duration::from_secs(5)) && one.faults.len() == 3);
        let orders: Vec<_> = double.map(|one| one.faults[0].1.end < one.faults[1].1.end).collect();
        assert!(orders.contains(&true) && orders.contains(&false), "{orders:?}");
    }
}
