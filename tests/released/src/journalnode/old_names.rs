//! The names that programs written against earlier releases import from `journalnode`,
//! including the names that are now aliases.

mod daemon {
    use journalnode::daemon::{
        Daemon, Exit, HandOverError, Predecessor, Program, Requests, StartError,
        raise_descriptor_limit, stop_signal,
    };

    methods!(Requests: listen);
}

mod editlog {
    use journalnode::editlog::{
        Checkpoint, Damage, EditsFlaw, EditsReader, Extent, HEADER_BYTES, Header, HeaderFault,
        MAX_OP_BYTES, MIN_OP_BYTES, MalformedRecords, OP_INVALID, OpFrame, Position, ReadAt,
        Record, Records, Scan, ScanError, SegmentFlaw, Split, count, encode_header, encode_op,
        opcode_name, read_header, scan, scan_from, split, verify,
    };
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
}

mod engine_cache {
    use journalnode::engine::cache::{CacheMiss, CachedEdits, EditsCache};
}

mod fetch {
    use journalnode::fetch::{Credentials, FetchError, Introduction, SegmentFetcher, Ticket};

    methods!(Ticket: new);
}

mod http {
    use journalnode::http::{
        Accepted, Access, Entrance, Filter, FilterOptions, HttpOptions, HttpServer, Kind,
        Negotiator, Requestors, Site, Spnego,
    };

    methods!(Entrance: address, bind, listener, on, scheme);
}

mod index {
    use journalnode::index::{
        Checkpoint, Follower, HistoryEvent, HistoryKind, HistoryQuery, Index, IndexError,
        IndexOptions, IndexState, IndexStatus, Position,
    };
}

mod inspect {
    use journalnode::inspect::{
        Describer, InspectAddress, InspectClient, InspectClientError, InspectError, InspectOptions,
        InspectServer, Inspected, Reachable, TlsFiles,
    };

    methods!(Describer: describe, within);
}

mod journal {
    use journalnode::journal::{
        Blocking, Hints, HintsCell, Journal, JournalOptions, JournalStatus, PassError,
        PassedJournal, Progress, Running, Signs, Standing, Still, Writer,
    };

    methods!(Standing: is_ready, of, word);
}

mod logging {
    use journalnode::logging::{LevelName, LogLevels, LoggingError};
}

mod metrics {
    use journalnode::metrics::{
        CacheMissStat, HistogramFigures, JournalCounters, JournalMetrics, LatencyHistogram,
        LatencyQuantiles, LatencyWindow, MachineStatistics, ProcessStatistics, RequestTimes,
        ScrubMetrics, ThreadStates,
    };
}

mod node {
    use journalnode::node::{DirectoryError, EditsDirectories, JournalNode, NodeError};
}

mod quorum {
    use journalnode::quorum::{
        CommittedEdits, Lost, NamespaceInfo, NodeFailure, NodeManifest, NodeVote, Phase,
        QuorumAdmin, QuorumError, QuorumOptions, QuorumReader, QuorumWriter, ReadError,
        SegmentReadError, Timeouts, Vote, WriterStatus,
    };

    methods!(NodeFailure: is_assertion, is_fenced);
}

mod quorum_engine {
    use journalnode::quorum::engine::{
        Answer, BadOp, Batch, Call, Choice, Command, Deadline, Event, Lost, NodeFailure, NodeIndex,
        NodeStatus, NodeVote, Op, OpDecoder, Operation, Order, Outgoing, Phase, QuorumError,
        RecoveryFault, RoundId, Tally, Verdict, Vote, Writer, WriterStatus, agreed_prefix, choose,
        newest_segment, next_epoch,
    };
}

mod rpc {
    use journalnode::rpc::{HttpAddress, InterQJournalProtocol, QJournalProtocol};
}

mod scrub {
    use journalnode::scrub::{
        Digest, Finding, NotChecked, ScrubEvent, ScrubOptions, ScrubTotals, Scrubber, SegmentRecord,
    };
}

mod settings {
    use journalnode::settings::{
        HTTP_ADDRESS, HTTP_BIND_HOST, HTTPS_ADDRESS, HTTPS_BIND_HOST, HttpsOptions,
        INSPECT_ADDRESS, PRINCIPAL, RPC_ADDRESS, RPC_BIND_HOST, Settings, SettingsError,
        WebOptions, access, credentials, inspect_host_port, inspect_tls, introduced,
        user_credentials,
    };
}

mod slow_disk {
    use journalnode::slow_disk::SlowDiskWatch;
}

mod storage {
    use journalnode::storage::{
        AppendFault, AppendPhase, Contents, DownloadFile, EditsRead, JournalFiles, JournalStorage,
        OpenedSegment, Outcome, PassedSegment, StorageError, StorageOptions,
    };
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
}

mod storage_disk_faulty {
    use journalnode::storage::disk::faulty::{FaultyDisk, Lie};
}

mod sync {
    use journalnode::sync::{
        Agreement, Goal, Member, NotYet, RejoinProgress, SyncOptions, SyncTrigger, Syncers,
        Testimony, agreed, missing, namespace_of_node,
    };

    methods!(Member: of);
}

mod tls {
    use journalnode::tls::{
        CipherRules, ClientTls, ClientTlsOptions, HostCheck, IdentitySource, ServerTls,
        ServerTlsOptions, TlsError, TrustSource,
    };

    variants!(HostCheck: Named, NamedOrLocal, Anybody);
    methods!(ClientTls: check);
}

mod tools {
    use journalnode::tools::Tools;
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
}

mod tools_tail {
    use journalnode::tools::tail::{Options, run};
}

mod tools_verify {
    use journalnode::tools::verify::{
        Finding, JournalFacts, JournalReport, Options, Problem, Progress, SegmentFacts, Severity,
        check_journal, check_segment, run, verify_journal,
    };
}

mod types {
    use journalnode::types::{
        BadJournalId, Epoch, JournalId, LayoutVersion, PaxosRecord, SegmentFile, SegmentState,
        StorageInfo, TxId,
    };
}
