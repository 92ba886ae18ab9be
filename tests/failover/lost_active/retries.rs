//! A NameNode that cannot commit must stop answering before its clients retry. All timeouts have
//! their defaults, and all hosts have the keys that `doctor` prints.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use failover::tools::doctor::clients::settings_for_daemons;
use rustix::process::{Signal, kill_process};
use system_tests::cluster::{
    FrozenDisk, JournalDisk, Load, NAMENODES, QUORUM, SlowDisk, UserHosts, UserProcess,
};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{Release, Site};
use system_tests::process::{Launcher, WorkDir, wait_until};

const NAMESERVICE: &str = "hdfs://nsd1907";
const WAIT_TIMEOUT: Duration = Duration::from_secs(240);
const CLIENT_TIMEOUT: Duration = Duration::from_secs(120);
const HANG: Duration = Duration::from_secs(200);
const UNSYNCED: &str = "has stalled. The NameNode's edits are not being synced";

/// The first edit that meets a hung disk has reached the JournalNodes, so a loss needs more writers.
const WRITERS: usize = 4;

fn advised(mut site: Site) -> Result<Site> {
    let version = Release::of_this_run()?.hadoop.to_string();
    for (key, value) in settings_for_daemons(&version, false).context(version)? {
        site.set(key, value);
    }
    Ok(site)
}

/// Starts a cluster in which nn1 is active, and runs under `launcher`.
fn start(
    root: &Path,
    site: &Site,
    launcher: impl FnOnce(&UserHosts) -> Result<Launcher>,
) -> Result<UserHosts> {
    let mut hosts = UserHosts::builder(root).with_default_ticks().set_all(site).build()?;
    hosts.format()?;
    hosts.start_namenode_under("nn01", &launcher(&hosts)?)?;
    hosts.start_namenode("nn02")?;
    hosts.start_controller("nn01", Rust)?;
    hosts.await_state("nn1", "active")?;
    hosts.start_controller("nn02", Rust)?;
    hosts.await_logged("nn02", "the NameNode is now standby")?;
    Ok(hosts)
}

fn with_slow_disk(hosts: &UserHosts) -> Result<Launcher> {
    SlowDisk::of(hosts.lab.host("nn01")?).prepare_launcher()
}

/// Moves the name directory to a file system of its own.
fn with_own_file_system(hosts: &UserHosts) -> Result<Launcher> {
    const MOVE: &str = r#"cp -a /var/hadoop/dfs/name /var/hadoop/journal/ &&
        mount --bind /var/hadoop/journal/name /var/hadoop/dfs/name && exec "$@""#;
    let disk = JournalDisk::of(hosts.lab.host("nn01")?);
    disk.create()?;
    Ok(disk.launcher()?.then(["sh", "-c", MOVE, "move"]))
}

fn delay_syncs(hosts: &UserHosts, delay: Duration) -> Result<()> {
    SlowDisk::of(hosts.lab.host("nn01")?).set_delay(delay)
}

fn start_writers(hosts: &UserHosts, root: &Path, count: usize) -> Result<Vec<Load>> {
    let start = |number| {
        let name = format!("writer-{number}");
        let load = Load::start(hosts.client(), &name, NAMESERVICE, &root.join(&name))?;
        load.await_more(5).map(|()| load)
    };
    (0..count).map(start).collect()
}

/// Waits until all writers make progress, and returns the acknowledged operations that are lost.
fn lost_edits(writers: &[Load]) -> Result<String> {
    for writer in writers {
        let goal = writer.acked()? + 5;
        wait_until("a writer to continue", WAIT_TIMEOUT, || {
            Ok((writer.acked()? >= goal).then_some(()))
        })?;
        writer.stop()?;
    }
    writers.iter().map(|writer| writer.missing(NAMESERVICE)).collect()
}

fn ensure_nothing_is_lost(writers: &[Load]) -> Result<()> {
    let lost = lost_edits(writers)?;
    ensure!(lost.is_empty(), "acknowledged, but lost: {lost}");
    Ok(())
}

fn await_status(hosts: &UserHosts, text: &str) -> Result<String> {
    wait_until(text, WAIT_TIMEOUT, || {
        let status = hosts.tool_output("nn02", "zkfc-rs", &["status"])?;
        let status = status.split_whitespace().collect::<Vec<_>>().join(" ");
        ensure!(status.contains(text), "{status}");
        Ok(Some(status))
    })
}

fn await_failover(hosts: &UserHosts, fault_began: Instant) -> Result<()> {
    hosts.await_state("nn2", "active")?;
    let elapsed = fault_began.elapsed();
    println!("nn2 is active after {elapsed:.0?}");
    ensure!(elapsed < CLIENT_TIMEOUT, "the clients have retried, after {elapsed:?}");
    Ok(())
}

fn ensure_no_failover(hosts: &UserHosts) -> Result<()> {
    ensure!(hosts.settled()? == Some("nn01"), "nn1 is no longer active");
    let log = std::fs::read_to_string(hosts.lab.host("nn02")?.log("zkfc"))?;
    ensure!(!log.contains("acquired the lock"), "{log}");
    Ok(())
}

#[test]
fn a_short_hang_of_the_disk_causes_no_failover_and_a_long_hang_does() {
    WorkDir::run("failover.retries.hung_disk", |root| {
        let hosts = start(root, &advised(Site::with_self_fencing())?, with_slow_disk)?;
        let writers = start_writers(&hosts, root, WRITERS)?;
        for short in [20, 40].map(Duration::from_secs) {
            delay_syncs(&hosts, short)?;
            sleep(short / 2);
            delay_syncs(&hosts, Duration::ZERO)?;
            writers[0].await_more(5)?;
        }
        ensure_no_failover(&hosts)?;
        let began = Instant::now();
        delay_syncs(&hosts, HANG)?;
        await_status(&hosts, "may be hung. The controller will start a failover")?;
        await_failover(&hosts, began)?;
        ensure_nothing_is_lost(&writers)?;
        let history = hosts.tool_output("nn02", "zkfc-rs", &["history"])?;
        ensure!(history.contains("a sync of its edit log has been pending"), "{history}");
        Ok(())
    });
}

/// Makes nn1 roll its edit log, without waiting for the result.
fn roll_in_background(hosts: &UserHosts, port: u16) -> Result<()> {
    let client = hosts.start_client("roller", &advised(Site::new())?)?;
    let address = format!("hdfs://nn01:{port}");
    std::thread::spawn(move || client.dfsadmin(&["-fs", &address, "-rollEdits"]));
    Ok(())
}

#[test]
fn a_disk_that_hangs_in_the_roll_of_an_idle_namenode_causes_a_failover() {
    WorkDir::run("failover.retries.hung_roll", |root| {
        let hosts = start(root, &advised(Site::new())?, with_slow_disk)?;
        delay_syncs(&hosts, HANG)?;
        roll_in_background(&hosts, 8020)?;
        let began = Instant::now();
        await_status(&hosts, UNSYNCED)?;
        await_failover(&hosts, began)?;
        hosts.await_logged("nn01", "The controller has started a failover")
    });
}

/// The roll keeps the namespace lock, so the only client handler blocks on every release.
#[test]
fn a_hung_disk_causes_a_failover_if_only_the_service_port_responds() {
    WorkDir::run("failover.retries.service_port", |root| {
        let mut site = advised(Site::new())?;
        site.set("dfs.namenode.handler.count", 1);
        site.set("dfs.namenode.servicerpc-address.nsd1907.nn1", "nn01:8021");
        site.set("dfs.namenode.servicerpc-address.nsd1907.nn2", "nn02:8021");
        let hosts = start(root, &site, with_slow_disk)?;
        let writers = start_writers(&hosts, root, WRITERS)?;
        let began = Instant::now();
        delay_syncs(&hosts, HANG)?;
        roll_in_background(&hosts, 8021)?;
        await_status(&hosts, UNSYNCED)?;
        await_failover(&hosts, began)?;
        ensure_nothing_is_lost(&writers)
    });
}

/// SIGKILL cannot interrupt a write to a frozen file system, so the NameNode's port stays open.
fn fail_over_from_frozen_file_system(root: &Path, is_killed_first: bool) -> Result<()> {
    let hosts = start(root, &advised(Site::new())?, with_own_file_system)?;
    let writers = start_writers(&hosts, root, WRITERS)?;
    let pid = hosts.namenode_pid("nn01")?;
    let _frozen = FrozenDisk::freeze(&JournalDisk::seen_by(pid))?;
    let began = Instant::now();
    if is_killed_first {
        hosts.await_logged("nn01", "a sync of the NameNode's edit log is pending")?;
        kill_process(pid, Signal::KILL)?;
    }
    await_failover(&hosts, began)?;
    hosts.await_logged("nn02", "is still exiting")?;
    ensure_nothing_is_lost(&writers)
}

#[test]
fn sshfence_fences_a_namenode_on_a_frozen_file_system() {
    WorkDir::run("failover.retries.frozen", |root| fail_over_from_frozen_file_system(root, false));
}

#[test]
fn sshfence_fences_a_namenode_that_was_killed_on_a_frozen_file_system() {
    WorkDir::run("failover.retries.killed", |root| fail_over_from_frozen_file_system(root, true));
}

/// This also shows that the other scenarios can detect a loss.
#[test]
fn with_an_unsafe_timeout_the_controller_only_warns_of_the_loss_that_a_kill_causes() {
    WorkDir::run("failover.retries.unsafe_timeout", |root| {
        let mut site = advised(Site::new())?;
        site.set("ipc.ping.interval", 30_000).set("ipc.client.rpc-timeout.ms", 30_000);
        // The retries must not occupy all handlers, or the health check would time out.
        site.set("dfs.namenode.handler.count", 50);
        let mut hosts = start(root, &site, with_slow_disk)?;
        let writers = start_writers(&hosts, root, WRITERS * 2)?;
        let began = Instant::now();
        delay_syncs(&hosts, HANG)?;
        let status = await_status(&hosts, "no failover, because the site files show an unsafe")?;
        ensure!(status.contains("killing nn1 can lose acknowledged edits"), "{status}");
        sleep(Duration::from_secs(70).saturating_sub(began.elapsed()));
        ensure_no_failover(&hosts)?;
        hosts.kill_namenode("nn01")?;
        ensure!(!lost_edits(&writers)?.is_empty(), "no retry was answered from memory");
        Ok(())
    });
}

#[test]
fn outages_of_the_journalnodes_and_zookeeper_lose_no_edit() {
    WorkDir::run("failover.retries.outages", |root| {
        let site = advised(Site::with_self_fencing())?;
        let mut hosts = start(root, &site, |hosts| Ok(hosts.lab.host("nn01")?.launcher()))?;
        let writers = start_writers(&hosts, root, WRITERS)?;
        for (count, seconds) in [(3, 20), (3, 32), (2, 57), (3, 100), (2, 200)] {
            let active = wait_until("a standby", WAIT_TIMEOUT, || hosts.settled())?;
            wait_until("a lease", WAIT_TIMEOUT, || Ok(hosts.has_lease(active)?.then_some(())))?;
            writers[0].await_more(5)?;
            QUORUM[..count].iter().try_for_each(|host| hosts.lab.cut(host))?;
            sleep(Duration::from_secs(seconds));
            let has_survived = hosts.is_running(active, UserProcess::NameNode)?;
            ensure!(seconds < 70 || !has_survived, "{active} has outlasted {seconds} s");
            QUORUM[..count].iter().try_for_each(|host| hosts.lab.heal(host))?;
            let goal = writers[0].acked()? + 20;
            wait_until("writes", WAIT_TIMEOUT, || Ok((writers[0].acked()? >= goal).then_some(())))?;
            for host in NAMENODES {
                if !hosts.is_running(host, UserProcess::NameNode)? {
                    println!("{count} hosts for {seconds} s: the NameNode on {host} has exited");
                    hosts.start_namenode(host)?;
                }
            }
        }
        ensure_nothing_is_lost(&writers)
    });
}

#[test]
fn ten_minutes_on_a_slow_disk_cause_no_failover() {
    WorkDir::run("failover.retries.slow_disk", |root| {
        let mut site = advised(Site::with_self_fencing())?;
        site.set("dfs.namenode.accesstime.precision", 1);
        let hosts = start(root, &site, with_slow_disk)?;
        let writers = start_writers(&hosts, root, 32)?;
        for millis in [50, 500, 2000, 5000, 1000] {
            delay_syncs(&hosts, Duration::from_millis(millis))?;
            sleep(Duration::from_secs(120));
        }
        delay_syncs(&hosts, Duration::ZERO)?;
        ensure_nothing_is_lost(&writers)?;
        hosts.client().dfs(&["-cat", "/load/writer-0/op-0"])?;
        sleep(Duration::from_secs(60));
        // Safe mode prevents rolls, and the fsimage is saved with the edit log between segments.
        for command in [&["-safemode", "enter"][..], &["-saveNamespace"]] {
            hosts.client().dfsadmin(&[&["-fs", "hdfs://nn01:8020"], command].concat())?;
        }
        ensure_no_failover(&hosts)
    });
}
