//! Records every report while a busy cluster goes through planned work, and compares the reports
//! with what a client has seen.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use hadoop_health::model::{Verdict, Writes};
use serde_json::Value;
use system_tests::cluster::{Load, NAMENODES, QUORUM};
use system_tests::process::Daemon;

use super::console::Console;
use super::namenode_states::{await_no_problem, check};

/// A report has the time at which its poll ended.
const POLL_TIMEOUT_MS: u64 = 2500;

const FAILOVERS: usize = 10;

/// The commands that print a report, and their hosts.
const SOURCES: [(&str, &str); 4] = [
    ("nn01", "curl -sf localhost:8029/overview.json"),
    ("nn02", "curl -sf localhost:8029/overview.json"),
    ("client", "curl -sf localhost:8030/overview.json"),
    ("client", "zkfc-rs status --json | sed \"s/^{/{\\\"at_ms\\\":$(date +%s%3N),/\""),
];

fn spawn(console: &Console, host: &str, name: &str, script: &str) -> Result<Daemon> {
    let mut command = Command::new(console.root.join("bin").join(host));
    command.args(["bash", "-c", script]);
    Daemon::spawn(name, command, &console.root.join(name))
}

#[test]
#[ignore = "slow: see tests/release-steps.txt"]
fn planned_work_on_a_busy_cluster_causes_no_false_finding() {
    check("transitions", &[("test.edits-per-second", "2000")], |console| {
        // An ordinary user of Hadoop 2 learns the roles from the web servers.
        let _observer = spawn(
            console,
            "client",
            "observe",
            "HADOOP_USER_NAME=ann exec zkfc-rs observe --listen 127.0.0.1:8030",
        )?;
        let mut recorders = Vec::new();
        for (number, (host, command)) in SOURCES.iter().enumerate() {
            let script = format!("while true; do {command}; echo; sleep 0.3; done");
            recorders.push(spawn(console, host, &format!("reports{number}"), &script)?);
        }
        let acked = console.root.join("acked");
        let load = Load::start(console.hosts.client(), "busy", "hdfs://nsd1907", &acked)?
            .at_full_pace()?;
        load.await_more(10)?;
        console.run_on(&NAMENODES, "echo 1 >/var/hadoop/transition-seconds")?;
        for [from, to] in [["nn1", "nn2"], ["nn2", "nn1"]].into_iter().cycle().take(FAILOVERS) {
            console.fail_over(from, to)?;
            load.await_more(10)?;
        }
        console.run_on(&NAMENODES, "systemctl reload zkfc-rs")?;
        for node in QUORUM {
            console.run(node, "systemctl reload journalnode")?;
            await_no_problem(console)?;
            console.run(node, "systemctl stop journalnode && systemctl start journalnode")?;
            await_no_problem(console)?;
        }
        load.await_more(10)?;
        load.stop()?;
        let acked_ms = load.acked_at_ms()?;
        for recorder in recorders {
            let text = fs::read_to_string(recorder.log())?;
            let reports: Vec<Value> =
                text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
            println!("{}: {} reports", recorder.log().display(), reports.len());
            ensure!(reports.len() > FAILOVERS, "{text}");
            reports.iter().try_for_each(|report| {
                judge(report, &acked_ms).with_context(|| report.to_string())
            })?;
        }
        Ok(())
    });
}

fn judge(report: &Value, acked_ms: &[u64]) -> Result<()> {
    let nameservice = &report["nameservices"][0];
    let verdict: Verdict = serde_json::from_value(nameservice["verdict"].clone())?;
    for command in verdict.steps.iter().filter_map(|step| step.command.as_deref()) {
        let is_harmful = ["stop", "restart", "confirm-fenced", "-safemode"]
            .iter()
            .any(|it| command.contains(it));
        ensure!(!is_harmful, "a step is harmful: {verdict}");
    }
    let alarms = [
        "cannot write",
        "may abort",
        "split-brain",
        "missing, so",
        "short of heap",
        "GC pauses.",
        "is full",
    ];
    let text = format!("{} {}", verdict.headline, verdict.sentence);
    ensure!(!alarms.iter().any(|alarm| text.contains(alarm)), "a finding is false: {verdict}");
    let Some(since_ms) = verdict.since_ms.filter(|_| verdict.writes == Writes::Impossible) else {
        return Ok(());
    };
    // The time of a tool's report is that of its start.
    let at_ms = report["at_ms"].as_u64().context("no time")?;
    let served = acked_ms
        .iter()
        .find(|ms| (since_ms + POLL_TIMEOUT_MS..at_ms - POLL_TIMEOUT_MS).contains(ms));
    ensure!(served.is_none(), "a client wrote at {served:?}, during the claimed outage: {verdict}");
    Ok(())
}
