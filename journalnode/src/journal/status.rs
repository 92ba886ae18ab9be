use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use hadoop_peers::state::{FinalizedSegment, Standing, full_disk};
use journalnode_log::engine::{SegmentDamage, State};
use journalnode_log::storage::PREALLOCATION_BYTES;
use journalnode_log::storage::disk::{Disk, RealDisk};
use journalnode_log::types::{Epoch, JournalId, SegmentFile, StorageInfo, TxId};
use rustix::fs::statvfs;

use super::{Blocking, Journal, Running, Writer};
use crate::metrics::ScrubMetrics;

/// A snapshot of a journal's status, for operators and monitoring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalStatus {
    /// The journal's name.
    pub id: JournalId,
    /// The journal's directory.
    pub directory: PathBuf,
    /// The namespace; `None` if the journal is not formatted.
    pub info: Option<StorageInfo>,
    /// The promised epoch. Requests with a lower epoch are rejected.
    pub last_promised_epoch: Epoch,
    /// The epoch of the last writer that started a segment.
    pub last_writer_epoch: Epoch,
    /// The last transaction that is known to be committed on this node.
    pub committed_txid: Option<TxId>,
    /// The last transaction that readers may see.
    pub highest_written: TxId,
    /// The number of transactions between the end of this node's log and the last transaction known
    /// to be committed.
    pub lag_txns: i64,
    /// First transaction of the segment being written.
    pub open_segment: Option<TxId>,
    /// The number of segments, including the open segment.
    pub segments: usize,
    /// Segments that were closed because the disk failed, with the error that it reported.
    pub failed_segments: Vec<(TxId, String)>,
    /// Damaged finalized segments, each with a description of the damage.
    pub damaged_segments: Vec<(SegmentFile, SegmentDamage)>,
    /// The progress of a node that lost its directory and is rejoining; otherwise `None`.
    pub rejoin: Option<RejoinProgress>,
    /// The disk operation that is in progress, if any.
    pub running: Option<Running>,
    /// The time at which the oldest waiting request joined the queue.
    pub queued_since: Option<Instant>,
    /// Whether the journal is in sync with its writer, idle, waiting for a writer, or excluded.
    pub standing: Standing,
    /// The time until the journal counts as idle if no request arrives.
    pub idle_in: Duration,
    /// The last writer that sent a request since the process started.
    pub writer: Option<Writer>,
    /// The time of the last batch since the process started.
    pub last_write: Option<SystemTime>,
    /// The free space below which the node warns, in bytes.
    pub reserve_bytes: u64,
    /// The reason why the journal accepts no more changes; `None` if it accepts them.
    pub out_of_service: Option<String>,
    /// The size of the records in the edits cache, in bytes; `None` if the cache is disabled.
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
            standing: Standing::Idle,
            idle_in: Duration::ZERO,
            writer: None,
            last_write: None,
            reserve_bytes: state.reserve_bytes,
            running: None,
            queued_since: None,
            out_of_service: state.out_of_service.clone(),
            cache_bytes: state.cache.as_ref().map(|cache| cache.size_bytes()),
        }
    }

    /// Whether the writer has excluded this node until the next segment starts.
    pub fn is_excluded(&self) -> bool {
        self.standing == Standing::Excluded
    }

    /// Queries the free space of the journal's file system as `df` shows it, in bytes; `None` if
    /// unknown. While root can still use the reserved blocks, the disk is not reported as full.
    pub fn free_space_bytes(&self) -> Option<u64> {
        let here = self.directory.ancestors().find(|directory| directory.exists())?;
        let usable = RealDisk.free_space_bytes(here).ok()?;
        let shown_by_df = statvfs(here).map(|stat| stat.f_bavail.saturating_mul(stat.f_frsize));
        Some(usable.min(shown_by_df.ok()?.max(self.required_bytes())))
    }

    /// Returns the free space below which the disk counts as full. A reserve of 0 disables the
    /// check, for file systems that do not report their free space.
    pub(crate) fn required_bytes(&self) -> u64 {
        self.reserve_bytes.min(PREALLOCATION_BYTES as u64)
    }

    /// Queries the free space, and returns a description of the problem if the disk has no room for
    /// another segment.
    pub fn full_disk(&self) -> Option<String> {
        full_disk(self.free_space_bytes(), Some(self.required_bytes()))
    }

    /// Returns how long this journal has made no progress: the age of the unfinished disk operation
    /// or of the oldest queued request, whichever is greater.
    pub fn stalled_for(&self, now: Instant) -> Duration {
        let since = self.running.map(|running| running.since).into_iter().chain(self.queued_since);
        since.min().map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }

    /// Whether the journal is formatted.
    pub fn is_formatted(&self) -> bool {
        self.info.is_some()
    }
}

/// A summary of a journal that is enough to detect changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct JournalSummary {
    /// The number of edits files, and the first and last file. These values are enough to detect a
    /// change in the file list.
    pub(crate) files: (usize, Option<SegmentFile>, Option<SegmentFile>),
    /// First transaction of the segment being written.
    pub(crate) open: Option<TxId>,
    /// The last transaction that readers may see.
    pub(crate) highest_written: TxId,
}

/// Provides the journal data that the index needs.
impl Journal {
    /// Returns a summary of the current state. The call is cheap.
    pub(crate) fn summary(&self) -> JournalSummary {
        let state = self.state.read();
        let segments = &state.segments;
        JournalSummary {
            files: (segments.len(), segments.first().copied(), segments.last().copied()),
            open: state.open.map(|open| open.first),
            highest_written: state.highest_written,
        }
    }

    /// Returns the edits files, oldest first.
    pub(crate) fn segments(&self) -> Vec<SegmentFile> {
        self.state.read().segments.iter().copied().collect()
    }

    /// Returns the newest finalized segment, with the age of its file. This call may block.
    pub(crate) fn last_finalized(&self) -> Option<FinalizedSegment> {
        let file =
            self.state.read().segments.iter().rfind(|file| !file.is_in_progress()).copied()?;
        let path = self.status().directory.join("current").join(file.to_string());
        let written = path.metadata().and_then(|metadata| metadata.modified()).ok();
        Some(FinalizedSegment {
            first_txid: u64::try_from(file.first.0).ok()?,
            last_txid: u64::try_from(file.last?.0).ok()?,
            age_ms: written.and_then(|at| u64::try_from(at.elapsed().ok()?.as_millis()).ok()),
        })
    }

    /// Returns the namespace; `None` if the journal is not formatted.
    pub(crate) fn namespace(&self) -> Option<StorageInfo> {
        self.state.read().info.clone()
    }
}

/// Provides the journal data that is needed for scrubbing and for rejoining the quorum.
impl Journal {
    /// Returns the finalized segments, oldest first.
    pub fn finished_segments(&self) -> Vec<SegmentFile> {
        let state = self.state.read();
        state.segments.iter().filter(|file| !file.is_in_progress()).copied().collect()
    }

    /// Returns a counter that increases whenever a segment is added or removed.
    pub(crate) fn segments_version(&self) -> u64 {
        self.state.read().segments.version()
    }

    /// Returns the scrubber's metrics for this journal.
    pub fn scrub_metrics(&self) -> &ScrubMetrics {
        &self.events.metrics.scrub
    }

    /// Returns the setting that selects the thread for blocking disk calls.
    pub(crate) fn blocking(&self) -> Blocking {
        self.options.blocking
    }

    pub(super) fn rejoin_progress(&self) -> Option<RejoinProgress> {
        let waiting_for = self.catch_up.rejoin_obstacle()?;
        let [segments, needed] = self.events.metrics.back_fill();
        Some(RejoinProgress { waiting_for, segments, needed })
    }
}

/// The progress of a node that lost its directory and is rejoining.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RejoinProgress {
    /// The reason why the node cannot rejoin yet.
    pub waiting_for: String,
    /// The number of segments fetched so far.
    pub segments: u64,
    /// The number of segments that are known to be needed.
    pub needed: u64,
}
