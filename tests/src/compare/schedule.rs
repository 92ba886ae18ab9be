use std::fmt;
use std::ops::Range;

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// A NameNode's host, by its role at the start of the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The host of the active NameNode.
    Active,
    /// The host of the standby.
    Standby,
}

/// The way in which all servers of a service fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// They are killed, and started again afterwards.
    Killed,
    /// They get SIGSTOP, and SIGCONT afterwards.
    Frozen,
}

/// The way in which a daemon stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// SIGTERM.
    Stop,
    /// SIGKILL.
    Crash,
    /// SIGUSR2 for `zkfc-rs`, and SIGTERM for Hadoop's ZKFC, which cannot reload. Controllers only.
    Reload,
}

/// A fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// All ZooKeeper servers fail.
    ZooKeeperDown(Outage),
    /// All JournalNodes fail.
    JournalNodesDown(Outage),
    /// The JournalNode with this index stops, and is started again afterwards or when it has exited.
    JournalNodeDown(usize, Shutdown),
    /// The JournalNode with this index gets SIGSTOP.
    JournalNodeFrozen(usize),
    /// The controller stops, and is started again afterwards.
    ControllerDown(Role, Shutdown),
    /// The controller gets SIGSTOP.
    ControllerFrozen(Role),
    /// The NameNode's JVM stays at a safepoint, as in a full GC.
    GcPause(Role),
    /// The NameNode gets SIGSTOP.
    NameNodeFrozen(Role),
    /// The active NameNode is killed, and stays down.
    ActiveKilled,
    /// An operator requests a graceful failover to the standby.
    PlannedFailover,
    /// The active's host reaches no other server. Clients still reach it.
    ActivePartitioned,
    /// The active's host does not reach ZooKeeper.
    ActiveCutFromZooKeeper,
    /// The two NameNode hosts do not reach each other.
    NameNodeHostsPartitioned,
}

/// A fault, and the seconds of the schedule for which it lasts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedFault(pub Fault, pub Range<u64>);

/// The faults of one run, and the conditions under which they occur.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// Whether a client writes. A client always reads.
    pub is_busy: bool,
    /// The length of every transition to active.
    pub transition_seconds: u64,
    /// The faults, which may overlap.
    pub faults: Vec<TimedFault>,
}

const ROLES: [Role; 3] = [Role::Active, Role::Active, Role::Standby];

impl Schedule {
    /// Returns the schedule for this seed. Consecutive seeds cycle through the themes.
    pub fn of(seed: u64) -> Self {
        let mut dice = Dice(ChaCha8Rng::seed_from_u64(seed));
        let mut schedule = Self { is_busy: dice.0.random_bool(0.5), ..Self::default() };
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
    pub fn of_restarts(seed: u64) -> Self {
        let mut dice = Dice(ChaCha8Rng::seed_from_u64(seed));
        let mut nodes = [0, 1, 2];
        nodes.shuffle(&mut dice.0);
        let count = dice.pick(&[2, 2, 3]);
        let mut faults: Vec<_> =
            nodes[..count].iter().map(|node| dice.journalnode_fault(*node)).collect();
        if dice.0.random_bool(0.3) {
            faults.push(if dice.0.random_bool(0.5) { dice.failover() } else { dice.gc_pause() });
        }
        Self { is_busy: seed.is_multiple_of(2), transition_seconds: 0, faults }
    }

    /// Returns the second at which the last fault ends.
    pub fn end(&self) -> u64 {
        self.faults.iter().map(|TimedFault(_, seconds)| seconds.end).max().unwrap_or(0)
    }

    /// Returns the faults that are in effect in this second.
    pub fn faults_at(&self, second: u64) -> impl Iterator<Item = Fault> + '_ {
        self.faults.iter().filter(move |one| one.1.contains(&second)).map(|one| one.0)
    }

    /// Whether the active's controller can renew its lease neither through ZooKeeper nor through the
    /// JournalNodes in this second.
    pub fn prevents_renewal_at(&self, second: u64) -> bool {
        let any = |is_it: fn(Fault) -> bool| self.faults_at(second).any(is_it);
        any(|fault| fault == Fault::ActivePartitioned)
            || any(|fault| matches!(fault, Fault::JournalNodesDown(_)))
                && any(|fault| matches!(fault, Fault::ZooKeeperDown(_)))
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_busy { "busy" } else { "idle" })?;
        if self.transition_seconds > 0 {
            write!(f, ", transitions of {} s", self.transition_seconds)?;
        }
        self.faults.iter().try_for_each(|TimedFault(fault, at)| write!(f, ", {fault:?} {at:?} s"))
    }
}

struct Dice(ChaCha8Rng);

impl Dice {
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices.choose(&mut self.0).copied().unwrap_or(choices[0])
    }

    fn timed(&mut self, fault: Fault, starts: Range<u64>, lengths: Range<u64>) -> TimedFault {
        let start = self.0.random_range(starts);
        TimedFault(fault, start..start + self.0.random_range(lengths))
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
            0 => self.timed(Fault::PlannedFailover, 0..8, 1..2),
            1 => self.timed(Fault::ActiveKilled, 0..8, 1..2),
            _ => self.controller_fault(0..8),
        }
    }

    fn gc_pause(&mut self) -> TimedFault {
        let role = self.pick(&ROLES);
        self.timed(Fault::GcPause(role), 0..10, 6..30)
    }

    fn partition(&mut self) -> TimedFault {
        let fault = self.pick(&[
            Fault::ActivePartitioned,
            Fault::ActiveCutFromZooKeeper,
            Fault::NameNodeHostsPartitioned,
        ]);
        self.timed(fault, 0..3, 4..32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_decides_the_schedule() {
        assert_eq!(Schedule::of(7), Schedule::of(7));
        assert_ne!(Schedule::of(7), Schedule::of(17));
    }

    #[test]
    fn a_hundred_schedules_cover_every_theme_idle_and_busy() {
        let all: Vec<_> = (1..=100).map(Schedule::of).collect();
        let has = |text: &str, is_busy| {
            all.iter().any(|one| one.is_busy == is_busy && one.to_string().contains(text))
        };
        for theme in ["ZooKeeperDown", "Reload", "Crash", "GcPause", "Partitioned", "transitions"] {
            assert!(has(theme, true) && has(theme, false), "{theme}");
        }
        let double = all.iter().filter(|one| one.prevents_renewal_at(5) && one.faults.len() == 3);
        let orders: Vec<_> = double.map(|one| one.faults[0].1.end < one.faults[1].1.end).collect();
        assert!(orders.contains(&true) && orders.contains(&false), "{orders:?}");
    }
}
