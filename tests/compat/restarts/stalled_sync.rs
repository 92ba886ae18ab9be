//! The syncs of jn2 hang on an idle cluster. The node still responds to every read.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use system_tests::cluster::Cluster;
use system_tests::process::{Launcher, WorkDir, run_to_end, wait_until};

use super::fixture::{WAIT_TIMEOUT, await_in_sync, builder, ensure_tool, rolls};

/// Twice the time after which a node requests a roll from an idle NameNode.
const ROLL_TIMEOUT: Duration = Duration::from_secs(22);

#[test]
fn no_roll_is_requested_during_the_stall() {
    WorkDir::run("restarts.stalled_sync.roll", |root| {
        let (mut cluster, stall_file) = start_and_stall(root)?;
        let before = rolls(&cluster)?;
        cluster.journalnodes[2].kill()?;
        cluster.journalnodes[2].start()?;
        let has_rolled = || Ok((rolls(&cluster)? > before).then_some(()));
        if wait_until("a roll", ROLL_TIMEOUT, has_rolled).is_ok() {
            let exit = cluster.namenodes[0].daemon()?.await_exit(WAIT_TIMEOUT);
            bail!("jn3 requested a roll during the stall; nn1 has aborted: {}", exit.is_ok());
        }
        fs::remove_file(stall_file)?;
        await_in_sync(&cluster.journalnodes[2], WAIT_TIMEOUT)?;
        ensure!(cluster.exists("/before-the-stall")?);
        cluster.mkdirs("/after-the-stall")?;
        cluster.await_all_equal()
    });
}

#[test]
fn no_other_node_may_stop_during_the_stall() {
    WorkDir::run("restarts.stalled_sync.stop", |root| {
        let (cluster, stall_file) = start_and_stall(root)?;
        ensure_tool(&cluster.journalnodes[2], &["ok-to-stop"], 1, "test write to its disk")?;
        fs::remove_file(stall_file)?;
        cluster.mkdirs("/after-the-stall")?;
        cluster.await_all_equal()
    });
}

/// Returns a running cluster, and the file whose removal ends the stall.
fn start_and_stall(root: &Path) -> Result<(Cluster, PathBuf)> {
    let source = root.join("stalled_sync.c");
    let library = source.with_extension("so");
    fs::write(&source, include_str!("stalled_sync.c"))?;
    let mut compiler = Command::new("cc");
    compiler.args(["-shared", "-fPIC", "-o"]).args([&library, &source]);
    run_to_end("cc", compiler, &root.join("cc.log"), WAIT_TIMEOUT)?;

    let stall_file = root.join("stall");
    let mut cluster = builder(root).build()?;
    cluster.journalnodes[1].launch_through(Launcher::through([
        "env",
        &format!("LD_PRELOAD={}", library.display()),
        &format!("STALL_FILE={}", stall_file.display()),
    ]));
    cluster.bring_up()?;
    cluster.mkdirs("/before-the-stall")?;
    // A batch that hangs would reveal the stall, so every node must have synced the last batch.
    let written = cluster.namenodes[0].last_txid()? as f64;
    for node in &cluster.journalnodes {
        wait_until("the last batch to be synced", WAIT_TIMEOUT, || {
            Ok((node.metric(r#"journalnode_last_txid{journal="ns1"}"#)? == written).then_some(()))
        })?;
    }
    fs::write(&stall_file, "")?;
    Ok((cluster, stall_file))
}
