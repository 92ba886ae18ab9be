use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Cluster, ClusterBuilder, Load, Loopback};
use system_tests::hadoop::{JournalNode, add_tickets, http_body};
use system_tests::process::{Launcher, built_binary, wait_until};

pub(super) const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) const REQUEST_ROLL: &str = "dfs.journalnode.restart.request-roll";

/// A JournalNode logs this when it waits for its peers before it exits.
pub(super) const DELAYED: &str = "delaying the shutdown";

/// Returns a cluster with Hadoop's own timing. The standby requests no rolls, so that every roll is
/// one that a JournalNode has requested.
pub(super) fn builder(root: &Path) -> ClusterBuilder<Loopback> {
    Cluster::builder(root)
        .set("dfs.ha.log-roll.period", -1)
        .set("dfs.ha.allow.stale.reads", false)
        .set("dfs.ha.tail-edits.period", 60)
        .set("ipc.client.connect.retry.interval", 1000)
}

/// Starts a client that writes about 20 times a second.
pub(super) fn start_load(cluster: &Cluster, name: &str) -> Result<Load> {
    let load = cluster.start_load(name)?;
    load.await_more(10)?;
    Ok(load)
}

/// Stops the load, checks that every write has succeeded, and prints the longest wait for one.
pub(super) fn conclude(cluster: &Cluster, load: &Load, what: &str) -> Result<()> {
    load.await_more(10)?;
    load.stop_without_failures()?;
    load.ensure_all_there(&cluster.active()?.uri())?;
    let times = load.acked_at_ms()?;
    let longest = times.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).max();
    println!("{what}: {} writes, at most {} ms apart", times.len(), longest.unwrap_or(0));
    Ok(())
}

/// Waits until a `journalnode` is in sync, and returns how long that took.
pub(super) fn await_in_sync(node: &JournalNode, limit: Duration) -> Result<Duration> {
    let begun = Instant::now();
    wait_until(&format!("{} to be in sync", node.name()), limit, || {
        let ready = String::from_utf8(http_body(node.http_address(), "/ready")?)?;
        Ok(ready.contains(r#""in_step":["ns1"]"#).then(|| begun.elapsed()))
    })
}

/// Returns the number of rolls that the first NameNode was asked for.
pub(super) fn rolls(cluster: &Cluster) -> Result<usize> {
    Ok(fs::read_to_string(cluster.namenodes[0].log())?.matches("Roll Edit Log from").count())
}

/// Returns how often a running node has logged a text, in all its runs.
pub(super) fn times_logged(node: &mut JournalNode, text: &str) -> Result<usize> {
    Ok(fs::read_to_string(node.daemon()?.log())?.matches(text).count())
}

pub(super) fn await_logged(node: &mut JournalNode, text: &str) -> Result<()> {
    let what = format!("{} to log {text:?}", node.name());
    wait_until(&what, WAIT_TIMEOUT, || Ok((times_logged(node, text)? > 0).then_some(())))
}

/// Runs a tool with the site files and the launcher of a JournalNode, and returns its exit status
/// and its output.
pub(super) fn tool_through(
    launcher: &Launcher,
    node: &JournalNode,
    arguments: &[&str],
) -> Result<(i32, String)> {
    let mut command = launcher.command(built_binary("journalnode")?);
    add_tickets(&mut command, &node.conf_dir());
    let output = command.args(arguments).arg("--config").arg(node.conf_dir()).output()?;
    let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
    Ok((output.status.code().context("the tool was killed")?, printed))
}

/// Runs a tool, and checks its exit status and that it prints a text.
pub(super) fn ensure_tool(
    node: &JournalNode,
    arguments: &[&str],
    status: i32,
    text: &str,
) -> Result<()> {
    let (actual, printed) = tool_through(&Launcher::here(), node, arguments)?;
    ensure!(
        actual == status && printed.contains(text),
        "{arguments:?} exited with {actual}: {printed}"
    );
    Ok(())
}

/// Runs `ok-to-stop --wait` beside the small write of the manual, and expects an approval.
pub(super) fn ensure_ok_to_stop(cluster: &Cluster, node: usize, text: &str) -> Result<()> {
    let node = &cluster.journalnodes[node];
    let mut command = Launcher::here().command(built_binary("journalnode")?);
    add_tickets(&mut command, &node.conf_dir());
    command.args(["ok-to-stop", "--wait", "--timeout", "60", "--config"]).arg(node.conf_dir());
    let mut check = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let mut errors = BufReader::new(check.stderr.take().context("no pipe")?).lines();
    if errors.any(|line| line.is_ok_and(|line| line.contains("the NameNode is idle"))) {
        let path = format!("{}/.ok-to-stop", cluster.uri());
        cluster.client()?.dfs(&["-mkdir", "-p", &path])?;
        // Each command of the manual starts a JVM, so its two edits are not simultaneous.
        sleep(Duration::from_secs(1));
        cluster.client()?.dfs(&["-rmdir", &path])?;
    }
    let output = check.wait_with_output()?;
    let printed = String::from_utf8(output.stdout)?;
    ensure!(output.status.success() && printed.contains(text), "{}: {printed}", output.status);
    Ok(())
}

/// Fails with the errors of all failed checks, so that the first failure does not hide the others.
pub(super) fn ensure_all(checks: impl IntoIterator<Item = Result<()>>) -> Result<()> {
    let errors = checks.into_iter().filter_map(Result::err);
    let errors: Vec<_> = errors.map(|error| format!("{error:#}")).collect();
    ensure!(errors.is_empty(), "{}", errors.join("\n"));
    Ok(())
}
