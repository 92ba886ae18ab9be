//! `changes --follow`, `history` and `scrub` beside a NameNode that writes, across a failover.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use rustix::process::Signal;
use serde_json::Value;
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::process::{Daemon, Launcher, built_binary, wait_until};

use super::tools::tool;

/// Time limit for committed transactions to be printed.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for an interrupted tool to end.
const END_TIMEOUT: Duration = Duration::from_secs(10);

/// Leaves nn1 killed, and nn2 active.
pub(super) fn follow_a_failover(root: &Path, cluster: &mut Cluster) -> Result<()> {
    let node_conf = cluster.journalnodes[0].conf_dir().display().to_string();
    let conf = cluster.namenodes[0].conf_dir().display().to_string();
    let follower = Follower::start(root, &conf)?;

    let load = cluster.start_load("followed")?;
    load.await_more(150)?;
    cluster.roll()?;
    load.await_more(50)?;
    cluster.namenodes[0].kill()?;
    cluster.activate(1)?;
    load.await_more(100)?;
    load.stop()?;
    cluster.roll()?;
    // The new segment's first transaction is only committed once another transaction follows.
    let end = cluster.journal_dirs()[0].ranges()?.last().context("no finished segment")?.1;
    let end = i64::try_from(end)?;
    follower.await_every_txid(end)?;
    follower.interrupt()?;
    ensure_history(&node_conf)
}

/// `changes --follow`, which writes to a file.
struct Follower {
    daemon: Daemon,
    output: PathBuf,
}

impl Follower {
    fn start(root: &Path, conf: &str) -> Result<Self> {
        let output = root.join("changes.json");
        let mut command: Command = Launcher::here().command(built_binary("journalnode")?);
        command.args(["changes", "--follow", "--json", "--txid", "1-", "--config", conf]);
        let daemon = Daemon::spawn("changes --follow", command, &output)?;
        Ok(Self { daemon, output })
    }

    /// Expects all transactions from 1 to at least `end`, each once and in order.
    fn await_every_txid(&self, end: i64) -> Result<()> {
        let what = format!("transaction {end} in {}", self.output.display());
        let lines = wait_until(&what, FOLLOW_TIMEOUT, || {
            let lines = self.lines()?;
            Ok(lines.last().is_some_and(|line| txid(line) >= end).then_some(lines))
        });
        let lines = lines.map_err(|error| self.daemon.explain(error))?;
        for (expected, line) in (1..).zip(&lines) {
            ensure!(txid(line) == expected, "{line} where {expected} should be");
        }
        Ok(())
    }

    /// Returns the complete JSON lines. Skips a half-written last line and the tool's own messages.
    fn lines(&self) -> Result<Vec<Value>> {
        let text = fs::read_to_string(&self.output)?;
        let whole = text.rsplit_once('\n').map_or("", |(whole, _)| whole);
        let lines = whole.lines().filter(|line| line.starts_with('{'));
        Ok(lines.map(serde_json::from_str).collect::<Result<_, _>>()?)
    }

    fn interrupt(mut self) -> Result<()> {
        self.daemon.signal(Signal::INT)?;
        let status = self.daemon.await_exit(END_TIMEOUT)?;
        ensure!(status.success(), "the follower exited with {status}");
        Ok(())
    }
}

fn txid(line: &Value) -> i64 {
    line["txid"].as_i64().unwrap_or_default()
}

/// Expects both writers with their addresses, all segments, and the recovery at the failover.
fn ensure_history(conf: &str) -> Result<()> {
    // History events are written asynchronously.
    let events = wait_until("both rolls and the failover in the history", FOLLOW_TIMEOUT, || {
        let (status, events) = tool(&["history", "--config", conf, "--json", "--limit", "1000"])?;
        ensure!(status == 0, "history: {events:?}");
        let finalized = events.iter().filter(|event| event["what"] == "segment-finalized");
        Ok((finalized.count() >= 3).then_some(events))
    })?;
    let of = |what: &str| -> Vec<&Value> {
        events.iter().filter(|event| event["what"] == what).collect()
    };
    let mut epochs: Vec<_> = of("promised").iter().map(|e| e["epoch"].as_i64()).collect();
    epochs.dedup();
    ensure!(epochs.len() >= 2 && epochs.is_sorted(), "epochs: {events:?}");
    let has_peer = |event: &&Value| event["peer"].as_str().is_some_and(|p| p.contains(':'));
    ensure!(of("promised").iter().all(has_peer), "peers: {events:?}");
    ensure!(of("segment-started").iter().all(has_peer), "peers: {events:?}");
    ensure!(!of("recovery-accepted").is_empty(), "recoveries: {events:?}");
    Ok(())
}

/// A flipped bit in a finalized segment is detected, and repaired from Hadoop's JournalNodes.
pub(super) fn heal_a_segment(cluster: &Cluster) -> Result<()> {
    let node = &cluster.journalnodes[0];
    let conf = node.conf_dir().display().to_string();
    let segment = held_everywhere(cluster)?;
    let file = cluster.journal_dirs()[0].current().join(&segment);
    let good = fs::read(&file)?;
    let mut bad = good.clone();
    let middle = bad.len() / 2;
    *bad.get_mut(middle).context("an empty segment")? ^= 1;
    fs::write(&file, &bad)?;
    let (status, events) =
        tool(&["scrub", "--config", &conf, "--journal", NAMESERVICE, "--json", "--unpaced"])?;
    ensure!(status == 1, "scrub: {status}, {events:?}");
    let [found, end] = &events[..] else { bail!("one finding, and the end: {events:?}") };
    ensure!(found["verdict"] == "healed", "{found}");
    let first = found["first_txid"].as_i64().unwrap_or_default();
    ensure!(segment.contains(&format!("{first:019}")), "{found}");
    ensure!(end["damaged"] == 1 && end["healed"] == 1, "{end}");
    ensure!(fs::read(&file)? == good, "the segment is not as it was");
    let aside = file.with_file_name(format!("{segment}.corrupt"));
    ensure!(fs::read(&aside)? == bad, "the bad file was not kept as it was");
    let healed = node.metric("journalnode_segments_healed_total{journal=\"ns1\"}")?;
    let damaged = node.metric("journalnode_damaged_segments{journal=\"ns1\"}")?;
    ensure!((healed, damaged) == (1.0, 0.0), "{healed} healed, {damaged} damaged");
    let (status, events) = tool(&["scrub", "--config", &conf, "--json", "--unpaced"])?;
    ensure!(status == 0, "scrub again: {events:?}");
    Ok(())
}

fn held_everywhere(cluster: &Cluster) -> Result<String> {
    let dirs = cluster.journal_dirs();
    wait_until("a finished segment on all nodes", FOLLOW_TIMEOUT, || {
        let others = [dirs[1].files()?, dirs[2].files()?];
        let here = dirs[0].finalized()?;
        let names = here.iter().rev().filter_map(|segment| segment.path.file_name());
        let mut names = names.map(|name| name.to_string_lossy().into_owned());
        Ok(names.find(|name| others.iter().all(|files| files.contains(name))))
    })
}
