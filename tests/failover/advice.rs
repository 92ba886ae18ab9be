//! Breaks the journal, and repairs it as the tools and docs/journalnodes.md say. Afterwards, no edit
//! may be missing, and the cluster must survive the loss of its active NameNode.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::ha::HaCluster;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Site};
use system_tests::process::{Launcher, WorkDir, wait_until};

const TIMEOUT: Duration = Duration::from_secs(90);

#[test]
#[ignore = "on the release checklist"]
fn empty_journalnodes_are_initialized_with_the_printed_command() {
    WorkDir::run("failover.advice.empty", |root| {
        let mut cluster = stopped_after_writes(root, 3)?;
        cluster.journal_dirs().iter().try_for_each(|journal| fs::remove_dir_all(journal.root()))?;
        cluster.start_journalnodes()?;
        await_output(&cluster, "doctor", "3 of 3 responding, 0 with the journal")?;
        let status = await_output(&cluster, "status", "CANNOT recover by themselves")?;
        let (_, command) = status.split_once("hdfs namenode ").context("no command")?;
        let options: Vec<_> =
            command.split_whitespace().take_while(|word| word.starts_with('-')).collect();
        cluster.namenodes[0].run(&options)?;
        ensure_highly_available(&mut cluster)
    });
}

#[test]
#[ignore = "on the release checklist"]
fn a_gap_is_filled_from_a_namenode() {
    WorkDir::run("failover.advice.gap", |root| {
        let mut cluster = stopped_after_writes(root, 3)?;
        let (first, last) = cluster.journal_dirs()[0].ranges()?[1];
        let name = format!("edits_{first:019}-{last:019}");
        cluster
            .journal_dirs()
            .iter()
            .try_for_each(|journal| fs::remove_file(journal.current().join(&name)))?;
        cluster.journalnodes[2].become_kind(JournalNodeKind::Java);
        cluster.start_journalnodes()?;
        await_output(&cluster, "status", &format!("Transactions {first} to {last} are missing"))?;
        let copy = cluster.namenodes[0].name_dir().join("current").join(&name);
        for (journal, node) in cluster.journal_dirs().iter().zip(&mut cluster.journalnodes) {
            node.terminate()?;
            fs::copy(&copy, journal.current().join(&name))?;
            node.start()?;
        }
        ensure_highly_available(&mut cluster)
    });
}

#[test]
#[ignore = "on the release checklist"]
fn one_journalnode_becomes_three() {
    WorkDir::run("failover.advice.three", |root| {
        let mut cluster = stopped_after_writes(root, 1)?;
        let journals = cluster.journal_dirs();
        for new in &journals[1..] {
            fs::remove_dir_all(new.root())?;
            ensure!(
                Command::new("cp")
                    .arg("-a")
                    .args([journals[0].root(), new.root()])
                    .status()?
                    .success()
            );
        }
        configure(&cluster, cluster.site())?;
        cluster.start_journalnodes()?;
        ensure_highly_available(&mut cluster)
    });
}

/// Writes three segments to the first `count` JournalNodes, and stops all daemons of HDFS.
fn stopped_after_writes(root: &Path, count: usize) -> Result<HaCluster> {
    let mut cluster =
        HaCluster::builder(root, &[Rust; 2]).with_ensemble().with_default_timeouts().build()?;
    let nodes: Vec<_> =
        cluster.journalnodes[..count].iter().map(|node| node.rpc_address().to_string()).collect();
    let mut site = cluster.site().clone();
    site.set("dfs.namenode.shared.edits.dir", format!("qjournal://{}/ns1", nodes.join(";")));
    configure(&cluster, &site)?;
    cluster.start_namenodes()?;
    cluster.format_zookeeper(0)?;
    cluster.controllers[0].start()?;
    cluster.await_active(0)?;
    for number in 0..3 {
        cluster.mkdirs(&format!("/kept{number}"))?;
        cluster.roll(0)?;
    }
    cluster.controllers[0].terminate()?;
    cluster.namenodes.iter_mut().try_for_each(|node| node.terminate().map(drop))?;
    cluster.journalnodes.iter_mut().try_for_each(|node| node.terminate().map(drop))?;
    Ok(cluster)
}

fn configure(cluster: &HaCluster, site: &Site) -> Result<()> {
    cluster.namenodes.iter().try_for_each(|node| node.configure(site))?;
    cluster.journalnodes.iter().try_for_each(|node| node.configure(site))
}

fn ensure_highly_available(cluster: &mut HaCluster) -> Result<()> {
    cluster.recover(0)?;
    cluster.await_active(0)?;
    cluster.recover(1)?;
    await_output(cluster, "status", "all is well")?;
    cluster.namenodes[0].kill()?;
    cluster.await_active(1)?;
    for number in 0..3 {
        ensure!(cluster.exists(&format!("/kept{number}"))?);
    }
    cluster.mkdirs("/later")
}

fn await_output(cluster: &HaCluster, tool: &str, text: &str) -> Result<String> {
    wait_until(text, TIMEOUT, || {
        let output = Rust
            .command(&Launcher::default(), &cluster.controllers[1].conf_dir())?
            .arg(tool)
            .output()?;
        let printed = String::from_utf8(output.stdout)?;
        ensure!(printed.contains(text), "{printed}");
        println!("{printed}");
        Ok(Some(printed))
    })
}
