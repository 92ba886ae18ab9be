//! The archiver on releases and in failovers that have damaged the namespace or the archive.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::cluster::UserProcess;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Release, Site, Version};
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{Accident, URI, WAIT_TIMEOUT};

const ARCHIVE: &str = "journalnode archive --to $PLACE --once";
const RESTORE: &str = "journalnode restore --from $PLACE";

fn replay(site: &Accident, steps: &str) -> Result<String> {
    site.hosts.client().call(&["replay", URI, "/data", steps])
}

#[test]
fn no_snapshot_is_created_or_deleted_on_hadoop_2_7() {
    let mut settings = Site::new();
    settings.with_release(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
    WorkDir::run("failover.restore.unsafe_snapshots", |root| {
        let site = Accident::prepare(root, settings, Rust, JournalNodeKind::Rust)?;
        replay(&site, "mkdir /a; snapshot /.snapshot/journalnode-20260101T000000Z")?;
        let before = site.dfs("-ls /data/.snapshot")?;
        let options = "--snapshot /data --snapshot-interval 1s --snapshot-keep 1s";
        let output = site.expect("nn01", &format!("{ARCHIVE} {options}"), 2, "HDFS-13101")?;
        ensure!(output.contains("archived up to transaction"), "{output}");
        let _archiver = site.start_archiver(options)?;
        site.await_output("nn01", "zkfc-rs status", "no snapshot is created or deleted")?;
        let doctor = site.await_output("nn01", "zkfc-rs doctor", "delete no snapshot")?;
        ensure!(!doctor.contains("with --snapshot for that"), "{doctor}");
        replay(&site, "rm /a")?;
        site.await_output("client", &format!("{RESTORE} --deleted /data"), "/data/a was deleted")?;
        ensure!(site.dfs("-ls /data/.snapshot")? == before, "the snapshots have changed");
        Ok(())
    });
}

#[test]
fn a_new_archiver_deletes_no_snapshot_while_a_standby_is_silent() {
    const OLD: &str = "journalnode-20260101T000000Z";
    WorkDir::run("failover.restore.silent_standby", |root| {
        let mut site = Accident::prepare(root, Site::new(), Rust, JournalNodeKind::Rust)?;
        replay(&site, &format!("mkdir /a; snapshot /.snapshot/{OLD}"))?;
        site.hosts.kill("nn02", UserProcess::NameNode)?;
        let options = "--snapshot /data --snapshot-interval 1s --snapshot-keep 1s";
        wait_until("the first snapshot to expire", WAIT_TIMEOUT, || {
            let (status, output) = site.try_run("nn01", &format!("{ARCHIVE} {options}"))?;
            let is_reported = status == 2 && output.contains("release of nn2 is unknown");
            let listing = site.dfs("-ls /data/.snapshot")?;
            Ok((is_reported || !listing.contains(OLD)).then_some(()))
        })?;
        let listing = site.dfs("-ls /data/.snapshot")?;
        ensure!(listing.contains(OLD), "the snapshot was deleted");
        ensure!(listing.matches("journalnode-").count() > 1, "no snapshot was created");
        site.hosts.start_namenode_with("nn02", &[])?;
        site.hosts.await_state("nn2", "standby")?;
        site.expect("nn01", &format!("{ARCHIVE} {options}"), 0, "archived")?;
        ensure!(!site.dfs("-ls /data/.snapshot")?.contains(OLD), "the snapshot was kept");
        Ok(())
    });
}

#[test]
fn a_self_fencing_failover_is_not_taken_for_a_restore() {
    WorkDir::run("failover.restore.power_loss", |root| {
        let site = Accident::prepare(root, Site::with_self_fencing(), Rust, JournalNodeKind::Rust)?;
        let _archiver = site.start_archiver("")?;
        site.await_output("client", &format!("{RESTORE} --list"), "timeline 1")?;
        let deletion = replay(&site, "mkdir /old; !rm /old")?;
        site.save_namespace()?;
        replay(&site, "mkdir /before")?;
        site.hosts.await_logged("nn01", "self-fencing is enabled")?;
        // With this route, the archiver does not wait for the lost NameNode.
        let lost = site.hosts.lab.host("nn01")?.address();
        site.expect("client", &format!("ip route add unreachable {lost}"), 0, "")?;
        site.hosts.lab.power_off("nn01")?;
        site.hosts.await_state("nn2", "active")?;
        site.expect("nn02", "hdfs dfs -fs hdfs://nn02:8020 -mkdir /after", 0, "")?;
        site.expect("nn02", "hdfs dfs -fs hdfs://nn02:8020 -rmdir /after", 0, "")?;
        site.await_output("client", &format!("{RESTORE} --deleted /after"), "/after was deleted")?;
        let log = fs::read_to_string(root.join("archiver.log"))?;
        ensure!(!log.contains("restored") && !log.contains("diverged"), "{log}");
        let undo = format!("{RESTORE} --without {deletion} --dry-run");
        site.expect("client", &undo, 0, "No archived transactions will be discarded").map(drop)
    });
}

#[test]
fn a_compressed_parallel_fsimage_of_hadoop_3_5_is_read() {
    let mut settings = Site::new();
    settings
        .with_release(Release { hadoop: Version(3, 5, 0), zookeeper: Version(3, 9, 7) })
        .set("dfs.image.compress", true)
        .set("dfs.image.parallel.load", true)
        .set("dfs.image.parallel.inode.threshold", 1);
    WorkDir::run("failover.restore.parallel_fsimage", |root| {
        let site = Accident::prepare(root, settings, Rust, JournalNodeKind::Rust)?;
        (0..50).try_for_each(|number| replay(&site, &format!("mkdir /{number}/a")).map(drop))?;
        site.save_namespace()?;
        site.expect("nn01", ARCHIVE, 0, "archived the fsimage")?;
        site.expect("nn01", ARCHIVE, 0, "archived")?;
        let deletion = replay(&site, "!rm /49/a; mkdir /49/a")?;
        site.expect("nn01", ARCHIVE, 0, "archived")?;
        let undo = format!("{RESTORE} --without {deletion} --recover-into /data/48 --dry-run");
        site.expect("nn01", &undo, 0, "as /data/48/recovered-").map(drop)
    });
}
