//! Reads the counters of the kernel and of the servers that bear the load.

use std::fs;
use std::time::Instant;

use anyhow::{Context, Result};
use system_tests::cluster::{NAMENODES, QUORUM, UserProcess};
use system_tests::hadoop::jmx_bean;
use system_tests::zookeeper::four_letter_word;

use super::cluster::{JOURNALNODE_HTTP_PORT, MeasuredCluster};

type ReadCounter = fn(&mut MeasuredCluster, &str) -> Result<f64>;

/// The source of a row of the table.
pub(super) struct Counter {
    /// The first words of the row.
    pub(super) row: &'static str,
    hosts: &'static [&'static str],
    read: ReadCounter,
    is_per_minute: bool,
}

pub(super) const COUNTERS: [Counter; 9] = [
    Counter::rate("RPC calls to a NameNode", &NAMENODES, count_namenode_calls),
    Counter::rate("HTTP requests", &NAMENODES, count_http_requests),
    Counter::rate("RPC calls to a JournalNode", &QUORUM, count_journalnode_calls),
    Counter::total("Open ZooKeeper sessions", &NAMENODES, count_sessions),
    Counter::rate("New connections", &NAMENODES, count_zookeeper_connections),
    Counter::rate("ZooKeeper traffic", &NAMENODES, count_zookeeper_kilobytes),
    Counter::rate("ZooKeeper transactions", &QUORUM, count_transactions),
    Counter::total("SSH logins", &NAMENODES, count_logins),
    Counter::rate("File reads", &QUORUM, count_read_kilobytes),
];

pub(super) struct Sample {
    value: f64,
    time: Instant,
}

impl Counter {
    const fn rate(row: &'static str, hosts: &'static [&'static str], read: ReadCounter) -> Self {
        Self { row, hosts, read, is_per_minute: true }
    }

    const fn total(row: &'static str, hosts: &'static [&'static str], read: ReadCounter) -> Self {
        Self { row, hosts, read, is_per_minute: false }
    }

    /// Returns a sample for each host.
    pub(super) fn sample(&self, cluster: &mut MeasuredCluster) -> Result<Vec<Sample>> {
        let read = |host| Ok(Sample { value: (self.read)(cluster, host)?, time: Instant::now() });
        self.hosts.iter().copied().map(read).collect()
    }

    pub(super) fn highest_since(
        &self,
        before: &[Sample],
        cluster: &mut MeasuredCluster,
    ) -> Result<f64> {
        let values = self.sample(cluster)?.into_iter().zip(before).map(|(after, before)| {
            let minutes = (after.time - before.time).as_secs_f64() / 60.0;
            if self.is_per_minute { (after.value - before.value) / minutes } else { after.value }
        });
        Ok(values.fold(0.0, f64::max))
    }
}

fn count_namenode_calls(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    count_calls(cluster, host, 50070, "Hadoop:service=NameNode,name=RpcActivityForPort8020")
}

fn count_journalnode_calls(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    let bean = "Hadoop:service=JournalNode,name=RpcActivityForPort8485";
    Ok(count_calls(cluster, host, JOURNALNODE_HTTP_PORT, bean)? / cluster.nameservices.len() as f64)
}

fn count_calls(cluster: &MeasuredCluster, host: &str, port: u16, bean: &str) -> Result<f64> {
    let address = cluster.address(host, port)?;
    let bean = cluster.hosts.lab.host(host)?.inside(|| jmx_bean(address, bean))?;
    bean["RpcQueueTimeNumOps"].as_f64().with_context(|| format!("no call counter in {bean}"))
}

/// Counts the lines of the NameNode's request log, except for this test's requests.
pub(super) fn count_http_requests(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    let log = fs::read_to_string(cluster.hosts.lab.host(host)?.log("namenode"))?;
    let requests = log.lines().filter(|line| line.contains("requests.namenode"));
    Ok(requests.filter(|line| !line.contains("RpcActivityForPort")).count() as f64)
}

pub(super) fn count_sessions(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    Ok(cluster.run(host, "ss -Htn state established dport = :2181")?.lines().count() as f64)
}

fn count_zookeeper_connections(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    read_firewall_counter(cluster, host, "OUTPUT 1", 0)
}

fn count_zookeeper_kilobytes(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    let sent = read_firewall_counter(cluster, host, "OUTPUT 2", 1)?;
    let received = read_firewall_counter(cluster, host, "INPUT 1", 1)?;
    Ok((sent + received) / 1e3)
}

/// Reads the packets (field 0) or the bytes (field 1) of one of the cluster's counting rules.
fn read_firewall_counter(
    cluster: &MeasuredCluster,
    host: &str,
    rule: &str,
    field: usize,
) -> Result<f64> {
    let line = cluster.run(host, &format!("iptables -w -nvx -L {rule}"))?;
    Ok(line.split_whitespace().nth(field).context("no such rule")?.parse()?)
}

fn count_transactions(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    let address = cluster.address(host, 2181)?;
    let state = cluster.hosts.lab.host(host)?.inside(|| four_letter_word(address, "srvr"))?;
    let zxid = state.lines().find_map(|line| line.strip_prefix("Zxid: 0x")).context("no zxid")?;
    Ok(u64::from_str_radix(zxid, 16)? as f64)
}

fn count_logins(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    let log = fs::read_to_string(cluster.hosts.lab.host(host)?.log("sshd/sshd"))?;
    Ok(log.matches("Accepted publickey").count() as f64)
}

/// Includes reads from the page cache, which would otherwise hide repeated reads of a segment.
fn count_read_kilobytes(cluster: &mut MeasuredCluster, host: &str) -> Result<f64> {
    let pid = cluster.hosts.pid(host, UserProcess::JournalNode)?.context("not running")?;
    let counters = fs::read_to_string(format!("/proc/{pid}/io"))?;
    let bytes = counters.lines().find_map(|line| line.strip_prefix("rchar: "));
    Ok(bytes.context("no rchar")?.parse::<f64>()? / 1e3)
}
