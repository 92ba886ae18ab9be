//! A NameNode stays at a safepoint, as in a long GC pause or a heap dump.

use anyhow::ensure;
use system_tests::compare::Fault::{ControllerDown, GcPause, PlannedFailover};
use system_tests::compare::Role::Active;
use system_tests::compare::{Shutdown, TimedFault};
use system_tests::hadoop::Site;

use super::fixture::{SUSPENDED, ensure_logged, idle, on_testbed, run_unharmed};

#[test]
fn a_namenode_at_a_safepoint_is_not_killed() {
    on_testbed("safepoint", &Site::new(), |testbed| {
        let outcome = run_unharmed(testbed, &idle(&[TimedFault(GcPause(Active), 0..20)]))?;
        ensure!(outcome.failovers == 0 && outcome.downtime.as_secs() >= 10, "{outcome}");

        let schedule =
            idle(&[TimedFault(PlannedFailover, 0..1), TimedFault(GcPause(Active), 1..12)]);
        let outcome = run_unharmed(testbed, &schedule)?;
        ensure!(outcome.failovers == 1, "{outcome}");
        ensure_logged(&outcome, SUSPENDED, false)?;

        // The pause ends just after the session of the controller.
        let crash = TimedFault(ControllerDown(Active, Shutdown::Crash), 0..20);
        let outcome = run_unharmed(testbed, &idle(&[crash, TimedFault(GcPause(Active), 0..12)]))?;
        ensure!(outcome.failovers == 1, "{outcome}");
        Ok(())
    });
}
