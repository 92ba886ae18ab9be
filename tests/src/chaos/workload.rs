//! The cluster and the client load that the rounds of faults and the soak test share.

use std::path::Path;

use anyhow::{Context, Result};

use super::Clients;
use crate::cluster::UserHosts;
use crate::hadoop::Site;

/// Operations that must be acknowledged at the start, and after each fault or failover.
pub(super) const PROGRESS_OPERATIONS: u64 = 60;

/// Starts a user's cluster with `journalnode` and `zkfc-rs` under `root`, and waits until clients
/// write to it.
pub(super) fn start(root: &Path, site: &Site) -> Result<(UserHosts, Clients)> {
    let mut hosts = UserHosts::builder(root).with_disks_and_clocks().set_all(site).build()?;
    hosts.bring_up()?;
    let clients = Clients::start(hosts.client(), root)?;
    clients.await_more(PROGRESS_OPERATIONS)?;
    Ok((hosts, clients))
}

/// Stops the clients, and waits until all JournalNodes have their edits in finalized segments.
pub(super) fn finish(hosts: &UserHosts, clients: &Clients) -> Result<()> {
    clients.stop()?;
    hosts.roll_at(hosts.active().context("no NameNode is active at the end")?)?;
    hosts.await_equal_segments()
}

/// Returns properties that shorten the timeouts of the user's site files, so that a round takes
/// seconds instead of minutes.
pub fn impatient() -> Site {
    let mut site = Site::with_self_fencing();
    site.set("ha.zookeeper.session-timeout.ms", 4000)
        .set("ha.failover-controller.graceful-fence.rpc-timeout.ms", 2000)
        .set("ha.failover-controller.cli-check.rpc-timeout.ms", 4000)
        .set("ha.health-monitor.rpc-timeout.ms", 5000)
        .set("dfs.ha.fencing.ssh.connect-timeout", 2000)
        .set("ipc.client.connect.timeout", 2000)
        .set("ipc.client.rpc-timeout.ms", 5000)
        .set("ipc.client.connect.max.retries.on.timeouts", 1)
        .set("dfs.client.failover.sleep.max.millis", 1000)
        // Roll segments, and fetch missed ones, within a round instead of an hour.
        .set("dfs.ha.log-roll.period", 15)
        // A NameNode that restarts late in a long run loads an fsimage, while the journals retain
        // all edits.
        .set("dfs.namenode.checkpoint.period", 120)
        .set("dfs.namenode.num.extra.edits.retained", 1_000_000_000)
        .set("dfs.namenode.max.extra.edits.segments.retained", 1_000_000)
        .set("dfs.ha.tail-edits.period", 2)
        .set("dfs.journalnode.sync.interval", 3000);
    site
}
