//! The archiver's last report about a journal.

use std::time::Duration;

use hadoop_peers::state::{ArchiverStatus, PartFailure};
use journalnode_log::storage::JournalFiles;
use journalnode_log::storage::disk::Blocking;
use journalnode_log::types::JournalId;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::debug;

/// The minimum interval between two writes of the archiver's report to disk. After a restart with
/// no archiver running, the reported age of the backup may be too high by up to this interval.
const STORE_INTERVAL_MS: u64 = 60_000;

/// The time after which an archiver that has never worked is assumed to have been stopped.
const START_FAILURE_TTL: Duration = Duration::from_secs(300);

/// The archiver's last report. It is saved to disk, so that a stalled backup is still reported
/// after the JournalNode restarts.
#[derive(Debug)]
pub(crate) struct BackupReports {
    id: JournalId,
    files: JournalFiles,
    blocking: Blocking,
    reports: Mutex<Reports>,
}

#[derive(Debug, Default)]
struct Reports {
    newest: Option<ArchiverStatus>,
    /// The timestamp of the report that was last written to disk.
    stored_ms: Option<u64>,
    was_file_read: bool,
    /// The error of an archiver that has not completed a pass, and the time of that report.
    start_failure: Option<(PartFailure, Instant)>,
}

impl BackupReports {
    pub(super) fn new(id: JournalId, files: JournalFiles, blocking: Blocking) -> Self {
        Self { id, files, blocking, reports: Mutex::default() }
    }

    /// Records the error of an archiver that has not completed a pass since it started.
    pub(crate) fn record_start_failure(&self, cause: &str) {
        self.reports.lock().start_failure =
            Some((PartFailure::new("the backup", cause), Instant::now()));
    }

    /// Returns the recent error of an archiver that has not completed a pass since it started.
    pub(crate) fn start_failure(&self) -> Option<PartFailure> {
        let (failure, reported_at) = self.reports.lock().start_failure.clone()?;
        (reported_at.elapsed() < START_FAILURE_TTL).then_some(failure)
    }

    /// Records the report of an archiver.
    pub(crate) async fn record(&self, status: ArchiverStatus) {
        {
            let mut reports = self.reports.lock();
            reports.newest = Some(status.clone());
            reports.start_failure = None;
            if reports
                .stored_ms
                .is_some_and(|at_ms| status.archive.at_ms.abs_diff(at_ms) < STORE_INTERVAL_MS)
            {
                return;
            }
            reports.stored_ms = Some(status.archive.at_ms);
        }
        let content = serde_json::to_vec_pretty(&status).unwrap_or_default();
        let files = self.files.clone();
        let write = self.blocking.run_apart(move || files.write_backup_report(&content));
        if let Ok(Err(error)) = write.await {
            debug!(journal = %self.id, "cannot store the archiver's report: {error}");
        }
    }

    /// Returns the last report of an archiver.
    pub(crate) fn latest(&self) -> Option<ArchiverStatus> {
        if !self.reports.lock().was_file_read {
            let content = self.files.backup_report().ok().flatten();
            let stored = content.and_then(|content| serde_json::from_slice(&content).ok());
            let mut reports = self.reports.lock();
            reports.was_file_read = true;
            reports.newest = reports.newest.take().or(stored);
        }
        self.reports.lock().newest.clone()
    }
}
