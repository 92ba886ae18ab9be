use std::path::Path;
use std::rc::Rc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use failover::tools::doctor::clients::recommended_settings;
use hadoop_ipc::client::Target;

use super::rounds::{ClientSettings, SETTLE};
use super::stopwatch::Stopwatch;
use super::{Fault, Fencing, Figures, Selection};
use crate::cluster::{Load, NAMENODES, UserHosts, UserProcess};
use crate::hadoop::{FailoverControllerKind, Site};
use crate::lab::Lab;
use crate::process::wait_until;

const NAMESERVICE: &str = "nsd1907";

/// The last fencing method simulates one that powers the host off.
const METHODS: &str = "sshfence\nshell(/bin/true)";

/// The time for a restarted standby to join the election, after which the active gets its lease.
const LEASE_TIMEOUT: Duration = Duration::from_secs(15);

/// A client without an RPC timeout waits until TCP gives up, which takes 15 to 17 minutes.
const NEXT_WRITE_TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// Simulates a power loss of the active NameNode's host in each round, with controllers of one
/// kind.
pub(super) fn measure(
    root: &Path,
    kind: FailoverControllerKind,
    selection: &Selection,
) -> Result<Figures> {
    let rounds = selection.rounds;
    let mut site = Site::with_self_fencing();
    site.set("dfs.ha.fencing.methods", METHODS);
    for (key, value) in &selection.settings {
        site.set(key, value);
    }
    let mut hosts = UserHosts::builder(root).controllers([kind; 2]).set_all(&site).build()?;
    hosts.bring_up()?;
    let acked = root.join("lost.acked");
    let writer = Rc::new(hosts.start_client("writer", &client_site(selection.client, &site)?)?);
    let load =
        Load::start(writer, "lost", &format!("hdfs://{NAMESERVICE}"), &acked)?.at_full_pace()?;
    let mut marks = Vec::new();
    for round in 1..=rounds {
        load.await_more(30)?;
        sleep(SETTLE);
        let active = hosts.active().context("no NameNode is active")?;
        let has_lease = || Ok(hosts.has_lease(active)?.then_some(()));
        if kind == FailoverControllerKind::Rust
            && wait_until("a lease", LEASE_TIMEOUT, has_lease).is_err()
        {
            eprintln!("{kind}: {active} has no lease, so this round waits for the fencing methods");
        }
        let next = if active == NAMENODES[0] { NAMENODES[1] } else { NAMENODES[0] };
        let log = hosts.lab.host(next)?.log("namenode");
        let address = Target::new(hosts.lab.host(next)?.address(), 8020);
        let client = hosts.lab.host("client")?;
        let watch = Stopwatch::arm(hosts.look_at_znodes()?, address, &log, &acked)?;
        let struck = Instant::now();
        lose(&hosts.lab, active)?;
        let one = client.inside(|| watch.read_within(struck, NEXT_WRITE_TIMEOUT))?;
        eprintln!("{kind}: {}, {round} of {rounds}: {one:?}", Fault::LoseHost);
        marks.push(one);
        restore(&hosts.lab, active)?;
        wait_until("one active and one standby NameNode", super::START_TIMEOUT, || {
            if !hosts.is_running(active, UserProcess::NameNode)? {
                hosts.start(active, UserProcess::NameNode)?;
            }
            Ok(hosts.settled()?.filter(|settled| *settled == next))
        })?;
    }
    load.stop()?;
    Ok(Figures { cases: vec![(Fault::LoseHost, Fencing::Ssh, marks)], ..Figures::default() })
}

/// Returns the site of the measured client. The cluster's keys override the recommended settings.
fn client_site(client: ClientSettings, cluster: &Site) -> Result<Site> {
    let mut site = Site::new();
    if client == ClientSettings::Recommended {
        let version = cluster.release()?.hadoop.to_string();
        for (key, value) in recommended_settings(&version).context(version)? {
            eprintln!("client: {key}={value}");
            site.set(key, value);
        }
    }
    site.extend(cluster);
    Ok(site)
}

/// Partitions a host silently, as if it were behind a router. On a shared network, the other hosts
/// would see it as unreachable after a few seconds.
fn lose(lab: &Lab, lost: &str) -> Result<()> {
    for host in lab.hosts().iter().filter(|host| host.name() != lost) {
        lab.lose(host.name(), lost)?;
    }
    lab.cut(lost)
}

fn restore(lab: &Lab, lost: &str) -> Result<()> {
    lab.hosts().iter().try_for_each(|host| lab.deliver(host.name()))?;
    lab.heal(lost)
}
