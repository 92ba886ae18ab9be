//! A fencing script starts no earlier than with Hadoop's ZKFC, and the promotion waits for it.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::compare::{Daemons, Testbed};
use system_tests::ha::UserProcess;
use system_tests::hadoop::Site;
use system_tests::lab::PacketFilter;
use system_tests::process::WorkDir;
use test_support::fault::Fault::{
    ActiveKilled, ControllerDown, JournalNodeDown, JournalNodeFrozen, Partitioned, PowerLoss,
    Reconfigured,
};
use test_support::fault::Packets::Dropped;
use test_support::fault::Role::{Active, Standby};
use test_support::fault::{Peers, Setting, Shutdown};
use test_support::schedule::Schedule;

use super::fixture::{ensure_logged, ensure_unharmed, idle, run_unharmed};

const KILL_OVER_SSH: &str =
    r#"ssh -o StrictHostKeyChecking=no "$target_host" fuser -k "$target_port/tcp""#;

/// The output shows that the script's pipes stay open.
const AWAIT_RELEASE: &str = "until [ -e released ]; do echo; sleep 0.5; done";

/// The only fencing method of a cluster. A scenario can replace the script at any time.
struct FencingScript<'a> {
    directory: &'a Path,
}

impl FencingScript<'_> {
    fn install(&self, command: &str) -> Result<()> {
        fs::write(self.directory.join("events"), "")?;
        let text = format!("echo start >>events\n{command}\necho end >>events\n");
        Ok(fs::write(self.directory.join("fence.sh"), text)?)
    }

    /// Returns a line for each start and each successful end since the installation.
    fn events(&self) -> Result<String> {
        Ok(fs::read_to_string(self.directory.join("events"))?)
    }

    /// Runs a schedule with a script that cannot end until `may_end` is true. The standby must take
    /// over, but not before that time.
    fn hold_during(
        &self,
        testbed: &mut Testbed,
        schedule: &Schedule,
        may_end: impl Fn(&mut Testbed, u64) -> Result<bool>,
    ) -> Result<()> {
        self.install(AWAIT_RELEASE)?;
        let mut released_at = None;
        let outcome = testbed.run_observed(schedule, |testbed, now| {
            if released_at.is_none() && may_end(testbed, now.as_secs())? {
                ensure!(self.events()? == "start\n", "exactly one script must be running");
                released_at = Some(now);
                fs::write(self.directory.join("released"), "")?;
            }
            Ok(())
        })?;
        let released_at = released_at.context("the script was never released")?;
        let served_at = outcome.failover_at;
        println!("the script ran until {released_at:?}, and the standby served at {served_at:?}");
        ensure!(served_at > Some(released_at), "no takeover after the script's end: {outcome}");
        let events = self.events()?;
        ensure!(events.replace("start\nend\n", "").is_empty(), "a script was cut short: {events}");
        ensure_unharmed(schedule, &outcome)
    }
}

fn with_script(name: &str, scenario: impl FnOnce(&mut Testbed, &FencingScript<'_>) -> Result<()>) {
    WorkDir::run(&format!("failover.no_harm.{name}"), |root| {
        let mut site = Site::new();
        let method = format!("shell(cd {} && bash -e fence.sh)", root.display());
        site.set("dfs.ha.fencing.methods", method);
        let mut testbed = Testbed::start(root, Daemons::Ours, &site)?;
        scenario(&mut testbed, &FencingScript { directory: root })
    });
}

#[test]
fn a_script_does_not_start_early_and_outlasts_a_reload() {
    with_script("early_script", |testbed, script| {
        partition_without_lease(testbed, script).context("without a lease")?;
        testbed.recover()?;
        partition_with_lease(testbed, script).context("with a lease")?;
        testbed.recover()?;
        // A power cycle that is interrupted between its two steps would leave the host off.
        let reload = ControllerDown(Standby, Shutdown::Reload).during(5..6);
        let schedule = idle(&[ActiveKilled.during(0..1), reload]);
        script.hold_during(testbed, &schedule, |_, seconds| Ok(seconds >= 9)).context("reload")
    });
}

/// The partition ends while Hadoop's ZKFC would still try to connect, so the NameNode steps down.
fn partition_without_lease(testbed: &mut Testbed, script: &FencingScript<'_>) -> Result<()> {
    script.install(KILL_OVER_SSH)?;
    let schedule = idle(&[
        Reconfigured(Active, Setting::NoSelfFencing).during(0..28),
        Partitioned(Active, Peers::All, Dropped).during(3..25),
    ]);
    let outcome = run_unharmed(testbed, &schedule)?;
    ensure!(script.events()?.is_empty(), "the script has started");
    ensure!(outcome.failovers == 1, "{outcome}");
    Ok(())
}

fn partition_with_lease(testbed: &mut Testbed, script: &FencingScript<'_>) -> Result<()> {
    let outcome = testbed.run(&idle(&[Partitioned(Active, Peers::All, Dropped).during(0..22)]))?;
    println!("partition: {outcome}; the standby served after {:?}", outcome.failover_at);
    ensure!(script.events()?.is_empty(), "the script has started");
    ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
    ensure_logged(&outcome, "using self-fencing", true)
}

/// The script needs 15 s to switch off the old host, and the first JournalNode falls silent with
/// that host. A segment that begins earlier lacks the third JournalNode, so it loses its quorum.
#[test]
fn the_promotion_waits_for_a_slow_power_switch() {
    with_script("power_switch", |testbed, script| {
        let faults = [
            JournalNodeDown(2, Shutdown::Crash).during(0..17),
            ActiveKilled.during(1..2),
            PowerLoss(Active).during(16..40),
            JournalNodeFrozen(0).during(16..40),
        ];
        let schedule = Schedule { is_busy: true, ..idle(&faults) };
        script.hold_during(testbed, &schedule, |testbed, _| {
            Ok(!testbed.hosts.is_running(testbed.host(Active), UserProcess::Controller)?)
        })
    });
}

/// Only the NameNode's port is silent, so the standby can see that nothing enforces the lease.
#[test]
fn the_lease_of_a_dead_controller_does_not_replace_the_script() {
    with_script("silent_port", |testbed, script| {
        script.install(KILL_OVER_SSH)?;
        let host = |role| testbed.hosts.lab.host(testbed.host(role));
        PacketFilter::default().drop_packets(host(Standby)?, host(Active)?, Some(8020))?;
        testbed.signal_watchdog(Active, Signal::STOP)?;
        let outcome =
            testbed.run(&idle(&[ControllerDown(Active, Shutdown::Crash).during(0..58)]))?;
        ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, "its controller is not running", true)
    });
}
