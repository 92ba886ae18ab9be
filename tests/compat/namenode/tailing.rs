//! A standby tails the in-progress segment by RPC, even after it was suspended while far more edits
//! were written than the edits cache holds.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, Load};
use system_tests::hadoop::JournalNodeKind::{Java, Rust};
use system_tests::process::{WorkDir, wait_until};

use crate::kinds::two_rust_one_java;

/// Number of transactions that a NameNode takes with one request; 5000 unless configured.
const MAX_TXNS: u64 = 100;
/// The size of the edits cache, which is too small for a single full response.
const CACHE_BYTES: u64 = 10_000;
/// Number of operations written while the standby is stopped; most have a few transactions.
const BACKLOG: u64 = 400;
/// A smaller backlog that still needs several responses.
const SHORT_BACKLOG: u64 = 120;
const PERIOD: &str = "dfs.ha.tail-edits.period";
const TAIL_TIMEOUT: Duration = Duration::from_secs(30);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(120);
/// A tailing NameNode logs this when a majority of the JournalNodes had a cache miss.
const FELL_BACK: &str = "via RPC; falling back to streaming";

#[test]
fn a_standby_tails_the_in_progress_segment() {
    WorkDir::run("tailing", |root| {
        let mut cluster = Cluster::builder(root)
            .journalnodes(two_rust_one_java())
            .set("dfs.ha.tail-edits.in-progress", true)
            .set(PERIOD, "100ms")
            .set("dfs.ha.tail-edits.qjm.rpc.max-txns", MAX_TXNS)
            .set("dfs.journalnode.edit-cache-size.bytes", CACHE_BYTES)
            // Otherwise half of the clients try nn2 first, and hang while it is suspended.
            .set("dfs.client.failover.random.order", false)
            .build()?;
        cluster.bring_up()?;
        follow(&mut cluster).context("step by step")?;

        let by_rpc = catch_up(root, &cluster, "rpc", BACKLOG).context("far behind")?;
        // Hadoop's JournalNodes only serve edits from their cache.
        let ours = cluster.journalnodes[0].kind() == Rust;
        ensure!((by_rpc.fell_back == 0) == ours && (by_rpc.from_disk > 0) == ours, "{by_rpc:?}");

        lengthen_tailing_period(&mut cluster)?;
        let streamed =
            catch_up(root, &cluster, "http", SHORT_BACKLOG).context("far behind, asking seldom")?;
        // Neither cached nor from disk: only streaming is left.
        ensure!(streamed.fell_back > 0 && streamed.from_disk == 0, "{streamed:?}");
        cluster.ensure_segments_whole()?;

        cluster.deactivate(0)?;
        cluster.activate(1)?;
        ensure!(cluster.exists("/open-2")?, "/open-2 is gone");
        Ok(())
    });
}

/// A new process has an empty cache, and no further batch tells it that the last one is committed.
#[test]
fn an_observer_gets_the_last_edit_after_reloads_and_restarts() {
    WorkDir::run("tailing.quiet", |root| {
        let mut cluster = Cluster::builder(root)
            .set("dfs.ha.tail-edits.in-progress", true)
            .set(PERIOD, "100ms")
            .set("dfs.ha.log-roll.period", -1)
            .set("dfs.client.failover.random.order", false)
            .build()?;
        cluster.bring_up()?;
        let segments = cluster.journal_dirs()[0].in_progress()?;
        for is_reload in [true, false] {
            cluster.namenodes[1].kill()?;
            cluster.mkdirs(&format!("/reload-{is_reload}"))?;
            cluster.await_all_equal()?;
            for node in &mut cluster.journalnodes {
                if is_reload {
                    node.hand_over()?;
                } else {
                    node.terminate()?;
                    node.start()?;
                }
            }
            cluster.namenodes[1].spawn(&["-observer"])?;
            wait_until("the observer to start", CATCH_UP_TIMEOUT, || {
                Ok((cluster.namenodes[1].state()? == "observer").then_some(()))
            })?;
            let last = cluster.namenodes[0].last_txid()?;
            wait_until(&format!("the last edit (reload: {is_reload})"), TAIL_TIMEOUT, || {
                Ok((cluster.namenodes[1].last_txid()? == last).then_some(()))
            })?;
        }
        ensure!(cluster.journal_dirs()[0].in_progress()? == segments, "the segment was rolled");
        Ok(())
    });
}

fn follow(cluster: &mut Cluster) -> Result<()> {
    let segments = cluster.journal_dirs()[0].in_progress()?;
    for round in 0..3 {
        let path = format!("/open-{round}");
        cluster.mkdirs(&path)?;
        let standby = cluster.namenodes[1].uri();
        wait_until(&format!("{path} at the standby"), TAIL_TIMEOUT, || {
            Ok(cluster.client()?.exists(&standby, &path)?.then_some(()))
        })?;
    }
    ensure!(cluster.journal_dirs()[0].in_progress()? == segments, "the segment was rolled");

    // Cached edits of one segment, then of the next; a JournalNode without a cache in between.
    let load = cluster.start_load("tailed")?;
    load.await_more(100)?;
    cluster.roll()?;
    cluster.journalnodes[0].kill()?;
    load.await_more(100)?;
    cluster.journalnodes[0].start()?;
    cluster.roll()?;
    load.await_more(100)?;
    load.stop_without_failures()?;
    await_standby(cluster)?;
    load.ensure_all_there(&cluster.namenodes[1].uri())
}

/// Restarts each `journalnode` with a tailing period of 12 s. With one response per period, such a
/// standby would need minutes to catch up.
fn lengthen_tailing_period(cluster: &mut Cluster) -> Result<()> {
    let mut site = cluster.site().clone();
    site.set(PERIOD, "12s");
    for index in 0..3 {
        let node = &mut cluster.journalnodes[index];
        if node.kind() == Java {
            continue;
        }
        node.configure(&site)?;
        node.terminate()?;
        node.start()?;
        cluster.roll()?;
        cluster.await_all_in_sync()?;
    }
    Ok(())
}

/// The result of a standby's catch-up.
#[derive(Debug)]
struct CaughtUp {
    /// The number of fallbacks from RPC to streaming. The standby logs the streaming itself at most
    /// every 5 s.
    fell_back: usize,
    /// Requests that our JournalNodes answered from their files.
    from_disk: u64,
}

fn catch_up(root: &Path, cluster: &Cluster, name: &str, backlog: u64) -> Result<CaughtUp> {
    let log = root.join("nn2").join("nn2.log");
    await_standby(cluster)?;
    let from_disk_before = from_disk(cluster)?;
    cluster.namenodes[1].signal(Signal::STOP)?;
    let fell_back = count_in_log(&log, FELL_BACK)?;
    let loads = write_backlog(cluster, name, backlog)?;
    cluster.namenodes[1].signal(Signal::CONT)?;
    await_standby(cluster)?;
    loads.iter().try_for_each(|load| load.ensure_all_there(&cluster.namenodes[1].uri()))?;
    Ok(CaughtUp {
        fell_back: count_in_log(&log, FELL_BACK)? - fell_back,
        from_disk: from_disk(cluster)? - from_disk_before,
    })
}

/// Writes with several clients at once, with a roll in the middle.
fn write_backlog(cluster: &Cluster, name: &str, operations: u64) -> Result<Vec<Load>> {
    let names = ["a", "b", "c", "d"].map(|client| format!("{name}-{client}"));
    let loads = names.iter().map(|name| cluster.start_load(name)).collect::<Result<Vec<_>>>()?;
    let some = operations / names.len() as u64 / 2;
    loads.iter().try_for_each(|load| load.await_more(some))?;
    cluster.roll()?;
    loads.iter().try_for_each(|load| load.await_more(some))?;
    loads.iter().try_for_each(Load::stop_without_failures)?;
    Ok(loads)
}

/// Waits until the standby has all that the active NameNode wrote so far.
fn await_standby(cluster: &Cluster) -> Result<()> {
    let goal = cluster.namenodes[0].last_txid()?;
    let what = format!("the standby to reach txid {goal}");
    wait_until(&what, CATCH_UP_TIMEOUT, || {
        Ok((cluster.namenodes[1].last_txid()? >= goal).then_some(()))
    })
}

fn count_in_log(log: &Path, text: &str) -> Result<usize> {
    Ok(fs::read_to_string(log)?.lines().filter(|line| line.contains(text)).count())
}

/// Returns the number of requests for edits that our JournalNodes have answered from disk.
fn from_disk(cluster: &Cluster) -> Result<u64> {
    let ours = cluster.journalnodes.iter().filter(|node| node.kind() == Rust);
    let counts = ours.map(|node| node.metric("journalnode_edits_from_disk_total{journal=\"ns1\"}"));
    Ok(counts.sum::<Result<f64>>()? as u64)
}
