//! A backup right after `-rollingUpgrade prepare`, a restore point inside the upgrade, and a standby
//! that misses the rollback.

use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use system_tests::cluster::UserProcess;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Release, Site, Version};
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{Accident, WAIT_TIMEOUT};

const STARTED: [&str; 2] = ["-rollingUpgrade", "started"];
const ARCHIVE: &str = "journalnode archive --to $PLACE --once";

fn query(site: &Accident) -> Result<String> {
    site.hosts.client().dfsadmin(&["-rollingUpgrade", "query"])
}

pub(super) fn prepare_upgrade(site: &Accident) -> Result<()> {
    site.hosts.client().dfsadmin(&["-rollingUpgrade", "prepare"])?;
    wait_until("the rollback image", WAIT_TIMEOUT, || {
        Ok(query(site)?.contains("Proceed").then_some(()))
    })
}

fn hadoop_2_7() -> Site {
    let mut site = Site::new();
    site.with_release(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
    site
}

#[test]
fn a_standby_that_missed_a_rollback_is_reported_and_repaired() {
    miss_a_rollback("failover.restore.missed_rollback", Site::new(), JournalNodeKind::Rust);
}

#[test]
fn a_standby_that_missed_a_rollback_is_reported_with_the_journalnodes_of_hadoop_2_7() {
    miss_a_rollback("failover.restore.missed_rollback_2_7", hadoop_2_7(), JournalNodeKind::Java);
}

fn miss_a_rollback(name: &str, mut settings: Site, journalnodes: JournalNodeKind) {
    // The diverged standby may exit when it reads the new history, so it must not request a roll.
    settings.set("dfs.ha.log-roll.period", 3600);
    WorkDir::run(name, |root| {
        let mut site = Accident::prepare(root, settings, Rust, journalnodes)?;
        prepare_upgrade(&site)?;
        site.dfs(&format!("-mkdir -p {}", "/discarded".repeat(50)))?;
        // This gives nn2 a checkpoint of the history that the rollback discards.
        site.expect("client", "zkfc-rs failover nn2", 0, "nn2")?;
        site.save_namespace()?;

        site.stop_namenodes()?;
        site.start_namenode("nn01", &["-rollingUpgrade", "rollback"], "active")?;
        site.dfs("-mkdir /kept")?;
        site.hosts.start_namenode("nn02")?;
        site.hosts.await_state("nn2", "standby")?;
        let status = site.expect("client", "zkfc-rs status", 1, "nn2 has diverged")?;
        ensure!(status.contains("DIVERGED"), "{status}");
        site.expect("client", "zkfc-rs failover nn2", 1, "has diverged")?;

        site.hosts.kill("nn01", UserProcess::NameNode)?;
        let (_, status) = site.try_run("client", "zkfc-rs status")?;
        ensure!(status.contains("DIVERGED") && status.contains("stop nn2 now"), "{status}");
        // Any other command, such as a start of the controller, could promote nn2.
        let commands: Vec<_> = status.lines().filter(|line| line.starts_with("     on ")).collect();
        let [script, unit] = commands[..] else { bail!("{status}") };
        ensure!(script.ends_with("stop namenode"), "{status}");
        ensure!(unit.ends_with("systemctl stop hdfs-ha-namenode"), "{status}");

        site.hosts.start_controller("nn02", Rust)?;
        await_refused_takeover(&site)?;
        site.hosts.start_namenode("nn01")?;
        site.hosts.await_state("nn1", "active")?;
        outgrow_the_evidence(&mut site)?;

        // The controller of nn2 keeps running during the repair.
        site.hosts.kill("nn02", UserProcess::NameNode)?;
        site.expect("nn02", "hdfs namenode -bootstrapStandby -force", 0, "")?;
        site.hosts.start_namenode("nn02")?;
        site.await_output("client", "zkfc-rs status", "HDFS can tolerate the loss")?;
        site.expect("client", "zkfc-rs failover nn2", 0, "nn2")?;
        let listing = site.dfs("-ls /")?;
        ensure!(listing.contains("/kept") && !listing.contains("/discarded"), "{listing}");
        Ok(())
    });
}

/// Checks that nn2 stays a standby after the journal has grown past its last transaction, and after
/// its controller has restarted.
fn outgrow_the_evidence(site: &mut Accident) -> Result<()> {
    site.dfs(&format!("-mkdir -p {}", "/kept".repeat(100)))?;
    site.hosts.end("nn02", UserProcess::Controller)?;
    site.hosts.start_controller("nn02", Rust)?;
    site.await_output("client", "zkfc-rs status", "DIVERGED")?;
    site.expect("nn01", "zkfc-rs doctor", 1, "without losing data")?;
    let (_, output) = site.try_run("client", "hdfs haadmin -failover nn1 nn2")?;
    ensure!(output.contains("has diverged"), "{output}");

    site.hosts.end("nn01", UserProcess::Controller)?;
    await_refused_takeover(site)?;
    ensure!(site.hosts.active() == Some("nn01"), "nn1 was demoted");
    site.hosts.start_controller("nn01", Rust)
}

#[test]
fn a_diverged_standby_is_refused_on_a_busy_cluster() {
    miss_a_rollback_under_load("failover.restore.busy_rollback", Site::new());
}

#[test]
fn a_diverged_standby_is_refused_on_a_busy_cluster_with_hadoop_2_7() {
    miss_a_rollback_under_load("failover.restore.busy_rollback_2_7", hadoop_2_7());
}

/// The journal has grown past the standby's last transaction before the standby starts.
fn miss_a_rollback_under_load(name: &str, mut settings: Site) {
    settings.set("dfs.ha.tail-edits.period", 1).set("dfs.replication", 1);
    WorkDir::run(name, |root| {
        let mut site = Accident::prepare(root, settings.clone(), Rust, JournalNodeKind::Rust)?;
        prepare_upgrade(&site)?;
        site.dfs(&format!("-mkdir -p {}", "/discarded".repeat(50)))?;
        site.expect("client", "zkfc-rs failover nn2", 0, "nn2")?;
        site.save_namespace()?;

        site.stop_namenodes()?;
        site.start_namenode("nn01", &["-rollingUpgrade", "rollback"], "active")?;
        // These edits do not depend on each other, so the standby can apply any suffix of them.
        let directories: Vec<_> = (0..200).map(|number| format!("/kept{number}")).collect();
        site.dfs(&format!("-mkdir {}", directories.join(" ")))?;
        site.dfsadmin("nn01", "-rollEdits")?;
        site.start_namenode("nn02", &STARTED, "standby")?;
        wait_until("the finding", WAIT_TIMEOUT, || {
            site.dfsadmin("nn01", "-rollEdits")?;
            Ok(site.try_run("client", "zkfc-rs status")?.1.contains("DIVERGED").then_some(()))
        })?;
        site.hosts.kill("nn01", UserProcess::NameNode)?;
        await_refused_takeover(&site)?;

        site.hosts.start_namenode("nn01")?;
        site.hosts.await_state("nn1", "active")?;
        site.hosts.kill("nn02", UserProcess::NameNode)?;
        site.expect("nn02", "hdfs namenode -bootstrapStandby -force", 0, "")?;
        site.hosts.start_namenode("nn02")?;
        site.await_output("client", "zkfc-rs failover nn2 && echo switched", "switched")?;
        site.dfs("-test -d /kept0")?;

        finalize_beside_a_lagging_standby(&mut site, settings)
    });
}

/// Checks that nn1 takes over although it has not read the edit that finalizes an upgrade.
fn finalize_beside_a_lagging_standby(site: &mut Accident, mut settings: Site) -> Result<()> {
    prepare_upgrade(site)?;
    site.hosts.kill("nn01", UserProcess::NameNode)?;
    site.hosts.reconfigure(settings.set("dfs.ha.tail-edits.period", 3600))?;
    site.hosts.start_namenode_with("nn01", &STARTED)?;
    site.hosts.await_state("nn1", "standby")?;
    site.hosts.client().dfsadmin(&["-rollingUpgrade", "finalize"])?;
    site.hosts.await_logged("nn01", "still reports a rolling upgrade")?;
    site.await_output("client", "zkfc-rs status", "nn1 may not be ready")?;
    let (_, status) = site.try_run("client", "zkfc-rs status")?;
    ensure!(status.contains("healthy  unknown") && !status.contains("no problem"), "{status}");
    site.expect("client", "zkfc-rs failover nn1", 1, "may have missed a rollback")?;
    // The controller repeats its check several times during this period.
    sleep(Duration::from_secs(10));
    site.hosts.kill("nn02", UserProcess::NameNode)?;
    site.hosts.await_state("nn1", "active")
}

/// A NameNode that is bootstrapped during an upgrade reports none, although nothing was rolled back.
#[test]
fn a_standby_is_not_refused_beside_a_namenode_that_was_bootstrapped_during_the_upgrade() {
    let mut settings = hadoop_2_7();
    settings.set("dfs.ha.tail-edits.period", 1).set("dfs.replication", 1);
    WorkDir::run("failover.restore.bootstrap_in_upgrade", |root| {
        let mut site = Accident::prepare(root, settings.clone(), Rust, JournalNodeKind::Rust)?;
        prepare_upgrade(&site)?;
        site.save_namespace()?;
        site.hosts.kill("nn02", UserProcess::NameNode)?;
        site.expect("nn02", "hdfs namenode -bootstrapStandby -force", 0, "")?;
        site.hosts.start_namenode("nn02")?;
        site.await_output("client", "zkfc-rs failover nn2 && echo switched", "switched")?;
        // The period covers two regular checks, and the standby passes the active NameNode in each.
        for _ in 0..8 {
            site.dfsadmin("nn02", "-rollEdits")?;
            sleep(Duration::from_secs(4));
        }
        let status = site.try_run("client", "zkfc-rs status")?.1;
        ensure!(!status.contains("DIVERGED"), "{status}");
        site.hosts.kill("nn02", UserProcess::NameNode)?;
        site.hosts.await_state("nn1", "active")
    });
}

/// Waits until the lock is free, and the controller of nn2 has logged that it does not take the lock.
fn await_refused_takeover(site: &Accident) -> Result<()> {
    let znodes = site.hosts.look_at_znodes()?;
    let is_promoted = || site.hosts.active() == Some("nn02");
    wait_until("the decision about nn2", WAIT_TIMEOUT, || {
        let log = std::fs::read_to_string(site.hosts.lab.host("nn02")?.log("zkfc"))?;
        let has_refused = log.contains("not requesting the lock yet, because the NameNode has div");
        Ok((is_promoted() || has_refused && znodes.lock_holder()?.is_none()).then_some(()))
    })?;
    ensure!(!is_promoted(), "the diverged standby was promoted");
    Ok(())
}

#[test]
fn a_point_inside_a_rolling_upgrade_from_hadoop_2_7_is_restored() {
    WorkDir::run("failover.restore.rolling_upgrade", |root| {
        let mut site = Accident::prepare(root, hadoop_2_7(), Rust, JournalNodeKind::Rust)?;
        site.put("/before", 1)?;
        prepare_upgrade(&site)?;
        site.expect("nn01", ARCHIVE, 0, "archived up to")?;

        site.stop_namenodes()?;
        Release::of_this_run()?.write(site.hosts.conf())?;
        site.install_commands()?;
        site.start_namenode("nn01", &STARTED, "active")?;
        site.dfsadmin("nn01", "-safemode leave")?;
        site.dfs("-mkdir /during")?;
        site.save_namespace()?;
        site.expect("nn01", ARCHIVE, 0, "archived the fsimage")?;

        site.stop_namenodes()?;
        let restore = "journalnode restore --from $PLACE --in-place --yes";
        let output = site.expect("nn01", restore, 0, "-rollingUpgrade started")?;
        ensure!(output.contains("saved the old journal in"), "{output}");
        site.start_namenode("nn01", &STARTED, "active")?;
        site.join_and_finish("nn02", &STARTED)?;
        site.ensure_content("/before", 1)?;
        site.dfs("-test -d /during")?;
        ensure!(query(&site)?.contains("Proceed"), "the rollback image is forgotten");
        let finalized = site.hosts.client().dfsadmin(&["-rollingUpgrade", "finalize"])?;
        ensure!(finalized.contains("Rolling upgrade is finalized"), "{finalized}");
        Ok(())
    });
}
