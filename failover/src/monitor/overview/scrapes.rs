//! Decides whether a monitoring system scrapes this controller regularly.
//!
//! A wrong "yes" makes other controllers drop series, whereas a wrong "no" only causes more polls.

use std::time::{Duration, Instant};

/// Requests that follow a scrape within this time count as part of that scrape.
const MIN_INTERVAL: Duration = Duration::from_secs(4);

/// The longest time for which a scrape is recent. Prometheus treats a series as stale after
/// 5 minutes, so longer scrape intervals are not practical.
const MAX_SCRAPE_TTL: Duration = Duration::from_secs(330);

/// How late a scrape may be.
const MAX_DELAY: Duration = Duration::from_secs(5);

/// How many scrapes are needed, and how much time they must span.
const MIN_SCRAPES: usize = 3;
const MIN_SPAN: Duration = Duration::from_secs(25);

/// Enough scrapes to cover `MIN_SPAN` at `MIN_INTERVAL`, or two rounds of four Prometheus replicas.
const MAX_SCRAPES: usize = 10;

/// The times of the latest scrapes, newest first.
#[derive(Debug, Default)]
pub(super) struct ScrapeHistory(Vec<Instant>);

impl ScrapeHistory {
    pub(super) fn record(&mut self, now: Instant) {
        match self.0.first().map(|latest| now - *latest) {
            Some(gap) if gap < MIN_INTERVAL => return,
            Some(gap) if gap > MAX_SCRAPE_TTL => self.0.clear(),
            _ => self.0.truncate(MAX_SCRAPES - 1),
        }
        self.0.insert(0, now);
    }

    /// Whether an unbroken sequence of scrapes continues until now. A single missed scrape does not
    /// break the sequence.
    pub(super) fn is_regular(&self, now: Instant) -> bool {
        let (Some(latest), Some(interval)) = (self.0.first(), self.interval()) else {
            return false;
        };
        let ttl = (2 * interval + MAX_DELAY).min(MAX_SCRAPE_TTL);
        let unbroken = || self.gaps().take_while(|gap| *gap <= ttl);
        now - *latest <= ttl
            && unbroken().count() + 1 >= MIN_SCRAPES
            && unbroken().sum::<Duration>() >= MIN_SPAN
    }

    /// Estimates the scrape interval as the second longest gap. The longest gap may be an outage of
    /// Prometheus, and shorter gaps come from its replicas or from manual requests.
    fn interval(&self) -> Option<Duration> {
        let mut gaps: Vec<_> = self.gaps().collect();
        gaps.sort_unstable();
        gaps.into_iter().nth_back(1)
    }

    fn gaps(&self) -> impl Iterator<Item = Duration> {
        self.0.iter().zip(self.0.iter().skip(1)).map(|(later, earlier)| *later - *earlier)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first and last second of each period in which the scrapes count as regular.
    fn regular_periods(scrapes: &[u64]) -> Vec<[u64; 2]> {
        let start = Instant::now();
        let mut history = ScrapeHistory::default();
        let mut periods: Vec<[u64; 2]> = Vec::new();
        let end = scrapes.iter().max().unwrap_or(&0) + MAX_SCRAPE_TTL.as_secs() + 1;
        for second in 0..=end {
            let now = start + Duration::from_secs(second);
            if scrapes.contains(&second) {
                history.record(now);
            }
            if history.is_regular(now) {
                match periods.last_mut() {
                    Some([_, last]) if *last + 1 == second => *last = second,
                    _ => periods.push([second, second]),
                }
            }
        }
        periods
    }

    fn every(interval: usize, first: u64, last: u64) -> Vec<u64> {
        (first..=last).step_by(interval).collect()
    }

    #[test]
    fn occasional_requests_never_count() {
        for (case, scrapes) in [
            ("a controller that has just started", vec![]),
            ("one request", vec![0]),
            ("two requests", vec![0, 30]),
            ("a short loop", every(1, 0, 20)),
            ("a few requests in a row", vec![0, 5, 12, 20]),
            ("two bursts", vec![0, 1, 2, 60, 61, 62]),
            ("two slow bursts", vec![0, 5, 10, 200, 205, 210]),
            ("uneven gaps", vec![0, 20, 200]),
            ("every ten minutes", every(600, 0, 7200)),
        ] {
            assert!(regular_periods(&scrapes).is_empty(), "{case}");
        }
    }

    #[test]
    fn scrapes_count_from_their_repetition_until_soon_after_the_last() {
        for (interval, period) in [
            (1, [28, 3613]),
            (5, [25, 3615]),
            (10, [30, 3625]),
            (15, [30, 3635]),
            (30, [60, 3665]),
            (60, [120, 3725]),
            (120, [240, 3845]),
            (300, [600, 3930]),
        ] {
            assert_eq!(regular_periods(&every(interval, 0, 3600)), [period], "every {interval} s");
        }
    }

    #[test]
    fn changes_after_ten_minutes_of_scrapes() {
        for (case, more, periods) in [
            ("a missed scrape", every(30, 660, 900), vec![[60, 965]]),
            ("late scrapes", vec![633, 660, 692, 720], vec![[60, 789]]),
            ("manual requests in between", vec![305, 310, 315, 598], vec![[60, 663]]),
            ("one request after the end", vec![700], vec![[60, 665]]),
            ("a burst after the end", vec![800, 805, 810], vec![[60, 665]]),
            ("rare requests after the end", vec![2000, 4000, 4100, 4110], vec![[60, 665]]),
            ("an outage", every(30, 810, 900), vec![[60, 665], [870, 965]]),
            ("a longer interval", every(120, 720, 1200), vec![[60, 665], [840, 1445]]),
            ("a shorter interval", every(5, 605, 900), vec![[60, 915]]),
        ] {
            assert_eq!(regular_periods(&[every(30, 0, 600), more].concat()), periods, "{case}");
        }
    }

    #[test]
    fn replicas_of_prometheus_count_at_any_offset() {
        for replicas in 2..=4 {
            for offset in 0..60 {
                let of_replica = |number: u64| every(60, number * offset % 60, 900);
                let scrapes: Vec<_> = (0..replicas).flat_map(of_replica).collect();
                let periods = regular_periods(&scrapes);
                let is_steady = periods.iter().any(|[first, last]| *first <= 180 && *last >= 900);
                assert!(is_steady, "{replicas} replicas, {offset} s apart: {periods:?}");
            }
        }
    }
}
