//! A user's cluster with a DataNode, only `sshfence`, and self-fencing, on hosts that imitate
//! CentOS 7. `scripts/package/test-centos-7` provides that platform and the user's releases.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use system_tests::cluster::{Load, NAMENODES, UserHosts, UserProcess};
use system_tests::hadoop::Site;
use system_tests::process::{WorkDir, wait_until};
use system_tests::ssh::KeyKind;

const NAMESERVICE: &str = "hdfs://nsd1907";
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The timers of the ZooKeeper session and of the lease determine this time, and not the CPU.
const POWER_LOSS_FAILOVER_TIMEOUT: Duration = Duration::from_secs(20);

#[test]
#[ignore = "needs the platform of scripts/package/test-centos-7"]
fn the_users_cluster_fails_over_after_a_kill_and_a_power_loss() {
    WorkDir::run("failover.centos_7", scenario);
}

fn scenario(root: &Path) -> Result<()> {
    let mut hosts = UserHosts::builder(root)
        .with_default_ticks()
        .ssh_key(KeyKind::RsaPem)
        .set_all(&Site::with_self_fencing())
        .build()?;
    hosts.bring_up()?;
    hosts.start_datanode("node1")?;
    for name in NAMENODES {
        ensure_old_glibc(&mut hosts, name, UserProcess::Controller)?;
    }
    ensure_old_glibc(&mut hosts, "node1", UserProcess::JournalNode)?;

    let load = Load::start(hosts.client(), "centos", NAMESERVICE, &root.join("centos.acked"))?;
    load.await_more(100)?;
    hosts.kill_namenode("nn01")?;
    hosts.await_state("nn2", "active")?;
    load.await_more(100)?;
    hosts.start_namenode("nn01")?;
    hosts.await_state("nn1", "standby")?;
    let znodes = hosts.look_at_znodes()?;
    wait_until("the lease of nn2", WAIT_TIMEOUT, || {
        Ok((hosts.has_lease("nn02")? && znodes.has_lease_record()?).then_some(()))
    })?;
    // A default client of Hadoop 2.7 would wait for its call to the lost host until TCP gives up.
    load.stop()?;

    let lost_at = Instant::now();
    hosts.lab.power_off("nn02")?;
    hosts.await_state("nn1", "active")?;
    let outage = lost_at.elapsed();
    println!("nn1 was active {outage:.1?} after the power loss");
    ensure!(outage < POWER_LOSS_FAILOVER_TIMEOUT, "the failover took {outage:.1?}");
    hosts.client().mkdirs("hdfs://nn01:8020", "/after")?;
    load.ensure_all_there("hdfs://nn01:8020")
}

/// Checks that a daemon resolves names with glibc 2.17, and has loaded no library of this machine.
fn ensure_old_glibc(hosts: &mut UserHosts, name: &str, process: UserProcess) -> Result<()> {
    let pid = hosts.pid(name, process)?.context("not running")?;
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps"))?;
    let is_old = maps.contains("/libc-2.17.so") && maps.contains("/libnss_files-2.17.so");
    ensure!(is_old && !maps.contains(" /usr/lib/"), "the libraries of {process}: {maps}");
    Ok(())
}
