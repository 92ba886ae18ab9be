use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use hadoop_health::model::Standing;
use hadoop_process::logging::without_error_codes;
use hadoop_proto::inspect::v1::{self, StatusResponse, WatchRequest};
use journalnode_log::types::TxId;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tonic::Status;

use super::InspectContext;
use super::context::ResponseSender;
use super::limits::{DEFAULT_WATCH_INTERVAL_MS, WATCH_INTERVAL_MS};
use crate::index::{IndexState, IndexStatus};
use crate::journal::{Journal, JournalStatus};
use crate::metrics::{HistogramFigures, LatencyHistogram, LatencyQuantiles};
use crate::scrub::Scrubber;
use crate::version;

/// Returns the current status of the node.
pub(super) async fn read(inspected: &Arc<InspectContext>) -> Result<v1::StatusResponse, Status> {
    let inspected = Arc::clone(inspected);
    // Reading the free space can block if the disk hangs.
    let read = spawn_blocking(move || read_status(&inspected)).await;
    read.map_err(|panic| Status::internal(panic.to_string()))
}

fn read_status(inspected: &InspectContext) -> v1::StatusResponse {
    let uptime = inspected.started.elapsed().unwrap_or_default();
    v1::StatusResponse {
        version: version(),
        started_at_ms: millis_since_epoch(inspected.started),
        uptime_ms: millis(uptime),
        rpc_address: inspected.rpc_address.to_string(),
        http_address: inspected.http_address.to_string(),
        journals: inspected.node.loaded().iter().map(|journal| journal_status(journal)).collect(),
        index: Some(index_status(inspected.node.index().status())),
        scrub: Some(scrub_status(&inspected.scrubber)),
    }
}

fn index_status(status: IndexStatus) -> v1::IndexStatus {
    use v1::index_status::State;
    let [done, of] = status.state.rebuilt();
    let (state, reason) = match status.state {
        IndexState::Off(reason) => (State::Off, Some(without_error_codes(&reason))),
        IndexState::Opening => (State::Opening, None),
        IndexState::Rebuilding { .. } => (State::Rebuilding, None),
        IndexState::Ready => (State::Ready, None),
    };
    v1::IndexStatus {
        state: state.into(),
        reason,
        rebuilt_segments: done,
        rebuild_segments_needed: of,
        directory: status.directory.map(|directory| directory.display().to_string()),
        size_bytes: status.size_bytes,
        entries: status.entries,
        segments: status.segments,
        hits: status.hits,
        misses: status.misses,
        rebuilds: status.rebuilds,
        events_dropped: status.events_dropped,
    }
}

fn scrub_status(scrubber: &Scrubber) -> v1::ScrubStatus {
    let options = scrubber.options();
    v1::ScrubStatus {
        interval_ms: options.interval.map(millis),
        bytes_per_second: options.bandwidth,
        requested_running: scrubber.is_checking_now(),
    }
}

fn journal_status(journal: &Journal) -> v1::JournalStatus {
    let status = journal.reported_status();
    let metrics = journal.metrics();
    let (syncs, times) = (metrics.sync_quantiles(), metrics.times());
    v1::JournalStatus {
        journal: status.id.to_string(),
        directory: status.directory.display().to_string(),
        namespace: namespace(&status),
        promised_epoch: status.last_promised_epoch.0,
        writer_epoch: status.last_writer_epoch.0,
        open_segment: number(status.open_segment),
        last_txid: number(Some(status.highest_written).filter(|txid| *txid > TxId(0))),
        committed_txid: number(status.committed_txid),
        lag_txns: status.lag_txns,
        standing: writer_relation(status.standing).into(),
        last_writer: status.writer.map(|writer| writer.address.to_string()),
        last_write_at_ms: Some(metrics.last_journal_timestamp_ms()).filter(|at| *at > 0),
        syncs: syncs.into_iter().map(|(window, syncs)| sync_latency(window, &syncs)).collect(),
        free_bytes: status.free_space_bytes(),
        segments: status.segments as u64,
        failed_segments: failed(&status),
        damaged_segments: damaged(&status),
        running: status.running.map(|running| v1::RunningEffect {
            effect: running.what.to_owned(),
            age_ms: millis(running.since.elapsed()),
        }),
        rejoin: status.rejoin.map(|rejoin| v1::Rejoin {
            waiting_for: rejoin.waiting_for,
            segments: rejoin.segments,
            segments_needed: rejoin.needed,
        }),
        out_of_service: status.out_of_service,
        counters: Some(counters(journal)),
        cache_bytes: status.cache_bytes.map(|bytes| bytes as u64),
        sync_times: Some(histogram(&times.syncs)),
        turn_waits: Some(histogram(&times.waits)),
        writer_gaps: Some(histogram(&times.gaps)),
    }
}

fn namespace(status: &JournalStatus) -> Option<v1::Namespace> {
    let info = status.info.as_ref()?;
    Some(v1::Namespace {
        layout_version: info.layout_version.0,
        namespace_id: info.namespace_id,
        cluster_id: info.cluster_id.clone(),
        created_ms: info.c_time,
    })
}

fn writer_relation(relation: Standing) -> v1::Standing {
    match relation {
        Standing::InSync => v1::Standing::InStep,
        Standing::Excluded => v1::Standing::OutOfStep,
        Standing::Idle => v1::Standing::Idle,
        Standing::AwaitingWriter => v1::Standing::AwaitingWriter,
    }
}

fn histogram(times: &LatencyHistogram) -> v1::Histogram {
    let HistogramFigures { up_to, count, sum_seconds } = times.figures();
    let bucket = |(up_to_seconds, count)| v1::histogram::Bucket { up_to_seconds, count };
    v1::Histogram { buckets: up_to.into_iter().map(bucket).collect(), count, sum_seconds }
}

fn failed(status: &JournalStatus) -> Vec<v1::FailedSegment> {
    let one = |(first, reason): &(TxId, String)| v1::FailedSegment {
        first_txid: first.0,
        reason: reason.clone(),
    };
    status.failed_segments.iter().map(one).collect()
}

fn damaged(status: &JournalStatus) -> Vec<v1::DamagedSegment> {
    let all = status.damaged_segments.iter();
    all.map(|(segment, damage)| v1::DamagedSegment {
        first_txid: segment.first.0,
        last_txid: segment.last.unwrap_or(segment.first).0,
        what: damage.what.clone(),
    })
    .collect()
}

fn sync_latency(window_seconds: u64, quantiles: &LatencyQuantiles) -> v1::SyncLatency {
    let LatencyQuantiles { count, p50, p75, p90, p95, p99 } = *quantiles;
    v1::SyncLatency {
        window_seconds,
        count,
        p50_micros: p50,
        p75_micros: p75,
        p90_micros: p90,
        p95_micros: p95,
        p99_micros: p99,
    }
}

fn counters(journal: &Journal) -> v1::Counters {
    let (counted, scrub) = (journal.metrics().counters(), journal.scrub_metrics());
    v1::Counters {
        batches_written: counted.batches_written,
        txns_written: counted.txns_written,
        bytes_written: counted.bytes_written,
        batches_unsynced: counted.batches_written_while_lagging,
        segments_fetched: counted.edit_logs_synced,
        segments_scrubbed: scrub.segments_checked(),
        bytes_scrubbed: scrub.bytes_checked(),
        segments_healed: scrub.segments_healed(),
    }
}

fn number(txid: Option<TxId>) -> Option<i64> {
    txid.map(|txid| txid.0)
}

pub(super) fn millis_since_epoch(at: SystemTime) -> u64 {
    millis(at.duration_since(UNIX_EPOCH).unwrap_or_default())
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the minimum interval between status updates for a watch request.
pub(super) fn interval(request: &WatchRequest) -> Result<Duration, Status> {
    let millis = match request.min_interval_ms {
        0 => DEFAULT_WATCH_INTERVAL_MS,
        millis => millis,
    };
    if !WATCH_INTERVAL_MS.contains(&millis) {
        let (from, to) = WATCH_INTERVAL_MS.into_inner();
        let text = format!(
            "min_interval_ms is {millis}, but must be between {from} and {to}, or 0 for the \
             default of 1000"
        );
        return Err(Status::invalid_argument(text));
    }
    Ok(Duration::from_millis(u64::from(millis)))
}

/// Sends the status at once, and again after each change.
pub(super) async fn watch(
    inspected: Arc<InspectContext>,
    interval: Duration,
    answers: ResponseSender<StatusResponse>,
) -> Result<(), Status> {
    let mut last_sent = None;
    loop {
        let now = read(&inspected).await?;
        let lasting = Some(without_clocks(now.clone()));
        if lasting != last_sent {
            last_sent = lasting;
            answers.send(now).await?;
        }
        sleep(interval).await;
    }
}

/// Clears the fields that change constantly or depend on external factors, such as uptime and free
/// space.
fn without_clocks(mut status: StatusResponse) -> StatusResponse {
    status.uptime_ms = 0;
    if let Some(index) = &mut status.index {
        (index.size_bytes, index.entries, index.hits, index.misses) = Default::default();
    }
    for journal in &mut status.journals {
        journal.free_bytes = None;
        if let Some(running) = &mut journal.running {
            running.age_ms = 0;
        }
    }
    status
}

#[cfg(test)]
mod tests {
    use hadoop_proto::inspect::v1::{JournalStatus, RunningEffect};

    use super::*;

    #[test]
    fn the_interval_has_bounds() {
        let of = |min_interval_ms| interval(&WatchRequest { min_interval_ms });
        assert_eq!(of(0).unwrap(), Duration::from_secs(1));
        assert_eq!(of(100).unwrap(), Duration::from_millis(100));
        assert_eq!(of(60_000).unwrap(), Duration::from_secs(60));
        for bad in [1, 99, 60_001, u32::MAX] {
            let refused = of(bad).unwrap_err();
            assert_eq!(refused.code(), tonic::Code::InvalidArgument);
            assert!(refused.message().contains("between 100 and 60000"), "{refused}");
        }
    }

    #[test]
    fn clock_and_free_space_changes_trigger_no_update() {
        let at = |uptime_ms, age_ms, free| StatusResponse {
            uptime_ms,
            journals: vec![JournalStatus {
                running: Some(RunningEffect { effect: "append".into(), age_ms }),
                free_bytes: Some(free),
                ..JournalStatus::default()
            }],
            ..StatusResponse::default()
        };
        assert_eq!(without_clocks(at(1, 2, 3)), without_clocks(at(4, 5, 6)));
        let mut other = at(1, 2, 3);
        other.journals[0].last_txid = Some(7);
        assert_ne!(without_clocks(other), without_clocks(at(1, 2, 3)));
    }
}
