//! The accidents of docs/restore.md, and the way back from an archive on a real S3 server.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hadoop_common::tools::time::{now_ms, utc};
use rustix::process::Signal;
use system_tests::cluster::Load;
use system_tests::ha::{NAMENODES, QUORUM, UserHosts, UserProcess};
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::hadoop::{JournalNodeKind, Site};
use system_tests::object_server::ObjectServer;
use system_tests::process::{Daemon, WorkDir, built_binary, wait_until};
use system_tests::ssh::KeyKind;

const URI: &str = "hdfs://nsd1907";
const LIMIT: Duration = Duration::from_secs(60);
const NAME_DIR: &str = "dfs/name";
/// A threshold of blocks above 100 % would not hold a namespace without blocks.
const IN_SAFE_MODE: [&str; 2] = ["-D", "dfs.namenode.safemode.min.datanodes=1000000"];
/// Operations of a client.
const SOME: u64 = 200;
/// Longer than a packet, and different at each place.
const LINES: u32 = 40_000;

/// One archiver runs through all three. It begins with Java's daemons alone.
#[test]
fn the_namespace_comes_back_after_a_wrong_rm_a_format_and_a_lost_quorum() {
    WorkDir::run("failover.restore", |root| {
        let mut site = Site::new();
        site.set("dfs.replication", 1)
            .set("dfs.namenode.safemode.extension", 0)
            .set("dfs.heartbeat.interval", 1)
            .set("ha.zookeeper.session-timeout.ms", 4000)
            // Clients give up soon when all is lost.
            .set("dfs.client.failover.sleep.max.millis", 200)
            .set("ipc.client.connect.max.retries", 0);
        let mut hosts = UserHosts::create(root, KeyKind::EcdsaPem, &site)?;
        hosts.format_and_start([Java, Java], JournalNodeKind::Java, &[])?;
        hosts.start_datanode("node1")?;
        let objects = ObjectServer::start(&hosts.lab, "client")?;
        ["client", "nn01"].iter().try_for_each(|host| objects.configure(hosts.lab.host(host)?))?;
        let _archiver = archive(&hosts, root)?;
        after_a_wrong_rm(&mut hosts, root).context("rm")?;
        let namespace = after_a_format(&mut hosts, root).context("-format")?;
        after_a_lost_quorum(&mut hosts, root, &namespace).context("lost quorum")?;
        hosts.namenode_command("nn02", &["-bootstrapStandby", "-force"])?;
        hosts.start_namenode("nn02")?;
        hosts.await_state("nn2", "standby")
    });
}

fn after_a_wrong_rm(hosts: &mut UserHosts, root: &Path) -> Result<()> {
    put(hosts, root, "/precious/file", 1)?;
    put(hosts, root, "/other", 2)?;
    await_put(hosts, "/other")?;
    // Its blocks are deleted soon, unless the NameNodes are stopped before.
    hosts.signal_datanodes(Signal::STOP)?;
    hosts.client().dfs(&["-rm", "-r", "-skipTrash", "/precious"])?;
    hosts.client().dfs(&["-mkdir", "/later"])?;
    stop_namenodes(hosts)?;
    hosts.signal_datanodes(Signal::CONT)?;
    hosts.tool_output(
        "nn01",
        "journalnode",
        &["archive", "--to", ObjectServer::FOLDER, "--once"],
    )?;
    let found = restore(hosts, &["--deleted", "/precious/file"])?;
    ensure!(found.contains("/precious was deleted"), "{found}");
    let advice: Vec<_> = found.lines().last().context("no advice")?.split(' ').take(4).collect();
    bring_back(hosts, &advice)?;
    hosts.client().dfs(&["-test", "-d", "/later"]).map(drop)
}

/// Returns the name of the namespace, which is one of two from now on.
fn after_a_format(hosts: &mut UserHosts, root: &Path) -> Result<String> {
    let before = utc(now_ms() + 1000);
    wait_until("the next second", LIMIT, || Ok((utc(now_ms() - 50) >= before).then_some(())))?;
    put(hosts, root, "/left-over", 3)?;
    await_put(hosts, "/left-over")?;
    stop_namenodes(hosts)?;
    // A DataNode that meets the new namespace ends, and keeps its blocks.
    hosts.signal_datanodes(Signal::STOP)?;
    hosts.namenode_command("nn01", &["-format", "-force"])?;
    hosts.start_namenode_with("nn01", &IN_SAFE_MODE)?;
    let list = await_listed(hosts, |list| list.matches("timeline 1:").count() == 2)?;
    hosts.await_state("nn1", "standby")?;
    call_safe_mode(hosts, "get", "ON")?;
    stop_namenodes(hosts)?;
    hosts.signal_datanodes(Signal::CONT)?;
    let namespace = list.split([' ', ',']).nth(1).context("no namespace")?;
    bring_back(hosts, &["--namespace", namespace, "--to-time", &before])?;
    ensure!(!hosts.client().exists(URI, "/left-over")?, "a later file was restored");
    // It must not get the block of that one, whose replica has the same length.
    put(hosts, root, "/new", 4)?;
    ensure!(is_there(hosts, "/new", 4), "a new file has other content");
    Ok(namespace.to_owned())
}

/// All JournalNodes and NameNodes vanish while a client writes.
fn after_a_lost_quorum(hosts: &mut UserHosts, root: &Path, namespace: &str) -> Result<()> {
    let load = Load::start(hosts.client(), "last", URI, &root.join("acked"))?;
    load.await_more(SOME)?;
    let safe = load.acked()?;
    put(hosts, root, "/mark", 5)?;
    await_moved(hosts, &["--namespace", namespace], "/mark")?;
    load.await_more(SOME)?;
    QUORUM.into_iter().try_for_each(|name| hosts.kill(name, UserProcess::JournalNode))?;
    stop_namenodes(hosts)?;
    load.stop()?;
    bring_back(hosts, &["--namespace", namespace])?;
    ensure!(is_there(hosts, "/new", 4), "a file of the third timeline is damaged");
    let missing = load.missing(URI)?;
    let (lost, all) = (missing.split_whitespace().count(), load.acked_at_ms()?);
    let last_ms = |index: usize| all.get(index).copied().unwrap_or_default();
    let lost_ms = last_ms(all.len() - 1) - last_ms(all.len() - lost.max(1));
    println!("lost with everything: {lost} of {} operations, {lost_ms} ms", all.len());
    ensure!(lost as u64 + safe <= all.len() as u64, "of {safe} archived ones lost: {missing}");
    let verify = ["archive", "--to", ObjectServer::FOLDER, "--verify"];
    hosts.tool_output("nn01", "journalnode", &verify).map(drop)
}

/// Takes the steps of the manual, from emptying the journals to leaving safe mode.
fn bring_back(hosts: &mut UserHosts, moment: &[&str]) -> Result<()> {
    for name in QUORUM {
        hosts.kill(name, UserProcess::JournalNode)?;
        fs::remove_dir_all(hosts.journal_dir(name)?.root())?;
    }
    hosts.start_journalnodes()?;
    for name in NAMENODES {
        let disk = hosts.lab.host(name)?.var_hadoop().join(NAME_DIR);
        if disk.join("current").exists() {
            fs::rename(disk.join("current"), disk.with_extension(now_ms().to_string()))?;
        }
    }
    restore(hosts, &[moment, &["--into", &format!("/var/hadoop/{NAME_DIR}")]].concat())?;
    hosts.namenode_command("nn01", &["-initializeSharedEdits", "-nonInteractive"])?;
    hosts.start_namenode_with("nn01", &IN_SAFE_MODE)?;
    hosts.start_controller("nn01", Rust)?;
    hosts.await_state("nn1", "active")?;
    wait_until("the files to be read", LIMIT, || {
        Ok(is_there(hosts, "/precious/file", 1).then_some(()))
    })?;
    ensure!(is_there(hosts, "/other", 2), "another file is damaged");
    call_safe_mode(hosts, "get", "ON")?;
    call_safe_mode(hosts, "leave", "OFF")
}

fn call_safe_mode(hosts: &UserHosts, action: &str, expected: &str) -> Result<()> {
    let output = hosts.client().dfsadmin(&["-fs", "hdfs://nn01:8020", "-safemode", action])?;
    ensure!(output.contains(&format!("Safe mode is {expected}")), "{output}");
    Ok(())
}

fn archive(hosts: &UserHosts, root: &Path) -> Result<Daemon> {
    let mut command = hosts.lab.host("client")?.launcher().command(built_binary("journalnode")?);
    command.args(["archive", "--to", ObjectServer::FOLDER, "--config"]).arg(hosts.conf());
    Daemon::spawn("archiver", command, &root.join("archiver.log"))
}

/// Runs the tool on the host of the first NameNode.
fn restore(hosts: &UserHosts, arguments: &[&str]) -> Result<String> {
    let from = ["restore", "--from", ObjectServer::FOLDER];
    hosts.tool_output("nn01", "journalnode", &[&from, arguments].concat())
}

fn await_put(hosts: &UserHosts, path: &str) -> Result<()> {
    await_moved(hosts, &[], path)
}

/// Waits until the archive has a file, and with it all that was done before. Hadoop's tool renames a
/// file once it is whole.
fn await_moved(hosts: &UserHosts, namespace: &[&str], path: &str) -> Result<()> {
    wait_until("the edits to be archived", LIMIT, || {
        let found =
            restore(hosts, &[namespace, &["--deleted", &format!("{path}._COPYING_")]].concat())?;
        Ok(found.contains(&format!("was moved to {path}\n")).then_some(()))
    })
}

fn await_listed(hosts: &UserHosts, is_whole: impl Fn(&str) -> bool) -> Result<String> {
    wait_until("another namespace", LIMIT, || {
        Ok(Some(restore(hosts, &["--list"])?).filter(|list| is_whole(list)))
    })
}

/// Writes a file that no other one resembles.
fn put(hosts: &UserHosts, root: &Path, path: &str, seed: u32) -> Result<()> {
    let local = root.join("content");
    fs::write(&local, content(seed))?;
    let local = local.to_str().context("a path of the tests")?;
    let folder = path.rsplit_once('/').map_or("/", |(folder, _)| folder);
    hosts.client().dfs(&["-mkdir", "-p", if folder.is_empty() { "/" } else { folder }])?;
    hosts.client().dfs(&["-put", local, path]).map(drop)
}

fn is_there(hosts: &UserHosts, path: &str, seed: u32) -> bool {
    hosts
        .client()
        .dfs(&["-cat", path])
        .is_ok_and(|read| read.trim_end() == content(seed).trim_end())
}

fn content(seed: u32) -> String {
    (0..LINES).map(|line| format!("{seed} {line}\n")).collect()
}

fn stop_namenodes(hosts: &mut UserHosts) -> Result<()> {
    for process in [UserProcess::Controller, UserProcess::NameNode] {
        NAMENODES.into_iter().try_for_each(|name| hosts.kill(name, process))?;
    }
    Ok(())
}
