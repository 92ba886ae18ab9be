//! Routine NameNode maintenance: local edits are copied to the JournalNodes, checkpoints purge
//! them, and the layout is upgraded, rolled back and upgraded again.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::hadoop::{NameNode, Site};
use system_tests::process::{WorkDir, wait_until};

use crate::kinds::two_rust_one_java;

const PURGE_TIMEOUT: Duration = Duration::from_secs(90);

// JN-106, JN-150
#[test]
fn a_namenode_is_converted_checkpointed_and_upgraded() {
    WorkDir::run("maintenance", |root| {
        let mut cluster = Cluster::builder(root)
            .journalnodes(two_rust_one_java())
            .set("dfs.namenode.checkpoint.check.period", 1)
            .set("dfs.namenode.checkpoint.txns", 400)
            .build()?;
        cluster.start_journalnodes()?;
        cluster.start_client()?;
        convert_to_ha(&mut cluster).context("conversion to HA")?;
        checkpoint(&mut cluster).context("checkpoints and purges")?;
        cluster.archive()?;
        restart_with_upgrade(&mut cluster).context("upgrade from what is left")?;
        roll_back(&mut cluster).context("rollback")?;
        finalize(&mut cluster).context("upgrade and finalize")?;
        cluster.ensure_segments_whole()
    });
}

/// -initializeSharedEdits copies edits through the writer API, -bootstrapStandby reads them back.
fn convert_to_ha(cluster: &mut Cluster) -> Result<()> {
    write_without_ha(cluster)?;
    cluster.namenodes[0].configure(cluster.site())?;
    let initialize = ["-initializeSharedEdits", "-nonInteractive"];
    cluster.namenodes[0].run(&initialize)?;
    copied_to_a_majority(cluster)?;
    // An existing journal is only reformatted with `-force`.
    let before = cluster.journal_dirs()[0].contents()?;
    ensure!(cluster.namenodes[0].run(&initialize).is_err(), "{NAMESERVICE} was formatted twice");
    let output = fs::read_to_string(cluster.namenodes[0].log())?;
    ensure!(output.contains("data appears to exist in QJM"), "it was refused for another reason");
    ensure!(
        cluster.journal_dirs()[0].contents()?["VERSION"] == before["VERSION"],
        "VERSION changed"
    );

    cluster.namenodes[0].start(&[])?;
    cluster.activate(0)?;
    cluster.mkdirs("/with-ha")?;
    bootstrap_second(cluster)?;
    fail_over(cluster, 1)?;
    ensure_there(cluster, &["/alone-0", "/alone-1", "/alone-2", "/with-ha"])?;
    cluster.ensure_segments_whole()?;
    fail_over(cluster, 0)
}

fn write_without_ha(cluster: &mut Cluster) -> Result<()> {
    let namenode = &mut cluster.namenodes[0];
    let mut site = Site::new();
    site.set("fs.defaultFS", namenode.uri())
        .set("dfs.namenode.http-address", namenode.http_address())
        .set("dfs.namenode.safemode.extension", 0);
    namenode.configure(&site)?;
    namenode.run(&["-format", "-nonInteractive"])?;
    namenode.start(&[])?;
    let uri = namenode.uri();
    for round in 0..3 {
        let client = cluster.client()?;
        client.mkdirs(&uri, &format!("/alone-{round}"))?;
        client.dfsadmin(&["-fs", &uri, "-rollEdits"])?;
    }
    cluster.namenodes[0].terminate().map(drop)
}

/// The command returns once two nodes have all edits. The third node may still be lagging.
fn copied_to_a_majority(cluster: &Cluster) -> Result<()> {
    let mut copies = Vec::new();
    for dir in cluster.journal_dirs() {
        copies.push(dir.finalized()?.len());
    }
    let whole = copies.iter().filter(|segments| **segments >= 2).count();
    ensure!(whole >= 2, "finalized segments per JournalNode: {copies:?}");
    Ok(())
}

fn checkpoint(cluster: &mut Cluster) -> Result<()> {
    let load = cluster.start_load("steady")?;
    for _ in 0..4 {
        load.await_more(120)?;
        cluster.roll()?;
    }
    load.stop_without_failures()?;
    // The standby's checkpoint reaches nn1, which then drops older segments on the JournalNodes.
    for dir in cluster.journal_dirs() {
        wait_until("a purge of the oldest segments", PURGE_TIMEOUT, || {
            Ok(dir.finalized()?.first().is_none_or(|oldest| oldest.first > 1).then_some(()))
        })?;
    }
    cluster.await_caught_up(1)?;
    load.ensure_all_there(&cluster.namenodes[1].uri())?;
    cluster.ensure_segments_whole()?;

    let (client, active) = (cluster.client()?, cluster.namenodes[0].uri());
    for command in [&["-safemode", "enter"][..], &["-saveNamespace"], &["-safemode", "leave"]] {
        client.dfsadmin(&[&["-fs", &active], command].concat())?;
    }
    cluster.mkdirs("/after-checkpoint")?;
    cluster.roll()?;
    cluster.ensure_segments_whole()
}

/// Leaves nn1 active with its pre-upgrade state in `previous`, and nn2 stopped.
fn restart_with_upgrade(cluster: &mut Cluster) -> Result<()> {
    let written = cluster.namenodes[0].last_txid()?;
    cluster.namenodes.iter_mut().try_for_each(NameNode::kill)?;
    for node in &mut cluster.journalnodes {
        node.terminate()?;
    }
    cluster.start_journalnodes()?;
    upgrade(cluster)?;
    ensure_there(cluster, &["/with-ha", "/after-checkpoint"])?;
    ensure!(cluster.namenodes[0].last_txid()? > written, "transactions were lost");
    Ok(())
}

fn upgrade(cluster: &mut Cluster) -> Result<()> {
    ensure_previous(cluster, false)?;
    let promised = promises(cluster)?;
    cluster.namenodes[0].start(&["-upgrade"])?;
    ensure_previous(cluster, true)?;
    ensure!(promises(cluster)? >= promised, "an upgrade lowered a promise");
    ensure!(!cluster.exists("/upgraded")?, "/upgraded survived the rollback");
    // With -upgrade a NameNode comes up active by itself.
    cluster.mkdirs("/upgraded")?;
    let log = cluster.archive()?;
    ensure!(log.contains("upgraded or rolled back; starting timeline"), "{log}");
    Ok(())
}

fn roll_back(cluster: &mut Cluster) -> Result<()> {
    cluster.namenodes[0].terminate()?;
    cluster.namenodes[0].run(&["-rollback"])?;
    ensure_previous(cluster, false)
}

fn finalize(cluster: &mut Cluster) -> Result<()> {
    upgrade(cluster)?;
    ensure_there(cluster, &["/after-checkpoint"])?;
    // The upgraded NameNode starts without the option as well.
    cluster.namenodes[0].terminate()?;
    cluster.namenodes[0].start(&[])?;
    cluster.activate(0)?;
    cluster.mkdirs("/restarted")?;
    ensure!(cluster.namenodes[1].run(&["-upgrade"]).is_err(), "the log was upgraded twice");

    bootstrap_second(cluster)?;
    fail_over(cluster, 1)?;
    cluster.mkdirs("/failed-over")?;
    cluster.client()?.dfsadmin(&["-finalizeUpgrade"])?;
    ensure_previous(cluster, false)?;
    ensure!(!cluster.namenodes[1].name_dir().join("previous").exists(), "nn2 is not finalized");
    ensure_there(cluster, &["/upgraded", "/restarted", "/failed-over"])?;
    cluster.roll()
}

fn bootstrap_second(cluster: &mut Cluster) -> Result<()> {
    cluster.namenodes[1].run(&["-bootstrapStandby", "-nonInteractive", "-force"])?;
    cluster.namenodes[1].start(&[])
}

fn fail_over(cluster: &Cluster, to: usize) -> Result<()> {
    cluster.deactivate(1 - to)?;
    cluster.activate(to)
}

fn ensure_there(cluster: &Cluster, paths: &[&str]) -> Result<()> {
    for path in paths {
        ensure!(cluster.exists(path)?, "{path} is gone");
    }
    Ok(())
}

/// Returns the lowest promise of all JournalNodes.
fn promises(cluster: &Cluster) -> Result<u64> {
    let mut lowest = u64::MAX;
    for dir in cluster.journal_dirs() {
        lowest = lowest.min(dir.last_promised_epoch()?);
    }
    Ok(lowest)
}

fn ensure_previous(cluster: &Cluster, there: bool) -> Result<()> {
    let mut all = vec![cluster.namenodes[0].name_dir().join("previous")];
    all.extend(cluster.journal_dirs().iter().map(|dir| dir.previous()));
    for previous in all {
        ensure!(previous.exists() == there, "{}: expected there={there}", previous.display());
    }
    Ok(())
}
