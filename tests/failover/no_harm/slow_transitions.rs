//! Failovers of a large cluster. With Hadoop's default timeouts most of them take minutes, so they run
//! only with `scripts/scenario failover slow_transitions -- --include-ignored --nocapture`.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, UserProcess};
use system_tests::compare::Testbed;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::Site;
use system_tests::process::{Launcher, WorkDir, wait_until};
use test_support::fault::Fault;
use test_support::fault::Fault::{ActiveKilled, FailoverTo};
use test_support::fault::Role::{Active, Standby};
use test_support::schedule::Schedule;

use super::fixture::{WAIT_TIMEOUT, ensure_logged, ensure_unharmed, on_testbed, run_unharmed};

fn slow(transition_seconds: u64, trigger: Fault) -> Schedule {
    Schedule {
        is_busy: true,
        transition_seconds,
        faults: vec![trigger.during(1..2)],
        ..Schedule::default()
    }
}

/// With idle handlers, a NameNode executes a call even if its caller has given up.
fn many_handlers() -> Site {
    let mut site = Site::new();
    site.set("dfs.namenode.handler.count", 100);
    site
}

#[test]
fn a_transition_that_outlasts_both_timeouts_causes_one_failover() {
    on_testbed("transition_85", &many_handlers(), |testbed| {
        let (schedule, mut status) = (slow(85, FailoverTo(Standby)), None);
        let outcome = testbed.run_observed(&schedule, |testbed, now| {
            if now.as_secs() >= 65 && status.is_none() {
                status = Some(testbed.hosts.tool_output("client", "zkfc-rs", &["status"])?);
            }
            Ok(())
        })?;
        ensure_unharmed(&schedule, &outcome)?;
        ensure!(outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, "graceful failover completed", true)?;
        let status = status.unwrap_or_default();
        println!("{status}");
        ensure!(
            status.contains("nn2 is becoming active (") && !status.contains("UNHEALTHY"),
            "{status}"
        );
        Ok(())
    });
}

#[test]
#[ignore = "four minutes"]
fn writes_resume_after_a_single_slow_transition() {
    on_testbed("transition_50_70", &many_handlers(), |testbed| {
        for schedule in [slow(50, FailoverTo(Standby)), slow(70, ActiveKilled)] {
            let outcome = run_unharmed(testbed, &schedule)?;
            ensure!(outcome.failovers == 1, "{outcome}");
            ensure_logged(&outcome, "did not become active", false)?;
        }
        Ok(())
    });
}

#[test]
#[ignore = "three minutes"]
fn a_namenode_that_is_frozen_during_its_transition_loses_the_lock_at_the_timeout() {
    on_testbed("transition_frozen", &many_handlers(), |testbed| {
        let (standby, mut is_frozen) = (testbed.host(Standby), false);
        let outcome = testbed.run_observed(&slow(70, FailoverTo(Standby)), |testbed, now| {
            if now.as_secs() >= 55 && !std::mem::replace(&mut is_frozen, true) {
                testbed.hosts.signal(standby, UserProcess::NameNode, Signal::STOP)?;
                let host = testbed.hosts.lab.host(testbed.host(Active))?;
                fs::write(host.var_hadoop().join("transition-seconds"), "0")?;
            }
            Ok(())
        })?;
        println!("{outcome}");
        ensure!(outcome.has_recovered && outcome.lost == [standby], "{outcome}");
        ensure_logged(&outcome, "no response within 60 s", true)
    });
}

#[test]
#[ignore = "four minutes"]
fn a_planned_failover_lets_a_lagging_standby_catch_up_first() {
    on_testbed("lagging_standby", &Site::new(), |testbed| {
        log_a_million_edits(testbed)?;
        let cold = testbed.run(&slow(0, FailoverTo(Standby)))?;
        println!("a million edits of lag, graceful failover at once: {cold}");

        log_a_million_edits(testbed)?;
        let doctor = testbed.hosts.tool_output("client", "zkfc-rs", &["doctor"])?;
        ensure!(doctor.contains("dfs.ha.tail-edits.in-progress"), "{doctor}");
        let (schedule, mut output) = (Schedule { is_busy: true, ..Schedule::default() }, None);
        let warm = testbed.run_observed(&schedule, |testbed, _| {
            if output.is_none() {
                output =
                    Some(testbed.hosts.tool_output("client", "zkfc-rs", &["failover", "nn1"])?);
            }
            Ok(())
        })?;
        println!("a million edits of lag, zkfc-rs failover: {warm}; {output:?}");
        ensure_unharmed(&schedule, &warm)?;
        ensure!(warm.failovers == 1 && output.is_some_and(|text| text.contains("nn1 is active")));
        Ok(())
    });
}

/// Compares both commands at three moments of the two-minute roll period.
#[test]
#[ignore = "a benchmark of ten minutes"]
fn planned_failovers_at_8000_edits_a_second() {
    WorkDir::run("failover.busy_standby", |root| {
        let mut cluster = Cluster::builder(root)
            .controllers([Rust; 2])
            .with_default_timeouts()
            .set("dfs.namenode.plugins", "LargeClusterPlugin")
            .set("test.edits-per-second", 8000)
            // The client's back-off would hide the length of the pause.
            .set("dfs.client.failover.sleep.max.millis", 50)
            .set("dfs.client.failover.max.attempts", 10_000)
            .build()?;
        cluster.bring_up()?;
        let load = cluster.start_and_await_load("busy")?;
        for moment in [25, 65, 105] {
            for command in ["hdfs haadmin -failover", "zkfc-rs failover"] {
                std::thread::sleep(Duration::from_secs(moment));
                let (earlier, begun) = (load.acked_at_ms()?.len(), Instant::now());
                match command {
                    "zkfc-rs failover" => {
                        let mut tool =
                            Rust.command(&Launcher::default(), &cluster.controllers[0].conf_dir())?;
                        ensure!(tool.args(["failover", "nn1"]).output()?.status.success())
                    }
                    _ => cluster.client()?.fail_over("nn1", "nn2")?,
                }
                let took = begun.elapsed();
                load.await_more(30)?;
                let pause = load.acked_at_ms()?[earlier - 1..]
                    .windows(2)
                    .map(|pair| pair[1].abs_diff(pair[0]))
                    .max();
                println!(
                    "{command} after {moment} s: took {took:.1?}, writes paused for {} ms",
                    pause.unwrap_or(0)
                );
            }
        }
        load.stop_without_failures()?;
        load.ensure_all_there(&cluster.uri())
    });
}

fn log_a_million_edits(testbed: &mut Testbed) -> Result<()> {
    testbed.recover()?;
    let request = testbed.hosts.lab.host(testbed.host(Active))?.var_hadoop().join("edits-to-log");
    fs::write(&request, "1000000")?;
    wait_until("a million edits", WAIT_TIMEOUT * 2, || Ok((!request.exists()).then_some(())))
}

#[test]
fn a_standby_in_safe_mode_only_wins_if_no_other_standby_is_ready() {
    WorkDir::run("failover.no_harm.safe_mode", |root| {
        let mut cluster = Cluster::builder(root).controllers([Rust; 3]).build()?;
        cluster.bring_up()?;
        let uri = cluster.namenodes[1].uri();
        cluster.client()?.dfsadmin(&["-fs", &uri, "-safemode", "enter"])?;
        let refused = cluster.controllers[0].run(&["failover", "nn2"])?;
        ensure!(refused.code() == Some(1) && cluster.namenodes[0].state()? == "active");
        cluster.await_logged(0, "the NameNode is not ready, so writes would fail")?;
        for (active, ready) in [(0, 2), (2, 0), (0, 2)] {
            cluster.controllers[active].terminate()?;
            cluster.await_active(ready)?;
            let old_log_length = cluster.controllers[active].logged()?.len();
            cluster.controllers[active].start()?;
            cluster.ensure_owned_by(ready)?;
            cluster.await_state(active, "standby")?;
            wait_until("the controller to rejoin", Duration::from_secs(30), || {
                let log = cluster.controllers[active].logged()?;
                Ok(log[old_log_length..].contains("another node holds the lock").then_some(()))
            })?;
        }
        ensure!(cluster.controllers[0].run(&["failover", "nn1"])?.success());
        cluster.await_active(0)?;
        cluster.namenodes[2].kill()?;
        cluster.namenodes[0].kill()?;
        cluster.await_state(1, "active")
    });
}
