//! ZooKeeper and the JournalNodes are down, so the controller suspends its NameNode.

use anyhow::{Result, ensure};
use system_tests::cluster::{JOURNALS, UserProcess};
use system_tests::compare::Testbed;
use system_tests::hadoop::{FailoverControllerKind, Site};
use system_tests::process::wait_until;
use test_support::fault::Fault::{ControllerDown, JournalNodesDown, ZooKeeperDown};
use test_support::fault::Outage::{Frozen, Killed};
use test_support::fault::Role::{Active, Standby};
use test_support::fault::Shutdown;
use test_support::schedule::Schedule;

use super::fixture::{
    SUSPENDED, WAIT_TIMEOUT, ensure_logged, ensure_unharmed, idle, on_testbed, run_unharmed,
};

/// Both services fail at once, and return at these seconds.
fn outage(zookeeper_until: u64, journalnodes_until: u64) -> Schedule {
    idle(&[
        ZooKeeperDown(Frozen).during(0..zookeeper_until),
        JournalNodesDown(Frozen).during(0..journalnodes_until),
    ])
}

#[test]
#[ignore = "the simulation runs these schedules in CI"]
fn both_namenodes_survive_when_zookeeper_returns_before_the_journalnodes() {
    on_testbed("zookeeper_first", &Site::new(), |testbed| {
        ensure_logged(&run_unharmed(testbed, &outage(20, 23))?, SUSPENDED, true)?;
        let schedule = idle(&[
            ZooKeeperDown(Killed).during(0..20),
            JournalNodesDown(Killed).during(0..50),
            // Now only the standby's controller could take the lock.
            ControllerDown(Active, Shutdown::Stop).during(30..48),
        ]);
        let outcome = run_unharmed(testbed, &schedule)?;
        ensure_logged(
            &outcome,
            "not taking over, because the transition to active would fail",
            true,
        )
    });
}

#[test]
#[ignore = "the simulation runs these schedules in CI"]
fn a_suspended_namenode_survives_a_restart_of_its_controller() {
    on_testbed("restart", &Site::new(), |testbed| {
        let restarts =
            [(Shutdown::Reload, 13..14), (Shutdown::Crash, 13..14), (Shutdown::Stop, 13..30)];
        for (shutdown, seconds) in restarts {
            let mut schedule = outage(17, 17);
            schedule.faults.push(ControllerDown(Active, shutdown).during(seconds));
            ensure_logged(&run_unharmed(testbed, &schedule)?, SUSPENDED, true)?;
        }
        Ok(())
    });
}

/// In a container, the watchdog dies with the controller.
#[test]
fn a_new_controller_resumes_the_namenode_without_the_watchdog_and_the_tools_explain_it() {
    on_testbed("tools", &Site::new(), |testbed| {
        let (active, standby) = (testbed.host(Active), testbed.host(Standby));
        // The outage lasts for as long as the observer runs.
        let (schedule, mut has_observed) = (outage(12, 12), false);
        let outcome = testbed.run_observed(&schedule, |testbed, now| {
            if now.as_secs() < 10 || std::mem::replace(&mut has_observed, true) {
                return Ok(());
            }
            testbed.hosts.await_logged(active, "the NameNode is suspended")?;
            let status = testbed.hosts.tool_output(standby, "zkfc-rs", &["status"])?;
            ensure_names_suspension(&status, "suspended by its controller at")?;
            ensure!(status.contains("SUSPENDED") && !status.contains("UNHEALTHY"), "{status}");
            testbed.signal_watchdog(Active, rustix::process::Signal::KILL)?;
            testbed.hosts.kill(active, UserProcess::Controller)?;
            let doctor = testbed.hosts.tool_output(active, "zkfc-rs", &["doctor", "--json"])?;
            ensure_names_suspension(&doctor, "by its controller, which is no longer responding")
        })?;
        ensure_unharmed(&schedule, &outcome)?;
        ensure_logged(&outcome, "the previous controller suspended the NameNode", true)
    });
}

fn ensure_names_suspension(output: &str, cause: &str) -> Result<()> {
    ensure!(output.contains(cause) && output.contains("kill -CONT"), "{output}");
    Ok(())
}

#[test]
fn nothing_is_suspended_during_a_pause_or_next_to_hadoops_zkfc() {
    on_testbed("unneeded", &Site::new(), |testbed| {
        let (active, standby) = (testbed.host(Active), testbed.host(Standby));
        testbed.hosts.tool(standby, &["pause"])?;
        testbed.hosts.await_logged(active, "temporarily off: automatic failover is paused")?;
        ensure_never_suspended(testbed)?;
        wait_until("the pause to end", WAIT_TIMEOUT, || {
            testbed.hosts.tool(standby, &["resume"]).map(Some)
        })?;
        testbed.recover()?;
        let (active, standby) = (testbed.host(Active), testbed.host(Standby));
        testbed.hosts.end(standby, UserProcess::Controller)?;
        testbed.hosts.start_controller(standby, FailoverControllerKind::Java)?;
        testbed.hosts.await_logged(standby, "to standby state")?;
        wait_until("the lease to end", WAIT_TIMEOUT, || {
            Ok((!testbed.hosts.has_lease(active)?).then_some(()))
        })?;
        ensure_never_suspended(testbed)
    });
}

fn ensure_never_suspended(testbed: &mut Testbed) -> Result<()> {
    let schedule = outage(13, 13);
    let outcome = testbed.run(&schedule)?;
    ensure_unharmed(&schedule, &outcome)?;
    ensure_logged(&outcome, SUSPENDED, false)
}

#[test]
fn nothing_is_suspended_while_zookeeper_and_dns_are_down_and_the_journalnodes_respond() {
    // With one name for all JournalNodes, every renewal looks that name up.
    let mut site = Site::new();
    site.set("dfs.namenode.shared.edits.dir", format!("qjournal://{JOURNALS}:8485/nsd1907"))
        .set("dfs.namenode.edits.qjournals.resolution-enabled", true);
    on_testbed("dns", &site, |testbed| {
        let active = testbed.host(Active);
        // The controller sees later changes of the files that exist when it starts.
        testbed.hosts.lab.host(active)?.ask_hosts_file_only()?;
        testbed.hosts.restart(active, UserProcess::Controller)?;
        testbed.recover()?;
        testbed.hosts.lab.host(active)?.ask_dead_name_server()?;
        let schedule = idle(&[ZooKeeperDown(Frozen).during(0..20)]);
        let outcome = testbed.run(&schedule)?;
        ensure_unharmed(&schedule, &outcome)?;
        ensure_logged(&outcome, "check the DNS servers", true)?;
        ensure_logged(&outcome, SUSPENDED, false)
    });
}
