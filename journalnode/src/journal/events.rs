//! Reports what happens to a journal: in the metrics, in the log and in the history.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use hadoop_process::plural::counted;
use hadoop_process::tools::size;
use journalnode_log::engine::{Effect, Outcome, Rejoin, SegmentDamage};
use journalnode_log::storage::JournalFiles;
use journalnode_log::types::{JournalId, SegmentFile};
use tracing::field::display;
use tracing::{error, info, warn};

use super::history_event::{HistoryEvent, HistoryKind};
use super::positions::HintsCell;
use super::shared_state::SharedState;
use crate::metrics::JournalMetrics;

/// A sync that takes longer than this is logged. The writer times out after 20 seconds.
const SLOW_SYNC_THRESHOLD: Duration = Duration::from_secs(1);

/// Records the events of one journal.
#[derive(Debug)]
pub(super) struct EventRecorder {
    id: JournalId,
    files: JournalFiles,
    /// The free space below which a new segment causes a warning, in bytes.
    reserve_bytes: u64,
    hints: Arc<HintsCell>,
    pub(super) metrics: JournalMetrics,
}

impl EventRecorder {
    pub(super) fn new(
        id: JournalId,
        files: JournalFiles,
        reserve_bytes: u64,
        hints: Arc<HintsCell>,
    ) -> Self {
        Self { id, files, reserve_bytes, hints, metrics: JournalMetrics::default() }
    }

    /// Records an effect that became durable. The effect must not be committed to `state` yet,
    /// because the commit removes an aborted segment from the state.
    pub(super) fn record_effect(
        &self,
        effect: &Effect,
        outcome: &Outcome,
        by: Option<SocketAddr>,
        state: &SharedState,
    ) {
        self.count(effect, outcome);
        self.log(effect, by);
        self.record_history(effect, by, state);
    }

    fn count(&self, effect: &Effect, outcome: &Outcome) {
        let (Effect::Append { first, last, records, sync }, Outcome::Synced(took)) =
            (effect, outcome)
        else {
            return;
        };
        let txns = (last.0 - first.0 + 1) as u64;
        self.metrics.batch_written(txns, records.len() as u64, !sync, *took);
        if *took > SLOW_SYNC_THRESHOLD {
            let txns = counted(txns, "transaction");
            warn!(journal = %self.id, txid = first.0, took_ms = took.as_millis() as u64,
                "slow disk: writing and syncing a batch of {txns} took {took:?}");
        }
    }

    /// Logs an effect, unless it occurs too often to be worth logging. `by` is the caller's
    /// address.
    fn log(&self, effect: &Effect, by: Option<SocketAddr>) {
        let (journal, peer) = (&self.id, by.map(display));
        match effect {
            Effect::PromiseEpoch(epoch) => info!(%journal, epoch = epoch.0, peer, "promised epoch"),
            Effect::SetWriterEpoch(epoch) => {
                info!(%journal, epoch = epoch.0, peer, "updated the writer epoch");
            }
            Effect::OpenSegment { first, .. } => {
                info!(%journal, segment = first.0, peer, "segment started");
                self.warn_about_low_space();
            }
            Effect::AbortSegment => warn!(%journal, "segment left in progress"),
            Effect::FinalizeSegment { first, last } => {
                info!(%journal, segment = first.0, txid = last.0, "segment finalized");
            }
            Effect::WritePaxos(record) => info!(%journal, segment = record.segment.start.0,
                epoch = record.accepted_in.0, peer, "recovery accepted: {}", record.segment),
            Effect::MoveAsideEmpty(file) => {
                warn!(%journal, "{file} contains no transactions; renamed it to *.empty");
            }
            Effect::MoveAsideStale(file) => warn!(%journal, "{file} was left in progress by an \
                older writer and was finalized on other nodes; renamed it to *.stale"),
            Effect::InstallDownload { first, .. } => {
                info!(%journal, segment = first.0, "installed the segment downloaded for recovery");
            }
            Effect::InstallSynced { first, last } => {
                info!(%journal, segment = first.0, txid = last.0, "installed a segment from a peer");
            }
            Effect::NoteDamaged { file, damage } => self.note_damage(*file, damage),
            Effect::NoteSound(file) => info!(%journal, "{file} is no longer marked as damaged"),
            Effect::ReplaceDamaged { first, last, from } => info!(%journal, segment = first.0,
                txid = last.0, peer = %from, "damaged segment replaced by the copy from {from}; \
                    the damaged file was kept as edits_…-….corrupt in the same directory"),
            Effect::Rejoin(rejoin) => self.log_rejoin(rejoin),
            Effect::Purge { min_to_keep, .. } => {
                info!(%journal, txid = min_to_keep.0, "purged older edits");
            }
            Effect::Format { info, .. } => {
                info!(%journal, "formatted for cluster {}", info.cluster_id);
            }
            Effect::Discard { from } => {
                warn!(%journal, txid = from.0, "discarded the segments from this txid onward");
            }
            Effect::PreUpgrade => info!(%journal, "prepared the journal for an upgrade"),
            Effect::Upgrade(_) => info!(%journal, "upgraded the journal"),
            Effect::FinalizeUpgrade => info!(%journal, "finalized the upgrade"),
            Effect::Rollback => info!(%journal, "rolled back the upgrade"),
            _ => {}
        }
    }

    fn warn_about_low_space(&self) {
        if let Ok(free_bytes) = self.files.free_space_bytes()
            && free_bytes < self.reserve_bytes
        {
            warn!(journal = %self.id, "only {} are free in {}, which is less than \
                dfs.journalnode.free-space.reserve.bytes. Free some disk space before writes fail",
                size(free_bytes), self.files.root().display());
        }
    }

    fn log_rejoin(&self, rejoin: &Rejoin) {
        let (journal, cluster) = (&self.id, &rejoin.namespace.cluster_id);
        let segments = counted(rejoin.segments.len(), "segment");
        info!(%journal, epoch = rejoin.promised.0, "rejoined cluster {cluster} with {segments}");
    }

    fn note_damage(&self, file: SegmentFile, damage: &SegmentDamage) {
        let path = self.files.root().join("current").join(file.to_string());
        error!(journal = %self.id, segment = file.first.0,
            "damaged segment {}: {}; the segment is still being served",
            path.display(), damage.what);
    }

    fn record_history(&self, effect: &Effect, by: Option<SocketAddr>, state: &SharedState) {
        if self.hints.get().is_none() {
            return;
        }
        let what = match effect {
            Effect::AbortSegment => {
                let open = state.read().open;
                open.map(|open| HistoryKind::SegmentLeft { first: open.first })
            }
            effect => kind_of(effect),
        };
        if let Some(what) = what {
            self.record_event(what, by);
        }
    }

    /// Adds an event to the journal's history, which is written asynchronously.
    pub(super) fn record_event(&self, what: HistoryKind, by: Option<SocketAddr>) {
        let Some(history) = self.hints.get() else { return };
        let (at, journal) = (SystemTime::now(), self.id.clone());
        let peer = by.map(|by| by.to_string());
        history.record(HistoryEvent { seq: 0, at, journal, what, peer });
    }
}

fn kind_of(effect: &Effect) -> Option<HistoryKind> {
    use HistoryKind as Kind;
    Some(match effect {
        Effect::PromiseEpoch(epoch) => Kind::Promised { epoch: *epoch },
        Effect::SetWriterEpoch(epoch) => Kind::WriterEpoch { epoch: *epoch },
        Effect::OpenSegment { first, .. } => Kind::SegmentStarted { first: *first },
        Effect::FinalizeSegment { first, last } => {
            Kind::SegmentFinalized { first: *first, last: *last }
        }
        Effect::WritePaxos(record) => Kind::RecoveryAccepted {
            epoch: record.accepted_in,
            first: record.segment.start,
            last: record.segment.end,
        },
        Effect::InstallSynced { first, last } => {
            Kind::SegmentFetched { first: *first, last: *last }
        }
        Effect::NoteDamaged { file, damage } => {
            let (first, last) = file.bounds();
            Kind::SegmentDamaged { first, last, what: damage.what.clone() }
        }
        Effect::ReplaceDamaged { first, last, from } => {
            Kind::SegmentReplaced { first: *first, last: *last, from: from.clone() }
        }
        Effect::Rejoin(rejoin) => {
            Kind::Rejoined { epoch: rejoin.promised, segments: rejoin.segments.len() as u64 }
        }
        Effect::Purge { min_to_keep, .. } => Kind::Purged { min_to_keep: *min_to_keep },
        Effect::Discard { from } => Kind::Discarded { from: *from },
        Effect::Format { info, .. } => Kind::Formatted { cluster_id: info.cluster_id.clone() },
        Effect::PreUpgrade => Kind::Upgrade { step: "prepared".to_owned() },
        Effect::Upgrade(_) => Kind::Upgrade { step: "done".to_owned() },
        Effect::FinalizeUpgrade => Kind::Upgrade { step: "finalized".to_owned() },
        Effect::Rollback => Kind::Upgrade { step: "rolled back".to_owned() },
        _ => return None,
    })
}
