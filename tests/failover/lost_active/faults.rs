//! A series of faults of the active NameNode or its controller, on a single cluster under load.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, Load};
use system_tests::process::{WorkDir, wait_until};
use system_tests::zookeeper::start_proxy;
use test_support::proxy::Proxy;

use crate::kinds::rust;
use crate::process::health::Watch;

const FENCED_TIMEOUT: Duration = Duration::from_secs(10);

const POLL_TOLERANCE: Duration = Duration::from_secs(1);

mod kill_active {
    /// The quickest test that performs a failover.
    #[test]
    fn rust() {
        super::WorkDir::run("failover.kill_active", super::kill_active);
    }
}

/// kill -9 of the active NameNode.
// FC-100
fn kill_active(root: &Path) -> Result<()> {
    let mut cluster = Cluster::builder(root).controllers(rust()).build()?;
    cluster.bring_up()?;
    let load = cluster.start_and_await_load("kill")?;
    cluster.namenodes[0].kill()?;
    cluster.await_active(1)?;
    cluster.conclude(&load, 1)
}

#[test]
fn the_standby_becomes_active_after_each_fault() {
    WorkDir::run("failover.faults", |root| {
        let mut cluster = Cluster::builder(root).controllers(rust()).build()?;
        let (proxy, proxied) = start_proxy(cluster.zookeeper_quorum()?)?;
        let mut behind = cluster.site().clone();
        behind.set("ha.zookeeper.quorum", &proxied);
        cluster.controllers[0].configure(&behind)?;
        cluster.bring_up()?;
        let mut watch = Watch::start(&cluster.namenodes[1])?;
        watch.freeze_and_await_report(&cluster.namenodes[1]).context("a frozen standby")?;

        let load = cluster.start_and_await_load("faults")?;
        take_over(&mut cluster, &load, 0, "session", |cluster| session(cluster, &proxy))?;
        take_over(&mut cluster, &load, 1, "both", |cluster| both(cluster, &mut watch))?;
        watch.await_recovery().context("a restarted standby")?;
        take_over(&mut cluster, &load, 0, "stall", |cluster| stall(cluster, &load))?;
        take_over(&mut cluster, &load, 1, "controller_kill", controller_kill)?;
        frozen(&mut cluster).context("frozen")?;
        cluster.conclude(&load, 1)
    });
}

/// Injects the fault called `name`. The standby must take over, and the old active NameNode must
/// return as a standby.
pub(crate) fn take_over(
    cluster: &mut Cluster,
    load: &Load,
    active: usize,
    name: &str,
    fault: impl FnOnce(&mut Cluster) -> Result<()>,
) -> Result<()> {
    let taken_over = fault(cluster).and_then(|()| {
        cluster.await_active(1 - active)?;
        load.await_more(50)?;
        for running in cluster.controllers.iter_mut().filter_map(|node| node.daemon().ok()) {
            ensure!(running.exited()?.is_none(), "a controller gave up");
        }
        cluster.recover(active)?;
        cluster.await_state(active, "standby")
    });
    taken_over.with_context(|| name.to_owned())
}

/// Only the active's controller loses ZooKeeper, and its session expires.
// FC-028, FC-030
fn session(cluster: &mut Cluster, proxy: &Proxy) -> Result<()> {
    proxy.block();
    cluster.await_active(1)?;
    cluster.await_state(0, "standby")?;
    proxy.unblock();
    Ok(())
}

/// kill -9 of the active NameNode together with its controller: the lock is not released, it
/// expires with the session.
// FC-107
fn both(cluster: &mut Cluster, watch: &mut Watch) -> Result<()> {
    cluster.controllers[1].kill()?;
    watch.kill_and_await_report(&mut cluster.namenodes[1])
}

/// The active's controller is suspended for longer than its session timeout, and then resumed.
// FC-030, FC-111
fn stall(cluster: &mut Cluster, load: &Load) -> Result<()> {
    cluster.controllers[0].signal(Signal::STOP)?;
    cluster.await_active(1)?;
    cluster.controllers[0].signal(Signal::CONT)?;
    load.await_more(100)?;
    cluster.await_state(0, "standby")?;
    cluster.ensure_owned_by(1)
}

/// kill -9 of only the active's controller. The other controller was suspended earlier, and must
/// have rejoined the election.
// FC-091
fn controller_kill(cluster: &mut Cluster) -> Result<()> {
    cluster.controllers[1].kill()?;
    cluster.await_active(0)?;
    // The NameNode was healthy and became standby on request, so it must not have been killed.
    cluster.await_state(1, "standby")?;
    ensure!(cluster.namenodes[1].daemon()?.exited()?.is_none(), "a well NameNode was killed");
    Ok(())
}

/// SIGSTOP of the active NameNode: its connections stay open, but it does not respond.
// FC-057, FC-059, FC-100
fn frozen(cluster: &mut Cluster) -> Result<()> {
    cluster.namenodes[0].signal(Signal::STOP)?;
    cluster.await_active(1)?;
    // The NameNode could not be asked to step down, so sshfence must have killed it.
    let ended = cluster.namenodes[0].daemon()?.await_exit(FENCED_TIMEOUT)?;
    ensure!(!ended.success(), "the frozen NameNode ended with {ended}");
    Ok(())
}

/// Returns a fencing method that records each call, and fails until the file `allowed` exists.
pub(crate) fn refusing(root: &Path) -> String {
    let (allowed, asked) = (root.join("allowed"), root.join("asked"));
    format!("shell(echo $target_host >> {}; test -e {})", asked.display(), allowed.display())
}

/// Fencing of the old active fails at first, and no NameNode may become active until it succeeds.
/// The callback runs while the failover is blocked.
// FC-042, FC-095
pub(crate) fn fence_refused(
    root: &Path,
    cluster: &mut Cluster,
    while_blocked: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let load = cluster.start_and_await_load("refused")?;
    let breadcrumb = cluster.znodes()?.breadcrumb()?;
    let before_kill = Instant::now();
    cluster.namenodes[0].kill()?;
    let killed = Instant::now();
    wait_until("three refusals", Duration::from_secs(60), || {
        Ok((fs::read_to_string(root.join("asked"))?.lines().count() >= 3).then_some(()))
    })?;
    while_blocked()?;
    ensure!(cluster.namenodes[1].state()? == "standby", "active without fencing");
    ensure!(cluster.znodes()?.breadcrumb()? == breadcrumb, "the breadcrumb was swept");
    let shortest = killed.elapsed();
    File::create(root.join("allowed"))?;
    cluster.await_active(1)?;
    let (line, logged) = logged_outage(cluster)?;
    // The controller dates the failure by polls, which are half a second apart.
    let is_true =
        shortest <= logged + POLL_TOLERANCE && logged <= before_kill.elapsed() + POLL_TOLERANCE;
    ensure!(is_true, "the outage lasted for more than {shortest:?}: {line}");
    ensure!(line.contains("because nn1 ") && line.contains(" failed attempts)"), "{line}");
    cluster.conclude(&load, 1)
}

/// Returns the first log line about the successful failover to nn2, and the duration in it.
fn logged_outage(cluster: &Cluster) -> Result<(String, Duration)> {
    const DONE: &str = "failover from ns1/nn1 to ns1/nn2 done in ";
    cluster.await_logged(1, DONE)?;
    let log = cluster.controllers[1].logged()?;
    let line = log.lines().find_map(|line| Some(line.split_once(DONE)?.1)).context(DONE)?;
    let ms = line.split(' ').next().and_then(|ms| ms.parse().ok()).context(line.to_owned())?;
    Ok((line.to_owned(), Duration::from_millis(ms)))
}
