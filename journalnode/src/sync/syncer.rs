use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU8};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use hadoop_conf::Configuration;
use hadoop_ipc::client::Identity;
use hadoop_peers::web::Credentials;
use hadoop_process::plural::counted;
use hadoop_process::task;
use journalnode_client::fetch::{FetchError, SegmentFetcher};
use journalnode_log::engine::{self, Failure, ManifestEntry, Refusal};
use journalnode_log::storage::StorageError;
use journalnode_log::types::{JournalId, SegmentFile, StorageInfo, TxId};
use parking_lot::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{error, info, warn};

use super::goal::finalized;
use super::membership::{Membership, SYNCER_PART};
use super::rejoin::{REJOIN_PART, RejoinMode, Rejoining};
use super::{Peer, Peers, QuorumMembers};
use crate::journal::{Generation, Journal};

/// The maximum interval between two rejoin attempts of an unformatted node. No writer can use the
/// node until it has rejoined.
const MAX_REJOIN_INTERVAL: Duration = Duration::from_secs(10);

/// The maximum interval at which an unformatted node checks whether `journalnode rejoin` is waiting.
const REQUEST_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The timeout for stopping the syncers. Only a disk call can delay a syncer that is stopping.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Keeps one journal in sync with its peers.
struct Syncer<'a> {
    peers: &'a Peers,
    options: &'a SyncOptions,
}

impl Syncer<'_> {
    /// Runs until the journal is unloaded or its peers change.
    async fn run(self, members: &Membership) {
        let mut next = 0;
        let mut rejoining: Option<Rejoining> = None;
        let mut is_woken = false;
        loop {
            let Some(journal) = members.journal.upgrade() else { return };
            // The journal may have been formatted and emptied again since the previous round.
            let generation = journal.catch_up.generation();
            rejoining.take_if(|rejoining| rejoining.generation != generation);
            let mut pause = self.options.interval;
            if !journal.status().is_formatted() {
                let start = || Rejoining::start(&journal, generation, self.options.rejoin);
                let rejoining = rejoining.get_or_insert_with(start);
                rejoining.advance(self.peers, &journal, self.options.settle).await;
                let is_allowed = rejoining.is_allowed(&journal);
                pause =
                    pause.min(if is_allowed { MAX_REJOIN_INTERVAL } else { REQUEST_POLL_INTERVAL });
            }
            if journal.status().is_formatted() {
                pause = self.options.interval;
                journal.failed_parts.clear(REJOIN_PART);
                // A permit may have been accepted just as the journal was formatted.
                journal.creation.drop_rejoin_permit();
                // Create `edits.sync` in every round, because a rejoin or a `/tmp` cleaner may have
                // removed it.
                if create_sync_dir(&journal) {
                    // In a rolling restart, any one peer may be down or may lack the segment too.
                    for _ in 0..if is_woken { self.peers.all.len() } else { 1 } {
                        self.sync_with(&journal, next).await;
                        next = (next + 1) % self.peers.all.len();
                    }
                }
            }
            let wanted = journal.catch_up.sync_wanted();
            drop(journal);
            is_woken = timeout(pause, wanted).await.is_ok();
            if is_woken && let Some(journal) = members.journal.upgrade() {
                journal.await_first_edit().await;
            }
            if members.has_changed().await {
                return;
            }
        }
    }

    /// Runs one round with one peer (`JournalNodeSyncer.syncWithJournalAtIndex`).
    async fn sync_with(&self, journal: &Arc<Journal>, index: usize) {
        let Some(peer) = self.peers.all.get(index) else { return };
        let generation = journal.catch_up.generation();
        let ours = journal.read(|state, facts| engine::manifest(state, facts, FIRST, false)).await;
        let ours = match ours {
            Ok(manifest) => manifest.logs,
            Err(failure) => {
                error!(journal = %journal.id(), "cannot list the local segments: {failure}");
                return;
            }
        };
        let (theirs, from_url) = match peer.manifest(false).await {
            Ok(answer) => answer,
            Err(error) => return peer.note(Some(&error)),
        };
        peer.note(None);
        let (Some(url), Some(info)) = (from_url, journal.status().info) else { return };
        for segment in missing(&ours, &theirs.logs) {
            if !self.take(journal, generation, peer, &url, &info, segment).await {
                return;
            }
        }
        journal.failed_parts.clear(DOWNLOAD_PART);
    }

    /// Fetches and installs a segment, and returns whether to continue with the next segment.
    /// Hadoop's JournalNode finds out only after the download that it may not install a segment.
    /// This function checks both before and after the download.
    async fn take(
        &self,
        journal: &Arc<Journal>,
        generation: Generation,
        peer: &Peer,
        from_url: &str,
        info: &StorageInfo,
        segment: SegmentFile,
    ) -> bool {
        let (first, last) = segment.bounds();
        match journal.read(|state, _| engine::install_synced(state, first, last)).await {
            Ok(()) => {}
            Err(Failure::Refused(Refusal::SyncedIsHere { .. })) => return true,
            Err(_) => return false,
        }
        let id = journal.id();
        let Some(url) = peer.segment_url(from_url, first, info) else {
            warn!(journal = %id, peer = %peer.target(),
                "the peer reported an invalid URL: {from_url:?}");
            return false;
        };
        info!(journal = %id, "fetching missing segment {segment} from {url}");
        let (files, blocking) = (journal.files(), journal.blocking());
        if let Err(error) = self.peers.fetcher.fetch_finalized(files, segment, &url, blocking).await
        {
            error!(journal = %id, "cannot fetch missing segment {segment}: {error}");
            // One damaged or unreadable copy says nothing about the peer's other segments.
            let is_bad_copy = matches!(
                error,
                FetchError::Storage(StorageError::Corrupt { .. }) | FetchError::Length { .. }
            );
            if !is_bad_copy {
                journal.failed_parts.set(DOWNLOAD_PART, error);
            }
            return is_bad_copy;
        }
        match journal
            .change_in(generation, |state| engine::install_synced(state, first, last))
            .await
        {
            Ok(()) => {
                journal.metrics().edit_log_synced();
                journal.failed_parts.clear(DOWNLOAD_PART);
                true
            }
            Err(failure) => {
                warn!(journal = %id, "cannot install fetched segment {segment}: {failure}");
                if let Err(error) = files.remove_synced(segment) {
                    warn!(journal = %id, "cannot remove fetched segment {segment}: {error}");
                }
                false
            }
        }
    }
}

/// The name under which a failed download is reported, until a download or a round succeeds.
const DOWNLOAD_PART: &str = "the download of missing segments";

/// The start transaction that selects all segments.
const FIRST: TxId = TxId(0);

fn create_sync_dir(journal: &Journal) -> bool {
    let created = journal.blocking().run(|| journal.files().create_sync_dir());
    if let Err(error) = &created {
        error!(journal = %journal.id(), "cannot create edits.sync: {error}; missing segments will \
            not be fetched");
    }
    journal.failed_parts.record(SYNCER_PART, created.as_ref().err());
    created.is_ok()
}

/// The syncers of all journals in this process. Each syncer is started by a request for its
/// journal.
pub struct Syncers {
    conf: Configuration,
    options: SyncOptions,
    identity: Identity,
    fetcher: Arc<SegmentFetcher>,
    own: OnceLock<SocketAddr>,
    journals: Mutex<BTreeMap<JournalId, Arc<SyncedJournal>>>,
    tasks: TaskTracker,
    stopping: CancellationToken,
}

/// The syncer's state for one journal.
struct SyncedJournal {
    journal: Weak<Journal>,
    trigger: SyncTrigger,
    peers: Mutex<Option<Arc<Peers>>>,
    /// Whether the last attempt to start the syncer found that the journal has no peers.
    is_alone: AtomicBool,
}

impl Syncers {
    /// Returns how a journal would be fetched if it were lost. `journal` is `None` if it is not
    /// loaded yet.
    pub(crate) fn rejoin_mode(&self, journal: Option<&Arc<Journal>>) -> RejoinMode {
        let is_unavailable = |journal: &Arc<Journal>| {
            let synced = self.synced(journal);
            let is_alone = synced.is_alone.load(Relaxed) && !synced.trigger.is_running();
            is_alone || journal.creation.refusal().is_some()
        };
        if !self.options.enabled || journal.is_some_and(is_unavailable) {
            RejoinMode::Unavailable
        } else if self.options.rejoin || journal.is_some_and(|it| it.creation.has_rejoin_permit()) {
            RejoinMode::Allowed
        } else {
            RejoinMode::OnCommand
        }
    }

    /// Creates the registry without starting any syncer. The peers are read from `conf`, and this
    /// node authenticates to them as `identity`.
    pub fn new(conf: Configuration, options: SyncOptions, identity: Identity) -> Self {
        Self {
            conf,
            fetcher: Arc::new(fetcher(&options)),
            options,
            identity,
            own: OnceLock::new(),
            journals: Mutex::default(),
            tasks: TaskTracker::new(),
            stopping: CancellationToken::new(),
        }
    }

    /// Sets the credentials with which to authenticate to peers.
    #[must_use]
    pub fn with_credentials(self, credentials: &Credentials) -> Self {
        let fetcher = fetcher(&self.options).with_credentials(credentials);
        Self { fetcher: Arc::new(fetcher), ..self }
    }

    /// Sets the address at which this node listens. From then on, requests start syncers.
    pub fn serve_at(&self, own: SocketAddr) {
        let _ = self.own.set(own);
    }

    /// Records a request for this journal. The first request tries to start the journal's syncer.
    /// If that fails, the first request that specifies the nameservice tries again
    /// (`JournalNode.getOrCreateJournal`).
    pub fn touched(self: &Arc<Self>, journal: &Arc<Journal>, nameservice: Option<&str>) {
        let Some(own) = self.own.get().filter(|_| self.options.enabled) else { return };
        let nameservice = nameservice.filter(|name| !name.is_empty());
        let synced = self.synced(journal);
        if synced.trigger.is_open() && synced.trigger.should_start(nameservice.is_some()) {
            let nameservice = nameservice.map(str::to_owned);
            let start = Arc::clone(self).start(Arc::clone(journal), synced, nameservice, *own);
            let syncer = self.stopping.clone().run_until_cancelled_owned(start);
            self.tasks.spawn(task::in_this_process(syncer));
        }
    }

    /// Whether a journal has a syncer. If so, the syncer owns the files in `edits.sync`.
    pub(crate) fn is_running(&self, journal: &Arc<Journal>) -> bool {
        self.synced(journal).trigger.is_running()
    }

    /// Returns the other nodes of a journal, once its syncer has started.
    pub(crate) fn peers(&self, journal: &Arc<Journal>) -> Option<Arc<Peers>> {
        self.synced(journal).peers.lock().clone()
    }

    /// Returns the syncer state of a journal. A journal that was unloaded and loaded again gets a
    /// new state.
    fn synced(&self, journal: &Arc<Journal>) -> Arc<SyncedJournal> {
        let mut journals = self.journals.lock();
        if let Some(known) = journals.get(journal.id())
            && std::ptr::eq(known.journal.as_ptr(), Arc::as_ptr(journal))
        {
            return Arc::clone(known);
        }
        journals.retain(|_, known| known.journal.strong_count() > 0);
        let synced = Arc::new(SyncedJournal {
            journal: Arc::downgrade(journal),
            trigger: SyncTrigger::default(),
            peers: Mutex::default(),
            is_alone: AtomicBool::new(false),
        });
        journals.insert(journal.id().clone(), Arc::clone(&synced));
        synced
    }

    async fn start(
        self: Arc<Self>,
        journal: Arc<Journal>,
        synced: Arc<SyncedJournal>,
        nameservice: Option<String>,
        own: SocketAddr,
    ) {
        let mut membership = Membership {
            conf: self.conf.clone(),
            journal: Arc::downgrade(&journal),
            id: journal.id().clone(),
            nameservice,
            own,
            known: None,
        };
        drop(journal);
        if membership.can_change() {
            // This task repeats the lookup until it finds peers, so later requests need not start
            // the syncer.
            synced.trigger.started();
        }
        while let Some(members) = membership.find().await {
            synced.trigger.started();
            let (journal, others) =
                (&membership.id, counted(members.others.len(), "other JournalNode"));
            info!(%journal, "syncing with {others}");
            let peers = Arc::new(self.peers_of(&membership, members));
            *synced.peers.lock() = Some(Arc::clone(&peers));
            Syncer { peers: &peers, options: &self.options }.run(&membership).await;
        }
        synced.is_alone.store(true, Relaxed);
    }

    fn peers_of(&self, membership: &Membership, members: QuorumMembers) -> Peers {
        let Membership { id, nameservice, .. } = membership;
        let identity = &self.identity;
        let peer = |target| Peer::new(target, id.clone(), nameservice.clone(), identity.clone());
        Peers {
            all: members.others.into_iter().map(peer).collect(),
            nodes: members.nodes,
            fetcher: Arc::clone(&self.fetcher),
            interval: self.options.interval,
        }
    }

    /// Stops all syncers, and aborts running transfers. A syncer whose disk hangs may still be
    /// running when this function returns.
    pub async fn stop(&self) {
        self.fetcher.stop();
        self.stopping.cancel();
        self.tasks.close();
        if timeout(STOP_TIMEOUT, self.tasks.wait()).await.is_err() {
            warn!("a syncer did not stop in {STOP_TIMEOUT:?}; its disk may be slow or hung");
        }
    }
}

fn fetcher(options: &SyncOptions) -> SegmentFetcher {
    /// The space that a background download leaves for the writers' next segments.
    const WRITER_ROOM_BYTES: u64 = 4 << 20;
    SegmentFetcher::throttled(options.transfer_timeout, options.bandwidth)
        .with_reserve(options.reserve_bytes.min(WRITER_ROOM_BYTES))
}

impl fmt::Debug for Syncers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Syncers").field("options", &self.options).finish_non_exhaustive()
    }
}

/// The states of a `SyncTrigger`. The initial state 0 means that no start has been tried.
const TRIED: u8 = 1;

const DONE: u8 = 2;

const RUNNING: u8 = 3;

/// Tracks whether a journal's syncer has started. The first request for the journal tries to start
/// the syncer. The first request that names the nameservice tries again, because the peers may be
/// configured only for that nameservice (`JournalNode.getOrCreateJournal`).
#[derive(Debug, Default)]
pub(crate) struct SyncTrigger(AtomicU8);

impl SyncTrigger {
    /// Records a request, and returns whether that request should start the syncer.
    pub(crate) fn should_start(&self, names_nameservice: bool) -> bool {
        let now = self.0.load(Relaxed);
        let next = if names_nameservice { DONE } else { TRIED };
        next > now && self.0.compare_exchange(now, next, Relaxed, Relaxed).is_ok()
    }

    /// Records that the syncer is running, so that no request starts a second syncer.
    pub(crate) fn started(&self) {
        self.0.store(RUNNING, Relaxed);
    }

    /// Whether the syncer is running. If so, the syncer owns the files in `edits.sync`.
    pub(crate) fn is_running(&self) -> bool {
        self.0.load(Relaxed) == RUNNING
    }

    /// Whether a later request could still start the syncer.
    pub(crate) fn is_open(&self) -> bool {
        self.0.load(Relaxed) < DONE
    }
}

/// The options of the syncers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncOptions {
    /// `dfs.journalnode.enable.sync`.
    pub enabled: bool,
    /// `dfs.journalnode.sync.interval`: the time between two rounds. A regular round queries one
    /// peer.
    pub interval: Duration,
    /// `dfs.edit.log.transfer.timeout`: how long to wait for a peer that sends a segment.
    pub transfer_timeout: Duration,
    /// `dfs.edit.log.transfer.bandwidthPerSec`, in bytes; `None` for no limit.
    pub bandwidth: Option<u64>,
    /// `dfs.journalnode.free-space.reserve.bytes`: downloads leave up to 4 MiB of this space free.
    pub reserve_bytes: u64,
    /// `dfs.journalnode.enable.sync.format`: whether an unformatted node rejoins without
    /// `journalnode rejoin`.
    pub rejoin: bool,
    /// How long an unformatted node waits before it queries its peers for their promised epochs.
    /// The wait must be long enough that no writer still counts a response that this node sent
    /// before it lost its directory.
    pub settle: Duration,
}

/// Returns the peer's finalized segments that are missing locally, oldest first
/// (`JournalNodeSyncer.getMissingLogList`). A segment is missing if no local segment has the same
/// first transaction. Invalid entries are skipped.
pub fn missing(ours: &[ManifestEntry], theirs: &[ManifestEntry]) -> Vec<SegmentFile> {
    let starts: BTreeSet<TxId> = ours.iter().map(|log| log.start).collect();
    let absent = theirs.iter().filter(|log| !starts.contains(&log.start));
    let found: BTreeSet<SegmentFile> = absent.filter_map(finalized).collect();
    found.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jn_137_syncer_starts_on_the_first_request_and_the_first_with_a_nameservice() {
        let trigger = SyncTrigger::default();
        let fired = [false, false, true, true, false].map(|named| trigger.should_start(named));
        assert_eq!(fired, [true, false, true, false, false]);
    }

    #[test]
    fn jn_137_a_running_syncer_is_not_started_again() {
        let trigger = SyncTrigger::default();
        assert!(trigger.should_start(false));
        trigger.started();
        assert!(!trigger.should_start(true) && !trigger.is_open() && trigger.is_running());
    }

    fn log(start: i64, end: i64) -> ManifestEntry {
        ManifestEntry { start: TxId(start), end: Some(TxId(end)), in_progress: false }
    }

    fn file(start: i64, end: i64) -> SegmentFile {
        SegmentFile::finalized(TxId(start), TxId(end))
    }

    #[test]
    fn jn_138_peer_segment_is_missing_if_no_local_segment_has_its_first_txid() {
        let theirs = [log(1, 4), log(5, 9), log(10, 12), log(13, 13)];
        assert_eq!(missing(&[], &theirs).len(), 4);
        assert_eq!(missing(&theirs, &theirs), []);
        let ours = [log(1, 4), log(10, 11), log(20, 30)];
        assert_eq!(missing(&ours, &theirs), [file(5, 9), file(13, 13)]);
        assert_eq!(missing(&ours, &[]), []);
    }

    #[test]
    fn invalid_peer_manifest_is_ignored() {
        let open = ManifestEntry { in_progress: true, ..log(14, 20) };
        let endless = ManifestEntry { end: None, ..log(14, 20) };
        for nonsense in [open, endless, log(0, 4), log(-3, 4), log(9, 8)] {
            assert_eq!(missing(&[], &[nonsense]), [], "{nonsense:?}");
        }
    }
}
