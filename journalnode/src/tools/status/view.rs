use std::fmt;

use hadoop_common::conf::nameservices::{SharedEditsError, internal_nameservices, shared_journal};
use hadoop_common::conf::{Configuration, HostPort, QuorumJournalUri};
use hadoop_common::internal::ExpectedTxids;
use hadoop_common::journal_nodes::SharedJournal;
use hadoop_common::overview::{Journal, JournalNode, JournalNodeState, JournalReport};
use hadoop_common::tools::ToolExit;

use crate::types::{Epoch, TxId};

/// A snapshot of all JournalNodes of one journal.
#[derive(Clone, Debug)]
pub struct QuorumView {
    /// The nodes that were queried.
    pub quorum: Quorum,
    /// The highest transaction that is known to be committed. It is read before the nodes
    /// that are compared with it, so a node in step never counts as behind.
    pub committed: Option<TxId>,
    /// The nodes, in the order of the configuration.
    pub nodes: Vec<NodeView>,
}

impl QuorumView {
    /// Returns the number of nodes in a majority.
    pub fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    /// Returns the state of a node compared with the others, by the rules of the overview page.
    pub fn state(&self, node: &NodeView) -> NodeState {
        self.compared(node).as_ref().map_or(NodeState::Unreachable, NodeState::from_overview)
    }

    /// Returns what the comparison finds wrong with a node.
    pub(super) fn fault(&self, node: &NodeView) -> Option<String> {
        self.compared(node)?.reason.map(|reason| reason.to_string())
    }

    fn compared(&self, node: &NodeView) -> Option<JournalNode> {
        let at = self.nodes.iter().position(|one| std::ptr::eq(one, node))?;
        compared(self.nodes.iter(), self.committed).into_iter().nth(at)
    }

    /// Returns the number of nodes in step.
    pub fn in_step(&self) -> usize {
        let states = self.nodes.iter().map(|node| self.state(node));
        states.filter(|state| *state == NodeState::Ok).count()
    }

    /// Whether a majority of the nodes is available to a writer.
    pub fn has_quorum(&self) -> bool {
        self.in_step() >= self.majority()
    }

    /// Returns the transactions that these nodes should all have.
    pub(super) fn expected_of(nodes: &[NodeView]) -> ExpectedTxids {
        ExpectedTxids::of(&nodes.iter().map(NodeView::report).collect::<Vec<_>>())
    }

    /// Returns the committed transaction to compare these nodes with.
    pub(super) fn committed_of(nodes: &[NodeView], expected: ExpectedTxids) -> Option<TxId> {
        to_txid(expected.committed(&nodes.iter().map(NodeView::report).collect::<Vec<_>>()))
    }
}

pub(super) fn to_txid(number: Option<u64>) -> Option<TxId> {
    i64::try_from(number?).ok().filter(|txid| *txid > 0).map(TxId)
}

/// Returns the exit status for these views.
pub(super) fn exit(views: &[QuorumView]) -> ToolExit {
    let all_in_step = views.iter().all(|view| view.in_step() == view.nodes.len());
    if all_in_step { ToolExit::Clean } else { ToolExit::Found }
}

/// Compares nodes with each other, and with what is committed.
fn compared<'a>(
    nodes: impl Iterator<Item = &'a NodeView>,
    committed: Option<TxId>,
) -> Vec<JournalNode> {
    Journal::of_reports(nodes.map(NodeView::report).collect(), committed.and_then(known)).0.nodes
}

/// Returns a transaction as the overview has it. Edits start at 1.
fn known(txid: TxId) -> Option<u64> {
    u64::try_from(txid.0).ok().filter(|txid| *txid > 0)
}

/// A snapshot of one JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    /// The configured address.
    pub address: HostPort,
    /// Its answers, or the reason why there are none.
    pub answer: Result<Answer, String>,
}

/// The answers of a JournalNode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Whether it has the journal. If not, the other fields are empty.
    pub formatted: bool,
    /// Its promised epoch.
    pub promised_epoch: Option<Epoch>,
    /// `http://host:port`.
    pub http: Option<String>,
    /// The first transaction of the newest segment.
    pub segment: Option<TxId>,
    /// The last transaction.
    pub last: Option<TxId>,
    /// The last transaction that it reports as committed.
    pub committed: Option<TxId>,
    /// The metrics from `/jmx`, or the reason why there are none.
    pub jmx: Result<JmxFigures, String>,
    /// The failed calls with their errors. Their values are `None`.
    pub refusals: Vec<String>,
}

/// The metrics of a journal from `/jmx`. Java's JournalNode has no values from `free_bytes` on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JmxFigures {
    /// The version and revision of Hadoop or of this implementation.
    pub version: Option<String>,
    /// The epoch of the last writer.
    pub writer_epoch: Option<Epoch>,
    /// The last transaction written.
    pub last_written: Option<TxId>,
    /// The number of transactions that the node was behind at the last write.
    pub lag_txns: Option<i64>,
    /// Time to sync a batch, in microseconds; `None` if nothing was synced in the last minute.
    pub sync_p99_micros: Option<u64>,
    /// The time of the last write, in milliseconds of the Unix epoch; `None` if there was none
    /// since the node started.
    pub last_write_ms: Option<u64>,
    /// Free space of the journal's disk, in bytes.
    pub free_bytes: Option<u64>,
    /// The free space below which it begins no segment, in bytes.
    pub reserve_bytes: Option<u64>,
    /// Whether the journal rejects changes.
    pub out_of_service: Option<bool>,
    /// The number of segments closed by a failed disk.
    pub failed_segments: Option<u64>,
    /// The number of damaged finalized segments.
    pub damaged_segments: Option<u64>,
    /// The time for which the disk, or a request queued for it, has been stuck, in milliseconds.
    pub stalled_ms: Option<u64>,
    /// The relation to its writer: the words of [`WriterRelation`](crate::journal::WriterRelation).
    pub standing: Option<String>,
    /// The address and epoch of the last writer.
    pub last_writer: Option<String>,
    /// The index, which all journals of the node share.
    pub index: Option<IndexView>,
    /// The remaining time of the rebuild of the index, in seconds; `None` if it is unknown.
    pub index_seconds_left: Option<u64>,
}

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// In step.
    Ok,
    /// It did not answer, or not enough for a comparison.
    Unreachable,
    /// It does not have the journal.
    NotFormatted,
    /// Its disk failed or is full; it rejects changes.
    OutOfService,
    /// It has all committed transactions, but its writer ignores it until the next roll.
    OutOfStep,
    /// It lacks committed transactions.
    Behind {
        /// The number of missing transactions.
        txns: i64,
    },
}

impl NodeView {
    /// Returns the state of this node in a quorum with this committed transaction.
    pub fn state(&self, committed: Option<TxId>) -> NodeState {
        let nodes = compared(std::iter::once(self), committed);
        nodes.first().map_or(NodeState::Unreachable, NodeState::from_overview)
    }

    /// Returns its answers and metrics; empty ones where it has none.
    pub(super) fn figures(&self) -> (Answer, JmxFigures) {
        let answer = self.answer.clone().unwrap_or_else(|_| Answer::not_formatted());
        let jmx = answer.jmx.clone().unwrap_or_default();
        (answer, jmx)
    }

    /// Returns its answers in the form of the overview.
    fn report(&self) -> JournalReport {
        let state = |state| JournalNode { state: Some(state), ..JournalNode::default() };
        let node = match &self.answer {
            Ok(answer) if answer.formatted => answer.node(),
            Ok(_) => state(JournalNodeState::NotFormatted),
            Err(_) => state(JournalNodeState::Unreachable),
        };
        let committed = self.answer.as_ref().ok().and_then(|answer| answer.committed);
        let committed_txid = committed.and_then(known);
        JournalReport { committed_txid, node, ..JournalReport::default() }
    }
}

impl Answer {
    /// Creates a node without the journal.
    pub(super) fn not_formatted() -> Self {
        let jmx = Err("not asked".to_owned());
        let (promised_epoch, http, segment, last, committed) = Default::default();
        let refusals = Vec::new();
        Self { formatted: false, promised_epoch, http, segment, last, committed, jmx, refusals }
    }

    fn node(&self) -> JournalNode {
        let jmx = self.jmx.clone().unwrap_or_default();
        let is_mute = self.last.is_none() && !self.refusals.is_empty();
        JournalNode {
            state: Some(match jmx.out_of_service {
                Some(true) => JournalNodeState::OutOfService,
                _ if is_mute => JournalNodeState::Unreachable,
                _ => JournalNodeState::Ok,
            }),
            standing: jmx.standing.as_deref().map(Into::into),
            // One without edits lacks all.
            last_txid: Some(self.last.and_then(known).unwrap_or(0)),
            free_bytes: jmx.free_bytes,
            reserve_bytes: jmx.reserve_bytes,
            last_write_ms: jmx.last_write_ms,
            ..JournalNode::default()
        }
    }

    /// Returns the number of committed transactions that it lacks.
    pub fn lag_txns(&self, committed: Option<TxId>) -> i64 {
        let number = |txid: Option<TxId>| txid.map_or(0, |txid| txid.0.max(0));
        number(committed).saturating_sub(number(self.last)).max(0)
    }
}

impl NodeState {
    fn from_overview(node: &JournalNode) -> Self {
        match node.state {
            Some(JournalNodeState::Ok) => Self::Ok,
            Some(JournalNodeState::Behind) => {
                Self::Behind { txns: node.lag_txns.unwrap_or(0).try_into().unwrap_or(i64::MAX) }
            }
            Some(JournalNodeState::OutOfStep) => Self::OutOfStep,
            Some(JournalNodeState::OutOfService) => Self::OutOfService,
            Some(JournalNodeState::NotFormatted) => Self::NotFormatted,
            Some(JournalNodeState::Unreachable) | None => Self::Unreachable,
        }
    }

    /// Returns the state as a word that scripts can rely on.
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

/// The index of a node, as shown in `/jmx`. Java's nodes have none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexView {
    /// `off`, `opening`, `rebuilding` or `ready`.
    pub state: String,
    /// The number of finalized segments that a rebuild has read.
    pub rebuilt: u64,
    /// The number of finalized segments that it has to read; 0 without a rebuild.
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

/// The JournalNodes of one journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// The nameservice of the edits; none in a cluster without nameservices. It is part of each
    /// request, because JournalNodes may keep each nameservice in its own directory.
    pub nameservice: Option<String>,
    /// The JournalNodes and the journal.
    pub uri: QuorumJournalUri,
}

/// Returns all configured quorums, in the order of the nameservices. May ask the name server.
pub fn quorums(conf: &Configuration) -> Result<Vec<Quorum>, SharedEditsError> {
    let mut nameservices: Vec<_> = internal_nameservices(conf)?.into_iter().map(Some).collect();
    if nameservices.is_empty() {
        nameservices.push(None);
    }
    let mut found: Vec<Quorum> = Vec::new();
    for nameservice in nameservices {
        let Some(written) = shared_journal(conf, nameservice.as_deref())? else { continue };
        let uri = SharedJournal::new(conf, written).resolve()?;
        // By convention the journal has the name of its nameservice.
        let is_own = nameservice.as_deref() == Some(uri.journal_id.as_str());
        match found.iter_mut().find(|quorum| quorum.uri == uri) {
            Some(known) if is_own => known.nameservice = nameservice,
            Some(_) => {}
            None => found.push(Quorum { nameservice, uri }),
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use std::time::{SystemTime, UNIX_EPOCH};

    use super::*;
    use crate::settings::conf_of;

    const URI: &str = "qjournal://n1:1;n2:1;n3:1/j";

    fn node(change: impl FnOnce(&mut Answer)) -> NodeView {
        let mut answer = Answer {
            formatted: true,
            last: Some(TxId(100)),
            committed: Some(TxId(99)),
            jmx: Ok(JmxFigures::default()),
            ..Answer::not_formatted()
        };
        change(&mut answer);
        let address = HostPort { host: "n".to_owned(), port: 1 };
        NodeView { address, answer: Ok(answer) }
    }

    fn view(nodes: [NodeView; 3]) -> QuorumView {
        let quorum = Quorum { nameservice: None, uri: QuorumJournalUri::parse(URI).unwrap() };
        let committed = JournalReport::committed(&nodes.each_ref().map(NodeView::report));
        let committed = to_txid(committed);
        QuorumView { quorum, committed, nodes: nodes.into() }
    }

    fn states(view: &QuorumView) -> [NodeState; 3] {
        [0, 1, 2].map(|index: usize| view.state(&view.nodes[index]))
    }

    #[test]
    fn nodes_in_step_may_differ_by_what_is_not_committed() {
        let view = view([node(|_| {}), node(|a| a.last = Some(TxId(99))), node(|_| {})]);
        assert_eq!(states(&view), [NodeState::Ok; 3]);
        assert!(view.has_quorum());
        assert_eq!(exit(&[view]), ToolExit::Clean);
    }

    #[test]
    fn one_bad_node_is_found_and_the_quorum_stands() {
        let gone = NodeView { answer: Err("refused".to_owned()), ..node(|_| {}) };
        let empty = node(|a| *a = Answer::not_formatted());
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
            assert_eq!(exit(&[view]), ToolExit::Found);
        }
    }

    #[test]
    fn a_restarted_node_is_out_of_step_while_the_writer_continues_with_the_others() {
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
            assert_eq!(exit(&[view]) == ToolExit::Clean, state == NodeState::Ok);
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
    fn two_bad_nodes_of_three_are_no_quorum() {
        let gone = || NodeView { answer: Err("refused".to_owned()), ..node(|_| {}) };
        let view = view([gone(), node(|_| {}), gone()]);
        assert_eq!((view.in_step(), view.majority(), view.has_quorum()), (1, 2, false));
    }

    #[test]
    fn a_quorum_that_was_just_formatted_is_fine() {
        let fresh = || node(|a| (a.last, a.committed) = (None, None));
        let view = view([fresh(), fresh(), fresh()]);
        assert_eq!(exit(&[view]), ToolExit::Clean);
    }

    #[test]
    fn a_rebuild_says_how_far_it_is() {
        let view = |state: &str, rebuilt, needed| {
            IndexView { state: state.to_owned(), rebuilt, needed }.to_string()
        };
        assert_eq!(view("ready", 0, 0), "ready");
        assert_eq!(view("rebuilding", 30, 100_000), "rebuilding 30 of 100000");
    }

    fn of(pairs: &[(&str, &str)]) -> Vec<(Option<String>, String)> {
        let conf = conf_of(pairs);
        let found = quorums(&conf).unwrap().into_iter();
        found.map(|quorum| (quorum.nameservice, quorum.uri.to_string())).collect()
    }

    const KEY: &str = "dfs.namenode.shared.edits.dir";

    #[test]
    fn each_nameservice_has_its_quorum() {
        let (a, b) = ("qjournal://n1:1;n2:1/a", "qjournal://n3:1/b");
        let (key_a, key_b) = (format!("{KEY}.a"), format!("{KEY}.b"));
        let found = of(&[("dfs.nameservices", "a,b,c"), (&key_a, a), (&key_b, b)]);
        assert_eq!(found, [(Some("a".into()), a.into()), (Some("b".into()), b.into())]);
    }

    #[test]
    fn one_quorum_of_several_nameservices_is_asked_once() {
        let uri = "qjournal://n1:1/b";
        let found = of(&[("dfs.nameservices", "a,b"), (KEY, uri)]);
        assert_eq!(found, [(Some("b".into()), uri.into())]);
        assert_eq!(of(&[(KEY, uri)]), [(None, uri.into())]);
        assert_eq!(of(&[]), []);
    }
}
