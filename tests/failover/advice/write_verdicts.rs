//! What the tools and the overview page say about writing, on real daemons. The unit tests of the
//! rules enumerate such states.

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::process::{WorkDir, wait_until};

use super::console::{Console, WAIT_TIMEOUT};

const PAGE: &str = "curl -s http://node3:8480/overview.json";

#[test]
fn the_verdict_on_writing_is_true_or_unknown() {
    WorkDir::run("failover.advice.writes", |root| {
        let console = &mut Console::create(root)?;
        console.set("dfs.ha.zkfc.rs.self-fencing", "false")?;
        console.datanode = "node4";
        console.set_up(&QUORUM)?;
        console.repeat("client", "zkfc-rs status | grep 'controllers nn1 zkfc-rs 0'")?;
        hide_two_nodes(console).context("two nodes are hidden")?;
        stop_two_journalnodes(console).context("two JournalNodes are stopped")?;
        stop_the_datanode(console).context("the DataNode is stopped")?;
        power_off_two_hosts(console).context("two hosts are off")
    });
}

/// Runs a command that must exit with 1, and must print these texts in this order.
fn expect(console: &Console, command: &str, texts: &[&str]) -> Result<String> {
    let printed = console.shell("client", &format!("{command} 2>&1 || echo status $?"))?;
    println!("$ {command}\n{printed}");
    let mut rest = printed.as_str();
    for text in texts.iter().chain(&["status 1"]) {
        rest = rest.split_once(text).with_context(|| format!("no {text:?} in {printed}"))?.1;
    }
    Ok(printed)
}

fn hide_two_nodes(console: &mut Console) -> Result<()> {
    QUORUM[..2].iter().try_for_each(|node| console.hosts.lab.lose("client", node))?;
    let texts = ["node1 and node2 have not responded", "quorum unknown from this host"];
    expect(console, "journalnode status", &texts)?;
    expect(console, "zkfc-rs status", &["TROUBLE", "unknown from this host"])?;
    console.write("nn01")?;
    console.hosts.lab.deliver("client")
}

fn stop_two_journalnodes(console: &mut Console) -> Result<()> {
    QUORUM[..2].iter().try_for_each(|node| console.hosts.kill(node, UserProcess::JournalNode))?;
    console.repeat("client", &format!("{PAGE} | grep -q '\"writes\":\"impossible\"'"))?;
    expect(console, "journalnode status", &["NO QUORUM", "HDFS cannot write"])?;
    let starts =
        ["node1", "node2"].map(|it| format!("{it}, with systemd:  systemctl start journalnode"));
    expect(console, "zkfc-rs status", &["HDFS cannot write", &starts[0], &starts[1]])?;
    console.run_on(&QUORUM[..2], "systemctl start journalnode")?;
    // The active NameNode aborts at its next write if it has excluded both nodes.
    wait_until("a healthy cluster", WAIT_TIMEOUT, || {
        console.run_on(&NAMENODES, "hdfs --daemon start namenode")?;
        console.shell("client", "zkfc-rs status || { sleep 2; false; }").map(Some)
    })
    .map(drop)
}

fn stop_the_datanode(console: &mut Console) -> Result<()> {
    console.hosts.kill_datanodes()?;
    console.repeat("client", "zkfc-rs status | grep 'No DataNode has sent a heartbeat'")
}

fn power_off_two_hosts(console: &mut Console) -> Result<()> {
    let active = console.active()?;
    let standby = if active == "nn01" { "nn02" } else { "nn01" };
    ["node1", &active].iter().try_for_each(|host| console.hosts.lab.power_off(host))?;
    console.repeat("client", "zkfc-rs status | grep confirm-fenced")?;
    let steps = ["1. Power off", "2. Only after", "confirm-fenced", "3. node1 and nn0"];
    let progress = ["and node1 have not responded", "is standby"];
    let status = expect(console, "zkfc-rs status", &[&progress[..], &steps].concat())?;
    ensure!(!status.contains("on node1") && !status.contains("  4. "), "{status}");
    let doctor = [&["Other advice", "-formatZK", "What to do now"], &steps[..]].concat();
    expect(console, "zkfc-rs doctor", &doctor)?;
    let confirm = status.lines().find_map(|line| line.split_once("on any host:  "));
    console.shell("client", &format!("echo Y | {}", confirm.context("no command")?.1))?;
    console.repeat("client", &format!("hdfs dfs -mkdir -p hdfs://{standby}:8020/after"))
}
