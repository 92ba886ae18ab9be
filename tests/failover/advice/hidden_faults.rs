//! Faults that do no harm until the next failover, and that only one host can see.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::cluster::{JournalDisk, NAMENODES, QUORUM};
use system_tests::process::WorkDir;

use super::console::{Console, RESTART, SHARED_EDITS, STOP, with_small_write};
use super::proof::{check_procedure, check_setup};

fn await_advice(console: &Console, text: &str) -> Result<()> {
    console.repeat("client", &format!("zkfc-rs status | grep -F '{text}'"))
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn faults_on_the_standbys_host_are_seen_from_other_hosts() {
    check_procedure("standby_host", |console| {
        for (port, text) in
            [(2181, "nn2 cannot reach ZooKeeper"), (8485, "nn2 cannot reach a majority")]
        {
            console.run("nn02", &format!("iptables -A OUTPUT -p tcp --dport {port} -j DROP"))?;
            await_advice(console, text)?;
            console.await_prediction("", "bad")?;
            console.run("nn02", "iptables -F OUTPUT")?;
            console.repeat("client", "zkfc-rs status")?;
        }
        let hosts_file = console.root.join("nn02/hosts");
        let names = fs::read_to_string(&hosts_file)?;
        console.hosts.lab.host("nn02")?.ask_hosts_file_only()?;
        console.run("nn02", "systemctl reload zkfc-rs")?;
        fs::write(&hosts_file, names.replace("node3", "other"))?;
        await_advice(console, "node3 does not resolve on the host of nn2")?;
        fs::write(&hosts_file, names)?;

        console.run("nn02", "rm -r /var/hadoop/dfs/name/current")?;
        await_advice(console, "namenode && zkfc-rs bootstrap")?;
        console.run(
            "nn02",
            "hdfs --daemon stop namenode && zkfc-rs bootstrap && hdfs --daemon start namenode",
        )
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_journal_of_another_namespace_is_replaced() {
    check_procedure("foreign_journal", |console| {
        console.run("node3", "systemctl stop journalnode")?;
        console.in_edits_dir(
            "node3",
            "sed -i 's/namespaceID=.*/namespaceID=42/' nsd1907/current/VERSION",
        )?;
        console.run("node3", "systemctl start journalnode")?;
        await_advice(console, "node3 belongs to another namespace")?;
        console.run("node1", "! journalnode status && ! journalnode ok-to-stop")?;
        console
            .run("node3", "systemctl stop journalnode && mv /var/hadoop/journal/nsd1907 $COPIES")?;
        console.run("node3", "systemctl start journalnode")
    });
}

/// Runs a command whatever its exit status, and checks its output.
fn ensure_output(console: &Console, host: &str, line: &str, has: &str, lacks: &str) -> Result<()> {
    let output = console.shell(host, &format!("{line} 2>&1 || true"))?;
    println!("{output}");
    ensure!(output.contains(has) && !output.to_lowercase().contains(lacks), "{line}: {output}");
    Ok(())
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_refusal_is_neither_ignored_nor_taken_for_a_stopped_server() {
    const ANONYMOUS: &str = "hadoop.http.authentication.simple.anonymous.allowed";
    check_procedure("refusals", |console| {
        let exhaust = "for _ in $(seq 60); do for n in 1 2 3; do exec {fd}<>/dev/tcp/node$n/2181; \
                       done; done";
        for tool in ["status", "doctor"] {
            let line = format!("{exhaust}; zkfc-rs {tool}");
            ensure_output(console, "node5", &line, "maxClientCnxns", " start ")?;
        }
        let filter = "org.apache.hadoop.security.AuthenticationFilterInitializer";
        console.set("hadoop.http.filter.initializers", filter)?;
        console.set(ANONYMOUS, "false")?;
        console.run_on(&QUORUM, "systemctl reload journalnode")?;
        ensure_output(console, "client", "zkfc-rs status", "refuses anonymous", "no problem")?;
        console.run("nn01", "! zkfc-rs status && ! zkfc-rs doctor && ! zkfc-rs failover nn2")?;
        console.set(ANONYMOUS, "true")?;
        console.run_on(&QUORUM, "systemctl reload journalnode")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn namenodes_that_disagree_are_reported() {
    check_setup("disagreement", |console| {
        console.set("dfs.hosts.exclude", "/dev/null")?;
        console.set("dfs.hosts", "/var/hadoop/include")?;
        console.run_on(&NAMENODES, "echo node1 >/var/hadoop/include")?;
        console.set_up(&QUORUM)?;
        console.run("nn01", "echo node4 >>/var/hadoop/include")?;
        console.dfsadmin("nn01", "-refreshNodes")?;
        console.hosts.start_datanode("node4")?;
        await_advice(console, "nn2 does not use 1 of")?;
        console.run("client", "! zkfc-rs status")?;
        console.run("client", "(zkfc-rs doctor || true) | grep 'doubtful.*not use 1 of'")?;
        console.run("nn02", "echo node4 >>/var/hadoop/include")?;

        let hosts_file = console.root.join("nn02/hosts");
        let names = fs::read_to_string(&hosts_file)?;
        fs::write(&hosts_file, format!("127.0.1.1 nn02\n{}", names.replace("nn02", "other")))?;
        console.run("nn02", STOP)?;
        console.hosts.start_namenode("nn02")?;
        console.repeat("nn02", "zkfc-rs status | grep 'is a loopback address for nn2'")?;
        ensure_output(console, "nn02", "zkfc-rs doctor", "a loopback address;", "by these checks")?;
        // A refused connection does not prove that nn2 is down.
        let status = console.shell("client", "zkfc-rs status 2>&1 || true")?;
        ensure!(
            status.contains("refuses conn") && status.contains("If it is not running"),
            "{status}"
        );
        fs::write(&hosts_file, names)?;
        console.run("nn02", &format!("{RESTART} && systemctl start zkfc-rs"))?;
        // A DataNode that was refused does not try that NameNode again.
        console.hosts.kill_datanodes()?;
        console.run_on(&NAMENODES, "echo node1 >/var/hadoop/include")?;
        NAMENODES.iter().try_for_each(|host| console.dfsadmin(host, "-refreshNodes").map(drop))?;
        console.hosts.start_datanode("node1")
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn wrong_settings_on_the_operators_host_are_not_blamed_on_the_cluster() {
    WorkDir::run("failover.advice.operator_host", |root| {
        let console = &mut Console::create(root)?;
        console.set_up(&QUORUM)?;
        console.await_prediction("'s host", "ok")?;
        let journal =
            |rest| format!("-D \"{SHARED_EDITS}=qjournal://node1:8485;node2:8485;{rest}\"");
        let alias = journal("$(getent hosts node2 | cut -d' ' -f1):8485/nsd1907");
        for (option, has, lacks) in [
            ("-D ha.zookeeper.parent-znode=/typo", "finds no znode", "formatzk"),
            (&journal("node3:8485/typo"), "the active NameNode uses", "abort"),
            (&alias, "several JournalNodes resolve", "3 of 3 in sync"),
        ] {
            ensure_output(
                console,
                "client",
                &format!("zkfc-rs status --json {option}"),
                has,
                lacks,
            )?;
        }
        console.run("nn02", "! zkfc-rs status -D ha.zookeeper.parent-znode=/typo")?;
        for option in [&journal("node3:8485/typo"), &alias] {
            for command in ["status", "doctor", "failover nn2"] {
                console.run("nn02", &format!("! zkfc-rs {command} {option}"))?;
            }
        }
        console.run("node1", &with_small_write("journalnode ok-to-stop"))?;
        let refusal = console.shell("node1", &format!("! journalnode ok-to-stop {alias}"))?;
        ensure!(!refusal.contains("NameNode is idle"), "{refusal}");
        Ok(())
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_file_system_without_free_inodes_is_reported() {
    WorkDir::run("failover.advice.inodes", |root| {
        let console = &mut Console::create(root)?;
        JournalDisk::of(console.hosts.lab.host("node3")?).create()?;
        console.set_up(&QUORUM)?;
        console.repeat("client", "zkfc-rs status")?;
        let fill = "! seq -f filler-%g 200000 | xargs touch 2>/dev/null";
        console.in_edits_dir("node3", fill)?;
        console.repeat("client", "journalnode status | grep inodes")?;
        // The working directory still has the files that the mount hides.
        let line = format!(
            "cd /var/hadoop/dfs/name && mount -t tmpfs -o nr_inodes=200 disk $PWD && \
             cp -a * $PWD && cd $PWD && {fill} && zkfc-rs bootstrap >/dev/null 2>&1 && \
             mv in_use.lock filler && zkfc-rs bootstrap"
        );
        ensure_output(console, "nn02", &line, "is not writable", "read-only")
    });
}
