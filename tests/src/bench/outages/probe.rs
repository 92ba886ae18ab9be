//! Controls `tests/java/src/OutageProbe.java`.

use std::time::{Duration, SystemTime};

use anyhow::{Result, bail};

use crate::hadoop::HdfsClient;

/// The waits of one kind of client.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waits {
    pub(super) longest: Duration,
    pub(super) longest_ended_at: SystemTime,
    /// The age of the oldest write that has not succeeded yet.
    pub(super) pending: Duration,
}

/// What the clients of one JVM have experienced so far.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProbeState {
    pub(super) connected: Waits,
    pub(super) new: Waits,
    pub(super) failed_writes: u64,
    pub(super) stale_reads: u64,
}

/// Starts writing into a directory. With `namenodes`, the probe also has new clients and readers.
pub(super) fn start(
    client: &HdfsClient,
    directory: &str,
    new_client_interval: Duration,
    namenodes: &[&str],
) -> Result<()> {
    let interval_ms = new_client_interval.as_millis().to_string();
    client.call(&[&["outage-start", directory, &interval_ms], namenodes].concat()).map(drop)
}

pub(super) fn state(client: &HdfsClient) -> Result<ProbeState> {
    let text = client.call(&["outage-state"])?;
    let numbers: Vec<u64> = text.split(' ').map(str::parse).collect::<Result<_, _>>()?;
    let (&[connected, new], &[failed_writes, stale_reads]) = numbers.as_chunks::<3>() else {
        bail!("unexpected state of the probe: {text}");
    };
    let waits = |millis: [u64; 3]| {
        let [longest, ended_at, pending] = millis.map(Duration::from_millis);
        Waits { longest, longest_ended_at: SystemTime::UNIX_EPOCH + ended_at, pending }
    };
    Ok(ProbeState { connected: waits(connected), new: waits(new), failed_writes, stale_reads })
}

/// Stops the probe, and returns the number of acknowledged writes that are lost.
pub(super) fn stop(client: &HdfsClient) -> Result<u64> {
    Ok(client.call(&["outage-stop"])?.parse()?)
}
