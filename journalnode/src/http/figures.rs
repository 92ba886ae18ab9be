//! The metrics of a journal, with their names in `/metrics` and in `/jmx`.

use std::time::{Duration, Instant};

use crate::journal::{Journal, JournalStatus};

/// One metric.
pub(super) struct JournalMetric<T> {
    /// The name in `/metrics`, without the `journalnode_` prefix.
    pub(super) metric: &'static str,
    /// The attribute name in the `Journal-<jid>` bean, if any.
    pub(super) bean: Option<&'static str>,
    pub(super) help: &'static str,
    pub(super) value: T,
}

/// The value of a gauge.
#[derive(Clone, Copy)]
pub(super) enum Reading {
    Number(i64),
    /// A number that only a formatted journal has.
    OfFormatted(i64),
    Flag(bool),
    Age(Duration),
    /// No value. `/metrics` omits the metric, and the bean shows a placeholder.
    Absent {
        bean: i64,
    },
}

impl Reading {
    pub(super) fn in_base_units(self) -> Option<f64> {
        match self {
            Self::Number(value) | Self::OfFormatted(value) => Some(value as f64),
            Self::Flag(flag) => Some(u8::from(flag).into()),
            Self::Age(age) => Some(age.as_secs_f64()),
            Self::Absent { .. } => None,
        }
    }
}

fn metric<T>(metric: &'static str, help: &'static str, value: T) -> JournalMetric<T> {
    JournalMetric { metric, bean: None, help, value }
}

impl<T> JournalMetric<T> {
    fn bean(self, name: &'static str) -> Self {
        Self { bean: Some(name), ..self }
    }
}

fn count(value: impl TryInto<i64>) -> Reading {
    Reading::Number(value.try_into().unwrap_or(i64::MAX))
}

/// Returns the journal's counters.
pub(super) fn counters(journal: &Journal) -> Vec<JournalMetric<u64>> {
    let (metrics, scrub) = (journal.metrics(), journal.scrub_metrics());
    let (counted, [cache, disk]) = (metrics.counters(), metrics.edits_answers());
    let (misses, unsynced) =
        (metrics.cache_misses().misses(), counted.batches_written_while_lagging);
    vec![
        metric("cache_misses", "Requests for edits that got a cache miss.", misses)
            .bean("RpcRequestCacheMissAmountNumMisses"),
        metric("batches_written", "Batches written.", counted.batches_written)
            .bean("BatchesWritten"),
        metric("batches_unsynced", "Batches written without a sync.", unsynced)
            .bean("BatchesWrittenWhileLagging"),
        metric("bytes_served", "Bytes of edits served to standbys.", counted.bytes_served_via_rpc)
            .bean("BytesServedViaRpc"),
        metric("bytes_written", "Bytes of edits written.", counted.bytes_written)
            .bean("BytesWritten"),
        metric(
            "segments_fetched",
            "Missing segments fetched from peers.",
            counted.edit_logs_synced,
        )
        .bean("NumEditLogsSynced"),
        metric("empty_answers", "Requests for edits that found none.", counted.rpc_empty_responses)
            .bean("RpcEmptyResponses"),
        metric("txns_served", "Transactions served to standbys.", counted.txns_served_via_rpc)
            .bean("TxnsServedViaRpc"),
        metric("txns_written", "Transactions written.", counted.txns_written).bean("TxnsWritten"),
        metric("edits_from_cache", "Requests answered from the cache.", cache),
        metric("edits_from_disk", "Requests answered from the files.", disk),
        metric(
            "scrub_segments",
            "Finalized segments checked by the scrub.",
            scrub.segments_checked(),
        ),
        metric("scrub_bytes", "Bytes read by the scrub.", scrub.bytes_checked()),
        metric("segments_healed", "Damaged segments replaced.", scrub.segments_healed()),
    ]
}

/// Returns the journal's gauges. Reads the free space from a disk that may hang.
pub(super) fn gauges(journal: &Journal, status: &JournalStatus) -> Vec<JournalMetric<Reading>> {
    use Reading::{Absent, Age, Flag, Number, OfFormatted};
    const STALLED: &str =
        "Age of the oldest pending disk operation, or of a request queued behind it.";
    let now = Instant::now();
    let (promised, writer) = (status.last_promised_epoch.0, status.last_writer_epoch.0);
    let committed = status.committed_txid.map_or(0, |txid| txid.0);
    let (failed, damaged) = (status.failed_segments.len(), status.damaged_segments.len());
    let (is_out, is_left_out) = (status.out_of_service.is_some(), status.out_of_step);
    let free = status.free_space_bytes().map_or(Absent { bean: -1 }, count);
    let reserve = count(status.reserve_bytes);
    let cached = status.cache_bytes.map_or(Absent { bean: 0 }, count);
    let disk = status.running.map_or(Duration::ZERO, |running| now - running.since);
    let [filled, needed] = journal.metrics().back_fill().map(count);
    vec![
        metric("last_txid", "Last transaction written.", Number(status.highest_written.0))
            .bean("LastWrittenTxId"),
        metric(
            "promised_epoch",
            "Last promised epoch; lower epochs are rejected.",
            OfFormatted(promised),
        )
        .bean("LastPromisedEpoch"),
        metric("writer_epoch", "Epoch that last started a segment.", OfFormatted(writer))
            .bean("LastWriterEpoch"),
        metric("lag_txns", "Transactions behind the quorum.", OfFormatted(status.lag_txns))
            .bean("CurrentLagTxns"),
        metric("failed_segments", "Segments closed because the disk failed.", count(failed))
            .bean("FailedSegments"),
        metric("out_of_service", "1 if the journal rejects changes.", Flag(is_out))
            .bean("OutOfService"),
        metric("free_space_bytes", "Free space for this journal.", free).bean("FreeSpaceBytes"),
        metric("free_space_reserve_bytes", "Free space required to start a segment.", reserve)
            .bean("FreeSpaceReserveBytes"),
        metric("cache_bytes", "Size of the edits cache.", cached).bean("EditsCacheBytes"),
        metric("damaged_segments", "Damaged finalized segments.", count(damaged))
            .bean("DamagedSegments"),
        metric("stalled_seconds", STALLED, Age(status.stalled_for(now))).bean("StalledMillis"),
        metric("disk_stalled_seconds", "Age of the pending disk operation.", Age(disk)),
        metric("formatted", "1 if the journal is formatted.", Flag(status.is_formatted())),
        metric("committed_txid", "Last transaction known to be committed.", Number(committed)),
        metric("segments", "Segments on disk.", count(status.segments)),
        metric("out_of_step", "1 if the writer has excluded this node.", Flag(is_left_out)),
        metric("backfill_segments", "Segments fetched after the directory was lost.", filled),
        metric("backfill_segments_needed", "Segments to fetch before rejoining.", needed),
    ]
}
