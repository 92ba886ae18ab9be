use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::{Checker, Clients, Event, Fault, Nemesis, Report, judge};
use crate::ha::{NAMENODES, UserHosts};
use crate::hadoop::Site;
use crate::process::wait_until;

/// Operations that must be acknowledged before a fault, and after a round was healed.
const PROGRESS_OPERATIONS: u64 = 60;

/// The time within which a healed cluster must have one active and one standby NameNode again.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(180);

/// The cluster, the clients and the nemesis of one run.
#[derive(Debug)]
pub struct Run {
    hosts: UserHosts,
    clients: Clients,
    nemesis: Nemesis,
    begun: Instant,
    report: Report,
}

impl Run {
    /// Sets the cluster up under `root`, follows the plan, and returns the report. An error means
    /// that the cluster could not be set up.
    pub fn follow(root: &Path, seed: u64, rounds: usize) -> Result<Report> {
        let mut run = Self::start(root, seed, rounds)?;
        let followed = run.rounds(&Plan::of(seed, rounds)).and_then(|()| run.conclude());
        run.report.stopped_by = followed.err().map(|error| format!("{error:#}"));
        if let Some(why) = run.report.stopped_by.clone() {
            run.say(0, &format!("stopped: {}", why.lines().next().unwrap_or_default()));
        }
        run.report.took_ms = run.at_ms();
        run.report.passed = run.report.has_passed();
        Ok(run.report)
    }

    fn start(root: &Path, seed: u64, rounds: usize) -> Result<Self> {
        let hosts = UserHosts::bring_up(root, &impatient())?;
        let clients = Clients::start(hosts.client(), root)?;
        clients.await_more(PROGRESS_OPERATIONS)?;
        let (nemesis, report) = (Nemesis::default(), Report::new(seed, rounds));
        let mut run = Self { hosts, clients, nemesis, begun: Instant::now(), report };
        run.say(0, "nn1 is active, nn2 is standby, clients are writing");
        Ok(run)
    }

    fn rounds(&mut self, plan: &Plan) -> Result<()> {
        for (index, steps) in plan.rounds.iter().enumerate() {
            let round = index + 1;
            self.round(round, steps).with_context(|| format!("round {round}"))?;
            self.report.rounds_done = round;
            if !self.report.violations.is_empty() {
                bail!("round {round} violated a guarantee");
            }
        }
        Ok(())
    }

    fn round(&mut self, round: usize, steps: &[Step]) -> Result<()> {
        let stops = self.hosts.count_stops()?;
        for step in steps {
            let active = self.hosts.active();
            let (fault, hold_ms) = (step.fault, step.hold_ms);
            let known = active.unwrap_or("no known NameNode");
            self.say(round, &format!("{fault} ({known} is active), for {hold_ms} ms"));
            self.nemesis.inflict(&mut self.hosts, active.unwrap_or(NAMENODES[0]), *step)?;
        }
        let started = self.nemesis.heal(&mut self.hosts)?;
        let started = if started.is_empty() { "nothing".to_owned() } else { started.join(", ") };
        self.say(round, &format!("healed; restarted: {started}"));
        let active = self.converge()?;
        self.say(round, &format!("{active} is active, the other is standby, clients are writing"));
        let stops = self.hosts.count_stops()? - stops;
        let faults: Vec<_> = steps.iter().map(|step| step.fault).collect();
        self.report.add(&Checker::stops(&faults, stops));
        self.report.totals.stops += stops;
        let shift = self.clients.shift();
        let found = self.clients.vanished(shift..=shift)?;
        self.clients.next_shift()?;
        self.report.add(&found);
        self.report.totals.count(&self.clients.history()?);
        let totals = &self.report.totals;
        let (acknowledged, unknown) = (totals.acknowledged, totals.unknown);
        let lost = found.len();
        self.say(round, &format!("{acknowledged} acknowledged, {unknown} unknown, {lost} lost"));
        Ok(())
    }

    /// Waits until one NameNode is active, the other is standby, and clients write. Restarts any
    /// process that exits meanwhile. A fenced NameNode exits, and so does, seconds later, a
    /// NameNode whose JournalNodes were restarted within a segment (HDFS-15060).
    fn converge(&mut self) -> Result<&'static str> {
        let goal = self.clients.acknowledged()? + PROGRESS_OPERATIONS;
        wait_until("one active, one standby, and clients that write", CONVERGENCE_TIMEOUT, || {
            self.nemesis.heal(&mut self.hosts)?;
            let settled = self.hosts.settled()?;
            Ok(settled.filter(|_| self.clients.acknowledged().is_ok_and(|it| it >= goal)))
        })
    }

    fn conclude(&mut self) -> Result<()> {
        self.clients.stop()?;
        let active = self.hosts.active().context("no NameNode is active at the end")?;
        let uri = format!("hdfs://{active}:8020");
        self.hosts.client().dfsadmin(&["-fs", &uri, "-rollEdits"])?;
        self.hosts.await_equal_segments()?;
        self.clients.held(1..=self.clients.shift())?;
        judge(self.clients.root(), &self.hosts.journal_dirs()?, &mut self.report)?;
        self.say(0, "checked the client histories, logs, replicas and epochs");
        Ok(())
    }

    fn at_ms(&self) -> u64 {
        self.begun.elapsed().as_millis().try_into().unwrap_or(u64::MAX)
    }

    fn say(&mut self, round: usize, what: &str) {
        let at_ms = self.at_ms();
        let (seconds, millis) = (at_ms / 1000, at_ms % 1000);
        let label = if round == 0 { String::new() } else { format!("round {round}") };
        println!("{seconds:>6}.{millis:03} s  {label:9}  {what}");
        self.report.timeline.push(Event { at_ms, round, what: what.to_owned() });
    }
}

/// The number of faults in a round. The second is injected while the first is still in effect.
const FAULTS_PER_ROUND: usize = 2;

/// The longest hold exceeds the difference between the session timeout and the NameNode's edit log
/// timeout.
const HOLD_MS: std::ops::Range<u64> = 2_000..9_000;

/// One fault, and the time to wait after injecting it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Step {
    /// The fault to inject.
    pub fault: Fault,
    /// The time to wait before the next action.
    pub hold_ms: u64,
    /// Determines the random parameters of the fault, if it has any.
    pub seed: u64,
}

/// The steps of a run, determined by its seed alone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// The steps of each round.
    pub rounds: Vec<Vec<Step>>,
}

impl Plan {
    /// Plans the rounds. Faults are drawn without replacement, so that each fault occurs soon.
    pub fn of(seed: u64, rounds: usize) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut pack = Vec::new();
        let mut step = || {
            if pack.is_empty() {
                pack = Fault::all();
                pack.shuffle(&mut rng);
            }
            let (hold_ms, seed) = (rng.random_range(HOLD_MS), rng.random());
            pack.pop().map(|fault| Step { fault, hold_ms, seed })
        };
        let mut round = || (0..FAULTS_PER_ROUND).filter_map(|_| step()).collect();
        Self { rounds: (0..rounds).map(|_| round()).collect() }
    }
}

/// Returns properties that shorten the timeouts of the user's site files, so that a round takes
/// seconds instead of minutes.
pub fn impatient() -> Site {
    let mut site = Site::new();
    site.set("ha.zookeeper.session-timeout.ms", 4000)
        .set("ha.failover-controller.graceful-fence.rpc-timeout.ms", 2000)
        .set("ha.failover-controller.cli-check.rpc-timeout.ms", 4000)
        .set("ha.health-monitor.rpc-timeout.ms", 5000)
        .set("dfs.ha.fencing.ssh.connect-timeout", 2000)
        .set("ipc.client.connect.timeout", 2000)
        .set("ipc.client.rpc-timeout.ms", 5000)
        .set("ipc.client.connect.max.retries.on.timeouts", 1)
        .set("dfs.client.failover.sleep.max.millis", 1000)
        // Roll segments, and fetch missed ones, within a round instead of an hour.
        .set("dfs.ha.log-roll.period", 15)
        // A NameNode that restarts late in a long run loads an fsimage, while the journals retain
        // all edits.
        .set("dfs.namenode.checkpoint.period", 120)
        .set("dfs.namenode.num.extra.edits.retained", 1_000_000_000)
        .set("dfs.namenode.max.extra.edits.segments.retained", 1_000_000)
        .set("dfs.ha.tail-edits.period", 2)
        .set("dfs.journalnode.sync.interval", 3000);
    site
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn a_seed_decides_the_faults() {
        assert_eq!(Plan::of(7, 30), Plan::of(7, 30));
        assert_ne!(Plan::of(7, 30), Plan::of(8, 30));
        assert_eq!(Plan::of(7, 30).rounds[..5], Plan::of(7, 5).rounds, "a prefix is the same");
    }

    #[test]
    fn full_cycle_of_the_plan_has_every_fault_once() {
        let all = Fault::all();
        let plan = Plan::of(1, all.len() / FAULTS_PER_ROUND);
        let dealt: HashSet<Fault> = plan.rounds.iter().flatten().map(|step| step.fault).collect();
        assert_eq!(dealt, all.into_iter().collect());
    }
}
