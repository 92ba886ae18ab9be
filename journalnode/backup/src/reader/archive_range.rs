//! Chooses the part of a large archive that is read for a time range.
//!
//! Only the content of a segment proves that the segment has no operation of the range. The choice
//! therefore leaves a wide margin for wrong clocks, and the reader names all that it has not read.

use anyhow::Result;
use journalnode_log::editlog::Operation;
use journalnode_log::types::TxId;

use super::source::{Source, Span};
use super::span_reader::SpanReader;

/// How far the reading extends beyond each end of the time range.
const MARGIN_MS: u64 = 3_600_000;

/// An archive within both limits can be read whole in a few seconds.
const SMALL_ARCHIVE_OBJECTS: usize = 1000;
const SMALL_ARCHIVE_BYTES: u64 = 64 << 20;

/// The number of consecutive segments in which a probe looks for a timestamp. An idle cluster writes
/// no timestamps.
const PROBED_SEGMENTS: usize = 4;

/// Whether the spans are an archive that is too large to read whole.
pub(super) fn is_large(spans: &[Span]) -> bool {
    let pieces = || spans.iter().filter_map(Span::piece);
    pieces().count() > SMALL_ARCHIVE_OBJECTS
        || pieces().map(|piece| piece.bytes).sum::<u64>() > SMALL_ARCHIVE_BYTES
}

/// Returns the transaction at which the reading begins.
pub(super) async fn find_start(source: &Source, spans: &[Span], since_ms: u64) -> Result<TxId> {
    let limit_ms = since_ms.saturating_sub(MARGIN_MS);
    let is_old = |span: &Span| span.written_ms().is_some_and(|at_ms| at_ms < limit_ms);
    let mut start = spans.iter().rposition(is_old).unwrap_or(0);
    // The upload times are too late in a copy of an archive, and after the archiver has caught up.
    // Unlike a bisection, an exponential search probes no distant segment if they are right.
    let mut step = 1;
    let mut is_growing = true;
    while step > 0 {
        let later = spans.get(start + step..).unwrap_or_default();
        match first_timestamp(source, later).await? {
            Some(at_ms) if at_ms < limit_ms => start += step,
            None if !later.is_empty() => {}
            _ => is_growing = false,
        }
        step = if is_growing { step * 2 } else { step / 2 };
    }
    Ok(spans.get(start).map_or(TxId(1), |span| span.first))
}

/// Whether the reading ends after this span. `at_ms` is the last timestamp that has been read.
pub(super) fn ends_after(span: &Span, at_ms: u64, until_ms: u64) -> bool {
    span.written_ms().is_some_and(|written| written.min(at_ms) > until_ms.saturating_add(MARGIN_MS))
}

/// Returns the message for transactions that the time range has excluded from the reading.
pub(super) fn describe_unread(first: TxId, last: TxId) -> String {
    format!(
        "transactions {first} to {last} were not read, because they appear to be more than an hour \
         from the time range; if a clock may have been that wrong, add --txid {first}-{last}"
    )
}

/// Returns the first timestamp near the start of the spans.
async fn first_timestamp(source: &Source, spans: &[Span]) -> Result<Option<u64>> {
    for span in spans.iter().take(PROBED_SEGMENTS) {
        let mut reader = SpanReader::new(source, span, None);
        loop {
            let batch = match reader.next().await {
                Ok(Some(chunk)) => chunk.batch,
                Err(error) if !source.is_damage(&error) => return Err(error),
                Ok(None) | Err(_) => break,
            };
            if let Some(at_ms) = batch.ops().find_map(|(_, op)| Operation::of(op).at_ms) {
                return Ok(Some(at_ms));
            }
        }
    }
    Ok(None)
}
