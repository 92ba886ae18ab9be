//! Clients that retry as Hadoop's do: after an error or a timeout, they send the same call to the
//! next NameNode. No fault separates a client from a running NameNode, so the calls bypass TCP.

use std::time::Duration;

use hadoop_process::task;
use hadoop_process::task::simulated::Scheduled;
use test_support::fault::Role;
use test_support::schedule::Clients;
use tokio::time::{Instant, sleep, timeout_at};

use super::edits;
use super::namenode::{self, Operation};
use crate::ha::kernel;
use crate::ha::topology::{NAMENODE_PORT, namenode_host, operator_host};
use crate::seed::Seed;

/// `dfs.client.failover.max.attempts`.
const MAX_FAILOVERS: u32 = 15;
/// `dfs.client.failover.sleep.base.millis`.
const FIRST_BACKOFF: Duration = Duration::from_millis(500);
/// `dfs.client.failover.sleep.max.millis`.
const MAX_BACKOFF: Duration = Duration::from_secs(15);
/// The interval at which a waiting client checks whether the NameNode has exited.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The longest pause between two calls of a client, divided by the number of clients. With the last
/// value, the calls need about as long as a health check to occupy all handlers.
const LONGEST_PAUSES_MS: [u64; 3] = [700, 700, 5000];

/// Starts the clients. `order` is the seed of the run.
pub(in crate::ha) fn start(clients: Clients, roles: &'static [Role], order: u64) {
    let mut seed = Seed::new(order, 26);
    let longest_pause_ms = seed.pick(&LONGEST_PAUSES_MS) * u64::from(clients.count);
    kernel::start(operator_host(), "clients".to_owned(), async move {
        for id in 0..clients.count {
            let seed = Seed::new(seed.within(0, u64::MAX), 0);
            let client = Client { id, timeout: clients.timeout, roles, target: 0, seed };
            task::spawn(client.run(longest_pause_ms));
        }
        std::future::pending().await
    });
}

struct Client {
    id: u8,
    timeout: Option<Duration>,
    roles: &'static [Role],
    /// The index of the NameNode that gets the next call.
    target: usize,
    seed: Seed,
}

impl Client {
    async fn run(mut self, longest_pause_ms: u64) {
        for call in 0..u32::MAX {
            sleep(self.seed.millis(1, longest_pause_ms)).await;
            let uses_retry_cache = self.seed.percent(50);
            self.call(Operation { client: self.id, call, uses_retry_cache }).await;
        }
    }

    async fn call(&mut self, operation: Operation) {
        for failovers in 0..=MAX_FAILOVERS {
            if self.attempt(operation).await.is_some() {
                return;
            }
            self.target = (self.target + 1) % self.roles.len();
            if failovers > 0 {
                let backoff = (FIRST_BACKOFF * (1 << failovers)).min(MAX_BACKOFF);
                sleep(backoff * self.seed.within(50, 150) as u32 / 100).await;
            }
        }
    }

    /// Returns `None` unless the NameNode reports success.
    async fn attempt(&self, operation: Operation) -> Option<()> {
        let role = self.roles[self.target];
        let process = kernel::port_owner_on(namenode_host(role), NAMENODE_PORT)?;
        let execution = namenode::in_process(process)?.execute(operation);
        // The NameNode executes the call even if the client has given up.
        let mut response = tokio::spawn(Scheduled::new(Some(process), execution));
        let deadline = self.timeout.map(|timeout| Instant::now() + timeout);
        while kernel::is_alive(process) && deadline.is_none_or(|it| Instant::now() < it) {
            let next_poll = Instant::now() + POLL_INTERVAL;
            let wake_at = deadline.map_or(next_poll, |deadline| deadline.min(next_poll));
            if let Ok(response) = timeout_at(wake_at, &mut response).await {
                edits::record_acknowledged(response.ok()??, role, process);
                return Some(());
            }
        }
        None
    }
}
