//! The options with which Hadoop's slow commands are advised. Suspended NameNodes stand for a large
//! namespace.

use std::path::Path;

use anyhow::{Result, ensure};
use hadoop_health::model::NO_CALL_TIMEOUT;
use rustix::process::Signal;
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::hadoop::{Release, Version};
use system_tests::process::WorkDir;

use super::console::Console;

/// The options go between the two parts of each command.
const COMMANDS: [(&str, &str); 4] = [
    ("dfsadmin -fs hdfs://nn02:8020", "-saveNamespace"),
    ("dfsadmin", "-finalizeUpgrade"),
    ("dfs", "-count /"),
    ("dfs", "-deleteSnapshot / old"),
];

/// The timeouts of all releases. With one attempt, a retry cannot hide a timeout.
const CLIENT_SETTINGS: [(&str, &str); 4] = [
    ("ipc.client.ping", "false"),
    ("ipc.ping.interval", "2000"),
    ("ipc.client.rpc-timeout.ms", "2000"),
    ("dfs.client.failover.max.attempts", "1"),
];

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_slow_command_outlasts_the_clients_timeout() {
    WorkDir::run("failover.advice.slow_commands", |root| {
        run_beside_suspended_namenodes(root, Release::of_this_run()?)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_slow_command_of_hadoop_2_7_outlasts_the_clients_timeout() {
    WorkDir::run("failover.advice.slow_commands_2_7", |root| {
        let release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
        run_beside_suspended_namenodes(root, release)
    });
}

fn run_beside_suspended_namenodes(root: &Path, release: Release) -> Result<()> {
    let console = &mut start_without_controllers(root, release)?;
    console.dfsadmin("nn01", "-allowSnapshot /")?;
    console.run("client", "hdfs dfs -createSnapshot / old")?;
    console.dfsadmin("nn02", "-safemode enter")?;
    CLIENT_SETTINGS.iter().try_for_each(|(key, value)| console.set(key, value))?;

    signal_namenodes(console, Signal::STOP)?;
    for (index, (tool, operation)) in COMMANDS.iter().enumerate() {
        let command = format!("hdfs {tool} {NO_CALL_TIMEOUT} {operation}");
        let in_background = format!("({command} && echo SUCCESS || echo FAILURE) >{index} 2>&1 &");
        console.shell("client", &format!("cd $COPIES; {in_background}"))?;
    }
    let connections = "$(ss -Htn state established dport = :8020 | wc -l)";
    console.repeat("client", &format!("test {connections} -ge {}", COMMANDS.len()))?;
    // These commands start later than the others, and wait for a whole timeout each.
    for (tool, operation) in COMMANDS {
        // The NameNode still executes a call that has timed out.
        let operation = operation.replace("old", "missing");
        let output = console.shell("client", &format!("! hdfs {tool} {operation} 2>&1"))?;
        // `hdfs dfs` of Hadoop 3 reports a timeout as an interruption.
        let has_timed_out = ["2000 millis timeout", ": Interrupted"].map(|it| output.contains(it));
        ensure!(has_timed_out.contains(&true), "{operation}: {output}");
    }
    signal_namenodes(console, Signal::CONT)?;

    for index in 0..COMMANDS.len() {
        console.repeat("client", &format!("grep -qE 'SUCCESS|FAILURE' $COPIES/{index}"))?;
        let output = console.shell("client", &format!("cat $COPIES/{index}"))?;
        ensure!(output.contains("SUCCESS") && !output.contains("timeout"), "{output}");
    }
    Ok(())
}

/// A controller would fail over from a suspended NameNode.
fn start_without_controllers(root: &Path, release: Release) -> Result<Console> {
    let mut console = Console::create_release(root, release)?;
    console.run_on(&QUORUM, "systemctl start journalnode")?;
    console.run("nn01", "hdfs namenode -format && hdfs --daemon start namenode")?;
    console.run("nn02", "hdfs namenode -bootstrapStandby && hdfs --daemon start namenode")?;
    console.hosts.await_state("nn2", "standby")?;
    console.run("client", "echo Y | hdfs haadmin -transitionToActive --forcemanual nn1")?;
    Ok(console)
}

fn signal_namenodes(console: &mut Console, signal: Signal) -> Result<()> {
    NAMENODES.iter().try_for_each(|host| console.hosts.signal(host, UserProcess::NameNode, signal))
}
