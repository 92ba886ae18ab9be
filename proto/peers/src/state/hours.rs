//! The samples behind the charts of the overview page.

use serde::{Deserialize, Serialize};

use super::text::Text;

/// Samples from the last few hours, oldest first. A missing sample is `None`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Hours {
    /// When the first sample was taken.
    pub from_ms: u64,
    /// The time from one sample to the next.
    pub step_ms: u64,
    /// Transactions per second, as the maximum over all JournalNodes.
    pub txns_per_second: Vec<Option<f64>>,
    /// The samples of each JournalNode.
    pub nodes: Vec<JournalNodeHours>,
}

/// Samples of one JournalNode.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalNodeHours {
    /// `host:port` of the node's RPC server.
    pub address: Text,
    /// The 99th percentile of the sync latency.
    pub sync_p99_micros: Vec<Option<u64>>,
    /// The number of committed transactions that the node lacked.
    pub lag_txns: Vec<Option<u64>>,
}

impl Hours {
    /// The number of samples to keep, which covers three hours.
    pub const SAMPLES: usize = 90;

    /// The sampling interval. Samples are taken when the clock is at a multiple of the interval, so
    /// that the samples of different hosts line up.
    pub const STEP_MS: u64 = 120_000;

    /// Merges the samples of several nodes, each given with its address, onto one time axis.
    pub(super) fn merge(nodes: &[(&Text, Option<&Self>)]) -> Option<Self> {
        let slot = |hours: &Self| hours.from_ms / Self::STEP_MS;
        let sampled = || nodes.iter().filter_map(|(_, hours)| *hours);
        let end = sampled().map(|one| slot(one) + one.txns_per_second.len() as u64).max()?;
        let first = end.saturating_sub(Self::SAMPLES as u64);
        let columns = first..end;
        let txns = |at: u64| {
            let each = sampled().filter_map(|one| sample(&one.txns_per_second, slot(one), at));
            each.reduce(f64::max)
        };
        let nodes = nodes.iter().map(|(address, hours)| {
            let own = hours.and_then(|one| Some((slot(one), one.nodes.first()?)));
            let column = |of: fn(&JournalNodeHours) -> &Vec<Option<u64>>| {
                let at = |at| own.and_then(|(from, node)| sample(of(node), from, at));
                columns.clone().map(at).collect()
            };
            JournalNodeHours {
                address: (*address).clone(),
                sync_p99_micros: column(|node| &node.sync_p99_micros),
                lag_txns: column(|node| &node.lag_txns),
            }
        });
        Some(Self {
            from_ms: first * Self::STEP_MS,
            step_ms: Self::STEP_MS,
            txns_per_second: columns.clone().map(txns).collect(),
            nodes: nodes.collect(),
        })
    }
}

fn sample<T: Copy>(samples: &[Option<T>], from: u64, at: u64) -> Option<T> {
    let index = usize::try_from(at.checked_sub(from)?).ok()?;
    samples.get(index).copied().flatten()
}
