use std::sync::LazyLock;

use itertools::Itertools;
use regex::Regex;

/// Parses like Hadoop's `Configuration.getInt`: the text is trimmed, `0x` hexadecimal may follow an
/// optional `-`, and overflow is rejected.
pub(super) fn parse_int(text: &str) -> Option<i32> {
    parse_long(text)?.try_into().ok()
}

/// Parses like Hadoop's `Configuration.getLong`.
pub(super) fn parse_long(text: &str) -> Option<i64> {
    let text = with_ascii_digits(java_trim(text));
    match hex_digits(&text) {
        Some(hex) => i64::from_str_radix(&hex, 16).ok(),
        None => text.parse().ok(),
    }
}

/// Replaces the digits of other scripts, such as full-width digits, which Java accepts in integers.
fn with_ascii_digits(text: &str) -> String {
    static DIGIT: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\d").ok());
    let is_foreign_digit = |c: &char| {
        !c.is_ascii() && DIGIT.as_ref().is_some_and(|digit| digit.is_match(&c.to_string()))
    };
    // Unicode encodes the digits of each script consecutively, from 0 to 9.
    let convert = |c: char| {
        let lower_digits = ('\0'..=c).rev().take_while(is_foreign_digit);
        lower_digits.zip(('0'..='9').cycle()).last().map_or(c, |(_, ascii)| ascii)
    };
    text.chars().map(convert).collect()
}

fn hex_digits(text: &str) -> Option<String> {
    let (sign, rest) = text.strip_prefix('-').map_or(("", text), |rest| ("-", rest));
    let digits = rest.strip_prefix("0x").or_else(|| rest.strip_prefix("0X"))?;
    Some(format!("{sign}{digits}"))
}

/// Parses like Hadoop's `getLongBytes`: a decimal number with an optional suffix k, m, g, t, p or e
/// (powers of 1024).
pub(super) fn parse_long_bytes(text: &str) -> Option<i64> {
    let text = with_ascii_digits(java_trim(text));
    let last = text.chars().next_back()?;
    let shift = match last.to_ascii_lowercase() {
        'k' => 10,
        'm' => 20,
        'g' => 30,
        't' => 40,
        'p' => 50,
        'e' => 60,
        _ => return text.parse().ok(),
    };
    let number: i64 = text[..text.len() - last.len_utf8()].parse().ok()?;
    number.checked_mul(1 << shift)
}

/// Parses like Hadoop's `getTimeDuration`: a decimal number, directly followed by an optional
/// case-insensitive unit that defaults to `default_unit`. The result is in `answer_unit`.
pub(super) fn parse_duration(
    text: &str,
    default_unit: TimeUnit,
    answer_unit: TimeUnit,
) -> Option<i64> {
    let text = with_ascii_digits(java_trim(text)).to_ascii_lowercase();
    let with_unit = |(suffix, unit)| Some((text.strip_suffix(suffix)?, unit));
    let (number, unit) = BY_SUFFIX.into_iter().find_map(with_unit).unwrap_or((&text, default_unit));
    Some(answer_unit.convert(number.parse().ok()?, unit))
}

/// Parses like Hadoop's `getBoolean`. Returns `None` for unrecognized text, for which Hadoop uses
/// the default.
pub(super) fn parse_boolean(text: &str) -> Option<bool> {
    java_trim(text).to_ascii_lowercase().parse().ok()
}

/// Parses like Java's `Float.parseFloat`, which accepts a trailing `f` or `d`. For example,
/// hdfs-default.xml contains `0.5f`.
pub(super) fn parse_float(text: &str) -> Option<f64> {
    let text = java_trim(text);
    text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text).parse().ok()
}

/// The unit of a duration, identified by its suffix in Hadoop's configuration files. Java:
/// `Configuration.ParsedTimeDuration` and `TimeUnit`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimeUnit {
    /// `ns`
    Nanoseconds,
    /// `us`
    Microseconds,
    /// `ms`
    Milliseconds,
    /// `s`
    Seconds,
    /// `m`
    Minutes,
    /// `h`
    Hours,
    /// `d`
    Days,
}

/// The suffixes in the order in which Hadoop matches them. `s` must come after `ns`, `us` and `ms`.
const BY_SUFFIX: [(&str, TimeUnit); 7] = [
    ("ns", TimeUnit::Nanoseconds),
    ("us", TimeUnit::Microseconds),
    ("ms", TimeUnit::Milliseconds),
    ("s", TimeUnit::Seconds),
    ("m", TimeUnit::Minutes),
    ("h", TimeUnit::Hours),
    ("d", TimeUnit::Days),
];

impl TimeUnit {
    /// Returns the length of this unit in nanoseconds.
    pub fn nanos(self) -> i128 {
        match self {
            TimeUnit::Nanoseconds => 1,
            TimeUnit::Microseconds => 1_000,
            TimeUnit::Milliseconds => 1_000_000,
            TimeUnit::Seconds => 1_000_000_000,
            TimeUnit::Minutes => 60_000_000_000,
            TimeUnit::Hours => 3_600_000_000_000,
            TimeUnit::Days => 86_400_000_000_000,
        }
    }

    /// Converts `amount` from the unit `from` to this unit, rounding toward zero and saturating at
    /// the limits of `i64`. Java: `TimeUnit.convert`.
    pub fn convert(self, amount: i64, from: TimeUnit) -> i64 {
        let converted = i128::from(amount) * from.nanos() / self.nanos();
        i64::try_from(converted).unwrap_or(if converted < 0 { i64::MIN } else { i64::MAX })
    }
}

/// Java's `String.trim`: removes all characters up to and including U+0020 from both ends. Unlike
/// Rust's `trim`, it removes control characters and keeps Unicode spaces.
pub fn java_trim(text: &str) -> &str {
    text.trim_matches(|c: char| c <= ' ')
}

/// The items of a comma- or newline-separated list, trimmed, without empty ones or duplicates,
/// in order of first appearance. Java: `StringUtils.getTrimmedStringCollection`.
pub fn trimmed_strings(text: &str) -> Vec<String> {
    let items = text.split([',', '\n']).map(java_trim).filter(|item| !item.is_empty());
    items.unique().map(str::to_owned).collect()
}

// All expected values in these tests come from Hadoop 3.4.3's `Configuration`.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_read_as_java_reads_them() {
        let rows: [(&str, Option<i32>, Option<i64>); 20] = [
            ("5", Some(5), Some(5)),
            (" 5 ", Some(5), Some(5)),
            ("+5", Some(5), Some(5)),
            ("-5", Some(-5), Some(-5)),
            ("0x10", Some(16), Some(16)),
            ("0X1f", Some(31), Some(31)),
            ("-0x10", Some(-16), Some(-16)),
            ("0x-5", Some(-5), Some(-5)),
            ("+0x10", None, None),
            ("0x", None, None),
            ("", None, None),
            ("5k", None, None),
            ("2147483647", Some(i32::MAX), Some(2_147_483_647)),
            ("2147483648", None, Some(2_147_483_648)),
            ("-2147483648", Some(i32::MIN), Some(-2_147_483_648)),
            ("0x80000000", None, Some(2_147_483_648)),
            ("0xffffffff", None, Some(4_294_967_295)),
            ("-0x80000000", Some(i32::MIN), Some(-2_147_483_648)),
            ("1_0", None, None),
            ("5L", None, None),
        ];
        for (text, int, long) in rows {
            assert_eq!((parse_int(text), parse_long(text)), (int, long), "{text:?}");
        }
    }

    #[test]
    fn sizes_are_read_as_java_reads_them() {
        let rows: [(&str, Option<i64>); 19] = [
            ("5k", Some(5120)),
            ("5K", Some(5120)),
            (" 5m ", Some(5_242_880)),
            ("5 m", None),
            ("1g", Some(1 << 30)),
            ("1t", Some(1 << 40)),
            ("1p", Some(1 << 50)),
            ("7e", Some(8_070_450_532_247_928_832)),
            ("8e", None),
            ("-8e", Some(i64::MIN)),
            ("-9e", None),
            ("5x", None),
            ("k", None),
            ("0x10k", None),
            ("0x10", None),
            ("5kb", None),
            ("1.5k", None),
            ("", None),
            ("5é", None),
        ];
        for (text, bytes) in rows {
            assert_eq!(parse_long_bytes(text), bytes, "{text:?}");
        }
    }

    #[test]
    fn durations_are_read_as_java_reads_them() {
        let rows: [(&str, Option<i64>, Option<i64>); 22] = [
            ("5", Some(5), Some(5)),
            ("5s", Some(5000), Some(5)),
            (" 5S ", Some(5000), Some(5)),
            ("5ms", Some(5), Some(0)),
            ("5us", Some(0), Some(0)),
            ("1500us", Some(1), Some(0)),
            ("-1500us", Some(-1), Some(0)),
            ("5ns", Some(0), Some(0)),
            ("2m", Some(120_000), Some(120)),
            ("2h", Some(7_200_000), Some(7200)),
            ("1d", Some(86_400_000), Some(86_400)),
            ("5 s", None, None),
            ("1.5s", None, None),
            ("-5s", Some(-5000), Some(-5)),
            ("s", None, None),
            ("5sec", None, None),
            ("106751991168d", Some(i64::MAX), Some(9_223_372_036_915_200)),
            ("9223372036854775807s", Some(i64::MAX), Some(i64::MAX)),
            ("0x10", None, None),
            ("5min", None, None),
            ("", None, None),
            ("5k", None, None),
        ];
        for (text, ms, s) in rows {
            let read = |unit| parse_duration(text, unit, unit);
            let answers = (read(TimeUnit::Milliseconds), read(TimeUnit::Seconds));
            assert_eq!(answers, (ms, s), "{text:?}");
        }
    }

    #[test]
    fn only_true_and_false_are_booleans() {
        for (text, value) in [
            ("true", Some(true)),
            (" TRUE ", Some(true)),
            ("False", Some(false)),
            ("yes", None),
            ("1", None),
            ("t rue", None),
            ("", None),
        ] {
            assert_eq!(parse_boolean(text), value, "{text:?}");
        }
    }

    #[test]
    fn the_default_fraction_of_hdfs_default_is_a_float() {
        assert_eq!(parse_float("0.5f"), Some(0.5));
        assert_eq!(parse_float("half"), None);
    }

    /// The expected values come from Hadoop 3.4.3's `getTrimmedStringCollection`.
    #[test]
    fn lists_are_split_as_java_splits_them() {
        let rows: [(&str, &[&str]); 12] = [
            ("a,b", &["a", "b"]),
            (" a , b ", &["a", "b"]),
            ("a,,b", &["a", "b"]),
            (",a", &["a"]),
            ("a,", &["a"]),
            (",", &[]),
            ("", &[]),
            ("a\nb", &["a", "b"]),
            (" a \n , b", &["a", "b"]),
            ("a,a", &["a"]),
            ("a;b", &["a;b"]),
            ("a b", &["a b"]),
        ];
        for (text, items) in rows {
            assert_eq!(trimmed_strings(text), items, "{text:?}");
        }
    }

    #[test]
    fn trim_takes_control_characters_and_leaves_unicode_spaces() {
        assert_eq!(java_trim("\u{0}\t a\u{a0} \r\n"), "a\u{a0}");
    }
}
