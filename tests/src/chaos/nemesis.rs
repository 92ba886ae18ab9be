use std::fmt;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rustix::process::Signal;

use super::{Network, Step};
use crate::ha::{HostClock, JournalDisk, NAMENODES, QUORUM, Restart, UserHosts, UserProcess};
use crate::process::wait_until;

/// The duration of a burst, or of the pause between two bursts.
const BURST_MS: std::ops::Range<u64> = 40..400;

const JUMP_SECONDS: i64 = 3600;

/// Timeout for a restarted JournalNode to be in sync before the next one is restarted. It is longer
/// than the log roll interval. The node never gets in sync while an earlier fault blocks the
/// writer.
const IN_SYNC_TIMEOUT: Duration = Duration::from_secs(25);

const NAMENODE: UserProcess = UserProcess::NameNode;

const CONTROLLER: UserProcess = UserProcess::Controller;

const JOURNALNODE: UserProcess = UserProcess::JournalNode;

/// Injects the planned faults into the hosts, and heals them.
#[derive(Debug, Default)]
pub struct Nemesis {
    /// Nodes whose journal's file system is full or broken.
    unhealthy: Vec<&'static str>,
    /// Hosts whose clock is wrong.
    wrong_clocks: Vec<&'static str>,
    network: Network,
}

impl Nemesis {
    /// Injects a step's fault, and returns after its hold time. `active` is the active NameNode's
    /// host.
    pub fn inflict(&mut self, hosts: &mut UserHosts, active: &str, step: Step) -> Result<()> {
        let begun = Instant::now();
        let hold = Duration::from_millis(step.hold_ms);
        let host =
            |role| NAMENODES[usize::from((role == Role::Active) != (active == NAMENODES[0]))];
        match step.fault {
            Fault::KillNameNode(role) => hosts.kill(host(role), NAMENODE)?,
            Fault::KillController(role) => hosts.kill(host(role), CONTROLLER)?,
            Fault::KillBoth(role) => {
                hosts.kill(host(role), NAMENODE)?;
                hosts.kill(host(role), CONTROLLER)?;
            }
            Fault::KillJournalNode(node) => hosts.kill(name(node), JOURNALNODE)?,
            Fault::KillAllButOne(node) => {
                let others = QUORUM.into_iter().filter(|other| *other != name(node));
                others.into_iter().try_for_each(|other| hosts.kill(other, JOURNALNODE))?;
            }
            Fault::FreezeNameNode(role) => hosts.signal(host(role), NAMENODE, Signal::STOP)?,
            Fault::FreezeController(role) => hosts.signal(host(role), CONTROLLER, Signal::STOP)?,
            Fault::FreezeJournalNode(node) => {
                hosts.signal(name(node), JOURNALNODE, Signal::STOP)?;
            }
            Fault::FreezeZooKeeper => hosts.signal_zookeeper(Signal::STOP)?,
            Fault::FreezeZooKeeperAndJournals => {
                hosts.signal_zookeeper(Signal::STOP)?;
                QUORUM
                    .into_iter()
                    .try_for_each(|node| hosts.signal(node, JOURNALNODE, Signal::STOP))?;
            }
            Fault::FillDisk(node) | Fault::DiskError(node) => {
                self.harm_disk(hosts, name(node), step.fault)?;
            }
            Fault::JumpClock(role, jump) => self.jump_clock(hosts, host(role), jump)?,
            Fault::JumpNodeClock(node, jump) => self.jump_clock(hosts, name(node), jump)?,
            Fault::Stutter(node) => stutter(hosts, name(node), step)?,
            Fault::RestartJournalNodes => restart_journalnodes(hosts)?,
            Fault::RestartControllers => restart_controllers(hosts)?,
            _ => self.network.harm(hosts, step, &host)?,
        }
        sleep(hold.saturating_sub(begun.elapsed()));
        Ok(())
    }

    fn harm_disk(&mut self, hosts: &mut UserHosts, node: &'static str, how: Fault) -> Result<()> {
        self.unhealthy.push(node);
        let Some(process) = hosts.pid(node, JOURNALNODE)? else { return Ok(()) };
        match how {
            Fault::FillDisk(_) => JournalDisk::fill(process),
            _ => JournalDisk::abort(process),
        }
    }

    fn jump_clock(&mut self, hosts: &UserHosts, host: &'static str, jump: Jump) -> Result<()> {
        self.wrong_clocks.push(host);
        HostClock::of(hosts.lab.host(host)?).set(match jump {
            Jump::Forward => JUMP_SECONDS,
            Jump::Back => -JUMP_SECONDS,
        })
    }

    /// Heals all faults and restarts every process that has exited. Returns the restarted
    /// processes.
    pub fn heal(&mut self, hosts: &mut UserHosts) -> Result<Vec<String>> {
        self.network.heal(hosts)?;
        for host in std::mem::take(&mut self.wrong_clocks) {
            HostClock::of(hosts.lab.host(host)?).set(0)?;
        }
        hosts.signal_zookeeper(Signal::CONT)?;
        for (name, process) in everything() {
            hosts.signal(name, process, Signal::CONT)?;
        }
        for node in std::mem::take(&mut self.unhealthy) {
            // Restart the node, as an operator does after repairing a disk.
            hosts.kill(node, JOURNALNODE)?;
        }
        let mut started = Vec::new();
        for (name, process) in everything() {
            if !hosts.is_running(name, process)? {
                hosts.start(name, process)?;
                started.push(format!("{process} of {name}"));
            }
        }
        QUORUM.into_iter().try_for_each(|node| hosts.await_journalnode(node))?;
        Ok(started)
    }
}

pub(super) fn name(node: Node) -> &'static str {
    QUORUM[usize::from(node.0 - 1)]
}

/// Returns all processes, JournalNodes first, because a NameNode exits if it finds no quorum.
fn everything() -> impl Iterator<Item = (&'static str, UserProcess)> {
    let on = |process| move |name| (name, process);
    let journals = QUORUM.into_iter().map(on(JOURNALNODE));
    let namenodes = NAMENODES.into_iter().map(on(NAMENODE));
    journals.chain(namenodes).chain(NAMENODES.into_iter().map(on(CONTROLLER)))
}

fn stutter(hosts: &mut UserHosts, node: &str, step: Step) -> Result<()> {
    moments(step, |stopped| {
        let signal = if stopped { Signal::STOP } else { Signal::CONT };
        hosts.signal(node, JOURNALNODE, signal)
    })
}

/// Toggles a fault during the step's hold time, and leaves it off.
pub(super) fn moments(step: Step, mut switch: impl FnMut(bool) -> Result<()>) -> Result<()> {
    let mut rng = ChaCha8Rng::seed_from_u64(step.seed);
    let mut left_ms = step.hold_ms;
    while left_ms > 0 {
        for on in [true, false] {
            let moment_ms = rng.random_range(BURST_MS).min(left_ms);
            switch(on)?;
            sleep(Duration::from_millis(moment_ms));
            left_ms -= moment_ms;
        }
    }
    switch(false)
}

/// Does a rolling restart of the JournalNodes. A node that hands over stays in sync, so the next
/// one follows immediately.
fn restart_journalnodes(hosts: &mut UserHosts) -> Result<()> {
    for node in QUORUM {
        // A suspended node exits only after it is resumed.
        hosts.signal(node, JOURNALNODE, Signal::CONT)?;
        let how = hosts.restart(node, JOURNALNODE)?;
        hosts.await_listening(node)?;
        if how == Restart::Plain {
            let in_step = || Ok(hosts.is_ready(node)?.then_some(()));
            if wait_until("the JournalNode to be in sync", IN_SYNC_TIMEOUT, in_step).is_err() {
                println!("{node} is not in sync after {IN_SYNC_TIMEOUT:?}; continuing anyway");
            }
        }
    }
    Ok(())
}

fn restart_controllers(hosts: &mut UserHosts) -> Result<()> {
    for name in NAMENODES {
        hosts.signal(name, CONTROLLER, Signal::CONT)?;
        hosts.restart(name, CONTROLLER)?;
    }
    Ok(())
}

/// One of the hosts with a JournalNode and a ZooKeeper voter: `node1`, `node2` or `node3`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Node(pub u8);

/// A NameNode, by its state at the time of the fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Role {
    /// The active NameNode.
    Active,
    /// The standby NameNode.
    Standby,
}

/// The direction of a clock jump of one hour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Jump {
    /// Into the future.
    Forward,
    /// Into the past.
    Back,
}

/// A fault in the cluster. Every fault except a restart lasts until the round is healed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Fault {
    /// kill -9 of a NameNode.
    KillNameNode(Role),
    /// kill -9 of a NameNode's controller.
    KillController(Role),
    /// kill -9 of a NameNode and its controller at once.
    KillBoth(Role),
    /// kill -9 of a JournalNode.
    KillJournalNode(Node),
    /// kill -9 of the other two JournalNodes: no majority is left.
    KillAllButOne(Node),
    /// SIGSTOP of a NameNode.
    FreezeNameNode(Role),
    /// SIGSTOP of a NameNode's controller.
    FreezeController(Role),
    /// SIGSTOP of a JournalNode.
    FreezeJournalNode(Node),
    /// SIGSTOP of all ZooKeeper servers.
    FreezeZooKeeper,
    /// SIGSTOP of all ZooKeeper servers and JournalNodes.
    FreezeZooKeeperAndJournals,
    /// A NameNode's host is partitioned from all other hosts.
    Isolate(Role),
    /// A NameNode's host is partitioned from the JournalNodes and ZooKeeper, but can be fenced.
    CutFromNodes(Role),
    /// A NameNode's host reaches only the JournalNodes and ZooKeeper.
    CutFromPeers(Role),
    /// A NameNode's host is partitioned from the JournalNodes only.
    CutFromJournals(Role),
    /// A NameNode's host is partitioned from ZooKeeper only.
    CutFromZookeeper(Role),
    /// All packets from a NameNode's host to the JournalNodes and ZooKeeper are lost.
    LoseRequests(Role),
    /// All packets from the JournalNodes and ZooKeeper to a NameNode's host are lost.
    LoseAnswers(Role),
    /// A share of the packets to and from a NameNode's host is lost.
    LoseShare(Role),
    /// All packets from a NameNode's host are delayed, and some are reordered.
    Delay(Role),
    /// The wall clock of a NameNode's host jumps.
    JumpClock(Role, Jump),
    /// The host of a JournalNode and a ZooKeeper voter is partitioned.
    IsolateNode(Node),
    /// Packets from a JournalNode's host are lost in bursts.
    LoseBursts(Node),
    /// A fraction of the packets to and from a JournalNode's host is lost.
    LoseNodeShare(Node),
    /// All packets from a JournalNode's host are delayed, and some are reordered.
    DelayNode(Node),
    /// The wall clock of a JournalNode jumps.
    JumpNodeClock(Node, Jump),
    /// A JournalNode is repeatedly suspended and resumed, so all its responses are late.
    Stutter(Node),
    /// A journal's file system is full.
    FillDisk(Node),
    /// A journal's file system aborts and becomes read-only, with files open.
    DiskError(Node),
    /// A rolling restart of all JournalNodes.
    RestartJournalNodes,
    /// A rolling restart of all controllers.
    RestartControllers,
}

/// The servers from which a controller learns that its NameNode may serve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    /// ZooKeeper, which holds the lock.
    ZooKeeper,
    /// A majority of JournalNodes.
    Journals,
}

impl Fault {
    /// Whether these faults together can leave a NameNode's host without a service for seconds.
    pub fn can_hide(service: Service, faults: &[Self]) -> bool {
        const MAJORITY: usize = 2;
        let servers = |fault: &Self| match (*fault, service) {
            (
                Self::FreezeZooKeeperAndJournals
                | Self::Isolate(_)
                | Self::CutFromNodes(_)
                | Self::LoseRequests(_)
                | Self::LoseAnswers(_)
                | Self::LoseShare(_)
                | Self::Delay(_)
                // A controller that wakes up suspends its NameNode first, and checks afterwards.
                | Self::FreezeController(_),
                _,
            )
            // One server is enough here, because it may hold the session or be the leader.
            | (
                Self::FreezeZooKeeper
                | Self::CutFromZookeeper(_)
                | Self::IsolateNode(_)
                | Self::LoseBursts(_)
                | Self::LoseNodeShare(_)
                | Self::DelayNode(_)
                // The NameNode's controller releases the lock.
                | Self::FreezeNameNode(_),
                Service::ZooKeeper,
            )
            | (Self::KillAllButOne(_) | Self::CutFromJournals(_), Service::Journals) => MAJORITY,
            (
                Self::KillJournalNode(_)
                | Self::FreezeJournalNode(_)
                | Self::IsolateNode(_)
                | Self::LoseBursts(_)
                | Self::LoseNodeShare(_)
                | Self::DelayNode(_)
                | Self::Stutter(_)
                | Self::DiskError(_)
                | Self::RestartJournalNodes,
                Service::Journals,
            ) => 1,
            _ => 0,
        };
        faults.iter().map(servers).sum::<usize>() >= MAJORITY
    }

    /// Returns every fault on every target.
    pub fn all() -> Vec<Self> {
        let roles: [fn(Role) -> Self; 16] = [
            Self::KillNameNode,
            Self::KillController,
            Self::KillBoth,
            Self::FreezeNameNode,
            Self::FreezeController,
            Self::Isolate,
            Self::CutFromNodes,
            Self::CutFromPeers,
            Self::CutFromJournals,
            Self::CutFromZookeeper,
            Self::LoseRequests,
            Self::LoseAnswers,
            Self::LoseShare,
            Self::Delay,
            |role| Self::JumpClock(role, Jump::Forward),
            |role| Self::JumpClock(role, Jump::Back),
        ];
        let nodes: [fn(Node) -> Self; 12] = [
            Self::KillJournalNode,
            Self::KillAllButOne,
            Self::FreezeJournalNode,
            Self::IsolateNode,
            Self::LoseBursts,
            Self::LoseNodeShare,
            Self::DelayNode,
            |node| Self::JumpNodeClock(node, Jump::Forward),
            |node| Self::JumpNodeClock(node, Jump::Back),
            Self::Stutter,
            Self::FillDisk,
            Self::DiskError,
        ];
        let mut all = vec![
            Self::RestartJournalNodes,
            Self::RestartControllers,
            Self::FreezeZooKeeper,
            Self::FreezeZooKeeperAndJournals,
        ];
        all.extend(roles.iter().flat_map(|of| [of(Role::Active), of(Role::Standby)]));
        all.extend(nodes.iter().flat_map(|of| (1..=3).map(|number| of(Node(number)))));
        all
    }
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node{}", self.0)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Active => "active",
            Self::Standby => "standby",
        })
    }
}

impl fmt::Display for Jump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Forward => "an hour forward",
            Self::Back => "an hour back",
        })
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::KillNameNode(role) => write!(f, "kill -9 of the {role} NameNode"),
            Self::KillController(role) => write!(f, "kill -9 of the {role}'s zkfc-rs"),
            Self::KillBoth(role) => write!(f, "kill -9 of the {role} NameNode and its zkfc-rs"),
            Self::KillJournalNode(node) => write!(f, "kill -9 of {node}'s journalnode"),
            Self::KillAllButOne(node) => write!(f, "kill -9 of all journalnodes but {node}'s"),
            Self::FreezeNameNode(role) => write!(f, "SIGSTOP of the {role} NameNode"),
            Self::FreezeController(role) => write!(f, "SIGSTOP of the {role}'s zkfc-rs"),
            Self::FreezeJournalNode(node) => write!(f, "SIGSTOP of {node}'s journalnode"),
            Self::FreezeZooKeeper => f.write_str("SIGSTOP of ZooKeeper"),
            Self::FreezeZooKeeperAndJournals => {
                f.write_str("SIGSTOP of ZooKeeper and all journalnodes")
            }
            Self::Isolate(role) => write!(f, "the {role}'s host partitioned from all hosts"),
            Self::CutFromNodes(role) => {
                write!(f, "the {role}'s host partitioned from JournalNodes and ZooKeeper")
            }
            Self::CutFromPeers(role) => {
                write!(f, "the {role}'s host can reach only the JournalNodes and ZooKeeper")
            }
            Self::CutFromJournals(role) => {
                write!(f, "the {role}'s host partitioned from the JournalNodes only")
            }
            Self::CutFromZookeeper(role) => {
                write!(f, "the {role}'s host partitioned from ZooKeeper only")
            }
            Self::LoseRequests(role) => {
                write!(f, "all packets dropped from the {role}'s host to the nodes")
            }
            Self::LoseAnswers(role) => {
                write!(f, "all packets dropped from the nodes to the {role}'s host")
            }
            Self::LoseShare(role) => {
                write!(f, "packets to and from the {role}'s host dropped at random")
            }
            Self::Delay(role) => write!(f, "packets from the {role}'s host delayed and reordered"),
            Self::JumpClock(role, jump) => write!(f, "clock of the {role}'s host jumps {jump}"),
            Self::IsolateNode(node) => write!(f, "{node} partitioned from all hosts"),
            Self::LoseBursts(node) => write!(f, "bursts of packets from {node} lost"),
            Self::LoseNodeShare(node) => write!(f, "packets to and from {node} dropped at random"),
            Self::DelayNode(node) => write!(f, "packets from {node} delayed and reordered"),
            Self::JumpNodeClock(node, jump) => {
                write!(f, "clock of {node}'s journalnode jumps {jump}")
            }
            Self::Stutter(node) => {
                write!(f, "{node}'s journalnode repeatedly suspended and resumed")
            }
            Self::FillDisk(node) => write!(f, "{node}'s journal disk is full"),
            Self::DiskError(node) => {
                write!(f, "{node}'s journal file system aborts and becomes read-only")
            }
            Self::RestartJournalNodes => f.write_str("rolling restart of the JournalNodes"),
            Self::RestartControllers => f.write_str("rolling restart of the controllers"),
        }
    }
}
