//! The view types of `journalnode status` that were published in earlier releases. The tool itself
//! uses the cluster model.

use std::fmt;

use hadoop_common::conf::HostPort;
use hadoop_common::internal::cluster::{
    JournalInfo, JournalNodeInfo, PollError, PollErrorKind, Standing, SyncState,
};
use hadoop_common::tools::time::now_ms;

use crate::tools::status::Quorum;
use crate::types::{Epoch, TxId};

/// A snapshot of all JournalNodes that serve one journal.
#[derive(Clone, Debug)]
pub struct QuorumView {
    /// The nodes that were queried.
    pub quorum: Quorum,
    /// The highest transaction that is known to be committed. It must be read before the nodes are
    /// queried, so that a node that is in sync never appears to lag.
    pub committed: Option<TxId>,
    /// The nodes, in the order of the configuration.
    pub nodes: Vec<NodeView>,
}

impl QuorumView {
    /// Returns the number of nodes in a majority.
    pub fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    /// Returns the state of a node relative to the other nodes, using the same rules as the
    /// overview page.
    pub fn state(&self, node: &NodeView) -> NodeState {
        let index = self.nodes.iter().position(|one| std::ptr::eq(one, node));
        let states = compare(self.nodes.iter(), self.committed);
        index.and_then(|index| states.get(index).copied()).unwrap_or(NodeState::Unreachable)
    }

    /// Returns the number of nodes that are in sync.
    pub fn in_step(&self) -> usize {
        let states = self.nodes.iter().map(|node| self.state(node));
        states.filter(|state| *state == NodeState::Ok).count()
    }

    /// Whether a majority of the nodes is available to a writer.
    pub fn has_quorum(&self) -> bool {
        self.in_step() >= self.majority()
    }
}

/// Compares the nodes with each other and with the committed transaction ID.
fn compare<'a>(
    nodes: impl Iterator<Item = &'a NodeView>,
    committed: Option<TxId>,
) -> Vec<NodeState> {
    let nodes = nodes.map(NodeView::to_info).collect();
    let journal = JournalInfo::compare(nodes, committed.and_then(known), false, now_ms());
    journal.nodes.iter().map(NodeState::from_info).collect()
}

/// Converts a transaction ID to the overview's representation. Valid IDs start at 1.
fn known(txid: TxId) -> Option<u64> {
    u64::try_from(txid.0).ok().filter(|txid| *txid > 0)
}

/// A snapshot of one JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    /// The configured address.
    pub address: HostPort,
    /// The node's responses, or the reason why there are none.
    pub answer: Result<Answer, String>,
}

/// The responses of a JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Whether the node has the journal. If not, the other fields are empty.
    pub formatted: bool,
    /// The node's promised epoch.
    pub promised_epoch: Option<Epoch>,
    /// `http://host:port`.
    pub http: Option<String>,
    /// The first transaction of the newest segment.
    pub segment: Option<TxId>,
    /// The last transaction.
    pub last: Option<TxId>,
    /// The last transaction that the node reports as committed.
    pub committed: Option<TxId>,
    /// The metrics from `/jmx`, or the reason why there are none.
    pub jmx: Result<JmxFigures, String>,
    /// The calls that failed, with their errors. The corresponding fields are `None`.
    pub refusals: Vec<String>,
}

/// The metrics of a journal from `/jmx`. Hadoop's JournalNode does not report `free_bytes` or the
/// fields after it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JmxFigures {
    /// The version and revision of Hadoop or of this implementation.
    pub version: Option<String>,
    /// The epoch of the last writer.
    pub writer_epoch: Option<Epoch>,
    /// The last transaction written.
    pub last_written: Option<TxId>,
    /// The node's lag at the last write, in transactions.
    pub lag_txns: Option<i64>,
    /// The 99th percentile of the time to sync a batch, in microseconds; `None` if nothing was
    /// synced in the last minute.
    pub sync_p99_micros: Option<u64>,
    /// The time of the last write, in milliseconds since the Unix epoch; `None` if there was none
    /// since the node started.
    pub last_write_ms: Option<u64>,
    /// Free space of the journal's disk, in bytes.
    pub free_bytes: Option<u64>,
    /// The minimum free space that the node requires to start a segment, in bytes.
    pub reserve_bytes: Option<u64>,
    /// Whether the journal rejects changes.
    pub out_of_service: Option<bool>,
    /// The number of segments closed after a disk failure.
    pub failed_segments: Option<u64>,
    /// The number of damaged finalized segments.
    pub damaged_segments: Option<u64>,
    /// How long the disk, or a request queued for the disk, has been stalled, in milliseconds.
    pub stalled_ms: Option<u64>,
    /// The journal's relation to its writer, as named by
    /// [`WriterRelation`](crate::journal::WriterRelation).
    pub standing: Option<String>,
    /// The address and epoch of the last writer.
    pub last_writer: Option<String>,
    /// The index, which all journals of the node share.
    pub index: Option<IndexView>,
    /// The time until the index rebuild completes, in seconds; `None` if it is unknown.
    pub index_seconds_left: Option<u64>,
}

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The node is in sync.
    Ok,
    /// The node did not respond, or its responses are insufficient for a comparison.
    Unreachable,
    /// The node does not have the journal.
    NotFormatted,
    /// The node's disk has failed or is full, so the node rejects changes.
    OutOfService,
    /// The node has all committed transactions, but the writer has excluded it until the next roll.
    OutOfStep,
    /// The node lacks committed transactions.
    Behind {
        /// The number of missing transactions.
        txns: i64,
    },
}

impl NodeView {
    /// Returns the state of this node, given the quorum's committed transaction ID.
    pub fn state(&self, committed: Option<TxId>) -> NodeState {
        compare(std::iter::once(self), committed).pop().unwrap_or(NodeState::Unreachable)
    }

    fn to_info(&self) -> JournalNodeInfo {
        let state = match &self.answer {
            Ok(answer) if answer.formatted => return answer.to_info(),
            Ok(_) => Ok(SyncState::NotFormatted),
            Err(why) => Err(PollError::new(PollErrorKind::Failed, why)),
        };
        JournalNodeInfo { state, ..JournalNodeInfo::default() }
    }
}

impl Answer {
    fn to_info(&self) -> JournalNodeInfo {
        let jmx = self.jmx.clone().unwrap_or_default();
        JournalNodeInfo {
            state: match (jmx.out_of_service, self.last, self.refusals.first()) {
                (Some(true), ..) => Ok(SyncState::OutOfService),
                (_, None, Some(refusal)) => Err(PollError::new(PollErrorKind::Failed, refusal)),
                _ => Ok(SyncState::InSync),
            },
            standing: jmx.standing.as_deref().and_then(Standing::from_name),
            // A node without any edits is missing all committed transactions.
            last_txid: Some(self.last.and_then(known).unwrap_or(0)),
            free_bytes: jmx.free_bytes,
            reserve_bytes: jmx.reserve_bytes,
            last_write_ms: jmx.last_write_ms,
            ..JournalNodeInfo::default()
        }
    }

    /// Returns the number of committed transactions that the node lacks.
    pub fn lag_txns(&self, committed: Option<TxId>) -> i64 {
        let number = |txid: Option<TxId>| txid.map_or(0, |txid| txid.0.max(0));
        number(committed).saturating_sub(number(self.last)).max(0)
    }
}

impl NodeState {
    fn from_info(node: &JournalNodeInfo) -> Self {
        match (&node.state, node.lag_txns) {
            (Ok(SyncState::Lagging | SyncState::Excluded), Some(txns @ 1..)) => {
                Self::Behind { txns: txns.try_into().unwrap_or(i64::MAX) }
            }
            (Ok(SyncState::InSync | SyncState::Lagging), _) => Self::Ok,
            (Ok(SyncState::Excluded | SyncState::Resuming), _) => Self::OutOfStep,
            (Ok(SyncState::OutOfService), _) => Self::OutOfService,
            (Ok(SyncState::NotFormatted), _) => Self::NotFormatted,
            (Err(_), _) => Self::Unreachable,
        }
    }

    /// Returns the state's stable name, for use in scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Unreachable => "unreachable",
            Self::NotFormatted => "not-formatted",
            Self::OutOfService => "out-of-service",
            Self::OutOfStep => "out-of-step",
            Self::Behind { .. } => "behind",
        }
    }
}

/// The index of a node, as shown in `/jmx`. Hadoop's JournalNode has no index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexView {
    /// `off`, `opening`, `rebuilding` or `ready`.
    pub state: String,
    /// The number of finalized segments that a rebuild has read.
    pub rebuilt: u64,
    /// The total number of finalized segments that the rebuild must read; 0 if none is running.
    pub needed: u64,
}

impl fmt::Display for IndexView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.needed {
            0 => f.write_str(&self.state),
            needed => write!(f, "{} {} of {needed}", self.state, self.rebuilt),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{SystemTime, UNIX_EPOCH};

    use hadoop_common::conf::QuorumJournalUri;

    use super::*;

    const URI: &str = "qjournal://n1:1;n2:1;n3:1/j";

    fn node(change: impl FnOnce(&mut Answer)) -> NodeView {
        let mut answer = Answer {
            formatted: true,
            last: Some(TxId(100)),
            committed: Some(TxId(99)),
            jmx: Ok(JmxFigures::default()),
            promised_epoch: None,
            http: None,
            segment: None,
            refusals: Vec::new(),
        };
        change(&mut answer);
        let address = HostPort { host: "n".to_owned(), port: 1 };
        NodeView { address, answer: Ok(answer) }
    }

    fn view(nodes: [NodeView; 3]) -> QuorumView {
        let quorum = Quorum { nameservice: None, uri: QuorumJournalUri::parse(URI).unwrap() };
        let committed = nodes.iter().filter_map(|node| node.answer.as_ref().ok()?.committed).max();
        QuorumView { quorum, committed, nodes: nodes.into() }
    }

    fn states(view: &QuorumView) -> [NodeState; 3] {
        [0, 1, 2].map(|index: usize| view.state(&view.nodes[index]))
    }

    #[test]
    fn nodes_in_sync_may_differ_by_uncommitted_edits() {
        let view = view([node(|_| {}), node(|a| a.last = Some(TxId(99))), node(|_| {})]);
        assert_eq!(states(&view), [NodeState::Ok; 3]);
        assert!(view.has_quorum());
        assert_eq!(view.in_step(), 3);
    }

    #[test]
    fn one_bad_node_is_reported_and_the_quorum_remains() {
        let gone = NodeView { answer: Err("refused".to_owned()), ..node(|_| {}) };
        let empty = node(|a| a.formatted = false);
        let behind = node(|a| a.last = Some(TxId(90)));
        let full = node(|a| {
            let (free_bytes, reserve_bytes) = (Some(1), Some(2));
            a.jmx = Ok(JmxFigures { free_bytes, reserve_bytes, ..JmxFigures::default() });
        });
        let broken = node(|a| {
            a.jmx = Ok(JmxFigures { out_of_service: Some(true), ..JmxFigures::default() });
        });
        let mute = node(|a| (a.last, a.refusals) = (None, vec!["getEditLogManifest: no".into()]));
        for (bad, state) in [
            (gone, NodeState::Unreachable),
            (empty, NodeState::NotFormatted),
            (behind, NodeState::Behind { txns: 9 }),
            (broken, NodeState::OutOfService),
            (full, NodeState::OutOfService),
            (mute, NodeState::Unreachable),
        ] {
            let view = view([node(|_| {}), bad, node(|_| {})]);
            assert_eq!(states(&view)[1], state);
            assert!(view.has_quorum());
            assert_eq!(view.in_step(), 2);
        }
    }

    #[test]
    fn restarted_node_is_out_of_sync_while_the_writer_uses_the_others() {
        let standing = |word: &str| {
            let standing = Some(word.to_owned());
            node(|a| a.jmx = Ok(JmxFigures { standing, ..JmxFigures::default() }))
        };
        for (restarted, others, state) in [
            ("awaiting-writer", "in-step", NodeState::OutOfStep),
            ("out-of-step", "in-step", NodeState::OutOfStep),
            ("awaiting-writer", "idle", NodeState::Ok),
            ("awaiting-writer", "awaiting-writer", NodeState::Ok),
        ] {
            let view = view([standing(others), standing(restarted), standing(others)]);
            assert_eq!(states(&view)[1], state, "{restarted} beside {others}");
            assert!(view.has_quorum());
            assert_eq!(view.in_step() == 3, state == NodeState::Ok);
        }
        let javas = |last_write_ms| {
            node(|a| a.jmx = Ok(JmxFigures { last_write_ms, ..JmxFigures::default() }))
        };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64;
        for (last_write_ms, state) in [(now, NodeState::OutOfStep), (1000, NodeState::Ok)] {
            let written = || javas(Some(last_write_ms));
            let view = view([written(), standing("awaiting-writer"), written()]);
            assert_eq!(states(&view), [NodeState::Ok, state, NodeState::Ok]);
        }
    }

    #[test]
    fn two_bad_nodes_of_three_break_the_quorum() {
        let gone = || NodeView { answer: Err("refused".to_owned()), ..node(|_| {}) };
        let view = view([gone(), node(|_| {}), gone()]);
        assert_eq!((view.in_step(), view.majority(), view.has_quorum()), (1, 2, false));
    }

    #[test]
    fn a_quorum_that_was_just_formatted_is_fine() {
        let fresh = || node(|a| (a.last, a.committed) = (None, None));
        let view = view([fresh(), fresh(), fresh()]);
        assert_eq!(view.in_step(), 3);
    }

    #[test]
    fn index_rebuild_reports_its_progress() {
        let view = |state: &str, rebuilt, needed| {
            IndexView { state: state.to_owned(), rebuilt, needed }.to_string()
        };
        assert_eq!(view("ready", 0, 0), "ready");
        assert_eq!(view("rebuilding", 30, 100_000), "rebuilding 30 of 100000");
    }
}
