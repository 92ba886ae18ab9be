//! Runs one fault, and plays the operator who starts what nothing else would start.

use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Result, ensure};

use super::cluster::SupervisedCluster;
use super::faults::TICK_INTERVAL;
use super::probe::{self, Waits};
use super::{Outage, Setup};
use crate::bench::START_TIMEOUT;
use crate::bench::rounds::SETTLE;
use crate::cluster::{NAMENODES, UserProcess};
use crate::process::wait_until;

/// How long after the end of a fault the operator lets clients wait for a running NameNode.
const OPERATOR_DELAY: Duration = Duration::from_secs(60);

/// How long after the end of a fault the cluster and its clients may need.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(300);

/// A write that takes longer than this is waiting for the fault.
const WRITE_TIMEOUT: Duration = Duration::from_millis(500);

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The longest time that a client has waited for one write.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pause {
    pub(super) length: Duration,
    /// Whether the pause lasted until the lost host had returned.
    pub(super) needed_return: bool,
}

/// The result of one fault with one set-up.
#[derive(Clone, Debug)]
pub struct Measurement {
    pub(super) setup: Setup,
    pub(super) outage: Outage,
    /// The pauses of a default, a configured and a new client.
    pub(super) pauses: [Pause; 3],
    pub(super) failed_writes: u64,
    pub(super) lost_writes: u64,
    pub(super) stale_reads: u64,
    /// The time from the beginning of the fault until a standby was ready, after the fault's end.
    pub(super) standby_after: Duration,
    pub(super) operator_steps: Vec<String>,
}

pub(super) fn run(cluster: &mut SupervisedCluster, outage: Outage) -> Result<Measurement> {
    prepare(cluster, outage)?;
    let (begun, begun_at) = (Instant::now(), SystemTime::now());
    outage.inflict(cluster)?;
    // The host's link is up a moment before its daemons have been started.
    let returned_at = begun_at + Duration::from_secs(begun.elapsed().as_secs());
    let (ready_at, operator_steps) = recover(cluster)?;
    let [default, configured] = [&cluster.default_client, &cluster.configured_client];
    let states = [probe::state(default)?, probe::state(configured)?];
    let pause = |waits: Waits| Pause {
        length: waits.longest,
        needed_return: outage.loses_host()
            && (waits.longest_ended_at - waits.longest..waits.longest_ended_at)
                .contains(&returned_at),
    };
    Ok(Measurement {
        setup: cluster.setup,
        outage,
        pauses: [states[0].connected, states[1].connected, states[1].new].map(pause),
        failed_writes: states.iter().map(|state| state.failed_writes).sum(),
        lost_writes: probe::stop(default)? + probe::stop(configured)?,
        stale_reads: states[1].stale_reads,
        standby_after: ready_at - begun,
        operator_steps,
    })
}

/// Makes nn1 active, which is the NameNode that a new client tries first, and starts the clients.
fn prepare(cluster: &mut SupervisedCluster, outage: Outage) -> Result<()> {
    let hosts = &cluster.hosts;
    wait_until("nn1 to be active", START_TIMEOUT, || {
        if hosts.settled()? != Some(NAMENODES[0]) {
            hosts.client().fail_over("nn2", "nn1")?;
        }
        Ok(Some(()))
    })?;
    if cluster.setup == Setup::Recommended {
        wait_until("a lease", START_TIMEOUT, || Ok(hosts.has_lease(NAMENODES[0])?.then_some(())))?;
    }
    let directory = |client| format!("/outages/{}/{client}", outage.name());
    // A new client is expensive, and the long faults share the machine.
    let interval = Duration::from_millis(if outage.is_short() { 200 } else { 1000 });
    probe::start(&cluster.default_client, &directory("default"), interval, &[])?;
    let namenodes = ["hdfs://nn01:8020", "hdfs://nn02:8020"];
    probe::start(&cluster.configured_client, &directory("configured"), interval, &namenodes)?;
    sleep(SETTLE * 2);
    Ok(())
}

/// Waits until the clients write and a standby is ready. Returns since when the standby has been
/// ready, and the operator's steps.
fn recover(cluster: &mut SupervisedCluster) -> Result<(Instant, Vec<String>)> {
    let (ended, mut ready_at, mut steps) = (Instant::now(), None, Vec::new());
    loop {
        let is_ready = cluster.has_ready_standby()?;
        ready_at = is_ready.then(|| ready_at.unwrap_or_else(Instant::now));
        let checked = Instant::now();
        while checked.elapsed() < CHECK_INTERVAL {
            cluster.supervise()?;
            sleep(TICK_INTERVAL);
        }
        let default = probe::state(&cluster.default_client)?;
        let configured = probe::state(&cluster.configured_client)?;
        let is_served = |waits: Waits| waits.pending < WRITE_TIMEOUT;
        let are_all_served =
            [default.connected, configured.connected, configured.new].into_iter().all(is_served);
        // A NameNode that has lost its quorum or its role may exit a moment later.
        if let Some(at) = ready_at.filter(|at| are_all_served && at.elapsed() > SETTLE * 2) {
            return Ok((at, steps));
        }
        ensure!(ended.elapsed() < RECOVERY_TIMEOUT, "no recovery: {default:?}, {configured:?}");
        let abandoned = cluster.abandoned()?;
        let namenodes = abandoned.iter().filter(|(_, process)| *process == UserProcess::NameNode);
        // Starting a daemon earlier would disturb a failover that needs no operator.
        if are_all_served
            || namenodes.count() == NAMENODES.len()
            || ended.elapsed() > OPERATOR_DELAY
        {
            for (host, process) in abandoned {
                cluster.start_process(host, process)?;
                let daemon =
                    if process == UserProcess::NameNode { "NameNode" } else { "controller" };
                steps.push(format!("start the {daemon} on {host}"));
            }
        }
    }
}
