//! Parses times in the formats that operators commonly paste.

use anyhow::{Context, Result};
use chrono::{DateTime, Local, TimeZone};
use hadoop_common::tools::time::{parse_utc, utc};
use regex::Regex;

const DAY_MS: u64 = 86_400_000;

const DATE: &str = r"(?:(?<date>\d+-\d+-\d+)(?:T|\s+))?";
const CLOCK: &str = r"(?<clock>\d+:\d+(?::\d+)?)(?:[.,](?<fraction>\d+))?";
const ZONE: &str = r"(?<zone>Z|UTC|GMT)?(?:(?<hours>[+-]\d{1,2})(?::?(?<minutes>\d\d))?)?";

/// A time entered by the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GivenTime {
    pub(super) at_ms: u64,
    /// Whether the text has no zone, so that UTC was assumed.
    is_zone_assumed: bool,
}

impl GivenTime {
    pub(super) fn parse(text: &str, now_ms: u64) -> Result<Self> {
        relative(text.trim(), now_ms).or_else(|| absolute(text.trim(), now_ms)).with_context(|| {
            format!(
                "--to-time {text:?} is not a valid time. Use a format such as '2026-12-24 09:11:05 \
                 UTC', '2026-12-24 09:11:05,123 +0800' or '10 minutes ago'"
            )
        })
    }

    /// Returns a warning if the operator probably meant this host's local time.
    pub(super) fn zone_warning(self, text: &str) -> Option<String> {
        let utc_time = DateTime::from_timestamp_millis(self.at_ms.try_into().ok()?)?.naive_utc();
        let local = Local.from_utc_datetime(&utc_time);
        (self.is_zone_assumed && local.naive_local() != utc_time).then(|| {
            format!(
                "warning: --to-time has no time zone, so it is interpreted as {}, which is {} on \
                 this host. For local time, use --to-time '{} {}'",
                utc(self.at_ms),
                local.format("%Y-%m-%d %H:%M:%S"),
                text.trim(),
                local.format("%:z")
            )
        })
    }
}

fn relative(text: &str, now_ms: u64) -> Option<GivenTime> {
    let span = humantime::parse_duration(text.to_lowercase().strip_suffix("ago")?.trim()).ok()?;
    let at_ms = now_ms.checked_sub(span.as_millis().try_into().ok()?)?;
    Some(GivenTime { at_ms, is_zone_assumed: false })
}

fn absolute(text: &str, now_ms: u64) -> Option<GivenTime> {
    let parts = Regex::new(&format!(r"(?i-u)^{DATE}{CLOCK}\s*{ZONE}$")).ok()?.captures(text)?;
    let part = |name: &str| parts.name(name).map(|part| part.as_str());
    let offset = part("hours").map(|hours| format!("{hours}:{}", part("minutes").unwrap_or("00")));
    let is_zone_assumed = offset.is_none() && part("zone").is_none();
    let (date, clock) = (part("date").unwrap_or("2000-01-01"), part("clock")?);
    let millis: u64 = format!("{:0<3.3}", part("fraction").unwrap_or_default()).parse().ok()?;
    let at_ms = parse_utc(&format!("{date} {clock}{}", offset.unwrap_or_default()))? + millis;
    // A time without a date means its most recent occurrence.
    let at_ms = match part("date") {
        Some(_) => at_ms,
        None => now_ms - now_ms.checked_sub(at_ms)? % DAY_MS,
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
            assert_eq!(GivenTime::parse(text, now_ms).unwrap(), expected, "{text}");
        }
        assert_eq!(GivenTime::parse("10:11:05", now_ms).unwrap().at_ms, at_ms - 23 * 3_600_000);
        for text in ["", "ago", "yesterday", "2026-12-24", "2026-12-24 09:11 PST", "99 years ago"] {
            assert!(GivenTime::parse(text, now_ms).is_err(), "{text}");
        }
    }
}
