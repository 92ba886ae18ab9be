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
    /// A value that is defined only for a formatted journal.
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
    let mut all = counters_with_bean(journal);
    all.extend(counters_without_bean(journal));
    all
}

fn counters_with_bean(journal: &Journal) -> Vec<JournalMetric<u64>> {
    let metrics = journal.metrics();
    let counted = metrics.counters();
    let (misses, unsynced) =
        (metrics.cache_misses().misses(), counted.batches_written_while_lagging);
    vec![
        metric("cache_misses", "Number of requests for edits that missed the cache.", misses)
            .bean("RpcRequestCacheMissAmountNumMisses"),
        metric("batches_written", "Number of edit batches written.", counted.batches_written)
            .bean("BatchesWritten"),
        metric("batches_unsynced", "Number of edit batches written without an fsync.", unsynced)
            .bean("BatchesWrittenWhileLagging"),
        metric(
            "bytes_served",
            "Bytes of edits served to standby NameNodes.",
            counted.bytes_served_via_rpc,
        )
        .bean("BytesServedViaRpc"),
        metric("bytes_written", "Bytes of edits written.", counted.bytes_written)
            .bean("BytesWritten"),
        metric(
            "segments_fetched",
            "Number of missing segments fetched from peers.",
            counted.edit_logs_synced,
        )
        .bean("NumEditLogsSynced"),
        metric(
            "empty_answers",
            "Number of requests for edits that returned no transactions.",
            counted.rpc_empty_responses,
        )
        .bean("RpcEmptyResponses"),
        metric(
            "txns_served",
            "Number of transactions served to standby NameNodes.",
            counted.txns_served_via_rpc,
        )
        .bean("TxnsServedViaRpc"),
        metric("txns_written", "Number of transactions written.", counted.txns_written)
            .bean("TxnsWritten"),
    ]
}

fn counters_without_bean(journal: &Journal) -> Vec<JournalMetric<u64>> {
    const FROM_DISK: &str = "Number of requests for edits served from disk. If this counter rises \
        quickly, the edits cache is too small for the standby NameNodes.";
    const HEALED: &str = "Number of damaged segments replaced. If this counter rises, the disk is \
        corrupting data; replace the disk.";
    let (scrub, [cache, disk]) = (journal.scrub_metrics(), journal.metrics().edits_answers());
    vec![
        metric("edits_from_cache", "Number of requests served from the edits cache.", cache),
        metric("edits_from_disk", FROM_DISK, disk),
        metric(
            "scrub_segments",
            "Number of finalized segments checked by the scrubber.",
            scrub.segments_checked(),
        ),
        metric("scrub_bytes", "Bytes read by the scrubber.", scrub.bytes_checked()),
        metric("segments_healed", HEALED, scrub.segments_healed()),
    ]
}

/// Returns the journal's gauges. Reading the free space can block if the disk hangs.
pub(super) fn gauges(journal: &Journal, status: &JournalStatus) -> Vec<JournalMetric<Reading>> {
    let now = Instant::now();
    let mut all = position_gauges(status);
    all.extend(health_gauges(status, now));
    all.extend(gauges_without_bean(journal, status, now));
    all
}

/// Returns the gauges for the journal's last transaction, epochs and lag.
fn position_gauges(status: &JournalStatus) -> Vec<JournalMetric<Reading>> {
    use Reading::{Number, OfFormatted};
    let (promised, writer) = (status.last_promised_epoch.0, status.last_writer_epoch.0);
    vec![
        metric(
            "last_txid",
            "ID of the last transaction written. Compare the value across JournalNodes.",
            Number(status.highest_written.0),
        )
        .bean("LastWrittenTxId"),
        metric(
            "promised_epoch",
            "Last promised epoch; lower epochs are rejected.",
            OfFormatted(promised),
        )
        .bean("LastPromisedEpoch"),
        metric(
            "writer_epoch",
            "Epoch of the last writer that started a segment.",
            OfFormatted(writer),
        )
        .bean("LastWriterEpoch"),
        metric(
            "lag_txns",
            "Number of transactions by which this node lags behind the quorum.",
            OfFormatted(status.lag_txns),
        )
        .bean("CurrentLagTxns"),
    ]
}

/// Returns the gauges for failures, free space and the cache.
fn health_gauges(status: &JournalStatus, now: Instant) -> Vec<JournalMetric<Reading>> {
    use Reading::{Absent, Age, Flag};
    const STALLED: &str =
        "Age of the oldest pending disk operation, or of a request queued behind it.";
    const FREE: &str = "Free disk space available to the journal. Alert well before the value \
        falls to `journalnode_free_space_reserve_bytes`.";
    const DAMAGED: &str = "Number of damaged finalized segments. If the value rises, the disk is \
        corrupting data; replace the disk.";
    let (failed, damaged) = (status.failed_segments.len(), status.damaged_segments.len());
    let is_out = status.out_of_service.is_some();
    let free = status.free_space_bytes().map_or(Absent { bean: -1 }, count);
    let reserve = count(status.reserve_bytes);
    let cached = status.cache_bytes.map_or(Absent { bean: 0 }, count);
    vec![
        metric("failed_segments", "Number of segments closed after a disk failure.", count(failed))
            .bean("FailedSegments"),
        metric(
            "out_of_service",
            "1 if the disk has failed, or if the journal's directory is not writable.",
            Flag(is_out),
        )
        .bean("OutOfService"),
        metric("free_space_bytes", FREE, free).bean("FreeSpaceBytes"),
        metric("free_space_reserve_bytes", "Free disk space below which the node warns.", reserve)
            .bean("FreeSpaceReserveBytes"),
        metric("cache_bytes", "Size of the edits cache.", cached).bean("EditsCacheBytes"),
        metric("damaged_segments", DAMAGED, count(damaged)).bean("DamagedSegments"),
        metric("stalled_seconds", STALLED, Age(status.stalled_for(now))).bean("StalledMillis"),
    ]
}

/// Returns the gauges that have no JMX attribute.
fn gauges_without_bean(
    journal: &Journal,
    status: &JournalStatus,
    now: Instant,
) -> Vec<JournalMetric<Reading>> {
    use Reading::{Age, Flag, Number};
    let committed = status.committed_txid.map_or(0, |txid| txid.0);
    let is_excluded = status.is_excluded();
    let disk = status.running.map_or(Duration::ZERO, |running| now - running.since);
    let [filled, needed] = journal.metrics().back_fill().map(count);
    vec![
        metric("disk_stalled_seconds", "Age of the pending disk operation.", Age(disk)),
        metric("formatted", "1 if the journal is formatted.", Flag(status.is_formatted())),
        metric(
            "committed_txid",
            "ID of the last transaction known to be committed.",
            Number(committed),
        ),
        metric("segments", "Number of segments on disk.", count(status.segments)),
        metric("out_of_step", "1 if the writer has excluded this node.", Flag(is_excluded)),
        metric(
            "backfill_segments",
            "Number of segments fetched after the journal directory was lost.",
            filled,
        ),
        metric(
            "backfill_segments_needed",
            "Number of segments that this node needs in order to rejoin the quorum.",
            needed,
        ),
    ]
}
