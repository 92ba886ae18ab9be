//! Formats times for operators, always in UTC. Times after the year 9999 are clamped to the end of
//! that year.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use itertools::iproduct;
use jiff::civil::{DateTime, datetime};
use jiff::fmt::strtime;

/// Times are counted from this date, because a `jiff::Timestamp` excludes the last day of 9999.
const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);

/// Returns the current time of the local clock, in milliseconds since 1970.
pub fn now_ms() -> u64 {
    let since = crate::task::wall_clock().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// Formats milliseconds since 1970 as `2026-11-25 04:16:07Z`.
pub fn utc(at_ms: u64) -> String {
    calendar(at_ms).strftime("%F %TZ").to_string()
}

/// Formats milliseconds since 1970 as `2026-11-23 01:32:26.541Z`.
pub fn utc_with_ms(at_ms: u64) -> String {
    calendar(at_ms).strftime("%F %T%.3fZ").to_string()
}

/// Reads `2026-12-24 09:11` or `2026-12-24T09:11:30Z`, in UTC or with an offset such as `+02:00`,
/// as milliseconds since 1970.
pub fn parse_utc(text: &str) -> Option<u64> {
    let text = text.trim().replacen('T', " ", 1).replace('Z', "+00:00");
    let time = iproduct!(["%F %T", "%F %R"], ["", " %:z"])
        .find_map(|(clock, zone)| strtime::parse(format!("{clock}{zone}"), &text).ok())?;
    let offset_ms = time.offset().map_or(0, |offset| i128::from(offset.seconds()) * 1000);
    (time.to_datetime().ok()?.duration_since(EPOCH).as_millis() - offset_ms).try_into().ok()
}

/// `java.util.Date.toString()` in UTC: `Mon Nov 23 01:32:26 UTC 2026`. A time before 1970 counts
/// as 1970.
pub fn java_date(time: SystemTime) -> String {
    let seconds = time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    calendar(seconds.saturating_mul(1000)).strftime("%a %b %d %T UTC %Y").to_string()
}

/// Formats the time since `then_ms` in its two largest units.
pub fn ago(then_ms: u64, now_ms: u64) -> String {
    span(Duration::from_millis(now_ms.saturating_sub(then_ms))) + " ago"
}

/// Formats a duration in its two largest units.
pub fn span(span: Duration) -> String {
    let seconds = span.as_secs();
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{} min {} s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{} h {} min", seconds / 3600, seconds / 60 % 60),
        _ => format!("{} d {} h", seconds / 86_400, seconds / 3600 % 24),
    }
}

/// Estimates the remaining time from the rate so far. Returns `None` if there is no progress yet.
pub fn remaining(done: u64, of: u64, elapsed: Duration) -> Option<Duration> {
    let rest = of.saturating_sub(done) as f64 / done as f64;
    Duration::try_from_secs_f64(elapsed.as_secs_f64() * rest).ok()
}

fn calendar(at_ms: u64) -> DateTime {
    EPOCH.saturating_add(Duration::from_millis(at_ms))
}

/// Formats milliseconds since 1970 for use in a name, as `20261224T091500Z`.
pub fn compact_utc(at_ms: u64) -> String {
    calendar(at_ms).strftime("%Y%m%dT%H%M%SZ").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_read_as_people_write_it() {
        let at = Some(1_766_567_460_000);
        for text in [
            "2025-12-24 09:11",
            " 2025-12-24T09:11:00Z ",
            "2025-12-24 11:11+02:00",
            "2025-12-24 04:11:00-05:00",
            "2025-12-24 9:11:0",
        ] {
            assert_eq!(parse_utc(text), at, "{text}");
        }
        assert_eq!(parse_utc("2026-1-2 3:4"), parse_utc("2026-01-02 03:04"));
        assert_eq!(parse_utc("9999-12-31 23:59:59"), Some(253_402_300_799_000));
        assert!(parse_utc("2016-12-31 23:59:60").is_some());
        for text in [
            "",
            "2025-12-24",
            "24.12.2025 09:11",
            "2025-13-24 09:11",
            "2025-12-24 25:11",
            "1969-01-01 00:00",
            "2025-12-24 09:11+2",
        ] {
            assert_eq!(parse_utc(text), None, "{text}");
        }
    }

    #[test]
    fn dates_are_right_around_leap_days_and_centuries() {
        for (at_ms, text) in [
            (0, "1970-01-01 00:00:00Z"),
            (951_782_399_000, "2000-02-28 23:59:59Z"),
            (951_782_400_000, "2000-02-29 00:00:00Z"),
            (1_709_251_199_999, "2024-02-29 23:59:59Z"),
            (1_735_689_599_000, "2024-12-31 23:59:59Z"),
            (4_107_542_400_000, "2100-03-01 00:00:00Z"),
            (u64::MAX, "9999-12-31 23:59:59Z"),
        ] {
            assert_eq!(utc(at_ms), text);
        }
        assert_eq!(utc_with_ms(1_795_397_546_541), "2026-11-23 01:32:26.541Z");
    }

    #[test]
    fn dates_of_java_look_as_it_prints_them() {
        for (seconds, text) in [
            (0, "Thu Jan 01 00:00:00 UTC 1970"),
            (951_782_400, "Tue Feb 29 00:00:00 UTC 2000"),
            (1_709_251_199, "Thu Feb 29 23:59:59 UTC 2024"),
            (1_795_397_546, "Mon Nov 23 01:32:26 UTC 2026"),
            (4_107_542_399, "Sun Feb 28 23:59:59 UTC 2100"),
        ] {
            assert_eq!(java_date(UNIX_EPOCH + Duration::from_secs(seconds)), text);
        }
    }

    #[test]
    fn remaining_time_is_extrapolated_from_progress() {
        let left = |done, of| remaining(done, of, Duration::from_secs(30));
        assert_eq!(left(1, 4), Some(Duration::from_secs(90)));
        assert_eq!((left(4, 4), left(5, 4)), (Some(Duration::ZERO), Some(Duration::ZERO)));
        assert_eq!((left(0, 4), left(0, 0)), (None, None));
    }

    #[test]
    fn durations_are_shown_with_two_units() {
        let shown = |seconds| span(Duration::from_secs(seconds));
        assert_eq!([5, 65, 3700, 90_000].map(shown), ["5 s", "1 min 5 s", "1 h 1 min", "1 d 1 h"]);
    }
}
