//! Faults that do no harm until the next failover, and that only one host can see.

use std::fs;

use anyhow::Result;

use super::console::Console;
use super::proof::check_procedure;

fn await_advice(console: &Console, text: &str) -> Result<()> {
    console.repeat("client", &format!("zkfc-rs status | grep -F '{text}'"))
}

#[test]
#[ignore = "slow: `scripts/test release`"]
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
#[ignore = "slow: `scripts/test release`"]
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
