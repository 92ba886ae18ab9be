//! The failover history of a nameservice in ZooKeeper.

use std::collections::VecDeque;

use hadoop_conf::redact_old_report;
use serde::{Deserialize, Serialize};

use super::explanation::Explanation;
use crate::types::{NameNodeId, as_text};

/// The longest time for which a failed NameNode is assumed to keep reporting that it is active.
/// A stalled NameNode does so until it is fenced.
const MAX_REPORT_LEAD_MS: u64 = 120_000;

/// The failover history of a nameservice: one JSON object per line, oldest first. A single znode
/// holds all records, so that the limits hold even if a writer crashes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    lines: VecDeque<String>,
}

impl History {
    /// The maximum number of failovers.
    pub const MAX_RECORDS: usize = 100;
    /// The maximum size of all records, in bytes: half of ZooKeeper's default limit for a znode.
    pub const MAX_BYTES: usize = 512 << 10;
    /// The maximum length of a text field in a record, in bytes.
    pub(crate) const MAX_TEXT_BYTES: usize = 2 << 10;

    /// Parses the data of the znode. Lines that cannot be parsed are kept, because a newer release
    /// may have written them.
    pub fn read(data: &[u8]) -> Self {
        let text = String::from_utf8_lossy(data);
        Self {
            lines: text.split('\n').filter(|line| !line.is_empty()).map(str::to_owned).collect(),
        }
    }

    /// Returns the data for the znode.
    pub fn text(&self) -> String {
        self.lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect()
    }

    /// Adds a failover, and removes the oldest records if the history exceeds its limits. Returns
    /// whether the history changed.
    pub fn add(&mut self, record: FailoverRecord) -> bool {
        // If the response to a write is lost, the retry may describe the same attempt in other words.
        let is_same_attempt =
            |stored: &FailoverRecord| stored.at_ms == record.at_ms && stored.to == record.to;
        if self.latest_first().iter().any(is_same_attempt) {
            return false;
        }
        // Serialization cannot fail, because a record contains only strings and numbers.
        let line = serde_json::to_string(&record.shortened(Self::MAX_TEXT_BYTES));
        let line = line.unwrap_or_default();
        if line.is_empty() {
            return false;
        }
        self.lines.push_back(line);
        while self.lines.len() > Self::MAX_RECORDS || self.len_bytes() > Self::MAX_BYTES {
            self.lines.pop_front();
        }
        true
    }

    /// Returns the failovers that can be parsed, newest first.
    pub fn latest_first(&self) -> Vec<FailoverRecord> {
        let mut records: Vec<FailoverRecord> = Vec::new();
        for record in self.lines.iter().filter_map(|line| serde_json::from_str(line).ok()) {
            // A failed attempt may be stored long after it has ended. A successful
            // one is stored by the lock holder, so its place is right even if the clocks differ.
            let FailoverRecord { outcome, at_ms, .. } = &record;
            let is_later = |stored: &&FailoverRecord| {
                matches!(outcome, Outcome::Failed(_)) && stored.at_ms > *at_ms
            };
            let later = records.iter().take_while(is_later).count();
            records.insert(later, record.redacted());
        }
        records
    }

    fn len_bytes(&self) -> usize {
        self.lines.iter().map(|line| line.len() + 1).sum()
    }
}

/// One failover, as recorded by the controller that won the election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailoverRecord {
    /// The time at which the failover ended, in milliseconds since 1970, as measured on the host
    /// that won the election.
    pub at_ms: u64,
    /// The previous active NameNode; `None` if there was none or it is unknown.
    #[serde(with = "as_text::optional", default)]
    pub from: Option<NameNodeId>,
    /// The NameNode that became active, or that failed to become active.
    #[serde(with = "as_text")]
    pub to: NameNodeId,
    /// The reason for the failover.
    #[serde(flatten)]
    pub why: Explanation,
    /// The outcome of the failover.
    pub outcome: Outcome,
    /// The host of the controller that recorded the failover.
    pub by: String,
    /// The duration of each phase.
    pub phases: Phases,
    /// How the old active NameNode was fenced, or why fencing failed; `None` if there was nothing
    /// to fence.
    #[serde(default)]
    pub fencing: Option<String>,
}

impl FailoverRecord {
    /// Whether the same NameNode became active again, for example after a restart of its
    /// controller.
    pub fn is_own(&self) -> bool {
        self.from.as_ref() == Some(&self.to)
    }

    /// Adds the cause and the duration of the outage, as reported by the old active NameNode's
    /// controller. A reported outage that began long before the observed start is ignored, because
    /// it is an earlier outage.
    pub(crate) fn explain(&mut self, outage_ms: u64, cause: String) {
        let total_ms = self.phases.total_ms;
        if !self.why.is_lower_bound && outage_ms > total_ms.saturating_add(MAX_REPORT_LEAD_MS) {
            return;
        }
        self.why.cause = cause;
        self.why.is_lower_bound &= outage_ms < total_ms;
        self.extend_to(outage_ms);
    }

    /// Extends the record to an outage of `outage_ms`. The extra time counts as waiting for the
    /// lock.
    pub(crate) fn extend_to(&mut self, outage_ms: u64) {
        let phases = &mut self.phases;
        let unseen_ms = outage_ms.saturating_sub(phases.total_ms);
        phases.lock_ms = Some(phases.lock_ms.unwrap_or(0) + unseen_ms);
        phases.total_ms += unseen_ms;
    }

    /// Shortens the recorded wait for the lock, to exclude the time in which the old active
    /// NameNode was still serving.
    pub(crate) fn limit(&mut self, outage_ms: u64) {
        let Phases { lock_ms: Some(lock_ms), total_ms, .. } = &mut self.phases else { return };
        let served_ms = total_ms.saturating_sub(outage_ms).min(*lock_ms);
        *lock_ms -= served_ms;
        *total_ms -= served_ms;
    }

    /// Removes the fencing commands and their output, which versions up to 0.1.4 have recorded.
    fn redacted(mut self) -> Self {
        let redact = |text: String| redact_old_report(&text).unwrap_or(text);
        self.fencing = self.fencing.map(redact);
        if let Outcome::Failed(why) = self.outcome {
            self.outcome = Outcome::Failed(redact(why));
        }
        self
    }

    /// Returns the record with its text fields truncated to this length, in bytes.
    pub(crate) fn shortened(mut self, limit_bytes: usize) -> Self {
        let texts = [Some(&mut self.why.cause), Some(&mut self.by), self.fencing.as_mut()];
        texts.into_iter().flatten().for_each(|text| shorten(text, limit_bytes));
        if let Outcome::Failed(why) = &mut self.outcome {
            shorten(why, limit_bytes);
        }
        self
    }
}

fn shorten(text: &mut String, limit_bytes: usize) {
    const CUT: &str = "…";
    if text.len() > limit_bytes {
        text.truncate(text.floor_char_boundary(limit_bytes.saturating_sub(CUT.len())));
        text.push_str(CUT);
    }
}

/// The duration of each phase of a failover, in milliseconds. A value is `None` if the phase was
/// not reached, or if the recording node cannot know its duration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Phases {
    /// The time until the lock was acquired, measured from when the old active NameNode last served
    /// clients. If that time is unknown, it is measured from when the controller found the lock
    /// free or received a takeover request. It includes earlier attempts that failed during the
    /// same outage.
    pub lock_ms: Option<u64>,
    /// The time spent on fencing.
    pub fence_ms: Option<u64>,
    /// The time spent writing the breadcrumb.
    pub breadcrumb_ms: Option<u64>,
    /// The duration of the NameNode's transition to active.
    pub transition_ms: Option<u64>,
    /// The total time during which no NameNode served clients.
    pub total_ms: u64,
}

/// The outcome of a failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The NameNode is active.
    #[display("active")]
    Activated,
    /// The NameNode did not become active. The value is the reason.
    #[display("failed: {_0}")]
    Failed(String),
}

impl Outcome {
    /// Whether the NameNode is active.
    pub fn is_activated(&self) -> bool {
        *self == Self::Activated
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::NameNodeId;

    fn record(at_ms: u64) -> FailoverRecord {
        FailoverRecord {
            at_ms,
            from: Some(NameNodeId::new("ns", "nn1")),
            to: NameNodeId::new("ns", "nn2"),
            why: "the lock was free".into(),
            outcome: Outcome::Activated,
            by: "nn02".to_owned(),
            phases: Phases { total_ms: 640, fence_ms: Some(410), ..Phases::default() },
            fencing: Some("sshfence: killed".to_owned()),
        }
    }

    #[test]
    fn history_is_read_back_newest_first() {
        let failed = FailoverRecord {
            outcome: Outcome::Failed("timed out".to_owned()),
            from: None,
            fencing: None,
            ..record(2)
        };
        let mut history = History::default();
        assert!(history.add(record(1)) && history.add(failed.clone()));
        let read = History::read(history.text().as_bytes());
        assert_eq!(read.latest_first(), [failed, record(1)]);
    }

    #[test]
    fn a_stored_fencing_command_is_not_shown() {
        let command = "shell(/off -P hush) (2 ms)".to_owned();
        let old = FailoverRecord {
            outcome: Outcome::Failed(command.clone()),
            fencing: Some(command),
            ..record(1)
        };
        let read = History::read(&serde_json::to_vec(&old).unwrap()).latest_first();
        assert_eq!(read[0].fencing.as_deref(), Some("shell(/off …)"));
        assert_eq!(read[0].outcome, Outcome::Failed("shell(/off …)".to_owned()));
    }

    #[test]
    fn an_attempt_is_stored_once_even_if_a_retry_knows_its_cause() {
        let mut history = History::default();
        assert!(history.add(record(1)));
        assert!(!history.add(FailoverRecord { why: "nn1 failed".into(), ..record(1) }));
    }

    #[test]
    fn a_failed_attempt_that_was_stored_late_does_not_hide_a_later_promotion() {
        let failed = FailoverRecord { outcome: Outcome::Failed("no".to_owned()), ..record(2) };
        let mut history = History::default();
        for record in [record(1), record(3), failed.clone()] {
            history.add(record);
        }
        assert_eq!(history.latest_first(), [record(3), failed, record(1)]);
    }

    #[test]
    fn the_wait_for_the_lock_is_an_outage_only_since_the_old_active_served() {
        let limited = |outage_ms| {
            let phases = Phases { lock_ms: Some(22_000), total_ms: 22_300, ..Phases::default() };
            let mut record = FailoverRecord { phases, ..record(1) };
            record.limit(outage_ms);
            (record.phases.lock_ms, record.phases.total_ms)
        };
        assert_eq!(limited(11_300), (Some(11_000), 11_300));
        assert_eq!(limited(100), (Some(0), 300));
        assert_eq!(limited(60_000), (Some(22_000), 22_300));
    }

    fn delayed(is_lower_bound: bool) -> FailoverRecord {
        let mut record = record(1);
        record.why.delays = vec!["2 failed attempts".to_owned()];
        record.why.is_lower_bound = is_lower_bound;
        record
    }

    #[test]
    fn the_old_controllers_report_replaces_the_cause_and_keeps_the_delays() {
        for (is_lower_bound, outage_ms) in [(false, 1_000), (true, 900_000)] {
            let mut record = delayed(is_lower_bound);
            record.explain(outage_ms, "nn1 failed".to_owned());
            assert_eq!(record.why.to_string(), "nn1 failed (delayed by 2 failed attempts)");
            assert_eq!(record.phases.total_ms, outage_ms);
        }
        let mut record = delayed(true);
        record.explain(100, "x".repeat(10_000));
        let stored = record.shortened(History::MAX_TEXT_BYTES);
        assert!(stored.why.is_lower_bound && stored.phases.total_ms == 640, "{stored:?}");
    }

    #[test]
    fn a_report_about_an_earlier_outage_is_ignored() {
        let mut record = delayed(false);
        record.explain(86_400_000, "the controller of nn1 was stopped".to_owned());
        assert_eq!(record, delayed(false));
    }

    #[test]
    fn earlier_releases_find_the_delays_and_the_lower_bound_in_the_reason() {
        let mut history = History::default();
        history.add(delayed(true));
        let expected = concat!(
            r#"{"at_ms":1,"from":"ns/nn1","to":"ns/nn2","why":"the lock was free (delayed by 2 "#,
            r#"failed attempts); the outage may have begun earlier","#,
            r#""delays":["2 failed attempts"],"is_lower_bound":true,"outcome":"activated","#,
            r#""by":"nn02","phases":{"lock_ms":null,"fence_ms":410,"breadcrumb_ms":null,"#,
            r#""transition_ms":null,"total_ms":640},"fencing":"sshfence: killed"}"#,
        );
        assert_eq!(history.text().trim_end(), expected);
        assert!(history.latest_first()[0].why.is_lower_bound);
    }

    #[test]
    fn the_same_record_is_kept_once() {
        let mut history = History::default();
        assert!(history.add(record(1)));
        assert!(!history.add(record(1)));
        assert_eq!(history.latest_first().len(), 1);
    }

    #[test]
    fn a_full_history_drops_the_oldest_records() {
        let mut history = History::default();
        (0..250).for_each(|at| assert!(history.add(record(at))));
        let kept = history.latest_first();
        assert_eq!(kept.len(), History::MAX_RECORDS);
        assert_eq!((kept[0].at_ms, kept[99].at_ms), (249, 150));
    }

    #[test]
    fn long_texts_are_truncated_and_history_stays_within_its_size_limit() {
        let mut history = History::default();
        for at in 0..100 {
            let long = || "é\n\"".repeat(10_000);
            let outcome = Outcome::Failed(long());
            let by = long();
            let fencing = Some(long());
            history.add(FailoverRecord {
                why: long().as_str().into(),
                outcome,
                by,
                fencing,
                ..record(at)
            });
            assert!(history.text().len() <= History::MAX_BYTES);
        }
        let latest = &history.latest_first()[0];
        assert_eq!(latest.at_ms, 99);
        let why = latest.why.to_string();
        assert!(why.ends_with('…') && why.len() <= History::MAX_TEXT_BYTES);
    }

    #[test]
    fn records_from_a_newer_release_are_kept_but_not_shown() {
        let mut history = History::read(b"{\"at\":\"noon\"}\n\n\xff\n");
        history.add(record(3));
        assert_eq!(history.latest_first(), [record(3)]);
        assert!(history.text().starts_with("{\"at\":\"noon\"}\n"));
    }

    /// Found by fuzzing (`znode`): the carriage return was lost when the data was parsed a second
    /// time.
    #[test]
    fn a_line_that_ends_in_a_carriage_return_stays_as_it_is() {
        let history = History::read(b"{\r\n{\r");
        assert_eq!(history.text(), "{\r\n{\r\n");
        assert_eq!(History::read(history.text().as_bytes()), history);
    }
}
