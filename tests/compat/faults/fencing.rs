//! End-to-end fencing: an old writer gets an IOException from every write method, and none of its
//! edits reach the log.

use std::time::Duration;

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, Load, NAMESERVICE};

/// Time limit for the old NameNode to notice that it is fenced.
const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
/// newEpoch twice, journal twice, heartbeat, start, finalize, purge, prepare and accept recovery.
const WRITE_METHODS: usize = 10;

/// nn1 is suspended while nn2 takes over in the middle of a segment. nn1 resumes, still believes
/// that it is active, and receives a write. Then nn1 is restarted, and nn2 stays active.
pub(super) fn fence_suspended_namenode(cluster: &mut Cluster) -> Result<Load> {
    let load = cluster.start_load("fenced")?;
    load.await_more(57)?;
    cluster.namenodes[0].signal(Signal::STOP)?;
    cluster.activate(1)?;
    cluster.client()?.mkdirs(&cluster.namenodes[1].uri(), "/taken-over")?;
    cluster.namenodes[0].signal(Signal::CONT)?;
    let old = cluster.namenodes[0].uri();
    let written = cluster.client()?.mkdirs(&old, "/from-the-old-writer");
    ensure!(written.is_err(), "the old NameNode acknowledged a write");
    let status = cluster.namenodes[0].daemon()?.await_exit(EXIT_TIMEOUT)?;
    ensure!(!status.success(), "the old NameNode ended with {status}");
    load.await_more(100)?;
    load.stop()?;

    every_method_is_refused(cluster)?;
    for index in 0..cluster.journalnodes.len() {
        cluster.journalnodes[index].kill()?;
        cluster.journalnodes[index].start()?;
        // The writer needs a majority in the in-progress segment before the next node is killed.
        cluster.roll()?;
        cluster.await_all_in_sync()?;
    }
    // The promised epoch is on disk, so the old writer stays fenced after a restart.
    every_method_is_refused(cluster)?;

    cluster.namenodes[0].start(&[])?;
    cluster.await_caught_up(0)?;
    ensure!(cluster.exists("/taken-over")?, "/taken-over is gone");
    ensure!(!cluster.exists("/from-the-old-writer")?, "the old writer reached the log");
    Ok(load)
}

/// Calls every write method on every JournalNode with the epoch before the promised epoch. No file
/// may change.
fn every_method_is_refused(cluster: &Cluster) -> Result<()> {
    // After this, no write of the new writer is in flight.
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
