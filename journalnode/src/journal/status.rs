use std::path::PathBuf;
use std::sync::PoisonError;
use std::time::{Duration, Instant, SystemTime};

use hadoop_common::overview;
use tokio::sync::watch;

use super::{Blocking, Journal, Running, Writer, WriterRelation};
use crate::engine::{Failure, Refusal, SegmentDamage, State};
use crate::metrics::ScrubMetrics;
use crate::types::{Epoch, JournalId, SegmentFile, StorageInfo, TxId};

/// The status of a journal at one moment, for operators and monitoring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalStatus {
    /// Its name.
    pub id: JournalId,
    /// Its directory.
    pub directory: PathBuf,
    /// Returns its namespace; `None` if it is not formatted.
    pub info: Option<StorageInfo>,
    /// No lower epoch is served.
    pub last_promised_epoch: Epoch,
    /// The epoch that last started a segment.
    pub last_writer_epoch: Epoch,
    /// The last transaction that it knows to be committed.
    pub committed_txid: Option<TxId>,
    /// The last transaction that readers may see.
    pub highest_written: TxId,
    /// The number of transactions between the end of its log and the last one that it knows to be
    /// committed.
    pub lag_txns: i64,
    /// First transaction of the segment being written.
    pub open_segment: Option<TxId>,
    /// The number of segments, the one being written included.
    pub segments: usize,
    /// Segments that were closed because the disk failed, with the error that it reported.
    pub failed_segments: Vec<(TxId, String)>,
    /// Damaged finished segments, each with a description of the damage.
    pub damaged_segments: Vec<(SegmentFile, SegmentDamage)>,
    /// The progress of a node that lost its directory and is rejoining; `None` for any other.
    pub rejoin: Option<RejoinProgress>,
    /// The effect that the disk has not finished, if there is one.
    pub running: Option<Running>,
    /// The time since which the oldest waiting request has been in the queue.
    pub queued_since: Option<Instant>,
    /// Whether a writer continues without this node, until the next segment starts.
    pub out_of_step: bool,
    /// Its relation to its writer.
    pub standing: WriterRelation,
    /// The last writer that asked for something since the process started.
    pub writer: Option<Writer>,
    /// The time of the last batch since the process started.
    pub last_write: Option<SystemTime>,
    /// The space that must stay free for a new segment to start, in bytes.
    pub reserve_bytes: u64,
    /// The reason why the journal accepts no more changes; `None` if it accepts them.
    pub out_of_service: Option<String>,
    /// Bytes of records in the edits cache; `None` without one.
    pub cache_bytes: Option<usize>,
}

impl JournalStatus {
    pub(super) fn from_state(id: &JournalId, state: &State) -> Self {
        Self {
            id: id.clone(),
            directory: state.directory.clone(),
            info: state.info.clone(),
            last_promised_epoch: state.last_promised_epoch,
            last_writer_epoch: state.last_writer_epoch,
            committed_txid: state.committed_txid,
            highest_written: state.highest_written,
            lag_txns: state.lag_txns(),
            open_segment: state.open.map(|open| open.first),
            segments: state.segments.len(),
            failed_segments: state.failed_segments.clone().into_iter().collect(),
            damaged_segments: state.damaged_segments.clone().into_iter().collect(),
            rejoin: None,
            out_of_step: false,
            standing: WriterRelation::Idle,
            writer: None,
            last_write: None,
            reserve_bytes: state.reserve_bytes,
            running: None,
            queued_since: None,
            out_of_service: state.out_of_service.clone(),
            cache_bytes: state.cache.as_ref().map(|cache| cache.size_bytes()),
        }
    }

    /// Returns the free space of its file system in bytes; `None` if unknown. Reads it from the
    /// system.
    pub fn free_space_bytes(&self) -> Option<u64> {
        let here = self.directory.ancestors().find(|directory| directory.exists())?;
        let stat = rustix::fs::statvfs(here).ok()?;
        Some(stat.f_bavail.saturating_mul(stat.f_frsize))
    }

    /// Returns what is wrong with its disk if that has no room for another segment. Reads the free
    /// space from the system.
    pub fn full_disk(&self) -> Option<String> {
        let (free_bytes, reserve_bytes) = (self.free_space_bytes(), Some(self.reserve_bytes));
        let node = overview::JournalNode { free_bytes, reserve_bytes, ..Default::default() };
        node.full_disk()
    }

    /// Returns how long this journal has made no progress: the age of the unfinished effect, or of
    /// the request that has waited longest.
    pub fn stalled_for(&self, now: Instant) -> Duration {
        let since = self.running.map(|running| running.since).into_iter().chain(self.queued_since);
        since.min().map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }

    /// Whether it has been formatted.
    pub fn is_formatted(&self) -> bool {
        self.info.is_some()
    }
}

/// The progress of a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The last transaction that readers may see. 0 in an empty journal.
    pub highest_written: TxId,
    /// The last one of those that this node knows to be committed; `None` before the first.
    pub committed: Option<TxId>,
}

impl Progress {
    fn from_state(state: &State) -> Self {
        Self { highest_written: state.highest_written, committed: state.committed_and_served() }
    }
}

impl Default for Progress {
    fn default() -> Self {
        Self { highest_written: TxId(0), committed: None }
    }
}

impl Journal {
    /// Follows how far the journal has come. Changes show after they are durable; several in a
    /// row may show as one.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        // Subscribe first: a commit after this point then sends a notification itself.
        let listener = self.progress.subscribe();
        self.publish_progress();
        listener
    }

    /// Publishes the progress of the journal to its subscribers, if any. The state must not be
    /// locked.
    pub(super) fn publish_progress(&self) {
        if self.progress.receiver_count() == 0 {
            return;
        }
        // Read the state in here, so that an older one never replaces a newer one.
        self.progress.send_if_modified(|published| {
            let now = Progress::from_state(&self.state());
            std::mem::replace(published, now) != now
        });
    }
}

/// A summary of a journal that is enough to detect changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct JournalSummary {
    /// The edits files, as far as two lists of them ever differ.
    pub(crate) files: (usize, Option<SegmentFile>, Option<SegmentFile>),
    /// First transaction of the segment being written.
    pub(crate) open: Option<TxId>,
    /// The last transaction that readers may see.
    pub(crate) highest_written: TxId,
}

/// Provides the data that the index needs of a journal.
impl Journal {
    /// Returns a summary of the present state, cheaply.
    pub(crate) fn summary(&self) -> JournalSummary {
        let state = self.state();
        let segments = &state.segments;
        JournalSummary {
            files: (segments.len(), segments.first().copied(), segments.last().copied()),
            open: state.open.map(|open| open.first),
            highest_written: state.highest_written,
        }
    }

    /// Returns its edits files, oldest first.
    pub(crate) fn segments(&self) -> Vec<SegmentFile> {
        self.state().segments.iter().copied().collect()
    }

    /// Its namespace; `None` if it is not formatted.
    pub(crate) fn namespace(&self) -> Option<StorageInfo> {
        self.state().info.clone()
    }
}

/// Provides the data that the scrub and the rejoin of a blank node need of a journal.
impl Journal {
    /// Returns its finished segments, oldest first.
    pub fn finished_segments(&self) -> Vec<SegmentFile> {
        let state = self.state();
        state.segments.iter().filter(|file| !file.is_in_progress()).copied().collect()
    }

    /// Grows whenever a segment comes or goes.
    pub(crate) fn segments_version(&self) -> u64 {
        self.state().segments.version()
    }

    /// Returns the counters of its scrub.
    pub fn scrub_metrics(&self) -> &ScrubMetrics {
        &self.scrub_metrics
    }

    /// Selects the thread that runs blocking disk calls.
    pub(crate) fn blocking(&self) -> Blocking {
        self.options.blocking
    }

    /// Refuses a segment that cannot be read to its end. A reader gets it from another node, and a
    /// peer that does not verify fetched segments must not get it at all.
    pub(super) fn check_readable(&self, file: SegmentFile) -> Result<(), Failure> {
        match self.state().withheld(file) {
            Some(damage) => {
                Err(Refusal::SegmentDamaged { segment: file, what: damage.what.clone() }.into())
            }
            None => Ok(()),
        }
    }

    /// Sets the reason why a blank journal has to wait.
    pub(crate) fn note_rejoin(&self, waiting_for: String) {
        *self.rejoin.lock().unwrap_or_else(PoisonError::into_inner) = Some(waiting_for);
    }

    pub(super) fn rejoin_progress(&self) -> Option<RejoinProgress> {
        let waiting_for = self.rejoin.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        let [segments, needed] = self.metrics.back_fill();
        Some(RejoinProgress { waiting_for, segments, needed })
    }
}

/// The progress of a node that lost its directory and is rejoining.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RejoinProgress {
    /// The reason why it has to wait, as text.
    pub waiting_for: String,
    /// Segments that were fetched.
    pub segments: u64,
    /// Segments that are known to be needed.
    pub needed: u64,
}
