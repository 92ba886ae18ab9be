use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use journalnode_log::engine::{self, SegmentDamage};
use journalnode_log::storage::paced_file::{Content, ReadPace};
use journalnode_log::types::{JournalId, SegmentFile};
use thiserror::Error;
use tokio::sync::mpsc::Sender;
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard, Semaphore};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use super::check::{Checked, ScrubVerdict, check};
use super::repair::{Repair, Repaired};
use super::{Finding, SegmentRecord};
use crate::index::Index;
use crate::journal::Journal;
use crate::node::JournalNode;
use crate::sync::Peers;

/// The interval between searches for segments that are due for a check. If the scrub interval is
/// shorter, it is used instead.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The delay before a failed check or repair is retried, if no syncer provides an interval.
const DEFAULT_RETRY_INTERVAL: Duration = Duration::from_secs(120);

/// How long the scrub waits for the index before it starts without the index.
const INDEX_OPEN_TIMEOUT: Duration = Duration::from_secs(30);

/// Periodically verifies the finalized segments of every loaded journal, one segment at a time.
///
/// The results are also stored in the index, so they survive a restart. Without an index, every
/// segment is due after a restart, and is verified by its checksums only.
#[derive(Debug)]
pub struct Scrubber {
    node: Arc<JournalNode>,
    options: ScrubOptions,
    pace: Arc<ReadPace>,
    /// The read pacing for on-demand checks that bypass the bandwidth limit.
    unpaced: Arc<ReadPace>,
    /// The results of earlier checks. The lock is held while a segment is checked, so that two
    /// checks never repair the same segment.
    known: Mutex<BTreeMap<JournalId, ScrubState>>,
    /// Held while an on-demand check is running.
    requested: Semaphore,
    stopping: CancellationToken,
}

impl Scrubber {
    /// Creates a scrubber that is inactive until [`run`](Self::run) is called.
    pub fn new(node: Arc<JournalNode>, options: ScrubOptions) -> Self {
        let pace = Arc::new(ReadPace::new(options.bandwidth));
        let unpaced = Arc::new(ReadPace::new(None));
        let (known, stopping) = Default::default();
        let requested = Semaphore::new(1);
        Self { node, options, pace, unpaced, known, requested, stopping }
    }

    /// Checks segments when they are due, until [`stop`](Self::stop).
    pub async fn run(&self) {
        let Some(interval) = self.options.interval else { return };
        self.node.index().opened(INDEX_OPEN_TIMEOUT).await;
        loop {
            let journals = self.node.loaded();
            let is_loaded = |id: &JournalId| journals.iter().any(|journal| journal.id() == id);
            self.known.lock().await.retain(|id, _| is_loaded(id));
            for journal in journals {
                self.scrub(&journal, interval).await;
            }
            let waited =
                self.stopping.run_until_cancelled(sleep(interval.min(POLL_INTERVAL))).await;
            if waited.is_none() {
                return;
            }
        }
    }

    /// Stops [`run`](Self::run), even in the middle of a segment.
    pub fn stop(&self) {
        self.pace.stop();
        self.unpaced.stop();
        self.stopping.cancel();
    }

    /// Locks and returns the scrub results for a journal's segments. The lock excludes other
    /// checks.
    async fn lock_state(&self, journal: &Journal) -> MappedMutexGuard<'_, ScrubState> {
        let id = journal.id();
        let mut known = self.known.lock().await;
        if !known.contains_key(id) {
            known.insert(id.clone(), self.remembered(journal).await);
        }
        MutexGuard::map(known, |known| known.entry(id.clone()).or_default())
    }

    async fn scrub(&self, journal: &Arc<Journal>, interval: Duration) {
        let version = journal.segments_version();
        if self.lock_state(journal).await.is_idle(version) {
            return;
        }
        let segments = journal.finished_segments();
        self.lock_state(journal).await.forget_all_but(&segments);
        for &segment in &segments {
            if self.stopping.is_cancelled() {
                return;
            }
            let mut known = self.lock_state(journal).await;
            if known.is_due(segment, interval) {
                self.scrub_segment(journal, &mut known, segment, &self.pace).await;
            }
        }
        let mut known = self.lock_state(journal).await;
        known.become_idle(version, &segments, interval);
        if !known.unreadable.is_empty() {
            // A segment that was purged during this pass is not a fault.
            let remaining = journal.finished_segments();
            known.unreadable.retain(|segment, _| remaining.binary_search(segment).is_ok());
        }
        journal.failed_parts.record("the scrubber", known.unreadable.values().next());
    }

    async fn scrub_segment(
        &self,
        journal: &Arc<Journal>,
        known: &mut ScrubState,
        segment: SegmentFile,
        pace: &Arc<ReadPace>,
    ) -> Finding {
        let peers = self.node.peers(journal);
        let peers = peers.as_deref();
        let record = match known.good.get(&segment) {
            Some(record) => Some(record.clone()),
            None => self.index(journal, move |index, id| index.segment_record(id, segment)).await,
        };
        let checked = self.check_twice(journal, segment, record.as_ref(), pace).await;
        if !matches!(checked.verdict, ScrubVerdict::Stopped) {
            journal.scrub_metrics().checked(checked.bytes);
        }
        known.unreadable.remove(&segment);
        match checked.verdict {
            ScrubVerdict::Sound(found) => {
                self.note_sound(journal, segment).await;
                let record = found.clone();
                self.index(journal, move |index, id| index.put_segment_record(id, &record)).await;
                known.good.insert(segment, found);
                known.later.remove(&segment);
                Finding::Sound
            }
            ScrubVerdict::Damaged(damage, content) => {
                known.idle_until = None;
                let ours = content.as_ref().map(Content::identity);
                let repair = Repair { journal, peers, segment, record: record.as_ref(), ours };
                let finding = self.heal(repair, &damage).await;
                if finding.is_open() {
                    known.later.insert(segment, Instant::now() + pause(peers));
                } else {
                    self.index(journal, move |index, id| index.forget_segment(id, segment)).await;
                    known.good.remove(&segment);
                }
                finding
            }
            ScrubVerdict::Unknown(why) => {
                warn!(journal = %journal.id(), "cannot check {segment}: {why}");
                if checked.bytes == 0 {
                    known.unreadable.insert(segment, why.clone());
                }
                known.idle_until = None;
                known.later.insert(segment, Instant::now() + pause(peers));
                Finding::Unknown(why)
            }
            ScrubVerdict::Stopped => Finding::Stopped,
        }
    }

    /// Returns the results that earlier processes stored for a journal's segments.
    async fn remembered(&self, journal: &Journal) -> ScrubState {
        let records = self.index(journal, Index::segment_records).await;
        let named =
            |record: SegmentRecord| (SegmentFile::finalized(record.first, record.last), record);
        ScrubState { good: records.into_iter().map(named).collect(), ..ScrubState::default() }
    }

    /// Reads or writes the index, which may block on disk I/O.
    async fn index<T: Default + Send + 'static>(
        &self,
        journal: &Journal,
        ask: impl FnOnce(&Index, &JournalId) -> T + Send + 'static,
    ) -> T {
        let (index, id) = (self.node.index().clone(), journal.id().clone());
        spawn_blocking(move || ask(&index, &id)).await.unwrap_or_default()
    }

    /// Checks a segment, and repeats the check if the segment seems damaged. Faulty memory or a bad
    /// cable causes a transient error, whereas corruption on disk is persistent.
    async fn check_twice(
        &self,
        journal: &Arc<Journal>,
        segment: SegmentFile,
        record: Option<&SegmentRecord>,
        pace: &Arc<ReadPace>,
    ) -> Checked {
        let first = self.check(journal, segment, record, pace).await;
        match &first.verdict {
            ScrubVerdict::Damaged(damage, _) => {
                let second = self.check(journal, segment, record, pace).await;
                if matches!(second.verdict, ScrubVerdict::Sound(_)) {
                    warn!(journal = %journal.id(), "{segment} appeared damaged on the first read \
                        ({}), but was intact on the second; check this host's memory, cables and \
                        disk controller", damage.what);
                }
                second
            }
            _ => first,
        }
    }

    async fn check(
        &self,
        journal: &Arc<Journal>,
        segment: SegmentFile,
        record: Option<&SegmentRecord>,
        pace: &Arc<ReadPace>,
    ) -> Checked {
        let (files, pace) = (journal.files().clone(), Arc::clone(pace));
        let record = record.cloned();
        let checked = spawn_blocking(move || check(&files, segment, record.as_ref(), &pace)).await;
        checked.unwrap_or_else(|panic| Checked {
            bytes: 0,
            verdict: ScrubVerdict::Unknown(format!("the check failed unexpectedly: {panic}")),
        })
    }

    async fn heal(&self, repair: Repair<'_>, damage: &SegmentDamage) -> Finding {
        let Repair { journal, segment, .. } = repair;
        let damaged = |not_healed| Finding::Damaged { what: damage.what.clone(), not_healed };
        match journal.change(|state, _| engine::note_damaged(state, segment, damage)).await {
            Ok(true) => {}
            Ok(false) => return Finding::Gone,
            Err(failure) => {
                error!(journal = %journal.id(), "cannot mark {segment} as damaged: {failure}");
                return damaged(Some(failure.to_string()));
            }
        }
        match self.stopping.run_until_cancelled(repair.run()).await {
            Some(Ok(Repaired::Healed)) => {
                journal.scrub_metrics().healed();
                damaged(None)
            }
            Some(Ok(Repaired::NotNeeded)) => {
                info!(journal = %journal.id(), "{segment} matches a peer's copy and does not need \
                    to be repaired");
                self.note_sound(journal, segment).await;
                Finding::NotRecorded
            }
            Some(Err(why)) => {
                error!(journal = %journal.id(), segment = segment.first.0,
                    "cannot repair {segment}: {why}; the repair will be retried");
                damaged(Some(why))
            }
            None => damaged(Some("the process is shutting down".to_owned())),
        }
    }

    async fn note_sound(&self, journal: &Arc<Journal>, segment: SegmentFile) {
        if let Err(failure) = journal.change(|state, _| engine::note_sound(state, segment)).await {
            warn!(journal = %journal.id(),
                "{segment} is intact, but is still marked as damaged: {failure}");
        }
    }
}

fn pause(peers: Option<&Peers>) -> Duration {
    peers.map_or(DEFAULT_RETRY_INTERVAL, |peers| peers.interval)
}

/// The maximum interval between searches for segments to check while nothing changes.
const MAX_IDLE_INTERVAL: Duration = Duration::from_secs(120);

/// The results for one journal's segments.
#[derive(Debug, Default)]
struct ScrubState {
    good: BTreeMap<SegmentFile, SegmentRecord>,
    /// The earliest retry time of each postponed segment.
    later: BTreeMap<SegmentFile, Instant>,
    /// The error of each segment that its last check could not read at all.
    unreadable: BTreeMap<SegmentFile, String>,
    /// The version of the segment list, and the time until which no segment needs a check unless
    /// the list changes.
    idle_until: Option<(u64, Instant)>,
}

impl ScrubState {
    fn forget_all_but(&mut self, segments: &[SegmentFile]) {
        let here = |segment: &SegmentFile| segments.binary_search(segment).is_ok();
        self.good.retain(|segment, _| here(segment));
        self.later.retain(|segment, _| here(segment));
    }

    /// Whether the search for segments to check can be skipped because none is due yet. This avoids
    /// a pass over as many as 100,000 segments.
    fn is_idle(&self, version: u64) -> bool {
        self.idle_until.is_some_and(|(same, until)| same == version && Instant::now() < until)
    }

    /// Suspends the search for due segments. The pause lasts at most [`MAX_IDLE_INTERVAL`], because
    /// the age of a check depends on the wall clock, which can jump. There is no pause if a segment
    /// was replaced and must be checked again.
    fn become_idle(&mut self, version: u64, segments: &[SegmentFile], interval: Duration) {
        let known = |one: &SegmentFile| self.good.contains_key(one) || self.later.contains_key(one);
        if !segments.iter().all(known) {
            self.idle_until = None;
            return;
        }
        let now = Instant::now();
        let oldest = self.good.values().map(|record| record.checked_at).min();
        let left = oldest.map_or(interval, |oldest| {
            interval.saturating_sub(SystemTime::now().duration_since(oldest).unwrap_or_default())
        });
        let retry = self.later.values().min().copied().unwrap_or(now + MAX_IDLE_INTERVAL);
        self.idle_until = Some((version, retry.min(now + left.min(MAX_IDLE_INTERVAL))));
    }

    fn is_due(&self, segment: SegmentFile, interval: Duration) -> bool {
        if let Some(later) = self.later.get(&segment) {
            return *later <= Instant::now();
        }
        let Some(record) = self.good.get(&segment) else { return true };
        // If the clock was set back, the segment is due.
        let age = SystemTime::now().duration_since(record.checked_at);
        age.map_or(true, |age| age >= interval)
    }
}

/// Options of the periodic scrub.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScrubOptions {
    /// `dfs.journalnode.scrub.interval`: the maximum age of a segment's last check; `None` disables
    /// the periodic scrub.
    pub interval: Option<Duration>,
    /// `dfs.journalnode.scrub.bandwidthPerSec`: the bytes per second that all scrubs of the process
    /// may read; `None` for no limit.
    pub bandwidth: Option<u64>,
}

/// The minimum time between two progress reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// A report to the caller that requested a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScrubEvent {
    /// The progress so far.
    Progress {
        /// Segments checked.
        done: u64,
        /// Total number of segments to check.
        of: u64,
        /// Bytes read so far.
        bytes: u64,
    },
    /// A segment that is damaged or could not be checked.
    Found(JournalId, SegmentFile, Finding),
    /// The check is complete.
    Ended(ScrubTotals),
}

/// The totals of a check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubTotals {
    /// Segments checked.
    pub segments: u64,
    /// Bytes read.
    pub bytes: u64,
    /// Segments found damaged, including the repaired segments.
    pub damaged: u64,
    /// Damaged segments that a peer's copy has replaced.
    pub healed: u64,
    /// Segments that could not be verified.
    pub unknown: u64,
}

impl ScrubTotals {
    fn add(&mut self, finding: &Finding, bytes: u64) {
        self.segments += 1;
        self.bytes += bytes;
        match finding {
            Finding::Damaged { not_healed, .. } => {
                self.damaged += 1;
                self.healed += u64::from(not_healed.is_none());
            }
            Finding::Unknown(_) => self.unknown += 1,
            Finding::Sound | Finding::NotRecorded | Finding::Gone | Finding::Stopped => {}
        }
    }

    fn progress(&self, of: u64) -> ScrubEvent {
        ScrubEvent::Progress { done: self.segments, of, bytes: self.bytes }
    }
}

/// The reason why a check cannot start now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum NotChecked {
    /// Another check is running.
    #[error("another on-demand scrub is already running; wait for it to finish")]
    Running,
}

impl Scrubber {
    /// Checks all finalized segments of these journals now, in addition to the periodic scrub. The
    /// bandwidth limit applies unless `unpaced` is set. Returns early if the receiver of the events
    /// is dropped.
    pub async fn check_now(
        &self,
        journals: &[Arc<Journal>],
        unpaced: bool,
        events: &Sender<ScrubEvent>,
    ) -> Result<(), NotChecked> {
        let _one_at_a_time = self.requested.try_acquire().map_err(|_| NotChecked::Running)?;
        let work: Vec<_> = journals
            .iter()
            .flat_map(|journal| journal.finished_segments().into_iter().map(move |s| (journal, s)))
            .collect();
        let (of, mut totals) = (work.len() as u64, ScrubTotals::default());
        let pace = if unpaced { &self.unpaced } else { &self.pace };
        let mut next_report = Instant::now();
        for (journal, segment) in work {
            if events.is_closed() || self.stopping.is_cancelled() {
                return Ok(());
            }
            if next_report <= Instant::now() {
                let _ = events.send(totals.progress(of)).await;
                next_report = Instant::now() + REPORT_INTERVAL;
            }
            let mut known = self.lock_state(journal).await;
            // No other check adds to this counter while `known` is held.
            let before = journal.scrub_metrics().bytes_checked();
            let finding = self.scrub_segment(journal, &mut known, segment, pace).await;
            totals.add(&finding, journal.scrub_metrics().bytes_checked() - before);
            drop(known);
            if matches!(finding, Finding::Damaged { .. } | Finding::Unknown(_)) {
                let found = ScrubEvent::Found(journal.id().clone(), segment, finding);
                let _ = events.send(found).await;
            }
        }
        let _ = events.send(totals.progress(of)).await;
        let _ = events.send(ScrubEvent::Ended(totals)).await;
        Ok(())
    }
}
