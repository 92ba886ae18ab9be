mod faults;
mod machines;
mod operator;
mod supervisor;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use test_support::fault::{Fault, Outage, Role};
use test_support::schedule::{Schedule, TimedFault};

use self::faults::{InjectedFaults, timeline};
use self::operator::OperatorModes;
use super::Outcome;
use super::judge::gaps;
use super::probe::Probe;
use crate::cluster::{
    ClusterBuilder, NAMENODES, Namespaces, QUORUM, UserHosts, UserProcess, ZOOKEEPERS,
};
use crate::hadoop::{FailoverControllerKind, JournalNodeKind, Site};
use crate::process::{Launcher, wait_until};

const STEP_INTERVAL: Duration = Duration::from_millis(100);

/// A cluster has settled when it has served for this long after the last fault. That is enough for a
/// session to expire.
const SETTLE_TIME: Duration = Duration::from_secs(14);

/// The time after the last fault, plus two transitions, in which a cluster must settle.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(70);

/// The time after a takeover in which the probe looks for reads from the old active NameNode.
const OVERLAP_TIME: Duration = Duration::from_secs(5);

const RECOVERY_TIMEOUT: Duration = Duration::from_secs(180);

/// The time after which recovery restarts the controllers. Hadoop's `sshfence` sometimes hangs.
const STUCK_CONTROLLER_TIMEOUT: Duration = Duration::from_secs(50);

/// The time after which recovery restarts ZooKeeper. If the servers of version 3.8.4 are suspended
/// and the leader keeps its role, the ensemble can stop committing transactions.
const STUCK_ZOOKEEPER_TIMEOUT: Duration = Duration::from_secs(100);

/// The implementation of the JournalNodes and the controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Daemons {
    /// Hadoop's JournalNode and ZKFC.
    Hadoop,
    /// `journalnode` and `zkfc-rs`.
    Ours,
    /// `zkfc-rs`, `journalnode` on the first host, and Hadoop's JournalNode on the two others.
    Mixed,
}

impl Daemons {
    fn controller_kind(self) -> FailoverControllerKind {
        match self {
            Self::Hadoop => FailoverControllerKind::Java,
            Self::Ours | Self::Mixed => FailoverControllerKind::Rust,
        }
    }

    fn journalnode_kinds(self) -> [JournalNodeKind; 3] {
        use JournalNodeKind::{Java, Rust};
        match self {
            Self::Hadoop => [Java; 3],
            Self::Ours => [Rust; 3],
            Self::Mixed => [Rust, Java, Java],
        }
    }

    /// Describes a user's cluster with these daemons, `sshfence` and default timeouts.
    fn builder(self, root: &Path) -> ClusterBuilder<Namespaces> {
        UserHosts::builder(root)
            .journalnodes(self.journalnode_kinds())
            .controllers([self.controller_kind(); 2])
            .with_default_ticks()
            // A roll during an outage of the JournalNodes aborts the NameNode. The standby's timer
            // would make that hit one cluster of a comparison and not the other.
            .set("dfs.ha.log-roll.period", -1)
            .set("dfs.namenode.plugins", "LargeClusterPlugin")
    }
}

/// Runs one fault schedule after the other on a user's cluster. Like systemd, it restarts a
/// controller or a JournalNode that exits. A NameNode that the schedule did not kill is restarted
/// only between schedules.
#[derive(Debug)]
pub struct Testbed {
    /// The hosts and their processes.
    pub hosts: UserHosts,
    daemons: Daemons,
    /// The index of the active NameNode's host when the last recovery ended.
    active: usize,
    has_short_sessions: bool,
    has_no_lease: bool,
    supports_machine_faults: bool,
    /// The implementation with which each host's controller was last restarted.
    controller_kinds: BTreeMap<&'static str, FailoverControllerKind>,
    faults: InjectedFaults,
    modes: OperatorModes,
}

impl Testbed {
    /// Starts a cluster under `root`, with a DataNode, self-fencing and additional properties.
    pub fn start(root: &Path, daemons: Daemons, more: &Site) -> Result<Self> {
        let builder = daemons.builder(root).set_all(Site::with_self_fencing().extend(more));
        Self::new(builder.build()?, daemons).bring_up()
    }

    /// Takes over a running cluster that has self-fencing, and its own settings otherwise.
    pub fn adopt(hosts: UserHosts) -> Self {
        Self { supports_machine_faults: true, ..Self::new(hosts, Daemons::Ours) }
    }

    fn new(hosts: UserHosts, daemons: Daemons) -> Self {
        Self {
            hosts,
            daemons,
            active: 0,
            has_short_sessions: false,
            has_no_lease: false,
            supports_machine_faults: false,
            controller_kinds: BTreeMap::new(),
            faults: InjectedFaults::default(),
            modes: OperatorModes::default(),
        }
    }

    fn bring_up(mut self) -> Result<Self> {
        self.hosts.bring_up()?;
        self.hosts.start_datanode(QUORUM[0])?;
        self.recover()?;
        Ok(self)
    }

    /// Starts a cluster with the settings, the disks and the clocks that this schedule needs.
    pub fn start_for(root: &Path, daemons: Daemons, schedule: &Schedule) -> Result<Self> {
        let Schedule { has_short_sessions, has_no_lease, .. } = *schedule;
        let mut site = if has_no_lease { Site::new() } else { Site::with_self_fencing() };
        if has_short_sessions {
            site.set("ha.zookeeper.session-timeout.ms", 5000);
        }
        let mut builder = daemons.builder(root).set_all(&site);
        let supports_machine_faults = schedule.has_machine_faults();
        if supports_machine_faults {
            builder = builder.with_disks_and_clocks();
        }
        let testbed = Self::new(builder.build()?, daemons);
        Self { has_short_sessions, has_no_lease, supports_machine_faults, ..testbed }.bring_up()
    }

    /// Whether the cluster was started in the way that this schedule needs.
    pub fn is_configured_for(&self, schedule: &Schedule) -> bool {
        self.has_short_sessions == schedule.has_short_sessions
            && self.has_no_lease == schedule.has_no_lease
            && (self.supports_machine_faults || !schedule.has_machine_faults())
    }

    /// Returns the host that had this role when the last recovery ended.
    pub fn host(&self, role: Role) -> &'static str {
        NAMENODES[if role == Role::Active { self.active } else { 1 - self.active }]
    }

    /// Runs a schedule, and observes the cluster until it has settled.
    pub fn run(&mut self, schedule: &Schedule) -> Result<Outcome> {
        self.run_observed(schedule, |_, _| Ok(()))
    }

    /// Like [`Self::run`], but calls `observe` with the time since the start ten times a second.
    pub fn run_observed(
        &mut self,
        schedule: &Schedule,
        observe: impl FnMut(&mut Self, Duration) -> Result<()>,
    ) -> Result<Outcome> {
        self.run_until(schedule, observe, |_| false)
    }

    /// Runs a schedule until shortly after the standby has begun to serve, which must happen before
    /// the schedule ends. The faults stay in place, so the cluster cannot run another schedule.
    pub fn run_until_takeover(
        &mut self,
        schedule: &Schedule,
        mut observe: impl FnMut(&mut Self) -> Result<()>,
    ) -> Result<Outcome> {
        let active = self.active;
        let is_done = |probe: &Probe| {
            let mut samples = probe.samples().into_iter();
            let first = samples.find(|sample| sample.has_succeeded && sample.namenode != active);
            let end = first.map_or(schedule.end(), |sample| sample.received + OVERLAP_TIME);
            probe.start.elapsed() >= end
        };
        let outcome = self.run_until(schedule, |testbed, _| observe(testbed), is_done)?;
        ensure!(outcome.failover_at.is_some(), "the standby never served: {schedule}: {outcome}");
        Ok(outcome)
    }

    /// Runs a schedule until the cluster has settled, or until `is_done` is true.
    fn run_until(
        &mut self,
        schedule: &Schedule,
        mut observe: impl FnMut(&mut Self, Duration) -> Result<()>,
        is_done: impl Fn(&Probe) -> bool,
    ) -> Result<Outcome> {
        Self::ensure_supported(schedule)?;
        ensure!(self.is_configured_for(schedule), "the cluster was started for another schedule");
        self.set_transition_seconds(schedule.transition_seconds)?;
        let logged = self.controller_logs()?.map(|log| log.len());
        let probe = Probe::start(&self.hosts.lab, schedule.is_busy)?;
        let mut changes = timeline(schedule);
        let mut measured = schedule.clone();
        let mut now = Duration::ZERO;
        let mut earliest_end = probe.start;
        while !is_done(&probe) {
            let previous = std::mem::replace(&mut now, probe.start.elapsed());
            while let Some(change) = changes.pop_front_if(|change| change.time <= now) {
                self.apply(change, Some(&probe)).with_context(|| format!("apply {change:?}"))?;
            }
            self.restart_processes()?;
            self.run_operator_commands()?;
            self.extend_while_zookeeper_starts(&mut measured, previous, now);
            let observed = Instant::now();
            observe(self, probe.start.elapsed())?;
            // An observer that took long has run a tool, whose effects must be observed too.
            if observed.elapsed() > Duration::from_secs(1) {
                earliest_end = Instant::now() + SETTLE_TIME;
            }
            let may_end = changes.is_empty() && Instant::now() >= earliest_end;
            if may_end && self.has_settled(schedule, &probe)? {
                break;
            }
            let next_change = changes.front().map_or(Duration::MAX, |change| change.time);
            sleep(STEP_INTERVAL.min(next_change.saturating_sub(probe.start.elapsed())));
        }
        let outcome = Outcome::of(&measured, &probe.samples(), self.active, probe.start.elapsed());
        self.record_lost_namenodes()?;
        let lost = std::mem::take(&mut self.faults).lost_namenodes.into_iter().collect();
        let logs = self.controller_logs()?;
        let controller_logs = [&logs[0][logged[0]..], &logs[1][logged[1]..]].concat();
        self.set_transition_seconds(0)?;
        Ok(Outcome { lost, controller_logs, ..outcome })
    }

    /// Injects and heals the faults of a schedule, without observing the cluster. `active` is the
    /// host of the active NameNode.
    pub fn inflict(&mut self, schedule: &Schedule, active: &str) -> Result<()> {
        self.active = usize::from(active != NAMENODES[0]);
        let mut changes = timeline(schedule);
        let start = Instant::now();
        while let Some(next) = changes.front() {
            sleep(STEP_INTERVAL.min(next.time.saturating_sub(start.elapsed())));
            while let Some(change) = changes.pop_front_if(|change| change.time <= start.elapsed()) {
                self.apply(change, None).with_context(|| format!("apply {change:?}"))?;
            }
            self.restart_processes()?;
        }
        self.faults = InjectedFaults::default();
        Ok(())
    }

    /// Starts every process that has exited, including the NameNodes.
    pub fn restart_exited(&mut self) -> Result<()> {
        self.restart_processes()?;
        self.dead_namenodes()?.into_iter().try_for_each(|host| self.hosts.start_namenode(host))
    }

    /// Extends an outage that has just ended until ZooKeeper serves again. On a busy machine the
    /// servers need more than ten seconds to start.
    fn extend_while_zookeeper_starts(
        &self,
        measured: &mut Schedule,
        previous: Duration,
        now: Duration,
    ) {
        for TimedFault(fault, span) in &mut measured.faults {
            let is_starting = *fault == Fault::ZooKeeperDown(Outage::Killed)
                && (previous..now).contains(&span.end);
            if is_starting && !self.hosts.has_zookeeper() {
                span.end = now + Duration::from_secs(1);
            }
        }
    }

    fn has_settled(&mut self, schedule: &Schedule, probe: &Probe) -> Result<bool> {
        let now = probe.start.elapsed();
        let healed = schedule.end();
        let last_gap = gaps(schedule, &probe.samples(), now).pop();
        let serves_since = last_gap.map_or(healed, |(_, end)| end.max(healed));
        let timeout = SETTLE_TIMEOUT + Duration::from_secs(schedule.transition_seconds * 2);
        let is_hopeless = self.dead_namenodes()?.len() == NAMENODES.len()
            && last_gap.is_some_and(|(_, end)| end == now);
        Ok(now >= serves_since + SETTLE_TIME || now >= healed + timeout || is_hopeless)
    }

    fn dead_namenodes(&mut self) -> Result<Vec<&'static str>> {
        let mut dead = Vec::new();
        for host in NAMENODES {
            if !self.hosts.is_running(host, UserProcess::NameNode)? {
                dead.push(host);
            }
        }
        Ok(dead)
    }

    /// Restarts the processes that have exited, and waits for one active and one standby NameNode,
    /// with a new segment on all JournalNodes.
    pub fn recover(&mut self) -> Result<()> {
        let mut begun = Instant::now();
        let mut zookeeper_deadline = Some(begun + STUCK_ZOOKEEPER_TIMEOUT);
        let active = wait_until("a healthy cluster", RECOVERY_TIMEOUT, || {
            if zookeeper_deadline.take_if(|deadline| Instant::now() > *deadline).is_some() {
                ZOOKEEPERS
                    .iter()
                    .try_for_each(|host| self.hosts.kill(host, UserProcess::ZooKeeper))?;
            }
            if begun.elapsed() > STUCK_CONTROLLER_TIMEOUT {
                begun = Instant::now();
                NAMENODES
                    .iter()
                    .try_for_each(|host| self.hosts.kill(host, UserProcess::Controller))?;
            }
            self.restart_exited()?;
            self.run_operator_commands()?;
            ensure!(
                self.modes.is_empty(),
                "the pause or safe mode has not ended: {:?}",
                self.modes
            );
            let Some(active) = self.hosts.settled()? else { return Ok(None) };
            self.hosts.roll_at(active)?;
            Ok(self.are_controllers_ready(active)?.then_some(active))
        })?;
        self.active = usize::from(active != NAMENODES[0]);
        Ok(())
    }

    /// Whether the standby's controller is in the election, and the active NameNode has any lease
    /// that it should have.
    fn are_controllers_ready(&self, active: &str) -> Result<bool> {
        if self.daemons != Daemons::Hadoop && self.has_no_lease {
            return self.hosts.tool("client", &["status"]).map(|()| true);
        }
        if self.daemons != Daemons::Hadoop {
            // The lease is only offered once the other controller is in the election.
            return self.hosts.has_lease(active);
        }
        let standby = self.controller_log(NAMENODES[usize::from(active == NAMENODES[0])])?;
        let left = ["STARTUP_MSG", "Quitting master election"].map(|text| standby.rfind(text));
        Ok(standby.rfind("to standby state") > left.into_iter().max().flatten())
    }

    /// Sends a signal to the lease watchdog of a running controller.
    pub fn signal_watchdog(&mut self, role: Role, signal: Signal) -> Result<()> {
        let controller = self.hosts.pid(self.host(role), UserProcess::Controller)?;
        let parent = controller.context("the controller is not running")?.to_string();
        let mut pgrep = Launcher::here().command("pgrep");
        let found = pgrep.args(["--parent", &parent, "--full", "^hdfs-lease-watchdog"]).output()?;
        let pid = String::from_utf8(found.stdout)?.trim().parse().ok().and_then(Pid::from_raw);
        Ok(kill_process(pid.context("the controller has no watchdog")?, signal)?)
    }

    fn controller_logs(&self) -> Result<[String; 2]> {
        Ok([self.controller_log(NAMENODES[0])?, self.controller_log(NAMENODES[1])?])
    }

    fn controller_log(&self, host: &str) -> Result<String> {
        Ok(String::from_utf8_lossy(&fs::read(self.hosts.lab.host(host)?.log("zkfc"))?).into_owned())
    }

    fn set_transition_seconds(&self, seconds: u64) -> Result<()> {
        NAMENODES.into_iter().try_for_each(|host| {
            let file = self.hosts.lab.host(host)?.var_hadoop().join("transition-seconds");
            Ok(fs::write(file, seconds.to_string())?)
        })
    }
}
