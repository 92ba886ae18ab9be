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
mod writer_tracker;
mod writer_watch;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use backup::BackupReports;
use catch_up::CatchUp;
use creation::CreationGate;
use directory_watch::DirectoryWatch;
use events::EventRecorder;
use hadoop_peers::state::FailedParts;
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::engine::cache::EditsCache;
use journalnode_log::engine::{
    self, Answer, Contents, Decision, Effect, Facts, Failure, Fault, Outcome, Query, State,
};
use journalnode_log::storage::disk::Disk;
use journalnode_log::storage::{
    JournalFiles, JournalStorage, OpenedSegment, StorageError, StorageOptions,
};
use journalnode_log::types::{JournalId, SegmentFile, TxId};
use owner::{Owner, OwnerLock};
use peer_reports::PeerReports;
use positions::ReadPositions;
use shared_state::{OutOfServiceOnPanic, SharedState};
use tokio::sync::watch;
use tracing::error;
use writer_tracker::WriterTracker;

use crate::metrics::JournalMetrics;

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
pub use writer::WriterSigns;
pub use writer_watch::Writer;

/// One journal: the log of one nameservice on this node.
///
/// Readers access the state and the files without the owner lock. A change needs the owner lock, so
/// changes run one at a time.
///
/// Each part keeps its own locks, and does not refer to the journal. The journal's methods fix the
/// order in which the parts are updated.
#[derive(Debug)]
pub struct Journal {
    id: JournalId,
    options: JournalOptions,
    files: JournalFiles,

    // A batch passes through these parts, in this order.
    pub(crate) writer: WriterTracker,
    owner: OwnerLock,
    directory_watch: DirectoryWatch,
    state: SharedState,
    events: EventRecorder,
    pub(crate) peers: PeerReports,

    // These parts serve readers, recoveries and background tasks.
    positions: ReadPositions,
    fetcher: Arc<SegmentFetcher>,
    pub(crate) catch_up: CatchUp,
    pub(crate) creation: CreationGate,
    pub(crate) backup: BackupReports,
    /// The background tasks of this journal that do not work.
    pub(crate) failed_parts: FailedParts,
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
        let files = JournalFiles::new(disk, directory.clone());
        let reserve_bytes = options.reserve_bytes;
        Self {
            writer: WriterTracker::new(id.clone()),
            owner: OwnerLock::default(),
            directory_watch: DirectoryWatch::new(files.clone()),
            state: SharedState::new(State::new(directory, Contents::default(), 0, None)),
            events: EventRecorder::new(
                id.clone(),
                files.clone(),
                reserve_bytes,
                Arc::clone(&hints),
            ),
            peers: PeerReports::default(),
            positions: ReadPositions::new(id.clone(), hints),
            fetcher,
            catch_up: CatchUp::default(),
            creation: CreationGate::new(id.clone(), files.clone(), options),
            backup: BackupReports::new(id.clone(), files.clone(), options.blocking),
            failed_parts: FailedParts::default(),
            id,
            options: options.clone(),
            files,
        }
    }

    /// Returns the journal's name.
    pub fn id(&self) -> &JournalId {
        &self.id
    }

    /// Returns the journal's metrics.
    pub fn metrics(&self) -> &JournalMetrics {
        &self.events.metrics
    }

    /// Subscribes to the journal's progress. Changes are published once they are durable, and
    /// consecutive changes may be merged.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.state.subscribe()
    }

    /// Returns read access to the journal's files, including the staging directory of the syncer.
    pub(crate) fn files(&self) -> &JournalFiles {
        &self.files
    }

    /// Makes this journal share write permits with the other journals on its disk.
    pub(crate) fn share_disk(&self, turns: DiskTurns) {
        self.owner.share_disk(turns);
    }

    /// Returns the disk operation that is in progress, if any.
    pub fn running(&self) -> Option<Running> {
        self.owner.running()
    }

    /// Returns the time at which the oldest waiting request joined the queue.
    pub(crate) fn queued_since(&self) -> Option<Instant> {
        self.owner.queued_since()
    }

    /// Returns the journal's current status.
    pub fn status(&self) -> JournalStatus {
        let status = JournalStatus::from_state(&self.id, &self.state.read());
        let rejoin = if status.is_formatted() { None } else { self.rejoin_progress() };
        let signs = self.writer_signs();
        JournalStatus {
            rejoin,
            running: self.running(),
            queued_since: self.queued_since(),
            standing: signs.standing(),
            idle_in: signs.idle_in(),
            writer: self.writer(),
            last_write: self.events.metrics.last_write(),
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
        let mut owner = self.owner.turn().await;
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

    async fn act<R>(
        &self,
        owner: &mut Owner,
        by: Option<SocketAddr>,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        let (effects, answer) = self.decide(decide, true).await;
        let is_batch = effects.iter().any(|effect| matches!(effect, Effect::Append { .. }));
        let _turn = if is_batch { self.owner.disk_turn().await } else { None };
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
            let decision = decide(&self.state.read(), &facts);
            match decision {
                Decision::Act { effects, answer } => return (effects, answer),
                Decision::Ask(query) => {
                    let name = query.of_disk().filter(|_| is_owner);
                    let running = name.map(|name| self.owner.begin(name));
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
        let disk = self.files.disk();
        let root = directory.clone();
        let running = self.owner.begin("reading the journal directory");
        let (storage, contents) = blocking
            .run(|| JournalStorage::open(disk, root, storage))
            .map_err(|error| fault(&error))?;
        drop(running);
        let cache = cache_bytes.map(EditsCache::new);
        self.state.write().replace_with(State::new(directory, contents, reserve_bytes, cache));
        self.note_directory_replaced();
        *owner = Owner::Serving(Box::new(storage));
        let loaded = self.act(owner, None, engine::load).await;
        if loaded.is_err() {
            *owner = Owner::Unread;
        }
        self.directory_watch.note_change();
        self.state.publish_progress();
        loaded
    }

    /// Handles a read-only request. The request waits for the owner lock only to pick up an
    /// external change, and does not wait for a roll or a download.
    pub async fn read<R>(
        &self,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        if self.directory_watch.was_changed(&self.state)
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
        self.creation.drop_rejoin_permit();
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
        let state = self.state.read();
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
        let _panic = OutOfServiceOnPanic(&self.state);
        let was_up_to_date = effects.iter().any(Effect::changes_names)
            && !self.directory_watch.was_changed(&self.state);
        let _change = was_up_to_date.then(|| self.directory_watch.begin_own_change());
        let done = self.options.blocking.run(|| {
            for effect in effects {
                let _running = self.owner.begin(effect.name());
                match storage.apply(effect) {
                    Ok(outcome) => self.commit(effect, by, outcome),
                    Err(error) => return Err((effect, error)),
                }
            }
            Ok(())
        });
        if was_up_to_date {
            self.directory_watch.note_change();
        }
        // A directory that was moved is given up when a request needs more than the open files.
        let is_gone = done.is_err() && self.options.blocking.run(|| storage.is_moved_away());
        done.map_err(|(effect, error)| {
            if is_gone || effect.replaces_directory() && !error.is_refusal() {
                *owner = Owner::Unread;
            }
            error!(journal = %self.id, "{} failed: {error}", effect.name());
            self.state.isolate_failure(&error, &self.files);
            fault(&error).into()
        })
    }

    fn commit(&self, effect: &Effect, by: Option<SocketAddr>, outcome: Outcome) {
        self.events.record_effect(effect, &outcome, by, &self.state);
        self.writer.note(effect, &self.events, &self.catch_up);
        self.peers.note(effect);
        self.state.write().commit(effect, outcome);
        if effect.replaces_directory() {
            self.note_directory_replaced();
        }
        self.state.publish_progress();
    }

    /// Starts a new generation if the journal is formatted. The caller must hold the owner lock,
    /// and must have updated the state already.
    fn note_directory_replaced(&self) {
        if self.state.read().info.is_some() {
            self.catch_up.begin_generation();
            self.creation.drop_rejoin_permit();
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
