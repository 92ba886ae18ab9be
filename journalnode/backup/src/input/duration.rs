//! Parses durations such as `15m`, `1.5 days` or `1h 30min`.
//!
//! The parser of `jiff` is stricter than operators' scripts allow. That parser needs the units in
//! descending order, takes no fraction of a day, and gives a month no fixed length.

use std::time::Duration;

use anyhow::{Context, Result};
use regex::Regex;

const DAY: Duration = Duration::from_hours(24);

/// Parses a sum of numbers with units. A month has 30.44 days, and a year has 365.25 days.
pub(crate) fn parse_duration(text: &str) -> Result<Duration> {
    sum_of_terms(text).context("use a number with a unit, such as 15m, 24h or '1 day 12 hours'")
}

fn sum_of_terms(text: &str) -> Option<Duration> {
    if text == "0" {
        return Some(Duration::ZERO);
    }
    let term = Regex::new(r"^([0-9][0-9\s]*)\.?([0-9\s]*)([a-zA-Zµ]+)\s*").ok()?;
    let mut rest = text.trim_start();
    let mut sum = Duration::ZERO;
    loop {
        let (matched, [whole, fraction, name]) = term.captures(rest)?.extract();
        let fraction: String = fraction.split_whitespace().collect();
        let digits = whole.split_whitespace().collect::<String>() + &fraction;
        let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        let nanos = unit(name)?.as_nanos().checked_mul(digits.parse().ok()?)? / scale;
        let length = (nanos <= Duration::MAX.as_nanos()).then(|| Duration::from_nanos_u128(nanos));
        sum = sum.checked_add(length?)?;
        rest = &rest[matched.len()..];
        if rest.is_empty() {
            return Some(sum);
        }
    }
}

fn unit(name: &str) -> Option<Duration> {
    Some(match name {
        "ns" | "nsec" | "nanos" => Duration::from_nanos(1),
        "us" | "µs" | "usec" => Duration::from_micros(1),
        "ms" | "msec" | "millis" => Duration::from_millis(1),
        "s" | "sec" | "secs" | "second" | "seconds" => Duration::from_secs(1),
        "m" | "min" | "mins" | "minute" | "minutes" => Duration::from_mins(1),
        "h" | "hr" | "hrs" | "hour" | "hours" => Duration::from_hours(1),
        "d" | "day" | "days" => DAY,
        "w" | "wk" | "wks" | "week" | "weeks" => DAY * 7,
        "M" | "month" | "months" => DAY * 3044 / 100,
        "y" | "yr" | "yrs" | "year" | "years" => DAY * 36525 / 100,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_may_repeat_have_fractions_and_come_in_any_order() {
        for (text, millis) in [
            ("0", 0),
            ("15m", 900_000),
            (" 30min1h ", 5_400_000),
            ("1 hr 1 hrs", 7_200_000),
            ("1.5 days 0.25s", 129_600_250),
            ("1 000 millis 2000µs 3000000 nanos", 1005),
            ("2wks", 1_209_600_000),
            ("1M", 2_630_016_000),
            ("1 year", 31_557_600_000),
        ] {
            assert_eq!(parse_duration(text).unwrap(), Duration::from_millis(millis), "{text}");
        }
        let huge = format!("{}y", u64::MAX);
        for text in ["", "15", "m", "-1m", "1h 5", "1H", "1,5h", "1.2.3s", "1 h ago", &huge] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
    }
}
