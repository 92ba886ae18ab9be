//! `journalnode ok-to-stop` on an idle cluster, whose active NameNode cannot reach jn2.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Cluster, ClusterBuilder, Loopback};
use system_tests::hadoop::JournalNodeKind::Java;
use system_tests::process::{WorkDir, built_binary, wait_until};
use test_support::proxy::Proxy;

use super::fixture::{WAIT_TIMEOUT, builder, ensure_ok_to_stop, ensure_tool};
use super::rolling::HADOOP_2_7;

const SHARED_EDITS: &str = "dfs.namenode.shared.edits.dir";
const UNKNOWN: &str = "it is unknown whether the NameNode can write to";

#[test]
fn only_new_edits_settle_the_result() {
    WorkDir::run("restarts.idle_gate", |root| check(builder(root)));
}

#[test]
fn only_new_edits_settle_the_result_with_the_journalnodes_of_hadoop_2_7() {
    WorkDir::run("restarts.idle_gate.2.7", |root| {
        check(builder(root).journalnodes([Java, Java, Java]).release(HADOOP_2_7))
    });
}

fn check(builder: ClusterBuilder<Loopback>) -> Result<()> {
    let mut cluster = builder.build()?;
    let second = cluster.journalnodes[1].rpc_address();
    let proxy = Proxy::start(second)?;
    let mut site = cluster.site().clone();
    let direct = site.get(SHARED_EDITS).context("no shared edits")?.to_owned();
    site.set(SHARED_EDITS, direct.replace(&second.to_string(), &proxy.address().to_string()));
    cluster.namenodes[0].configure(&site)?;
    cluster.bring_up()?;
    let (third, active) = (&cluster.journalnodes[2], cluster.active()?.uri());

    // Hadoop's JournalNodes count only once their cached metrics show a segment.
    await_status(&cluster)?;
    ensure_tool(third, &["ok-to-stop"], 1, UNKNOWN)?;
    ensure_tool(third, &["ok-to-stop", "--json"], 1, r#""needs_write":true"#)?;
    ensure_ok_to_stop(&cluster, 2, "can be stopped")?;
    ensure!(!cluster.exists("/.ok-to-stop")?);
    ensure!(is_approved_after(&cluster, "60", || cluster.roll())?, "a roll was not enough");

    cluster.client()?.dfsadmin(&["-fs", &active, "-safemode", "enter"])?;
    ensure_tool(third, &["ok-to-stop"], 0, "because the NameNode is in safe mode")?;
    cluster.client()?.dfsadmin(&["-fs", &active, "-safemode", "leave"])?;

    proxy.block();
    ensure_tool(third, &["ok-to-stop"], 1, UNKNOWN)?;
    let write = || cluster.mkdirs("/first").and_then(|()| cluster.mkdirs("/second"));
    ensure!(!is_approved_after(&cluster, "15", write)?, "the stop would abort the NameNode");
    ensure_ok_to_stop(&cluster, 1, "can be stopped")
}

fn await_status(cluster: &Cluster) -> Result<()> {
    wait_until("all nodes to be in sync", WAIT_TIMEOUT, || {
        ensure_tool(&cluster.journalnodes[0], &["status"], 0, "3 of 3 in sync").map(Some)
    })
}

/// Runs `ok-to-stop --wait` for jn3, and performs an action once the command waits for a write.
fn is_approved_after(
    cluster: &Cluster,
    timeout: &str,
    action: impl Fn() -> Result<()>,
) -> Result<bool> {
    let mut check = Command::new(built_binary("journalnode")?)
        .args(["ok-to-stop", "--wait", "--timeout", timeout, "--config"])
        .arg(cluster.journalnodes[2].conf_dir())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut errors = BufReader::new(check.stderr.take().context("no pipe")?).lines();
    let has_waited = errors.any(|line| line.is_ok_and(|line| line.contains(UNKNOWN)));
    let acted = action();
    let status = check.wait()?;
    ensure!(has_waited, "the command did not wait for a write");
    acted.map(|()| status.success())
}
