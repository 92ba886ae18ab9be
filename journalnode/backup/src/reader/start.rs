//! Finds the transaction at which a time range begins, and reads as few segments as possible.

use std::cell::RefCell;
use std::collections::HashSet;

use anyhow::Result;
use journalnode_log::editlog::Operation;
use journalnode_log::types::TxId;

use super::events::{Event, Events};
use super::gap::Gap;
use super::source::{Source, Span};
use crate::archive::count_begun;

/// The most by which a timestamp is assumed to be lower than an earlier one, as after a failover to
/// a host whose clock is behind.
pub(super) const CLOCK_SKEW_MS: u64 = 60_000;

/// The most by which the clock of an archive is assumed to be behind that of the NameNode.
const ARCHIVE_CLOCK_SKEW_MS: u64 = 600_000;

/// Returns the first transaction that may have occurred at `since_ms` or later, and a gap if the
/// spans begin after that time. An operation without a timestamp occurred between the timestamps of
/// its neighbours.
pub(super) async fn find(
    source: &Source,
    spans: &[Span],
    since_ms: u64,
    events: &Events,
) -> Result<(TxId, Option<Gap>)> {
    // An idle cluster writes many segments without any timestamp. The upload times exclude them.
    let is_old = |span: &Span| {
        span.written_ms().is_some_and(|at| at.saturating_add(ARCHIVE_CLOCK_SKEW_MS) < since_ms)
    };
    let (old, spans) = spans.split_at(spans.iter().rposition(is_old).map_or(0, |at| at + 1));
    let mut start = old.last().and_then(|span| span.last).map(TxId::next);
    let undated = RefCell::new(HashSet::new());
    let first_time = async |span: &Span| {
        let first_ms = scan(source, span, 0, &mut None, events).await?;
        undated.borrow_mut().extend(first_ms.is_none().then_some((span.first, span.last)));
        Ok(first_ms)
    };
    let begun = count_begun(spans, since_ms.saturating_sub(CLOCK_SKEW_MS), first_time).await?;
    let mut first_ms = None;
    let undated = undated.into_inner();
    let is_dated =
        |span: &&Span| span.last.is_none() || !undated.contains(&(span.first, span.last));
    for span in spans[begun.saturating_sub(1)..].iter().filter(is_dated) {
        first_ms = scan(source, span, since_ms, &mut start, events).await?;
        if first_ms.is_some() {
            break;
        }
    }
    let oldest = spans.first().map_or(TxId(1), |span| span.first);
    let starts_later = start.is_none() && oldest > TxId(1);
    Ok((start.unwrap_or(oldest), starts_later.then_some(Gap::StartsLater(oldest, first_ms))))
}

/// Returns the first timestamp from `since_ms` on. Moves `start` past each earlier timestamp.
async fn scan(
    source: &Source,
    span: &Span,
    since_ms: u64,
    start: &mut Option<TxId>,
    events: &Events,
) -> Result<Option<u64>> {
    let mut reader = source.open(span, None);
    loop {
        let batch = match reader.next().await {
            Ok(Some(batch)) => batch,
            Err(error) if !source.is_damage(&error) => return Err(error),
            // The main read reports the damage if it can concern the range.
            Ok(None) | Err(_) => return Ok(None),
        };
        events.send(Event::Seeking(batch.len_bytes())).await?;
        for (txid, op) in batch.ops() {
            match Operation::of(op).at_ms {
                Some(at_ms) if at_ms >= since_ms => return Ok(Some(at_ms)),
                Some(_) => *start = Some(txid.next()),
                None => {}
            }
        }
    }
}
