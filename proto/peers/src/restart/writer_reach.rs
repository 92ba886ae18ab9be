//! Carries out the steps of a [`ReachTest`].

use std::time::Duration;

use crate::state::{DELAY_READS_METHOD, TEST_DISK_METHOD};
use futures_util::future::join_all;
use hadoop_conf::HostPort;
use tokio::time::{Instant, sleep};

use super::namenodes::{NameNodes, RollError};
use super::probe::QuorumProbe;
use super::quorum::{Member, QuorumState};
use super::reach_check::{Purpose, ReachStep, ReachTest};

const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(25);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A running test of whether the writer can use the nodes.
pub struct WriterReach<'a> {
    probe: &'a QuorumProbe,
    /// The decisions of the test.
    test: ReachTest,
    /// The latest poll.
    quorum: QuorumState,
}

impl<'a> WriterReach<'a> {
    /// Begins a test with a first poll.
    pub fn new(probe: &'a QuorumProbe, purpose: Purpose, quorum: QuorumState) -> Self {
        Self { probe, test: ReachTest::new(purpose, &quorum, probe.writer_max_idle), quorum }
    }

    /// Finds the nodes that the writer reaches.
    pub async fn test_connections(
        &mut self,
        namenodes: &NameNodes,
        active: &HostPort,
    ) -> Result<(), RollError> {
        let begun = Instant::now();
        let first_poll = self.quorum.clone();
        let mut interval = FIRST_POLL_INTERVAL;
        let mut is_permitted = false;
        loop {
            match self.test.advance(begun.elapsed(), &self.quorum) {
                ReachStep::AwaitWrite => {}
                ReachStep::Done => return Ok(()),
                ReachStep::AwaitClosedConnections if is_permitted => {}
                // The wait is long, and is useless if the NameNode will refuse the read.
                ReachStep::AwaitClosedConnections => {
                    namenodes.check_roll_permission(active).await?;
                    is_permitted = true;
                }
                step @ (ReachStep::Read | ReachStep::DelayedRead) => {
                    if step == ReachStep::DelayedRead {
                        self.delay_responses().await;
                    }
                    let last_txid =
                        self.test.subjects(&self.quorum).map(|node| node.last_txid).max();
                    namenodes.read_edit(active, last_txid.unwrap_or(0)).await?;
                    if self.test.reads == 1 {
                        interval = FIRST_POLL_INTERVAL;
                    }
                }
            }
            sleep(interval).await;
            interval = (interval * 2).min(MAX_POLL_INTERVAL);
            self.quorum = self.probe.confirm(&first_poll, Member::has_segment).await;
        }
    }

    async fn delay_responses(&mut self) {
        let nodes = self.quorum.members.iter().filter(|node| node.writer_silence.is_some());
        let results = join_all(nodes.map(|node| self.probe.call(node, DELAY_READS_METHOD))).await;
        if self.probe.writer_aborts_handshakes {
            let count = results.iter().filter(|result| **result != Ok(false)).count();
            self.test.record_delaying_nodes(count, &self.quorum);
        }
    }

    /// Tests the disks, and returns a new poll in which only the nodes that passed are in sync.
    pub async fn conclude(&mut self) -> QuorumState {
        let nodes = self.test.disks_to_test(&self.quorum);
        if nodes.is_empty() {
            return self.test.discount(self.quorum.clone());
        }
        let results =
            join_all(nodes.iter().map(|node| self.probe.call(node, TEST_DISK_METHOD))).await;
        for (node, result) in nodes.into_iter().zip(results) {
            self.test.record_disk_test(node, result);
        }
        self.test.discount(self.probe.confirm(&self.quorum, Member::is_in_sync).await)
    }
}
