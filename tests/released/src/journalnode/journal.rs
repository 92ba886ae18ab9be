//! The items of `journal`, `metrics` and `node` in `journalnode`.

mod journal {
    use std::io;
    use std::net::SocketAddr;
    use std::os::fd::OwnedFd;
    use std::path::PathBuf;
    use std::sync::{Arc, OnceLock};
    use std::time::{Duration, Instant, SystemTime};

    use journalnode::editlog::{Checkpoint, Position};
    use journalnode::engine::cache::CachedEdits;
    use journalnode::engine::{
        Decision, Facts, Failure, Mismatch, ResumeState, SegmentDamage, State,
    };
    use journalnode::fetch::SegmentFetcher;
    use journalnode::index::HistoryEvent;
    use journalnode::journal::{
        Blocking, ExportError, ExportedJournal, FrozenJournal, Hints, HintsCell, Journal,
        JournalOptions, JournalStatus, PassError, PassedJournal, Progress, RejoinProgress, Running,
        Signs, Standing, Still, Writer, WriterRelation, WriterSigns,
    };
    use journalnode::metrics::{JournalMetrics, ScrubMetrics};
    use journalnode::storage::disk::Disk;
    use journalnode::storage::{ExportedSegment, OpenedSegment, StorageError, StorageOptions};
    use journalnode::types::{Epoch, JournalId, SegmentFile, StorageInfo, TxId};
    use tokio::sync::watch::Receiver;

    use crate::any;

    variants!(ExportError: Storage, Mismatch, Lock, Elsewhere);
    fields!(ExportedJournal {
        id: JournalId, directory: PathBuf, memory: ResumeState, segment: Option<ExportedSegment>,
        out_of_step: bool, left_whole: bool, lock: OwnedFd,
    });
    alias!(HintsCell = OnceLock<Arc<dyn Hints>>);
    fields!(JournalOptions {
        storage: StorageOptions, reserve_bytes: u64, cache_bytes: Option<usize>,
        tail_period: Duration, blocking: Blocking, idle_after: Duration,
    });
    fields!(JournalStatus {
        id: JournalId, directory: PathBuf, info: Option<StorageInfo>, last_promised_epoch: Epoch,
        last_writer_epoch: Epoch, committed_txid: Option<TxId>, highest_written: TxId,
        lag_txns: i64, open_segment: Option<TxId>, segments: usize,
        failed_segments: Vec<(TxId, String)>, damaged_segments: Vec<(SegmentFile, SegmentDamage)>,
        rejoin: Option<RejoinProgress>, running: Option<Running>, queued_since: Option<Instant>,
        out_of_step: bool, standing: WriterRelation, writer: Option<Writer>,
        last_write: Option<SystemTime>, reserve_bytes: u64, out_of_service: Option<String>,
        cache_bytes: Option<usize>,
    });
    fields!(Progress { highest_written: TxId, committed: Option<TxId> });
    fields!(RejoinProgress { waiting_for: String, segments: u64, needed: u64 });
    fields!(Running { since: Instant, what: &'static str });
    fields!(Writer {
        address: SocketAddr,
        epoch: Epoch,
        since: SystemTime,
        last_request: SystemTime,
    });
    variants!(WriterRelation: InStep, Idle, AwaitingWriter, OutOfStep);
    fields!(WriterRelation::AwaitingWriter { idle_in: Duration });
    constant!(WriterRelation::WORDS: [&str; 4]);
    fields!(WriterSigns {
        had_writer: bool,
        segment_open: bool,
        left_whole: bool,
        left_out: bool,
        silent_for: Duration,
    });
    signatures! {
        ExportError::Storage(StorageError) -> ExportError;
        ExportError::Mismatch(Mismatch) -> ExportError;
        ExportError::Lock(io::Error) -> ExportError;
        ExportError::Elsewhere(PathBuf) -> ExportError;
        FrozenJournal::pass(&mut FrozenJournal<'_>) -> Result<Option<ExportedJournal>, ExportError>;
        FrozenJournal::leave(FrozenJournal<'_>) -> ();
        Journal::hold_still(&Journal).await -> FrozenJournal<'_>;
        Journal::take_up(&Journal).await -> ();
        Journal::standing(&Journal) -> WriterRelation;
        Journal::edits_from(&Journal, TxId, u32).await -> Result<CachedEdits, Failure>;
        Journal::committed_edits(&Journal, TxId, u32).await -> Result<CachedEdits, Failure>;
        Journal::delete_purged(&Arc<Journal>) -> ();
        Journal::freeze(&Journal).await -> FrozenJournal<'_>;
        Journal::resume(
            ExportedJournal, Arc<dyn Disk>, Arc<SegmentFetcher>, &JournalOptions, Arc<HintsCell>,
        ) -> Result<Journal, ExportError>;
        Journal::take_ownership(&Journal).await -> ();
        Journal::progress(&Journal) -> Receiver<Progress>;
        Journal::finished_segments(&Journal) -> Vec<SegmentFile>;
        Journal::scrub_metrics(&Journal) -> &ScrubMetrics;
        Journal::writer(&Journal) -> Option<Writer>;
        Journal::writer_relation(&Journal) -> WriterRelation;
        Journal::load(
            JournalId, PathBuf, Arc<dyn Disk>, Arc<SegmentFetcher>, &JournalOptions, Arc<HintsCell>,
        ).await -> Result<Journal, Failure>;
        Journal::id(&Journal) -> &JournalId;
        Journal::metrics(&Journal) -> &JournalMetrics;
        Journal::running(&Journal) -> Option<Running>;
        Journal::queued_since(&Journal) -> Option<Instant>;
        Journal::status(&Journal) -> JournalStatus;
        Journal::close(&Journal).await -> ();
        Journal::open_segment(&Journal, TxId, bool) -> Result<Option<OpenedSegment>, Failure>;
        JournalStatus::free_space_bytes(&JournalStatus) -> Option<u64>;
        JournalStatus::full_disk(&JournalStatus) -> Option<String>;
        JournalStatus::stalled_for(&JournalStatus, Instant) -> Duration;
        JournalStatus::is_formatted(&JournalStatus) -> bool;
        WriterRelation::of(WriterSigns, Duration) -> WriterRelation;
        WriterRelation::is_ready(WriterRelation) -> bool;
        WriterRelation::word(WriterRelation) -> &'static str;
    }

    #[derive(Debug)]
    struct CustomHints;

    impl Hints for CustomHints {
        fn position(&self, _: &JournalId, _: TxId) -> Option<Position> {
            any()
        }

        fn checkpoint(&self, _: &JournalId, _: TxId) -> Option<Checkpoint> {
            any()
        }

        fn record(&self, _: HistoryEvent) {
            any::<()>();
        }
    }

    async fn journal_change<R>(
        this: &Journal,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        Journal::change(this, decide).await
    }

    async fn journal_change_for<R>(
        this: &Journal,
        by: Option<SocketAddr>,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        Journal::change_for(this, by, decide).await
    }

    async fn journal_read<R>(
        this: &Journal,
        decide: impl Fn(&State, &Facts) -> Decision<R>,
    ) -> Result<R, Failure> {
        Journal::read(this, decide).await
    }
}

mod metrics {
    use std::time::{Duration, Instant, SystemTime};

    use journalnode::engine::EditsSource;
    use journalnode::metrics::{
        CacheMissStat, HistogramFigures, JournalCounters, JournalMetrics, LatencyHistogram,
        LatencyQuantiles, LatencyWindow, MachineStatistics, ProcessStatistics, RequestTimes,
        ScrubMetrics, ThreadStates,
    };

    fields!(HistogramFigures { up_to: Vec<(f64, u64)>, count: u64, sum_seconds: f64 });
    fields!(JournalCounters {
        batches_written: u64,
        batches_written_while_lagging: u64,
        txns_written: u64,
        bytes_written: u64,
        txns_served_via_rpc: u64,
        bytes_served_via_rpc: u64,
        rpc_empty_responses: u64,
        edit_logs_synced: u64,
    });
    fields!(LatencyQuantiles { count: u64, p50: u64, p75: u64, p90: u64, p95: u64, p99: u64 });
    fields!(MachineStatistics {
        hostname: String,
        kernel: String,
        processors: usize,
        load_average: f64,
        memory_bytes: u64,
        free_memory_bytes: u64,
        swap_bytes: u64,
        free_swap_bytes: u64,
    });
    fields!(ProcessStatistics {
        resident_bytes: u64,
        peak_resident_bytes: u64,
        virtual_bytes: u64,
        threads: u64,
        open_files: u64,
        max_open_files: u64,
        cpu: Duration,
        thread_states: ThreadStates,
    });
    fields!(RequestTimes {
        syncs: LatencyHistogram,
        waits: LatencyHistogram,
        gaps: LatencyHistogram,
    });
    fields!(ThreadStates { running: u64, disk: u64, waiting: u64, ended: u64 });
    signatures! {
        CacheMissStat::record(&CacheMissStat, u64) -> ();
        CacheMissStat::misses(&CacheMissStat) -> u64;
        CacheMissStat::average_txns(&CacheMissStat) -> f64;
        JournalMetrics::batch_written(&JournalMetrics, u64, u64, bool, Duration) -> ();
        JournalMetrics::edits_served(&JournalMetrics, u64, u64) -> ();
        JournalMetrics::empty_response(&JournalMetrics) -> ();
        JournalMetrics::edit_log_synced(&JournalMetrics) -> ();
        JournalMetrics::back_filled(&JournalMetrics, u64, u64) -> ();
        JournalMetrics::back_fill(&JournalMetrics) -> [u64; 2];
        JournalMetrics::times(&JournalMetrics) -> &RequestTimes;
        JournalMetrics::edits_answered(&JournalMetrics, EditsSource) -> ();
        JournalMetrics::edits_answers(&JournalMetrics) -> [u64; 2];
        JournalMetrics::cache_misses(&JournalMetrics) -> &CacheMissStat;
        JournalMetrics::last_journal_timestamp_ms(&JournalMetrics) -> u64;
        JournalMetrics::last_write(&JournalMetrics) -> Option<SystemTime>;
        JournalMetrics::counters(&JournalMetrics) -> JournalCounters;
        JournalMetrics::sync_quantiles(&JournalMetrics) -> [(u64, LatencyQuantiles); 3];
        LatencyHistogram::record(&LatencyHistogram, Duration) -> ();
        LatencyHistogram::figures(&LatencyHistogram) -> HistogramFigures;
        LatencyWindow::new(Duration, Instant) -> LatencyWindow;
        LatencyWindow::seconds(&LatencyWindow) -> u64;
        LatencyWindow::record(&mut LatencyWindow, Duration, Instant) -> ();
        LatencyWindow::quantiles(&mut LatencyWindow, Instant) -> LatencyQuantiles;
        MachineStatistics::now() -> MachineStatistics;
        ProcessStatistics::now() -> ProcessStatistics;
        ScrubMetrics::checked(&ScrubMetrics, u64) -> ();
        ScrubMetrics::healed(&ScrubMetrics) -> ();
        ScrubMetrics::segments_checked(&ScrubMetrics) -> u64;
        ScrubMetrics::bytes_checked(&ScrubMetrics) -> u64;
        ScrubMetrics::segments_healed(&ScrubMetrics) -> u64;
    }
}

mod node {
    use std::collections::{BTreeMap, BTreeSet};
    use std::io;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;

    use journalnode::engine::Failure;
    use journalnode::fetch::SegmentFetcher;
    use journalnode::index::Index;
    use journalnode::journal::{
        ExportError, ExportedJournal, Hints, Journal, JournalOptions, WriterRelation,
    };
    use journalnode::node::{
        DirectoryError, EditsDirectories, JournalNode, NodeError, check_edits_directory,
    };
    use journalnode::storage::disk::{Blocking, Disk};
    use journalnode::sync::Syncers;
    use journalnode::types::{BadJournalId, JournalId};

    variants!(DirectoryError: NotAbsolute, Vanishing, Unusable);
    fields!(DirectoryError::Unusable { directory: PathBuf, source: io::Error });
    variants!(NodeError: BadId, Directory, TooMany, Left, Journal);
    signatures! {
        DirectoryError::NotAbsolute(PathBuf) -> DirectoryError;
        DirectoryError::Vanishing(PathBuf) -> DirectoryError;
        DirectoryError::directory(&DirectoryError) -> &Path;
        EditsDirectories::new(PathBuf, BTreeMap<String, PathBuf>) -> EditsDirectories;
        EditsDirectories::base(&EditsDirectories, Option<&str>) -> Result<&Path, DirectoryError>;
        EditsDirectories::used(&EditsDirectories) -> BTreeSet<PathBuf>;
        EditsDirectories::adopts(&EditsDirectories, &Path, &JournalId) -> bool;
        EditsDirectories::existing(&EditsDirectories, &JournalId) -> Option<&Path>;
        JournalNode::set_left(&JournalNode, bool) -> ();
        JournalNode::journal_anywhere(&JournalNode, &str).await -> Result<Arc<Journal>, NodeError>;
        JournalNode::standing_of_untouched(&JournalNode) -> WriterRelation;
        JournalNode::new(EditsDirectories, Arc<dyn Disk>, Arc<SegmentFetcher>, JournalOptions)
            -> JournalNode;
        JournalNode::with_syncers(JournalNode, Arc<Syncers>) -> JournalNode;
        JournalNode::with_index(JournalNode, Index) -> JournalNode;
        JournalNode::index(&JournalNode) -> &Index;
        JournalNode::set_hints(&JournalNode, Arc<dyn Hints>) -> ();
        JournalNode::journal(&JournalNode, &str, Option<&str>).await
            -> Result<Arc<Journal>, NodeError>;
        JournalNode::find_journal(&JournalNode, &str).await -> Result<Arc<Journal>, NodeError>;
        JournalNode::loaded(&JournalNode) -> Vec<Arc<Journal>>;
        JournalNode::failed(&JournalNode) -> Vec<(JournalId, String)>;
        JournalNode::relation_of_unloaded(&JournalNode) -> WriterRelation;
        JournalNode::stop_fetching(&JournalNode) -> ();
        JournalNode::close(&JournalNode).await -> ();
        JournalNode::resume(&JournalNode, ExportedJournal) -> Result<(), ExportError>;
        JournalNode::set_handed_over(&JournalNode, bool) -> ();
        JournalNode::blocking(&JournalNode) -> Blocking;
        JournalNode::directories(&JournalNode) -> &EditsDirectories;
        NodeError::BadId(BadJournalId) -> NodeError;
        NodeError::Directory(DirectoryError) -> NodeError;
        NodeError::Journal(Failure) -> NodeError;
        check_edits_directory(&Path) -> Result<(), DirectoryError>;
    }
}
