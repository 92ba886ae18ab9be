//! Enumerates the states of five hosts: two with a NameNode and a controller, and three with a
//! JournalNode and a ZooKeeper server. Each daemon runs or is stopped, and each host is on, off, or
//! hidden from the observer alone. A model of the cluster decides what is true.

use std::collections::BTreeMap;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::PollErrorKind::{self, Refused, Silent};
use hadoop_peers::state::{JournalQuorum, Polled, SyncState};
use itertools::{Itertools, iproduct};

use super::{failed, healthy};
use crate::model::{
    ClusterInfo, Election, Level, Lock, NameserviceInfo, OngoingFailover, Step, Writes,
    ZooKeeperRole,
};

const HOSTS: [&str; 5] = ["nn01", "nn02", "node1", "node2", "node3"];

/// The operator powers hosts on, starts the quorums, starts a NameNode, and starts its controller.
const MAX_ROUNDS: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    Up,
    /// A firewall drops the observer's packets.
    Hidden,
    PoweredOff,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Host {
    link: Link,
    /// Whether the NameNode or the JournalNode runs.
    runs_hdfs: bool,
    /// Whether the controller or the ZooKeeper server runs.
    runs_election: bool,
}

const OFF: Host = Host { link: Link::PoweredOff, runs_hdfs: false, runs_election: false };

/// A cluster in which nn1 was active until the faults occurred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    hosts: [Host; 5],
    has_nn1_stopped: bool,
    is_confirmed: bool,
}

impl Host {
    fn all() -> impl Iterator<Item = Self> + Clone {
        let on = iproduct!([Link::Up, Link::Hidden], [false, true], [false, true]);
        let on = on.map(|(link, runs_hdfs, runs_election)| Self { link, runs_hdfs, runs_election });
        on.chain([OFF])
    }

    fn with_one_more_fault(self) -> [Self; 4] {
        let hidden = Self { link: self.link.max(Link::Hidden), ..self };
        [Self { runs_hdfs: false, ..self }, Self { runs_election: false, ..self }, hidden, OFF]
    }

    fn connect(self, is_running: bool) -> Result<(), PollErrorKind> {
        match self.link {
            Link::Up if is_running => Ok(()),
            Link::Up => Err(Refused),
            Link::Hidden | Link::PoweredOff => Err(Silent),
        }
    }

    fn poll<T>(self, is_running: bool, value: Polled<T>) -> Polled<T> {
        self.connect(is_running).map_or_else(failed, |()| value)
    }
}

impl World {
    /// The order of the three quorum hosts does not matter, so they are sorted.
    fn new(mut hosts: [Host; 5]) -> Self {
        hosts[2..].sort();
        Self { hosts, has_nn1_stopped: !hosts[0].runs_hdfs, is_confirmed: false }
    }

    fn all() -> impl Iterator<Item = Self> {
        let quorums = Host::all().combinations_with_replacement(3);
        iproduct!(Host::all(), Host::all(), quorums)
            .map(|(nn01, nn02, nodes)| Self::new([nn01, nn02, nodes[0], nodes[1], nodes[2]]))
    }

    fn has_majority(&self, runs: fn(&Host) -> bool) -> bool {
        self.hosts[2..].iter().filter(|host| runs(host)).count() >= 2
    }

    fn has_journal(&self) -> bool {
        self.has_majority(|host| host.runs_hdfs)
    }

    fn has_zookeeper(&self) -> bool {
        self.has_majority(|host| host.runs_election)
    }

    fn holder(&self) -> Option<usize> {
        let competes = |at: &usize| self.hosts[*at].runs_hdfs && self.hosts[*at].runs_election;
        (0..2).find(competes).filter(|_| self.has_zookeeper())
    }

    /// An idle NameNode stays active without a quorum. sshfence needs a host with power.
    fn active(&self) -> Option<usize> {
        let can_fence = self.hosts[0].link != Link::PoweredOff || self.is_confirmed;
        let successor = self.holder().filter(|_| self.has_journal() && can_fence);
        successor.or((!self.has_nn1_stopped).then_some(0))
    }

    fn can_write(&self) -> bool {
        self.active().is_some() && self.has_journal()
    }

    fn poll(&self, template: &ClusterInfo) -> NameserviceInfo {
        let mut cluster = template.clone();
        let servers = cluster.zookeeper.servers.iter_mut().zip(&self.hosts[2..]);
        for (server, host) in servers {
            server.role = match host.connect(host.runs_election) {
                Ok(()) if self.has_zookeeper() => continue,
                Ok(()) => ZooKeeperRole::NotServing,
                Err(kind) => ZooKeeperRole::Unreachable(kind),
            };
            server.error = Some("the server's message".into());
        }
        let serving = cluster.zookeeper.servers.iter().filter(|server| server.error.is_none());
        let serving = serving.count() as u64;
        cluster.zookeeper.voters_up = Some(serving);
        let ns = &mut cluster.nameservices[0];
        for (node, host) in ns.journal.nodes.iter_mut().zip(&self.hosts[2..]) {
            node.state = host.poll(host.runs_hdfs, Ok(SyncState::InSync));
        }
        let readiness = ns.namenodes[1].readiness.clone();
        for (index, (node, host)) in ns.namenodes.iter_mut().zip(self.hosts).enumerate() {
            let is_active = self.active() == Some(index);
            let role = if is_active { NameNodeState::Active } else { NameNodeState::Standby };
            node.role = host.poll(host.runs_hdfs, Ok(role));
            node.health = host.poll(host.runs_hdfs, node.health.clone());
            node.readiness = host.poll(host.runs_hdfs, readiness.clone());
            node.safe_mode = host.poll(host.runs_hdfs, Ok(None));
            node.controller.listens = host.poll(host.runs_election, Ok(()));
        }
        self.poll_election(ns, serving > 0, cluster.at_ms);
        cluster.judge().nameservices.swap_remove(0)
    }

    fn poll_election(&self, ns: &mut NameserviceInfo, is_readable: bool, now_ms: u64) {
        let id = |index: usize| format!("nsd1907/nn{}", index + 1).into();
        let lock = self.holder().map(|at| Lock { namenode: Some(id(at)), written_ms: 0 });
        ns.election = match is_readable {
            true => Ok(Election { formatted: Some(true), lock, paused: None }),
            false => failed(Silent),
        };
        let breadcrumb = self.active().unwrap_or(0);
        let needs_fencing = is_readable
            && ns.active().is_none()
            && ns.namenodes.iter().any(|node| node.role.is_ok())
            && self.holder() != Some(breadcrumb);
        ns.to_be_fenced = needs_fencing.then(|| id(breadcrumb));
        let is_failing =
            |at: &usize| self.active() != Some(*at) && self.hosts[*at].link == Link::Up;
        ns.failover = self.holder().filter(is_failing).map(|index| OngoingFailover {
            from: Some(id(0)),
            to: id(index),
            began_ms: now_ms,
            reason: Some("fencing has failed".into()),
            ..OngoingFailover::default()
        });
    }

    /// Performs a step, and returns whether the step asks for a new status.
    fn perform(&mut self, step: &Step) -> Result<bool, &'static str> {
        if let Some((silent, _)) = step.text.split_once(" not respond to") {
            let named = self.hosts.iter_mut().zip(HOSTS).filter(|(_, name)| silent.contains(name));
            named.for_each(|(host, _)| host.link = Link::Up);
            return Ok(true);
        }
        let Some(command) = &step.command else { return Ok(false) };
        if command.contains("confirm-fenced") {
            self.is_confirmed = true;
            return if self.has_nn1_stopped { Ok(false) } else { Err("nn1 is not down") };
        }
        let Some(index) = HOSTS.iter().position(|name| step.host.as_deref() == Some(name)) else {
            return Ok(false);
        };
        let host = &mut self.hosts[index];
        if host.link != Link::Up {
            return Err("a command is to be run on a host that does not respond");
        }
        let starts = |words: [&str; 2]| words.iter().any(|word| command.contains(word));
        host.runs_hdfs |= starts(["start namenode", "start journalnode"]);
        host.runs_election |= starts(["start zkfc", "zkServer.sh start"]);
        Ok(false)
    }
}

fn template() -> ClusterInfo {
    let mut cluster = ClusterInfo { by: "client".into(), ..healthy() };
    cluster.zookeeper.servers.truncate(3);
    let ns = &mut cluster.nameservices[0];
    (ns.failovers, ns.journal.hours) = (Vec::new(), None);
    for (node, host) in ns.namenodes.iter_mut().zip(HOSTS) {
        node.address = format!("{host}:8020").into();
    }
    let nodes = ns.journal.nodes.iter_mut().zip(&mut cluster.zookeeper.servers);
    for ((node, server), host) in nodes.zip(&HOSTS[2..]) {
        node.address = format!("{host}:8485").into();
        server.address = format!("{host}:2181").into();
    }
    cluster
}

fn check_all(check: impl Fn(World, &ClusterInfo) -> Result<(), String>) {
    let template = template();
    let failures = World::all().filter_map(|world| {
        let why = check(world, &template).err()?;
        Some(format!("{world:?}: {why}\n{}", world.poll(&template).verdict))
    });
    let failures: Vec<_> = failures.collect();
    let samples = failures.iter().step_by(failures.len() / 5 + 1).join("\n");
    assert!(failures.is_empty(), "{} states fail:\n{samples}", failures.len());
    assert_eq!(World::all().count(), 13_365);
}

fn require(holds: bool, what: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(what.to_owned()) }
}

#[test]
fn every_report_on_writing_is_true_or_unknown() {
    check_all(|world, template| {
        let ns = world.poll(template);
        let verdict = &ns.verdict;
        let truth = if world.can_write() { Writes::Possible } else { Writes::Impossible };
        require([truth, Writes::Unknown].contains(&verdict.writes), "the verdict is false")?;
        let is_all_visible = world.hosts.iter().all(|host| host.link == Link::Up);
        require(!is_all_visible || verdict.writes == truth, "the responses decide")?;
        require(world.can_write() || verdict.level == Some(Level::Trouble), "an outage is red")?;

        // `journalnode status` prints this state, and the alert reads the margin.
        let quorum = ns.journal.quorum(true, |_| false);
        let words = match quorum {
            JournalQuorum::Lost => "HDFS cannot write",
            _ => "unknown from this host",
        };
        let is_short = quorum != JournalQuorum::Present;
        require(verdict.sentence.contains(words) == is_short, "the tools contradict each other")?;
        let margins = &verdict.margins;
        let spare = margins.journalnodes.spare;
        require(spare.is_some_and(i64::is_negative) == is_short, "no alert fires")?;
        let is_old_silent = ns.active().is_none() && ns.namenodes.iter().any(|it| it.role.is_err());
        require(spare.is_some() || is_old_silent, "the spare JournalNodes are known")?;
        require(!is_short || verdict.level == Some(Level::Trouble), "a silent majority is red")?;
        let can_take_over = world.has_journal() && world.has_zookeeper();
        require(can_take_over || margins.namenodes.spare < Some(1), "no standby can take over")?;
        let zookeeper = &margins.zookeeper;
        require(world.has_zookeeper() || zookeeper.spare == Some(-1), "ZooKeeper is down")?;
        require(&*zookeeper.summary != "No quorum" || !world.has_zookeeper(), "ZooKeeper is up")
    });
}

/// A verdict without a level raises no alarm, and so counts as the mildest.
#[test]
fn one_more_fault_never_makes_the_verdict_milder() {
    let template = template();
    let levels: BTreeMap<_, _> =
        World::all().map(|world| (world, world.poll(&template).verdict.level)).collect();
    check_all(|world, _| {
        for (index, host) in world.hosts.iter().enumerate() {
            for faulty in host.with_one_more_fault() {
                let mut hosts = world.hosts;
                hosts[index] = faulty;
                let worse = World::new(hosts);
                // The fault may cause a failover to a NameNode that the observer can see.
                if worse.active() == world.active() || !worse.can_write() {
                    require(levels[&worse] >= levels[&world], &format!("{worse:?} is milder"))?;
                }
            }
        }
        Ok(())
    });
}

#[test]
fn the_steps_end_every_outage() {
    check_all(|mut world, template| {
        for _ in 0..MAX_ROUNDS {
            if world.can_write() {
                break;
            }
            for step in &world.poll(template).verdict.steps {
                if world.perform(step)? {
                    break;
                }
            }
        }
        require(world.can_write(), &format!("the outage continues in {world:?}"))
    });
}

#[test]
fn the_steps_that_end_an_outage_precede_the_line_for_the_silent_hosts() {
    let up = Host { link: Link::Up, runs_hdfs: true, runs_election: true };
    let hosts = [OFF, up, OFF, up, up];
    let verdict = World { hosts, ..World::new(hosts) }.poll(&template()).verdict;
    let expected = "  1. Power off nn01 to make sure that it is down.
  2. Only after you have verified that nn1 is down, mark it as fenced:
     on any host:  zkfc-rs confirm-fenced nn1
  3. node1 and nn01 do not respond to client. If a host is off, power it on, and check the status \
again. Otherwise, check its network, its firewall and its daemons.
";
    assert_eq!(Step::list(&verdict.steps), expected);
}
