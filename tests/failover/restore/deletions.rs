//! Recovery from an accidental `rm` without downtime.

use anyhow::{Context, Result, ensure};
use hadoop_peers::snapshots::snapshot_bug_warning;
use system_tests::cluster::{QUORUM, UserProcess};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Release, Site};
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{Accident, URI, WAIT_TIMEOUT};

const DELETED: &str = "journalnode restore --from $PLACE --deleted";

const SCREEN_LINES: usize = 24;

/// A name with characters that are special to the shell, to Hadoop's globs and to a terminal.
const ODD_NAME: &str = "it's[1]$HOME\u{1b}c";

#[test]
fn deleted_data_comes_back_from_snapshots_and_the_trash_while_hdfs_runs() {
    WorkDir::run("failover.restore.deletions", |root| {
        let mut site = Accident::prepare(root, Site::new(), Rust, JournalNodeKind::Rust)?;
        site.expect(
            "nn01",
            "zkfc-rs doctor --json || true",
            0,
            "trash is disabled, no directories are protected",
        )?;
        site.put("/data/a/file", 1)?;
        site.put("/data/b/file", 2)?;
        site.put("/unprotected/file", 3)?;
        site.hosts.client().mkdirs(URI, &format!("/data/{ODD_NAME}"))?;
        let archiver = site.start_archiver("--snapshot /data --snapshot-interval 1h")?;
        // The archiver takes no snapshots on a release whose snapshots can corrupt the fsimage.
        let has_snapshot_bug =
            snapshot_bug_warning(&Release::of_this_run()?.hadoop.to_string()).is_some();
        if has_snapshot_bug {
            site.hosts.client().call(&["replay", URI, "/data", "snapshot /.snapshot/by-hand"])?;
        }
        await_snapshots(&site, "/data", |names| !names.is_empty())?;
        site.expect("nn01", "zkfc-rs doctor --json || true", 0, "covers all of /unprotected")?;
        from_a_snapshot(&site).context("snapshot")?;
        from_the_trash(&site).context("trash")?;
        next_to_later_work(&site).context("later work")?;
        reopened_file(&site).context("reopened file")?;
        site.expect("client", &format!("{DELETED} /unprotected"), 0, "; nothing can come back")?;
        archiver.kill()?;
        report_a_stopped_backup(&mut site).context("no archiver")?;
        if !has_snapshot_bug {
            expire_snapshots(&site).context("retention")?;
        }
        ensure!(site.hosts.settled()? == Some("nn01"), "a NameNode has changed its state");
        Ok(())
    });
}

fn from_a_snapshot(site: &Accident) -> Result<()> {
    site.dfs("-rm -r -skipTrash /data/* /unprotected")?;
    // A job recreates a directory, and a later snapshot has only the job's files.
    site.put("/data/b/new", 4)?;
    site.dfs("-createSnapshot /data later")?;
    site.await_replica_deleted(3)?;
    await_archived(site)?;
    let advice = follow(site, "'/data/*'", "A snapshot contains")?;
    ensure!(!advice.contains(['\u{1b}']) && !advice.contains("CANNOT"), "{advice}");
    site.ensure_content("/data/a/file", 1)?;
    site.ensure_content("/data/b/file", 2)?;
    site.ensure_content("/data/.replaced-*/b/new", 4)?;
    ensure!(
        site.dfs("-ls /data")?.contains(ODD_NAME),
        "the directory with the odd name is missing"
    );
    Ok(())
}

fn from_the_trash(site: &Accident) -> Result<()> {
    site.put("/home/anna/file", 5)?;
    site.dfs("-D fs.trash.interval=60 -rm -r /home")?;
    // This renames the trash's `Current` to a checkpoint.
    site.dfs("-D fs.trash.interval=60 -expunge")?;
    await_archived(site)?;
    let advice = follow(site, "/home/anna/file", "is in the trash")?;
    ensure!(!advice.contains("--dry-run"), "{advice}");
    await_archived(site)?;
    let again = site.expect("client", &format!("{DELETED} /home/anna/file"), 0, "all came back")?;
    ensure!(!again.contains("--apply"), "{again}");
    site.ensure_content("/home/anna/file", 5)
}

fn next_to_later_work(site: &Accident) -> Result<()> {
    site.put("/inbox/old", 6)?;
    site.dfs("-D fs.trash.interval=60 -rm /inbox/old")?;
    site.put("/inbox/new", 7)?;
    await_archived(site)?;
    let apply = format!("{DELETED} '/inbox/*' --apply --yes");
    let before = site.dfs("-ls -R /inbox /user")?;
    for options in ["", "--newer replace", "--move-aside 1-2@0"] {
        site.expect("client", &format!("{apply} {options}"), 1, "Nothing was changed")?;
    }
    ensure!(site.dfs("-ls -R /inbox /user")? == before, "a file was moved without a choice");
    site.expect("client", &format!("{apply} --newer keep"), 0, "are in place")?;
    ensure!(!site.dfs("-ls /inbox")?.contains("/."), "a hidden directory is left");
    site.ensure_content("/inbox/old", 6)?;
    site.ensure_content("/inbox/new", 7)
}

/// The snapshot and the edit log have only the length from before the append.
fn reopened_file(site: &Accident) -> Result<()> {
    let steps = "create /log 1; snapshot /.snapshot/s; reopen /log 2; rm /log";
    site.hosts.client().call(&["replay", URI, "/appended", steps])?;
    await_archived(site)?;
    site.expect("client", &format!("{DELETED} /appended --apply --yes"), 1, "were open").map(drop)
}

/// Runs the commands that `--deleted` prints, and replaces all newer files.
fn follow(site: &Accident, path: &str, text: &str) -> Result<String> {
    let advice = site.expect("client", &format!("{DELETED} {path}"), 0, text)?;
    ensure!(advice.lines().count() <= SCREEN_LINES, "{advice}");
    let mut command = advice.lines().last().context("no command")?.to_owned();
    if advice.contains("newer file") {
        let question = site.expect("client", &command, 1, "Nothing was changed")?;
        question.lines().last().context("no command")?.clone_into(&mut command);
    }
    site.expect("client", &command, 2, "add --yes")?;
    site.expect("client", &format!("{command} --yes"), 0, "Recovered")?;
    Ok(advice)
}

fn await_archived(site: &Accident) -> Result<()> {
    site.expect("client", "journalnode archive --to $PLACE --once", 0, "archived up to").map(drop)
}

fn report_a_stopped_backup(site: &mut Accident) -> Result<()> {
    for node in QUORUM {
        site.await_output(node, "journalnode status", "3 of 3 in sync")?;
        site.hosts.end(node, UserProcess::JournalNode)?;
        site.hosts.start_journalnode(node)?;
        site.hosts.await_listening(node)?;
    }
    site.await_output("nn01", "zkfc-rs status", "backup at").map(drop)
}

fn expire_snapshots(site: &Accident) -> Result<()> {
    site.dfs("-mkdir /logs")?;
    let _archiver =
        site.start_archiver("--snapshot /logs --snapshot-interval 1s --snapshot-keep 2s")?;
    let first = await_snapshots(site, "/logs", |names| !names.is_empty())?;
    site.dfs("-createSnapshot /logs journalnode-by-hand")?;
    let second = await_snapshots(site, "/logs", |names| !names.contains(&first[0]))?;
    let third = await_snapshots(site, "/logs", |names| !names.contains(&second[0]))?;
    ensure!(third.len() <= 6 && third.iter().any(|name| name.ends_with("by-hand")), "{third:?}");
    Ok(())
}

fn await_snapshots(
    site: &Accident,
    directory: &str,
    is_awaited: impl Fn(&[String]) -> bool,
) -> Result<Vec<String>> {
    wait_until("the snapshots", WAIT_TIMEOUT, || {
        let listing = site.dfs(&format!("-ls {directory}/.snapshot"))?;
        let names = listing.lines().filter_map(|line| line.split_once("/.snapshot/"));
        let names: Vec<_> = names.map(|(_, name)| name.to_owned()).collect();
        Ok(is_awaited(&names).then_some(names))
    })
}
