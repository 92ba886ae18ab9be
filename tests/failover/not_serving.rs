//! An active NameNode that passes its health checks but serves no writes, as an ordinary user sees it.

use std::fs;
use std::net::SocketAddrV4;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rustix::process::Signal;
use system_tests::cluster::{Cluster, ClusterBuilder, Loopback};
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::http_body;
use system_tests::process::{Daemon, Launcher, PortLease, WorkDir, wait_until};

use crate::kinds::rust;

const TIMEOUT: Duration = Duration::from_secs(60);

/// The time within which a stall has to be reported.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

#[test]
fn stalls_and_safe_mode_are_reported_and_cause_no_failover() {
    WorkDir::run("failover.not_serving", |root| {
        let mut cluster = builder_with_stall_plugin(root).with_ensemble().build()?;
        cluster.bring_up()?;
        let healthy = await_status(&cluster, 0, "nn1 is active; no problem found")?;
        ensure!(!healthy.contains("UNHEALTHY"), "{healthy}");
        stall(&cluster, "hang-disk", "has stalled. The NameNode's edits are not being synced")?;
        stall(&cluster, "hold-lock", "is slow or has stalled.")?;
        cluster.client()?.dfsadmin(&["-safemode", "enter"])?;
        await_status(
            &cluster,
            1,
            "nn1 is active, but in safe mode. Writes are being rejected. It was turned on manually.",
        )?;
        await_metric(&cluster, "zkfc_namenode_safe_mode{nameservice=\"ns1\",namenode=\"nn1\"")?;
        cluster.client()?.dfsadmin(&["-safemode", "leave"])?;
        await_status(&cluster, 0, "nn1 is active; no problem found")?;
        let log = cluster.controllers[1].logged()?;
        ensure!(!log.contains("acquired the lock"), "{log}");
        Ok(())
    });
}

#[test]
fn an_overloaded_namenode_is_no_outage() {
    WorkDir::run("failover.overloaded", |root| {
        let mut cluster =
            builder_with_stall_plugin(root).set("dfs.namenode.handler.count", 1).build()?;
        cluster.bring_up()?;
        // This observer gets no help from ZooKeeper or from the active NameNode's controller.
        let page = PortLease::take()?;
        let closed = PortLease::take()?;
        let mut observe = Rust.command(&Launcher::default(), &cluster.controllers[1].conf_dir())?;
        observe.args(["observe", "--listen", &page.address().to_string()]);
        observe.args(["-D", &format!("ha.zookeeper.quorum={}", closed.address())]);
        observe.args(["-D", &format!("dfs.ha.zkfc.port.ns1.nn1={}", closed.address().port())]);
        let _observer = Daemon::spawn("observer", observe, &root.join("observer.log"))?;
        let exporters = [
            cluster.controllers[0].http_address()?,
            cluster.controllers[1].http_address()?,
            page.address(),
        ];
        await_active_count(&exporters, 1)?;
        for seconds in ["3", "10"] {
            fs::write(cluster.namenodes[0].name_dir().with_file_name("overload"), seconds)?;
            exporters.into_iter().try_for_each(await_slow_active)?;
            let status = await_status(&cluster, 1, if seconds == "3" { "" } else { "is slow" })?;
            for claim in ["no reply", "stop namenode", "TROUBLE", "UNHEALTHY"] {
                ensure!(!status.contains(claim), "{status}");
            }
        }
        exporters.into_iter().try_for_each(await_slow_active)?;
        // The alerts for safe mode and for a stall must work while the NameNode is slow.
        for exporter in exporters {
            wait_until("the series of a slow NameNode", TIMEOUT, || {
                let metrics = String::from_utf8(http_body(exporter, "/metrics")?)?;
                let parts = [
                    "nn1 may be active",
                    "safe_mode{nameservice=\"ns1\",namenode=\"nn1\",role=\"active\"} 0",
                    "stalled_seconds{nameservice=\"ns1\",namenode=\"nn1\"}",
                ];
                Ok(parts.iter().all(|part| metrics.contains(part)).then_some(()))
            })?;
        }
        cluster.namenodes[1].kill()?;
        cluster.namenodes[0].signal(Signal::STOP)?;
        await_active_count(&exporters, 0)
    });
}

/// Restores Hadoop's defaults for the periods that decide when a stall is noticed.
fn builder_with_stall_plugin(root: &Path) -> ClusterBuilder<Loopback> {
    Cluster::builder(root)
        .controllers(rust())
        .set("dfs.namenode.plugins", "StallPlugin")
        .set("dfs.ha.log-roll.period", 120)
        .set("ha.health-monitor.rpc-timeout.ms", 45_000)
        .set("ha.zookeeper.session-timeout.ms", 10_000)
        .set("dfs.ha.zkfc.rs.http-address", "127.0.0.1:0")
}

fn has_active_count(metrics: &str, count: usize) -> bool {
    metrics.contains(&format!("zkfc_active_namenodes{{nameservice=\"ns1\"}} {count}\n"))
}

fn await_active_count(exporters: &[SocketAddrV4], count: usize) -> Result<()> {
    exporters.iter().try_for_each(|exporter| {
        wait_until(&format!("{count} active NameNodes"), TIMEOUT, || {
            let metrics = String::from_utf8(http_body(*exporter, "/metrics")?)?;
            Ok(has_active_count(&metrics, count).then_some(()))
        })
    })
}

/// Waits until a NameNode whose poll has timed out counts as active. Fails if the count is ever 0.
fn await_slow_active(exporter: SocketAddrV4) -> Result<()> {
    let metrics = wait_until("a poll that times out", TIMEOUT, || {
        let metrics = String::from_utf8(http_body(exporter, "/metrics")?)?;
        let is_slow = metrics.contains("nn1 may be active") && has_active_count(&metrics, 1);
        Ok((is_slow || has_active_count(&metrics, 0)).then_some(metrics))
    })?;
    ensure!(has_active_count(&metrics, 1), "{metrics}");
    Ok(())
}

fn stall(cluster: &Cluster, trigger: &str, sign: &str) -> Result<()> {
    let (trigger, begun) =
        (cluster.namenodes[0].name_dir().with_file_name(trigger), Instant::now());
    fs::write(&trigger, "")?;
    let metric = "zkfc_namenode_stalled_seconds{nameservice=\"ns1\",namenode=\"nn1\"";
    std::thread::scope(|scope| {
        let controller = cluster.controllers[1].http_address()?;
        let scraper = scope.spawn(move || await_positive(controller, metric));
        await_status(cluster, 1, &format!("nn1 is active, but {sign}"))?;
        scraper.join().unwrap()
    })?;
    println!("reported after {:?}", begun.elapsed());
    ensure!(begun.elapsed() < REPORT_TIMEOUT, "reported after {:?}", begun.elapsed());
    fs::remove_file(trigger)?;
    await_status(cluster, 0, "nn1 is active; no problem found").map(drop)
}

/// Runs `status` as an ordinary user until it has this exit code and prints this text.
fn await_status(cluster: &Cluster, exit_code: i32, text: &str) -> Result<String> {
    let printed = wait_until(text, TIMEOUT, || {
        let mut command = Rust.command(&Launcher::default(), &cluster.controllers[1].conf_dir())?;
        let output = command.env("HADOOP_USER_NAME", "alice").arg("status").output()?;
        let printed = String::from_utf8(output.stdout)?;
        ensure!(output.status.code() == Some(exit_code) && printed.contains(text), "{printed}");
        Ok(Some(printed))
    })?;
    println!("{printed}");
    Ok(printed)
}

fn await_metric(cluster: &Cluster, series: &str) -> Result<()> {
    await_positive(cluster.controllers[1].http_address()?, series)
}

fn await_positive(controller: SocketAddrV4, series: &str) -> Result<()> {
    wait_until(series, TIMEOUT, || {
        let metrics = String::from_utf8(http_body(controller, "/metrics")?)?;
        Ok(metrics.lines().find(|line| line.starts_with(series) && !line.ends_with(" 0")).map(drop))
    })
}
