//! Compares the load that the daemons put on other servers with the table in
//! `docs/reference/performance.md`.

mod cluster;
mod counters;
mod partial_scrapes;

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use system_tests::hadoop::FailoverControllerKind::{Java, Rust};
use system_tests::process::{WorkDir, wait_until};

use self::cluster::{CONTROLLER_HTTP_PORT, HTTP_OFF, JOURNALNODE_HTTP_PORT, MeasuredCluster};
use self::counters::{COUNTERS, count_http_requests, count_sessions};
use super::fixture::WAIT_TIMEOUT;
use crate::kinds::or_java;

const MANUAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/performance.md");

const SCRAPE_INTERVAL: Duration = Duration::from_secs(30);

/// A column of the table. The value is the column's index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Column {
    Hadoop = 1,
    Idle = 2,
    Scraped = 3,
}

#[test]
fn one_nameservice_stays_within_the_table() {
    WorkDir::run("failover.no_harm.costs_1", |root| {
        check_table(&mut MeasuredCluster::start(root, or_java(Rust), 1)?)
    });
}

#[test]
fn ten_nameservices_stay_within_the_table() {
    WorkDir::run("failover.no_harm.costs_10", |root| {
        let mut cluster = MeasuredCluster::start(root, or_java(Rust), 10)?;
        check_table(&mut cluster)?;
        if cluster.kind == Rust {
            check_exported_series(&mut cluster)?;
            check_overviews(&mut cluster)?;
            check_wrong_controller_ports(&mut cluster)?;
            check_unlisted_nameservice(&mut cluster)?;
        }
        Ok(())
    });
}

fn check_table(cluster: &mut MeasuredCluster) -> Result<()> {
    let excesses = if cluster.kind == Java {
        measure(cluster, Column::Hadoop)?
    } else {
        let idle = measure(cluster, Column::Idle)?;
        // One round opens the connections. A federation needs three rounds before that, in which
        // each controller polls all nameservices, and sessions can time out on a busy machine.
        let rounds = if cluster.nameservices.len() == 1 { 1 } else { 4 };
        (0..rounds).try_for_each(|_| run_interval(cluster, Column::Scraped))?;
        [idle, measure(cluster, Column::Scraped)?].concat()
    };
    ensure!(
        excesses.is_empty(),
        "docs/reference/performance.md does not hold:\n{}",
        excesses.join("\n")
    );
    Ok(())
}

fn run_interval(cluster: &MeasuredCluster, column: Column) -> Result<()> {
    let begun = Instant::now();
    if column == Column::Scraped {
        cluster.scrape_all()?;
    }
    sleep(SCRAPE_INTERVAL.saturating_sub(begun.elapsed()));
    Ok(())
}

/// Measures the values of a column on the busiest host, and returns those that are out of range.
fn measure(cluster: &mut MeasuredCluster, column: Column) -> Result<Vec<String>> {
    let before = COUNTERS.iter().map(|counter| counter.sample(cluster));
    let before = before.collect::<Result<Vec<_>>>()?;
    run_interval(cluster, column)?;
    let mut excesses = Vec::new();
    for (counter, before) in COUNTERS.iter().zip(before) {
        let value = counter.highest_since(&before, cluster)?;
        let limit = read_limit(counter.row, column)?;
        let size = cluster.nameservices.len();
        let line =
            format!("{size} nameservices, {column:?}: {}: {value:.1} of {limit}", counter.row);
        println!("{line}");
        // Every load occurs during scrapes, so a zero means that the counter does not work.
        if value > limit || column == Column::Scraped && value == 0.0 {
            excesses.push(line);
        }
    }
    Ok(excesses)
}

/// Returns the limit from a cell of the form `measured (limit)`, or the only number in the cell.
fn read_limit(row: &str, column: Column) -> Result<f64> {
    let manual = fs::read_to_string(MANUAL)?;
    let mut rows = manual.lines().filter_map(|line| line.strip_prefix("| "));
    let line = rows.find(|line| line.starts_with(row)).with_context(|| format!("no row {row}"))?;
    let cell = line.split('|').nth(column as usize).context("too few columns")?;
    let limit = cell.split_once('(').map_or(cell, |(_, limit)| limit);
    limit.trim_matches([' ', ')']).parse().with_context(|| format!("no limit in {cell:?}"))
}

/// Checks that two controllers export each nameservice, even if it has no `zkfc-rs` of its own.
fn check_exported_series(cluster: &mut MeasuredCluster) -> Result<()> {
    cluster.start_remote_nameservice()?;
    await_series(cluster, &[])?;
    // The ring wraps around before ns1, and ns5 follows the remote nameservice.
    cluster.kill_nameservice("ns1");
    cluster.kill_nameservice("ns5");
    cluster.replace_controllers("ns2", Java, &[])?;
    cluster.replace_controllers("ns7", Rust, &[HTTP_OFF])?;
    await_series(cluster, &["ns1", "ns5"])
}

/// Checks that the controllers of ns9 do not hide the outage of ns5 if they are configured for ns5.
fn check_wrong_controller_ports(cluster: &mut MeasuredCluster) -> Result<()> {
    let ports = ["nn1", "nn2"]
        .map(|id| format!("-Ddfs.ha.zkfc.port.ns5.{id}=${{dfs.ha.zkfc.port.ns9.{id}}}"));
    cluster.replace_controllers("ns4", Rust, &[&ports[0], &ports[1]])?;
    await_series(cluster, &["ns1", "ns5"])
}

/// Checks that the dead ns5 keeps its series if the preceding nameservice does not list it.
fn check_unlisted_nameservice(cluster: &mut MeasuredCluster) -> Result<()> {
    cluster.replace_controllers("ns4", Rust, &["-Ddfs.nameservices=ns4"])?;
    wait_until("the series of ns5", WAIT_TIMEOUT, || {
        let series = "zkfc_active_namenodes{nameservice=\"ns5\"} 0\n";
        Ok((cluster.scrape_all()?.matches(series).count() == 2).then_some(()))
    })
}

fn await_series(cluster: &MeasuredCluster, down: &[&str]) -> Result<()> {
    wait_until("two series for each nameservice", WAIT_TIMEOUT, || {
        let metrics = cluster.scrape_all()?;
        for name in &cluster.nameservices {
            let actives = u8::from(!down.contains(&name.as_str()));
            let series = format!("zkfc_active_namenodes{{nameservice=\"{name}\"}} {actives}\n");
            let count = metrics.matches(&series).count();
            ensure!(count == 2, "{count} controllers export {series}");
        }
        Ok(Some(()))
    })
}

/// Checks that the overview shows all nameservices, at the cost of one session and a few polls.
fn check_overviews(cluster: &mut MeasuredCluster) -> Result<()> {
    for (host, port) in [("nn01", CONTROLLER_HTTP_PORT), ("node1", JOURNALNODE_HTTP_PORT)] {
        wait_until("a complete overview", WAIT_TIMEOUT, || {
            let overview: Value =
                serde_json::from_str(&cluster.get(host, port, "/overview.json")?)?;
            let shown = overview["nameservices"].as_array().context("no nameservices")?;
            for name in &cluster.nameservices {
                let found = shown.iter().find(|one| one["nameservice"] == name.as_str());
                let election = &found.with_context(|| format!("{name} is missing"))?["election"];
                let has_own_lock = election.to_string().contains(&format!("{name}/nn"));
                ensure!(has_own_lock || name == "ns1" || name == "ns5", "{name}: {election}");
            }
            Ok(Some(()))
        })?;
    }
    let sessions = count_sessions(cluster, "nn01")?;
    ensure!(sessions <= 2.0, "the controller has {sessions} sessions");
    // This JournalNode first tries a controller of ns1, which is dead, and then searches for another.
    let before = count_http_requests(cluster, "nn01")?;
    cluster.get("node2", JOURNALNODE_HTTP_PORT, "/overview.json")?;
    let requests = count_http_requests(cluster, "nn01")? - before;
    let limit = read_limit("HTTP requests", Column::Scraped)?;
    ensure!(requests <= limit, "a relayed overview sent {requests} requests to a NameNode");
    Ok(())
}
