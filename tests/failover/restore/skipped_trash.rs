//! The whole way back from a deletion that has bypassed both the trash and the snapshots.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result, ensure};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Release, Site, Version};
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{Accident, URI, WAIT_TIMEOUT};

const RESTORE: &str = "journalnode restore --from $PLACE";
const ARCHIVE: &str = "journalnode archive --to $PLACE --once";

/// With the settings below, the DataNode needs more than four minutes to delete this many files.
const FILES: usize = 200;

#[test]
fn safe_mode_and_a_restore_save_the_remaining_blocks_on_hadoop_2_7() {
    let release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
    run("failover.restore.skipped_trash.2.7", release);
}

#[test]
fn safe_mode_and_a_restore_save_the_remaining_blocks_on_hadoop_3_4() {
    run("failover.restore.skipped_trash.3.4", Release::UNDER_TEST);
}

fn run(name: &str, release: Release) {
    let mut settings = Site::new();
    settings.with_release(release).set("dfs.block.invalidate.limit", 1);
    // Hadoop 3 raises that limit to 20 for each second of the heartbeat interval.
    settings.set("dfs.heartbeat.interval", 1).set("dfs.namenode.redundancy.interval.seconds", 30);
    WorkDir::run(name, |root| {
        let mut site = Accident::prepare(root, settings, Rust, JournalNodeKind::Rust)?;
        site.hosts.client().call(&["small-files", URI, "/data/big", &FILES.to_string()])?;
        site.expect("client", ARCHIVE, 0, "archived")?;
        let reloads = delete_and_reload(&site)?;
        let dry_run = stop_the_deletion(&site)?;
        let saved = replicas(&site)?;
        site.stop_namenodes()?;
        restore(&site, &dry_run.replace("--without ", &format!("--without {reloads},")))?;
        site.start_namenode("nn01", &[], "active")?;
        site.expect("nn02", "journalnode restore --join", 0, "has the restored namespace")?;
        site.start_namenode("nn02", &[], "standby")?;
        let damaged = find_damaged_files(&site)?;
        site.expect("client", "journalnode restore --finish --yes --force", 0, "is finished")?;
        ensure!(replicas(&site)? == saved, "a block was deleted after safe mode had begun");
        ensure!(!saved.is_empty() && saved.len() < FILES, "{} files were saved", saved.len());
        let lost = (0..FILES).filter(|file| !saved.contains(file));
        let lost: BTreeSet<_> = lost.map(|file| format!("/data/big/day=0/part-{file}")).collect();
        ensure!(damaged == lost, "fsck lists {damaged:?} instead of {lost:?}");
        site.dfs(&format!("-rm -skipTrash {}", Vec::from_iter(damaged).join(" ")))?;
        check_files(&site, &saved)
    });
}

#[test]
fn blocks_that_outlive_the_queue_of_deletions_are_reported_and_restored() {
    WorkDir::run("failover.restore.skipped_trash.failover", |root| {
        let mut settings = Site::new();
        settings.with_release(Release::of_this_run()?).set("dfs.namenode.safemode.extension", 0);
        // No NameNode sends a deletion, so the scenario does not race with the DataNode.
        settings.set("dfs.namenode.startup.delay.block.deletion.sec", 3600);
        let mut site = Accident::prepare(root, settings, Rust, JournalNodeKind::Rust)?;
        site.hosts.client().call(&["small-files", URI, "/data/big", "20"])?;
        site.expect("client", ARCHIVE, 0, "archived")?;
        site.dfs("-rm -r -skipTrash /data/big")?;
        site.expect("client", ARCHIVE, 0, "archived")?;
        let search = format!("{RESTORE} --deleted /data/big");
        site.expect("client", &search, 0, "queue of deletions has")?;
        for target in ["nn2", "nn1"] {
            let failover = format!("zkfc-rs failover {target} && echo switched");
            site.await_output("client", &failover, "switched")?;
            let advice = site.expect("client", &search, 0, "URGENT: /data/big")?;
            ensure!(advice.contains("(a failover or a restart"), "{advice}");
        }
        site.stop_namenodes()?;
        site.start_namenode("nn01", &[], "active")?;
        let advice = site.expect("client", &search, 0, "URGENT: /data/big")?;
        let dry_run = advice.lines().find(|it| it.contains("--without")).context("no restore")?;
        site.stop_namenodes()?;
        site.expect("nn01", &dry_run.replace("--dry-run", "--in-place --yes"), 0, "restored")?;
        site.start_namenode("nn01", &[], "active")?;
        site.join_and_finish("nn02", &[])?;
        let read = site.dfs("-cat /data/big/day=0/*")?;
        let found: BTreeSet<_> = read.trim().as_bytes().chunks(1000).map(file_number).collect();
        ensure!(found == (0..20).map(Some).collect(), "{found:?} can be read");
        Ok(())
    });
}

/// Reloads small tables after deletions that a snapshot covers, and returns those deletions. The
/// fsimage has the old files, and the output of a compaction.
fn delete_and_reload(site: &Accident) -> Result<String> {
    let replay = |steps| site.hosts.client().call(&["replay", URI, "/small", steps]);
    replay(
        "create /t/a 1; create /t/b 2; create /p/k=1/a 3; create /c/a 4; create /c/all 5; \
         create /staged/x 6; snapshot /.snapshot/s",
    )?;
    site.save_namespace()?;
    site.expect("client", ARCHIVE, 0, "archived the fsimage")?;
    let deletions = replay(
        "!rm /t/a; !rm /t/b; !rm /p/k=1; !rm /c/a; create /t/a 7; create /t/c 8; \
         create /p/k=1/b 9; mv /staged /p/k=2; create /other/kept 10",
    )?;
    site.expect("client", ARCHIVE, 0, "archived")?;
    Ok(deletions.trim().to_owned())
}

/// Follows the advice of `--deleted`, and returns its dry run.
fn stop_the_deletion(site: &Accident) -> Result<String> {
    site.dfs("-rm -r -skipTrash /data/big")?;
    wait_until("the first deletion", WAIT_TIMEOUT, || {
        Ok((replicas(site)?.len() < FILES).then_some(()))
    })?;
    site.expect("client", ARCHIVE, 0, "archived")?;
    let covered = site.expect("client", &format!("{RESTORE} --deleted /small/t"), 0, "all can")?;
    ensure!(!covered.contains("safemode"), "{covered}");
    let search = format!("{RESTORE} --deleted /data/big");
    let advice = site.expect("client", &search, 0, "stop the deletion NOW")?;
    ensure!(advice.starts_with("URGENT: /data/big") && !advice.contains("cannot be read"));
    ensure!(site.dfsadmin("nn01", "-safemode get")?.contains("OFF"), "the tool entered safe mode");
    let follow = |action, state| {
        let mut commands = advice.lines().filter(|line| line.ends_with(action));
        commands.try_for_each(|command| site.expect("client", command, 0, state).map(drop))
    };
    follow("-safemode leave", "Safe mode is OFF")?;
    follow("-safemode enter", "Safe mode is ON")?;
    // The manual's command reaches the standby too.
    site.expect("client", "hdfs dfsadmin -safemode enter", 0, "Safe mode is ON in nn02")?;
    site.expect("client", &search, 0, "Safe mode has stopped the deletion")?;
    let dry_run = advice.lines().find(|line| line.contains("--without")).context("no restore")?;
    let preview = site.expect("client", dry_run, 0, "/data/big will be recovered (")?;
    ensure!(!preview.contains("newer"), "{preview}");
    Ok(dry_run.to_owned())
}

/// Replaces all newer files.
fn restore(site: &Accident, dry_run: &str) -> Result<()> {
    let line = dry_run.replace("--dry-run", "--in-place --yes --all");
    let question = site.expect("nn01", &line, 1, "together with 5 newer files")?;
    let command = question.lines().last().context("no command")?;
    site.expect("nn01", &format!("{command} --yes"), 0, "has been restored").map(drop)
}

/// Runs the command that `--finish` prints.
fn find_damaged_files(site: &Accident) -> Result<BTreeSet<String>> {
    let expected = format!("No replica has been reported for {} of", FILES - replicas(site)?.len());
    let refusal = wait_until("the block reports", WAIT_TIMEOUT, || {
        let refusal = site.expect("client", "journalnode restore --finish --yes", 2, &expected)?;
        Ok((!refusal.contains("still waiting")).then_some(refusal))
    })?;
    let fsck = refusal.split('`').nth(1).context("no command")?;
    let report = site.expect("client", fsck, 0, "MISSING")?;
    let paths = report.lines().filter_map(|line| Some(line.split_once(": MISSING")?.0.to_owned()));
    Ok(paths.filter(|path| !path.starts_with("/restore-in-progress-")).collect())
}

fn check_files(site: &Accident, saved: &BTreeSet<usize>) -> Result<()> {
    let read = site.dfs("-cat /data/big/day=0/*")?;
    let contents = read.trim().as_bytes().chunks(1000);
    let found: BTreeSet<_> = contents.filter_map(file_number).collect();
    ensure!(found == *saved, "{found:?} can be read instead of {saved:?}");
    // Queries skip the names that begin with a dot.
    let visible = site.dfs("-cat /small/{t,c,other}/[!.]* /small/p/[!.]*/[!.]*")?;
    let replaced = site.dfs("-cat /small/{t,c,p/k=2}/.replaced-* /small/p/.replaced-*/*")?;
    for (found, expected) in [(visible, [1, 2, 3, 4, 10]), (replaced, [5, 6, 7, 8, 9])] {
        let mut rows: Vec<u32> = found.split(',').filter_map(|row| row.parse().ok()).collect();
        rows.sort_unstable();
        ensure!(rows == expected, "{found}");
    }
    site.expect("client", "hdfs fsck /", 0, "is HEALTHY")?;
    site.expect("client", ARCHIVE, 0, "starting timeline 2")?;
    site.expect("client", "journalnode archive --to $PLACE --verify", 0, "are intact").map(drop)
}

/// Returns the files of the large table of which the DataNode has a replica.
fn replicas(site: &Accident) -> Result<BTreeSet<usize>> {
    let (mut files, mut pending) = (BTreeSet::new(), vec![site.datanode_directory()?]);
    while let Some(path) = pending.pop() {
        match fs::read_dir(&path) {
            Ok(entries) => pending.extend(entries.flatten().map(|entry| entry.path())),
            Err(_) => files.extend(fs::read(path).ok().as_deref().and_then(file_number)),
        }
    }
    Ok(files)
}

/// Each file of the large table contains its number, with 1,000 digits.
fn file_number(content: &[u8]) -> Option<usize> {
    str::from_utf8(content).ok().filter(|digits| digits.len() == 1000)?.parse().ok()
}
