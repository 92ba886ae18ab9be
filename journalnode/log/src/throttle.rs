//! Limits the bandwidth of a transfer, with Hadoop's algorithm.

use std::time::{Duration, Instant};

/// The period for which each quota of bytes is granted.
const THROTTLE_INTERVAL: Duration = Duration::from_millis(500);
/// The number of periods for which unused quota is carried over.
const PERIODS_KEPT: u32 = 3;

/// Limits the bandwidth of a transfer (`DataTransferThrottler`). Each period has a quota of bytes,
/// and a sender that has used up the quota waits for the next period.
#[derive(Debug)]
pub struct Throttle {
    share_bytes: i64,
    period_start: Instant,
    left_bytes: i64,
}

impl Throttle {
    /// Creates a throttle for the given rate, starting with one period's quota.
    pub fn new(bytes_per_second: u64, now: Instant) -> Self {
        let share = u128::from(bytes_per_second) * THROTTLE_INTERVAL.as_millis() / 1000;
        // Hadoop waits indefinitely if the quota is 0.
        let share_bytes = i64::try_from(share).unwrap_or(i64::MAX).max(1);
        Self { share_bytes, period_start: now, left_bytes: share_bytes }
    }

    /// Returns the largest chunk, in bytes, that can be sent at once without causing a burst.
    pub fn piece_bytes(&self) -> usize {
        usize::try_from(self.share_bytes).unwrap_or(usize::MAX)
    }

    /// Counts bytes as sent. Returns how long to wait before sending more.
    pub fn sent(&mut self, bytes: usize, now: Instant) -> Duration {
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        self.left_bytes = self.left_bytes.saturating_sub(bytes);
        let mut free_at = now;
        while self.left_bytes <= 0 {
            let period_end = self.period_start + THROTTLE_INTERVAL;
            free_at = free_at.max(period_end);
            if free_at < self.period_start + THROTTLE_INTERVAL * PERIODS_KEPT {
                self.period_start = period_end;
                self.left_bytes = self.left_bytes.saturating_add(self.share_bytes);
            } else {
                self.period_start = free_at;
                self.left_bytes = self.share_bytes.saturating_sub(bytes);
            }
        }
        free_at - now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends chunks one after another and returns the elapsed time.
    fn send(throttle: &mut Throttle, pieces: &[usize], start: Instant) -> Duration {
        let now = pieces.iter().fold(start, |now, bytes| now + throttle.sent(*bytes, now));
        now - start
    }

    #[test]
    fn jn_128_a_transfer_takes_as_long_as_its_bandwidth_says() {
        let start = Instant::now();
        let mut throttle = Throttle::new(1 << 20, start);
        let took = send(&mut throttle, &[64 << 10; 160], start);
        assert_eq!(took, Duration::from_secs(10));
    }

    #[test]
    fn jn_128_idle_throttle_allows_only_a_small_burst() {
        let start = Instant::now();
        let mut throttle = Throttle::new(1000, start);
        let later = start + Duration::from_secs(60);
        let took = send(&mut throttle, &[250; 40], later);
        assert!(took >= Duration::from_secs(8), "{took:?}");
    }

    #[test]
    fn transfer_at_one_byte_per_second_completes() {
        let start = Instant::now();
        let mut throttle = Throttle::new(1, start);
        assert_eq!(throttle.piece_bytes(), 1);
        assert!(throttle.sent(1, start) <= THROTTLE_INTERVAL);
        let mut fast = Throttle::new(u64::MAX, start);
        assert_eq!(fast.sent(1 << 30, start), Duration::ZERO);
    }
}
