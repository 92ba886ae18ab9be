//! `zkfc-rs ok-to-stop` after the loss of a DataNode, and after changes to ZooKeeper's voters.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::cluster::{QUORUM, UserProcess};
use system_tests::hadoop::{Release, Version, java};
use system_tests::process::{WorkDir, run_to_end, wait_until};

use super::console::{Console, WAIT_TIMEOUT};

const FILES: usize = 90;

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn no_file_becomes_unreadable_after_a_lost_datanode() {
    WorkDir::run("failover.advice.gates.datanode", |root| {
        lose_a_datanode(&mut Console::create(root)?, "each of them has a spare replica")
    });
}

#[test]
fn no_file_becomes_unreadable_after_a_lost_datanode_with_hadoop_2_7() {
    WorkDir::run("failover.advice.gates.datanode.2.7", |root| {
        let release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
        lose_a_datanode(&mut Console::create_release(root, release)?, "does not report how many")
    });
}

fn lose_a_datanode(console: &mut Console, warning: &str) -> Result<()> {
    console.set("dfs.ha.zkfc.rs.self-fencing", "false")?;
    console.set("dfs.namenode.heartbeat.recheck-interval", "15000")?;
    console.datanode = "node4";
    console.set_up(&QUORUM)?;
    console.hosts.start_datanode("node5")?;
    console.hosts.start_datanode("nn03")?;
    write_files(console)?;
    let healthy = console.shell("node4", "zkfc-rs ok-to-stop --wait")?;
    ensure!(healthy.contains("one host at a time"), "{healthy}");
    let by_address = format!("zkfc-rs ok-to-stop {}", console.hosts.lab.host("node4")?.address());
    console.run("client", &by_address)?;

    console.hosts.lab.power_off("node5")?;
    let mut refusals = String::new();
    let approval = wait_until("an approval", WAIT_TIMEOUT, || {
        let printed = console.shell("client", "zkfc-rs ok-to-stop node4 || echo status $?")?;
        print!("{printed}");
        refusals += &printed;
        Ok((!printed.contains("status ")).then_some(printed))
    })?;
    for text in ["no heartbeat from node5", "has declared node5"] {
        ensure!(refusals.contains(text), "no {text:?} in {refusals}");
    }
    ensure!(approval.contains("as dead") && approval.contains(warning), "{approval}");
    ensure!(role(console, "node3", "datanode").is_err(), "node3 has no DataNode");
    ensure!(role(console, "node3", "zookeeper")?["ok_to_stop"] == true);

    let report = console.shell("client", "hdfs fsck /data -files -blocks -locations")?;
    let survivor = format!("{}:", console.hosts.lab.host("nn03")?.address());
    let copies = report.lines().filter(|line| line.contains(&survivor)).count();
    ensure!(copies == FILES, "only {copies} files would stay readable: {report}");

    // HDFS may serve again a moment after a check that finds no active NameNode.
    let active = console.hosts.active().context("no NameNode is active")?;
    for host in ["nn01", "nn02"] {
        console.hosts.kill(host, UserProcess::Controller)?;
    }
    console.hosts.kill(active, UserProcess::NameNode)?;
    let printed = console.shell("client", "zkfc-rs ok-to-stop node4 || echo status $?")?;
    ensure!(printed.contains("as a standby") && printed.contains("status 1"), "{printed}");
    Ok(())
}

/// Writes files with two replicas, and one file whose replicas can never all be placed.
fn write_files(console: &mut Console) -> Result<()> {
    let local = console.root.join("data");
    fs::create_dir(&local)?;
    (0..FILES).try_for_each(|index| fs::write(local.join(index.to_string()), "content"))?;
    let local = local.display();
    console.run("client", &format!("hdfs dfs -D dfs.replication=2 -put {local} /data"))?;
    console.run("client", &format!("hdfs dfs -D dfs.replication=10 -put {local}/0 /wide"))
}

#[test]
fn only_the_voters_of_a_simple_majority_count() {
    WorkDir::run("failover.advice.gates.zookeeper", |root| {
        let console = &mut Console::create(root)?;
        ensure!(role(console, "node1", "zookeeper")?["ok_to_stop"] == true);

        restart_ensemble(console, "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=0\n")?;
        let verdict = role(console, "node1", "zookeeper")?;
        ensure!(verdict["ok_to_stop"] == false && verdict["unknown"] == true, "{verdict}");
        ensure!(verdict["problems"].to_string().contains("simple majority"), "{verdict}");

        restart_ensemble(console, "reconfigEnabled=true\nskipACL=yes\n")?;
        console.run("nn01", "zkfc-rs -formatZK && systemctl start zkfc-rs")?;
        await_spare_servers(console, 1)?;
        let removed = remove_a_follower(console, root)?;
        await_spare_servers(console, 0)?;
        let voter = if removed == "node1" { "node2" } else { "node1" };
        let verdict = role(console, voter, "zookeeper")?;
        ensure!(verdict["ok_to_stop"] == false, "{verdict}");
        ensure!(verdict["problems"].to_string().contains("gives it no vote"), "{verdict}");
        ensure!(role(console, removed, "zookeeper")?["ok_to_stop"] == true);
        let printed = console.shell("client", "zkfc-rs status || true; zkfc-rs doctor || true")?;
        for text in [
            &format!("{removed}:2181 follower without a vote"),
            "; 2 of 2 voters serving, 2 needed",
            "2 of 2 voters serving, 2 needed (observers are not counted)",
            "gives the server no vote",
        ] {
            ensure!(printed.contains(text), "no {text:?} in {printed}");
        }
        Ok(())
    });
}

/// Waits until the metric of nn1's controller has this number of spare ZooKeeper servers.
fn await_spare_servers(console: &Console, count: u32) -> Result<()> {
    let line = format!("^zkfc_spare_servers.*\"zookeeper\". {count}$");
    console.repeat("nn01", &format!("curl -s localhost:8029/metrics | grep '{line}'"))
}

/// Restarts all servers with more settings, which replace those of an earlier call.
fn restart_ensemble(console: &mut Console, settings: &str) -> Result<()> {
    const MARK: &str = "# More settings\n";
    let hosts = ["node1", "node2", "node3", "nn01"];
    for host in hosts {
        console.hosts.kill(host, UserProcess::ZooKeeper)?;
        let path = console.hosts.lab.host(host)?.var_hadoop().join("zoo.cfg");
        let text = fs::read_to_string(&path)?;
        let (original, _) = text.split_once(MARK).unwrap_or((&text, ""));
        fs::write(path, format!("{original}{MARK}{settings}"))?;
    }
    hosts.into_iter().try_for_each(|host| console.hosts.start(host, UserProcess::ZooKeeper))?;
    await_ensemble(console)
}

fn await_ensemble(console: &Console) -> Result<()> {
    wait_until("all servers to serve", WAIT_TIMEOUT, || console.hosts.zookeeper_roles().map(Some))
        .map(drop)
}

/// Returns the follower's host. Removing the leader would disconnect the client.
fn remove_a_follower(console: &Console, root: &Path) -> Result<&'static str> {
    let roles = console.hosts.zookeeper_roles()?;
    let (host, _) =
        roles.into_iter().find(|(_, role)| role == "follower").context("no follower")?;
    let launcher = console.hosts.lab.host("client")?.launcher();
    let mut command = java(&launcher, console.hosts.conf(), "org.apache.zookeeper.ZooKeeperMain")?;
    command.args(["-server", "node1:2181", "reconfig", "-remove", host.trim_start_matches("node")]);
    run_to_end("reconfig", command, &root.join("reconfig.log"), WAIT_TIMEOUT)?;
    await_ensemble(console).map(|()| host)
}

/// Returns the result for one role of a host.
fn role(console: &Console, host: &str, role: &str) -> Result<Value> {
    let printed = console.shell("client", &format!("zkfc-rs ok-to-stop {host} --json || true"))?;
    println!("{printed}");
    let verdict: Value = serde_json::from_str(&printed)?;
    let mut roles = verdict["roles"].as_array().into_iter().flatten();
    roles.find(|it| it["role"] == role).cloned().with_context(|| format!("no {role} in {printed}"))
}
