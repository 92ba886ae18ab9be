//! Nodes that cannot simply come back: without a quorum, in safe mode, without the permission to roll,
//! with an empty disk, or with a disk that fails.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::{Resource, Rlimit, Signal, prlimit};
use system_tests::cluster::Cluster;
use system_tests::hadoop::{Release, Version, http_body};
use system_tests::process::{Launcher, WorkDir, wait_until};

use super::fixture::{
    DELAYED, WAIT_TIMEOUT, await_in_sync, await_logged, builder, conclude, ensure_tool, rolls,
    start_load, times_logged, tool_through,
};

#[test]
fn a_roll_is_requested_only_when_the_namenode_can_do_it() {
    WorkDir::run("restarts.excluded", |root| {
        let mut cluster = builder(root).set("dfs.journalnode.sync.format.wait", 3000).build()?;
        cluster.bring_up()?;
        hand_over_without_a_roll(&mut cluster).context("hand-over")?;
        wait_for_safe_mode(&mut cluster).context("safe mode")?;
        start_before_the_disk_is_mounted(&mut cluster).context("late mount")?;
        rejoin_with_an_empty_disk(&mut cluster, WAIT_TIMEOUT).context("empty disk")?;
        spare_an_idle_namenode(&mut cluster).context("no quorum")
    });
}

fn hand_over_without_a_roll(cluster: &mut Cluster) -> Result<()> {
    let (before, load) = (rolls(cluster)?, start_load(cluster, "hand-over")?);
    cluster.journalnodes.iter_mut().try_for_each(|node| node.hand_over().map(drop))?;
    conclude(cluster, &load, "hand-over")?;
    ensure!(rolls(cluster)? == before, "a hand-over has requested a roll");
    Ok(())
}

fn wait_for_safe_mode(cluster: &mut Cluster) -> Result<()> {
    let active = cluster.active()?.uri();
    cluster.client()?.dfsadmin(&["-fs", &active, "-safemode", "enter"])?;
    cluster.journalnodes[0].kill()?;
    cluster.journalnodes[0].start()?;
    await_logged(
        &mut cluster.journalnodes[0],
        "cannot roll the edit log at the moment: it is in safe mode",
    )?;
    ensure_tool(&cluster.journalnodes[1], &["ok-to-stop"], 1, "is in safe mode")?;
    cluster.client()?.dfsadmin(&["-fs", &active, "-safemode", "leave"])?;
    await_in_sync(&cluster.journalnodes[0], WAIT_TIMEOUT).map(drop)
}

/// The disk would later hide any edit that the node acknowledged on the mount point.
fn start_before_the_disk_is_mounted(cluster: &mut Cluster) -> Result<()> {
    let journal = cluster.journal_dirs()[1].clone();
    let node = &mut cluster.journalnodes[1];
    let disk = node.conf_dir().with_file_name("unmounted");
    node.terminate()?;
    fs::rename(journal.root(), &disk)?;
    node.start()?;
    wait_until("the node to wait for an operator, or to rejoin", WAIT_TIMEOUT, || {
        let is_waiting = times_logged(node, "run `journalnode rejoin`")? > 0;
        Ok((is_waiting || journal.current().join("VERSION").exists()).then_some(()))
    })?;
    let load = start_load(cluster, "late-mount")?;
    conclude(cluster, &load, "late mount")?;
    ensure!(!journal.root().exists(), "the node has written to the mount point");
    ensure_tool(&cluster.journalnodes[0], &["status"], 1, "check that the disk is mounted")?;
    cluster.journalnodes[1].terminate()?;
    // The NameNode would otherwise use its connection to the old process for the requested roll.
    let active = cluster.active()?.uri();
    cluster.client()?.dfsadmin(&["-fs", &active, "-rollEdits"])?;
    let node = &mut cluster.journalnodes[1];
    fs::rename(&disk, journal.root())?;
    node.start()?;
    await_in_sync(node, WAIT_TIMEOUT).map(drop)
}

/// No client writes, so no request of a NameNode shows the node that it has lost the journal.
fn rejoin_with_an_empty_disk(cluster: &mut Cluster, limit: Duration) -> Result<()> {
    let (before, dirs) = (rolls(cluster)?, cluster.journal_dirs());
    let node = &mut cluster.journalnodes[1];
    node.terminate()?;
    fs::remove_dir_all(dirs[1].root())?;
    node.start()?;
    let ready = http_body(node.http_address(), "/ready");
    ensure!(ready.is_err(), "a wiped node is ready: {}", String::from_utf8(ready?)?);
    ensure_tool(&cluster.journalnodes[0], &["ok-to-stop"], 1, "is not formatted")?;
    ensure_tool(&cluster.journalnodes[0], &["status"], 1, "`journalnode rejoin --journal ns1`")?;
    cluster.journalnodes[1].allow_rejoin()?;
    println!(
        "an empty node was in sync after {:.1?}",
        await_in_sync(&cluster.journalnodes[1], limit)?
    );
    ensure!(rolls(cluster)? == before + 2, "{} rolls", rolls(cluster)? - before);
    wait_until("the node to have every segment", WAIT_TIMEOUT, || {
        Ok((dirs[1].ranges()? == dirs[2].ranges()?).then_some(()))
    })
}

/// Two nodes crash while nobody writes. The NameNode only survives as long as it does not roll.
fn spare_an_idle_namenode(cluster: &mut Cluster) -> Result<()> {
    let before = rolls(cluster)?;
    cluster.journalnodes[..2].iter_mut().try_for_each(|node| node.kill())?;
    for node in &mut cluster.journalnodes[..2] {
        node.start()?;
        await_logged(node, "the NameNode would abort without a quorum")?;
    }
    ensure_tool(&cluster.journalnodes[2], &["status"], 1, "1 of 3 in sync, 2 needed: NO QUORUM")?;
    let last = &mut cluster.journalnodes[2];
    last.daemon()?.signal(Signal::TERM)?;
    await_logged(last, DELAYED)?;
    let log = last.daemon()?.log().to_owned();
    last.terminate()?;
    ensure!(fs::read_to_string(log)?.contains("because of a second signal"));
    ensure!(rolls(cluster)? == before && cluster.namenodes[0].state()? == "active");
    Ok(())
}

/// Hadoop 2 does not even tell an ordinary user which NameNode is active.
#[test]
fn a_node_that_may_not_roll_says_so_and_its_peers_give_up_waiting() {
    WorkDir::run("restarts.denied", |root| {
        let release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
        let builder = builder(root).release(release);
        let mut cluster = builder.set("dfs.journalnode.restart.shutdown-wait", "2s").build()?;
        let nobody = Launcher::through(["unshare", "--user", "--map-user=65534"]);
        cluster.journalnodes.iter_mut().for_each(|node| node.launch_through(nobody.clone()));
        cluster.bring_up()?;
        let (_, checked) = tool_through(&nobody, &cluster.journalnodes[0], &["check"])?;
        ensure!(checked.contains("nobody is not allowed to roll the edit log"), "{checked}");

        let load = start_load(&cluster, "denied")?;
        cluster.journalnodes[0].terminate()?;
        cluster.journalnodes[0].start()?;
        wait_until("three refused requests", WAIT_TIMEOUT, || {
            let log = fs::read_to_string(cluster.namenodes[0].log())?;
            Ok((log.matches("ClientProtocol.rollEdits from").count() >= 3).then_some(()))
        })?;
        ensure!(
            times_logged(&mut cluster.journalnodes[0], "user nobody is not allowed to roll")? == 1
        );
        conclude(&cluster, &load, "without the permission")?;

        let excluded = cluster.journalnodes[0].rpc_address();
        let log = cluster.journalnodes[1].daemon()?.log().to_owned();
        cluster.journalnodes[1].terminate()?;
        let log = fs::read_to_string(log)?;
        let error = log
            .lines()
            .find(|line| line.contains("ERROR") && line.contains("shutting down after waiting 2s"));
        ensure!(error.is_some_and(|line| line.contains(&excluded.to_string())), "{log}");
        Ok(())
    });
}

#[test]
#[ignore = "waits for Hadoop's default of two minutes"]
fn an_empty_node_rejoins_with_default_settings() {
    WorkDir::run("restarts.empty", |root| {
        let mut cluster = builder(root).build()?;
        cluster.bring_up()?;
        rejoin_with_an_empty_disk(&mut cluster, Duration::from_secs(300))
    });
}

#[test]
#[ignore = "takes ten minutes"]
fn a_node_that_fails_every_write_requests_few_rolls() {
    WorkDir::run("restarts.failing", |root| {
        let mut cluster = builder(root).build()?;
        cluster.bring_up()?;
        let load = start_load(&cluster, "failing")?;
        let node = &mut cluster.journalnodes[0];
        node.terminate()?;
        node.launch_through(Launcher::through(["sh", "-c", r#"trap '' XFSZ; exec "$@""#, "sh"]));
        node.start()?;
        await_in_sync(node, WAIT_TIMEOUT)?;
        // No file may reach the size of a new segment.
        let limit = Rlimit { current: Some(900_000), maximum: None };
        prlimit(Some(node.daemon()?.pid()), Resource::Fsize, limit)?;
        cluster.roll()?;
        let before = rolls(&cluster)?;
        // The length of the fault is part of the requirement.
        sleep(Duration::from_secs(600));
        let rolls = rolls(&cluster)? - before;
        println!("{rolls} rolls in ten minutes");
        ensure!((2..=12).contains(&rolls), "{rolls} rolls");
        conclude(&cluster, &load, "beside a failing node")
    });
}
