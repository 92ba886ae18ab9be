//! A clock that keeps running while the host is suspended. [`Instant`] does not advance during a
//! system suspend, so a session or a lease that is timed only with [`Instant`] would still look
//! valid after the host resumes.

use std::time::Duration;

use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

use crate::simulation;

/// The shortest system suspend that is detected. Smaller changes in the offset between the
/// boot-time clock and the monotonic clock are noise from reading the clocks separately.
const SHORTEST_SUSPEND: Duration = Duration::from_millis(100);

/// Returns the time since boot, including time spent suspended. All processes on a host share this
/// clock.
pub(crate) fn since_boot() -> Duration {
    simulation::host().map_or_else(|| read(ClockId::Boottime), |host| host.since_boot())
}

/// Returns the time since `earlier`, including any time the host spent suspended.
pub(crate) fn elapsed(earlier: Instant) -> Duration {
    static SUSPENDS: Mutex<Suspends> = Mutex::new(Suspends { total: None, last: None });
    if simulation::host().is_some() {
        return earlier.elapsed();
    }
    // Read the clocks in this order, so that a delay between the reads is not mistaken for a
    // suspend.
    let total = since_boot().saturating_sub(read(ClockId::Monotonic));
    SUSPENDS.lock().elapsed(earlier, Instant::now(), total)
}

fn read(clock: ClockId) -> Duration {
    Duration::try_from(clock_gettime(clock)).unwrap_or_default()
}

/// The system suspends that this process has detected.
struct Suspends {
    /// The time that the host has spent suspended since it booted.
    total: Option<Duration>,
    /// When the last suspend was noticed, and its length.
    last: Option<(Instant, Duration)>,
}

impl Suspends {
    fn elapsed(&mut self, earlier: Instant, now: Instant, total: Duration) -> Duration {
        let length = total.saturating_sub(*self.total.get_or_insert(total));
        if length >= SHORTEST_SUSPEND {
            (self.total, self.last) = (Some(total), Some((now, length)));
        }
        let suspend = self.last.filter(|(noticed, _)| earlier < *noticed);
        now.saturating_duration_since(earlier)
            + suspend.map_or(Duration::ZERO, |(_, length)| length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_suspend_time_is_added_only_to_earlier_instants() {
        let start = Instant::now();
        let seconds = Duration::from_secs;
        let at = |second| start + seconds(second);
        let mut suspends = Suspends { total: None, last: None };
        assert_eq!(suspends.elapsed(at(0), at(1), seconds(500)), seconds(1));
        assert_eq!(suspends.elapsed(at(0), at(2), seconds(560)), seconds(62));
        assert_eq!(suspends.elapsed(at(0), at(3), seconds(560)), seconds(63));
        assert_eq!(suspends.elapsed(at(3), at(4), seconds(560)), seconds(1));
    }
}
