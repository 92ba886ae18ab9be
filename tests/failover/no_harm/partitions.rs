//! Self-fencing must never leave two NameNodes that serve reads.

use std::fs;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use serde_json::Value;
use system_tests::cluster::{QUORUM, UserHosts, UserProcess};
use system_tests::compare::Testbed;
use system_tests::hadoop::{FailoverControllerKind, NameNode, Site, java_words};
use system_tests::process::{Daemon, built_binary, wait_until};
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
        rename_journalnodes_in_lease(testbed)?;
        let outcome =
            testbed.run(&idle(&[Partitioned(Active, Peers::All, Dropped).during(0..22)]))?;
        println!("partition: {outcome}; the standby served after {:?}", outcome.failover_at);
        ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, "using self-fencing", true)?;
        let history = testbed.hosts.tool_output("client", "zkfc-rs", &["history", "--json"])?;
        let reason = "the lease has expired, so the old active NameNode no longer serves";
        ensure!(history.contains(reason), "{history}");
        testbed.recover()?;
        pause_host(testbed)
    });
}

/// Makes the lease list the JournalNodes under names that at first only the active's host knows.
/// `doctor` may promise a takeover only when the standby's host resolves a majority of these names.
fn rename_journalnodes_in_lease(testbed: &mut Testbed) -> Result<()> {
    let active = testbed.host(Active);
    let standby = testbed.host(Standby);
    let hosts = &mut testbed.hosts;
    await_prediction(hosts, "client", "ok", "a standby would take over")?;
    let add_alias = |hosts: &UserHosts, host, node| {
        hosts.lab.host(host)?.add_alias(&format!("my-{node}"), hosts.lab.host(node)?)
    };
    QUORUM.into_iter().try_for_each(|node| add_alias(hosts, active, node))?;
    hosts.signal(active, UserProcess::Controller, Signal::USR2)?;
    wait_until("the controller to exit", WAIT_TIMEOUT, || {
        Ok((!hosts.is_running(active, UserProcess::Controller)?).then_some(()))
    })?;
    let uri = "qjournal://my-node1:8485;my-node2:8485;my-node3:8485/nsd1907";
    let args = ["-D".to_owned(), format!("dfs.namenode.shared.edits.dir={uri}")];
    hosts.start_controller_with(active, FailoverControllerKind::Rust, &args)?;

    add_alias(hosts, standby, "node1")?;
    await_prediction(hosts, standby, "doubtful", "my-node2:8485 does not resolve")?;
    await_prediction(hosts, active, "unknown", "my-node2:8485")?;
    add_alias(hosts, standby, "node2")?;
    await_prediction(hosts, standby, "ok", "a standby would take over")
}

/// Waits until `doctor` on `host` gives this result for the loss of the active's host.
fn await_prediction(hosts: &UserHosts, host: &str, state: &str, text: &str) -> Result<()> {
    wait_until(&format!("the prediction {state:?} on {host}"), WAIT_TIMEOUT / 4, || {
        let output = hosts.tool_output(host, "zkfc-rs", &["doctor", "--json"])?;
        let report: Value = serde_json::from_str(&output)?;
        let mut rows = report["findings"].as_array().into_iter().flatten();
        let row = rows.find(|row| row["what"] == "failure of nn1's host").context("no such row")?;
        ensure!(row["state"] == state && row.to_string().contains(text), "{row}");
        println!("doctor on {host}: {row}");
        Ok(Some(()))
    })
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
