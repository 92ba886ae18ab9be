//! The items of `scrub` and `sync` in `journalnode`.

mod scrub {
    use std::sync::Arc;
    use std::time::{Duration, SystemTime};

    use journalnode::journal::Journal;
    use journalnode::node::JournalNode;
    use journalnode::scrub::{
        Digest, Finding, NotChecked, ScrubEvent, ScrubOptions, ScrubTotals, Scrubber, SegmentRecord,
    };
    use journalnode::types::{JournalId, SegmentFile, TxId};
    use tokio::sync::mpsc::Sender;

    fields!(Digest { 0: [u8; 16] });
    variants!(Finding: Sound, NotRecorded, Damaged, Unknown, Gone, Stopped);
    fields!(Finding::Damaged { what: String, not_healed: Option<String> });
    variants!(NotChecked: Running);
    variants!(ScrubEvent: Progress, Found, Ended);
    fields!(ScrubEvent::Progress { done: u64, of: u64, bytes: u64 });
    fields!(ScrubOptions { interval: Option<Duration>, bandwidth: Option<u64> });
    fields!(ScrubTotals { segments: u64, bytes: u64, damaged: u64, healed: u64, unknown: u64 });
    fields!(SegmentRecord {
        first: TxId,
        last: TxId,
        len_bytes: u64,
        digest: Digest,
        checked_at: SystemTime,
    });
    signatures! {
        Finding::Unknown(String) -> Finding;
        ScrubEvent::Found(JournalId, SegmentFile, Finding) -> ScrubEvent;
        ScrubEvent::Ended(ScrubTotals) -> ScrubEvent;
        Scrubber::new(Arc<JournalNode>, ScrubOptions) -> Scrubber;
        Scrubber::options(&Scrubber) -> ScrubOptions;
        Scrubber::run(&Scrubber).await -> ();
        Scrubber::stop(&Scrubber) -> ();
        Scrubber::check_now(&Scrubber, &[Arc<Journal>], bool, &Sender<ScrubEvent>).await
            -> Result<(), NotChecked>;
        Scrubber::is_checking_now(&Scrubber) -> bool;
    }
}

mod sync {
    use std::net::SocketAddr;
    use std::sync::Arc;
    use std::time::Duration;

    use hadoop_cluster::web::Credentials;
    use hadoop_common::conf::Configuration;
    use hadoop_common::conf::nameservices::SharedEditsError;
    use hadoop_ipc::client::{ClientError, Identity, Target};
    use journalnode::engine::{ManifestEntry, Rejoin};
    use journalnode::journal::Journal;
    use journalnode::sync::{
        Agreement, Goal, Member, NotYet, PeerReport, QuorumMembers, RejoinBlocked, RejoinProgress,
        SyncOptions, SyncTrigger, Syncers, Testimony, agreed, missing, namespace_of_node,
    };
    use journalnode::types::{Epoch, JournalId, SegmentFile, StorageInfo, TxId};

    fields!(Agreement {
        namespace: StorageInfo, promised: Epoch, committed_txid: Option<TxId>,
        newest_start: Option<TxId>, segments: Vec<SegmentFile>,
    });
    fields!(PeerReport {
        peer: usize, namespace: StorageInfo, promised: Epoch, committed_txid: Option<TxId>,
        logs: Vec<ManifestEntry>, url: String,
    });
    fields!(QuorumMembers { nodes: usize, others: Vec<Target> });
    variants!(RejoinBlocked: NoMajority, FreshlyFormatted, Contradiction, Gap, InProgress);
    fields!(RejoinBlocked::NoMajority { agreeing: usize, nodes: usize, needed: usize });
    fields!(RejoinBlocked::Contradiction { one: SegmentFile, other: SegmentFile });
    fields!(SyncOptions {
        enabled: bool, interval: Duration, transfer_timeout: Duration, bandwidth: Option<u64>,
        reserve_bytes: u64, rejoin: bool, settle: Duration,
    });
    signatures! {
        Goal::of(&Agreement) -> Goal;
        Goal::reached(&Goal, &Agreement) -> Result<Rejoin, RejoinBlocked>;
        QuorumMembers::of(&Configuration, &str, Option<&str>, SocketAddr).await
            -> Result<Option<QuorumMembers>, SharedEditsError>;
        RejoinBlocked::Gap(TxId) -> RejoinBlocked;
        RejoinBlocked::InProgress(TxId) -> RejoinBlocked;
        SyncTrigger::fires(&SyncTrigger, bool) -> bool;
        SyncTrigger::should_start(&SyncTrigger, bool) -> bool;
        SyncTrigger::started(&SyncTrigger) -> ();
        SyncTrigger::is_running(&SyncTrigger) -> bool;
        SyncTrigger::is_open(&SyncTrigger) -> bool;
        Syncers::showing(Syncers, &Credentials) -> Syncers;
        Syncers::new(Configuration, SyncOptions, Identity) -> Syncers;
        Syncers::with_credentials(Syncers, &Credentials) -> Syncers;
        Syncers::serve_at(&Syncers, SocketAddr) -> ();
        Syncers::touched(&Arc<Syncers>, &Arc<Journal>, Option<&str>) -> ();
        Syncers::stop(&Syncers).await -> ();
        agreed(usize, &[PeerReport]) -> Result<Agreement, RejoinBlocked>;
        missing(&[ManifestEntry], &[ManifestEntry]) -> Vec<SegmentFile>;
        namespace_of_node(Target, &JournalId, Option<String>, Identity, &Credentials).await
            -> Result<Option<StorageInfo>, ClientError>;
    }
}
