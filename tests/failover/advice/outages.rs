//! Samples of the outages that the unit tests of `doctor` enumerate, on real daemons.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::hadoop::{FailoverControllerKind, java};
use system_tests::process::{WorkDir, run_to_end, wait_until};

use super::console::{Console, START, WAIT_TIMEOUT};

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn the_advice_ends_outages_after_power_losses() {
    WorkDir::run("failover.advice.outages", |root| {
        let console = &mut Console::create(root)?;
        console.set_up(&QUORUM)?;
        only_a_namenode_host_needs_the_fencing_key(console)?;
        only_the_last_active_returns(console).context("only the last active NameNode returns")?;
        the_last_active_returns_without_sshd(console).context("sshd does not return")?;
        hadoops_zkfc_cannot_fence(console).context("Hadoop's ZKFC cannot fence")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn the_steps_in_the_history_add_up_to_the_time_of_fencing() {
    WorkDir::run("failover.advice.history", |root| {
        let mut console = Console::create(root)?;
        console.set("dfs.ha.fencing.methods", "shell(sleep 1; false)")?;
        console.set_up(&QUORUM)?;
        console.await_prediction("'s host", "ok")?;
        console.hosts.lab.power_off("nn01")?;
        console.repeat("client", "zkfc-rs history | grep 'the lease has expired'")?;
        let history = tool(&console, "client", "history")?;
        let record = &history["nameservices"][0]["failovers"][0];
        println!("{record}");
        let steps = record["fencing"].as_str().context("no steps")?.split(" ms): ");
        let steps_ms: u64 =
            steps.filter_map(|step| step.rsplit_once('(')?.1.parse::<u64>().ok()).sum();
        let fence_ms = record["phases"]["fence_ms"].as_u64().context("no fencing")?;
        // The checks of the JournalNodes and the claim of the lease lie between the steps.
        ensure!(steps_ms <= fence_ms && fence_ms < steps_ms + 2500, "{record}");
        Ok(())
    });
}

fn only_a_namenode_host_needs_the_fencing_key(console: &Console) -> Result<()> {
    console.await_prediction("", "ok")?;
    let doctor = "zkfc-rs doctor -D dfs.ha.fencing.ssh.private-key-files=/nonexistent";
    let printed = console.shell("client", doctor)?;
    ensure!(printed.contains("need not be able to fence"), "{printed}");
    console.shell("nn01", &format!("{doctor} | grep /nonexistent")).map(drop)
}

fn only_the_last_active_returns(console: &mut Console) -> Result<()> {
    NAMENODES.iter().try_for_each(|host| console.hosts.lab.power_off(host))?;
    console.hosts.power_on("nn01")?;
    console.run("nn01", "hdfs --daemon start namenode")?;
    let steps = await_advice(console, "nn01", "nn1 is running, but its controller")?;
    ensure!(!steps.to_string().contains("fence"), "{steps}");
    run_step(console, &steps[0])?;
    console.hosts.await_state("nn1", "active")
}

fn the_last_active_returns_without_sshd(console: &mut Console) -> Result<()> {
    console.hosts.lab.power_off("nn01")?;
    console.hosts.lab.heal("nn01")?;
    console.hosts.power_on("nn02")?;
    console.run("nn02", START)?;
    let steps = await_advice(console, "nn02", "cannot be fenced")?;
    ensure!(!steps.to_string().contains("Power off"), "{steps}");
    run_step(console, &steps[0])?;
    console.hosts.await_state("nn2", "active")
}

/// Follows "Confirm fencing manually".
fn hadoops_zkfc_cannot_fence(console: &mut Console) -> Result<()> {
    let hosts = &mut console.hosts;
    hosts.lab.power_off("nn02")?;
    hosts.kill("nn01", UserProcess::Controller)?;
    hosts.start_controller("nn01", FailoverControllerKind::Java)?;
    console.repeat("client", "zkfc-rs status | grep 'delete the breadcrumb'")?;
    await_advice(console, "client", "delete the breadcrumb")?;
    let hosts = &console.hosts;
    hosts.await_state("nn1", "standby")?;
    let client = hosts.lab.host("client")?;
    let mut command = java(&client.launcher(), hosts.conf(), "org.apache.zookeeper.ZooKeeperMain")?;
    command.args(["-server", "node1:2181", "delete", "/hadoop-ha/nsd1907/ActiveBreadCrumb"]);
    run_to_end("zkCli", command, &client.log("zkcli"), WAIT_TIMEOUT)?;
    console.repeat("client", "zkfc-rs status | grep 'nn1 is active'")
}

/// Waits until `status` prints `words`, and `doctor` gives the same steps. Returns the steps.
fn await_advice(console: &Console, host: &str, words: &str) -> Result<Value> {
    wait_until(words, WAIT_TIMEOUT, || {
        let mut verdict = tool(console, host, "status")?["nameservices"][0]["verdict"].take();
        ensure!(verdict.to_string().contains(words), "{verdict}");
        let report = tool(console, host, "doctor")?;
        let mut rows = report["findings"].as_array().into_iter().flatten();
        let row = rows.find(|row| row["what"] == "lock").context("no row for the lock")?;
        let remedy = row["remedy"].as_str().unwrap_or_default();
        for step in verdict["steps"].as_array().into_iter().flatten() {
            ensure!(remedy.contains(step["text"].as_str().context("no text")?), "{step}: {row}");
        }
        println!("{row}");
        Ok(Some(verdict["steps"].take()))
    })
}

fn run_step(console: &mut Console, step: &Value) -> Result<()> {
    let host = step["host"].as_str().context("no host")?;
    console.run_as_printed(host, step["command"].as_str().context("no command")?)
}

fn tool(console: &Console, host: &str, name: &str) -> Result<Value> {
    Ok(serde_json::from_str(&console.hosts.tool_output(host, "zkfc-rs", &[name, "--json"])?)?)
}
