//! A partial or complete ZooKeeper outage must not change the state of any NameNode.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hadoop_proto::common::HaServiceStateProto::{Active, Standby};
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::hadoop::Site;
use system_tests::process::{WorkDir, wait_until};
use system_tests::zookeeper::{Chroot, ZooKeeperEnsemble, ZooKeeperServer, start_proxy};

use super::outage::fc_021_a_lost_leader_and_a_lost_majority_cost_no_session;
use crate::fixture::block_on;
use crate::namenode::{Controlled, SESSION};
use crate::process::tools::check_operator_tools;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// All checks that need several servers share a single ensemble.
#[test]
fn a_lost_leader_and_a_lost_majority_cost_no_failover() {
    WorkDir::run("failover.ensemble", |root| {
        let mut ensemble = ZooKeeperEnsemble::start(root)?;
        ensure!(ensemble.server(3).mode()? == "observer");
        let mut controlled = Controlled::new(root, ensemble.quorum(), Rust, &Site::new())?;
        controlled.start()?;
        let session = controlled.znodes()?.lock_session()?;
        block_on(check_operator_tools(&mut ensemble)).context("tools")?;
        let lost = fc_021_a_lost_leader_and_a_lost_majority_cost_no_session(&mut ensemble);
        block_on(lost).context("sessions")?;
        controlled.await_active(0)?;
        ensure!(controlled.znodes()?.lock_session()? == session, "the lock changed hands");
        freeze(&mut ensemble, &controlled).context("frozen")?;
        ensure!(!controlled.states(0)[1..].contains(&Standby), "nn1 was made standby");
        ensure!(!controlled.states(1).contains(&Active), "nn2 was made active");
        ensure_both_take_part(&mut controlled, 0)
    });
}

/// Suspends all voters for several session timeouts. The first server to resume expires every
/// session before any client reconnects, which releases the lock.
fn freeze(ensemble: &mut ZooKeeperEnsemble, controlled: &Controlled) -> Result<()> {
    (0..3).try_for_each(|voter| ensemble.server(voter).pause())?;
    sleep(SESSION * 3);
    (0..3).try_for_each(|voter| ensemble.server(voter).resume())?;
    // For one session timeout, the standby leaves the lock to the active NameNode's controller.
    sleep(SESSION);
    wait_until("the lock to be held", WAIT_TIMEOUT, || {
        Ok(controlled.znodes()?.lock_session()?.is_some().then_some(()))
    })
}

/// Kills the active NameNode; the other one must take over.
fn ensure_both_take_part(controlled: &mut Controlled, active: usize) -> Result<()> {
    for controller in &mut controlled.controllers {
        ensure!(controller.daemon()?.exited()?.is_none(), "a controller gave up");
    }
    controlled.kill_namenode(active);
    controlled.await_active(1 - active)
}

// FC-019
#[test]
fn zkfc_rs_waits_for_zookeeper_and_rejoins_the_election() {
    WorkDir::run("failover.zookeeper_gone", |root| {
        let mut server = ZooKeeperServer::new("zookeeper", root)?;
        server.start()?;
        let mut controlled = Controlled::new(root, server.address(), Rust, &Site::new())?;
        controlled.start()?;
        server.kill()?;
        // The restart makes the controller leave the election and then try to rejoin.
        controlled.restart_namenode(0)?;
        wait_until("a complaint", WAIT_TIMEOUT, || {
            let log = controlled.controllers[0].logged()?;
            Ok(log.contains("cannot open a ZooKeeper session").then_some(()))
        })?;
        server.start()?;
        let one_active = || Ok((0..2).find(|index| controlled.is_active(*index)));
        let active = wait_until("an active NameNode", WAIT_TIMEOUT, one_active)?;
        controlled.await_active(active)?;

        lose_data(root, &mut server)?;
        wait_until("the active NameNode to be noticed", WAIT_TIMEOUT, || {
            let log = controlled.controllers[active].logged()?;
            Ok(log.contains("this NameNode is active; recreating the").then_some(()))
        })?;
        // The active NameNode has not changed, and can be replaced.
        controlled.await_active(active)?;
        ensure_both_take_part(&mut controlled, active)
    });
}

#[test]
fn hadoop_zkfc_exits_without_zookeeper_and_leaves_its_namenode_standby() {
    WorkDir::run("failover.zookeeper_gone_java", |root| {
        let server = Chroot::create()?;
        let (proxy, proxied) = start_proxy(server.address())?;
        let mut site = Site::new();
        // The retries are five seconds apart.
        site.set("ha.failover-controller.active-standby-elector.zk.op.retries", 1);
        let mut controlled = Controlled::new(root, &proxied, Java, &site)?;
        controlled.controllers[0].start()?;
        controlled.await_active(0)?;
        proxy.block();
        controlled.restart_namenode(0)?;
        let ended = controlled.controllers[0].daemon()?.await_exit(WAIT_TIMEOUT)?;
        ensure!(!ended.success(), "{ended}");
        ensure!(controlled.states(0) == [Standby], "{:?}", controlled.states(0));
        Ok(())
    });
}

/// Restarts ZooKeeper without its data.
fn lose_data(root: &Path, server: &mut ZooKeeperServer) -> Result<()> {
    server.kill()?;
    fs::remove_dir_all(root.join("zookeeper/data/version-2"))?;
    server.start()
}
