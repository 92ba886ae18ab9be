//! A binary search by time through segments, some of which have no timestamp.

use anyhow::Result;

/// Returns the length of the prefix of `segments` that ends with the last segment whose first
/// timestamp is at or before `at_ms`.
pub(crate) async fn count_begun<T>(
    segments: &[T],
    at_ms: u64,
    first_time: impl AsyncFn(&T) -> Result<Option<u64>>,
) -> Result<usize> {
    let (mut low, mut high) = (0, segments.len());
    while low < high {
        let middle = low.midpoint(high);
        match first_dated(&segments[middle..high], &first_time).await? {
            Some((index, begin_ms)) if begin_ms <= at_ms => low = middle + index + 1,
            _ => high = middle,
        }
    }
    Ok(low)
}

/// Returns the index of the first segment that has a timestamp, and its first timestamp.
pub(super) async fn first_dated<T>(
    segments: &[T],
    first_time: &impl AsyncFn(&T) -> Result<Option<u64>>,
) -> Result<Option<(usize, u64)>> {
    for (index, segment) in segments.iter().enumerate() {
        if let Some(at_ms) = first_time(segment).await? {
            return Ok(Some((index, at_ms)));
        }
    }
    Ok(None)
}
