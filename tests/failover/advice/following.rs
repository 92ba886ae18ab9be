//! Whether the tools notice a standby that does not follow the edit log, with Hadoop's default
//! periods.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::Value;
use system_tests::cluster::UserHosts;
use system_tests::hadoop::{FailoverControllerKind, JournalNodeKind, Site};
use system_tests::lab::PacketFilter;
use system_tests::process::{WorkDir, wait_until};

/// The roll period, one tailing period until the roll, three more, and the cache of metrics.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(120 + 4 * 60 + 30);

/// Long enough for four rolls and a checkpoint.
const WATCH_TIME: Duration = Duration::from_secs(600);

const STATUS_INTERVAL: Duration = Duration::from_secs(3);

fn start(
    root: &Path,
    site: &Site,
    controllers: FailoverControllerKind,
    journalnodes: JournalNodeKind,
) -> Result<UserHosts> {
    let mut hosts = UserHosts::builder(root)
        .with_default_ticks()
        .journalnodes([journalnodes; 3])
        .controllers([controllers; 2])
        .set_all(site)
        .build()?;
    hosts.bring_up()?;
    hosts.start_datanode("node1")?;
    wait_until("a healthy cluster", DETECTION_TIMEOUT, || {
        Ok((verdict(&hosts)?["level"] == "ok").then_some(()))
    })?;
    Ok(hosts)
}

fn verdict(hosts: &UserHosts) -> Result<Value> {
    std::thread::sleep(STATUS_INTERVAL);
    let mut status: Value =
        serde_json::from_str(&hosts.tool_output("client", "zkfc-rs", &["status", "--json"])?)?;
    Ok(status["nameservices"][0]["verdict"].take())
}

/// Hadoop's ZKFC reports nothing about its host, so only the standby's progress shows the fault.
fn notice_without_cause(root: &Path, journalnodes: JournalNodeKind) -> Result<()> {
    let hosts = start(root, &Site::new(), FailoverControllerKind::Java, journalnodes)?;
    let mut filter = PacketFilter::default();
    for node in system_tests::cluster::QUORUM {
        filter.reject_packets(hosts.lab.host("nn02")?, hosts.lab.host(node)?, Some(8480))?;
    }
    let found = wait_until("the alarm", DETECTION_TIMEOUT, || {
        let verdict = verdict(&hosts)?;
        Ok((verdict["margins"]["namenodes"]["spare"] == 0).then(|| verdict.to_string()))
    })?;
    ensure!(
        found.contains("nn2 is not following the edit log") && found.contains(":8480"),
        "{found}"
    );
    ensure!(hosts.tool("client", &["doctor"]).is_err(), "doctor finds nothing");
    filter.remove()?;
    wait_until("the end of the alarm", DETECTION_TIMEOUT, || {
        Ok((verdict(&hosts)?["level"] == "ok").then_some(()))
    })
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_standby_that_stays_behind_is_noticed_with_journalnode() {
    WorkDir::run("failover.following.rust", |root| {
        notice_without_cause(root, JournalNodeKind::Rust)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_standby_that_stays_behind_is_noticed_with_hadoops_journalnodes() {
    WorkDir::run("failover.following.java", |root| {
        notice_without_cause(root, JournalNodeKind::Java)
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_busy_healthy_standby_raises_no_alarm() {
    WorkDir::run("failover.following.busy", |root| {
        let mut site = Site::new();
        site.set("dfs.namenode.plugins", "LargeClusterPlugin").set("test.edits-per-second", 4000);
        let hosts = start(root, &site, FailoverControllerKind::Rust, JournalNodeKind::Rust)?;
        let begun = Instant::now();
        let mut polls = 0;
        while begun.elapsed() < WATCH_TIME {
            let verdict = verdict(&hosts)?;
            ensure!(verdict["margins"]["namenodes"]["spare"] == 1, "{verdict}");
            polls += 1;
        }
        let log = std::fs::read_to_string(hosts.lab.host("nn02")?.log("namenode"))?;
        let checkpoints = log.matches("Triggering checkpoint").count();
        println!("{polls} polls and {checkpoints} checkpoints");
        ensure!(checkpoints > 0, "the cluster was not busy");
        Ok(())
    });
}
