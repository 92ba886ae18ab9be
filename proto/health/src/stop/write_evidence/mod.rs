//! Decides from new edits whether the writer can use a node. `ok-to-stop` only watches, because a
//! read or a write of its own could abort the NameNode. This module does no I/O.
//!
//! A batch shows that the writer's packets arrive, but a firewall may drop only the responses. One
//! of these observations shows that packets pass in both directions:
//!
//! - The node receives a second batch, which the writer sends only after the first response.
//! - The node receives the first edit of a segment, which follows the call that starts the segment.
//! - The batch arrives on a new connection. Hadoop's JournalNode does not report its connections,
//!   but a writer that has been idle for long enough has closed them.
//!
//! Nothing counts that happened before the first poll, or before a node was last out of sync.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::time::Duration;

use hadoop_peers::restart::{Member, QuorumState};
use hadoop_peers::state::SyncState;

/// What a series of polls has shown about the writer's connections.
#[derive(Debug)]
pub(super) struct WriteEvidence {
    /// The time after which the writer has closed an unused connection.
    max_idle: Duration,
    nodes: BTreeMap<String, NodeEvidence>,
}

#[derive(Debug)]
struct NodeEvidence {
    /// The node's instance number and promised epoch, which change with either end of a connection.
    endpoints: (Option<u32>, Option<u64>),
    /// The time of the poll after which events count.
    since: Duration,
    /// The last transaction that does not count.
    since_txid: u64,
    last_txid: u64,
    polled_at: Duration,
    /// The time of the poll that first showed `last_txid`.
    changed_at: Duration,
    is_reached: bool,
}

impl WriteEvidence {
    pub(super) fn new(max_idle: Duration) -> Self {
        Self { max_idle, nodes: BTreeMap::new() }
    }

    /// Records a poll that began at `now`.
    pub(super) fn record(&mut self, now: Duration, quorum: &QuorumState) {
        let segment = quorum.in_sync().filter_map(|node| node.segment_first_txid).max();
        let known = quorum.members.iter().filter(|node| node.has_journal());
        let known: Vec<_> = known.map(|node| node.last_txid).collect();
        // Only a majority is certain to have the writer's last transaction.
        let end = known.iter().copied().max().filter(|_| known.len() >= quorum.majority());
        for node in &quorum.members {
            let is_receiving = node.is_in_sync() || node.is(SyncState::Lagging);
            let last_txid = if node.has_journal() { Some(node.last_txid) } else { end };
            let evidence = match self.nodes.remove(&node.address) {
                Some(earlier) if is_receiving => {
                    Some(earlier.updated(now, node, segment, self.max_idle))
                }
                _ => last_txid.map(|txid| NodeEvidence::new(now, node, txid)),
            };
            self.nodes.extend(evidence.map(|evidence| (node.address.clone(), evidence)));
        }
    }

    /// Discards the evidence, so that only edits after the latest poll count.
    pub(super) fn discard(&mut self) {
        self.nodes.values_mut().for_each(NodeEvidence::discard);
    }

    /// Whether packets have passed in both directions between the writer and a node.
    pub(super) fn is_reached(&self, node: &Member) -> bool {
        self.nodes.get(&node.address).is_some_and(|evidence| evidence.is_reached)
    }
}

impl NodeEvidence {
    fn new(now: Duration, node: &Member, last_txid: u64) -> Self {
        Self {
            endpoints: (node.instance, node.promised_epoch),
            since: now,
            since_txid: last_txid,
            last_txid,
            polled_at: now,
            changed_at: now,
            is_reached: false,
        }
    }

    fn discard(&mut self) {
        self.since = self.polled_at;
        self.since_txid = self.last_txid;
        self.is_reached = false;
    }

    /// `segment` is the first transaction of the segment that the nodes in sync have open.
    fn updated(
        mut self,
        now: Duration,
        node: &Member,
        segment: Option<u64>,
        max_idle: Duration,
    ) -> Self {
        let endpoints = (node.instance, node.promised_epoch);
        if std::mem::replace(&mut self.endpoints, endpoints) != endpoints {
            self.discard();
        }
        if node.last_txid > self.last_txid {
            let is_second_batch = self.last_txid > self.since_txid;
            let is_connection_new = match node.connection_age {
                Some(age) => age <= now.saturating_sub(self.since),
                None => self.polled_at.saturating_sub(self.changed_at) >= max_idle,
            };
            self.is_reached |= is_second_batch || is_connection_new;
            self.last_txid = node.last_txid;
            self.changed_at = now;
        }
        let is_new = |first_txid| self.since_txid < first_txid && first_txid <= node.last_txid;
        self.is_reached |= node.is_in_sync() && segment.is_some_and(is_new);
        self.polled_at = now;
        self
    }
}

#[cfg(test)]
mod tests;
