//! `zkfc-rs ok-to-stop` and `status` beside live DataNodes whose replicas cannot be read: after the
//! loss of a disk, in maintenance, and after a refused block report.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use system_tests::cluster::{NAMENODES, QUORUM};
use system_tests::hadoop::Version;
use system_tests::process::{WorkDir, wait_until};

use super::console::{Console, RESTART, WAIT_TIMEOUT};
use super::namenode_states::{await_output, await_status, follow};

const FILES: usize = 60;
const CHECK_NODE4: &str = "zkfc-rs ok-to-stop node4 2>&1 || echo status $?";

/// Starts DataNodes on node4, node5 and nn03, and writes files of one line with two replicas.
fn set_up(console: &mut Console) -> Result<()> {
    console.set("dfs.ha.zkfc.rs.self-fencing", "false")?;
    console.datanode = "node4";
    console.set_up(&QUORUM)?;
    console.hosts.start_datanode("node5")?;
    console.hosts.start_datanode("nn03")?;
    let local = console.root.join("data");
    fs::create_dir(&local)?;
    (0..FILES).try_for_each(|index| fs::write(local.join(index.to_string()), "content\n"))?;
    console.run("client", &format!("hdfs dfs -D dfs.replication=2 -put {} /data", local.display()))
}

/// Stops the DataNode on node4, and reads every file.
fn read_without_node4(console: &mut Console) -> Result<()> {
    console.hosts.kill_datanode("node4")?;
    let read = "hdfs dfs -D dfs.client.retry.window.base=1 -cat '/data/*' || true";
    let lost = FILES - console.shell("client", read)?.matches("content\n").count();
    ensure!(lost == 0, "{lost} of {FILES} files are unreadable after an approved stop");
    Ok(())
}

/// Repeats the check until it approves the stop of node4, and returns all that it has printed.
fn await_approval(console: &Console) -> Result<String> {
    let mut all = String::new();
    wait_until("an approval", WAIT_TIMEOUT, || {
        let printed = console.shell("client", CHECK_NODE4)?;
        print!("{printed}");
        all += &printed;
        Ok((!printed.contains("status ")).then_some(()))
    })?;
    Ok(all)
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn no_file_becomes_unreadable_after_a_datanode_returns_without_a_disk() {
    WorkDir::run("failover.advice.datanodes.disk", |root| {
        let console = &mut Console::create(root)?;
        console.set("dfs.datanode.data.dir", "/var/hadoop/disk1,/var/hadoop/disk2")?;
        console.set("dfs.datanode.failed.volumes.tolerated", "1")?;
        console.set("dfs.namenode.heartbeat.recheck-interval", "60000")?;
        console.set("dfs.namenode.stale.datanode.interval", "15000")?;
        set_up(console)?;

        // An empty mount point becomes a new volume, and no failure is reported. If it were the last
        // directory, Hadoop 2.7 would give the DataNode a new identity, and copy the blocks at once.
        restart_node5(console, "mv disk1 unmounted; mkdir disk1")?;
        let printed = await_approval(console)?;
        read_without_node4(console)?;
        ensure!(printed.contains("still counts the replicas on a disk that node5"), "{printed}");

        console.hosts.start_datanode("node4")?;
        await_stale_datanodes(console, 0)?;
        restart_node5(console, "mv disk2 failed; touch disk2")?;
        let printed = await_approval(console)?;
        read_without_node4(console)?;
        ensure!(printed.contains("a disk of node5"), "{printed}");

        let other_user = "HADOOP_USER_NAME=alice zkfc-rs ok-to-stop node5 2>&1 || echo status $?";
        await_output(console, "client", other_user, &["UNKNOWN", "superuser", "status 1"])?;
        Ok(())
    });
}

/// Restarts the DataNode just after the NameNode's periodic check, so that the next check is as far
/// away as possible.
fn restart_node5(console: &mut Console, change: &str) -> Result<()> {
    console.hosts.kill_datanode("node5")?;
    console.shell("node5", &format!("cd /var/hadoop; {change}"))?;
    await_stale_datanodes(console, 1)?;
    console.hosts.start_datanode("node5")
}

/// Only the NameNode's periodic check updates this number.
fn await_stale_datanodes(console: &Console, count: usize) -> Result<()> {
    let bean = "Hadoop:service=NameNode,name=FSNamesystemState::NumStaleDataNodes";
    let read = format!("curl -s 'nn01:50070/jmx?get={bean}'");
    console.repeat("client", &format!("{read} | grep -q 'NumStaleDataNodes\" : {count}'"))
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn hadoop_3_keeps_every_file_readable_beside_a_datanode_in_maintenance() {
    WorkDir::run("failover.advice.datanodes.maintenance", |root| {
        let console = &mut Console::create(root)?;
        let manager = "org.apache.hadoop.hdfs.server.blockmanagement.CombinedHostFileManager";
        let hosts_file = root.join("hosts.json");
        fs::write(&hosts_file, "[]")?;
        console.set("dfs.namenode.hosts.provider.classname", manager)?;
        console.set("dfs.hosts", &hosts_file.to_string_lossy())?;
        console.set("dfs.namenode.decommission.interval", "3")?;
        // The user's site files name an exclude file that does not exist here.
        console.set("dfs.hosts.exclude", "")?;
        set_up(console)?;
        check_maintenance(console, &hosts_file)
    });
}

fn check_maintenance(console: &mut Console, hosts_file: &Path) -> Result<()> {
    let set_maintenance = |console: &Console, hosts: &[&str]| {
        let entry = |host| json!({"hostName": host, "adminState": "IN_MAINTENANCE"});
        fs::write(hosts_file, hosts.iter().map(entry).collect::<Value>().to_string())?;
        console.dfsadmin("nn01", "-refreshNodes").map(drop)
    };

    set_maintenance(console, &["node5"])?;
    console.repeat("client", "hdfs dfsadmin -report | grep 'Status : In maintenance'")?;
    let printed = console.shell("client", CHECK_NODE4)?;
    println!("{printed}");
    for text in ["in maintenance or entering it: node5", "status 1"] {
        ensure!(printed.contains(text), "no {text:?} in {printed}");
    }
    console.run("client", "zkfc-rs ok-to-stop node5 --wait")?;
    console.hosts.kill_datanode("node5")?;

    set_maintenance(console, &["node4", "node5"])?;
    await_approval(console)?;
    read_without_node4(console)
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_refused_block_report_is_not_taken_for_lost_data() {
    const LIMIT: &str = "ipc.maximum.data.length";
    WorkDir::run("failover.advice.datanodes.report", |root| {
        let console = &mut Console::create(root)?;
        console.set("dfs.ha.zkfc.rs.self-fencing", "false")?;
        console.set("dfs.blocksize", "128k")?;
        console.set("dfs.namenode.fs-limits.min-block-size", "1024")?;
        console.set("dfs.namenode.heartbeat.recheck-interval", "1000")?;
        console.set("dfs.namenode.safemode.extension", "0")?;
        console.set_up(&QUORUM)?;
        console.run("client", "head -c 204800 /dev/zero | hdfs dfs -put - /two-blocks")?;
        console.hosts.start_datanode("node4")?;

        // Hadoop 3 does not start with a limit of 512 KiB or less.
        console.hosts.kill_datanode("node1")?;
        enlarge_block_report(console)?;
        console.set(LIMIT, "530000")?;
        restart_namenodes(console)?;
        console.hosts.start_datanode("node1")?;
        let log = console.hosts.lab.host("nn01")?.log("namenode");
        console.repeat("nn01", &format!("grep -q 'maximum configured RPC' {}", log.display()))?;
        let printed = await_status(console, &["nn1 lacks 5 of", "nn2 lacks 5 of"])?;
        ensure!(!printed.contains("-safemode leave"), "an exit is offered: {printed}");
        let port = if console.site.release()?.hadoop < Version(3, 0, 0) { 50010 } else { 9866 };
        let named = format!("hold data: node1:{port}.");
        ensure!(printed.matches(&named).count() == 2, "{printed}");

        console.hosts.kill_datanode("node1")?;
        let exits = ["nn01", "nn02"].map(|host| format!("{host}:8020 -safemode leave"));
        await_status(console, &[&exits[0], &exits[1]])?;
        follow(console, "Only if your cluster has no more than 1 DataNode")?;
        console.hosts.start_datanode("node1")?;
        let printed = await_status(console, &["5 of 5 blocks are missing", &named])?;
        ensure!(!printed.contains("No DataNode has an intact replica"), "{printed}");
        await_output(console, "client", CHECK_NODE4, &["block report from node1", "status 1"])?;

        console.set(LIMIT, "134217728")?;
        restart_namenodes(console)?;
        console.repeat("client", "test $(hdfs dfs -cat /two-blocks | wc -c) = 204800")
    });
}

/// Adds empty replicas of no file to the stopped DataNode on node1, until its report exceeds 600 KB.
fn enlarge_block_report(console: &Console) -> Result<()> {
    let pool = console.shell("node1", "cd /var/hadoop; echo dfs/data/current/BP-*")?;
    let finalized = console.hosts.lab.host("node1")?.var_hadoop().join(pool.trim());
    let finalized = finalized.join("current/finalized");
    for (outer, inner) in (0..32_u64).flat_map(|outer| (0..32_u64).map(move |inner| (outer, inner)))
    {
        let directory = finalized.join(format!("subdir{outer}/subdir{inner}"));
        fs::create_dir_all(&directory)?;
        for index in 0..48 {
            let id = (1 << 60) | (outer << 16) | (inner << 8) | index;
            fs::write(directory.join(format!("blk_{id}")), "")?;
            fs::write(directory.join(format!("blk_{id}_1001.meta")), "")?;
        }
    }
    Ok(())
}

fn restart_namenodes(console: &mut Console) -> Result<()> {
    let active = console.active()?;
    let standbys = NAMENODES.into_iter().filter(|host| *host != active);
    standbys.chain([active.as_str()]).try_for_each(|host| console.run(host, RESTART))
}
