//! What the clients and the DataNodes of Hadoop 2.7 experience, with Hadoop's default timeouts.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use failover::tools::doctor::clients::settings_for_daemons;
use rustix::process::{Pid, Signal, kill_process};
use system_tests::cluster::{QUORUM, UserHosts, UserProcess};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{Release, Site, Version};
use system_tests::process::{Daemon, WorkDir, built_binary, wait_until};

const NAMESERVICE: &str = "hdfs://nsd1907";
const RELEASE: Release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };

/// Longer than the daemons' RPC timeout and a NameNode's start together.
const WAIT_TIMEOUT: Duration = Duration::from_secs(240);

fn start(root: &Path, site: &mut Site) -> Result<UserHosts> {
    let mut hosts = UserHosts::builder(root)
        .with_default_ticks()
        .set_all(site.with_release(RELEASE))
        .build()?;
    hosts.bring_up()?;
    Ok(hosts)
}

/// The controller hangs just as its host loses everything but its clients.
#[test]
fn the_watchdog_suspends_the_namenode_and_then_releases_its_clients() {
    WorkDir::run("failover.waiting_clients.watchdog", |root| {
        let mut hosts = start(root, &mut Site::with_self_fencing())?;
        let (_service, controller) = restart_controller_as_service(&mut hosts)?;
        let znodes = hosts.look_at_znodes()?;
        wait_until("a lease", WAIT_TIMEOUT, || {
            Ok((hosts.has_lease("nn01")? && znodes.has_lease_record()?).then_some(()))
        })?;
        for other in QUORUM.into_iter().chain(["nn02"]) {
            hosts.lab.lose("nn01", other)?;
        }
        kill_process(controller, Signal::STOP)?;
        hosts.await_state("nn2", "active")?;
        let stat = fs::read_to_string(format!("/proc/{}/stat", hosts.namenode_pid("nn01")?))?;
        ensure!(stat.split(' ').nth(2) == Some("T"), "nn1 runs beside nn2: {stat}");
        // This client tries nn1 first, and has no timeout.
        hosts.client().mkdirs(NAMESERVICE, "/released")?;
        hosts.await_logged("nn01", "has been suspended for a minute")
    });
}

/// Gives the controller of nn01 a session of its own, as systemd does. The tests may belong to the
/// main process of a container, where the watchdog spares the controller.
fn restart_controller_as_service(hosts: &mut UserHosts) -> Result<(Daemon, Pid)> {
    hosts.kill_controller("nn01")?;
    let host = hosts.lab.host("nn01")?;
    let mut command = host.launcher().command("setsid");
    command.args(["--wait", "sh", "-c", r#"echo $$ >/var/hadoop/pid; exec "$0" --config "$1""#]);
    command.arg(built_binary("zkfc-rs")?).arg(hosts.conf()).env_remove("KUBERNETES_SERVICE_HOST");
    let service = Daemon::spawn("zkfc-rs", command, &host.log("zkfc"))?;
    hosts.await_logged("nn01", "took over the lock")?;
    let pid = fs::read_to_string(host.var_hadoop().join("pid"))?.trim().parse()?;
    Ok((service, Pid::from_raw(pid).context("no PID")?))
}

/// All hosts have the keys that `doctor` prints. The only NameNode hangs with a heartbeat in its
/// queue, loses power, and stays in safe mode after the boot until the DataNode has found it.
#[test]
fn with_the_advised_keys_a_write_outlasts_a_reboot_and_the_safe_mode() {
    WorkDir::run("failover.waiting_clients.keys", |root| {
        let mut site = Site::new();
        for (key, value) in settings_for_daemons("2.7.7", false).context("no advice")? {
            site.set(key, value);
        }
        let mut hosts = start(root, &mut site)?;
        hosts.start_datanode("node1")?;
        hosts.client().dfs(&["-put", "/etc/hosts", "/etc/passwd", "/"])?;
        // A NameNode that starts as a standby counts only the blocks of finalized segments.
        hosts.client().dfsadmin(&["-fs", "hdfs://nn01:8020", "-rollEdits"])?;
        hosts.kill_namenode("nn02")?;
        hosts.signal("nn01", UserProcess::NameNode, Signal::STOP)?;
        await_unread_heartbeat(&hosts)?;
        hosts.lab.power_off("nn01")?;
        hosts.power_on("nn01")?;
        hosts.start_namenode("nn01")?;
        hosts.start_controller("nn01", Rust)?;
        hosts.await_state("nn1", "active")?;
        ensure!(
            hosts
                .client()
                .dfsadmin(&["-fs", "hdfs://nn01:8020", "-safemode", "get"])?
                .contains("ON")
        );
        hosts.client().mkdirs(NAMESERVICE, "/after")
    });
}

fn await_unread_heartbeat(hosts: &UserHosts) -> Result<()> {
    let datanode = hosts.lab.host("node1")?.address();
    wait_until("a heartbeat that nn1 has not read", WAIT_TIMEOUT, || {
        let mut sockets = hosts.lab.host("nn01")?.launcher().command("ss");
        sockets.args(["-Htn", "state", "established", "sport", "8020", "dst", datanode]);
        let sockets = String::from_utf8(sockets.output()?.stdout)?;
        let unread = sockets.lines().filter_map(|line| line.split(' ').next()?.parse::<u64>().ok());
        // A JournalNode's query is shorter than a heartbeat.
        Ok(unread.max().filter(|bytes| *bytes > 300).map(drop))
    })
}
