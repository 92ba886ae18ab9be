//! The procedures that change the JournalNodes or the journal.

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::hadoop::JournalNodeKind;
use system_tests::process::WorkDir;

use super::console::{Console, RESTART, SHARED_EDITS, START, STOP, with_small_write};
use super::proof::{check_procedure, check_setup};

const FIVE: [&str; 5] = ["node1", "node2", "node3", "node4", "node5"];

fn list(console: &mut Console, hosts: &[&str]) -> Result<()> {
    console.set(SHARED_EDITS, &format!("qjournal://{}:8485/nsd1907", hosts.join(":8485;")))
}

/// Follows "Add, remove or rename JournalNodes", except for the reload of the controllers.
fn change_nodes(console: &mut Console, old: &[&str], new: &[&str]) -> Result<()> {
    let (kept, removed): (Vec<_>, Vec<_>) = old.iter().partition(|host| new.contains(host));
    console.repeat("client", "journalnode status")?;
    console.run_on(&removed, "systemctl stop journalnode")?;
    list(console, new)?;
    let [active, standby] = if console.active()? == "nn01" { [1, 2] } else { [2, 1] };
    console.run(&format!("nn0{standby}"), RESTART)?;
    console.fail_over(&format!("nn{active}"), &format!("nn{standby}"))?;
    console.run(&format!("nn0{active}"), RESTART)?;
    console.run_on(&kept, "systemctl reload journalnode")?;
    for host in new.iter().filter(|host| !old.contains(host)) {
        console.run(host, "systemctl start journalnode && journalnode rejoin")?;
        console
            .repeat("client", &format!("journalnode status | grep -E '{host}:8485 +in sync'"))?;
    }
    Ok(())
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn add_two_nodes() {
    check_procedure("add_nodes", |console| {
        change_nodes(console, &QUORUM, &FIVE)?;
        console.run_on(&NAMENODES, "systemctl reload zkfc-rs")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn remove_two_nodes() {
    check_setup("remove_nodes", |console| {
        list(console, &FIVE)?;
        console.set_up(&FIVE)?;
        change_nodes(console, &FIVE, &FIVE[2..])?;
        console.run_on(&NAMENODES, "systemctl reload zkfc-rs")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_majority_is_renamed_and_the_controllers_are_not_reloaded() {
    WorkDir::run("failover.advice.rename_nodes", |root| {
        let mut console = Console::create(root)?;
        console.set_up(&QUORUM)?;
        change_nodes(&mut console, &QUORUM, &FIVE[1..4])?;
        change_nodes(&mut console, &FIVE[1..4], &FIVE[2..])?;
        let problems = console.status()?["problems"].to_string();
        ensure!(problems.contains(SHARED_EDITS), "{problems}");
        console.survive_power_cut()
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn the_removal_of_two_nodes_is_abandoned() {
    WorkDir::run("failover.advice.abandoned_removal", |root| {
        let mut console = Console::create(root)?;
        list(&mut console, &FIVE)?;
        console.set_up(&FIVE)?;
        let log = console.hosts.lab.host("nn01")?.log("zkfc");
        let has_moved = |times: usize| {
            format!("test $(grep -c 'the JournalNodes have changed' {}) = {times}", log.display())
        };
        console.run_on(&FIVE[..2], "systemctl stop journalnode")?;
        list(&mut console, &FIVE[2..])?;
        console.repeat("client", &has_moved(1))?;
        list(&mut console, &FIVE)?;
        console.run_on(&FIVE[..2], "systemctl start journalnode")?;
        console.repeat("client", &has_moved(2))?;
        console.repeat("client", "journalnode status")?;
        console.run_on(&FIVE[3..], "systemctl stop journalnode")?;
        console.survive_power_cut()
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn go_from_one_node_to_three() {
    check_setup("one_to_three", |console| {
        list(console, &["node1"])?;
        console.set_up(&["node1"])?;
        console.stop_everything()?;
        console.run("node1", "cp -a /var/hadoop/journal $COPIES")?;
        console.run_on(&QUORUM[1..], "cp -a $COPIES/journal /var/hadoop")?;
        list(console, &QUORUM)?;
        console.run_on(&QUORUM, "systemctl start journalnode")?;
        console.run_on(&NAMENODES, START)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn restart_all_nodes_and_replace_a_disk() {
    check_procedure("new_disk", |console| {
        console.run_on(&QUORUM, "systemctl stop journalnode && systemctl start journalnode")?;
        console.repeat("client", "journalnode status")?;
        console.run("node3", &with_small_write("journalnode ok-to-stop"))?;
        console.empty_disk("node3")?;
        console.run("node3", "journalnode rejoin")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn copy_the_journal_to_a_new_disk() {
    check_procedure("manual_copy", |console| {
        console.empty_disk("node3")?;
        console.run("node3", "systemctl stop journalnode && hdfs dfsadmin -rollEdits")?;
        console.in_edits_dir(
            "node1",
            "cd nsd1907/current; cp VERSION last-*-epoch edits_0* $COPIES",
        )?;
        console.in_edits_dir(
            "node3",
            "mkdir -p nsd1907/current/paxos; cp $COPIES/* nsd1907/current",
        )?;
        console.run("node3", "systemctl start journalnode")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn recover_a_majority_from_the_surviving_journal() {
    check_procedure("majority_from_journal", |console| {
        QUORUM[1..].iter().try_for_each(|host| console.empty_disk(host))?;
        console.recover_majority()
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn recover_a_majority_from_a_namenode() {
    check_procedure("majority_from_namenode", |console| {
        console.hosts.kill("node1", UserProcess::JournalNode)?;
        console.fail_over("nn1", "nn2")?;
        console.write("nn02")?;
        QUORUM[1..].iter().try_for_each(|host| console.empty_disk(host))?;
        console.recover_majority()
    });
}

/// Only nn2 has the latest writes, and the operator looks at nn1 first.
#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn undo_a_format_from_a_third_host() {
    check_procedure("third_host_format", |console| {
        console.fail_over("nn1", "nn2")?;
        console.write("nn02")?;
        console.run_on(&NAMENODES, "systemctl stop zkfc-rs && hdfs --daemon stop namenode")?;
        console.run("nn03", "hdfs namenode -D dfs.ha.namenode.id=nn1 -format -force")?;
        console.repeat("nn01", "zkfc-rs bootstrap 2>&1 | grep 'with another namespace'")?;
        console.recover_majority()
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn fill_a_gap() {
    check_setup("gap", |console| {
        console.hadoop_journalnode = Some("node3");
        console.hosts.start_journalnode_of(JournalNodeKind::Java, "node3")?;
        console.set_up(&QUORUM)?;
        let (first, last) = console.hosts.journal_dir("node1")?.ranges()?[1];
        console.delete_segment(1)?;
        let gap = format!("Transactions {first} to {last} are missing on every JournalNode");
        console.repeat("client", &format!("zkfc-rs status | grep '{gap}'"))?;
        console.fill_gap(first, last)?;
        console.run_on(&NAMENODES, "hdfs --daemon start namenode")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn cover_a_gap_with_a_checkpoint() {
    check_procedure("gap_without_copy", |console| {
        console.delete_segment(1)?;
        console.run("nn01", "rm $(ls /var/hadoop/dfs/name/current/edits_0* | sed -n 2p)")?;
        for step in ["-safemode enter", "-saveNamespace", "-safemode leave"] {
            console.dfsadmin("nn01", step)?;
        }
        console
            .run("nn02", "hdfs --daemon stop namenode && hdfs namenode -bootstrapStandby -force")?;
        console.run("nn02", "hdfs --daemon start namenode")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn convert_a_single_namenode() {
    check_setup("convert", |console| {
        console.run(
            "nn01",
            "cd $HADOOP_CONF_DIR; rm hdfs-site.xml; sed -i s,//nsd1907,//nn01:8020, core-site.xml",
        )?;
        console.run("nn01", "hdfs namenode -format && hdfs --daemon start namenode")?;
        console.hosts.start_datanode("node1")?;
        console.write("nn01")?;
        console.run("nn01", "hdfs --daemon stop namenode")?;
        console.hosts.kill_datanodes()?;
        console.hosts.reconfigure(&console.site)?;
        console.run_on(&QUORUM, "systemctl start journalnode")?;
        console.run("nn01", "zkfc-rs doctor | grep '3 of 3 responding, 0 with the journal'")?;
        let advice = console.shell("nn01", "zkfc-rs status | grep -o 'hdfs namenode -.*'")?;
        console.run("nn01", advice.lines().next().context("no command")?)?;
        console.run("nn01", &format!("zkfc-rs -formatZK && {START}"))?;
        console.run("nn02", &format!("hdfs namenode -bootstrapStandby && {START}"))?;
        console.hosts.start_datanode("node1")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn restore_the_cluster() {
    check_procedure("restore", |console| {
        console.run("client", "journalnode archive --to $COPIES --once")?;
        console.run_on(&NAMENODES, STOP)?;
        console.run(
            "nn01",
            &format!("journalnode restore --from $COPIES --in-place --yes && {START}"),
        )?;
        console.hosts.await_state("nn1", "active")?;
        console.run("nn02", &format!("journalnode restore --join && {START}"))?;
        console.repeat("client", "journalnode restore --finish --yes")
    });
}
