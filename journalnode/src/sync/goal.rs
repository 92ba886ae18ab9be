use std::collections::BTreeSet;

use hadoop_conf::majority;
use journalnode_log::engine::{ManifestEntry, Rejoin};
use journalnode_log::types::{Epoch, SegmentFile, StorageInfo, TxId};
use thiserror::Error;

/// The journal state reported by a majority of all nodes. This node does not count toward the
/// majority.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agreement {
    /// The namespace that the peers in the majority share.
    pub namespace: StorageInfo,
    /// The highest epoch that any peer in the majority has promised. It is at least as high as any
    /// epoch that a writer won with this node's vote.
    pub promised: Epoch,
    /// The highest committed transaction ID reported by any peer in the majority.
    pub committed_txid: Option<TxId>,
    /// The first transaction of the peers' newest segment, whether finalized or in progress. This
    /// node has not acknowledged any edit in a later segment.
    pub newest_start: Option<TxId>,
    /// The finalized segments of all peers in the majority, up to the committed transaction, oldest
    /// first.
    pub segments: Vec<SegmentFile>,
}

/// The catch-up point: this node must have every finalized segment up to this point before it may
/// rejoin. The point is fixed when a majority of the nodes first report the same namespace. It need
/// not advance afterwards, because this node has never written to a later segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    newest_start: Option<TxId>,
}

/// The reason why an unformatted node cannot rejoin yet.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RejoinBlocked {
    /// Fewer than a majority of all nodes are formatted and report the same namespace.
    #[error(
        "{agreeing} of {nodes} nodes agree on a namespace, but rejoining requires at least \
         {needed}, not counting this node"
    )]
    NoMajority {
        /// The number of nodes that report the same namespace.
        agreeing: usize,
        /// The total number of nodes, including this node.
        nodes: usize,
        /// The number of nodes needed for a majority.
        needed: usize,
    },
    /// The peers have just been formatted, and this node may be formatted at any moment too.
    #[error("the other nodes have never received any edits; format all JournalNodes together")]
    FreshlyFormatted,
    /// Two peers finalized the same segment differently, or segments overlap.
    #[error(
        "the peers have conflicting segments {one} and {other}; run `journalnode verify` on the \
         peers"
    )]
    Contradiction {
        /// The first of the conflicting segments.
        one: SegmentFile,
        /// The second of the conflicting segments.
        other: SegmentFile,
    },
    /// There is a gap in the log that no peer can fill.
    #[error("no reachable peer has the segment that starts at txid {0}")]
    Gap(TxId),
    /// The segment that this node may have written to is not finalized yet.
    #[error(
        "the segment that starts at txid {0} is still in progress; the next edit log roll will \
         finalize it"
    )]
    InProgress(TxId),
}

/// Returns the journal state that a majority of peers report. `nodes` includes this unformatted
/// node, but the peers alone must form a majority of `nodes`. This ensures that any writer that won
/// an epoch with this node's vote also had the vote of at least one peer in the majority.
pub fn agreed(nodes: usize, reports: &[PeerReport]) -> Result<Agreement, RejoinBlocked> {
    let needed = majority(nodes);
    let group = largest_group(reports);
    let Some(one) = group.first().filter(|_| group.len() >= needed) else {
        return Err(RejoinBlocked::NoMajority { agreeing: group.len(), nodes, needed });
    };
    let promised = group.iter().map(|peer| peer.promised).max().unwrap_or_default();
    let logs = || group.iter().flat_map(|peer| &peer.logs);
    let newest_start = logs().map(|log| log.start).max();
    if promised == Epoch(0) && newest_start.is_none() {
        return Err(RejoinBlocked::FreshlyFormatted);
    }
    let committed_txid = group.iter().filter_map(|peer| peer.committed_txid).max();
    let mut segments: BTreeSet<SegmentFile> = logs().filter_map(finalized).collect();
    segments.retain(|file| file.last <= committed_txid);
    let segments: Vec<SegmentFile> = segments.into_iter().collect();
    disjoint(&segments)?;
    let namespace = one.namespace.clone();
    Ok(Agreement { namespace, promised, committed_txid, newest_start, segments })
}

/// Whether two nodes have the same namespace. Layout versions are not compared, because they differ
/// during an upgrade.
pub(super) fn is_same_namespace(a: &StorageInfo, b: &StorageInfo) -> bool {
    (a.namespace_id, &a.cluster_id, a.c_time) == (b.namespace_id, &b.cluster_id, b.c_time)
}

/// Returns the largest group of peers with the same namespace.
fn largest_group(reports: &[PeerReport]) -> Vec<&PeerReport> {
    let formatted = |peer: &&PeerReport| peer.namespace.namespace_id != 0;
    let group = |one: &PeerReport| -> Vec<&PeerReport> {
        let agreeing = |peer: &&PeerReport| is_same_namespace(&peer.namespace, &one.namespace);
        reports.iter().filter(formatted).filter(agreeing).collect()
    };
    reports.iter().map(group).max_by_key(Vec::len).unwrap_or_default()
}

fn disjoint(segments: &[SegmentFile]) -> Result<(), RejoinBlocked> {
    for pair in segments.windows(2) {
        if let [one, other] = *pair
            && Some(other.first) <= one.last
        {
            return Err(RejoinBlocked::Contradiction { one, other });
        }
    }
    Ok(())
}

impl Goal {
    /// Derives the catch-up point from the first state that a majority of the nodes report.
    pub fn of(agreement: &Agreement) -> Self {
        Self { newest_start: agreement.newest_start }
    }

    /// Returns the state to rejoin with, if the peers have finalized all segments up to the
    /// catch-up point.
    pub fn reached(&self, agreement: &Agreement) -> Result<Rejoin, RejoinBlocked> {
        whole(&agreement.segments)?;
        let end = agreement.segments.last().and_then(|file| file.last);
        match self.newest_start {
            Some(start) if end < Some(start) => Err(RejoinBlocked::InProgress(start)),
            _ => Ok(Rejoin {
                namespace: agreement.namespace.clone(),
                promised: agreement.promised,
                committed_txid: agreement.committed_txid,
                segments: agreement.segments.clone(),
            }),
        }
    }
}

fn whole(segments: &[SegmentFile]) -> Result<(), RejoinBlocked> {
    for pair in segments.windows(2) {
        if let [one, next] = *pair
            && one.last.map(TxId::next) != Some(next.first)
        {
            return Err(RejoinBlocked::Gap(one.last.map_or(one.first, TxId::next)));
        }
    }
    Ok(())
}

/// The state that a formatted peer reports to a node that has lost its directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerReport {
    /// The index of the peer.
    pub peer: usize,
    /// The peer's namespace.
    pub namespace: StorageInfo,
    /// The highest epoch that the peer has promised.
    pub promised: Epoch,
    /// The last committed transaction ID that the peer reports.
    pub committed_txid: Option<TxId>,
    /// The peer's segments, including the in-progress segment.
    pub logs: Vec<ManifestEntry>,
    /// The URL at which the peer serves segments.
    pub url: String,
}

/// Converts a manifest entry to a segment file, if the entry is finalized and has a valid range.
pub(super) fn finalized(log: &ManifestEntry) -> Option<SegmentFile> {
    let last = log.end.filter(|end| !log.in_progress && log.start.0 > 0 && *end >= log.start)?;
    Some(SegmentFile::finalized(log.start, last))
}

#[cfg(test)]
mod tests {
    use journalnode_log::engine::ManifestEntry;
    use journalnode_log::types::LayoutVersion;

    use super::*;

    fn namespace(id: i32) -> StorageInfo {
        let layout_version = LayoutVersion::CURRENT;
        StorageInfo { layout_version, namespace_id: id, cluster_id: "CID-x".into(), c_time: 0 }
    }

    fn log(start: i64, end: i64) -> ManifestEntry {
        ManifestEntry { start: TxId(start), end: Some(TxId(end)), in_progress: false }
    }

    fn open(start: i64, end: i64) -> ManifestEntry {
        ManifestEntry { in_progress: true, ..log(start, end) }
    }

    fn peer(promised: i64, committed: i64, logs: &[ManifestEntry]) -> PeerReport {
        PeerReport {
            peer: 0,
            namespace: namespace(7),
            promised: Epoch(promised),
            committed_txid: Some(TxId(committed)),
            logs: logs.to_vec(),
            url: String::new(),
        }
    }

    fn file(start: i64, end: i64) -> SegmentFile {
        SegmentFile::finalized(TxId(start), TxId(end))
    }

    #[test]
    fn a_majority_of_all_nodes_without_the_blank_one_must_agree() {
        let one = peer(3, 9, &[log(1, 9)]);
        let stranger = PeerReport { namespace: namespace(8), ..one.clone() };
        let blank = PeerReport { namespace: namespace(0), ..one.clone() };
        let needs = |nodes, reports: &[PeerReport], agreeing, needed| {
            assert_eq!(
                agreed(nodes, reports),
                Err(RejoinBlocked::NoMajority { agreeing, nodes, needed })
            );
        };
        needs(3, &[], 0, 2);
        needs(3, std::slice::from_ref(&one), 1, 2);
        needs(3, &[one.clone(), stranger.clone()], 1, 2);
        needs(3, &[blank.clone(), blank], 0, 2);
        needs(5, &[one.clone(), one.clone(), stranger.clone()], 2, 3);
        needs(1, &[], 0, 1);
        assert!(agreed(3, &[one.clone(), one.clone()]).is_ok());
        assert!(agreed(5, &[stranger, one.clone(), one.clone(), one]).is_ok());
    }

    #[test]
    fn every_writer_elected_with_the_lost_promise_is_fenced() {
        // A writer won epoch 9 with the votes of the wiped node and just enough peers.
        for nodes in [3, 5, 7] {
            let (others, won_with) = (nodes - 1, nodes / 2);
            for silent in 0..others - nodes / 2 {
                let promises = (0..others).map(|i| if i < won_with { 9 } else { 4 });
                // In the worst case, the peers that do not respond are among those that voted for
                // the writer.
                let answering = promises.skip(silent).map(|promised| peer(promised, 0, &[]));
                let reports: Vec<PeerReport> = answering.collect();
                assert_eq!(agreed(nodes, &reports).unwrap().promised, Epoch(9), "{nodes}");
            }
        }
    }

    #[test]
    fn newly_formatted_nodes_are_left_to_the_formatting_namenode() {
        let fresh = peer(0, -12345, &[]);
        assert_eq!(
            agreed(3, &[fresh.clone(), fresh.clone()]),
            Err(RejoinBlocked::FreshlyFormatted)
        );
        let agreement = agreed(3, &[fresh, peer(1, -12345, &[])]).unwrap();
        assert_eq!(Goal::of(&agreement).reached(&agreement).unwrap().promised, Epoch(1));
    }

    #[test]
    fn rejoin_waits_for_edits_that_the_lost_node_may_have_acknowledged() {
        let before =
            agreed(3, &[peer(2, 12, &[log(1, 9), open(10, 12)]), peer(1, 9, &[log(1, 9)])]);
        let before = before.unwrap();
        let goal = Goal::of(&before);
        assert_eq!(goal.reached(&before), Err(RejoinBlocked::InProgress(TxId(10))));
        let rolled = [log(1, 9), log(10, 14), open(15, 20)];
        let after = agreed(3, &[peer(2, 20, &rolled), peer(2, 20, &rolled)]).unwrap();
        let rejoin = goal.reached(&after).unwrap();
        assert_eq!(rejoin.segments, [file(1, 9), file(10, 14)]);
        assert_eq!((rejoin.promised, rejoin.committed_txid), (Epoch(2), Some(TxId(20))));
    }

    #[test]
    fn finalized_segment_counts_once_it_is_known_to_be_committed() {
        let early = agreed(3, &[peer(2, 8, &[log(1, 9)]), peer(2, 8, &[])]).unwrap();
        assert_eq!(early.segments, []);
        assert_eq!(Goal::of(&early).reached(&early), Err(RejoinBlocked::InProgress(TxId(1))));
    }

    #[test]
    fn gaps_and_contradictions_block_the_rejoin() {
        let a = peer(2, 30, &[log(1, 9), log(20, 30)]);
        let gap = agreed(3, &[a.clone(), a.clone()]).unwrap();
        assert_eq!(Goal::of(&gap).reached(&gap), Err(RejoinBlocked::Gap(TxId(10))));
        let filled = agreed(3, &[a.clone(), peer(2, 30, &[log(10, 19)])]).unwrap();
        assert_eq!(Goal::of(&filled).reached(&filled).unwrap().segments.len(), 3);
        let contradiction = agreed(3, &[a, peer(2, 30, &[log(1, 8)])]);
        let (one, other) = (file(1, 8), file(1, 9));
        assert_eq!(contradiction, Err(RejoinBlocked::Contradiction { one, other }));
    }
}
