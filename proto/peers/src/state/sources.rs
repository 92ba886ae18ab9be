use std::collections::BTreeMap;
use std::fmt::Display;

use hadoop_process::logging::without_code;
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::first_responses::FirstResponses;
use super::poll_error::Polled;
use super::text::Text;

/// A server that was polled and did not respond. The overview shows its last known values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentSource {
    /// The server's kind, name and address, such as `JournalNode jn2:8485`.
    pub source: Text,
    /// The time of the first failed poll.
    pub since_ms: u64,
    /// The error from the latest poll.
    pub error: Text,
}

/// Tracks when each unresponsive server first failed, and the clock offset of each responsive
/// server.
#[derive(Debug, Default)]
pub struct Sources {
    /// The responses that a tool shows while it waits.
    pub responses: FirstResponses,
    silent: Mutex<BTreeMap<String, SilentSource>>,
    clocks_ahead_ms: Mutex<BTreeMap<Text, i64>>,
}

impl Sources {
    /// Records the result of a request to a server.
    pub fn note<T, E: Display>(&self, source: String, answer: &Result<T, E>) {
        let mut silent = self.silent.lock();
        match answer {
            Ok(_) => drop(silent.remove(&source)),
            Err(error) => {
                let entry = silent.entry(source).or_insert_with_key(|source| SilentSource {
                    source: source.as_str().into(),
                    since_ms: now_ms(),
                    ..SilentSource::default()
                });
                entry.error = without_code(&error.to_string()).into();
            }
        }
    }

    /// Records the clock of a server that was polled at `asked_ms` and has just responded.
    pub fn note_clock(&self, server: &str, its_ms: u64, asked_ms: u64) {
        let ahead_ms = ahead_ms(its_ms, asked_ms, now_ms());
        self.clocks_ahead_ms.lock().insert(server.into(), ahead_ms);
    }

    /// Returns how far each server's clock is ahead of the local clock, in milliseconds.
    pub fn clocks_ahead_ms(&self) -> BTreeMap<Text, i64> {
        self.clocks_ahead_ms.lock().clone()
    }

    /// Returns the servers whose latest poll failed.
    pub fn silent(&self) -> Vec<SilentSource> {
        self.silent.lock().values().cloned().collect()
    }
}

/// Records the result of a poll. A server that denies access counts as responsive.
pub fn record_poll<T>(sources: &Sources, source: String, result: &Polled<T>) {
    let failure = result.as_ref().err().filter(|error| !error.is_restriction());
    sources.note(source, &failure.map_or(Ok(()), Err));
}

/// Estimates a clock offset, assuming that the response took half of the round-trip time.
fn ahead_ms(its_ms: u64, asked_ms: u64, answered_ms: u64) -> i64 {
    let signed = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
    signed(its_ms) - signed(asked_ms + answered_ms.saturating_sub(asked_ms) / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_is_unresponsive_from_its_first_failure_until_it_replies() {
        let sources = Sources::default();
        let note = |answer: Result<(), &str>| sources.note("JournalNode jn1".to_owned(), &answer);
        note(Err("refused"));
        let first = sources.silent();
        note(Err("no route"));
        let second = sources.silent();
        assert_eq!((second.len(), second[0].since_ms), (1, first[0].since_ms));
        assert_eq!(&*second[0].error, "no route");
        note(Err("Connection refused (os error 111)"));
        assert_eq!(&*sources.silent()[0].error, "Connection refused");
        note(Ok(()));
        assert!(sources.silent().is_empty());
    }

    #[test]
    fn a_clock_is_compared_with_the_midpoint_of_the_round_trip() {
        assert_eq!(ahead_ms(15_000, 8_000, 10_000), 6_000);
        assert_eq!(ahead_ms(8_000, 8_000, 10_000), -1_000);
        assert_eq!(ahead_ms(0, 8_000, 7_000), -8_000);
    }
}
