//! Healthy clusters, on which `status` must never ask for action.

use std::time::Duration;

use anyhow::{Result, ensure};
use system_tests::cluster::{NAMENODES, QUORUM};
use system_tests::process::WorkDir;

use super::console::{Console, OBSERVE, OBSERVER_SETTINGS, RESTART, START, STOP, WAIT_TIMEOUT};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(3);
const FENCING: &str = "dfs.ha.fencing.methods";
const CHECKPOINT_PERIOD: &str = "dfs.namenode.checkpoint.period";
const SLOW_CHECKPOINTS: &str = "echo 50 >/var/hadoop/checkpoint-seconds";

fn check(name: &str, settings: &[(&str, &str)], steps: impl FnOnce(&mut Console) -> Result<()>) {
    WorkDir::run(&format!("failover.healthy.{name}"), |root| {
        let mut console = Console::create(root)?;
        console.set("dfs.namenode.plugins", "LargeClusterPlugin")?;
        settings.iter().try_for_each(|(key, value)| console.set(key, value))?;
        console.set_up(&QUORUM)?;
        steps(&mut console)?;
        console.run("nn02", "rm -f /var/hadoop/checkpoint-seconds")?;
        console.run("nn01", "zkfc-rs doctor && zkfc-rs failover nn2")?;
        sample_until(&mut console, "nn02", |_, samples| samples > 5)?;
        console.run("nn01", "zkfc-rs doctor")
    });
}

/// Runs `status` and writes a segment, again and again. Returns all output.
fn sample_until(
    console: &mut Console,
    active: &str,
    is_done: impl Fn(&Console, u32) -> bool,
) -> Result<String> {
    let mut output = String::new();
    for samples in 0..(WAIT_TIMEOUT.as_secs() / SAMPLE_INTERVAL.as_secs()).try_into()? {
        output += &console.shell("client", "zkfc-rs status")?;
        if is_done(console, samples) {
            return Ok(output);
        }
        console.write(active)?;
        std::thread::sleep(SAMPLE_INTERVAL);
    }
    anyhow::bail!("the condition was not reached: {output}")
}

fn has_file(console: &Console, pattern: &str) -> bool {
    console.shell("nn01", &format!("ls /var/hadoop/dfs/name/current/{pattern}")).is_ok()
}

/// The fsimage is seven hours old, and the restarts have reset the timer of six hours.
#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn ambaris_checkpoint_period() {
    check("ambari", &[(FENCING, "shell(/bin/true)"), (CHECKPOINT_PERIOD, "21600")], |console| {
        console.run_on(&["nn02", "nn01"], STOP)?;
        console
            .run_on(&NAMENODES, "touch -d '7 hours ago' /var/hadoop/dfs/name/current/fsimage*")?;
        console.run("nn01", START)?;
        console.hosts.await_state("nn1", "active")?;
        console.run("nn02", START)?;
        NAMENODES.iter().try_for_each(|host| console.dfsadmin(host, "-safemode wait").map(drop))?;
        sample_until(console, "nn01", |_, samples| samples > 2).map(drop)
    });
}

/// All periods are shortened, so that a checkpoint of 50 s stands for one of several minutes.
#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn clouderas_service_port_and_slow_checkpoints() {
    let settings = [
        (FENCING, "shell(true)"),
        ("dfs.namenode.servicerpc-address.nsd1907.nn1", "nn01:8022"),
        ("dfs.namenode.servicerpc-address.nsd1907.nn2", "nn02:8022"),
        (CHECKPOINT_PERIOD, "80"),
        ("dfs.namenode.checkpoint.check.period", "2"),
        ("dfs.namenode.num.checkpoints.retained", "3"),
        ("dfs.ha.tail-edits.period", "2"),
        ("dfs.ha.log-roll.period", "4"),
    ];
    check("cloudera", &settings, |console| {
        console.run("nn02", SLOW_CHECKPOINTS)?;
        let first = format!("fsimage_{:019}", 0);
        let output = sample_until(console, "nn01", |console, _| !has_file(console, &first))?;
        ensure!(output.contains("may be writing a checkpoint"), "no checkpoint was slow");
        Ok(())
    });
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn a_rolling_upgrade_with_sshfence() {
    let settings = [("dfs.ha.tail-edits.period", "2"), ("dfs.ha.log-roll.period", "4")];
    check("rolling_upgrade", &settings, |console| {
        console.run("nn02", SLOW_CHECKPOINTS)?;
        console.dfsadmin("nn01", "-rollingUpgrade prepare")?;
        let is_ready = |console: &Console, _| has_file(console, "fsimage_rollback*");
        let output = sample_until(console, "nn01", is_ready)?;
        ensure!(output.contains("may be writing a checkpoint"), "the checkpoint was not slow");
        console.run("nn02", "hdfs --daemon stop namenode")?;
        console.hosts.start_namenode_with("nn02", &["-rollingUpgrade", "started"])?;
        console.hosts.await_state("nn2", "standby")?;
        console.dfsadmin("nn02", "-safemode wait")?;
        sample_until(console, "nn01", |_, samples| samples > 2).map(drop)
    });
}

/// Hadoop's guide has a controller for the observer since 3.3, and none before.
#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn hadoop_3_has_an_observer_with_and_without_a_controller() {
    const AUTOMATIC: &str = "dfs.ha.automatic-failover.enabled";
    check("observer", &OBSERVER_SETTINGS, |console| {
        let observe = |console: &mut Console| {
            console.dfsadmin("nn03", "-safemode wait")?;
            console.run("client", OBSERVE)?;
            sample_until(console, "nn01", |_, samples| samples > 2)
        };
        console.run("nn03", &format!("zkfc-rs bootstrap && {START}"))?;
        observe(console)?;
        console.run("nn03", "systemctl stop zkfc-rs")?;
        console.set(AUTOMATIC, "false")?;
        console.run("nn03", RESTART)?;
        console.set(AUTOMATIC, "true")?;
        ensure!(!observe(console)?.contains("UNREACHABLE"));
        Ok(())
    });
}
