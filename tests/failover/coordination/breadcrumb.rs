//! A breadcrumb that spells the local NameNode differently, and one that matches no NameNode.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use failover::zookeeper::CreateMode;
use system_tests::hadoop::FailoverControllerKind::{self, Java, Rust};
use system_tests::hadoop::Site;
use system_tests::process::{WorkDir, wait_until};
use system_tests::zookeeper::Chroot;

use crate::fixture::{node, world};
use crate::namenode::Controlled;

const PATH: &str = "/hadoop-ha/ns1/ActiveBreadCrumb";
const ATTEMPTS: usize = 5;
/// Hadoop's ZKFC always waits one second between attempts, so it stays below this total.
const WITHOUT_BACK_OFF: Duration = Duration::from_secs(1 + 2 + 4 + 8);
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn zkfc_rs_recognizes_its_own_breadcrumb_and_fences_an_unconfigured_namenode() {
    WorkDir::run("failover.breadcrumb", |root| {
        let server = Chroot::create()?;
        let expected = "no NameNode needs to be fenced; rewriting the breadcrumb";
        let mut cluster = spelled_differently(root, &server, Rust, expected)?;
        leave(&cluster, "nn9")?;
        cluster.controllers[0].start()?;
        // nn9 has the address of nn1, so it is the same NameNode under another name.
        wait_until("the failover from nn9", WAIT_TIMEOUT, || {
            let log = cluster.controllers[0].logged()?;
            Ok(log.contains("failover from ns1/nn9 to ns1/nn1 done").then_some(()))
        })?;
        cluster.await_active(0)
    });
}

#[test]
fn hadoop_zkfc_fences_its_own_namenode_and_never_backs_off() {
    WorkDir::run("failover.breadcrumb_java", |root| {
        let server = Chroot::create()?;
        let mut cluster = spelled_differently(root, &server, Java, "Should fence: NameNode at")?;
        leave(&cluster, "nn9")?;
        cluster.controllers[0].start()?;
        let await_failures = |count| {
            wait_until(&format!("failure {count}"), WAIT_TIMEOUT, || {
                let log = cluster.controllers[0].logged()?;
                let failures = log.matches("Exception handling the winning of election").count();
                Ok((failures >= count).then_some(()))
            })
        };
        await_failures(1)?;
        let begun = Instant::now();
        await_failures(ATTEMPTS)?;
        let took = begun.elapsed();
        ensure!(took < WITHOUT_BACK_OFF, "{ATTEMPTS} attempts took {took:?}");
        cluster.znodes()?.with(async |client| Ok(client.delete(PATH, None).await?))?;
        cluster.await_active(0)
    });
}

/// Returns a cluster whose nn1 became active despite a breadcrumb that spells nn1 differently. The
/// controller of nn1 has logged `expected`, and has then been killed.
// FC-008, FC-038
fn spelled_differently(
    root: &Path,
    server: &Chroot,
    kind: FailoverControllerKind,
    expected: &str,
) -> Result<Controlled> {
    let mut cluster = Controlled::new(root, server.address(), kind, &Site::new())?;
    leave(&cluster, "nn1")?;
    cluster.controllers[0].start()?;
    cluster.await_active(0)?;
    wait_until(expected, WAIT_TIMEOUT, || {
        let log = cluster.controllers[0].logged()?;
        ensure!(log.contains(expected), "{log}");
        Ok(Some(()))
    })?;
    cluster.controllers[0].kill()?;
    Ok(cluster)
}

/// Writes a breadcrumb of a NameNode of ns1 at the address of nn1.
fn leave(cluster: &Controlled, namenode: &str) -> Result<()> {
    let zkfc_port = cluster.controllers[0].rpc_address().port();
    let node = node("ns1", namenode, cluster.address(0), zkfc_port);
    cluster.znodes()?.with(async |client| {
        // The breadcrumb may not exist yet.
        let _ = client.delete(PATH, None).await;
        Ok(client.create(PATH, &node, &world(), CreateMode::Persistent).await?)
    })
}
