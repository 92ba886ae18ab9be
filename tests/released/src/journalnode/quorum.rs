//! The items of `quorum` in `journalnode`.

mod quorum {
    use std::time::Duration;

    use bytes::Bytes;
    use hadoop_cluster::web::Credentials;
    use hadoop_common::conf::{ConfError, Configuration};
    use hadoop_ipc::client::{ClientOptions, Identity, Target};
    use journalnode::engine::ManifestEntry;
    use journalnode::quorum::engine::{BadOp, Operation};
    use journalnode::quorum::{
        CommittedEdits, Lost, NamespaceInfo, NodeFailure, NodeManifest, NodeVote, Phase,
        QuorumAdmin, QuorumError, QuorumLost, QuorumOptions, QuorumReader, QuorumWriter, ReadError,
        SegmentReadError, Timeouts, Vote, WriterStatus,
    };
    use journalnode::types::{Epoch, JournalId, StorageInfo, TxId};

    fields!(NamespaceInfo {
        storage: StorageInfo,
        block_pool_id: String,
        software_version: String,
    });
    fields!(NodeManifest {
        node: String, http: String, segments: Vec<ManifestEntry>, committed: Option<TxId>,
    });
    fields!(QuorumOptions {
        identity: Identity, name_service_id: Option<String>, timeouts: Timeouts,
        queued_edits_limit_bytes: usize, max_txns_per_read: u32, max_bytes_per_read: usize,
        parallel_reads: usize, connect_retries: u32, connect_retry_interval: Duration,
        client: ClientOptions, credentials: Credentials,
    });
    variants!(ReadError: Quorum, Gone, Unreadable);
    fields!(ReadError::Gone { since: TxId, oldest: TxId });
    fields!(ReadError::Unreadable { since: TxId, why: Vec<(String, SegmentReadError)> });
    variants!(SegmentReadError: Http, Status, NoContentLength, BadOp, OutOfOrder, Short);
    fields!(SegmentReadError::OutOfOrder { expected: TxId, found: TxId });
    fields!(Timeouts {
        journal_state: Duration,
        new_epoch: Duration,
        prepare_recovery: Duration,
        accept_recovery: Duration,
        start_segment: Duration,
        write: Duration,
        finalize: Duration,
        read: Duration,
        administration: Duration,
        http_open: Duration,
        http_read: Duration,
    });
    signatures! {
        CommittedEdits::last(&CommittedEdits) -> Option<TxId>;
        CommittedEdits::len(&CommittedEdits) -> usize;
        CommittedEdits::is_empty(&CommittedEdits) -> bool;
        NamespaceInfo::of_storage(StorageInfo) -> NamespaceInfo;
        QuorumAdmin::new(&JournalId, &[Target], &NamespaceInfo, QuorumOptions) -> QuorumAdmin;
        QuorumAdmin::format_all(&QuorumAdmin, bool).await -> Result<(), QuorumError>;
        QuorumAdmin::formatted(&QuorumAdmin).await -> Result<Vec<bool>, QuorumError>;
        QuorumAdmin::is_formatted_all(&QuorumAdmin).await -> Result<bool, QuorumError>;
        QuorumOptions::from_configuration(&Configuration) -> Result<QuorumOptions, ConfError>;
        QuorumReader::new(&JournalId, &[Target], &NamespaceInfo, QuorumOptions) -> QuorumReader;
        QuorumReader::of_any_namespace(&JournalId, &[Target], QuorumOptions) -> QuorumReader;
        QuorumReader::manifest(&QuorumReader, TxId, bool).await
            -> Result<Vec<NodeManifest>, QuorumError>;
        QuorumReader::committed_edits(&QuorumReader, TxId).await
            -> Result<CommittedEdits, ReadError>;
        QuorumWriter::open(&JournalId, &[Target], &NamespaceInfo, QuorumOptions).await
            -> Result<QuorumWriter, QuorumError>;
        QuorumWriter::start_segment(&mut QuorumWriter, TxId).await -> Result<(), QuorumError>;
        QuorumWriter::write(&mut QuorumWriter, TxId, u32, Bytes).await -> Result<(), QuorumError>;
        QuorumWriter::finalize(&mut QuorumWriter, TxId, TxId).await -> Result<(), QuorumError>;
        QuorumWriter::purge(&mut QuorumWriter, TxId).await -> Result<(), QuorumError>;
        QuorumWriter::settle(&mut QuorumWriter, Duration).await -> bool;
        QuorumWriter::close(QuorumWriter, Duration).await -> ();
        QuorumWriter::status(&QuorumWriter) -> WriterStatus;
        QuorumWriter::epoch(&QuorumWriter) -> Epoch;
        QuorumWriter::next_txid(&QuorumWriter) -> Option<TxId>;
        ReadError::Quorum(QuorumError) -> ReadError;
        SegmentReadError::Http(String) -> SegmentReadError;
        SegmentReadError::Status(u16) -> SegmentReadError;
        SegmentReadError::BadOp(BadOp) -> SegmentReadError;
        SegmentReadError::Short(TxId) -> SegmentReadError;
        Timeouts::from_configuration(&Configuration) -> Result<Timeouts, ConfError>;
        Timeouts::of(&Timeouts, Operation) -> Duration;
    }

    fn committed_edits_ops(this: &CommittedEdits) -> impl ExactSizeIterator<Item = (TxId, &Bytes)> {
        CommittedEdits::ops(this)
    }
}

mod quorum_engine {
    use std::time::Duration;

    use bytes::Bytes;
    use journalnode::engine::{PreparedRecovery, RequestInfo};
    use journalnode::quorum::engine::{
        Answer, BadOp, Batch, Call, Choice, Command, Deadline, Event, Lost, NodeFailure, NodeIndex,
        NodeStatus, NodeVote, Op, OpDecoder, Operation, Order, Outgoing, Phase, QuorumError,
        QuorumLost, RecoveryContradiction, RecoveryFault, RoundId, Tally, Verdict, Vote, Writer,
        WriterStatus, agreed_prefix, choose, newest_segment, next_epoch,
    };
    use journalnode::types::{Epoch, SegmentState, TxId};

    variants!(Answer: JournalState, NewEpoch, Prepared, Done);
    fields!(Answer::JournalState { promised: Epoch, http: String });
    variants!(BadOp: Header, Length, Checksum);
    fields!(Batch { segment: TxId, first: TxId, count: u32, records: Bytes });
    variants!(Call:
        JournalState, NewEpoch, PrepareRecovery, AcceptRecovery, StartSegment, Journal, Heartbeat,
        Finalize, Purge,
    );
    fields!(Call::AcceptRecovery { segment: SegmentState, source: String });
    fields!(Call::Finalize { first: TxId, last: TxId });
    fields!(Choice { source: NodeIndex, segment: SegmentState });
    variants!(Command: Await, Send, Finish);
    variants!(Event: Order, Answered, Expired);
    variants!(NodeFailure: Refused, Unanswered, OutOfSync, TooFarBehind);
    fields!(NodeFailure::Refused { class: String, message: String });
    fields!(NodeFailure::Unanswered { reason: String });
    fields!(NodeFailure::TooFarBehind { queued_bytes: usize });
    fields!(NodeIndex { 0: usize });
    fields!(NodeStatus {
        in_sync: bool, queued_bytes: usize, queued_calls: usize, acked: Option<TxId>,
    });
    fields!(NodeVote { node: String, vote: Vote });
    fields!(Op { txid: TxId, bytes: Bytes });
    variants!(Operation:
        JournalState, NewEpoch, PrepareRecovery, AcceptRecovery, StartSegment, Write, Finalize,
        Purge, Format, IsFormatted, Manifest, JournaledEdits,
    );
    fields!(Operation::AcceptRecovery { first: TxId, last: TxId });
    fields!(Operation::Write { first: TxId, last: TxId });
    fields!(Operation::Finalize { first: TxId, last: TxId });
    variants!(Order: Open, StartSegment, Write, Finalize, Purge);
    fields!(Order::Write { first: TxId, count: u32, records: Bytes });
    fields!(Order::Finalize { first: TxId, last: TxId });
    fields!(Outgoing { node: NodeIndex, call: Call, info: Option<RequestInfo> });
    variants!(Phase: New, Negotiating, Recovering, Streaming, Fenced, Failed);
    variants!(QuorumError:
        NoQuorum, Fenced, Recovery, EpochsExhausted, Phase, OutOfOrder, BadRecords, Gone,
    );
    fields!(QuorumError::Phase { operation: Operation, phase: Phase });
    fields!(QuorumError::OutOfOrder { operation: Operation, next: TxId });
    fields!(QuorumError::BadRecords { operation: Operation });
    fields!(QuorumLost {
        operation: Operation, needed: usize, expired: bool, votes: Vec<NodeVote>,
    });
    variants!(RecoveryContradiction: TwoEnds, CommittedBeyondEnd, OtherSegment);
    fields!(RecoveryContradiction::TwoEnds { first: TxId, one: TxId, other: TxId });
    fields!(RecoveryContradiction::CommittedBeyondEnd { segment: SegmentState, committed: TxId });
    fields!(RecoveryContradiction::OtherSegment { asked: TxId, told: TxId });
    fields!(RoundId { 0: u64 });
    variants!(Verdict: Open, Won, Lost);
    variants!(Vote: Succeeded, Failed, Silent);
    fields!(WriterStatus {
        phase: Phase, epoch: Option<Epoch>, segment: Option<TxId>, next_txid: Option<TxId>,
        committed: Option<TxId>, nodes: Vec<NodeStatus>,
    });
    signatures! {
        Answer::NewEpoch(Option<TxId>) -> Answer;
        Answer::Prepared(PreparedRecovery) -> Answer;
        BadOp::Length(i64) -> BadOp;
        BadOp::Checksum(TxId) -> BadOp;
        Call::NewEpoch(Epoch) -> Call;
        Call::PrepareRecovery(TxId) -> Call;
        Call::StartSegment(TxId) -> Call;
        Call::Journal(Batch) -> Call;
        Call::Purge(TxId) -> Call;
        Command::Await(RoundId, Operation) -> Command;
        Command::Send(Outgoing) -> Command;
        Command::Finish(Result<(), QuorumError>) -> Command;
        Deadline::new(Duration, Duration) -> Deadline;
        Deadline::wake_at(&Deadline) -> Duration;
        Deadline::is_over(&mut Deadline, Duration) -> bool;
        Event::Order(Order) -> Event;
        Event::Answered(NodeIndex, Result<Answer, NodeFailure>) -> Event;
        Event::Expired(RoundId) -> Event;
        NodeFailure::is_fenced(&NodeFailure) -> bool;
        NodeFailure::is_assertion(&NodeFailure) -> bool;
        OpDecoder::feed(&mut OpDecoder, &[u8]) -> ();
        OpDecoder::next_op(&mut OpDecoder) -> Result<Option<Op>, BadOp>;
        OpDecoder::is_at_boundary(&OpDecoder) -> bool;
        Operation::NewEpoch(Epoch) -> Operation;
        Operation::PrepareRecovery(TxId) -> Operation;
        Operation::StartSegment(TxId) -> Operation;
        Operation::Purge(TxId) -> Operation;
        Operation::Manifest(TxId) -> Operation;
        Operation::JournaledEdits(TxId) -> Operation;
        Order::StartSegment(TxId) -> Order;
        Order::Purge(TxId) -> Order;
        QuorumError::NoQuorum(QuorumLost) -> QuorumError;
        QuorumError::Fenced(QuorumLost) -> QuorumError;
        QuorumError::Recovery(RecoveryContradiction) -> QuorumError;
        QuorumError::EpochsExhausted(Epoch) -> QuorumError;
        Vote::Failed(NodeFailure) -> Vote;
        Writer::new(Vec<String>, usize) -> Writer;
        Writer::handle(&mut Writer, Duration, Event) -> Vec<Command>;
        Writer::status(&Writer) -> WriterStatus;
        agreed_prefix(&[Vec<Op>], usize) -> Vec<Op>;
        choose(TxId, &[(NodeIndex, PreparedRecovery)])
            -> Result<Option<Choice>, RecoveryContradiction>;
    }

    fn quorum_lost_of<T>(operation: Operation, tally: &Tally<T>, names: &[String]) -> QuorumLost {
        QuorumLost::of(operation, tally, names)
    }

    fn tally_majority_of<T>(nodes: usize) -> Tally<T> {
        Tally::majority_of(nodes)
    }

    fn tally_all_of<T>(nodes: usize) -> Tally<T> {
        Tally::all_of(nodes)
    }

    fn tally_note<T>(
        this: &mut Tally<T>,
        node: NodeIndex,
        answer: Result<T, NodeFailure>,
    ) -> Verdict {
        Tally::note(this, node, answer)
    }

    fn tally_expire<T>(this: &mut Tally<T>) -> Verdict {
        Tally::expire(this)
    }

    fn tally_verdict<T>(this: &Tally<T>) -> Verdict {
        Tally::verdict(this)
    }

    fn tally_needed<T>(this: &Tally<T>) -> usize {
        Tally::needed(this)
    }

    fn tally_is_expired<T>(this: &Tally<T>) -> bool {
        Tally::is_expired(this)
    }

    fn tally_successes<T>(this: &Tally<T>) -> impl Iterator<Item = (NodeIndex, &T)> {
        Tally::successes(this)
    }

    fn tally_votes<T>(this: &Tally<T>) -> impl Iterator<Item = Vote> {
        Tally::votes(this)
    }

    fn call_newest_segment(answers: impl IntoIterator<Item = Option<TxId>>) -> Option<TxId> {
        newest_segment(answers)
    }

    fn call_next_epoch(promises: impl IntoIterator<Item = Epoch>) -> Result<Epoch, QuorumError> {
        next_epoch(promises)
    }
}
