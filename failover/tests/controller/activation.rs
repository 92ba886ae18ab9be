use std::fs;
use std::path::Path;

use failover::engine::Stop;
use failover::ledger::Outcome;

use crate::{LONG_SESSION_TIMEOUT, Node, World, until};

/// Returns a controller whose fencing process never exits, and the PID of that process.
async fn fencing(world: &World, pid: &Path) -> (Node, u32) {
    world.leave_breadcrumb_of_nn2();
    world.nn2.kill().await;
    let node = world.run("nn1").await;
    let read = || fs::read_to_string(pid).ok()?.trim().parse().ok();
    until("fencing runs", || read().is_some()).await;
    (node, read().unwrap())
}

fn endless(pid: &Path) -> String {
    format!("shell(echo $$ > {}; exec sleep 600)", pid.display())
}

fn runs(pid: u32) -> bool {
    // A zombie that has not been reaped yet counts as exited.
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit(')').next().is_some_and(|rest| !rest.trim_start().starts_with('Z'))
        && !stat.is_empty()
}

#[tokio::test]
async fn lost_session_aborts_fencing_and_kills_its_processes() {
    let dir = tempfile::tempdir().unwrap();
    let pid_file = dir.path().join("pid");
    let world =
        World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", endless(&pid_file));
    let (node, pid) = fencing(&world, &pid_file).await;
    let (session, _) = world.ensemble.lock().unwrap();
    world.ensemble.expire(session);
    until("the process has ended", || !runs(pid)).await;
    let timeline = node.failover().await;
    assert!(matches!(timeline.outcome, Outcome::Failed(_)), "{timeline:?}");
    assert!(!world.nn1.is_active());
}

#[tokio::test]
async fn shutdown_aborts_fencing_and_kills_its_processes_immediately() {
    let dir = tempfile::tempdir().unwrap();
    let pid_file = dir.path().join("pid");
    let world =
        World::new(LONG_SESSION_TIMEOUT).await.set("dfs.ha.fencing.methods", endless(&pid_file));
    let (mut node, pid) = fencing(&world, &pid_file).await;
    node.handle.stop(Stop::HandOver);
    assert_eq!(node.ended().await.code, 0);
    until("the process has ended", || !runs(pid)).await;
    assert_eq!(world.ensemble.lock(), None);
}
