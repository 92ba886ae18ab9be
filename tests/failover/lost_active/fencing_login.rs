//! What `sshfence` runs on the other NameNode's host, when it does so, and on which host.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, ensure};
use system_tests::cluster::{NAMENODES, Restart, UserHosts, UserProcess};
use system_tests::hadoop::Site;
use system_tests::lab::PacketFilter;
use system_tests::process::{WorkDir, wait_until};
use system_tests::ssh::Sshd;

use crate::kinds;

const WAIT_TIMEOUT: Duration = Duration::from_secs(90);
const RPC_PORT: u16 = 8020;

/// Starts a cluster in which only `sshfence` can fence. nn1 is active.
fn start_cluster(root: &Path, spares: &[&'static str], site: &mut Site) -> Result<UserHosts> {
    site.set("dfs.ha.zkfc.rs.self-fencing", false);
    let mut hosts = UserHosts::builder(root)
        .with_default_ticks()
        .with_spares(spares)
        .controllers(kinds::rust())
        .set_all(site)
        .build()?;
    hosts.bring_up()?;
    Ok(hosts)
}

/// Writes a script, and returns the command that runs it.
fn write_script(path: &Path, script: &str) -> Result<String> {
    fs::write(path, script)?;
    Ok(format!("bash {}", path.display()))
}

fn sshd_file(root: &Path, host: &str, name: &str) -> PathBuf {
    root.join(host).join("sshd").join(name)
}

/// Restarts a controller with an empty log, so that it opens new SSH logins.
fn restart_controller(hosts: &mut UserHosts, name: &str) -> Result<Restart> {
    let log = hosts.lab.host(name)?.log("zkfc");
    fs::rename(&log, log.with_extension("before.log"))?;
    hosts.restart(name, UserProcess::Controller)
}

fn state(hosts: &UserHosts, id: &str) -> Result<String> {
    Ok(hosts.client().haadmin(&["-getServiceState", id])?.trim().to_owned())
}

#[test]
fn a_force_command_runs_only_to_fence_a_namenode_that_cannot_step_down() {
    WorkDir::run("failover.force_command", |root| {
        // With the default of 1 s, a busy machine could not open the firewall before the retry.
        let mut site = Site::new();
        let mut hosts =
            start_cluster(root, &[], site.set("ipc.client.connect.retry.interval", 8000))?;
        let record = root.join("record");
        let script = format!("echo >>{}; exec fuser -k -n tcp {RPC_PORT}", record.display());
        let command = write_script(&root.join("forced"), &script)?;
        let ensure_nothing_ran = |step: &str| {
            ensure!(!record.exists(), "sshd has run the forced command: {step}");
            Ok(())
        };
        for name in NAMENODES {
            hosts.restart_sshd_with(name, &format!("ForceCommand {command}"))?;
            ensure!(restart_controller(&mut hosts, name)? == Restart::Replaced);
        }
        for name in NAMENODES {
            hosts.await_logged(name, "fencing test ")?;
            ensure_nothing_ran("a reload, the kept login or the periodic test")?;
            hosts.await_logged(name, "only the SSH login was tested")?;
            for tool in ["status", "doctor"] {
                hosts.tool_output(name, "zkfc-rs", &[tool])?;
                ensure_nothing_ran(tool)?;
            }
        }
        let text = hosts.tool_output("nn02", "zkfc-rs", &["check-fence"])?;
        ensure!(text.contains("only the SSH login was tested"), "{text}");
        hosts.tool("nn02", &["bootstrap"])?;
        ensure_nothing_ran("check-fence or bootstrap")?;

        step_down_after_a_brief_rejection(&hosts)?;
        ensure_nothing_ran("a firewall has rejected a connection")?;

        hosts.await_state("nn1", "standby")?;
        hosts.kill_namenode("nn02")?;
        hosts.await_state("nn1", "active")?;
        ensure!(record.exists(), "the NameNode was not fenced through sshd");
        Ok(())
    });
}

fn step_down_after_a_brief_rejection(hosts: &UserHosts) -> Result<()> {
    let (old, new) = (hosts.lab.host("nn01")?, hosts.lab.host("nn02")?);
    let mut filter = PacketFilter::default();
    filter.reject_packets(new, old, Some(RPC_PORT))?;
    // This rule fails the health check, which starts the failover.
    filter.reject_packets(old, old, Some(RPC_PORT))?;
    hosts.await_logged("nn02", "ms): nn01:8020: cannot connect")?;
    filter.remove()?;
    hosts.await_logged("nn02", "failover from nsd1907/nn1 to nsd1907/nn2 done in ")
}

/// With `FAILOVER_KINDS=java`, this scenario shows that the allowed commands are Hadoop's.
#[test]
fn a_key_that_allows_only_hadoops_commands_fails_over() {
    WorkDir::run("failover.restricted_key", |root| {
        let mut hosts = start_cluster(root, &[], &mut Site::new())?;
        // Hadoop's sshfence hangs if a command exits before the client has attached to it.
        let script =
            Sshd::script_for_hadoops_commands("nn01", RPC_PORT, "sleep 1; sh -c", "exit 9");
        let command = write_script(&root.join("forced"), &script)?;
        let keys = sshd_file(root, "nn01", "authorized_keys");
        fs::write(&keys, format!("command=\"{command}\" {}", fs::read_to_string(&keys)?))?;
        restart_controller(&mut hosts, "nn02")?;
        hosts.kill_namenode("nn01")?;
        hosts.await_state("nn2", "active")
    });
}

/// The last known address of nn01 belongs to another host, on which the NameNode's port is free.
#[test]
fn an_outdated_address_does_not_fence_while_dns_is_down() {
    WorkDir::run("failover.outdated_address", |root| {
        let mut hosts = start_cluster(root, &["spare"], &mut Site::new())?;
        let standby = hosts.lab.host("nn02")?;
        standby.ask_dead_name_server()?;
        fs::write(root.join("nn02/nsswitch.conf"), "hosts: files dns\n")?;
        let file = root.join("nn02/hosts");
        let correct = fs::read_to_string(&file)?;
        let without_nn01 = correct.replace("nn01", "unused");
        fs::write(&file, format!("{without_nn01}{} nn01\n", hosts.lab.host("spare")?.address()))?;
        restart_controller(&mut hosts, "nn02")?;
        hosts.await_logged("nn02", "fencing test ")?;

        fs::write(&file, without_nn01)?;
        hosts.kill_controller("nn01")?;
        let log = hosts.lab.host("nn02")?.log("zkfc");
        let outcome = wait_until("the outcome of sshfence", WAIT_TIMEOUT, || {
            let log = fs::read_to_string(&log)?;
            let is_outcome = |line: &&str| line.contains("sshfence (") && line.contains("fenced: ");
            Ok(log.lines().find(is_outcome).map(str::to_owned))
        })?;
        let states = [state(&hosts, "nn1")?, state(&hosts, "nn2")?];
        ensure!(outcome.contains("cannot resolve nn01"), "{outcome}; roles: {states:?}");
        ensure!(states == ["active", "standby"], "{states:?}");

        fs::write(&file, correct)?;
        hosts.await_state("nn2", "active")?;
        ensure!(state(&hosts, "nn1")? == "standby", "both NameNodes are active");
        Ok(())
    });
}
