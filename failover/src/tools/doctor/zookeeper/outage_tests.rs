//! Follows the advice of `status` and `doctor` in every combination of hosts, NameNodes and
//! controllers that are up or down. A model of the election decides whether the outage has ended.

use std::collections::BTreeSet;

use hadoop_health::model::{ClusterInfo, Election, Lock, NameNodeInfo, OngoingFailover, Step};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{Implementation, PollError, PollErrorKind, Polled};

use super::check_znodes;
use crate::monitor::cluster::tests::healthy;
use crate::monitor::cluster::{NameserviceSnapshot, NodeRecord};
use crate::tools::doctor::tests::healthy_cluster;

const HOSTS: [&str; 4] = ["nn01", "nn02", "nn03", "client"];

/// The operator powers hosts on, starts daemons, and then deals with fencing that fails.
const MAX_ROUNDS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Power {
    On,
    Off,
    /// The host cannot be powered on again.
    Lost,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Host {
    power: Power,
    runs_namenode: bool,
    runs_controller: bool,
    has_hadoop_zkfc: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fencing {
    Ssh,
    SshWithoutKey,
    SshWithoutListener,
    SshAndLease,
    PowerScript,
}

/// The point at which the tools observe a controller that keeps failing to fence.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    EarlyInAttempt,
    LateInAttempt,
    BetweenAttempts,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    hosts: Vec<Host>,
    active: Option<usize>,
    breadcrumb: Option<usize>,
    fencing: Fencing,
    is_confirmed: bool,
}

fn all_hosts(count: usize) -> Vec<Vec<Host>> {
    if count == 0 {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for others in all_hosts(count - 1) {
        for (power, variants) in [(Power::On, 8), (Power::Off, 2), (Power::Lost, 1)] {
            let hosts = (0..variants).map(|bits| Host {
                power,
                has_hadoop_zkfc: bits & 1 != 0,
                runs_namenode: bits & 2 != 0,
                runs_controller: bits & 4 != 0,
            });
            all.extend(hosts.map(|host| [&others[..], &[host]].concat()));
        }
    }
    all
}

/// Returns every state in which the controllers cannot make a NameNode active, but an operator can.
fn all_outages() -> BTreeSet<World> {
    use Fencing::*;
    let mut all = BTreeSet::new();
    for hosts in [2, 3].into_iter().flat_map(all_hosts) {
        for breadcrumb in (0..hosts.len()).map(Some).chain([None]) {
            for fencing in [Ssh, SshWithoutKey, SshWithoutListener, SshAndLease, PowerScript] {
                let hosts = hosts.clone();
                let mut world =
                    World { hosts, active: None, breadcrumb, fencing, is_confirmed: false };
                world.elect();
                all.insert(world);
            }
        }
    }
    all.retain(|it| it.active.is_none() && it.hosts.iter().any(|host| host.power != Power::Lost));
    all
}

impl Host {
    fn connect(self, is_running: bool) -> Polled<()> {
        match self.power {
            Power::On if is_running => Ok(()),
            Power::On => Err(PollError::new(PollErrorKind::Refused, "connection refused")),
            _ => Err(PollError::new(PollErrorKind::Silent, "no response")),
        }
    }
}

impl World {
    fn candidates(&self) -> impl Iterator<Item = usize> {
        let indexes = 0..self.hosts.len();
        indexes.filter(|at| self.hosts[*at].runs_namenode && self.hosts[*at].runs_controller)
    }

    fn can_take_over(&self, index: usize) -> bool {
        let Some(old) = self.breadcrumb.map(|old| self.hosts[old]) else { return true };
        let is_rust = !self.hosts[index].has_hadoop_zkfc;
        let can_fence = match self.fencing {
            Fencing::Ssh => old.power == Power::On,
            Fencing::SshAndLease => old.power == Power::On || is_rust && !old.has_hadoop_zkfc,
            Fencing::SshWithoutKey | Fencing::SshWithoutListener => false,
            Fencing::PowerScript => true,
        };
        // A running NameNode passes the graceful step.
        old.runs_namenode || can_fence || is_rust && self.is_confirmed
    }

    fn elect(&mut self) {
        if !self.candidates().any(|index| Some(index) == self.active) {
            let winner = self.candidates().find(|index| self.can_take_over(*index));
            self.active = winner.or(self.active);
        }
    }

    fn poll_namenode(&self, index: usize, standby: &NameNodeInfo) -> NameNodeInfo {
        let host = self.hosts[index];
        let address = format!("{}:8020", HOSTS[index]);
        let mut node = NameNodeInfo::new(format!("nn{}", index + 1).into(), address.into());
        let is_active = self.active == Some(index);
        let state = if is_active { NameNodeState::Active } else { NameNodeState::Standby };
        node.role = host.connect(host.runs_namenode).map(|()| state);
        node.health = node.role.clone().and(standby.health.clone());
        node.readiness = node.role.clone().and(standby.readiness.clone());
        let kind = if host.has_hadoop_zkfc { Implementation::Hadoop } else { Implementation::Rust };
        node.controller.listens = host.connect(host.runs_controller);
        node.controller.implementation = node.controller.listens.clone().map(|()| kind);
        node
    }

    /// `zkfc-rs` reports its failed attempts. Hadoop's ZKFC shows only a lock that is always new.
    fn poll_failover(&self, phase: Phase, now_ms: u64) -> Option<OngoingFailover> {
        let rust = self.candidates().find(|index| !self.hosts[*index].has_hadoop_zkfc);
        let hadoop = self.candidates().next().filter(|_| phase == Phase::EarlyInAttempt);
        let old = self.breadcrumb?;
        let is_denied =
            self.fencing == Fencing::SshWithoutKey && self.hosts[old].power == Power::On;
        Some(OngoingFailover {
            from: Some(name(old).into()),
            to: name(rust.or(hadoop)?).into(),
            began_ms: now_ms,
            reason: rust.map(|_| if is_denied { "Permission denied" } else { "no login" }.into()),
            ..OngoingFailover::default()
        })
    }

    fn poll(&self, template: &ClusterInfo, phase: Phase) -> NameserviceSnapshot {
        let mut view = healthy();
        let mut cluster = template.clone();
        let ns = &mut cluster.nameservices[0];
        let nodes = (0..self.hosts.len()).map(|at| self.poll_namenode(at, &ns.namenodes[1]));
        ns.namenodes = nodes.collect();
        ns.failover = self.poll_failover(phase, cluster.at_ms);
        let holder = self.candidates().next().filter(|_| phase != Phase::BetweenAttempts);
        let lock = holder.map(|at| Lock { namenode: Some(name(at).into()), written_ms: 0 });
        ns.election = Ok(Election { formatted: Some(true), lock, paused: None });
        let election = view.election.as_mut().unwrap();
        election.acls.clear();
        let record = election.lock.take().unwrap();
        election.lock = holder.map(|index| renamed(record.clone(), index));
        election.breadcrumb = self.breadcrumb.map(|index| renamed(record, index));
        let responsive = ns.namenodes.iter().filter(|node| node.role.is_ok());
        let are_active: Vec<_> = responsive.map(NameNodeInfo::is_active).collect();
        ns.to_be_fenced = election.to_be_fenced(&are_active).map(Into::into);
        view.info = cluster.judge().nameservices.swap_remove(0);
        view
    }

    /// Returns whether the step has powered a host on.
    fn power_on(&mut self, step: &Step) -> bool {
        let before = self.hosts.clone();
        let (silent, _) = step.text.split_once(" not respond").unwrap_or_default();
        for (host, name) in self.hosts.iter_mut().zip(HOSTS) {
            if host.power == Power::Off
                && silent.contains(name)
                && step.text.contains("power it on")
            {
                host.power = Power::On;
            }
        }
        self.hosts != before
    }

    /// Fails if the step stops or fences a NameNode that could serve.
    fn perform(&mut self, step: &Step) -> Result<(), &'static str> {
        let text = format!("{} {}", step.text, step.command.as_deref().unwrap_or_default());
        let has = |words| text.contains(words);
        let place = step.host.as_deref().unwrap_or(&text);
        let index = (0..self.hosts.len()).find(|index| place.contains(HOSTS[*index]));
        if self.active.is_some() && text.starts_with("If no NameNode becomes active") {
            return Ok(());
        }
        if ["stop namenode", "Power off", "confirm-fenced", "delete the breadcrumb"]
            .into_iter()
            .any(has)
        {
            if self.breadcrumb.is_none_or(|old| self.hosts[old].power == Power::On) {
                return Err("a NameNode that could serve is stopped or fenced");
            }
            self.is_confirmed |= has("confirm-fenced");
            self.breadcrumb.take_if(|_| has("delete the breadcrumb"));
        } else if let Some(host) = index.map(|index| &mut self.hosts[index]) {
            if step.command.is_some() && host.power != Power::On {
                return Err("a command is to be run on a host without power");
            }
            host.runs_namenode |= has("start namenode");
            host.runs_controller |= has("start zkfc");
        }
        self.elect();
        Ok(())
    }

    fn follow_advice(&mut self, template: &ClusterInfo, phase: Phase) -> Result<(), String> {
        let old = self.breadcrumb.filter(|old| self.hosts[*old].power == Power::On);
        let rounds = if old.is_some() { 1 } else { MAX_ROUNDS };
        let mut printed = String::new();
        for _ in 0..rounds {
            let view = self.poll(template, phase);
            let verdict = &view.info.verdict;
            check_doctor(&view)?;
            printed += &verdict.to_string();
            let is_old_running = old.is_some_and(|old| self.hosts[old].runs_namenode);
            if is_old_running && printed.contains("fence") {
                return Err(format!("a standby is said to need fencing\n{printed}"));
            }
            for step in &verdict.steps {
                // The operator checks the status again after powering a host on.
                if self.power_on(step) {
                    break;
                }
                self.perform(step).map_err(|why| format!("{why}\n{printed}"))?;
            }
            if self.active.is_some() {
                return Ok(());
            }
        }
        Err(format!("the outage continues\n{printed}"))
    }
}

fn name(index: usize) -> String {
    format!("nsd1907/nn{}", index + 1)
}

fn renamed(mut record: NodeRecord, index: usize) -> NodeRecord {
    let node = record.node.as_mut().unwrap();
    node.id.namenode = format!("nn{}", index + 1);
    node.hostname = HOSTS[index].to_owned();
    record
}

/// Runs a check in each phase of each outage. The host of the tools changes from case to case.
fn check_all(check: impl Fn(&mut World, &ClusterInfo, Phase) -> Result<(), String>) {
    let mut template = healthy_cluster();
    template.nameservices[0].failovers.clear();
    let outages = all_outages();
    let mut failures = Vec::new();
    for (number, world) in outages.iter().enumerate() {
        let is_on = |at: &usize| world.hosts.get(*at).is_some_and(|it| it.power == Power::On);
        template.by = HOSTS[Some(number % 4).filter(is_on).unwrap_or(3)].into();
        let phases = [Phase::EarlyInAttempt, Phase::LateInAttempt, Phase::BetweenAttempts];
        // Without a candidate, no attempt is running.
        let count = if world.candidates().next().is_some() { phases.len() } else { 1 };
        failures.extend(phases[..count].iter().find_map(|phase| {
            let why = check(&mut world.clone(), &template, *phase).err()?;
            Some(format!("{world:?}, {phase:?}: {why}"))
        }));
    }
    let samples: Vec<_> = failures.iter().step_by(failures.len() / 6 + 1).cloned().collect();
    assert!(outages.len() > 10_000);
    assert!(
        failures.is_empty(),
        "{} of {}:\n{}",
        failures.len(),
        outages.len(),
        samples.join("\n")
    );
}

#[test]
fn the_steps_of_both_tools_end_every_outage_without_needless_fencing() {
    check_all(World::follow_advice);
}

/// Requires that `doctor` prints the cause and the steps of `status`, and no other advice.
fn check_doctor(view: &NameserviceSnapshot) -> Result<(), String> {
    let verdict = &view.info.verdict;
    let row = check_znodes(view).into_iter().find(|row| row.subject == "lock").unwrap();
    let mut rest = row.remedy.as_deref().unwrap_or_default();
    let mut added = String::new();
    for step in &verdict.steps {
        let commands = step.placed_commands().into_iter().flat_map(|(place, command)| {
            [command.to_string()].into_iter().chain(step.host.is_some().then_some(place))
        });
        for part in [step.text.to_string()].into_iter().chain(commands) {
            let (before, after) = rest.split_once(&part).ok_or_else(|| format!("{row:?}"))?;
            added += before;
            rest = after;
        }
    }
    let added = (added + rest).replace(" on ", "");
    let agrees = row.found.ends_with(&*verdict.sentence) && !added.contains(char::is_alphabetic);
    if agrees { Ok(()) } else { Err(format!("{row:?}")) }
}

#[test]
fn the_steps_cause_no_failover_from_an_active_namenode_without_a_controller() {
    check_all(|world, template, phase| {
        let active = world.breadcrumb.filter(|old| world.hosts[*old].runs_namenode);
        if active.is_none() {
            return Ok(());
        }
        world.active = active;
        let verdict = world.poll(template, phase).info.verdict;
        verdict.steps.iter().try_for_each(|step| world.perform(step))?;
        if world.active == active { Ok(()) } else { Err(verdict.to_string()) }
    });
}
