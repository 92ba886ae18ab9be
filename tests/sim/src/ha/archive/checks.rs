//! Compares the objects in a bucket with what the NameNodes have really applied.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use journalnode_log::editlog::Op;
use journalnode_log::types::TxId;

use super::bucket::Bucket;
use super::namenode::{NameNode, decode};
use crate::ha::record;

/// Everything that was ever written to a timeline.
#[derive(Default)]
pub(super) struct Timeline {
    images: Vec<Vec<Op>>,
    edits: Vec<Op>,
}

impl Timeline {
    pub(super) fn read_all(bucket: &Bucket) -> BTreeMap<u64, Self> {
        let (writes, mut timelines) = (bucket.writes.lock().unwrap(), BTreeMap::<_, Self>::new());
        for (name, content) in writes.iter().filter(|(name, _)| name.ends_with(".zst")) {
            let number = name
                .split('/')
                .nth(1)
                .and_then(|it| it.strip_prefix("timeline-")?.parse().ok())
                .unwrap();
            let ops = decode(&zstd::decode_all(&content[..]).unwrap());
            if !name.contains("/images/") {
                timelines.entry(number).or_default().edits.extend(ops);
            } else if writes.iter().any(|(other, _)| *other == name.replace(".zst", ".json")) {
                timelines.entry(number).or_default().images.push(ops);
            }
        }
        timelines
    }

    /// Returns the edits that a restore can use.
    pub(super) fn edits(&self) -> impl Iterator<Item = &Op> {
        let start = self.images.iter().map(Vec::len).min().unwrap_or(0);
        self.edits.iter().filter(move |op| op.txid.0 > start as i64)
    }

    pub(super) fn has_gap(&self) -> bool {
        let start = self.images.iter().map(Vec::len).min().unwrap_or(0);
        let txids: BTreeSet<_> = self.edits().map(|op| op.txid.0 as usize).collect();
        txids.last().is_some_and(|last| last - start > txids.len())
    }

    /// Returns the first transaction that differs from a NameNode's history.
    fn first_difference(&self, namenode: &NameNode) -> Option<TxId> {
        let history = namenode.history.borrow();
        let ops = self.images.iter().flatten().chain(self.edits());
        ops.filter(|op| history.get(op.txid.0 as usize - 1) != Some(&op.bytes))
            .map(|op| op.txid)
            .min()
    }
}

pub(super) fn check_histories(bucket: &Bucket, namenodes: &[Rc<NameNode>]) {
    for (number, timeline) in Timeline::read_all(bucket) {
        let differences: Option<Vec<_>> =
            namenodes.iter().map(|one| timeline.first_difference(one)).collect();
        if let Some(txid) = differences.and_then(|all| all.into_iter().max()) {
            record::violation(
                "each timeline contains one history",
                format!("timeline {number}, transaction {txid}"),
            );
        }
    }
}

/// Whether the newest timeline has the history of a NameNode up to a transaction.
pub(super) fn has_caught_up(bucket: &Bucket, namenode: &NameNode, txid: TxId) -> bool {
    Timeline::read_all(bucket).last_key_value().is_some_and(|(_, newest)| {
        newest.first_difference(namenode).is_none() && newest.edits().any(|op| op.txid >= txid)
    })
}
