//! An operator fails over, or stops and replaces controllers, while other applications share the
//! ZooKeeper. One of the controllers is Hadoop's ZKFC.

use std::net::SocketAddrV4;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hadoop_health::overview::Overview;
use hadoop_peers::state::{JournalNode, SyncState};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, Load};
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::hadoop::{FENCE_BY_COMMAND, Site, http_body};
use system_tests::process::{WorkDir, wait_until};
use system_tests::zookeeper::Chroot;

use crate::coordination::access::{neighbours, only_hdfs};
use crate::fixture::{ACL, AUTH};
use crate::kinds::or_java;
use crate::lost_active::faults::take_over;
use crate::namenode::{self, Controlled};

/// Longer than a restart on a busy machine, and long enough to distinguish a reload from an
/// expiry.
const SESSION: Duration = Duration::from_secs(20);
/// The timeout for the lock to be released, and for a page to show the current state.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);
const END_TIMEOUT: Duration = Duration::from_secs(5);

#[test]
fn failovers_work_between_zkfc_rs_and_hadoop_zkfc() {
    WorkDir::run("failover.planned", |root| {
        let mut cluster = Cluster::builder(root)
            .controllers([or_java(Rust), Java, or_java(Rust)])
            .set("ha.zookeeper.session-timeout.ms", SESSION.as_millis())
            // A NameNode does not respond to health checks while it becomes active.
            .set("ha.health-monitor.rpc-timeout.ms", 15_000)
            // Hadoop's ZKFC only has to fence nn1.
            .set("dfs.ha.fencing.methods.ns1.nn1", FENCE_BY_COMMAND)
            .set("ha.zookeeper.acl", ACL)
            .set("ha.zookeeper.auth", AUTH)
            .credentials("hdfs:secret")
            .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
            .build()?;
        cluster.bring_up()?;
        ensure_seen(cluster.controllers[0].http_address()?, "nn1 is active.")?;
        let others = cluster.znodes()?.with(neighbours)?;
        let load = cluster.start_and_await_load("planned")?;
        graceful(&cluster, &load).context("graceful")?;
        observer(&cluster).context("observer")?;
        take_over(&mut cluster, &load, 0, "planned_stop", planned_stop)?;
        take_over(&mut cluster, &load, 1, "kill", |cluster| cluster.namenodes[1].kill())?;
        replaced(&mut cluster, &load).context("replaced")?;
        last_candidate(&mut cluster).context("last_candidate")?;
        cluster.conclude(&load, 2)?;
        let after = cluster.znodes()?.with(neighbours)?;
        ensure!(others == after, "what others keep has changed: {others:?}, {after:?}");
        cluster.znodes()?.with(async |client| only_hdfs(client, "/hadoop-ha/ns1").await)
    });
}

/// Graceful failovers with the unmodified `hdfs haadmin`: from `zkfc-rs` to Hadoop's ZKFC, from
/// Hadoop's ZKFC to `zkfc-rs`, and between two `zkfc-rs`.
// FC-073, FC-076, FC-106, FC-107
fn graceful(cluster: &Cluster, load: &Load) -> Result<()> {
    let client = cluster.client()?;
    for (from, to) in [(0, 1), (1, 2), (2, 0)] {
        client.fail_over(cluster.namenodes[from].id(), cluster.namenodes[to].id())?;
        cluster.await_active(to)?;
        cluster.await_state(from, "standby")?;
        load.await_more(50)?;
    }
    let all = client.haadmin(&["-getAllServiceState"])?;
    ensure!(all.contains("active") && all.contains("standby"), "{all}");
    client.haadmin(&["-checkHealth", "nn2"])?;
    // A failover to the NameNode that is already active changes nothing.
    client.haadmin(&["-failover", "nn3", "nn1"])?;
    cluster.ensure_owned_by(0)
}

/// nn3 becomes an observer, and stays out of the election from now on.
// FC-060
fn observer(cluster: &Cluster) -> Result<()> {
    cluster.client()?.haadmin(&["-transitionToObserver", "--forcemanual", "nn3"])?;
    cluster.await_state(2, "observer")?;
    // The controller notices at its next health check, and could still win the election until then.
    let known = match cluster.controllers[2].kind() {
        Java => "Yielding from election",
        Rust => "not joining the election, because the NameNode is an observer",
    };
    cluster.await_logged(2, known)
}

/// Stops both `zkfc-rs` controllers with SIGTERM.
// FC-037, FC-055, FC-078
fn planned_stop(cluster: &mut Cluster) -> Result<()> {
    let stopped = Instant::now();
    cluster.controllers[0].terminate()?;
    cluster.await_active(1)?;
    let took = stopped.elapsed();
    eprintln!("SIGTERM to a new active: {took:?}");
    ensure!(took < SESSION / 2, "a planned stop took {took:?}");
    // Hadoop's ZKFC agrees to take over only while all other controllers are running.
    cluster.controllers[2].terminate()?;
    cluster.await_state(0, "standby")?;
    // Without a controller to fail over to, nothing happens.
    let refused = cluster.client()?.haadmin(&["-failover", "nn2", "nn1"]);
    ensure!(refused.is_err(), "failed over without a controller: {refused:?}");
    cluster.ensure_owned_by(1)?;
    // Hadoop's ZKFC shares no overview data, so the JournalNode shows what it polls itself.
    ensure_seen(cluster.journalnodes[0].http_address(), "nn2 is active.")?;
    cluster.controllers[2].start()
}

#[test]
fn a_stopped_hadoop_zkfc_keeps_the_lock_until_its_session_expires() {
    WorkDir::run("failover.planned_stop.java", |root| {
        let server = Chroot::create()?;
        let mut controlled = Controlled::new(root, server.address(), Java, &Site::new())?;
        controlled.controllers[0].start()?;
        controlled.await_active(0)?;
        let znodes = controlled.znodes()?;
        let stopped = Instant::now();
        controlled.controllers[0].terminate()?;
        wait_until("the lock to be free", WAIT_TIMEOUT, || {
            Ok(znodes.lock_holder()?.is_none().then_some(()))
        })?;
        let took = stopped.elapsed();
        ensure!(took > namenode::SESSION / 2, "a planned stop took only {took:?}");
        Ok(())
    });
}

/// Waits until an overview shows this headline, three JournalNodes in sync, and Hadoop's ZKFC.
fn ensure_seen(page: SocketAddrV4, headline: &str) -> Result<()> {
    wait_until(headline, WAIT_TIMEOUT, || {
        let overview = http_body(page, "/overview.json")?;
        let overview: Overview = serde_json::from_slice(&overview)?;
        let nameservice = &overview.nameservices[0];
        let verdict = nameservice.verdict.as_ref().context("no verdict")?;
        ensure!(&*verdict.headline == headline, "{overview:#?}");
        let is_ok = |node: &JournalNode| node.state == Some(Ok(SyncState::InSync));
        ensure!(nameservice.journal.nodes.iter().filter(|node| is_ok(node)).count() == 3);
        ensure!(nameservice.namenodes[1].controller_java == Some(true), "{overview:#?}");
        Ok(Some(()))
    })
}

/// SIGUSR2: the controller of the active NameNode is replaced by its next version, without a
/// failover.
fn replaced(cluster: &mut Cluster, load: &Load) -> Result<()> {
    for replaced in 1..=2 {
        // The controller can pass only a marked lock to its next process, and marks it once its
        // NameNode is active.
        load.await_more(30)?;
        cluster.controllers[0].signal(Signal::USR2)?;
        let ended = cluster.controllers[0].daemon()?.await_exit(END_TIMEOUT)?;
        ensure!(ended.code() == Some(140), "{ended}");
        cluster.ensure_owned_by(0).context("the lock was not left")?;
        cluster.controllers[0].start()?;
        wait_until("the lock to be taken over", SESSION, || {
            let log = cluster.controllers[0].logged()?;
            Ok((log.matches("took over the lock").count() == replaced).then_some(()))
        })?;
        cluster.await_active(0)?;
    }
    cluster.await_state(1, "standby")
}

/// Hadoop's ZKFC takes over from `zkfc-rs`. Then the observer becomes a standby, and takes over as
/// the last remaining candidate.
// FC-061, FC-107, FC-108
fn last_candidate(cluster: &mut Cluster) -> Result<()> {
    cluster.namenodes[0].kill()?;
    cluster.await_active(1)?;
    ensure!(cluster.namenodes[2].state()? == "observer", "the observer was touched");
    cluster.client()?.haadmin(&["-transitionToStandby", "--forcemanual", "nn3"])?;
    cluster.await_state(2, "standby")?;
    cluster.namenodes[1].kill()?;
    cluster.await_active(2)
}
