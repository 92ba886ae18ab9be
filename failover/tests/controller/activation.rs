use std::fs;
use std::time::Duration;

use failover::election::Stop;
use failover::zookeeper::ledger::Outcome;
use tempfile::TempDir;

use crate::{LOCK, LONG_SESSION_TIMEOUT, Node, World, until};

/// A fencing script that switches the power off, and on again when the test allows it.
struct PowerCycle(TempDir);

impl PowerCycle {
    /// Starts a controller, and waits until its script has switched the power off.
    async fn begin(session_timeout: Duration) -> (Self, World, Node) {
        let script = Self(tempfile::tempdir().unwrap());
        fs::write(script.0.path().join("hold"), "").unwrap();
        let method = format!(
            "shell(cd {}; echo off >> log; while [ -e hold ]; do sleep 0.1; done; echo on >> log)",
            script.0.path().display()
        );
        let world = World::new(session_timeout).await.set("dfs.ha.fencing.methods", method);
        world.leave_breadcrumb_of_nn2();
        world.nn2.kill().await;
        let node = world.run("nn1").await;
        script.await_log("off\n").await;
        (script, world, node)
    }

    fn release(&self) {
        fs::remove_file(self.0.path().join("hold")).unwrap();
    }

    async fn await_log(&self, expected: &str) {
        let log = self.0.path().join("log");
        until(expected, || fs::read_to_string(&log).is_ok_and(|text| text == expected)).await;
    }
}

#[tokio::test]
async fn lost_session_aborts_fencing_and_the_next_attempt_waits_for_the_script() {
    // After an expiry, the controller leaves the lock to the old NameNode for one session timeout.
    let (script, world, node) = PowerCycle::begin(Duration::from_secs(10)).await;
    world.ensemble.expire_sessions_of(world.ensemble.owner(LOCK).unwrap());
    let timeline = node.failover().await;
    assert!(matches!(timeline.outcome, Outcome::Failed(_)), "{timeline:?}");
    until("a new session is open", || node.status().session.is_some()).await;
    assert!(world.ensemble.data(LOCK).is_none() && !world.nn1.is_active());
    script.release();
    script.await_log("off\non\noff\non\n").await;
}

#[tokio::test]
async fn shutdown_neither_waits_for_a_script_nor_kills_it() {
    let (script, world, mut node) = PowerCycle::begin(LONG_SESSION_TIMEOUT).await;
    node.handle.stop(Stop::HandOver);
    assert_eq!(node.ended().await.code, 0);
    assert!(world.ensemble.data(LOCK).is_some(), "the next takeover could overlap with the script");
    script.release();
    script.await_log("off\non\n").await;
}
