//! A planned failover that has been refused must have no later effect.

use std::fs;

use anyhow::{Result, ensure};
use system_tests::compare::Testbed;
use system_tests::hadoop::Site;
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

fn count_demotions(testbed: &Testbed) -> Result<usize> {
    let log = testbed.hosts.lab.host(testbed.host(Active))?.log("namenode");
    Ok(fs::read_to_string(log)?.matches("Stopping services started for active state").count())
}
