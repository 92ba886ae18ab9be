//! `journalnode status` and `verify` while a NameNode writes to a mixed quorum.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::hadoop::JournalNodeKind::Java;
use system_tests::inspect::JournalDir;
use system_tests::process::wait_until;

use super::tools::tool;

const FACTS: [&str; 7] = [
    "promised_epoch",
    "writer_epoch",
    "last_segment",
    "last_txid",
    "committed_txid",
    "last_written_txid",
    "version",
];
const FACTS_TIMEOUT: Duration = Duration::from_secs(60);

/// Ends with all JournalNodes stopped.
pub(super) fn show_every_state(cluster: &mut Cluster) -> Result<()> {
    let load = cluster.start_load("steady")?;
    load.await_more(200)?;
    for _ in 0..5 {
        // Even in the middle of a write, no node may be reported as lagging.
        ensure_status_in_sync(cluster)?;
        load.await_more(50)?;
        cluster.roll()?;
    }
    cluster.await_all_in_sync()?;
    verify_while_written(cluster)?;

    cluster.journalnodes[0].kill()?;
    load.await_more(100)?;
    let (code, seen) = status(cluster)?;
    let quorum = &seen["quorums"][0];
    ensure!(code == 1 && quorum["has_quorum"] == true, "without jn1: {seen}");
    ensure!(quorum["nodes"][0]["state"] == "unreachable", "without jn1: {seen}");
    // The restarted node lags until the next segment starts.
    cluster.journalnodes[0].start()?;
    load.await_more(100)?;
    let (code, seen) = status(cluster)?;
    let node = &seen["quorums"][0]["nodes"][0];
    ensure!(code == 1 && node["state"] == "behind", "jn1 missed transactions: {seen}");
    cluster.roll()?;
    cluster.await_all_in_sync()?;
    load.await_more(50)?;
    ensure_status_in_sync(cluster)?;
    load.stop_without_failures()?;
    verify_at_rest(cluster)
}

fn status(cluster: &Cluster) -> Result<(i32, Value)> {
    // Any daemon's site files name the quorum.
    let conf = cluster.journalnodes[0].conf_dir().display().to_string();
    one_value(&["status", "--config", &conf, "--json"])
}

fn verify(journal: &JournalDir) -> Result<(i32, Value)> {
    one_value(&["verify", "--json", &journal.root().display().to_string()])
}

fn one_value(arguments: &[&str]) -> Result<(i32, Value)> {
    let (code, mut values) = tool(arguments)?;
    Ok((code, values.pop().context("no answer")?))
}

fn ensure_status_in_sync(cluster: &Cluster) -> Result<()> {
    let (code, seen) = status(cluster)?;
    ensure!(code == 0, "not all in step: {seen}");
    let quorum = &seen["quorums"][0];
    ensure!(quorum["nameservice"] == NAMESERVICE && quorum["in_step"] == 3, "{seen}");
    await_facts(cluster)?;
    for (node, shown) in cluster.journalnodes.iter().zip(nodes(quorum)) {
        let is_ours = node.kind() != Java;
        ensure!(shown["free_bytes"].is_u64() == is_ours, "free space: {shown}");
    }
    Ok(())
}

/// Hadoop's `/jmx` may be ten seconds old (`MetricsSourceAdapter`), and may not show a writer yet.
fn await_facts(cluster: &Cluster) -> Result<()> {
    wait_until("all facts of all nodes", FACTS_TIMEOUT, || {
        let (_, seen) = status(cluster)?;
        let all = nodes(&seen["quorums"][0]);
        let knows = |shown: &Value| FACTS.iter().all(|key| !shown[*key].is_null());
        Ok((all.len() == cluster.journalnodes.len() && all.iter().all(knows)).then_some(()))
    })
}

fn nodes(quorum: &Value) -> &[Value] {
    quorum["nodes"].as_array().map_or(&[], Vec::as_slice)
}

/// `verify` detects the lock of a running JournalNode of either kind, and accepts a half-written
/// tail.
fn verify_while_written(cluster: &Cluster) -> Result<()> {
    for (node, directory) in cluster.journalnodes.iter().zip(cluster.journal_dirs()) {
        let (code, seen) = verify(&directory)?;
        ensure!(code == 0, "{} while it runs: {seen}", node.name());
        ensure!(seen["journals"][0]["in_use_by"].is_i64(), "{} runs: {seen}", node.name());
    }
    Ok(())
}

/// The directories of both kinds are intact, except for the segments that jn1 missed while it was
/// down.
fn verify_at_rest(cluster: &mut Cluster) -> Result<()> {
    for node in &mut cluster.journalnodes {
        node.terminate()?;
    }
    for (node, directory) in cluster.journalnodes.iter().zip(cluster.journal_dirs()) {
        let (_, seen) = verify(&directory)?;
        let findings = seen["journals"][0]["findings"].as_array().context("findings")?;
        let missed = ["gap", "left-in-progress", "torn-tail"];
        let is_expected = |finding: &Value| {
            let is_missed = missed.iter().any(|code| finding["code"] == *code);
            finding["severity"] == "note" || (node.name() == "jn1" && is_missed)
        };
        ensure!(findings.iter().all(is_expected), "{} at rest: {seen}", node.name());
    }
    Ok(())
}
