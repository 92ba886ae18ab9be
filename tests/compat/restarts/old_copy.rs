//! jn1 starts without the last failover, and reaches jn2 before jn2 dies. Its directory and the
//! responses of jn2 are the same whether jn1 has missed that failover or has forgotten it.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use system_tests::cluster::{Cluster, Load, NAMESERVICE};
use system_tests::process::WorkDir;

use super::fixture::{await_logged, builder, ensure_all, start_load};

const LEARNED: &str = "which this node lacks, as committed";

#[test]
fn a_node_from_an_old_copy_does_not_help_a_shorter_log_to_win() {
    WorkDir::run("restarts.old_copy.forgotten", |root| {
        let mut cluster = bring_up(root)?;
        let directory = cluster.journalnodes[0].journal_dir(NAMESERVICE).root().to_owned();
        let copy = root.join("old-copy");
        ensure!(Command::new("cp").arg("-a").args([&directory, &copy]).status()?.success());
        let load = fail_over_without(&mut cluster, 2)?;
        cluster.journalnodes[0].kill()?;
        fs::remove_dir_all(&directory)?;
        fs::rename(copy, directory)?;
        cluster.journalnodes[0].start()?;
        let learned = await_logged(&mut cluster.journalnodes[0], LEARNED);
        cluster.journalnodes[1].kill()?;
        cluster.journalnodes[2].start()?;

        if start_and_promote_nn1(&mut cluster).is_ok() {
            load.ensure_all_there(&cluster.namenodes[0].uri())?;
        }
        let log = fs::read_to_string(cluster.namenodes[0].log())?;
        ensure!(log.contains("had seen txid"), "the recovery did not fail for the missing edits");
        cluster.namenodes[0].kill()?;
        cluster.journalnodes[0].kill()?;
        cluster.journalnodes[1].start()?;
        start_and_promote_nn1(&mut cluster)?;
        ensure_all([learned, load.ensure_all_there(&cluster.namenodes[0].uri())])
    });
}

#[test]
fn a_node_that_has_missed_a_failover_helps_to_recover_when_its_peer_dies() {
    WorkDir::run("restarts.old_copy.missed", |root| {
        let mut cluster = bring_up(root)?;
        let load = fail_over_without(&mut cluster, 0)?;
        cluster.journalnodes[0].start()?;
        await_logged(&mut cluster.journalnodes[0], LEARNED)?;
        cluster.journalnodes[1].kill()?;
        start_and_promote_nn1(&mut cluster)?;
        cluster.mkdirs("/after-the-recovery")?;
        load.ensure_all_there(&cluster.namenodes[0].uri())
    });
}

fn bring_up(root: &Path) -> Result<Cluster> {
    let mut cluster = builder(root).build()?;
    cluster.bring_up()?;
    cluster.mkdirs("/before")?;
    cluster.await_all_equal()?;
    Ok(cluster)
}

/// Lets nn2 take over and write while one JournalNode is down, and leaves no NameNode running.
fn fail_over_without(cluster: &mut Cluster, journalnode: usize) -> Result<Load> {
    cluster.namenodes[0].kill()?;
    cluster.journalnodes[journalnode].kill()?;
    cluster.activate(1)?;
    let load = start_load(cluster, "nn2")?;
    load.await_more(10)?;
    load.stop_without_failures()?;
    cluster.namenodes[1].kill()?;
    Ok(load)
}

fn start_and_promote_nn1(cluster: &mut Cluster) -> Result<()> {
    cluster.namenodes[0].start(&[])?;
    cluster.activate(0)
}
