//! The daemons, the tools and the shim run as an ordinary user on hosts that are hardened as the
//! CIS benchmarks require: `hidepid=2`, `noexec` on the temporary directories, umask 077, login
//! banners, a restrictive sshd, and no IPv6.

mod hosts;

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Load, NAMENODES, QUORUM, Restart, UserHosts, UserProcess};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::Site;
use system_tests::lab::{Lab, LabHost};
use system_tests::process::{WorkDir, built_binary, wait_until};
use system_tests::ssh::KeyKind;

use hosts::{NoIpv6, give_to_hdfs, harden};

const NAMESERVICE: &str = "hdfs://nsd1907";
const WAIT_TIMEOUT: Duration = Duration::from_secs(90);

#[test]
fn the_cluster_fails_over_after_a_kill_a_hang_and_a_power_loss() {
    WorkDir::run("failover.hardened_host", |root| {
        let mut hosts = start_cluster(root)?;
        let load = Load::start(hosts.client(), "load", NAMESERVICE, &root.join("load.acked"))?;
        load.await_more(50)?;
        ensure!(hosts.restart("node1", UserProcess::JournalNode)? == Restart::Replaced);
        load.await_more(50)?;
        await_lease(&hosts, "nn01")?;
        ensure_tools_find_no_fault(&hosts)?;
        load.stop()?;

        hosts.kill_namenode("nn01")?;
        hosts.await_state("nn2", "active")?;
        hosts.start_namenode("nn01")?;
        hosts.await_state("nn1", "standby")?;
        await_lease(&hosts, "nn02")?;

        hosts.signal("nn02", UserProcess::NameNode, Signal::STOP)?;
        hosts.await_state("nn1", "active")?;
        hosts.await_logged("nn01", "fuser killed")?;
        hosts.start_namenode("nn02")?;
        hosts.await_state("nn2", "standby")?;
        await_lease(&hosts, "nn01")?;

        hosts.lab.power_off("nn01")?;
        hosts.await_logged("nn02", "using self-fencing")?;
        hosts.await_state("nn2", "active")?;
        load.ensure_all_there("hdfs://nn02:8020")?;
        Ok(())
    });
}

fn start_cluster(root: &Path) -> Result<UserHosts> {
    // The client runs as root.
    let mut site = Site::with_self_fencing();
    site.set("dfs.permissions.superusergroup", "root");
    let mut hosts = UserHosts::builder(root)
        .with_default_ticks()
        .ssh_key(KeyKind::RsaPem)
        .set_all(&site)
        .build()?;
    give_to_hdfs(&hosts.conf().join("tmp"))?;
    let ways = [NoIpv6::BootOption, NoIpv6::Sysctl].into_iter().cycle();
    for (name, no_ipv6) in QUORUM.into_iter().chain(NAMENODES).zip(ways) {
        harden(hosts.lab.host(name)?, no_ipv6)?;
    }
    // This restarts sshd.
    NAMENODES.into_iter().try_for_each(|name| hosts.power_on(name))?;
    hosts.controller_command("nn01", Rust, &["-formatZK"])?;
    hosts.start_journalnodes()?;
    hosts.namenode_command("nn01", &["-format"])?;
    // rsync does not work through a login shell that prints a banner.
    let mut copy = hosts.lab.host("nn02")?.launcher().command("cp");
    copy.arg("-a").arg(hosts.lab.host("nn01")?.var_hadoop().join("dfs")).arg("/var/hadoop");
    ensure!(copy.status()?.success(), "cannot copy the name directory");
    hosts.start_namenodes(&[])?;
    Ok(hosts)
}

fn await_lease(hosts: &UserHosts, name: &str) -> Result<()> {
    let znodes = hosts.look_at_znodes()?;
    wait_until(&format!("self-fencing on {name}"), WAIT_TIMEOUT, || {
        Ok((hosts.has_lease(name)? && znodes.has_lease_record()?).then_some(()))
    })
}

fn ensure_tools_find_no_fault(hosts: &UserHosts) -> Result<()> {
    let tools = [
        ("zkfc-rs", NAMENODES, ["check-fence --yes", "doctor", "status"]),
        ("journalnode", ["node1", "node2"], ["check", "status", "ok-to-stop --wait"]),
    ];
    for (binary, names, tools) in tools {
        for name in names {
            for tool in tools {
                let mut command = hosts.lab.host(name)?.launcher().command(built_binary(binary)?);
                let output =
                    command.args(tool.split(' ')).arg("--config").arg(hosts.conf()).output()?;
                let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
                println!("{name}: {binary} {tool}\n{printed}");
                ensure!(output.status.success(), "{binary} {tool} failed on {name}");
            }
        }
    }
    Ok(())
}

#[test]
fn the_shim_manages_its_own_daemon_and_does_not_call_a_hidden_daemon_dead() {
    WorkDir::run("failover.hardened_shim", |root| {
        let lab = Lab::create(root, &["node1"])?;
        let host = lab.host("node1")?;
        let mut site = Site::new();
        site.set("dfs.journalnode.edits.dir", "/var/hadoop/journal");
        site.write(&host.var_hadoop().join("conf"))?;
        harden(host, NoIpv6::BootOption)?;
        expect_of_shim(host, "start", 0, "starting journalnode")?;
        expect_of_shim(host, "reload", 0, "is running as process")?;
        expect_of_shim(host, "status", 0, "is running as process")?;
        expect_of_shim(host, "stop", 0, "stopping journalnode")?;

        // This test's process stands in for a daemon that root has started.
        let pid_file = host.var_hadoop().join("hadoop-hdfs-journalnode.pid");
        fs::write(&pid_file, std::process::id().to_string())?;
        for mode in [0o600, 0o644] {
            fs::set_permissions(&pid_file, Permissions::from_mode(mode))?;
            for verb in ["status", "stop", "reload"] {
                expect_of_shim(host, verb, 1, "cannot tell whether journalnode is running")?;
            }
        }
        // After a reboot, the user's own PID file may name any process.
        chown(&pid_file, Some(hosts::HDFS_ID), None)?;
        expect_of_shim(host, "stop", 0, "no journalnode to stop")
    });
}

fn expect_of_shim(host: &LabHost, verb: &str, status: i32, text: &str) -> Result<()> {
    const SHIM: &str =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/package/files/hadoop-daemon.sh");
    let binary = built_binary("journalnode")?;
    let mut command = host.launcher().command("bash");
    command.args([SHIM, "--config", "/var/hadoop/conf", verb, "journalnode"]);
    command.env("HDFS_HA_QUORUM_BIN", binary.parent().context("the binary has no directory")?);
    command.env("HADOOP_PID_DIR", "/var/hadoop").env("HADOOP_LOG_DIR", "/var/hadoop");
    let output = command.output()?;
    let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.code() == Some(status) && printed.contains(text), "{verb}: {printed}");
    Ok(())
}
