//! A fencing script starts no earlier than with Hadoop's ZKFC, and the promotion waits for it.

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::UserProcess;
use system_tests::compare::Testbed;
use system_tests::lab::PacketFilter;
use test_support::fault::Fault::{
    ActiveKilled, ControllerDown, JournalNodeDown, JournalNodeFrozen, Partitioned, PowerLoss,
    Reconfigured,
};
use test_support::fault::Packets::Dropped;
use test_support::fault::Role::{Active, Standby};
use test_support::fault::{Peers, Setting, Shutdown};
use test_support::schedule::Schedule;

use super::fencing_script::{AWAIT_RELEASE, FencingScript, SCRIPT, with_methods};
use super::fixture::{ensure_logged, ensure_unharmed, idle, run_unharmed};

const KILL_OVER_SSH: &str =
    r#"ssh -o StrictHostKeyChecking=no "$target_host" fuser -k "$target_port/tcp""#;

/// Runs a schedule with a script that cannot end until `may_end` is true. The standby must take
/// over, but not before that time.
fn hold_during(
    script: &FencingScript<'_>,
    testbed: &mut Testbed,
    schedule: &Schedule,
    may_end: impl Fn(&mut Testbed, u64) -> Result<bool>,
) -> Result<()> {
    script.install(AWAIT_RELEASE)?;
    let mut released_at = None;
    let outcome = testbed.run_observed(schedule, |testbed, now| {
        if released_at.is_none() && may_end(testbed, now.as_secs())? {
            ensure!(script.events()? == "start\n", "exactly one script must be running");
            released_at = Some(now);
            script.release()?;
        }
        Ok(())
    })?;
    let released_at = released_at.context("the script was never released")?;
    let served_at = outcome.failover_at;
    println!("the script ran until {released_at:?}, and the standby served at {served_at:?}");
    ensure!(served_at > Some(released_at), "no takeover after the script's end: {outcome}");
    let events = script.events()?;
    ensure!(events.replace("start\nend\n", "").is_empty(), "a script was cut short: {events}");
    ensure_unharmed(schedule, &outcome)
}

#[test]
fn a_script_does_not_start_early_and_outlasts_a_reload() {
    with_methods("early_script", &[SCRIPT], |testbed, script| {
        partition_without_lease(testbed, script).context("without a lease")?;
        partition_with_lease(testbed, script).context("with a lease")?;
        testbed.recover()?;
        // A power cycle that is interrupted between its two steps would leave the host off.
        let reload = ControllerDown(Standby, Shutdown::Reload).during(5..6);
        let schedule = idle(&[ActiveKilled.during(0..1), reload]);
        hold_during(script, testbed, &schedule, |_, seconds| Ok(seconds >= 9)).context("reload")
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
    ensure!(!script.has_started()?, "the script has started");
    ensure!(outcome.failovers == 1, "{outcome}");
    Ok(())
}

/// The lease is not claimed before the script has run, so the suspended NameNode survives too.
fn partition_with_lease(testbed: &mut Testbed, script: &FencingScript<'_>) -> Result<()> {
    let schedule = idle(&[Partitioned(Active, Peers::All, Dropped).during(0..22)]);
    let outcome = run_unharmed(testbed, &schedule)?;
    println!("partition: {outcome}; the standby served after {:?}", outcome.failover_at);
    ensure!(!script.has_started()?, "the script has started");
    ensure!(outcome.failovers == 1, "{outcome}");
    ensure_logged(&outcome, "using self-fencing", false)
}

/// The script needs 15 s to switch off the old host, and the first JournalNode falls silent with
/// that host. A segment that begins earlier lacks the third JournalNode, so it loses its quorum.
#[test]
fn the_promotion_waits_for_a_slow_power_switch() {
    with_methods("power_switch", &[SCRIPT], |testbed, script| {
        let faults = [
            JournalNodeDown(2, Shutdown::Crash).during(0..17),
            ActiveKilled.during(1..2),
            PowerLoss(Active).during(16..40),
            JournalNodeFrozen(0).during(16..40),
        ];
        let schedule = Schedule { is_busy: true, ..idle(&faults) };
        hold_during(script, testbed, &schedule, |testbed, _| {
            Ok(!testbed.hosts.is_running(testbed.host(Active), UserProcess::Controller)?)
        })
    });
}

/// Only the NameNode's port is silent, so the standby can see that nothing enforces the lease. The
/// script fails once, and the standby must wait for its second run.
#[test]
fn the_lease_of_a_dead_controller_does_not_replace_the_script() {
    with_methods("silent_port", &[SCRIPT], |testbed, script| {
        script
            .install(&format!("[ -e failed ] || {{ touch failed; exit 1; }}\n{KILL_OVER_SSH}"))?;
        let host = |role| testbed.hosts.lab.host(testbed.host(role));
        PacketFilter::default().drop_packets(host(Standby)?, host(Active)?, Some(8020))?;
        testbed.signal_watchdog(Active, Signal::STOP)?;
        let schedule = idle(&[ControllerDown(Active, Shutdown::Crash).during(0..150)]);
        let outcome = testbed.run_until_takeover(&schedule, |_| Ok(()))?;
        let events = script.events()?;
        ensure!(events == "start\nstart\nend\n", "the script must run twice: {events:?}");
        ensure!(outcome.stale_reads == 0 && outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, "its controller is not running", true)
    });
}
