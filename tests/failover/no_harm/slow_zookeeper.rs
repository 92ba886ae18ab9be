//! ZooKeeper is slow, but responds within the time that Hadoop's ZKFC allows.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use failover::zookeeper::ledger::FailoverRecord;
use serde_json::Value;
use system_tests::cluster::{QUORUM, UserHosts};
use system_tests::compare::Daemons;
use system_tests::hadoop::Site;
use test_support::fault::Fault::{ActiveKilled, Slow};
use test_support::fault::Server::ZooKeeperDisks;

use super::fixture::{daemons, idle, on_testbed, run_unharmed};

/// Hadoop's ZKFC needs about half of this time.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(45);

#[test]
fn the_standby_takes_over_although_zookeeper_syncs_slowly() {
    on_testbed("slow_zookeeper", &Site::new(), |testbed| {
        let kill = ActiveKilled.during(15..16);
        let killed_at = kill.1.start;
        // The delay outlasts the takeover, so that the history is written slowly too.
        let schedule = idle(&[Slow(ZooKeeperDisks, 4500).during(0..120), kill]);
        let outcome = run_unharmed(testbed, &schedule)?;
        for name in QUORUM {
            let log = fs::read_to_string(testbed.hosts.lab.host(name)?.log("zookeeper"))?;
            ensure!(log.contains("fsync-ing the write ahead log"), "{name} was not slow");
        }
        let served_at = outcome.failover_at.context("the standby never served")?;
        let took = served_at.checked_sub(killed_at).context("a failover preceded the kill")?;
        println!("the standby served {took:.1?} after the kill");
        if daemons() != Daemons::Hadoop {
            ensure_history_has_no_duplicates(&testbed.hosts)?;
        }
        ensure!(took < TAKEOVER_TIMEOUT, "the takeover took {took:.1?}");
        let other_downtime = outcome.downtime.saturating_sub(took);
        ensure!(other_downtime < Duration::from_secs(5), "there was another outage: {outcome}");
        Ok(())
    });
}

/// A controller repeats a write whose response it has missed, although ZooKeeper may have applied
/// that write.
fn ensure_history_has_no_duplicates(hosts: &UserHosts) -> Result<()> {
    let output = hosts.tool_output("client", "zkfc-rs", &["history", "--json"])?;
    let mut history: Value = serde_json::from_str(&output)?;
    let records = history.pointer_mut("/nameservices/0/failovers").context("no history")?.take();
    let records: Vec<FailoverRecord> = serde_json::from_value(records)?;
    let attempts: BTreeSet<_> = records.iter().map(|record| (record.at_ms, &record.by)).collect();
    ensure!(attempts.len() == records.len(), "an attempt is listed twice: {output}");
    let takeovers = records
        .iter()
        .filter(|record| record.outcome.is_activated() && record.to.to_string() == "nsd1907/nn2");
    ensure!(takeovers.count() == 1, "the takeover must be listed once: {output}");
    Ok(())
}
