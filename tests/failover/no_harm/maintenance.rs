//! An operator works on the controllers, the network or a host. Each schedule is written in the
//! form that `scripts/chaos --replay` accepts.

use std::time::Duration;

use anyhow::{Error, Result, ensure};
use system_tests::compare::{Outcome, Testbed};
use system_tests::hadoop::Site;

use super::fixture::{on_testbed, run_unharmed};

const RELOAD_BEFORE_RESUME: &str = "idle; Paused 0..5; ControllerDown(Active, Reload) 3..3.5";

/// The standby starts after the session of the reloaded controller has expired.
const RELOAD_WITHOUT_STANDBY: &str =
    "idle; NameNodeDown(Standby) 0..18; Paused 3..40; ControllerDown(Active, Reload) 6..6.5";

/// The JVM pause starts up to two seconds late, because `jcmd` has to start first.
const STOP_DURING_GC: &str = "idle; GcPause(Active) 0..12; ControllerDown(Active, Stop) 3..20";

const ACTIVE_RETURNS_LAST: &str =
    "idle; Partitioned(Standby, All, Dropped) 0..15; Partitioned(Active, All, Dropped) 0..21";

const ACTIVE_SHUTS_DOWN: &str = "idle; HostShutdown(Active) 0..30";

/// A failover after a shutdown takes up to 20 s. The rest is a margin for a busy machine.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(25);

fn replay_unharmed(testbed: &mut Testbed, schedule: &str) -> Result<Outcome> {
    run_unharmed(testbed, &schedule.parse().map_err(Error::msg)?)
}

#[test]
fn a_reload_during_a_pause_leaves_the_active_namenode_alone() {
    on_testbed("paused_reload", &Site::new(), |testbed| {
        for schedule in [RELOAD_BEFORE_RESUME, RELOAD_WITHOUT_STANDBY] {
            let outcome = replay_unharmed(testbed, schedule)?;
            let is_undisturbed = outcome.failovers == 0 && outcome.downtime.is_zero();
            ensure!(is_undisturbed, "{schedule}: {outcome}\n{}", outcome.controller_logs);
        }
        Ok(())
    });
}

#[test]
fn a_briefly_unresponsive_namenode_survives_and_a_host_that_shuts_down_is_replaced() {
    on_testbed("unresponsive", &Site::new(), |testbed| {
        replay_unharmed(testbed, STOP_DURING_GC)?;
        replay_unharmed(testbed, ACTIVE_RETURNS_LAST)?;
        let outcome = replay_unharmed(testbed, ACTIVE_SHUTS_DOWN)?;
        let is_replaced = outcome.failover_at.is_some_and(|time| time < FAILOVER_TIMEOUT);
        ensure!(is_replaced, "{ACTIVE_SHUTS_DOWN}: {outcome}\n{}", outcome.controller_logs);
        Ok(())
    });
}
