//! Detects an active NameNode that does not finish syncing its edits, for example because its
//! local disk hangs.

use std::time::Duration;

use hadoop_conf::keys::{HA_LOG_ROLL_PERIOD, SECURITY_AUTHENTICATION};
use hadoop_conf::{Configuration, TimeUnit};
use hadoop_peers::edit_sync::EditLogState;

use crate::model::{Stall, StallSign};

/// The stall threshold. It exceeds the ten seconds for which Hadoop's JournalNode caches its
/// metrics.
const THRESHOLD_MS: u64 = 12_000;

const DEFAULT_ROLL_PERIOD: Duration = Duration::from_secs(120);

/// The time that a standby NameNode may need to trigger an edit log roll.
const ROLL_MARGIN_MS: u64 = 30_000;

/// The settings that decide how long a healthy NameNode may keep edits unsynced.
#[derive(Clone, Copy, Debug)]
pub(super) struct SyncPolicy {
    /// `dfs.namenode.edits.asynclogging`, if it is set.
    is_async: Option<bool>,
    /// Whether some operations log edits without a sync: access times, and expiring tokens.
    has_unsynced_operations: bool,
    roll_period: Duration,
}

impl SyncPolicy {
    pub(super) fn from_conf(conf: &Configuration) -> Self {
        const ASYNC: &str = "dfs.namenode.edits.asynclogging";
        let is = |key, value| {
            conf.trimmed(key)
                .is_ok_and(|set| set.is_some_and(|set| set.eq_ignore_ascii_case(value)))
        };
        let period = conf.duration_or(HA_LOG_ROLL_PERIOD, TimeUnit::Seconds, DEFAULT_ROLL_PERIOD);
        Self {
            is_async: (!conf.is_default(ASYNC)).then(|| is(ASYNC, "true")),
            has_unsynced_operations: !is("dfs.namenode.accesstime.precision", "0")
                || is(SECURITY_AUTHENTICATION, "kerberos"),
            roll_period: period.unwrap_or(DEFAULT_ROLL_PERIOD),
        }
    }

    /// Returns how long edits may stay unsynced before a stall is reported. The asynchronous edit
    /// log (the default since Hadoop 3) syncs every edit immediately. The synchronous edit log
    /// leaves access time updates unsynced until the next write or roll.
    pub(super) fn threshold_ms(self, major_version: Option<u32>) -> u64 {
        let is_async = major_version >= Some(3) && self.is_async != Some(false);
        match is_async || !self.has_unsynced_operations {
            true => THRESHOLD_MS,
            false => (self.roll_period.as_millis() as u64).saturating_add(ROLL_MARGIN_MS),
        }
    }
}

/// Tracks the unsynced edits of one nameservice across polls.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct UnsyncedEditsWatch(Option<FirstSighting>);

#[derive(Clone, Copy, Debug)]
struct FirstSighting {
    journal_txid: u64,
    at_ms: u64,
}

impl UnsyncedEditsWatch {
    /// Records the last transactions of the active NameNode and of a majority of JournalNodes.
    /// Returns the suspected stall, unless this poll shows that the JournalNodes have advanced.
    ///
    /// If only one client writes, a hung disk shows only in `edit_log`.
    pub(super) fn observe(
        &mut self,
        own_txid: Option<u64>,
        journal_txid: Option<u64>,
        edit_log: Option<EditLogState>,
        now_ms: u64,
        threshold_ms: u64,
    ) -> Option<Stall> {
        let earlier = self.0.take();
        let journal_txid = journal_txid?;
        let threshold_ms = match edit_log {
            Some(log) if log.is_sync_pending(journal_txid) => THRESHOLD_MS,
            _ if own_txid > Some(journal_txid) => threshold_ms,
            _ => return None,
        };
        let unchanged = earlier.filter(|earlier| earlier.journal_txid == journal_txid);
        let first =
            *self.0.insert(unchanged.unwrap_or(FirstSighting { journal_txid, at_ms: now_ms }));
        let duration_ms = now_ms.saturating_sub(first.at_ms);
        let has_advanced = earlier.is_some() && unchanged.is_none();
        (!has_advanced).then_some(Stall {
            sign: StallSign::UnsyncedEdits,
            duration_ms,
            threshold_ms,
        })
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    #[test]
    fn only_journalnodes_stuck_below_the_namenodes_txid_are_a_stall() {
        let confirmed = |polls: [Option<(u64, u64)>; 3]| {
            let mut watch = UnsyncedEditsWatch::default();
            let stalls = (0..).zip(polls).map(|(poll, txids)| {
                let (own, journal) = txids.unzip();
                watch.observe(own, journal, None, poll * 7000, THRESHOLD_MS)
            });
            stalls.last().flatten().is_some_and(Stall::is_confirmed)
        };
        assert!(confirmed([Some((9, 7)), Some((9, 7)), Some((11, 7))]));
        assert!(!confirmed([Some((9, 7)), Some((19, 17)), Some((29, 27))]), "under load");
        assert!(!confirmed([Some((7, 7)); 3]), "idle");
        assert!(
            !confirmed([Some((9, 7)), None, Some((9, 7))]),
            "after a poll without an active NameNode"
        );
    }

    #[test]
    fn a_pending_sync_is_a_stall_even_if_the_web_server_is_silent() {
        for log in [EditLogState::Open { written: 8, synced: 7 }, EditLogState::Locked] {
            let mut watch = UnsyncedEditsWatch::default();
            let mut observe = |now_ms| watch.observe(None, Some(8), Some(log), now_ms, 150_000);
            assert!(!observe(0).unwrap().is_confirmed());
            assert!(observe(THRESHOLD_MS).unwrap().is_confirmed());
        }
    }

    #[test]
    fn an_access_time_that_hadoop_2_leaves_unsynced_is_no_stall() {
        let mut conf = Configuration::empty(Environment::empty());
        let thresholds = |conf: &Configuration| {
            [Some(2), Some(3), None]
                .map(|version| SyncPolicy::from_conf(conf).threshold_ms(version))
        };
        assert_eq!(thresholds(&conf), [150_000, 12_000, 150_000]);
        conf.set("dfs.namenode.edits.asynclogging", "false", "test");
        assert_eq!(thresholds(&conf), [150_000; 3]);
        conf.set("dfs.namenode.accesstime.precision", "0", "test");
        assert_eq!(thresholds(&conf), [12_000; 3]);
    }
}
