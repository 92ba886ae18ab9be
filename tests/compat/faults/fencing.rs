//! Fencing end to end: an old writer gets an IOException on every write method, and nothing of it
//! reaches the log.

use std::time::Duration;

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, Load, NAMESERVICE};

/// Time limit for the old NameNode to notice that it is fenced.
const EXIT_LIMIT: Duration = Duration::from_secs(60);
/// newEpoch twice, journal twice, heartbeat, start, finalize, purge, prepare and accept recovery.
const WRITE_METHODS: usize = 10;

/// nn1 sleeps through nn2's take-over in mid-segment, wakes up believing it is active, and is asked
/// to write. Then it is started again; nn2 stays active.
pub(super) fn fence_a_sleeper(cluster: &mut Cluster) -> Result<Load> {
    let load = cluster.start_load("fenced")?;
    load.await_more(57)?;
    cluster.namenodes[0].signal(Signal::STOP)?;
    cluster.activate(1)?;
    cluster.client()?.mkdirs(&cluster.namenodes[1].uri(), "/taken-over")?;
    cluster.namenodes[0].signal(Signal::CONT)?;
    let old = cluster.namenodes[0].uri();
    let written = cluster.client()?.mkdirs(&old, "/from-the-old-writer");
    ensure!(written.is_err(), "the old NameNode acknowledged a write");
    let status = cluster.namenodes[0].daemon()?.await_exit(EXIT_LIMIT)?;
    ensure!(!status.success(), "the old NameNode ended with {status}");
    load.await_more(100)?;
    load.stop()?;

    every_method_is_refused(cluster)?;
    for index in 0..cluster.journalnodes.len() {
        cluster.journalnodes[index].kill()?;
        cluster.journalnodes[index].start()?;
        // The writer needs a majority in the open segment before the next one goes.
        cluster.roll()?;
        cluster.await_all_in_sync()?;
    }
    // The promise is on disk: a restart lets no old writer back in.
    every_method_is_refused(cluster)?;

    cluster.namenodes[0].start(&[])?;
    cluster.await_caught_up(0)?;
    ensure!(cluster.exists("/taken-over")?, "/taken-over is gone");
    ensure!(!cluster.exists("/from-the-old-writer")?, "the old writer reached the log");
    Ok(load)
}

/// Sends every write method of the epoch before the promise to every JournalNode; no byte may
/// change.
fn every_method_is_refused(cluster: &Cluster) -> Result<()> {
    // From now on no write of the new writer is still on its way.
    cluster.await_all_equal()?;
    let next = (cluster.namenodes[1].last_txid()? + 1).to_string();
    for (node, dir) in cluster.journalnodes.iter().zip(cluster.journal_dirs()) {
        let before = dir.contents()?;
        let (address, version) = (node.rpc_address().to_string(), dir.current().join("VERSION"));
        let open = dir.in_progress()?.into_iter().max().unwrap_or(1).to_string();
        let version = version.display().to_string();
        let output = cluster.client()?.call(&[
            "old-writer",
            &address,
            NAMESERVICE,
            &version,
            &open,
            &next,
        ])?;
        ensure!(output.lines().count() == WRITE_METHODS, "{}: {output}", node.name());
        ensure!(dir.contents()? == before, "{}: an old writer changed the directory", node.name());
    }
    Ok(())
}
