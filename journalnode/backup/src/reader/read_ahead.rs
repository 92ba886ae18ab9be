//! Downloads small segments concurrently, because each costs a round trip for very little data.
//!
//! A large segment is streamed when its turn comes. An earlier download would have to wait with an
//! open connection, or would multiply the bandwidth that a JournalNode allows each download.

use std::cell::Cell;
use std::iter::Peekable;

use futures_util::{StreamExt, stream};
use journalnode_log::types::TxId;

use super::source::Span;
use super::span_reader::SpanReader;

/// The number of concurrent downloads from all JournalNodes together, or from an archive.
const CONCURRENT_DOWNLOADS: usize = 12;

/// The memory for one group of segments. At most two groups exist at a time.
const GROUP_BYTES: usize = 8 << 20;

/// The least memory that a segment is given, which limits a group to 64 segments.
const MIN_SEGMENT_BYTES: usize = GROUP_BYTES / 64;

/// The memory that a segment is given for each transaction, which is about twice the usual size.
const TRANSACTION_BYTES: usize = 256;

/// Takes the next readers, and reads their spans ahead if they are small and do not begin after
/// `last`. The result is empty only if no reader is left.
pub(super) async fn next_group<'a>(
    readers: &mut Peekable<impl Iterator<Item = SpanReader<'a>>>,
    last: TxId,
) -> Vec<SpanReader<'a>> {
    let mut group = Vec::new();
    let mut allowances = Vec::new();
    let mut free_bytes = GROUP_BYTES;
    while let Some(span) = readers.peek().map(|reader| reader.span)
        && let Some(bytes) = allowance(span).filter(|it| *it <= free_bytes && span.first <= last)
    {
        free_bytes -= bytes;
        allowances.push(bytes);
        group.extend(readers.next());
    }
    if group.is_empty() {
        return Vec::from_iter(readers.next());
    }
    // After a failure, each further download might wait for the same timeouts.
    let has_failed = Cell::new(false);
    let has_failed = &has_failed;
    let downloads = stream::iter(group.iter_mut().zip(allowances));
    downloads
        .for_each_concurrent(CONCURRENT_DOWNLOADS, |(reader, bytes)| async move {
            if !has_failed.get() && !reader.read_ahead(bytes).await {
                has_failed.set(true);
            }
        })
        .await;
    group
}

/// Returns the memory that a span is given; `None` if the end of the span is unknown.
fn allowance(span: &Span) -> Option<usize> {
    let transactions = usize::try_from(span.last?.0.abs_diff(span.first.0)).ok()?;
    Some(transactions.saturating_mul(TRANSACTION_BYTES).max(MIN_SEGMENT_BYTES))
}
