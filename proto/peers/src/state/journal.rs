//! The JournalNodes of one journal, and how their states are compared.

pub(super) mod from_report;
pub(super) mod methods;
pub(super) mod quorum;
pub(super) mod report;
pub(super) mod restart;
pub(super) mod standing;
mod state_key;
pub(super) mod sync_state;

use std::ops::RangeInclusive;

use hadoop_conf::{is_majority_lost, majority};
use hadoop_process::tools::size;
use serde::{Deserialize, Serialize};

use self::report::FinalizedSegment;
use self::restart::RestartReport;
use self::standing::Standing;
use self::sync_state::SyncState;
use super::hours::Hours;
use super::implementation::Implementation;
use super::parts::JournalPartFailures;
use super::poll_error::{PollError, PollErrorKind, Polled, error_kind};
use super::supervision::Supervision;
use super::text::Text;

/// The idle time after which a Hadoop JournalNode is assumed to have no writer. Even an idle
/// cluster writes every two minutes, when a standby triggers an edit log roll.
const WRITER_TIMEOUT_MS: u64 = 240_000;

/// The reason for a node that would refuse every new writer, although it may accept the current
/// one.
const FOREIGN_NAMESPACE: &str = "the journal has a different namespace ID than on the other nodes";

/// The JournalNodes of a nameservice.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JournalInfo {
    /// The number of nodes required for a write quorum.
    pub needed: Option<u64>,
    /// The highest transaction that is known to be committed.
    pub committed_txid: Option<u64>,
    /// The nodes, in configuration order.
    pub nodes: Vec<JournalNodeInfo>,
    /// Why the list of nodes could not be determined from the site files.
    pub configuration_error: Option<Text>,
    /// Whether the site files name another journal than the active NameNode uses.
    pub is_other_journal: bool,
    /// Whether a node received new edits after a majority had refused this host's connections.
    pub is_written_despite_refusals: bool,
    /// The latest report from an archiver.
    pub archive: Option<Archive>,
    /// The directories that the archiver cannot snapshot, with the reasons.
    pub snapshot_failure: Option<Text>,
    /// The merged metric history of all nodes.
    pub hours: Option<Hours>,
}

/// The backup of a namespace, as `journalnode archive` reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Archive {
    /// When the backup was last up to date, according to the archiver's clock.
    pub at_ms: u64,
    /// The last transaction in the backup.
    pub last_txid: Option<u64>,
    /// The backup location.
    pub place: Text,
    /// The archiver's last error or, without one, its snapshot failure.
    pub error: Option<Text>,
}

/// One JournalNode.
#[derive(Clone, Debug, PartialEq)]
pub struct JournalNodeInfo {
    /// `host:port` of the RPC server.
    pub address: Text,
    /// The verdict on the node, or the reason why the node has not reported. Only
    /// [`JournalInfo::compare`] finds that a node is lagging, excluded or resuming.
    pub state: Polled<SyncState>,
    /// The reason why the state is not [`SyncState::InSync`].
    pub reason: Option<Text>,
    /// What the node itself observes of its writer.
    pub standing: Option<Standing>,
    /// Whether the node has a segment open and would accept the next batch.
    pub accepts_edits: Option<bool>,
    /// The restart section of the node's report.
    pub restart: Option<RestartReport>,
    /// The ID of the namespace for which the journal is formatted. Only `journalnode` reports it.
    pub namespace_id: Option<i64>,
    /// Whether the node's journal belongs to another namespace than the majority's.
    pub has_foreign_namespace: bool,
    /// Whether the node is `journalnode` or Hadoop's JournalNode.
    pub implementation: Option<Implementation>,
    /// What has started the node. Only `journalnode` reports it.
    pub supervision: Option<Supervision>,
    /// The node's last transaction.
    pub last_txid: Option<u64>,
    /// Whether `last_txid` is known to be advancing but comes from Hadoop's metrics, which are
    /// cached for ten seconds. A cached value is not compared with the values of other nodes.
    pub is_txid_cached: bool,
    /// The highest transaction that the node knows to be committed.
    pub committed_txid: Option<u64>,
    /// The number of committed transactions that the node lacks.
    pub lag_txns: Option<u64>,
    /// The median sync latency over the last minute.
    pub sync_p50_micros: Option<u64>,
    /// The 99th percentile of the sync latency over the last minute.
    pub sync_p99_micros: Option<u64>,
    /// The free space on the node's disk.
    pub free_bytes: Option<u64>,
    /// The node refuses to start a segment if its free space is below this threshold.
    pub reserve_bytes: Option<u64>,
    /// When the node last wrote a batch, if it has written one since it started.
    pub last_write_ms: Option<u64>,
    /// When these values were read. Set only if the node has since stopped responding.
    pub as_of_ms: Option<u64>,
    /// The promised epoch.
    pub promised_epoch: Option<u64>,
    /// The URL of the web server: `http://host:port` or `https://host:port`.
    pub web_address: Option<Text>,
    /// The metric history that this node has recorded.
    pub hours: Option<Hours>,
    /// The last report that the node has received from an archiver.
    pub archive: Option<Archive>,
    /// The snapshot failure in that report.
    pub snapshot_failure: Option<Text>,
    /// The node's newest finalized segment.
    pub last_finalized: Option<FinalizedSegment>,
    /// The number of finalized segments that are damaged. Only `journalnode` reports it.
    pub damaged_segments: Option<u64>,
    /// The first transaction of each damaged segment.
    pub damaged_first_txids: Vec<u64>,
    /// The parts of the node and of the archiver that do not work.
    pub failed_parts: JournalPartFailures,
    /// The values that only `journalnode status` shows.
    pub details: Option<JournalNodeDetails>,
}

/// Details from a JournalNode's manifest and JMX beans. Hadoop's JournalNode does not provide most
/// of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JournalNodeDetails {
    /// The first transaction of the newest segment.
    pub segment: Option<u64>,
    /// The finalized segments; `None` if they were not listed.
    pub finalized: Option<Vec<RangeInclusive<u64>>>,
    /// The calls that the node has refused, each with its error.
    pub refusals: Vec<String>,
    /// Why the JMX beans could not be read.
    pub beans_error: Option<Text>,
    /// The version and revision of the program.
    pub version: Option<Text>,
    /// The epoch of the last writer.
    pub writer_epoch: Option<u64>,
    /// The address and epoch of the last writer.
    pub last_writer: Option<Text>,
    /// The JMX attribute `LastWrittenTxId`.
    pub last_written_txid: Option<u64>,
    /// The JMX attribute `CurrentLagTxns`: the node's lag at its last write.
    pub current_lag_txns: Option<u64>,
    /// Whether the journal rejects changes.
    pub is_out_of_service: Option<bool>,
    /// The number of segments that were closed because of a disk failure.
    pub failed_segments: Option<u64>,
    /// The number of corrupt finalized segments.
    pub damaged_segments: Option<u64>,
    /// How long the current disk operation has been running.
    pub stalled_ms: Option<u64>,
    /// The index, which all journals of the node share.
    pub index: Option<IndexProgress>,
}

/// The state of a JournalNode's index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct IndexProgress {
    /// `off`, `opening`, `rebuilding` or `ready`. Used for display only.
    pub state: Text,
    /// The number of finalized segments that a rebuild has read.
    pub rebuilt: u64,
    /// The number of segments that the rebuild has to read; 0 if no rebuild is running.
    pub needed: u64,
    /// The estimated time until the rebuild ends.
    pub seconds_left: Option<u64>,
}

/// Returns a "disk full" message if there is no room for another segment, and otherwise `None`.
pub fn full_disk(free_bytes: Option<u64>, reserve_bytes: Option<u64>) -> Option<String> {
    let free = free_bytes?;
    let reserve = reserve_bytes?;
    (free < reserve)
        .then(|| format!("the disk is full ({} free, {} required)", size(free), size(reserve)))
}

impl Default for JournalNodeInfo {
    fn default() -> Self {
        Self {
            address: Text::default(),
            state: Err(PollError::not_polled()),
            reason: None,
            standing: None,
            accepts_edits: None,
            restart: None,
            namespace_id: None,
            has_foreign_namespace: false,
            implementation: None,
            supervision: None,
            last_txid: None,
            is_txid_cached: false,
            committed_txid: None,
            lag_txns: None,
            sync_p50_micros: None,
            sync_p99_micros: None,
            free_bytes: None,
            reserve_bytes: None,
            last_write_ms: None,
            as_of_ms: None,
            promised_epoch: None,
            web_address: None,
            hours: None,
            archive: None,
            snapshot_failure: None,
            last_finalized: None,
            damaged_segments: None,
            damaged_first_txids: Vec::new(),
            failed_parts: JournalPartFailures::default(),
            details: None,
        }
    }
}

impl JournalNodeInfo {
    /// Whether the node is responsive and in the given state.
    pub fn is(&self, state: SyncState) -> bool {
        self.state.as_ref().is_ok_and(|own| *own == state)
    }

    /// Whether a new writer could use the node.
    pub fn is_available(&self) -> bool {
        matches!(
            self.state,
            Ok(SyncState::InSync | SyncState::Lagging | SyncState::Excluded | SyncState::Resuming)
        )
    }

    /// Returns a "disk full" message if the node has no room for another segment.
    pub fn full_disk(&self) -> Option<String> {
        full_disk(self.free_bytes, self.reserve_bytes)
    }

    /// Whether the node may continue its segment after a restart, but is not dependable yet.
    pub fn is_resuming(&self) -> bool {
        self.restart.is_some_and(|restart| restart.is_resuming)
    }

    /// Whether the node is known to request a roll by itself once it is excluded. Only the report
    /// of a `journalnode` shows that.
    pub fn requests_roll(&self) -> bool {
        self.implementation == Some(Implementation::Rust)
            && self.accepts_edits.is_some()
            && !self.failed_parts.are_roll_requests_off
    }

    /// Whether the node is known to have a segment open.
    pub fn has_open_segment(&self) -> bool {
        let accepts_edits = self.accepts_edits.unwrap_or(self.standing == Some(Standing::InSync));
        self.state.is_ok() && (accepts_edits || self.is_resuming())
    }

    /// Whether the node's own state indicates that a NameNode is writing to it.
    fn has_writer(&self, now_ms: u64) -> bool {
        match self.standing {
            Some(standing) => standing == Standing::InSync,
            None => {
                self.last_write_ms.is_some_and(|at| now_ms.saturating_sub(at) < WRITER_TIMEOUT_MS)
            }
        }
    }

    fn compare(&mut self, committed_txid: u64, newest: LogEnd, has_writer: bool) {
        if !self.is(SyncState::InSync) {
            return;
        }
        if !self.is_txid_cached {
            self.lag_txns = self.last_txid.map(|last| committed_txid.saturating_sub(last));
        }
        let has_no_segment = match self.accepts_edits {
            Some(accepts_edits) => !accepts_edits,
            None => self.standing == Some(Standing::AwaitingWriter),
        };
        let is_excluded = self.standing == Some(Standing::Excluded) || has_no_segment && has_writer;
        let (state, reason) = match (self.full_disk(), self.lag_txns) {
            // A full disk takes precedence, because rolling the edit log would not bring the node
            // back.
            (Some(full), _) => (SyncState::OutOfService, full.into()),
            (_, None | Some(0))
                if is_excluded && self.is_resuming() && newest.is_reached_by(self) =>
            {
                (
                    SyncState::Resuming,
                    "this node is resuming, and is waiting for its peers or the writer".into(),
                )
            }
            _ if is_excluded => (SyncState::Excluded, "the writer has excluded this node".into()),
            (_, Some(1..)) => {
                (SyncState::Lagging, "this node is missing committed transactions".into())
            }
            _ if !newest.is_reached_by(self) => {
                (SyncState::Lagging, "this node lacks the latest writer's last edits".into())
            }
            _ => return,
        };
        (self.state, self.reason) = (Ok(state), Some(reason));
    }
}

impl JournalInfo {
    /// Returns the evidence that this host's site files or host names do not lead to the journal.
    pub fn mismatch(&self) -> Option<&Text> {
        let mut errors = self.nodes.iter().filter_map(|node| node.state.as_ref().err());
        let alias = errors.find(|error| error.kind == PollErrorKind::Unavailable);
        let other = self.configuration_error.as_ref().filter(|_| self.is_other_journal);
        other.or(alias.map(|error| &error.message))
    }

    /// Compares the nodes with each other and with a transaction ID that was already committed when
    /// they responded. On an idle cluster, `has_active_namenode` is the only evidence that a writer
    /// exists.
    pub fn compare(
        nodes: Vec<JournalNodeInfo>,
        committed_txid: Option<u64>,
        has_active_namenode: bool,
        now_ms: u64,
    ) -> Self {
        let newest = LogEnd::of(&nodes);
        Self::compare_with(nodes, committed_txid, newest, has_active_namenode, now_ms)
    }

    /// Like [`Self::compare`], for nodes that were polled again after `newest` had been determined.
    pub(crate) fn compare_with(
        mut nodes: Vec<JournalNodeInfo>,
        committed_txid: Option<u64>,
        newest: LogEnd,
        has_active_namenode: bool,
        now_ms: u64,
    ) -> Self {
        // A writer that has crashed may have sent its last batch to only one node.
        let newest = LogEnd { txid: newest.txid.filter(|_| has_active_namenode), ..newest };
        let responsive = || nodes.iter().filter(|node| node.state.is_ok());
        let has_writer = has_active_namenode || responsive().any(|node| node.has_writer(now_ms));
        let archived_ms = |node: &&JournalNodeInfo| node.archive.as_ref().map(|one| one.at_ms);
        let reporter = nodes.iter().max_by_key(archived_ms);
        let archive = reporter.and_then(|node| node.archive.clone());
        let snapshot_failure = reporter.and_then(|node| node.snapshot_failure.clone());
        let samples: Vec<_> =
            nodes.iter().map(|node| (&node.address, node.hours.as_ref())).collect();
        let hours = Hours::merge(&samples);
        for node in &mut nodes {
            node.compare(committed_txid.unwrap_or(0), newest, has_writer);
        }
        let needed = (!nodes.is_empty()).then_some(majority(nodes.len()) as u64);
        Self {
            needed,
            committed_txid,
            nodes,
            configuration_error: None,
            is_other_journal: false,
            is_written_despite_refusals: false,
            archive,
            snapshot_failure,
            hours,
        }
    }

    /// Returns the number of nodes that are in sync.
    pub fn in_sync(&self) -> usize {
        self.count(SyncState::InSync)
    }

    /// Returns the number of nodes in a state.
    pub fn count(&self, state: SyncState) -> usize {
        self.nodes.iter().filter(|node| node.is(state)).count()
    }

    /// Returns a node whose host name does not resolve. A NameNode aborts if it starts or changes
    /// its state while that is so. If no name resolves, the fault is probably on the polling host.
    pub fn unresolved_node(&self) -> Option<&JournalNodeInfo> {
        let is_unresolved =
            |node: &JournalNodeInfo| error_kind(&node.state) == Some(PollErrorKind::Unresolved);
        self.nodes
            .iter()
            .find(|node| is_unresolved(node))
            .filter(|_| !self.nodes.iter().all(is_unresolved))
    }

    /// Whether so many nodes are excluded or empty that the current writer can never write again.
    pub fn has_lost_writer_quorum(&self) -> bool {
        let lost = self.count(SyncState::Excluded) + self.count(SyncState::NotFormatted);
        lost > 0 && is_majority_lost(lost, self.nodes.len())
    }

    /// Whether so many nodes lack the journal that they cannot fetch it from the others.
    pub fn has_empty_majority(&self) -> bool {
        let empty = self.count(SyncState::NotFormatted);
        empty > 0 && is_majority_lost(empty, self.nodes.len())
    }

    /// Returns the newest transactions that no node has, although the nodes have both earlier and
    /// later ones. Returns `None` unless every node has listed its segments.
    pub fn gap(&self) -> Option<RangeInclusive<u64>> {
        let mut segments = Vec::new();
        let mut starts = Vec::new();
        for node in self.nodes.iter().filter(|node| !node.is(SyncState::NotFormatted)) {
            let details = node.details.as_ref()?;
            let finalized = details.finalized.as_ref()?;
            starts.extend(finalized.iter().map(|range| *range.start()).min());
            segments.extend(finalized.iter().map(|range| (*range.start(), *range.end())));
            segments.extend(details.segment.map(|first| (first, first)));
        }
        segments.sort_unstable();
        starts.sort_unstable();
        // A node that has missed a purge keeps older segments than the majority.
        let mut next = *starts.get(majority(self.nodes.len()) - 1)?;
        let mut gap = None;
        for (first, last) in segments {
            if first > next {
                gap = Some(next..=first - 1);
            }
            next = next.max(last.saturating_add(1));
        }
        gap
    }

    /// Returns the oldest transaction that any node has. Returns `None` unless every node has
    /// listed its segments.
    pub fn first_txid(&self) -> Option<u64> {
        let formatted = self.nodes.iter().filter(|node| !node.is(SyncState::NotFormatted));
        let firsts = formatted.map(|node| {
            let details = node.details.as_ref()?;
            details
                .finalized
                .as_ref()?
                .iter()
                .map(|range| *range.start())
                .chain(details.segment)
                .min()
        });
        firsts.min()?
    }

    /// Returns the highest transaction that is currently stored on a majority of the nodes.
    pub fn majority_txid(&self) -> Option<u64> {
        majority_txid(&self.nodes)
    }

    /// Whether a majority of the nodes is known to end before `txid`. Such a transaction was not
    /// committed when the poll began. A node without edits does not count, because a newly
    /// formatted journal continues from any fsimage.
    pub fn ends_before(&self, txid: u64) -> bool {
        // If Hadoop's JournalNode refuses to list its segments, only its cached metrics remain.
        let may_be_stale = |node: &JournalNodeInfo| {
            node.implementation == Some(Implementation::Hadoop)
                && node.details.as_ref().is_some_and(|details| !details.refusals.is_empty())
        };
        let ends = self.nodes.iter().filter(|node| !may_be_stale(node)).filter_map(exact_last_txid);
        ends.filter(|end| (1..txid).contains(end)).count() >= majority(self.nodes.len())
    }

    /// Returns the newest finalized segment of any node.
    pub fn last_finalized(&self) -> Option<FinalizedSegment> {
        let responsive = self.nodes.iter().filter(|node| node.is_available());
        responsive.filter_map(|node| node.last_finalized).max()
    }

    /// Returns the time of the latest write to any node.
    pub fn last_write_ms(&self) -> Option<u64> {
        self.nodes.iter().filter_map(|node| node.last_write_ms).max()
    }
}

/// Takes each node out of service whose namespace differs from that of a majority. Its epochs and
/// transactions are dropped, because they cannot be compared with those of the other nodes.
pub fn set_aside_foreign_nodes(nodes: &mut [JournalNodeInfo]) {
    let ids: Vec<_> = nodes.iter().filter_map(|node| node.namespace_id).collect();
    let has_majority =
        |id: &&i64| ids.iter().filter(|other| other == id).count() >= majority(nodes.len());
    let Some(common) = ids.iter().find(has_majority) else { return };
    for node in nodes.iter_mut().filter(|node| node.namespace_id.is_some_and(|id| id != *common)) {
        *node = JournalNodeInfo {
            address: node.address.clone(),
            state: Ok(SyncState::OutOfService),
            reason: Some(FOREIGN_NAMESPACE.into()),
            has_foreign_namespace: true,
            implementation: node.implementation,
            supervision: node.supervision,
            restart: node.restart,
            ..JournalNodeInfo::default()
        };
    }
}

/// Returns a node's last transaction, unless the value comes from cached metrics.
fn exact_last_txid(node: &JournalNodeInfo) -> Option<u64> {
    node.last_txid.filter(|_| node.as_of_ms.is_none())
}

/// Returns the highest transaction that is stored on a majority of the nodes. This transaction is
/// committed, although the nodes are not notified of the commit until the next batch.
fn majority_txid(nodes: &[JournalNodeInfo]) -> Option<u64> {
    let mut last_txids: Vec<_> = nodes.iter().map(exact_last_txid).collect();
    last_txids.sort_unstable_by(|one, other| other.cmp(one));
    last_txids.get(majority(last_txids.len()) - 1).copied().flatten()
}

/// The end of the latest writer's in-progress segment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogEnd {
    epoch: Option<u64>,
    txid: Option<u64>,
}

impl LogEnd {
    /// Finds the end of the log. Only the open segments of the latest writer count, because a node
    /// that missed a recovery may hold higher transactions that were never committed.
    pub fn of(nodes: &[JournalNodeInfo]) -> Self {
        let open = || nodes.iter().filter(|node| node.has_open_segment());
        let epoch = open().filter_map(|node| node.promised_epoch).max();
        let current = open().filter(|node| node.promised_epoch == epoch);
        Self { epoch, txid: current.filter_map(|node| node.last_txid).max() }
    }

    /// Whether a node has the latest writer's last edit. Values that are unknown are not compared.
    pub(crate) fn is_reached_by(self, node: &JournalNodeInfo) -> bool {
        let is_behind = |own: Option<u64>, newest| own.is_some() && own < newest;
        !is_behind(node.promised_epoch, self.epoch)
            && !is_behind(node.last_txid.filter(|_| !node.is_txid_cached), self.txid)
    }
}

/// The transactions that every JournalNode of a journal should have, as of one poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedTxids {
    /// The highest transaction that any node reports as committed, or else `held_by_majority`.
    committed: Option<u64>,
    held_by_majority: Option<u64>,
}

impl ExpectedTxids {
    /// Derives the expected transaction IDs from the first round of responses.
    pub fn of(nodes: &[JournalNodeInfo]) -> Self {
        let held_by_majority = majority_txid(nodes);
        let reported = nodes.iter().filter_map(|node| node.committed_txid).max();
        Self { committed: reported.or(held_by_majority), held_by_majority }
    }

    /// Returns the transaction ID that every node should have reached. A node with a lower ID must
    /// be polled again.
    pub fn highest(self) -> Option<u64> {
        self.committed.max(self.held_by_majority)
    }

    /// Returns the committed transaction ID to display after the second poll. The ID reported by
    /// the nodes is used, unless it would hide that a node has missed only the last batch.
    pub fn committed(self, nodes: &[JournalNodeInfo]) -> Option<u64> {
        let hidden = self.committed.unwrap_or(0)..self.highest().unwrap_or(0);
        let mut last_txids = nodes.iter().filter_map(|node| node.last_txid);
        if last_txids.any(|last| hidden.contains(&last)) { self.highest() } else { self.committed }
    }
}

#[cfg(test)]
mod tests;
