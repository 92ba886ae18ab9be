//! Scripted tests of the controller in simulated time. Each test runs the real daemon and the real
//! ZooKeeper client under several orders of tasks. Timeouts have their defaults unless a test sets
//! them. No process restarts by itself, and no lease watchdog runs.

mod activation;
mod ensemble;
mod epochs;
mod fencing;
mod ledger;
mod processes;
mod stopping;
mod world;

use std::time::Duration;

use hadoop_process::task::simulated::Scheduled;
use processes::{ControllerProcess, NameNodeProcess};
use test_support::fault::Role;
use tokio::time::{Instant, sleep, timeout};
use world::World;

use super::hosts::script::Behaviour;
use super::run::run_simulation;
use super::topology::{namenode_host, operator_host};
use super::{capture_logs, kernel};

const NN1: Role = Role::Active;
const NN2: Role = Role::Standby;

/// The number of task orders under which each scenario runs.
const ORDERS: u64 = 8;
/// Only a failing scenario reaches these timeouts.
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
const SCENARIO_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Runs a script on the operator's host, once for each order of tasks.
fn scenario(script: impl AsyncFn(World)) {
    capture_logs();
    for order in 0..ORDERS {
        let record = run_simulation(order, async {
            let process = kernel::start(operator_host(), "test".to_owned(), std::future::pending());
            let run = Scheduled::new(Some(process), async { script(World::new().await).await });
            timeout(SCENARIO_TIMEOUT, run).await.expect("the scenario hangs");
        });
        let (trace, violations) = (record.trace.join("\n"), record.violations);
        assert!(violations.is_empty(), "{trace}\norder {order}: {violations:?}");
    }
}

/// Waits until the condition holds.
async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !holds() {
        assert!(begun.elapsed() < WAIT_TIMEOUT, "timed out waiting until {what}");
        sleep(POLL_INTERVAL).await;
    }
}

/// Whether any controller has logged this text.
fn is_logged(text: &str) -> bool {
    super::record::with(|record| record.trace.iter().any(|line| line.contains(text)))
}
