//! What `journalnode` offers to other crates, module by module.

mod daemon {
    use journalnode::daemon::{
        Daemon, Exit, HandOverError, Predecessor, Program, Requests, StartError,
        raise_descriptor_limit, stop_signal,
    };

    methods!(
        Daemon:
        http_address, inspect_address, replaceable, rpc_address, start, succeed
    );
    methods!(Exit: status);
    methods!(Predecessor: of_process);
    methods!(Program: of_process);
    methods!(Requests: listen);
}

mod editlog {
    use journalnode::editlog::{
        Checkpoint, Damage, EditsFlaw, EditsReader, Extent, HEADER_BYTES, Header, HeaderFault,
        MAX_OP_BYTES, MIN_OP_BYTES, MalformedRecords, OP_INVALID, OpFrame, Position, ReadAt,
        Record, Records, Scan, ScanError, SegmentFlaw, Split, count, encode_header, encode_op,
        opcode_name, read_header, scan, scan_from, split, verify,
    };

    methods!(EditsReader: into_log, is_full, new, next_txid);
    methods!(Scan: is_version_readable, tail, whole_tail);
}

mod engine {
    use journalnode::engine::{
        AcceptRecovery, Answer, CanRollBack, Contents, Decision, EditsQuery, EditsSource, Effect,
        Facts, Failure, Fault, Fetch, FinalizeLogSegment, Format, Journal, Manifest, ManifestEntry,
        Memory, Mismatch, NewEpoch, OpenSegment, Outcome, Pace, PrepareRecovery, PreparedRecovery,
        PurgeLogs, Query, Refusal, Rejoin, RequestInfo, ScanTarget, SegmentDamage, SegmentFault,
        SegmentFiles, StartLogSegment, State, Tail, accept_recovery, can_roll_back,
        committed_edits, discard_segments, finalize_log_segment, finalize_upgrade, format,
        heartbeat, install_synced, journal, journal_c_time, journal_state, journaled_edits, load,
        manifest, new_epoch, note_damaged, note_sound, pre_upgrade, prepare_recovery, purge_logs,
        rejoin, replace_damaged, rollback, start_log_segment, upgrade,
    };

    methods!(Effect: is_durable, name, replaces_directory);
    methods!(Facts: learn);
    methods!(Failure: java_class);
    methods!(OpenSegment: next_txid, written_up_to);
    methods!(Query: of_disk);
    methods!(Refusal: java_class);
    methods!(SegmentFiles: insert, not_before, overlapping, remove, replace, version);
    methods!(
        State:
        commit, committed_and_served, lag_txns, memory, new, note_settled, relist,
        remember_tail, replace_with, resume, segment_failed, tail, withheld
    );
}

mod engine_cache {
    use journalnode::engine::cache::{CacheMiss, CachedEdits, EditsCache};

    methods!(EditsCache: emptied, forget_from, new, retrieve, size_bytes, store);
}

mod fetch {
    use journalnode::fetch::{Credentials, FetchError, Introduction, SegmentFetcher, Ticket};

    methods!(
        SegmentFetcher:
        fetch, fetch_copy, fetch_finalized, new, refusal_page, reserving, showing, stop,
        throttled
    );
    methods!(Ticket: new);
}

mod http {
    use journalnode::http::{
        Accepted, Access, Entrance, Filter, FilterOptions, HttpOptions, HttpServer, Kind,
        Negotiator, Requestors, Site, Spnego,
    };

    methods!(Entrance: address, bind, listener, on, scheme);
    methods!(Filter: guarding, new);
    methods!(FilterOptions: from_conf, is_open, kind);
    methods!(HttpOptions: from_conf);
    methods!(HttpServer: bind, entrances, local_addr, main_entrance, on);
    methods!(Spnego: new);
}

mod index {
    use journalnode::index::{
        Checkpoint, Follower, HistoryEvent, HistoryKind, HistoryQuery, Index, IndexError,
        IndexOptions, IndexState, IndexStatus, Position,
    };

    methods!(Follower: run, stop);
    methods!(
        Index:
        checkpoint, forget_segment, history, new, off, opened, position, put_segment_record,
        record, segment_record, segment_records, state, status
    );
    methods!(IndexState: name, rebuilt);
}

mod inspect {
    use journalnode::inspect::{
        Describer, InspectAddress, InspectClient, InspectClientError, InspectError, InspectOptions,
        InspectServer, Inspected, Reachable, TlsFiles,
    };

    methods!(Describer: describe, within);
    methods!(InspectAddress: is_open_to_all);
    methods!(InspectClient: connect, failed, history, scrub, status, tail, watch);
    methods!(InspectOptions: address);
    methods!(InspectServer: bind, listener, local_addr, resume);
}

mod journal {
    use journalnode::journal::{
        Blocking, Hints, HintsCell, Journal, JournalOptions, JournalStatus, PassError,
        PassedJournal, Progress, Running, Signs, Standing, Still, Writer,
    };

    methods!(
        Journal:
        close, committed_edits, edits_from, finished_segments, hold_still, id, load,
        metrics, open_segment, progress, queued_since, resume, running, scrub_metrics,
        standing, status, take_up, writer
    );
    methods!(JournalStatus: free_space_bytes, is_formatted, stalled_for);
    methods!(Standing: is_ready, of, word);
}

mod logging {
    use journalnode::logging::{LevelName, LogLevels, LoggingError};

    methods!(LevelName: parse);
    methods!(LogLevels: effective, install, set);
}

mod metrics {
    use journalnode::metrics::{
        CacheMissStat, HistogramFigures, JournalCounters, JournalMetrics, LatencyHistogram,
        LatencyQuantiles, LatencyWindow, MachineStatistics, ProcessStatistics, RequestTimes,
        ScrubMetrics, ThreadStates,
    };

    methods!(CacheMissStat: average_txns, misses, record);
    methods!(
        JournalMetrics:
        back_fill, back_filled, batch_written, cache_misses, counters, edit_log_synced,
        edits_answered, edits_answers, edits_served, empty_response,
        last_journal_timestamp_ms, last_write, sync_quantiles, times
    );
    methods!(LatencyHistogram: figures, record);
    methods!(LatencyWindow: new, quantiles, record, seconds);
    methods!(MachineStatistics: now);
    methods!(ProcessStatistics: now);
    methods!(
        ScrubMetrics:
        bytes_checked, checked, healed, segments_checked, segments_healed
    );
}

mod node {
    use journalnode::node::{DirectoryError, EditsDirectories, JournalNode, NodeError};

    methods!(EditsDirectories: adopts, base, existing, new, used);
    methods!(
        JournalNode:
        blocking, close, directories, index, journal, journal_anywhere, loaded, new, resume,
        set_hints, set_left, standing_of_untouched, stop_fetching, with_index, with_syncers
    );
}

mod quorum {
    use journalnode::quorum::{
        CommittedEdits, Lost, NamespaceInfo, NodeFailure, NodeManifest, NodeVote, Phase,
        QuorumAdmin, QuorumError, QuorumOptions, QuorumReader, QuorumWriter, ReadError,
        SegmentReadError, Timeouts, Vote, WriterStatus,
    };

    methods!(CommittedEdits: is_empty, last, len, ops);
    methods!(NamespaceInfo: of_storage);
    methods!(NodeFailure: is_assertion, is_fenced);
    methods!(QuorumAdmin: format_all, formatted, is_formatted_all, new);
    methods!(QuorumOptions: from_configuration);
    methods!(QuorumReader: committed_edits, manifest, new);
    methods!(
        QuorumWriter:
        close, epoch, finalize, next_txid, open, purge, settle, start_segment, status, write
    );
    methods!(Timeouts: from_configuration, of);
}

mod quorum_engine {
    use journalnode::quorum::engine::{
        Answer, BadOp, Batch, Call, Choice, Command, Deadline, Event, Lost, NodeFailure, NodeIndex,
        NodeStatus, NodeVote, Op, OpDecoder, Operation, Order, Outgoing, Phase, QuorumError,
        RecoveryFault, RoundId, Tally, Verdict, Vote, Writer, WriterStatus, agreed_prefix, choose,
        newest_segment, next_epoch,
    };

    methods!(Deadline: is_over, new, wake_at);
    methods!(OpDecoder: feed, is_at_boundary, next_op);
    methods!(Writer: handle, new, status);
}

mod rpc {
    use journalnode::rpc::{HttpAddress, InterQJournalProtocol, QJournalProtocol};

    methods!(HttpAddress: http, of);
    methods!(InterQJournalProtocol: new);
    methods!(QJournalProtocol: new);
}

mod scrub {
    use journalnode::scrub::{
        Digest, Finding, NotChecked, ScrubEvent, ScrubOptions, ScrubTotals, Scrubber, SegmentRecord,
    };

    methods!(Scrubber: check_now, is_checking_now, new, options, run, stop);
}

mod settings {
    use journalnode::settings::{
        HTTP_ADDRESS, HTTP_BIND_HOST, HTTPS_ADDRESS, HTTPS_BIND_HOST, HttpsOptions,
        INSPECT_ADDRESS, PRINCIPAL, RPC_ADDRESS, RPC_BIND_HOST, Settings, SettingsError,
        WebOptions, access, credentials, inspect_host_port, inspect_tls, introduced,
        user_credentials,
    };

    methods!(Settings: directories, from_conf);
    methods!(WebOptions: https_address);
}

mod slow_disk {
    use journalnode::slow_disk::SlowDiskWatch;

    methods!(SlowDiskWatch: new, run);
}

mod storage {
    use journalnode::storage::{
        AppendFault, AppendPhase, Contents, DownloadFile, EditsRead, JournalFiles, JournalStorage,
        OpenedSegment, Outcome, PassedSegment, StorageError, StorageOptions,
    };

    methods!(DownloadFile: finish, len_bytes, path, write);
    methods!(
        JournalFiles:
        choose_copy, create_copy, create_download, create_sync_dir, create_synced,
        current_version, download_exists, free_space_bytes, new, open_copy, open_segment,
        paxos, previous_version, read_edits, remove_copies, remove_sync_dir, remove_synced,
        root, scan, scan_from, scan_up_to, segments, verify_copy, verify_synced
    );
    methods!(
        JournalStorage:
        apply, close, files, leave, open, resume, settle, share_lock, take_up_lock
    );
    methods!(StorageError: append_fault, is_refusal, is_sync_failure, java_class);
}

mod storage_content {
    use journalnode::storage::content::{
        decode_paxos_record, decode_version, encode_paxos_record, encode_version,
    };
}

mod storage_disk {
    use journalnode::storage::disk::{
        Disk, DiskError, DiskFile, Entry, EntryKind, HeldLock, LockAttempt, OpenMode, RealDisk,
    };

    methods!(DiskError: is_already_exists, is_not_found);
}

mod storage_disk_faulty {
    use journalnode::storage::disk::faulty::{FaultyDisk, Lie};

    methods!(
        FaultyDisk:
        crash, crash_at, fail_at, file_syncs, is_off, kill, lie, make_unreadable,
        make_unreadable_from, new, operations, set_free_space_bytes, turn_off
    );
}

mod sync {
    use journalnode::sync::{
        Agreement, Goal, Member, NotYet, RejoinProgress, SyncOptions, SyncTrigger, Syncers,
        Testimony, agreed, missing, namespace_of_node,
    };

    methods!(Goal: of, reached);
    methods!(Member: of);
    methods!(SyncTrigger: fires, is_open, is_running, started);
    methods!(Syncers: new, serve_at, showing, stop, touched);
}

mod tls {
    use journalnode::tls::{
        CipherRules, ClientTls, ClientTlsOptions, HostCheck, IdentitySource, ServerTls,
        ServerTlsOptions, TlsError, TrustSource,
    };

    variants!(HostCheck: Named, NamedOrLocal, Anybody);
    methods!(ClientTls: check);
    methods!(ServerTls: open);
}

mod tools {
    use journalnode::tools::Tools;

    methods!(Tools: are_meant, run);
}

mod tools_dump {
    use journalnode::tools::dump::{Options, run};
}

mod tools_history {
    use journalnode::tools::history::{Options, run};
}

mod tools_scrub {
    use journalnode::tools::scrub::{Options, run};
}

mod tools_status {
    use journalnode::tools::status::{
        Answer, IndexView, JmxFigures, NodeState, NodeView, Options, Quorum, QuorumView, quorums,
        run,
    };

    methods!(Answer: lag_txns);
    methods!(NodeState: word);
    methods!(NodeView: state);
    methods!(QuorumView: has_quorum, in_step, majority);
}

mod tools_tail {
    use journalnode::tools::tail::{Options, run};
}

mod tools_verify {
    use journalnode::tools::verify::{
        Finding, JournalFacts, JournalReport, Options, Problem, Progress, SegmentFacts, Severity,
        check_journal, check_segment, run, verify_journal,
    };

    methods!(Finding: while_written);
    methods!(JournalFacts: first, last);
    methods!(Problem: advice, code, is_of_the_tail, severity);
    methods!(Progress: clear, hidden, on_terminal);
}

mod types {
    use journalnode::types::{
        BadJournalId, Epoch, JournalId, LayoutVersion, PaxosRecord, SegmentFile, SegmentState,
        StorageInfo, TxId,
    };

    methods!(JournalId: as_str, new);
    methods!(LayoutVersion: supports);
    methods!(SegmentFile: finalized, in_progress, is_in_progress);
    methods!(TxId: from_java, from_wire, next, previous, to_java, to_wire);
}
