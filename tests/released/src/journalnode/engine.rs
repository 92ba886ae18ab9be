//! The items of `engine` in `journalnode`.

mod engine {
    use std::collections::{BTreeMap, BTreeSet};
    use std::path::PathBuf;
    use std::time::Duration;

    use bytes::Bytes;
    use journalnode::engine::cache::{CachedEdits, EditsCache};
    use journalnode::engine::{
        AcceptRecovery, Answer, CanRollBack, Contents, Decision, EditsQuery, EditsSource, Effect,
        Facts, Failure, Fault, Fetch, FinalizeLogSegment, Format, Journal, Manifest, ManifestEntry,
        Memory, Mismatch, NewEpoch, OpenSegment, Outcome, Pace, PrepareRecovery, PreparedRecovery,
        PurgeLogs, Query, Refusal, Rejoin, RequestInfo, ResumeState, ScanTarget, SegmentDamage,
        SegmentFault, SegmentFiles, StartLogSegment, State, Tail, TailPeriod, accept_recovery,
        cache, can_roll_back, committed_edits, discard_segments, finalize_log_segment,
        finalize_upgrade, format, heartbeat, install_synced, is_formatted, journal, journal_c_time,
        journal_state, journaled_edits, load, manifest, new_epoch, note_damaged, note_sound,
        pre_upgrade, prepare_recovery, purge_logs, rejoin, replace_damaged, rollback,
        start_log_segment, upgrade,
    };
    use journalnode::types::{
        Epoch, LayoutVersion, PaxosRecord, SegmentFile, SegmentState, StorageInfo, TxId,
    };

    /// Stands for any type argument.
    struct R;

    fields!(AcceptRecovery { info: RequestInfo, segment: SegmentState, url: String });
    variants!(Answer: Tail, Paxos, FreeSpace, Download, Fetched, Edits, Version);
    fields!(CanRollBack { storage: StorageInfo, previous: StorageInfo, target: LayoutVersion });
    fields!(Contents {
        info: Option<StorageInfo>, last_promised_epoch: Epoch, last_writer_epoch: Epoch,
        committed_txid: Option<TxId>, segments: BTreeSet<SegmentFile>,
    });
    variants!(Decision<R>: Ask, Act);
    fields!(Decision<R>::Act { effects: Vec<Effect>, answer: Result<R, Failure> });
    fields!(EditsQuery {
        segments: Vec<SegmentFile>, since: TxId, up_to: TxId, max: u32, max_bytes: usize,
        promised: Epoch,
    });
    variants!(EditsSource: Nowhere, Cache, Disk);
    variants!(Effect:
        NoteIpcSerial, NoteHighestWritten, NoteDamaged, NoteSound, PromiseEpoch, SetWriterEpoch,
        SetCommittedTxId, OpenSegment, Append, AbortSegment, CloseSegment, FinalizeSegment,
        MoveAsideEmpty, MoveAsideStale, DeletePaxos, WritePaxos, InstallDownload, InstallSynced,
        ReplaceDamaged, Rejoin, Purge, Discard, Format, PreUpgrade, Upgrade, FinalizeUpgrade,
        Rollback,
    );
    fields!(Effect::NoteDamaged { file: SegmentFile, damage: SegmentDamage });
    fields!(Effect::OpenSegment { first: TxId, layout_version: LayoutVersion });
    fields!(Effect::Append { first: TxId, last: TxId, records: Bytes, sync: bool });
    fields!(Effect::FinalizeSegment { first: TxId, last: TxId });
    fields!(Effect::InstallDownload { first: TxId, epoch: Epoch });
    fields!(Effect::InstallSynced { first: TxId, last: TxId });
    fields!(Effect::ReplaceDamaged { first: TxId, last: TxId, from: String });
    fields!(Effect::Purge { min_to_keep: TxId, last_opened: Option<TxId> });
    fields!(Effect::Discard { from: TxId });
    fields!(Effect::Format { info: StorageInfo, force: bool });
    variants!(Failure: Refused, Fault);
    fields!(Fault { java_class: &'static str, message: String });
    fields!(Fetch { segment: SegmentState, epoch: Epoch, url: String });
    fields!(FinalizeLogSegment { info: RequestInfo, start: TxId, end: TxId });
    fields!(Format { namespace: StorageInfo, force: bool });
    fields!(Journal { info: RequestInfo, segment: TxId, first: TxId, count: u32, records: Bytes });
    fields!(Manifest { logs: Vec<ManifestEntry>, committed_txid: Option<TxId> });
    fields!(ManifestEntry { start: TxId, end: Option<TxId>, in_progress: bool });
    fields!(Mismatch { 0: &'static str });
    fields!(NewEpoch { namespace: StorageInfo, epoch: Epoch });
    fields!(OpenSegment {
        first: TxId, layout_version: LayoutVersion, last: Option<TxId>, last_synced: Option<TxId>,
    });
    variants!(Outcome: Done, Synced, Reloaded);
    fields!(PrepareRecovery { info: RequestInfo, segment: TxId });
    fields!(PreparedRecovery {
        segment: Option<SegmentState>, accepted_in: Option<Epoch>, last_writer_epoch: Epoch,
        committed_txid: Option<TxId>,
    });
    fields!(PurgeLogs { info: RequestInfo, min_to_keep: TxId });
    variants!(Query:
        Scan, Paxos, FreeSpace, Download, Fetch, Edits, PreviousVersion, CurrentVersion,
    );
    fields!(Query::Download { first: TxId, epoch: Epoch });
    variants!(Refusal:
        NotFormatted, OutOfService, OldEpoch, NotWriterEpoch, StaleSerial, CommittedBackward,
        ProposedEpoch, NamespaceId, ClusterId, NoSegmentOpen, SegmentFailed, OtherSegment, TxIdGap,
        BadTransactionCount, BadFirstTxId, AlreadyFinalized, HoldsTransactions, MoreThanOneSegment,
        NoSpace, WrittenShort, DiskShort, NotRecoveredHere, NothingToFinalize, OtherEnd,
        OverlapsFinalized, SyncedNotCommitted, SyncedIsHere, NotDamaged, SegmentDamaged,
        AlreadyFormatted, BadRecoveryState, OutOfOrderEpochs, WouldDiscardCommitted, OverFinalized,
        ManifestOverlap, CacheDisabled, NewerTxnId, CacheMiss, BadMaxTxns, DiscardInsideSegment,
        UninitializedNamespace, Inconsistent, NoVersionFile, RollbackVersion,
    );
    fields!(Refusal::NotFormatted { directory: PathBuf });
    fields!(Refusal::OutOfService { reason: String });
    fields!(Refusal::OldEpoch { epoch: Epoch, promised: Epoch });
    fields!(Refusal::NotWriterEpoch { epoch: Epoch, writer: Epoch });
    fields!(Refusal::StaleSerial { serial: i64, highest: i64 });
    fields!(Refusal::CommittedBackward { from: TxId, to: TxId });
    fields!(Refusal::ProposedEpoch { epoch: Epoch, promised: Epoch });
    fields!(Refusal::NamespaceId { directory: PathBuf, theirs: i32, ours: i32 });
    fields!(Refusal::ClusterId { directory: PathBuf, theirs: String, ours: String });
    fields!(Refusal::SegmentFailed { segment: TxId, reason: String });
    fields!(Refusal::OtherSegment { theirs: TxId, ours: TxId });
    fields!(Refusal::TxIdGap { first: TxId, expected: TxId });
    fields!(Refusal::AlreadyFinalized { segment: SegmentFile, first: TxId });
    fields!(Refusal::NoSpace {
        segment: TxId,
        directory: PathBuf,
        free_bytes: u64,
        reserve_bytes: u64,
    });
    fields!(Refusal::WrittenShort { first: TxId, end: TxId, written: TxId });
    fields!(Refusal::DiskShort {
        first: TxId, end: TxId, segment: SegmentFile, on_disk: Option<TxId>,
    });
    fields!(Refusal::NotRecoveredHere { first: TxId, epoch: Epoch, ours: Epoch });
    fields!(Refusal::OtherEnd { segment: SegmentFile, end: TxId });
    fields!(Refusal::OverlapsFinalized { segment: SegmentFile, end: TxId, other: SegmentFile });
    fields!(Refusal::SyncedNotCommitted { first: TxId, last: TxId, committed: i64 });
    fields!(Refusal::SyncedIsHere { first: TxId, last: TxId, ours: SegmentFile });
    fields!(Refusal::SegmentDamaged { segment: SegmentFile, what: String });
    fields!(Refusal::AlreadyFormatted { directory: PathBuf });
    fields!(Refusal::BadRecoveryState { segment: SegmentState });
    fields!(Refusal::OutOfOrderEpochs { old: Epoch, new: Epoch });
    fields!(Refusal::WouldDiscardCommitted {
        ours: SegmentState,
        theirs: SegmentState,
        committed: TxId,
    });
    fields!(Refusal::ManifestOverlap { previous: String, next: String });
    fields!(Refusal::NewerTxnId { highest: TxId, since: TxId });
    fields!(Refusal::CacheMiss { text: String, missed_by_txns: u64 });
    fields!(Refusal::Inconsistent { directory: PathBuf, reason: String });
    fields!(Refusal::NoVersionFile { directory: PathBuf });
    fields!(Refusal::RollbackVersion { previous: i32, target: i32 });
    fields!(Rejoin {
        namespace: StorageInfo, promised: Epoch, committed_txid: Option<TxId>,
        segments: Vec<SegmentFile>,
    });
    fields!(RequestInfo { epoch: Epoch, ipc_serial: i64, committed_txid: Option<TxId> });
    fields!(ResumeState {
        info: Option<StorageInfo>, last_promised_epoch: Epoch, last_writer_epoch: Epoch,
        committed_txid: Option<TxId>, ipc_serial: i64, open: Option<OpenSegment>,
        last_opened: Option<TxId>, highest_written: TxId,
    });
    variants!(ScanTarget: Segment, Download);
    fields!(ScanTarget::Download { first: TxId, epoch: Epoch });
    fields!(SegmentDamage { what: String, withheld: bool });
    fields!(SegmentFault { tail_restored: bool, still_open: bool });
    fields!(StartLogSegment { info: RequestInfo, txid: TxId, layout_version: LayoutVersion });
    fields!(State {
        directory: PathBuf, reserve_bytes: u64, info: Option<StorageInfo>,
        last_promised_epoch: Epoch, last_writer_epoch: Epoch, committed_txid: Option<TxId>,
        ipc_serial: i64, open: Option<OpenSegment>, last_opened: Option<TxId>,
        highest_written: TxId, segments: SegmentFiles, cache: Option<EditsCache>,
        failed_segments: BTreeMap<TxId, String>,
        damaged_segments: BTreeMap<SegmentFile, SegmentDamage>, out_of_service: Option<String>, ..
    });
    constant!(State::NO_SERIAL: i64);
    fields!(TailPeriod { 0: Duration });
    signatures! {
        Answer::Tail(Tail) -> Answer;
        Answer::Paxos(Option<PaxosRecord>) -> Answer;
        Answer::FreeSpace(u64) -> Answer;
        Answer::Download(bool) -> Answer;
        Answer::Edits(CachedEdits) -> Answer;
        Answer::Version(Option<StorageInfo>) -> Answer;
        Decision::Ask(Query) -> Decision<R>;
        Decision::nothing() -> Decision<()>;
        Effect::NoteIpcSerial(i64) -> Effect;
        Effect::NoteHighestWritten(TxId) -> Effect;
        Effect::NoteSound(SegmentFile) -> Effect;
        Effect::PromiseEpoch(Epoch) -> Effect;
        Effect::SetWriterEpoch(Epoch) -> Effect;
        Effect::SetCommittedTxId(TxId) -> Effect;
        Effect::MoveAsideEmpty(SegmentFile) -> Effect;
        Effect::MoveAsideStale(SegmentFile) -> Effect;
        Effect::DeletePaxos(TxId) -> Effect;
        Effect::WritePaxos(PaxosRecord) -> Effect;
        Effect::Rejoin(Rejoin) -> Effect;
        Effect::Upgrade(StorageInfo) -> Effect;
        Effect::is_durable(&Effect) -> bool;
        Effect::changes_names(&Effect) -> bool;
        Effect::replaces_directory(&Effect) -> bool;
        Effect::name(&Effect) -> &'static str;
        Facts::learn(&mut Facts, Query, Result<Answer, Fault>) -> ();
        Failure::Refused(Refusal) -> Failure;
        Failure::Fault(Fault) -> Failure;
        Failure::java_class(&Failure) -> &'static str;
        OpenSegment::next_txid(&OpenSegment) -> TxId;
        OpenSegment::written_up_to(&OpenSegment) -> TxId;
        Outcome::Synced(Duration) -> Outcome;
        Outcome::Reloaded(Contents) -> Outcome;
        Query::Scan(ScanTarget) -> Query;
        Query::Paxos(TxId) -> Query;
        Query::Fetch(Fetch) -> Query;
        Query::Edits(EditsQuery) -> Query;
        Query::of_disk(&Query) -> Option<&'static str>;
        Refusal::BadTransactionCount(u32) -> Refusal;
        Refusal::BadFirstTxId(TxId) -> Refusal;
        Refusal::HoldsTransactions(SegmentFile) -> Refusal;
        Refusal::MoreThanOneSegment(TxId) -> Refusal;
        Refusal::NothingToFinalize(TxId) -> Refusal;
        Refusal::NotDamaged(SegmentFile) -> Refusal;
        Refusal::BadMaxTxns(u32) -> Refusal;
        Refusal::java_class(&Refusal) -> &'static str;
        ScanTarget::Segment(SegmentFile) -> ScanTarget;
        SegmentFiles::version(&SegmentFiles) -> u64;
        SegmentFiles::overlapping(&SegmentFiles, TxId, TxId) -> Option<SegmentFile>;
        SegmentFiles::insert(&mut SegmentFiles, SegmentFile) -> ();
        SegmentFiles::remove(&mut SegmentFiles, &SegmentFile) -> bool;
        SegmentFiles::replace(&mut SegmentFiles, SegmentFiles) -> ();
        State::memory(&State) -> Option<ResumeState>;
        State::note_settled(&mut State) -> ();
        State::resume(&mut State, &ResumeState) -> Result<(), Mismatch>;
        State::new(PathBuf, Contents, u64, Option<EditsCache>) -> State;
        State::tail(&State, SegmentFile) -> Option<Tail>;
        State::remember_tail(&mut State, SegmentFile, Tail) -> ();
        State::withheld(&State, SegmentFile) -> Option<&SegmentDamage>;
        State::committed_and_served(&State) -> Option<TxId>;
        State::lag_txns(&State) -> i64;
        State::commit(&mut State, &Effect, Outcome) -> ();
        State::segment_failed(&mut State, &str, SegmentFault) -> ();
        State::relist(&mut State, SegmentFiles) -> ();
        State::replace_with(&mut State, State) -> ();
        accept_recovery(&State, &Facts, &AcceptRecovery) -> Decision<()>;
        can_roll_back(&State, &Facts, &CanRollBack) -> Decision<bool>;
        committed_edits(&State, &Facts, TxId, u32) -> Decision<(CachedEdits, EditsSource)>;
        discard_segments(&State, TxId) -> Decision<()>;
        finalize_log_segment(&State, &Facts, &FinalizeLogSegment) -> Decision<()>;
        finalize_upgrade(&State) -> Decision<()>;
        format(&State, &Format) -> Decision<()>;
        heartbeat(&State, &RequestInfo) -> Decision<()>;
        install_synced(&State, TxId, TxId) -> Decision<()>;
        is_formatted(&State, &Facts) -> Decision<bool>;
        journal(&State, &Journal) -> Decision<()>;
        journal_c_time(&State, &Facts) -> Decision<i64>;
        journal_state(&State) -> Decision<Epoch>;
        journaled_edits(&State, &Facts, TxId, u32, TailPeriod)
            -> Decision<(CachedEdits, EditsSource)>;
        load(&State, &Facts) -> Decision<()>;
        manifest(&State, &Facts, TxId, bool) -> Decision<Manifest>;
        new_epoch(&State, &Facts, &NewEpoch) -> Decision<Option<TxId>>;
        note_damaged(&State, SegmentFile, &SegmentDamage) -> Decision<bool>;
        note_sound(&State, SegmentFile) -> Decision<()>;
        pre_upgrade(&State) -> Decision<()>;
        prepare_recovery(&State, &Facts, &PrepareRecovery) -> Decision<PreparedRecovery>;
        purge_logs(&State, &PurgeLogs) -> Decision<()>;
        rejoin(&State, &Rejoin) -> Decision<()>;
        replace_damaged(&State, SegmentFile, &str) -> Decision<()>;
        rollback(&State, &Facts) -> Decision<()>;
        start_log_segment(&State, &Facts, &StartLogSegment) -> Decision<()>;
        upgrade(&State, &StorageInfo) -> Decision<()>;
    }

    fn segment_files_not_before(
        this: &SegmentFiles,
        txid: TxId,
    ) -> impl Iterator<Item = SegmentFile> + '_ {
        SegmentFiles::not_before(this, txid)
    }
}

mod engine_cache {
    use bytes::Bytes;
    use journalnode::engine::cache::{CacheMiss, CachedEdits, EditsCache};
    use journalnode::types::{LayoutVersion, TxId};

    variants!(CacheMiss: Missed, Malformed);
    fields!(CacheMiss::Missed { text: String, by_txns: u64 });
    fields!(CacheMiss::Malformed { first: TxId });
    fields!(CachedEdits { count: u32, edit_log: Bytes });
    signatures! {
        EditsCache::new(usize) -> EditsCache;
        EditsCache::emptied(&EditsCache) -> EditsCache;
        EditsCache::size_bytes(&EditsCache) -> usize;
        EditsCache::store(&mut EditsCache, Bytes, TxId, TxId, LayoutVersion) -> ();
        EditsCache::forget_from(&mut EditsCache, TxId) -> ();
        EditsCache::retrieve(&EditsCache, TxId, u32) -> Result<CachedEdits, CacheMiss>;
    }
}
