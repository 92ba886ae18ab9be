//! All journals of one JournalNode. Each journal is loaded on its first request.

mod edits_directories;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::future::join_all;
use hadoop_peers::state::{FailedParts, ShutdownPhase};
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::engine::Failure;
use journalnode_log::storage::disk::Disk;
use journalnode_log::types::{BadJournalId, JournalId};
use parking_lot::{Mutex, MutexGuard};
use thiserror::Error;
use tokio::sync::OnceCell;
use tokio::time::Instant;
use tracing::{error, info, warn};

use crate::index::{Index, Journals};
use crate::journal::{
    Blocking, ExportError, ExportedJournal, Hints, HintsCell, Journal, JournalOptions, WriterSigns,
};
use crate::sync::{Peers, RejoinMode, Syncers};

pub(crate) use edits_directories::is_in_private_tmp;
pub use edits_directories::{DirectoryError, EditsDirectories, check_edits_directory};

/// The maximum number of journals in memory.
const MAX_JOURNALS: usize = 4096;

/// Clients can request any journal name. Once this many journals are in memory, those that are
/// unformatted and unused are evicted.
const EVICTION_THRESHOLD: usize = 64;

/// All journals of this process.
#[derive(Debug)]
pub struct JournalNode {
    directories: Arc<EditsDirectories>,
    disk: Arc<dyn Disk>,
    fetcher: Arc<SegmentFetcher>,
    options: JournalOptions,
    syncers: Option<Arc<Syncers>>,
    index: Index,
    hints: Arc<HintsCell>,
    journals: Mutex<BTreeMap<JournalId, Arc<JournalSlot>>>,
    started: Instant,
    /// Set when another process has taken over. No further journals are loaded.
    left: AtomicBool,
    shutdown_phase: Mutex<ShutdownPhase>,
    /// The number by which this process recognizes its own report.
    pub(crate) instance: u32,
    /// The failed parts that all journals share.
    pub(crate) failed_parts: FailedParts,
    /// Set if the configuration forbids this node to request edit log rolls.
    pub(crate) are_roll_requests_off: AtomicBool,
    /// Set while the inspection service has its socket.
    pub(crate) is_inspect_listening: AtomicBool,
}

/// The slot for a journal, which is filled when the journal is loaded.
#[derive(Debug, Default)]
struct JournalSlot {
    journal: OnceCell<Arc<Journal>>,
    /// Held until an attempt to load the journal has finished, even if its caller is cancelled.
    loading: Arc<tokio::sync::Mutex<()>>,
    /// The reason why the last attempt to load the journal failed.
    failure: Mutex<Option<String>>,
}

/// The reason why a journal is not available.
#[derive(Debug, Error)]
pub enum NodeError {
    /// The journal's name is invalid.
    #[error(transparent)]
    BadId(#[from] BadJournalId),
    /// The journal's directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// Too many different journals were requested.
    #[error("cannot load another journal: the limit of {MAX_JOURNALS} journals has been reached")]
    TooMany,
    /// Another process has taken over the journals.
    #[error("this JournalNode process is handing over to a new process")]
    Left,
    /// The journal could not be loaded, refused the request, or had a disk failure.
    #[error(transparent)]
    Journal(#[from] Failure),
}

impl JournalNode {
    /// Creates a node with no journal loaded.
    pub fn new(
        directories: EditsDirectories,
        disk: Arc<dyn Disk>,
        fetcher: Arc<SegmentFetcher>,
        options: JournalOptions,
    ) -> Self {
        Self {
            directories: Arc::new(directories),
            disk,
            fetcher,
            options,
            syncers: None,
            index: Index::off(),
            hints: Arc::default(),
            journals: Mutex::default(),
            started: Instant::now(),
            left: AtomicBool::new(false),
            shutdown_phase: Mutex::default(),
            instance: rand::random(),
            failed_parts: FailedParts::default(),
            are_roll_requests_off: AtomicBool::new(false),
            is_inspect_listening: AtomicBool::new(false),
        }
    }

    /// Adds the syncers, which keep the journals in sync with their peers.
    #[must_use]
    pub fn with_syncers(self, syncers: Arc<Syncers>) -> Self {
        Self { syncers: Some(syncers), ..self }
    }

    /// Returns how this node would get the journal of this name back if it were lost.
    pub(crate) fn rejoin_mode(&self, name: &str) -> RejoinMode {
        let Some(syncers) = &self.syncers else { return RejoinMode::Unavailable };
        syncers.rejoin_mode(self.loaded_by_name(name).as_ref())
    }

    /// Adds an index, which tracks the journals' segments and provides position hints to readers.
    #[must_use]
    pub fn with_index(self, index: Index) -> Self {
        self.set_hints(Arc::new(index.clone()));
        Self { index, ..self }
    }

    /// Returns the index of this node's journals.
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// Sets the source of hints about segments for all journals, loaded or not. Only the first call
    /// has an effect.
    pub fn set_hints(&self, hints: Arc<dyn Hints>) {
        let _ = self.hints.set(hints);
    }

    /// Returns the journal with this name, loading it on the first request
    /// (`JournalNode.getOrCreateJournal`). If loading fails, the next request tries again. A hung
    /// disk does not block the other futures of the calling task.
    pub async fn journal(
        &self,
        name: &str,
        nameservice: Option<&str>,
    ) -> Result<Arc<Journal>, NodeError> {
        let id = JournalId::new(name)?;
        let journal = match self.loaded_journal(&id) {
            Some(journal) => journal,
            None => self.load(id, None, nameservice).await?,
        };
        Ok(self.touched(journal, nameservice))
    }

    /// Like [`journal`](Self::journal), for callers that cannot specify a nameservice. All edits
    /// directories are searched for an existing journal.
    pub(crate) async fn find_journal(&self, name: &str) -> Result<Arc<Journal>, NodeError> {
        let id = JournalId::new(name)?;
        if let Some(journal) = self.loaded_journal(&id) {
            return Ok(journal);
        }
        let base = self.edits_directory_of(&id).await;
        let journal = self.load(id, base, None).await?;
        Ok(self.touched(journal, None))
    }

    /// Whether a journal is loaded or has a directory. Unlike a request, this check leaves no trace
    /// of an unknown name in the reports and the metrics.
    pub(crate) async fn has_journal(&self, id: &JournalId) -> bool {
        self.loaded_journal(id).is_some() || self.edits_directory_of(id).await.is_some()
    }

    async fn edits_directory_of(&self, id: &JournalId) -> Option<PathBuf> {
        let (directories, id) = (Arc::clone(&self.directories), id.clone());
        self.blocking().offload(async move { directories.existing(&id).map(PathBuf::from) }).await
    }

    /// Returns the journal's peers; `None` if no peers are configured or syncing is disabled.
    pub(crate) fn peers(&self, journal: &Arc<Journal>) -> Option<Arc<Peers>> {
        self.syncers.as_ref()?.peers(journal)
    }

    /// Returns the journals loaded so far, sorted by name.
    pub fn loaded(&self) -> Vec<Arc<Journal>> {
        self.slots().values().filter_map(|slot| slot.journal.get().cloned()).collect()
    }

    /// Returns the journal of this name if it is loaded.
    pub(crate) fn loaded_by_name(&self, name: &str) -> Option<Arc<Journal>> {
        self.loaded_journal(&JournalId::new(name).ok()?)
    }

    pub(crate) fn shutdown_phase(&self) -> ShutdownPhase {
        *self.shutdown_phase.lock()
    }

    pub(crate) fn set_shutdown_phase(&self, phase: ShutdownPhase) {
        *self.shutdown_phase.lock() = phase;
    }

    /// Returns the journals that failed to load on their last request, with the reasons.
    pub fn failed(&self) -> Vec<(JournalId, String)> {
        self.slots().iter().filter_map(|(id, slot)| Some((id.clone(), slot.failure()?))).collect()
    }

    /// Returns what is known of the writer of a journal that is not loaded yet. Such a journal had
    /// a writer before, but has received no request since this process started.
    pub(crate) fn signs_of_unloaded(&self) -> WriterSigns {
        WriterSigns {
            had_writer: true,
            segment_open: false,
            left_whole: false,
            left_out: false,
            silent_for: self.started.elapsed(),
            idle_after: self.options.idle_after,
        }
    }

    /// Cancels all segment downloads and prevents new ones, so that a hanging peer cannot keep a
    /// journal from being closed.
    pub(crate) fn stop_fetching(&self) {
        self.fetcher.stop();
    }

    /// Stops the syncers, then closes each journal once its current change has finished. No journal
    /// waits for another journal.
    pub async fn close(&self) {
        self.close_with(|_| None).await;
    }

    /// Like [`close`](Self::close). If `writer_max_idle` returns the writer's idle timeout for a
    /// journal, the next process may resume that journal's in-progress segment.
    pub(crate) async fn close_with(
        &self,
        writer_max_idle: impl Fn(&JournalId) -> Option<Duration>,
    ) {
        if let Some(syncers) = &self.syncers {
            syncers.stop().await;
        }
        let slots = self.slots().clone();
        join_all(slots.iter().map(|(id, slot)| self.close_slot(slot, writer_max_idle(id)))).await;
    }

    async fn close_slot(&self, slot: &JournalSlot, writer_max_idle: Option<Duration>) {
        drop(slot.loading.lock().await);
        let Some(journal) = slot.journal.get().cloned() else { return };
        let has_syncer = self.syncers.as_ref().is_some_and(|syncers| syncers.is_running(&journal));
        let close = async move {
            if has_syncer && let Err(error) = journal.files().remove_sync_dir() {
                warn!(journal = %journal.id(), "cannot remove edits.sync: {error}");
            }
            match writer_max_idle {
                Some(max_idle) => journal.close_resumably(max_idle).await,
                None => journal.close().await,
            }
        };
        self.blocking().offload(close).await;
    }

    /// Waits until the journals that are being loaded now have been loaded or have failed.
    pub(crate) async fn await_loading(&self) {
        let slots: Vec<_> = self.slots().values().cloned().collect();
        for slot in slots {
            drop(slot.loading.lock().await);
        }
    }

    /// Resumes a journal that another process has frozen. The caller must not serve the journal
    /// before it has called [`take_ownership`](Journal::take_ownership).
    pub fn resume(&self, passed: ExportedJournal) -> Result<(), ExportError> {
        let id = passed.id.clone();
        if !self.directories.adopts(&passed.directory, &id) {
            return Err(ExportError::Elsewhere(passed.directory));
        }
        let disk = Arc::clone(&self.disk);
        let fetcher = Arc::clone(&self.fetcher);
        let hints = Arc::clone(&self.hints);
        let journal = Journal::resume(passed, disk, fetcher, &self.options, hints)?;
        share_disk(&self.directories, &journal);
        let journal = OnceCell::new_with(Some(Arc::new(journal)));
        let slot = JournalSlot { journal, ..JournalSlot::default() };
        self.slots().insert(id, Arc::new(slot));
        Ok(())
    }

    /// Stops loading journals, because another process has taken over. Passing `false` allows
    /// loading again after a failed handover.
    pub(crate) fn set_handed_over(&self, left: bool) {
        self.left.store(left, Relaxed);
    }

    /// Returns the setting that selects the thread for blocking disk calls.
    pub fn blocking(&self) -> Blocking {
        self.options.blocking
    }

    /// Returns the edits directories.
    pub fn directories(&self) -> &EditsDirectories {
        &self.directories
    }

    fn touched(&self, journal: Arc<Journal>, nameservice: Option<&str>) -> Arc<Journal> {
        journal.watch_directory();
        if let Some(syncers) = &self.syncers {
            syncers.touched(&journal, nameservice);
        }
        journal
    }

    fn slots(&self) -> MutexGuard<'_, BTreeMap<JournalId, Arc<JournalSlot>>> {
        self.journals.lock()
    }

    fn loaded_journal(&self, id: &JournalId) -> Option<Arc<Journal>> {
        self.slots().get(id)?.journal.get().cloned()
    }

    /// Loads a journal from `base`, or else from the edits directory of `nameservice`.
    async fn load(
        &self,
        id: JournalId,
        base: Option<PathBuf>,
        nameservice: Option<&str>,
    ) -> Result<Arc<Journal>, NodeError> {
        let slot = self.slot(&id)?;
        let loading = Arc::clone(&slot.loading).lock_owned().await;
        if let Some(journal) = slot.journal.get() {
            return Ok(Arc::clone(journal));
        }
        if self.left.load(Relaxed) {
            return Err(NodeError::Left);
        }
        let disk = Arc::clone(&self.disk);
        let fetcher = Arc::clone(&self.fetcher);
        let directories = Arc::clone(&self.directories);
        let hints = Arc::clone(&self.hints);
        let options = self.options.clone();
        let started = self.started;
        let nameservice = nameservice.map(str::to_owned);
        let load = async move {
            let _loading = loading;
            let directory = match base {
                Some(base) => base.join(id.as_str()),
                None => directories.base(nameservice.as_deref())?.join(id.as_str()),
            };
            // A writer retries every second, so log only the first attempt.
            if slot.failure().is_none() {
                info!(journal = %id, "loading journal from {}", directory.display());
            }
            let loaded = Journal::load(id.clone(), directory, disk, fetcher, &options, hints).await;
            slot.note(&id, loaded.as_ref().err());
            let journal = Arc::new(loaded?);
            share_disk(&directories, &journal);
            journal.served_since(started);
            // The slot is still empty, because `loading` excludes other attempts.
            let _ = slot.journal.set(Arc::clone(&journal));
            Ok(journal)
        };
        self.blocking().offload(load).await
    }

    /// Returns the slot of a journal, which is shared by all callers that wait for it to load.
    fn slot(&self, id: &JournalId) -> Result<Arc<JournalSlot>, NodeError> {
        let mut journals = self.slots();
        if let Some(slot) = journals.get(id) {
            return Ok(Arc::clone(slot));
        }
        if journals.len() >= EVICTION_THRESHOLD {
            journals.retain(|_, slot| is_formatted_or_in_use(slot));
        }
        if journals.len() >= MAX_JOURNALS {
            return Err(NodeError::TooMany);
        }
        Ok(Arc::clone(journals.entry(id.clone()).or_default()))
    }
}

impl Journals for JournalNode {
    fn index(&self) -> &Index {
        &self.index
    }

    fn loaded(&self) -> Vec<Arc<Journal>> {
        self.loaded()
    }
}

impl JournalSlot {
    fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Logs a load failure if it differs from the previous failure, and logs a success after a
    /// failure.
    fn note(&self, id: &JournalId, failure: Option<&Failure>) {
        let failure = failure.map(ToString::to_string);
        let mut last = self.failure.lock();
        match &failure {
            _ if *last == failure => {}
            Some(failure) => error!(journal = %id, "cannot load the journal: {failure}"),
            None => info!(journal = %id, "the journal was loaded after an earlier failure"),
        }
        *last = failure;
    }
}

/// Makes a journal share write permits with the other journals in its edits directory.
fn share_disk(directories: &EditsDirectories, journal: &Journal) {
    if let Some(base) = journal.files().root().parent() {
        journal.share_disk(directories.turns(base));
    }
}

/// Whether the journal is formatted, or in use right now.
fn is_formatted_or_in_use(slot: &Arc<JournalSlot>) -> bool {
    match slot.journal.get() {
        Some(journal) => Arc::strong_count(journal) > 1 || journal.status().is_formatted(),
        None => Arc::strong_count(slot) > 1,
    }
}
