//! Parses times in the formats that operators commonly paste.

use std::io::ErrorKind;
use std::path::Path;
use std::{env, fs};

use anyhow::{Context, Result, anyhow, bail};
use hadoop_process::tools::time::{parse_utc, utc};
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use regex::Regex;

use super::duration::parse_duration;

const DAY_MS: u64 = 86_400_000;
const LOCALTIME: &str = "/etc/localtime";

const DATE: &str = r"(?:(?<date>\d+-\d+-\d+)(?:T|\s+))?";
const CLOCK: &str = r"(?<clock>\d+:\d+(?::\d+)?)(?:[.,](?<fraction>\d+))?";
const ZONE: &str = r"(?<zone>Z|UTC|GMT)?(?:(?<hours>[+-]\d{1,2})(?::?(?<minutes>\d\d))?)?";

/// A time entered by the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GivenTime {
    /// The time in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// Whether the text names only a day, so that its midnight was assumed.
    pub is_day: bool,
    /// Whether the text has no zone, so that UTC was assumed.
    is_zone_assumed: bool,
}

/// Parses a restore point. A time without a date means its most recent occurrence. A day alone is
/// refused, because a restore to midnight would discard the whole day.
pub(crate) fn parse_time(option: &str, text: &str, now_ms: u64) -> Result<u64> {
    Ok(require_zone(option, text.trim(), &|text| read(text, now_ms, now_ms))?.at_ms)
}

/// Parses the start or the end of a search. A day alone means its midnight. A time without a date
/// means its first occurrence after `after_ms`, or else its most recent occurrence.
pub fn parse_bound(
    option: &str,
    text: &str,
    now_ms: u64,
    after_ms: Option<u64>,
) -> Result<GivenTime> {
    let latest_ms = after_ms.map_or(now_ms, |after_ms| after_ms + DAY_MS);
    let reader = |text: &str| read(text, now_ms, latest_ms).or_else(|| midnight(text, now_ms));
    require_zone(option, text.trim(), &reader)
}

/// Reads the value of `option`. A time without a zone is refused unless it means the same moment
/// in UTC, which the tools print, and in the local zone, which Hadoop's logs use.
fn require_zone(
    option: &str,
    text: &str,
    reader: &dyn Fn(&str) -> Option<GivenTime>,
) -> Result<GivenTime> {
    let time = reader(text).with_context(|| {
        format!(
            "{option} {text:?} is not a valid time. Use a format such as '2026-12-24 09:11:05 \
             UTC', '2026-12-24 09:11:05,123 +0800' or '10 minutes ago'"
        )
    })?;
    if !time.is_zone_assumed {
        return Ok(time);
    }
    let zone = local_zone().map_err(|source| {
        anyhow!(
            "{option} has no time zone, and this host's zone cannot be determined from {source}. \
             Add the offset from UTC, as in {option} '{text} +08:00'. For {}, use {option} \
             '{text} UTC'",
            utc(time.at_ms)
        )
    })?;
    if let Some(offset) = local_offset(&zone, time.at_ms) {
        let offset = Timestamp::UNIX_EPOCH.to_zoned_datetime(offset.to_time_zone()).strftime("%:z");
        let zoned = format!("{text} {offset}");
        bail!(
            "{option} has no time zone, and this host does not use UTC. For this host's time, \
             which is {}, use {option} '{zoned}'. For {}, use {option} '{text} UTC'",
            utc(require_zone(option, &zoned, reader)?.at_ms),
            utc(time.at_ms)
        );
    }
    Ok(time)
}

/// Returns this host's zone, or else the setting that is not understood. `TimeZone::system` would
/// fall back to UTC, although the C library and Java know more spellings than `jiff` does.
fn local_zone() -> Result<TimeZone, String> {
    let Some(value) = env::var_os("TZ") else {
        return default_zone(Path::new(LOCALTIME)).ok_or_else(|| LOCALTIME.to_owned());
    };
    let value = value.to_string_lossy();
    let path = Path::new(value.strip_prefix(':').unwrap_or(&value));
    let zone = match path.is_absolute() {
        true => read_zone(path),
        false => TimeZone::try_system().ok().filter(|zone| !zone.is_unknown()),
    };
    zone.ok_or_else(|| format!("TZ={value}"))
}

/// A host without the file uses UTC. A broken link shows that another zone may have been intended.
fn default_zone(path: &Path) -> Option<TimeZone> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Some(TimeZone::UTC),
        _ => read_zone(path),
    }
}

/// Reads the file's content, as the C library does. `jiff` would trust the name of a link's target,
/// which is wrong in a container that has the host's file mounted over that target.
fn read_zone(path: &Path) -> Option<TimeZone> {
    TimeZone::tzif("local", &fs::read(path).ok()?).ok()
}

/// Returns the offset that `zone` has when its clocks show `clock_ms`, unless that offset is zero.
fn local_offset(zone: &TimeZone, clock_ms: u64) -> Option<Offset> {
    let at = clock_ms.try_into().ok().and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok());
    let clock = Offset::UTC.to_datetime(at.unwrap_or(Timestamp::MAX));
    // A clock time occurs twice or never when daylight saving time ends or begins.
    let offsets = match zone.to_ambiguous_timestamp(clock).offset() {
        AmbiguousOffset::Unambiguous { offset } => [offset; 2],
        AmbiguousOffset::Gap { before, after } | AmbiguousOffset::Fold { before, after } => {
            [before, after]
        }
    };
    offsets.into_iter().find(|offset| *offset != Offset::UTC)
}

fn read(text: &str, now_ms: u64, latest_ms: u64) -> Option<GivenTime> {
    relative(text, now_ms).or_else(|| absolute(text, latest_ms))
}

fn relative(text: &str, now_ms: u64) -> Option<GivenTime> {
    let span = parse_duration(text.to_lowercase().strip_suffix("ago")?.trim()).ok()?;
    let at_ms = now_ms.checked_sub(span.as_millis().try_into().ok()?)?;
    Some(GivenTime { at_ms, is_day: false, is_zone_assumed: false })
}

/// Reads a date, `today` or `yesterday`, with an optional zone, as the start of that day.
fn midnight(text: &str, now_ms: u64) -> Option<GivenTime> {
    let parts = Regex::new(r"(?i-u)^(today|yesterday|\d+-\d+-\d+)\s*([a-z]*[+-][\d:]+|[a-z]*)$");
    let (_, [day, zone]) = parts.ok()?.captures(text)?.extract();
    let time = match day.to_lowercase().as_str() {
        "today" => absolute(&format!("00:00 {zone}"), now_ms),
        "yesterday" => absolute(&format!("00:00 {zone}"), now_ms.checked_sub(DAY_MS)?),
        date => absolute(&format!("{date} 00:00 {zone}"), now_ms),
    };
    Some(GivenTime { is_day: true, ..time? })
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
    Some(GivenTime { at_ms, is_day: false, is_zone_assumed })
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
            let expected = GivenTime { at_ms: at_ms + millis, is_day: false, is_zone_assumed };
            assert_eq!(read(text.trim(), now_ms, now_ms).unwrap(), expected, "{text}");
        }
        assert_eq!(read("10:11:05", now_ms, now_ms).unwrap().at_ms, at_ms - 23 * 3_600_000);
        let until = |text| parse_bound("--until", text, now_ms, Some(at_ms)).unwrap().at_ms - at_ms;
        assert_eq!(["10:11:05Z", "08:11:05Z"].map(until), [3_600_000, 23 * 3_600_000]);
        for text in ["", "ago", "yesterday", "2026-12-24", "2026-12-24 09:11 PST", "99 years ago"] {
            assert!(read(text, now_ms, now_ms).is_none(), "{text}");
        }
    }

    #[test]
    fn a_day_alone_is_midnight_in_its_zone() {
        let now_ms = parse_utc("2026-10-25 20:00").unwrap();
        for (text, expected, is_zone_assumed) in [
            ("2026-10-24", "2026-10-24 00:00", true),
            ("2026-10-24 -05:00", "2026-10-24 05:00", false),
            ("2026-10-24Z", "2026-10-24 00:00", false),
            ("Today", "2026-10-25 00:00", true),
            ("yesterday UTC", "2026-10-24 00:00", false),
            // In this zone, it is already October 26.
            ("today +0800", "2026-10-25 16:00", false),
            ("yesterday GMT+8", "2026-10-24 16:00", false),
        ] {
            let expected =
                GivenTime { at_ms: parse_utc(expected).unwrap(), is_day: true, is_zone_assumed };
            assert_eq!(midnight(text, now_ms), Some(expected), "{text}");
        }
        for text in ["today PST", "today 09:00", "tomorrow", "2026-02-30", "2026-10"] {
            assert_eq!(midnight(text, now_ms), None, "{text}");
        }
        assert!(parse_bound("--since", "today UTC", now_ms, None).is_ok());
        assert!(parse_time("--to-time", "today UTC", now_ms).is_err());
    }

    #[test]
    fn the_default_zone_is_utc_only_if_its_file_says_so_or_is_absent() {
        let directory = tempfile::tempdir().unwrap();
        let link = directory.path().join("localtime");
        let target = directory.path().join("zoneinfo/UTC");
        let offset = || Some(default_zone(&link)?.to_offset(Timestamp::UNIX_EPOCH).seconds());
        assert_eq!(offset(), Some(0));
        std::os::unix::fs::symlink(&target, &link).unwrap();
        assert_eq!(offset(), None);
        fs::create_dir(target.parent().unwrap()).unwrap();
        fs::write(&target, "Asia/Tokyo\n").unwrap();
        assert_eq!(offset(), None);
        // This TZif file has no transitions, one offset, and four bytes of abbreviations.
        let counts = [0, 0, 0, 0, 1, 4, 9 * 3600].map(u32::to_be_bytes).concat();
        fs::write(&target, [&b"TZif"[..], &[0; 16], &counts, b"\0\0JST\0"].concat()).unwrap();
        assert_eq!(offset(), Some(9 * 3600));
    }

    #[test]
    fn a_repeated_or_skipped_clock_time_needs_a_zone() {
        let london = TimeZone::posix("GMT0BST,M3.5.0/1,M10.5.0").unwrap();
        let needs_zone = |clock| local_offset(&london, parse_utc(clock).unwrap()).is_some();
        assert!(["2026-03-29 01:30", "2026-10-25 01:30"].into_iter().all(needs_zone));
        assert!(!["2026-03-29 00:30", "2026-10-25 02:30"].into_iter().any(needs_zone));
    }
}
