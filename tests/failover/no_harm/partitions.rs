//! Self-fencing must never leave two NameNodes that serve reads.

use std::fs;

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::compare::{Daemons, Testbed};
use system_tests::ha::UserProcess;
use system_tests::hadoop::{NameNode, Site, java_words};
use system_tests::process::{Daemon, WorkDir, built_binary, wait_until};
use test_support::fault::Fault::{ControllerDown, ControllerFrozen, NameNodeFrozen, Partitioned};
use test_support::fault::Packets::Dropped;
use test_support::fault::Role::{Active, Standby};
use test_support::fault::{Peers, Shutdown};

use super::fixture::{WAIT_TIMEOUT, ensure_logged, idle, on_testbed};

#[test]
fn the_lease_of_a_dead_or_frozen_controller_is_not_relied_on() {
    on_testbed("dead_controller", &Site::new(), |testbed| {
        for fault in [ControllerDown(Active, Shutdown::Crash), ControllerFrozen(Active)] {
            let partition = Partitioned(Active, Peers::NameNodeHosts, Dropped).during(0..26);
            testbed.recover()?;
            let outcome = testbed.run(&idle(&[partition, fault.during(3..26)]))?;
            println!("{fault:?}: {outcome}");
            ensure!(outcome.stale_reads == 0 && outcome.has_recovered, "{outcome}");
            ensure_logged(&outcome, "the NameNode's controller has no current lease record", true)?;
        }
        Ok(())
    });
}

#[test]
fn a_partitioned_or_paused_host_is_replaced_and_its_namenode_is_killed() {
    on_testbed("lost_host", &Site::new(), |testbed| {
        let outcome =
            testbed.run(&idle(&[Partitioned(Active, Peers::All, Dropped).during(0..22)]))?;
        println!("partition: {outcome}; the standby served after {:?}", outcome.failover_at);
        ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, "using self-fencing", true)?;
        testbed.recover()?;
        pause_host(testbed)
    });
}

/// A script that is killed between its two steps would leave the host without power.
#[test]
fn a_fencing_script_outlasts_the_failover_and_a_reload() {
    WorkDir::run("failover.no_harm.power_cycle", |root| {
        let script = "echo off >> power; until [ -e go ]; do echo; sleep 1; done; echo on >> power";
        let mut site = Site::new();
        site.set("dfs.ha.fencing.methods", format!("shell(cd {}; {script})", root.display()));
        let mut testbed = Testbed::start(root, Daemons::Ours, &site)?;
        let outcome = testbed.run(&idle(&[
            Partitioned(Active, Peers::All, Dropped).during(0..28),
            ControllerDown(Standby, Shutdown::Reload).during(25..26),
        ]))?;
        ensure_logged(&outcome, "using self-fencing", true)?;
        fs::write(root.join("go"), "")?;
        wait_until("the script to switch the power on", WAIT_TIMEOUT, || {
            Ok((fs::read_to_string(root.join("power"))? == "off\non\n").then_some(()))
        })
    });
}

/// Freezes all processes of the active's host, as a paused VM does. The host stays partitioned
/// after it wakes up, so only the clock tells the controller that the lease has expired.
fn pause_host(testbed: &mut Testbed) -> Result<()> {
    // The NameNode wakes up first. Otherwise its SIGCONT could undo the controller's SIGSTOP.
    let frozen = [NameNodeFrozen(Active), ControllerFrozen(Active)];
    let mut is_awake = false;
    let mut faults = frozen.map(|fault| fault.during(0..22)).to_vec();
    faults.push(Partitioned(Active, Peers::All, Dropped).during(0..28));
    testbed.signal_watchdog(Active, Signal::STOP)?;
    let outcome = testbed.run_observed(&idle(&faults), |testbed, now| {
        match now.as_secs() >= 22 && !std::mem::replace(&mut is_awake, true) {
            true => testbed.signal_watchdog(Active, Signal::CONT),
            false => Ok(()),
        }
    })?;
    println!("paused host: {outcome}");
    // The NameNode and its controller wake up together, so one waiting read may still win the race.
    ensure!(outcome.stale_reads <= 1 && outcome.has_recovered, "{outcome}");
    ensure_logged(&outcome, "killing the NameNode", true)
}

#[test]
fn a_namenode_that_is_pid_1_gets_no_lease() {
    on_testbed("pid_1", &Site::new(), |testbed| {
        let name = testbed.host(Standby);
        testbed.hosts.kill(name, UserProcess::Controller)?;
        testbed.hosts.kill(name, UserProcess::NameNode)?;
        let host = testbed.hosts.lab.host(name)?;
        let conf = testbed.hosts.conf();
        fs::write(host.log("zkfc"), "")?;
        let container = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];
        let mut command = host.launcher().then(container).command("sh");
        command.args(["-c", r#""$1" --config "$2" 2>>"$3" & shift 3; exec "$@""#, "sh"]);
        command.args([built_binary("zkfc-rs")?, conf.to_owned(), host.log("zkfc")]);
        command.args(java_words(conf)?).arg(NameNode::CLASS);
        let _container = Daemon::spawn("container", command, &host.log("namenode"))?;
        testbed.hosts.await_logged(name, "another node holds the lock")?;
        testbed.hosts.client().fail_over("nn1", "nn2")?;
        testbed.hosts.await_logged(name, "the NameNode is PID 1 of its container")?;
        ensure!(!testbed.hosts.has_lease(name)?);
        Ok(())
    });
}
