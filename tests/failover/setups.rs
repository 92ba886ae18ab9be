//! Whole clusters that are set up differently: with Kerberos, and with an old and the newest
//! release of Hadoop.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::Value;
use system_tests::cluster::Cluster;
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::hadoop::{Release, Version, http_body};
use system_tests::process::{WorkDir, wait_until};
use system_tests::versions::try_release;

use crate::kinds::or_java;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// Checks that the overview reaches all servers with the tickets of the controller.
fn ensure_seen(cluster: &Cluster) -> Result<()> {
    let overview = http_body(cluster.controllers[1].http_address()?, "/overview.json")?;
    let overview: Value = serde_json::from_slice(&overview)?;
    let nameservice = &overview["nameservices"][0];
    let nodes = [&nameservice["journal"]["nodes"], &nameservice["namenodes"]];
    let states =
        nodes.map(|nodes| nodes.as_array().into_iter().flatten().map(|node| &node["state"]));
    let states: Vec<_> = states.into_iter().flatten().collect();
    ensure!(states == ["ok", "ok", "ok", "active", "standby"], "{overview:#}");
    ensure!(nameservice["election"].is_object(), "{overview:#}");
    Ok(())
}

/// A secure cluster: all connections use Kerberos, including those to ZooKeeper.
// FC-088, FC-107
#[test]
fn kerberos() {
    WorkDir::run("failover.kerberos", |root| {
        // On a busy machine a JVM is slow to get its first ticket, and a shorter session would
        // expire.
        let timeout = ("ha.zookeeper.session-timeout.ms", 15_000);
        let builder = Cluster::builder(root)
            .controllers([Java, or_java(Rust)])
            .with_own_realm()
            .set(timeout.0, timeout.1);
        let builder = builder.set("dfs.ha.zkfc.rs.self-fencing", true);
        let mut cluster = builder.set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0").build()?;
        cluster.bring_up()?;
        wait_until("a complete overview", WAIT_TIMEOUT, || ensure_seen(&cluster).map(Some))?;
        let load = cluster.start_and_await_load("secure")?;
        // Each controller receives a call from haadmin, and calls the other controller.
        for (from, to, active) in [("nn1", "nn2", 1), ("nn2", "nn1", 0)] {
            cluster.client()?.fail_over(from, to)?;
            cluster.await_active(active)?;
            cluster.await_state(1 - active, "standby")?;
        }
        let asked = &cluster.controllers[1];
        asked.run(&["status"])?;
        ensure!(asked.logged()?.contains("nn1 is active; see below"), "{}", asked.logged()?);
        // The exit status is ignored: `doctor` also tries ssh, which may time out on a busy
        // machine.
        asked.run(&["doctor"])?;
        ensure!(asked.logged()?.contains("3 of 3 responding"), "JournalNodes: {}", asked.logged()?);
        cluster.namenodes[0].kill()?;
        cluster.await_active(1)?;
        cluster.controllers[0].kill()?;
        cluster.controllers[0].become_kind(or_java(Rust));
        cluster.recover(0)?;
        // Self-fencing polls the JournalNodes only once another controller could rely on the lease.
        wait_until("the NameNode to be guarded", WAIT_TIMEOUT, || {
            let log = cluster.controllers[1].logged()?;
            let is_guarded = log.contains("self-fencing is enabled") || or_java(Rust) == Java;
            Ok(is_guarded.then_some(()))
        })?;
        // All daemons already have tickets, so a KDC outage must not terminate any of them.
        cluster.kdc()?.stop()?;
        load.await_more(500)?;
        cluster.kdc()?.resume()?;
        ensure!(cluster.namenodes[1].state()? == "active");
        cluster.conclude(&load, 1)
    });
}

#[test]
fn hadoop_2_7() {
    ensure_served(Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) });
}

#[test]
fn hadoop_3_5() {
    ensure_served(Release { hadoop: Version(3, 5, 0), zookeeper: Version(3, 9, 7) });
}

/// Does everything that `scripts/versions` does, on one release.
fn ensure_served(release: Release) {
    let name = format!("failover.versions.{}", release.hadoop);
    WorkDir::run(&name, |root| try_release(root, release, or_java(Rust))?.ensure_passed());
}
