//! The items of `tools` in `journalnode`.

mod tools {
    use std::ffi::{OsStr, OsString};

    use hadoop_common::tools::ToolExit;
    use journalnode::tools::Tools;

    signatures! {
        Tools::are_meant(Option<&OsStr>) -> bool;
        Tools::accepts(&[OsString]) -> bool;
        Tools::is_tool_command(Option<&OsStr>) -> bool;
        Tools::run(Tools) -> ToolExit;
    }

    fn tools_of(arguments: impl IntoIterator<Item = OsString>) -> Tools {
        Tools::of(arguments)
    }
}

mod tools_archive {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::archive::{ArchiveArgs, Options, run};

    signatures! {
        run(&ArchiveArgs) -> ToolExit;
    }
}

mod tools_check {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::check::{CheckArgs, Options, run};

    signatures! {
        run(&CheckArgs) -> ToolExit;
    }
}

mod tools_dump {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::dump::{DumpArgs, Options, run};

    signatures! {
        run(&DumpArgs) -> ToolExit;
    }
}

mod tools_history {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::history::{HistoryArgs, Options, run};

    signatures! {
        run(&HistoryArgs) -> ToolExit;
    }
}

mod tools_restore {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::restore::{Options, RestoreArgs, run};

    signatures! {
        run(&RestoreArgs) -> ToolExit;
    }
}

mod tools_scrub {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::scrub::{Options, ScrubArgs, run};

    signatures! {
        run(&ScrubArgs) -> ToolExit;
    }
}

mod tools_set_cluster_id {
    use journalnode::tools::set_cluster_id::{Options, SetClusterIdArgs};
}

mod tools_status {
    use hadoop_common::conf::nameservices::SharedEditsError;
    use hadoop_common::conf::{Configuration, HostPort, QuorumJournalUri};
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::status::{
        Answer, IndexView, JmxFigures, NodeState, NodeView, Options, Quorum, QuorumView,
        StatusArgs, quorums, run,
    };
    use journalnode::types::{Epoch, TxId};

    fields!(Answer {
        formatted: bool, promised_epoch: Option<Epoch>, http: Option<String>, segment: Option<TxId>,
        last: Option<TxId>, committed: Option<TxId>, jmx: Result<JmxFigures, String>,
        refusals: Vec<String>,
    });
    fields!(IndexView { state: String, rebuilt: u64, needed: u64 });
    fields!(JmxFigures {
        version: Option<String>, writer_epoch: Option<Epoch>, last_written: Option<TxId>,
        lag_txns: Option<i64>, sync_p99_micros: Option<u64>, last_write_ms: Option<u64>,
        free_bytes: Option<u64>, reserve_bytes: Option<u64>, out_of_service: Option<bool>,
        failed_segments: Option<u64>, damaged_segments: Option<u64>, stalled_ms: Option<u64>,
        standing: Option<String>, last_writer: Option<String>, index: Option<IndexView>,
        index_seconds_left: Option<u64>,
    });
    variants!(NodeState: Ok, Unreachable, NotFormatted, OutOfService, OutOfStep, Behind);
    fields!(NodeState::Behind { txns: i64 });
    fields!(NodeView { address: HostPort, answer: Result<Answer, String> });
    fields!(Quorum { nameservice: Option<String>, uri: QuorumJournalUri });
    fields!(QuorumView { quorum: Quorum, committed: Option<TxId>, nodes: Vec<NodeView> });
    signatures! {
        Answer::lag_txns(&Answer, Option<TxId>) -> i64;
        NodeState::word(NodeState) -> &'static str;
        NodeView::state(&NodeView, Option<TxId>) -> NodeState;
        QuorumView::majority(&QuorumView) -> usize;
        QuorumView::state(&QuorumView, &NodeView) -> NodeState;
        QuorumView::in_step(&QuorumView) -> usize;
        QuorumView::has_quorum(&QuorumView) -> bool;
        quorums(&Configuration) -> Result<Vec<Quorum>, SharedEditsError>;
        run(&StatusArgs) -> ToolExit;
    }
}

mod tools_tail {
    use hadoop_common::tools::ToolExit;
    use journalnode::tools::tail::{Options, TailArgs, run};

    signatures! {
        run(&TailArgs) -> ToolExit;
    }
}

mod tools_verify {
    use std::path::{Path, PathBuf};

    use hadoop_common::tools::ToolExit;
    use journalnode::editlog::{Damage, HeaderFault, ReadAt};
    use journalnode::tools::verify::{
        Finding, JournalFacts, JournalReport, Options, Problem, Progress, SegmentFacts, Severity,
        VerifyArgs, check_journal, check_segment, run, verify_journal,
    };
    use journalnode::types::{Epoch, LayoutVersion, PaxosRecord, SegmentFile, TxId};

    fields!(Finding { path: String, problem: Problem, severity: Severity });
    fields!(JournalFacts {
        layout_version: Option<LayoutVersion>, promised_epoch: Epoch, writer_epoch: Epoch,
        committed: Option<TxId>, segments: Vec<SegmentFacts>, paxos: Vec<PaxosRecord>,
    });
    fields!(JournalReport {
        directory: PathBuf, holder: Option<i32>, facts: JournalFacts, findings: Vec<Finding>,
    });
    variants!(Problem:
        Unreadable, Vanished, Header, NothingWritten, UnknownLayout, OtherLayout, Operation,
        TornTail, More, UnknownOpcode, OutOfOrder, FirstTxId, LastTxId, Backwards, StrayPadding,
        Gap, Overlap, LeftInProgress, EpochFile, WriterAbovePromise, CommittedFile, CommittedAhead,
        CommittedBehind, VersionFile, ClusterIdMissing, NotFormatted, VersionMissing, PaxosFile,
        PaxosAbovePromise, PaxosWithoutSegment, PaxosMismatch, Temporary, PutAside, UnknownName,
        UpgradeInterrupted, UpgradePending, InUse,
    );
    fields!(Problem::OtherLayout { found: LayoutVersion, expected: LayoutVersion });
    fields!(Problem::Operation { offset: u64, resumes_at: Option<u64>, reason: Damage });
    fields!(Problem::TornTail { offset: u64, reason: Damage });
    fields!(Problem::UnknownOpcode { offset: u64, txid: i64, opcode: u8 });
    fields!(Problem::OutOfOrder { offset: u64, found: i64, expected: i64 });
    fields!(Problem::FirstTxId { found: Option<TxId>, named: TxId });
    fields!(Problem::LastTxId { found: Option<TxId>, named: TxId });
    fields!(Problem::StrayPadding { at: u64 });
    fields!(Problem::Gap { first: TxId, last: TxId });
    fields!(Problem::Overlap { other: String, last: TxId });
    fields!(Problem::WriterAbovePromise { writer: Epoch, promised: Epoch });
    fields!(Problem::CommittedAhead { committed: TxId, last: Option<TxId> });
    fields!(Problem::CommittedBehind { committed: TxId, first: TxId });
    fields!(Problem::PaxosAbovePromise { accepted: Epoch, promised: Epoch });
    fields!(Problem::PaxosMismatch { accepted: TxId, found: Option<TxId> });
    fields!(Problem::InUse { pid: i32 });
    fields!(SegmentFacts {
        name: String, file: SegmentFile, layout_version: Option<LayoutVersion>, first: Option<TxId>,
        last: Option<TxId>, operations: u64,
    });
    variants!(Severity: Note, Attention, Damage, Unreadable);
    signatures! {
        Finding::while_written(Finding, bool) -> Finding;
        JournalFacts::first(&JournalFacts) -> Option<TxId>;
        JournalFacts::last(&JournalFacts) -> Option<TxId>;
        Problem::Unreadable(String) -> Problem;
        Problem::Header(HeaderFault) -> Problem;
        Problem::UnknownLayout(LayoutVersion) -> Problem;
        Problem::More(u64) -> Problem;
        Problem::EpochFile(String) -> Problem;
        Problem::CommittedFile(String) -> Problem;
        Problem::VersionFile(String) -> Problem;
        Problem::PaxosFile(String) -> Problem;
        Problem::is_of_the_tail(&Problem) -> bool;
        Problem::severity(&Problem) -> Severity;
        Problem::is_explained_by_writer(&Problem) -> bool;
        Problem::advice(&Problem) -> &'static str;
        Problem::code(&Problem) -> &'static str;
        Progress::on_terminal() -> Progress;
        Progress::hidden() -> Progress;
        Progress::clear(&Progress) -> ();
        check_journal(&JournalFacts) -> Vec<Finding>;
        run(&VerifyArgs) -> ToolExit;
        verify_journal(&Path, Option<i32>, &Progress) -> JournalReport;
    }

    fn finding_new(path: impl Into<String>, problem: Problem) -> Finding {
        Finding::new(path, problem)
    }

    fn call_check_segment<S: ReadAt + ?Sized>(
        name: &str,
        file: SegmentFile,
        source: &S,
    ) -> Result<(SegmentFacts, Vec<Problem>), S::Error> {
        check_segment(name, file, source)
    }
}
