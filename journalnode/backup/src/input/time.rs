//! Parses times in the formats that operators commonly paste.

use anyhow::{Context, Result, bail};
use chrono::{DateTime, Local, Offset, TimeZone};
use hadoop_process::tools::time::{parse_utc, utc};
use regex::Regex;

const DAY_MS: u64 = 86_400_000;

const DATE: &str = r"(?:(?<date>\d+-\d+-\d+)(?:T|\s+))?";
const CLOCK: &str = r"(?<clock>\d+:\d+(?::\d+)?)(?:[.,](?<fraction>\d+))?";
const ZONE: &str = r"(?<zone>Z|UTC|GMT)?(?:(?<hours>[+-]\d{1,2})(?::?(?<minutes>\d\d))?)?";

/// A time entered by the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct GivenTime {
    at_ms: u64,
    /// Whether the text has no zone, so that UTC was assumed.
    is_zone_assumed: bool,
}

/// Parses the value of `option`. A time without a date means its first occurrence after `after_ms`,
/// or else its most recent occurrence.
///
/// A time without a zone is refused unless it means the same moment in UTC, which the tools print,
/// and in the local zone, which Hadoop's logs use.
pub fn parse_time(option: &str, text: &str, now_ms: u64, after_ms: Option<u64>) -> Result<u64> {
    let text = text.trim();
    let latest_ms = after_ms.map_or(now_ms, |after_ms| after_ms + DAY_MS);
    let time = read(text, now_ms, latest_ms).with_context(|| {
        format!(
            "{option} {text:?} is not a valid time. Use a format such as '2026-12-24 09:11:05 \
             UTC', '2026-12-24 09:11:05,123 +0800' or '10 minutes ago'"
        )
    })?;
    let clock = DateTime::from_timestamp_millis(time.at_ms.try_into()?).unwrap_or_default();
    // A clock time occurs twice or never when daylight saving time ends or begins.
    let offsets = Local.offset_from_local_datetime(&clock.naive_utc()).map(|it| it.fix());
    let offsets = [offsets.earliest(), offsets.latest()].map(|offset| {
        offset.unwrap_or_else(|| Local.offset_from_utc_datetime(&clock.naive_utc()).fix())
    });
    let offset = offsets.into_iter().find(|offset| offset.local_minus_utc() != 0);
    if let Some(offset) = offset.filter(|_| time.is_zone_assumed) {
        let zoned = format!("{text} {offset}");
        bail!(
            "{option} has no time zone, and this host does not use UTC. For this host's time, \
             which is {}, use {option} '{zoned}'. For {}, use {option} '{text} UTC'",
            utc(parse_time(option, &zoned, now_ms, after_ms)?),
            utc(time.at_ms)
        );
    }
    Ok(time.at_ms)
}

fn read(text: &str, now_ms: u64, latest_ms: u64) -> Option<GivenTime> {
    relative(text, now_ms).or_else(|| absolute(text, latest_ms))
}

fn relative(text: &str, now_ms: u64) -> Option<GivenTime> {
    let span = humantime::parse_duration(text.to_lowercase().strip_suffix("ago")?.trim()).ok()?;
    let at_ms = now_ms.checked_sub(span.as_millis().try_into().ok()?)?;
    Some(GivenTime { at_ms, is_zone_assumed: false })
}

/// A time without a date means its last occurrence up to `latest_ms`.
fn absolute(text: &str, latest_ms: u64) -> Option<GivenTime> {
    let parts = Regex::new(&format!(r"(?i-u)^{DATE}{CLOCK}\s*{ZONE}$")).ok()?.captures(text)?;
    let part = |name: &str| parts.name(name).map(|part| part.as_str());
    let is_zone_assumed = part("hours").is_none() && part("zone").is_none();
    let (sign, hours) = part("hours").unwrap_or("+0").split_at(1);
    let offset = format!("{sign}{hours:0>2}:{}", part("minutes").unwrap_or("00"));
    let (date, clock) = (part("date").unwrap_or("2000-01-01"), part("clock")?);
    let millis: u64 = format!("{:0<3.3}", part("fraction").unwrap_or_default()).parse().ok()?;
    let at_ms = parse_utc(&format!("{date} {clock}{offset}"))? + millis;
    let at_ms = match part("date") {
        Some(_) => at_ms,
        None => latest_ms - latest_ms.checked_sub(at_ms)? % DAY_MS,
    };
    Some(GivenTime { at_ms, is_zone_assumed })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_people_paste_them() {
        let at_ms = parse_utc("2026-12-24 09:11:05").unwrap();
        let now_ms = at_ms + 600_000;
        for (text, millis, is_zone_assumed) in [
            ("2026-12-24 09:11:05", 0, true),
            ("2026-12-24 09:11:05,123", 123, true),
            ("09:11:05,123", 123, true),
            ("2026-12-24T09:11:05.123Z", 123, false),
            ("2026-12-24T09:11:05.123456789z", 123, false),
            (" 2026-12-24  09:11:05.5 UTC ", 500, false),
            ("2026-12-24 17:11:05 +0800", 0, false),
            ("2026-12-24 17:11:05 GMT+8", 0, false),
            ("2026-12-24T01:11:05-08:00", 0, false),
            ("2026-12-24 14:41:05+0530", 0, false),
            ("23:11:05 -10", 0, false),
            ("10 minutes ago", 0, false),
            ("9m 60s ago", 0, false),
        ] {
            let expected = GivenTime { at_ms: at_ms + millis, is_zone_assumed };
            assert_eq!(read(text.trim(), now_ms, now_ms).unwrap(), expected, "{text}");
        }
        assert_eq!(read("10:11:05", now_ms, now_ms).unwrap().at_ms, at_ms - 23 * 3_600_000);
        let until = |text| parse_time("--until", text, now_ms, Some(at_ms)).unwrap() - at_ms;
        assert_eq!(["10:11:05Z", "08:11:05Z"].map(until), [3_600_000, 23 * 3_600_000]);
        for text in ["", "ago", "yesterday", "2026-12-24", "2026-12-24 09:11 PST", "99 years ago"] {
            assert!(read(text, now_ms, now_ms).is_none(), "{text}");
        }
    }
}
