//! A NameNode stays at a safepoint, as in a long GC pause or a heap dump.

use anyhow::ensure;
use system_tests::hadoop::Site;
use test_support::fault::Fault::{ControllerDown, FailoverTo, GcPause};
use test_support::fault::Role::{Active, Standby};
use test_support::fault::Shutdown;

use super::fixture::{SUSPENDED, ensure_logged, idle, on_testbed, run_unharmed};

#[test]
#[ignore = "the simulation runs these schedules in CI"]
fn a_namenode_at_a_safepoint_is_not_killed() {
    on_testbed("safepoint", &Site::new(), |testbed| {
        let outcome = run_unharmed(testbed, &idle(&[GcPause(Active).during(0..20)]))?;
        ensure!(outcome.failovers == 0 && outcome.downtime.as_secs() >= 10, "{outcome}");

        let schedule = idle(&[FailoverTo(Standby).during(0..1), GcPause(Active).during(1..12)]);
        let outcome = run_unharmed(testbed, &schedule)?;
        ensure!(outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, SUSPENDED, false)?;

        // The pause ends just after the session of the controller.
        let crash = ControllerDown(Active, Shutdown::Crash).during(0..20);
        let outcome = run_unharmed(testbed, &idle(&[crash, GcPause(Active).during(0..12)]))?;
        ensure!(outcome.failovers == 1, "{outcome}");
        Ok(())
    });
}
