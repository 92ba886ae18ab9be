//! Follows "Reboot all hosts" while clients write.

use anyhow::{Context, Result, ensure};
use system_tests::chaos::{Answer, Clients};
use system_tests::cluster::{QUORUM, UserProcess};
use system_tests::process::WorkDir;

use super::console::Console;

/// The daemons of a host, in the order in which systemd stops them.
const DAEMONS: [UserProcess; 4] = [
    UserProcess::Controller,
    UserProcess::NameNode,
    UserProcess::JournalNode,
    UserProcess::ZooKeeper,
];

#[test]
fn all_hosts_are_rebooted_without_a_failed_write() {
    WorkDir::run("failover.advice.patch_night", |root| {
        let console = &mut Console::create(root)?;
        console.set("dfs.ha.zkfc.rs.self-fencing", "false")?;
        console.datanode = "node4";
        console.set_up(&QUORUM)?;
        refuse_the_second_zookeeper_server(console)?;
        let clients = Clients::start(console.hosts.client(), root)?;
        for host in ["node1", "node2", "node3", "nn02", "nn01"] {
            clients.await_more(20)?;
            prepare(console, host)?;
            reboot(console, host)?;
        }
        clients.await_more(20)?;
        clients.stop()?;
        let mut failed = clients.history()?;
        failed.retain(|operation| operation.answer == Answer::Unknown);
        ensure!(failed.is_empty(), "{failed:?}");
        ensure!(clients.vanished(1..=1)?.is_empty(), "acknowledged writes are missing");
        ensure!(console.active()? == "nn02", "the active NameNode was not moved");
        console.repeat("client", "zkfc-rs status")
    });
}

fn refuse_the_second_zookeeper_server(console: &mut Console) -> Result<()> {
    console.run("node2", "systemctl stop zookeeper")?;
    let refusal = console.shell("node1", "zkfc-rs ok-to-stop || echo status $?")?;
    println!("{refusal}");
    for text in ["UNKNOWN: Journal", "BLOCKED: ZooKeeper", "the NameNode is idle", "status 1"] {
        ensure!(refusal.contains(text), "no {text:?} in {refusal}");
    }
    let unknown = console.shell("client", "zkfc-rs ok-to-stop nod1 || echo status $?")?;
    ensure!(unknown.contains("status 2"), "{unknown}");
    console.run("node2", "systemctl start zookeeper")
}

fn prepare(console: &mut Console, host: &str) -> Result<()> {
    let check = format!("zkfc-rs ok-to-stop {host} --wait");
    let printed = console.shell("client", &format!("{check} || true"))?;
    println!("{printed}");
    if !printed.contains("can be stopped") {
        let (_, rest) = printed.split_once("First run: ").context("no failover is named")?;
        console.run_as_printed("client", rest.lines().next().unwrap_or_default())?;
        console.run_as_printed("client", &check)?;
    }
    Ok(())
}

/// Returns before the daemons are ready, so that the next check has to wait for them.
fn reboot(console: &mut Console, host: &str) -> Result<()> {
    let mut stopped = Vec::new();
    for daemon in DAEMONS {
        if console.hosts.is_running(host, daemon)? {
            console.hosts.end(host, daemon)?;
            stopped.push(daemon);
        }
    }
    stopped.into_iter().try_for_each(|daemon| console.hosts.start(host, daemon))
}
