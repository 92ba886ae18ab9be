//! The code of both `ok-to-stop` commands. They differ only in the [`Roles`] that they cover.

use std::io::{self, Write};
use std::time::Duration;

use clap::Args;
use futures_util::future::join_all;
use hadoop_conf::{Configuration, HostPort};
use hadoop_peers::configured::ConfiguredJournal;
use hadoop_peers::poller::ClusterAccess;
use hadoop_peers::restart::QuorumProbe;
use hadoop_process::logging::without_error_codes;
use hadoop_process::tools::ToolExit;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::host_verdict::{HostVerdict, JournalVerdict, RoleVerdict};
use super::stop_check::StopCheck;

/// The options of `ok-to-stop`.
#[derive(Clone, Debug, Args)]
pub struct StopOptions {
    /// Wait until the stop is safe, or until waiting cannot help.
    #[arg(long)]
    wait: bool,
    /// The maximum time to wait.
    #[arg(long, value_name = "SECONDS", default_value_t = 300, requires = "wait")]
    timeout: u32,
    /// Print one JSON object instead of text.
    #[arg(long)]
    json: bool,
}

/// The roles of a host that a command covers.
pub trait Roles {
    /// The interval between two checks with `--wait`.
    const POLL_INTERVAL: Duration;

    /// Returns the checks of the host's JournalNodes.
    fn journals(&self) -> &JournalChecks;

    /// Checks all roles once.
    fn judge(&self) -> impl Future<Output = anyhow::Result<HostVerdict>>;
}

impl StopOptions {
    /// Checks the roles, waits if that is requested, and prints the result. `subject` names what is
    /// to be stopped.
    pub async fn run<R: Roles>(
        &self,
        program: &str,
        subject: &str,
        roles: &R,
    ) -> anyhow::Result<ToolExit> {
        let deadline = Instant::now() + Duration::from_secs(self.timeout.into());
        let mut announced = None;
        let mut blocked_since: Option<Instant> = None;
        loop {
            let verdict = roles.judge().await?;
            let is_settled = verdict.roles.iter().all(RoleVerdict::is_settled);
            if is_settled || !self.wait || Instant::now() >= deadline {
                let exit = if verdict.ok_to_stop { ToolExit::Clean } else { ToolExit::Found };
                return Ok(exit.after_output(program, self.print(subject, &verdict)));
            }
            let needs_only_write = verdict.roles.iter().all(|it| it.is_settled() || it.needs_write);
            blocked_since =
                verdict.has_blocked_journal().then(|| blocked_since.unwrap_or_else(Instant::now));
            if verdict
                .outdates_evidence(blocked_since.map_or(Duration::ZERO, |since| since.elapsed()))
            {
                roles.journals().0.iter().for_each(|(check, _)| check.discard_evidence());
            }
            // The advice to write may apply only after another obstacle has gone.
            if !self.json && announced < Some(needs_only_write) {
                announced = Some(needs_only_write);
                eprintln!("{}Waiting for up to {} s.", verdict.to_text(subject), self.timeout);
            }
            sleep(R::POLL_INTERVAL).await;
        }
    }

    fn print(&self, subject: &str, verdict: &HostVerdict) -> io::Result<()> {
        let text =
            if self.json { format!("{}\n", json!(verdict)) } else { verdict.to_text(subject) };
        let mut out = io::stdout().lock();
        out.write_all(without_error_codes(&text).as_bytes())?;
        out.flush()
    }
}

/// The journals in the site files, each with the addresses of its nodes.
pub struct SiteJournals(Vec<(QuorumProbe, Vec<HostPort>)>);

impl SiteJournals {
    /// Reads the journals, and resolves the names of groups of nodes.
    pub async fn read(conf: &Configuration, access: &ClusterAccess) -> anyhow::Result<Self> {
        let mut journals = Vec::new();
        for journal in ConfiguredJournal::all(conf)? {
            let probe = QuorumProbe::new(conf, journal, access);
            let nodes = probe.addresses().await;
            journals.push((probe, nodes));
        }
        Ok(Self(journals))
    }

    /// Returns the nodes of each journal.
    pub fn nodes(&self) -> impl Iterator<Item = &[HostPort]> {
        self.0.iter().map(|(_, nodes)| nodes.as_slice())
    }

    /// Returns the checks of the journals that have a node which is to be stopped.
    pub fn into_checks(
        self,
        access: &ClusterAccess,
        is_stopped: impl Fn(&HostPort) -> bool,
    ) -> JournalChecks {
        let checks = self.0.into_iter().filter_map(|(probe, nodes)| {
            let mut stopped = nodes.iter().filter(|node| is_stopped(node));
            let check = StopCheck::new(probe, stopped.next()?, access);
            Some((check, stopped.map(HostPort::to_string).collect()))
        });
        JournalChecks(checks.collect())
    }
}

/// The check of each journal, with the journal's other nodes that are stopped at the same time.
pub struct JournalChecks(Vec<(StopCheck, Vec<String>)>);

impl JournalChecks {
    /// Checks all journals at the same time.
    pub async fn judge(&self) -> Vec<JournalVerdict> {
        join_all(self.0.iter().map(|(check, neighbours)| judge_journal(check, neighbours))).await
    }
}

async fn judge_journal(check: &StopCheck, neighbours: &[String]) -> JournalVerdict {
    let verdict = check.judge().await;
    let lost = neighbours.iter().filter(|address| verdict.counts(address)).count();
    let remaining = verdict.remaining() - lost;
    let needed = verdict.quorum.majority();
    JournalVerdict {
        nameservice: check.probe.journal.nameservice.clone(),
        journal: check.probe.journal.id().to_owned(),
        node: check.node.clone(),
        ok_to_stop: verdict.is_ok() && remaining >= needed,
        unknown: verdict.is_unknown() && remaining >= needed,
        needs_write: verdict.needs_write() && remaining >= needed,
        remaining,
        needed,
        size: verdict.quorum.size,
        problems: verdict.problems(),
        not_checked: verdict.not_checked(),
    }
}
