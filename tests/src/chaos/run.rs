use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use test_support::schedule::Schedule;

use super::plan::plan;
use super::workload::{self, PROGRESS_OPERATIONS, impatient};
use super::{Checker, Clients, Event, Report, judge};
use crate::compare::Testbed;
use crate::process::wait_until;

/// The time within which a healed cluster must have one active and one standby NameNode again.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(180);

/// The cluster and the clients of one run.
#[derive(Debug)]
pub struct Run {
    testbed: Testbed,
    clients: Clients,
    begun: Instant,
    report: Report,
}

impl Run {
    /// Sets the cluster up under `root`, follows the plan, and returns the report. An error means
    /// that the cluster could not be set up.
    pub fn follow(root: &Path, seed: u64, rounds: usize) -> Result<Report> {
        let mut run = Self::start(root, seed, rounds)?;
        let followed = run.rounds(&plan(seed, rounds)).and_then(|()| run.conclude());
        run.report.stopped_by = followed.err().map(|error| format!("{error:#}"));
        if let Some(why) = run.report.stopped_by.clone() {
            run.say(0, &format!("stopped: {}", why.lines().next().unwrap_or_default()));
        }
        run.report.took_ms = run.at_ms();
        run.report.passed = run.report.has_passed();
        Ok(run.report)
    }

    fn start(root: &Path, seed: u64, rounds: usize) -> Result<Self> {
        let (hosts, clients) = workload::start(root, &impatient())?;
        let testbed = Testbed::adopt(hosts);
        let report = Report::new(seed, rounds);
        let mut run = Self { testbed, clients, begun: Instant::now(), report };
        run.say(0, "nn1 is active, nn2 is standby, clients are writing");
        Ok(run)
    }

    fn rounds(&mut self, schedules: &[Schedule]) -> Result<()> {
        for (index, schedule) in schedules.iter().enumerate() {
            let round = index + 1;
            self.round(round, schedule).with_context(|| format!("round {round}"))?;
            self.report.rounds_done = round;
            if !self.report.violations.is_empty() {
                bail!("round {round} violated a guarantee");
            }
        }
        Ok(())
    }

    fn round(&mut self, round: usize, schedule: &Schedule) -> Result<()> {
        let stops = self.testbed.hosts.count_stops()?;
        let active = self.converge()?;
        self.say(round, &schedule.to_string());
        self.testbed.inflict(schedule, active)?;
        self.say(round, "healed");
        let active = self.converge()?;
        self.say(round, &format!("{active} is active, the other is standby, clients are writing"));
        let stops = self.testbed.hosts.count_stops()? - stops;
        self.report.add(&Checker::stops(schedule, stops));
        self.report.totals.stops += stops;
        let shift = self.clients.shift();
        let found = self.clients.vanished(shift..=shift)?;
        self.clients.next_shift()?;
        self.report.add(&found);
        self.report.totals.count(&self.clients.history()?);
        let totals = &self.report.totals;
        let acknowledged = totals.acknowledged;
        let unknown = totals.unknown;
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
            self.testbed.restart_exited()?;
            let settled = self.testbed.hosts.settled()?;
            Ok(settled.filter(|_| self.clients.acknowledged().is_ok_and(|it| it >= goal)))
        })
    }

    fn conclude(&mut self) -> Result<()> {
        workload::finish(&self.testbed.hosts, &self.clients)?;
        self.clients.held(1..=self.clients.shift())?;
        judge(self.clients.root(), &self.testbed.hosts.journal_dirs()?, &mut self.report)?;
        self.say(0, "checked the client histories, logs, replicas and epochs");
        Ok(())
    }

    fn at_ms(&self) -> u64 {
        self.begun.elapsed().as_millis().try_into().unwrap_or(u64::MAX)
    }

    fn say(&mut self, round: usize, what: &str) {
        let at_ms = self.at_ms();
        let seconds = at_ms / 1000;
        let millis = at_ms % 1000;
        let label = if round == 0 { String::new() } else { format!("round {round}") };
        println!("{seconds:>6}.{millis:03} s  {label:9}  {what}");
        self.report.timeline.push(Event { at_ms, round, what: what.to_owned() });
    }
}
