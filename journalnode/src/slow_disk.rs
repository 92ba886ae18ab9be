//! Logs a warning while a disk hangs, long before the NameNode's timeout (20 seconds,
//! `dfs.qjournal.write-txns.timeout.ms`).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use hadoop_process::host::mounts::Mounts;
use journalnode_log::types::JournalId;
use tokio::time::sleep;
use tracing::{error, info, warn};

use crate::journal::{Journal, Running};
use crate::node::JournalNode;

/// Interval between checks of each journal while a disk is busy.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

const WAITING: &str = "a queued request for this journal";

/// Watches the pending disk operations of a node's journals.
#[derive(Debug)]
pub(crate) struct SlowDiskWatch {
    node: Arc<JournalNode>,
}

impl SlowDiskWatch {
    /// Creates a watcher that does nothing until [`run`](Self::run) is called.
    pub(crate) fn new(node: Arc<JournalNode>) -> Self {
        Self { node }
    }

    /// Watches the disks until the future is dropped.
    pub(crate) async fn run(self) {
        let mut alarms = BTreeMap::<JournalId, Alarms>::new();
        loop {
            let journals = self.node.loaded();
            alarms.retain(|id, _| journals.iter().any(|journal| journal.id() == id));
            for journal in &journals {
                alarms.entry(journal.id().clone()).or_default().check(journal, Instant::now());
            }
            // An operation that starts now will not be reported until the first threshold has
            // passed.
            let is_busy = alarms.values().any(|alarms| alarms.disk.watched.is_some());
            sleep(if is_busy { POLL_INTERVAL } else { STEPS[0] }).await;
        }
    }
}

/// The alarms of one journal.
struct Alarms {
    disk: Alarm,
    queue: Alarm,
}

impl Default for Alarms {
    fn default() -> Self {
        Self { disk: Alarm::of_disk(), queue: Alarm::of_queue() }
    }
}

impl Alarms {
    fn check(&mut self, journal: &Journal, now: Instant) {
        let running = journal.running();
        if let Some(notice) = self.disk.check(running, now) {
            log(journal, notice);
        }
        // Report the queue only if the disk is busy and its current operation has not been
        // reported.
        let queued =
            journal.queued_since().filter(|_| running.is_some() && !self.disk.has_warned());
        let queued = queued.map(|since| Running { since, what: WAITING });
        if let Some(notice @ Notice::Stuck { .. }) = self.queue.check(queued, now) {
            log(journal, notice);
        }
    }
}

fn log(journal: &Journal, notice: Notice) {
    let (id, directory) = (journal.id(), journal.files().root());
    let disk = Mount::containing(directory)
        .map_or_else(|| "an unknown disk".to_owned(), |mount| mount.to_string());
    let directory = directory.display();
    match notice {
        Notice::Stuck { what, took, grave: false } => warn!(journal = %id,
            "slow disk: {what} has not completed after {took:.1?} ({directory} on {disk}). By \
             default, a NameNode waits 20 s for a majority of the JournalNodes \
             (dfs.qjournal.write-txns.timeout.ms)"),
        Notice::Stuck { what, took, grave: true } => error!(journal = %id,
            "slow disk: {what} has not completed after {took:.1?} ({directory} on {disk}). The \
             NameNode is about to exclude this JournalNode; check the disk (dmesg, iostat)"),
        Notice::Back { what, took } => info!(journal = %id,
            "slow disk: {what} finished after {took:.1?} ({directory} on {disk})"),
    }
}

/// The delays after which a pending disk operation is reported. The writer times out after 20
/// seconds.
const STEPS: [Duration; 4] = [
    Duration::from_secs(1),
    Duration::from_secs(5),
    Duration::from_secs(10),
    Duration::from_secs(15),
];

/// Decides when to log a message about a journal's disk.
#[derive(Debug)]
struct Alarm {
    steps: &'static [Duration],
    watched: Option<Running>,
    /// The number of thresholds already reported for the current operation.
    reported: usize,
}

/// A log message about a slow disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Notice {
    /// The operation is still pending.
    Stuck {
        what: &'static str,
        took: Duration,
        /// Whether the writer's request to this node is about to time out.
        grave: bool,
    },
    /// An operation that was reported as stuck has completed. `took` is an upper bound.
    Back { what: &'static str, took: Duration },
}

impl Alarm {
    /// Creates the alarm for the current disk operation.
    fn of_disk() -> Self {
        Self { steps: &STEPS, watched: None, reported: 0 }
    }

    /// Creates the alarm for requests that are queued behind many disk operations, none of which is
    /// slow enough to be reported. This alarm fires later than the disk alarm, because a request
    /// that has waited for a second is logged anyway when it leaves the queue.
    fn of_queue() -> Self {
        Self { steps: &STEPS[1..], ..Self::of_disk() }
    }

    /// Whether the current operation was reported.
    fn has_warned(&self) -> bool {
        self.reported > 0
    }

    /// Checks the current operation.
    fn check(&mut self, running: Option<Running>, now: Instant) -> Option<Notice> {
        if running != self.watched {
            let before = std::mem::replace(&mut self.watched, running);
            let reported = std::mem::take(&mut self.reported);
            if let Some(Running { since, what }) = before.filter(|_| reported > 0) {
                return Some(Notice::Back { what, took: now - since });
            }
        }
        let Running { since, what } = running?;
        let took = now.saturating_duration_since(since);
        let due = self.steps.iter().take_while(|step| took >= **step).count();
        if due <= self.reported {
            return None;
        }
        self.reported = due;
        Some(Notice::Stuck { what, took, grave: due == self.steps.len() })
    }
}

/// The device and mount point of the file system that contains a directory.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{source} mounted at {}", point.display())]
struct Mount {
    point: PathBuf,
    source: String,
}

impl Mount {
    /// Looks up the mount point in this process's current mount table.
    fn containing(directory: &Path) -> Option<Self> {
        let mount = Mounts::of_process().containing(directory)?.clone();
        let source = mount.mount_source.unwrap_or_else(|| "none".to_owned());
        Some(Self { point: mount.mount_point, source })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stuck_disk_is_reported_once_per_step_and_when_it_recovers() {
        let start = Instant::now();
        let running = Some(Running { since: start, what: "appending a batch" });
        let mut alarm = Alarm::of_disk();
        let mut reported = Vec::new();
        for ms in (0..=20_000).step_by(250) {
            if let Some(notice) = alarm.check(running, start + Duration::from_millis(ms)) {
                reported.push((ms, notice));
            }
        }
        let at: Vec<u64> = reported.iter().map(|(ms, _)| *ms).collect();
        assert_eq!(at, [1000, 5000, 10_000, 15_000]);
        let grave = |notice: &Notice| matches!(notice, Notice::Stuck { grave: true, .. });
        assert!(grave(&reported[3].1) && !grave(&reported[2].1));

        let took = Duration::from_millis(20_500);
        let back = Notice::Back { what: "appending a batch", took };
        assert_eq!(alarm.check(None, start + took), Some(back));
        assert_eq!(alarm.check(None, start + 2 * took), None);
    }

    #[test]
    fn stuck_queue_is_reported_later_than_a_stuck_disk_and_also_escalates() {
        let start = Instant::now();
        let waiting = Some(Running { since: start, what: "a request" });
        let mut alarm = Alarm::of_queue();
        let at = |seconds| start + Duration::from_secs(seconds);
        let reported = [1, 5, 10, 15].map(|seconds| alarm.check(waiting, at(seconds)));
        assert_eq!(reported[0], None);
        let graves =
            reported.map(|notice| matches!(notice, Some(Notice::Stuck { grave: true, .. })));
        assert_eq!(graves, [false, false, false, true]);
    }

    #[test]
    fn a_busy_disk_that_recovers_is_not_reported() {
        let start = Instant::now();
        let mut alarm = Alarm::of_disk();
        for ms in (0..60_000).step_by(250) {
            let now = start + Duration::from_millis(ms);
            let running = Some(Running { since: now, what: "appending a batch" });
            assert_eq!(alarm.check(running, now + Duration::from_millis(900)), None);
        }
    }
}
