use std::time::{Duration, UNIX_EPOCH};

use hadoop_process::logging::without_error_codes;
use hadoop_process::plural::counted;
use hadoop_proto::inspect::v1;
use journalnode_log::types::{Epoch, TxId};
use tokio::task::spawn_blocking;
use tonic::Status;

use super::InspectContext;
use crate::index::{HistoryEvent, HistoryKind};

/// The maximum number of events in one response.
const MAX_EVENTS: usize = 1000;

/// How long a request waits for the index to open.
const INDEX_OPEN_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the history of a journal.
pub(super) async fn read(
    inspected: &InspectContext,
    request: &v1::HistoryRequest,
) -> Result<v1::HistoryResponse, Status> {
    let journal = inspected.journal(&request.journal).await?.id().clone();
    let limit = match request.limit as usize {
        0 => MAX_EVENTS,
        limit => limit.min(MAX_EVENTS),
    };
    let index = inspected.node.index().clone();
    index.opened(INDEX_OPEN_TIMEOUT).await;
    let read = spawn_blocking(move || index.history(&journal, limit)).await;
    let events = read.map_err(|panic| Status::internal(panic.to_string()))?;
    let events = events
        .map_err(|error| Status::failed_precondition(without_error_codes(&error.to_string())))?;
    Ok(v1::HistoryResponse { events: events.into_iter().map(message).collect() })
}

fn message(event: HistoryEvent) -> v1::HistoryEvent {
    let HistoryEvent { seq, at, what, peer, .. } = event;
    let at_ms = at.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
    v1::HistoryEvent { seq, at_ms, peer, ..to_proto(what) }
}

/// Converts an event to its protobuf form. The event names must not change, because scripts depend
/// on them.
fn to_proto(what: HistoryKind) -> v1::HistoryEvent {
    use HistoryKind as K;
    let named = |what: &str| v1::HistoryEvent { what: what.to_owned(), ..Default::default() };
    let in_epoch = |event, epoch: Epoch| v1::HistoryEvent { epoch: Some(epoch.0), ..event };
    let begun = |what, first: TxId| v1::HistoryEvent { first_txid: Some(first.0), ..named(what) };
    let segment = |what, first, last: TxId| v1::HistoryEvent {
        last_txid: Some(last.0),
        ..begun(what, first)
    };
    match what {
        K::Formatted { cluster_id } => noted(named("formatted"), format!("cluster {cluster_id}")),
        K::Promised { epoch } => in_epoch(named("promised"), epoch),
        K::WriterEpoch { epoch } => in_epoch(named("writer-epoch"), epoch),
        K::SegmentStarted { first } => begun("segment-started", first),
        K::SegmentLeft { first } => begun("segment-left", first),
        K::SegmentFinalized { first, last } => segment("segment-finalized", first, last),
        K::RecoveryAccepted { epoch, first, last } => {
            in_epoch(segment("recovery-accepted", first, last), epoch)
        }
        K::SegmentFetched { first, last } => segment("segment-fetched", first, last),
        K::SegmentDamaged { first, last, what } => {
            // Events that an earlier version stored may contain error codes.
            noted(segment("segment-damaged", first, last), without_error_codes(&what))
        }
        K::SegmentReplaced { first, last, from } => {
            noted(segment("segment-replaced", first, last), format!("with the copy from {from}"))
        }
        K::Rejoined { epoch, segments } => noted(
            in_epoch(named("rejoined"), epoch),
            format!("with {}", counted(segments, "segment")),
        ),
        K::Purged { min_to_keep } => {
            noted(named("purged"), format!("edits before txid {min_to_keep}"))
        }
        K::Discarded { from } => {
            noted(named("discarded"), format!("edits from txid {from} onward"))
        }
        K::Upgrade { step } => noted(named("upgrade"), step),
        K::OutOfStep => named("out-of-step"),
        K::InStep => named("in-step"),
        K::IndexRebuilt { segments } => {
            noted(named("index-rebuilt"), format!("from {}", counted(segments, "segment")))
        }
    }
}

fn noted(event: v1::HistoryEvent, note: String) -> v1::HistoryEvent {
    v1::HistoryEvent { note: Some(note), ..event }
}
