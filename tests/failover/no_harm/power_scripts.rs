//! The lease is the last real fencing method. It never replaces a script that switches off the old
//! host, because only that script frees the clients of a hung or suspended NameNode.

use std::ops::Range;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use system_tests::cluster::{NAMENODES, QUORUM, UserHosts, UserProcess};
use system_tests::compare::{Outcome, Testbed};
use system_tests::hadoop::Site;
use system_tests::lab::PacketFilter;
use system_tests::process::wait_until;
use test_support::fault::Fault::{ControllerDown, ControllerFrozen, Partitioned, PowerLoss};
use test_support::fault::Packets::{Dropped, Rejected};
use test_support::fault::Role::{Active, Standby};
use test_support::fault::{Fault, Peers, Shutdown};
use test_support::schedule::TimedFault;

use super::fencing_script::{AWAIT_RELEASE, FencingScript, SCRIPT, with_methods, with_site};
use super::fixture::{ensure_logged, idle};

/// The seconds of a fault that outlasts the takeover.
const LASTING: Range<u64> = 0..150;

/// A default client gives up on a host without power after 20 s. If the host accepts the
/// connection, the client waits for at least 60 s.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(45);

const STEP_TIMEOUT: Duration = Duration::from_secs(60);

const ZOOKEEPER_PORT: u16 = 2181;

/// An outage of this length outlasts the write of the breadcrumb (6.7 s) and the next request (10 s).
const SLOW_ELECTION: Duration = Duration::from_secs(18);

/// The host's kernel still accepts connections, both for the NameNode and for sshd.
#[test]
fn a_hung_host_is_switched_off() {
    with_methods("hung_host", &["sshfence", SCRIPT], |testbed, script| {
        testbed.hosts.lab.suspend_processes(testbed.host(Active))?;
        fail_over_by_power_switch(testbed, script, &[ControllerFrozen(Active)])
    });
}

#[test]
fn a_host_that_only_clients_reach_is_switched_off() {
    with_methods("partitioned_host", &[SCRIPT], |testbed, script| {
        fail_over_by_power_switch(testbed, script, &[Partitioned(Active, Peers::All, Dropped)])
    });
}

#[test]
fn a_partitioned_host_with_a_hung_controller_is_switched_off() {
    with_methods("hung_controller", &[SCRIPT], |testbed, script| {
        // The partition comes first, so that the watchdog cannot withdraw the lease record.
        let faults = [Partitioned(Active, Peers::All, Dropped), ControllerFrozen(Active)];
        fail_over_by_power_switch(testbed, script, &faults)
    });
}

/// Injects the faults, and acts as the power controller that the script calls.
fn fail_over_by_power_switch(
    testbed: &mut Testbed,
    script: &FencingScript<'_>,
    faults: &[Fault],
) -> Result<()> {
    ensure!(testbed.host(Active) == NAMENODES[0], "clients must try the old NameNode first");
    script.install(AWAIT_RELEASE)?;
    let faults: Vec<_> = faults.iter().map(|fault| fault.during(LASTING)).collect();
    let mut is_off = false;
    let outcome = testbed.run_until_takeover(&idle(&faults), |testbed| {
        if !is_off && script.has_started()? {
            is_off = true;
            testbed.start_fault(PowerLoss(Active))?;
            script.release()?;
        }
        Ok(())
    })?;
    ensure_single_takeover(&outcome)?;

    let mut site = Site::new();
    // By default, only half of the new clients try the old NameNode first.
    site.set("dfs.client.failover.random.order", false);
    let client = testbed.hosts.start_client("new-client", &site)?;
    let begun = Instant::now();
    client.mkdirs("hdfs://nsd1907", "/after-takeover")?;
    let waited = begun.elapsed();
    println!("a new client waited for {waited:.1?}");
    ensure!(waited < CLIENT_TIMEOUT, "a new client waited for {waited:.1?}");
    let events = script.events()?;
    ensure!(events == "start\nend\n", "the script must run exactly once: {events:?}");
    Ok(())
}

#[test]
fn a_script_that_switches_off_the_controllers_zookeeper_server_runs_once() {
    switch_off_zookeeper_server("own_zookeeper", |_| Ok(()));
}

/// Sessions do not expire while the ensemble has no leader.
#[test]
fn a_script_that_is_followed_by_a_slow_zookeeper_election_runs_once() {
    switch_off_zookeeper_server("slow_election", |hosts| {
        QUORUM.into_iter().try_for_each(|name| hosts.kill(name, UserProcess::ZooKeeper))?;
        thread::sleep(SLOW_ELECTION);
        QUORUM.into_iter().try_for_each(|name| hosts.start(name, UserProcess::ZooKeeper))
    });
}

/// Fails over with a script that switches off the ZooKeeper server of the standby's controller.
fn switch_off_zookeeper_server(name: &str, then: impl FnOnce(&mut UserHosts) -> Result<()>) {
    let mut site = Site::new();
    site.set("ha.zookeeper.quorum", "node1:2181,node2:2181,node3:2181,nn01:2181");
    with_site(name, site, &[SCRIPT], |testbed, script| {
        let [old, new] = NAMENODES;
        ensure!(testbed.host(Active) == old, "the active's host must run a ZooKeeper server");
        let hosts = &mut testbed.hosts;
        move_zookeeper_session(hosts, new, old)?;
        script.install(AWAIT_RELEASE)?;
        hosts.kill_namenode(old)?;
        wait_until("the script", STEP_TIMEOUT, || Ok(script.has_started()?.then_some(())))?;
        hosts.lab.power_off(old)?;
        script.release()?;
        let switched_off = Instant::now();
        then(hosts)?;
        hosts.await_state("nn2", "active")?;
        println!("nn2 was active {:.1?} after the power was cut", switched_off.elapsed());
        let events = script.events()?;
        ensure!(events == "start\nend\n", "the script must run exactly once: {events:?}");
        Ok(())
    });
}

/// Makes the controller on the host `client` use the ZooKeeper server on the host `server`.
fn move_zookeeper_session(hosts: &UserHosts, client: &str, server: &str) -> Result<()> {
    let client = hosts.lab.host(client)?;
    let mut filter = PacketFilter::default();
    for other in QUORUM {
        filter.reject_packets(client, hosts.lab.host(other)?, Some(ZOOKEEPER_PORT))?;
    }
    let wanted = format!("{}:{ZOOKEEPER_PORT}", hosts.lab.host(server)?.address());
    let selector = format!("dport = :{ZOOKEEPER_PORT}");
    wait_until("the session to move", STEP_TIMEOUT, || {
        let mut ss = client.launcher().command("ss");
        let output = ss.args(["-Htn", "state", "established", &selector]).output()?;
        let table = String::from_utf8(output.stdout)?;
        Ok((!table.is_empty() && table.lines().all(|line| line.contains(&wanted))).then_some(()))
    })?;
    filter.remove()
}

/// The power controller has died with its host. The standby's controller is reloaded and restarted
/// while it waits for Hadoop's connect timeouts.
#[test]
fn the_lease_follows_a_failed_script_despite_a_reload_and_a_restart() {
    with_methods("dead_power_controller", &[SCRIPT], |testbed, script| {
        // A failed ARP request would end the wait after a few seconds.
        testbed.hosts.lab.lose(testbed.host(Standby), testbed.host(Active))?;
        let restart = ControllerDown(Standby, Shutdown::Stop).during(35..38);
        let restarted_at = restart.1.end;
        let reload = ControllerDown(Standby, Shutdown::Reload).during(22..23);
        let faults = [PowerLoss(Active).during(LASTING), reload, restart];
        let outcome = fail_over_after_failed_script(testbed, script, &faults)?;
        ensure!(outcome.failover_at > Some(restarted_at), "the takeover preceded the restart");
        ensure_logged(&outcome, "using self-fencing", true)
    });
}

/// The firewall rejects connections, so the script fails long before the lease expires. The old
/// controller renews its lease through the JournalNodes until the standby raises the epoch.
#[test]
fn true_after_a_failed_script_waits_for_the_lease() {
    with_methods("script_then_true", &[SCRIPT, "shell(/bin/true)"], |testbed, script| {
        let faults = [Peers::NameNodeHosts, Peers::ZooKeeper]
            .map(|peers| Partitioned(Active, peers, Rejected).during(LASTING));
        fail_over_after_failed_script(testbed, script, &faults).map(drop)
    });
}

fn fail_over_after_failed_script(
    testbed: &mut Testbed,
    script: &FencingScript<'_>,
    faults: &[TimedFault],
) -> Result<Outcome> {
    script.install("false")?;
    let outcome = testbed.run_until_takeover(&idle(faults), |_| Ok(()))?;
    ensure_single_takeover(&outcome)?;
    ensure!(script.has_started()?, "the script was skipped");
    Ok(outcome)
}

fn ensure_single_takeover(outcome: &Outcome) -> Result<()> {
    println!("{outcome}; the standby served after {:.1?}", outcome.failover_at);
    ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
    Ok(())
}
