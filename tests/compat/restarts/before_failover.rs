//! JournalNodes restart between the exit of the active NameNode and the promotion of the standby.
//! A node that delayed its shutdown would exit after the promotion, and abort the new writer.

use std::fs;
use std::sync::mpsc;
use std::thread::{scope, sleep};
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;
use system_tests::cluster::{Cluster, ClusterBuilder, Loopback};
use system_tests::hadoop::JournalNode;
use system_tests::process::{WorkDir, wait_until};

use super::fixture::{WAIT_TIMEOUT, builder};

/// The time from the exit of the active NameNode until the promotion begins.
const FAILOVER_DELAY: Duration = Duration::from_secs(2);

/// The time for which a restarting JournalNode is down.
const DOWNTIME: Duration = Duration::from_secs(4);

const SHUTDOWN_WAIT: Duration = Duration::from_secs(10);

#[test]
fn the_active_host_restarts_its_services_beside_a_dead_journalnode() {
    WorkDir::run("restarts.before_failover.dead", |root| {
        let mut cluster = bring_up(builder(root))?;
        cluster.journalnodes[2].kill()?;
        restart_and_fail_over(&mut cluster, 1, || Ok(()))
    });
}

#[test]
fn all_journalnodes_restart_before_a_slow_promotion() {
    WorkDir::run("restarts.before_failover.slow", |root| {
        let mut cluster = bring_up(builder(root).set("dfs.namenode.plugins", "StallPlugin"))?;
        let hold_lock = cluster.namenodes[1].name_dir().with_file_name("hold-lock");
        fs::write(&hold_lock, "")?;
        // The first node to stop misses the last edit, so it needs the new writer to get in sync.
        let mut first = cluster.journalnodes.remove(0);
        first.terminate()?;
        restart_and_fail_over(&mut cluster, 2, || {
            first.spawn()?;
            sleep(SHUTDOWN_WAIT - DOWNTIME * 3 / 4);
            Ok(fs::remove_file(hold_lock)?)
        })
    });
}

/// The standby must have closed its connections to the old processes before its promotion.
fn bring_up(builder: ClusterBuilder<Loopback>) -> Result<Cluster> {
    let mut cluster = builder
        .set("dfs.journalnode.restart.shutdown-wait", format!("{SHUTDOWN_WAIT:?}"))
        .set("dfs.ha.tail-edits.period", 600)
        .set("ipc.client.connection.maxidletime", 1000)
        .build()?;
    cluster.bring_up()?;
    Ok(cluster)
}

/// Kills the active NameNode, restarts the first `count` JournalNodes, and promotes the standby.
/// A client then writes until all restarts are complete.
fn restart_and_fail_over(
    cluster: &mut Cluster,
    count: usize,
    meanwhile: impl FnOnce() -> Result<()> + Send,
) -> Result<()> {
    let mut nodes: Vec<_> = cluster.journalnodes.drain(..count).collect();
    cluster.mkdirs("/before")?;
    cluster.namenodes[0].kill()?;
    // A daemon dies with the thread that has started it, so each thread waits for this lock.
    let scenario = Mutex::new(());
    let (sender, receiver) = mpsc::channel();
    let finish = |result: Result<()>| {
        sender.send(result).expect("the receiver outlives the threads");
        drop(scenario.lock());
    };
    scope(|scope| {
        let _running = scenario.lock();
        for node in &mut nodes {
            scope.spawn(|| finish(restart(node)));
        }
        scope.spawn(|| finish(meanwhile()));
        sleep(FAILOVER_DELAY);
        cluster.activate(1)?;
        let client = cluster.client()?;
        let mut writes = 0;
        let mut results = Vec::new();
        wait_until("the restarts to complete", WAIT_TIMEOUT, || {
            results.extend(receiver.try_iter());
            let is_complete = results.len() > count;
            writes += 1;
            let written = client.mkdirs(&cluster.namenodes[1].uri(), &format!("/after-{writes}"));
            Ok((is_complete || written.is_err()).then_some(written))
        })?
        .context("the new active NameNode cannot write")?;
        results.into_iter().collect()
    })
}

fn restart(node: &mut JournalNode) -> Result<()> {
    node.terminate()?;
    sleep(DOWNTIME);
    node.start()
}
