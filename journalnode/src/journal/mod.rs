//! The I/O layer around the engine. Changes to a journal are serialized by its owner lock. For each
//! request, the lock holder calls the engine, makes the resulting effects durable, applies them to
//! the in-memory state, and then replies.

mod backup;
mod catch_up;
mod claim;
mod clean_shutdown;
mod creation;
mod directory_watch;
mod edits;
mod events;
mod external_changes;
mod hand_over;
pub(crate) mod history_event;
mod maintenance;
mod owner;
mod peer_reports;
mod positions;
mod shared_state;
mod status;
mod writer;
mod writer_watch;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, Instant, SystemTime};

use backup::BackupReports;
use catch_up::CatchUpSignals;
use claim::SegmentClaim;
use directory_watch::DirectoryWatch;
use hadoop_health::model::FailedParts;
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::engine::cache::EditsCache;
use journalnode_log::engine::{
    self, Answer, CommitVerdict, Contents, Decision, Effect, Facts, Failure, Fault, LastBatch,
    Outcome, Query, State,
};
use journalnode_log::storage::disk::{Disk, HeldLock};
use journalnode_log::storage::{
    JournalFiles, JournalStorage, OpenedSegment, StorageError, StorageOptions,
};
use journalnode_log::types::{JournalId, SegmentFile, TxId};
use owner::{Owner, Waiting};
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use peer_reports::PeerCommit;
use positions::Positions;
use tokio::sync::{Mutex, MutexGuard, watch};
use tracing::error;
use writer_watch::WriterWatch;

use crate::metrics::{JournalMetrics, ScrubMetrics};

pub(crate) use catch_up::Generation;
pub(crate) use clean_shutdown::WriterHandOver;
pub(crate) use hand_over::saved_state::SavedState;
pub use hand_over::{ExportError, ExportedJournal, FrozenJournal};
pub use journalnode_log::storage::disk::Blocking;
pub(crate) use owner::DiskTurns;
pub use owner::Running;
pub use positions::{Hints, HintsCell};
pub use shared_state::Progress;
pub(crate) use status::JournalSummary;
pub use status::{JournalStatus, RejoinProgress};
pub use writer::{WriterRelation, WriterSigns};
pub use writer_watch::Writer;

/// One journal: the log of one nameservice on this node.
///
/// Readers access the state and the files without the owner lock. A change needs the owner lock, so
/// changes run one at a time.
#[derive(Debug)]
pub struct Journal {
    id: JournalId,
    disk: Arc<dyn Disk>,
    files: JournalFiles,
    state: RwLock<State>,
    /// The number of the current [`Generation`].
    generation: AtomicU64,
    /// The last known change times of `current/` and `paxos/`.
    known_changes: parking_lot::Mutex<[Option<SystemTime>; 2]>,
    directory_watch: DirectoryWatch,
    /// The background tasks of this journal that do not work.
    pub(crate) failed_parts: FailedParts,
    owner: Mutex<Owner>,
    waiting: Waiting,
    writer_watch: parking_lot::Mutex<WriterWatch>,
    /// What the peers have reported about the last batch.
    commit_verdict: parking_lot::Mutex<Option<(LastBatch, CommitVerdict)>>,
    peer_commit: parking_lot::Mutex<PeerCommit>,
    /// Whether the writer has excluded this node.
    out_of_step: AtomicBool,
    /// The segment that the previous process left open, until it is reopened or abandoned.
    claim: watch::Sender<Option<SegmentClaim>>,
    catch_up: CatchUpSignals,
    backup: BackupReports,
    metrics: JournalMetrics,
    fetcher: Arc<SegmentFetcher>,
    options: JournalOptions,
    scrub_metrics: ScrubMetrics,
    /// Whether a background task is deleting purged segments.
    is_deleting: AtomicBool,
    /// The reason why an empty journal cannot rejoin yet.
    rejoin: parking_lot::Mutex<Option<String>>,
    /// Held from `journalnode rejoin` until the journal is formatted.
    rejoin_permit: parking_lot::Mutex<Option<Arc<dyn HeldLock>>>,
    hints: Arc<HintsCell>,
    positions: Positions,
    progress: watch::Sender<Progress>,
}

/// The options shared by all journals of a node.
#[derive(Clone, Debug)]
pub struct JournalOptions {
    /// The storage options.
    pub storage: StorageOptions,
    /// The free space below which the node warns, in bytes.
    pub reserve_bytes: u64,
    /// Size of the edits cache in bytes; `None` for no cache.
    pub cache_bytes: Option<usize>,
    /// The interval at which standby NameNodes poll for edits.
    pub tail_period: Duration,
    /// Selects the thread that runs blocking disk calls.
    pub blocking: Blocking,
    /// The time without any writer request after which a journal counts as idle.
    pub idle_after: Duration,
    /// Hadoop's default edits directory under `/tmp`, unless the site has chosen a directory. No
    /// journal is created there.
    pub temporary_dir: Option<PathBuf>,
}

impl Journal {
    /// Reads a journal's directory, completes any operation that a crash interrupted, and finds the
    /// end of the log, using `hints` if they are available. The directory need not exist.
    pub async fn load(
        id: JournalId,
        directory: PathBuf,
        disk: Arc<dyn Disk>,
        fetcher: Arc<SegmentFetcher>,
        options: &JournalOptions,
        hints: Arc<HintsCell>,
    ) -> Result<Self, Failure> {
        let journal = Self::unread(id, directory, disk, fetcher, options, hints);
        let note = options.blocking.run(|| journal.files.clean_shutdown_note());
        journal.change(|_, _| Decision::nothing()).await?;
        if let Some(note) = note {
            journal.begin_resumption(note);
        }
        Ok(journal)
    }

    /// Creates a journal whose directory was not read yet.
    fn unread(
        id: JournalId,
        directory: PathBuf,
        disk: Arc<dyn Disk>,
        fetcher: Arc<SegmentFetcher>,
        options: &JournalOptions,
        hints: Arc<HintsCell>,
    ) -> Self {
        Self {
            id,
            files: JournalFiles::new(Arc::clone(&disk), directory.clone()),
            disk,
            state: RwLock::new(State::new(directory, Contents::default(), 0, None)),
            generation: AtomicU64::new(0),
            known_changes: parking_lot::Mutex::default(),
            directory_watch: DirectoryWatch::default(),
            failed_parts: FailedParts::default(),
            owner: Mutex::new(Owner::Unread),
            waiting: Waiting::default(),
            writer_watch: parking_lot::Mutex::new(WriterWatch::new(tokio::time::Instant::now())),
            commit_verdict: parking_lot::Mutex::default(),
            peer_commit: parking_lot::Mutex::default(),
            out_of_step: AtomicBool::new(false),
            claim: watch::Sender::default(),
            catch_up: CatchUpSignals::default(),
            backup: BackupReports::default(),
            metrics: JournalMetrics::default(),
            fetcher,
            options: options.clone(),
            scrub_metrics: ScrubMetrics::default(),
            is_deleting: AtomicBool::new(false),
            rejoin: parking_lot::Mutex::default(),
            rejoin_permit: parking_lot::Mutex::default(),
            hints,
            positions: Positions::default(),
            progress: watch::Sender::default(),
        }
    }

    /// Returns the journal's name.
    pub fn id(&self) -> &JournalId {
        &self.id
    }

    /// Returns the journal's metrics.
    pub fn metrics(&self) -> &JournalMetrics {
        &self.metrics
    }

    /// Returns read access to the journal's files, including the staging directory of the syncer.
    pub(crate) fn files(&self) -> &JournalFiles {
        &self.files
    }

    /// Makes this journal share write permits with the other journals on its disk.
    pub(crate) fn share_disk(&self, turns: DiskTurns) {
        // A journal never moves to another disk, so a second call can be ignored.
        let _ = self.waiting.disk.set(turns);
    }

    /// Returns the disk operation that is in progress, if any.
    pub fn running(&self) -> Option<Running> {
        self.waiting.in_flight.now()
    }

    /// Returns the time at which the oldest waiting request joined the queue.
    pub(crate) fn queued_since(&self) -> Option<Instant> {
        self.waiting.queue.oldest()
    }

    /// Returns the journal's current status.
    pub fn status(&self) -> JournalStatus {
        let status = JournalStatus::from_state(&self.id, &self.state());
        let rejoin = if status.is_formatted() { None } else { self.rejoin_progress() };
        JournalStatus {
            rejoin,
            out_of_step: self.out_of_step.load(Relaxed),
            running: self.running(),
            queued_since: self.queued_since(),
            standing: self.writer_relation(),
            writer: self.writer(),
            last_write: self.metrics.last_write(),
            ..status
        }
    }

    /// Like [`status`](Self::status), but also checks the directory, which can block. A node
    /// without access to its directory still writes, but a roll must not rely on that node.
    pub(crate) fn reported_status(&self) -> JournalStatus {
        let mut status = self.status();
        if status.is_formatted() && !self.files.is_writable() {
            let directory = status.directory.display();
            status.out_of_service.get_or_insert(format!(
                "{directory}/current is missing or not writable, or has no free inodes, so the next \
                 roll will fail on this node"
            ));
        }
        status
    }

    /// Makes an internal change, which has no client; see [`change_for`](Self::change_for).
    pub async fn change<R>(
        &self,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        self.change_for(None, decide).await
    }

    /// Handles a request that may change the journal: runs the engine, makes the effects durable,
    /// commits them, and returns the reply. `by` is the caller's address, for log messages.
    ///
    /// If an effect fails, the earlier effects remain and the error is returned.
    pub async fn change_for<R>(
        &self,
        by: Option<SocketAddr>,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        let asked = Instant::now();
        let mut owner = self.turn().await;
        let waited = asked.elapsed();
        self.refresh(&mut owner).await?;
        let answer = self.act(&mut owner, by, decide).await;
        self.note_turn(by, waited, asked);
        answer
    }

    /// Reads the directory if it has not been read yet, or if another program has changed it.
    async fn refresh(&self, owner: &mut Owner) -> Result<(), Failure> {
        match owner {
            Owner::Unread => self.read_directory(owner).await,
            _ => self.reread_if_changed(owner).await,
        }
    }

    async fn turn(&self) -> MutexGuard<'_, Owner> {
        if let Ok(owner) = self.owner.try_lock() {
            return owner;
        }
        let _place = self.waiting.queue.join();
        self.owner.lock().await
    }

    async fn act<R>(
        &self,
        owner: &mut Owner,
        by: Option<SocketAddr>,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        let (effects, answer) = self.decide(decide, true).await;
        let is_batch = effects.iter().any(|effect| matches!(effect, Effect::Append { .. }));
        let _turn = if is_batch { self.waiting.disk_turn().await } else { None };
        self.perform(owner, by, &effects)?;
        answer
    }

    /// Runs the engine and answers its queries until it reaches a decision. Only queries made under
    /// the owner lock are tracked as in flight, because only they block other requests.
    async fn decide<R>(
        &self,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
        is_owner: bool,
    ) -> (Vec<Effect>, Result<R, Failure>) {
        let mut facts = Facts::default();
        loop {
            let decision = decide(&self.state(), &facts);
            match decision {
                Decision::Act { effects, answer } => return (effects, answer),
                Decision::Ask(query) => {
                    let name = query.of_disk().filter(|_| is_owner);
                    let running = name.map(|name| self.waiting.in_flight.begin(name));
                    let answer = self.answer_query(&query, is_owner).await;
                    drop(running);
                    facts.learn(query, answer);
                }
            }
        }
    }

    /// Reads the directory, completes any operation that a crash interrupted, and finds the end of
    /// the log. After a failure, the next request tries again.
    async fn read_directory(&self, owner: &mut Owner) -> Result<(), Failure> {
        let JournalOptions { storage, reserve_bytes, cache_bytes, blocking, .. } =
            self.options.clone();
        let directory = self.files.root().to_owned();
        let disk = Arc::clone(&self.disk);
        let root = directory.clone();
        let running = self.waiting.in_flight.begin("reading the journal directory");
        let (storage, contents) = blocking
            .run(|| JournalStorage::open(disk, root, storage))
            .map_err(|error| fault(&error))?;
        drop(running);
        let cache = cache_bytes.map(EditsCache::new);
        self.state_mut().replace_with(State::new(directory, contents, reserve_bytes, cache));
        self.note_directory_replaced();
        *owner = Owner::Serving(Box::new(storage));
        let loaded = self.act(owner, None, engine::load).await;
        if loaded.is_err() {
            *owner = Owner::Unread;
        }
        self.note_change();
        self.publish_progress();
        loaded
    }

    /// Handles a read-only request. The request waits for the owner lock only to pick up an
    /// external change, and does not wait for a roll or a download.
    pub async fn read<R>(
        &self,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        if self.was_changed()
            && let Some(mut owner) = self.lock_for_reader().await
        {
            self.reread_if_changed(&mut owner).await?;
        }
        self.decide(decide, false).await.1
    }

    /// Waits for the current change to finish, then releases the directory. The open segment stays
    /// in progress, for the next writer to recover.
    pub async fn close(&self) {
        let mut owner = self.owner.lock().await;
        // Recreate deleted files so that the next process finds them. Any failure has been logged.
        let _ = self.restore_deleted(&mut owner);
        self.drop_rejoin_permit();
        if let Owner::Serving(storage) = std::mem::replace(&mut *owner, Owner::Closed) {
            self.options.blocking.run(|| storage.close());
        }
    }

    /// Opens the edits file that starts with this transaction, so that its current content can be
    /// served.
    pub fn open_segment(
        &self,
        first: TxId,
        in_progress_ok: bool,
    ) -> Result<Option<OpenedSegment>, Failure> {
        let Some(file) = self.served(first, in_progress_ok) else { return Ok(None) };
        let open = |file| self.options.blocking.run(|| self.files.open_segment(file));
        let opened = match (open(file), self.served(first, in_progress_ok)) {
            // The segment was finalized, and therefore renamed, after the first lookup.
            (Err(_), Some(renamed)) if renamed != file => open(renamed),
            (opened, _) => opened,
        };
        opened.map(Some).map_err(|error| fault(&error).into())
    }

    /// Returns the file that is served for a segment. A finalized file takes precedence over a
    /// leftover in-progress file with the same first transaction, which sorts before it.
    fn served(&self, first: TxId, in_progress_ok: bool) -> Option<SegmentFile> {
        let from = SegmentFile::in_progress(first);
        let state = self.state();
        let same_start = state.segments.range(from..).take_while(|file| file.first == first);
        same_start.filter(|file| in_progress_ok || !file.is_in_progress()).last().copied()
    }

    /// Makes the effects durable one by one. Each effect becomes visible as soon as it is durable.
    fn perform(
        &self,
        owner: &mut Owner,
        by: Option<SocketAddr>,
        effects: &[Effect],
    ) -> Result<(), Failure> {
        if !effects.iter().any(Effect::is_durable) {
            effects.iter().for_each(|effect| self.commit(effect, by, Outcome::Done));
            return Ok(());
        }
        let Owner::Serving(storage) = owner else { return Err(closed().into()) };
        let _panic = OutOfServiceOnPanic(self);
        let was_up_to_date = effects.iter().any(Effect::changes_names) && !self.was_changed();
        let _change = was_up_to_date.then(|| self.directory_watch.begin_own_change());
        let done = self.options.blocking.run(|| {
            for effect in effects {
                let _running = self.waiting.in_flight.begin(effect.name());
                match storage.apply(effect) {
                    Ok(outcome) => self.commit(effect, by, outcome),
                    Err(error) => return Err((effect, error)),
                }
            }
            Ok(())
        });
        if was_up_to_date {
            self.note_change();
        }
        // A directory that was moved is given up when a request needs more than the open files.
        let is_gone = done.is_err() && self.options.blocking.run(|| storage.is_moved_away());
        done.map_err(|(effect, error)| {
            if is_gone || effect.replaces_directory() && !error.is_refusal() {
                *owner = Owner::Unread;
            }
            self.failed(effect, &error)
        })
    }

    fn commit(&self, effect: &Effect, by: Option<SocketAddr>, outcome: Outcome) {
        self.count(effect, &outcome);
        self.note(effect, by);
        // Record the history first, because the commit removes an aborted segment from the state.
        self.record_history(effect, by);
        self.note_step(effect);
        self.peer_commit.lock().note(effect);
        self.state_mut().commit(effect, outcome);
        if effect.replaces_directory() {
            self.note_directory_replaced();
        }
        self.publish_progress();
    }

    /// Confines the damage from a failed effect to the segment if possible, and otherwise to the
    /// journal. The process and the other journals keep running.
    fn failed(&self, effect: &Effect, error: &StorageError) -> Failure {
        let reason = error.to_string();
        error!(journal = %self.id, "{} failed: {reason}", effect.name());
        self.isolate_failure(&reason, error);
        self.publish_progress();
        fault(error).into()
    }

    fn state(&self) -> RwLockReadGuard<'_, State> {
        self.state.read()
    }

    fn state_mut(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write()
    }
}

/// Takes the journal out of service after a panic. Memory and disk may then disagree, so the
/// journal must be loaded again.
struct OutOfServiceOnPanic<'a>(&'a Journal);

impl Drop for OutOfServiceOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let reason = "internal error in this JournalNode; see its log".to_owned();
            self.0.state_mut().out_of_service.get_or_insert(reason);
        }
    }
}

fn closed() -> Fault {
    let message = "the journal is closed because this JournalNode is shutting down".to_owned();
    Fault { java_class: "java.io.IOException", message }
}

fn fault(error: &StorageError) -> Fault {
    Fault { java_class: error.java_class(), message: error.to_string() }
}

/// Runs the queries that the engine needs for a decision.
impl Journal {
    async fn answer_query(&self, query: &Query, is_owner: bool) -> Result<Answer, Fault> {
        let files = &self.files;
        let blocking = self.options.blocking;
        let read = match query {
            Query::Fetch(fetch) => {
                let _change = self.directory_watch.begin_own_change();
                let fetched = self.fetcher.fetch(files, fetch, blocking).await;
                return fetched.map(|()| Answer::Fetched).map_err(|error| Fault::from(&error));
            }
            Query::Scan(target) => blocking.run(|| self.scan(*target, is_owner)).map(Answer::Tail),
            Query::Edits(query) => Ok(blocking.run(|| self.read_edits(query))),
            Query::Paxos(first) => blocking.run(|| files.paxos(*first)).map(Answer::Paxos),
            Query::FreeSpace => blocking.run(|| files.free_space_bytes()).map(Answer::FreeSpace),
            Query::Download { first, epoch } => {
                blocking.run(|| files.download_exists(*first, *epoch)).map(Answer::Download)
            }
            Query::PreviousVersion => {
                blocking.run(|| files.previous_version()).map(Answer::Version)
            }
            Query::CurrentVersion => {
                blocking.run(|| files.current_version()).map(Some).map(Answer::Version)
            }
        };
        read.map_err(|error| fault(&error))
    }
}
