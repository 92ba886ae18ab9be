//! The tools and warnings of `journalnode` while a NameNode writes to one `journalnode` and two
//! Hadoop JournalNodes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::cluster::Cluster;
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::process::{Launcher, WorkDir, built_binary, wait_until};

use super::inspect::{follow_a_failover, heal_a_segment};
use super::status::show_every_state;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn tools_report_the_state_of_the_journalnodes() {
    WorkDir::run("tools", |root| {
        let mut cluster = Cluster::builder(root)
            .journalnodes([Rust, Java, Java])
            .set("dfs.journalnode.scrub.interval", 0)
            // The tools are to show a node that the writer excludes.
            .set("dfs.journalnode.restart.request-roll", false)
            .build()?;
        let slow = root.join("slow");
        let preload = format!("LD_PRELOAD={}", slow_disk(root)?.display());
        let switch = format!("SLOW_DISK={}", slow.display());
        cluster.journalnodes[0].launch_through(Launcher::through(["env", &preload, &switch]));
        cluster.bring_up()?;
        follow_a_failover(root, &mut cluster).context("changes and history")?;
        heal_a_segment(&cluster).context("scrub")?;
        name_a_slow_disk(&mut cluster, &slow).context("a disk that hangs")?;
        show_every_state(&mut cluster).context("status and verify")
    });
}

/// Runs a tool that prints one JSON value per line, and returns its exit status and the values.
pub(super) fn tool(arguments: &[&str]) -> Result<(i32, Vec<Value>)> {
    let mut command: Command = Launcher::here().command(built_binary("journalnode")?);
    let output = command.args(arguments).output()?;
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    let values = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    let values = values.collect::<Result<_, _>>().with_context(|| printed)?;
    Ok((output.status.code().context("killed")?, values))
}

/// Builds the library that slows syncs down, in the daemon's own system calls: block devices cannot
/// be throttled in every container.
fn slow_disk(root: &Path) -> Result<PathBuf> {
    let (source, library) = (root.join("slow_disk.c"), root.join("slow_disk.so"));
    fs::write(&source, include_str!("../data/slow_disk.c"))?;
    let mut compile = Command::new("cc");
    compile.args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).arg("-ldl");
    ensure!(compile.status()?.success(), "cc failed");
    Ok(library)
}

/// The JournalNode must report a stalled disk before any NameNode notices.
fn name_a_slow_disk(cluster: &mut Cluster, slow: &Path) -> Result<()> {
    let load = cluster.start_load("slow")?;
    load.await_more(100)?;
    fs::write(slow, "")?;
    let log = cluster.journalnodes[0].daemon()?.log().to_owned();
    let printed = |text: &str| -> Result<Option<String>> {
        let log = fs::read_to_string(&log)?;
        Ok(log.lines().find(|line| line.contains(text)).map(str::to_owned))
    };
    let warned =
        wait_until("the disk is named", WAIT_TIMEOUT, || printed("has not completed after"))?;
    let directory = cluster.journal_dirs()[0].root().display().to_string();
    ensure!(warned.contains(&directory) && warned.contains(" mounted at "), "{warned}");
    wait_until("the metric shows it", WAIT_TIMEOUT, || {
        let seconds =
            cluster.journalnodes[0].metric("journalnode_disk_stalled_seconds{journal=\"ns1\"}")?;
        Ok((seconds > 0.0).then_some(()))
    })?;
    load.await_more(100)?;
    fs::remove_file(slow)?;
    wait_until("it is back", WAIT_TIMEOUT, || printed("finished after"))?;

    load.await_more(50)?;
    load.stop_without_failures()?;
    load.ensure_all_there(&cluster.active()?.uri())?;
    cluster.await_all_equal()
}
