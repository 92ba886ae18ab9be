//! A planned failover that has been refused must have no later effect.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::compare::Testbed;
use system_tests::hadoop::Site;
use system_tests::lab::PacketFilter;
use test_support::fault::Fault::{FailoverTo, JournalNodeFrozen, NameNodeDown, Paused};
use test_support::fault::Role::{Active, Standby};

use super::fixture::{ensure_logged, ensure_unharmed, idle, on_testbed};

/// The target dies while its controller waits for a majority of JournalNodes.
#[test]
fn the_active_namenode_is_not_demoted_afterwards() {
    on_testbed("refused_failover", &Site::new(), |testbed| {
        let mut demotions = Vec::new();
        for pause in [None, Some(Paused.during(0..19))] {
            let mut schedule = idle(&[
                JournalNodeFrozen(0).during(0..15),
                JournalNodeFrozen(1).during(0..15),
                FailoverTo(Standby).during(2..3),
                NameNodeDown(Standby).during(7..16),
            ]);
            schedule.faults.extend(pause);
            testbed.recover()?;
            let before = count_demotions(testbed)?;
            let outcome = testbed.run(&schedule)?;
            ensure_logged(&outcome, "asking active NameNode", true)?;
            ensure_logged(&outcome, "graceful failover failed", true)?;
            ensure_unharmed(&schedule, &outcome)?;
            demotions.push(count_demotions(testbed)? - before);
        }
        ensure!(demotions == [0, 0], "demotions without and with a pause: {demotions:?}");
        Ok(())
    });
}

/// A firewall holds the request to cede back until its caller has given up.
#[test]
fn a_request_that_arrives_after_its_timeout_is_dropped() {
    on_testbed("late_request", &Site::new(), |testbed| {
        let host = |role| testbed.hosts.lab.host(testbed.host(role));
        let mut filter = PacketFilter::default();
        filter.drop_payload(host(Standby)?, host(Active)?, 8019)?;
        let mut filter = Some(filter);
        let before = count_demotions(testbed)?;
        let schedule = idle(&[Paused.during(0..36), FailoverTo(Standby).during(2..3)]);
        let outcome = testbed.run_observed(&schedule, |_, now| {
            filter.take_if(|_| now.as_secs() >= 20).map_or(Ok(()), PacketFilter::remove)
        })?;
        ensure!(count_demotions(testbed)? == before, "the late request has demoted the NameNode");
        ensure_logged(&outcome, "has disconnected", true)
    });
}

fn count_demotions(testbed: &Testbed) -> Result<usize> {
    let log = testbed.hosts.lab.host(testbed.host(Active))?.log("namenode");
    Ok(fs::read_to_string(log)?.matches("Stopping services started for active state").count())
}
