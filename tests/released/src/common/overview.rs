//! The overview items of `hadoop-common`.

mod overview {
    use std::borrow::Cow;
    use std::collections::BTreeMap;
    use std::sync::{Arc, Mutex, RwLock};
    use std::time::Duration;

    use hadoop_common::overview::{
        Archive, ArchiveReport, ControllerReport, Election, Failover, FencingTest, Hours, Journal,
        JournalNode, JournalNodeHours, JournalNodeState, JournalReport, Level, Lock, Margin,
        Margins, NameNode, NameNodeState, Nameservice, OngoingFailover, Outcome, Overview, Pause,
        Phases, Response, SharedOverview, SilentSource, Sources, Step, Text, Verdict, ZooKeeper,
        ZooKeeperServer, without_code,
    };

    fields!(Archive { at_ms: u64, last_txid: Option<u64>, place: Text, error: Option<Text> });
    fields!(ArchiveReport { journal: String, nameservice: Option<String>, archive: Archive });
    fields!(ControllerReport {
        at_ms: u64, failover: Option<OngoingFailover>, fencing: BTreeMap<Text, FencingTest>,
        self_fencing: Option<bool>, self_fencing_error: Option<Text>,
    });
    fields!(Election { formatted: Option<bool>, lock: Option<Lock>, paused: Option<Pause> });
    fields!(Failover {
        at_ms: u64, from: Option<Text>, to: Text, why: Text, outcome: Outcome, by: Text,
        phases: Phases, cause: Option<Text>, fencing: Option<Text>,
    });
    fields!(FencingTest {
        by: Text, ok: Option<bool>, method: Option<Text>, tested_ms: Option<u64>,
        found: Option<Text>, remedy: Option<Text>,
    });
    fields!(Hours {
        from_ms: u64, step_ms: u64, txns_per_second: Vec<Option<f64>>,
        nodes: Vec<JournalNodeHours>,
    });
    fields!(Journal {
        needed: Option<u64>, committed_txid: Option<u64>, nodes: Vec<JournalNode>,
        archive: Option<Archive>,
    });
    fields!(JournalNode {
        address: Text, state: Option<JournalNodeState>, standing: Option<Text>,
        reason: Option<Text>, java: Option<bool>, last_txid: Option<u64>, lag_txns: Option<u64>,
        sync_p50_micros: Option<u64>, sync_p99_micros: Option<u64>, free_bytes: Option<u64>,
        reserve_bytes: Option<u64>, last_write_ms: Option<u64>, as_of_ms: Option<u64>,
        promised_epoch: Option<u64>, web_address: Option<Text>,
    });
    fields!(JournalNodeHours {
        address: Text, sync_p99_micros: Vec<Option<u64>>, lag_txns: Vec<Option<u64>>,
    });
    variants!(JournalNodeState: Ok, Behind, OutOfStep, OutOfService, NotFormatted, Unreachable);
    fields!(JournalReport {
        at_ms: u64, committed_txid: Option<u64>, node: JournalNode, hours: Option<Hours>,
        archive: Option<Archive>,
    });
    variants!(Level: Ok, Warning, Trouble);
    fields!(Lock { namenode: Option<Text>, written_ms: u64 });
    fields!(Margin {
        spare: Option<i64>, total: u64, working: u64, silent: u64, needed: u64, summary: Text,
        detail: Text,
    });
    fields!(Margins { namenodes: Margin, journalnodes: Margin, zookeeper: Margin });
    fields!(NameNode {
        id: Text, address: Text, state: Option<NameNodeState>, state_error: Option<Text>,
        is_stopped: Option<bool>, since_ms: Option<u64>, healthy: Option<bool>,
        health_error: Option<Text>, ready: Option<bool>, not_ready_reason: Option<Text>,
        last_txid: Option<u64>, lag_txns: Option<u64>, checkpoint_ms: Option<u64>,
        txns_since_checkpoint: Option<u64>, controller_listens: Option<bool>,
        controller_error: Option<Text>, controller_java: Option<bool>, fencing: Vec<FencingTest>,
        self_fencing: Option<bool>, self_fencing_error: Option<Text>,
    });
    variants!(NameNodeState: Active, Standby, Observer, Initializing);
    fields!(Nameservice {
        nameservice: Text, verdict: Option<Verdict>, to_be_fenced: Option<Text>,
        election: Option<Election>, namenodes: Vec<NameNode>, silence_limit_ms: Option<u64>,
        failover: Option<OngoingFailover>, journal: Journal, failovers: Vec<Failover>,
        hours: Option<Hours>,
    });
    fields!(OngoingFailover {
        from: Option<Text>, to: Text, why: Text, cause: Option<Text>, began_ms: u64,
        phases: Phases, attempts: Option<u64>, reason: Option<Text>,
    });
    variants!(Outcome: Activated, Failed);
    fields!(Overview {
        at_ms: u64, by: Text, silent: Vec<SilentSource>, zookeeper: ZooKeeper,
        nameservices: Vec<Nameservice>, clocks_ahead_ms: BTreeMap<Text, i64>,
    });
    fields!(Pause { by: Text, at_ms: u64, why: Text });
    fields!(Phases {
        noticed_ms: Option<u64>, lock_ms: Option<u64>, fence_ms: Option<u64>,
        breadcrumb_ms: Option<u64>, transition_ms: Option<u64>, total_ms: Option<u64>,
    });
    fields!(Response { headers: [(&'static str, &'static str); 5], body: Cow<'_, str> });
    fields!(SilentSource { source: Text, since_ms: u64, error: Text });
    fields!(Step { text: Text, command: Option<Text>, host: Option<Text> });
    fields!(Verdict {
        level: Option<Level>, headline: Text, sentence: Text, since_ms: Option<u64>,
        margins: Margins, steps: Vec<Step>,
    });
    fields!(ZooKeeper {
        voters: Option<u64>, voters_up: Option<u64>, majority: Option<u64>,
        servers: Vec<ZooKeeperServer>,
    });
    fields!(ZooKeeperServer {
        address: Text, role: Option<Text>, error: Option<Text>, latency_avg_ms: Option<f64>,
        latency_max_ms: Option<u64>,
    });
    signatures! {
        Journal::of_reports(Vec<JournalReport>, Option<u64>) -> (Journal, Option<Hours>);
        JournalNode::full_disk(&JournalNode) -> Option<String>;
        JournalReport::committed(&[JournalReport]) -> Option<u64>;
        JournalReport::is_behind(&JournalReport, u64) -> bool;
        Outcome::Failed(Text) -> Outcome;
        Overview::judge(Overview) -> Overview;
        Overview::to_text(&Overview) -> String;
        Response::page() -> Response;
        Response::data(Overview) -> Response;
        SharedOverview::last_read(&SharedOverview) -> Option<(Arc<Overview>, Duration)>;
        Sources::note_clock(&Sources, &str, u64, u64) -> ();
        Sources::clocks_ahead_ms(&Sources) -> BTreeMap<Text, i64>;
        Sources::silent(&Sources) -> Vec<SilentSource>;
        Verdict::asks_for_action(&Verdict) -> bool;
        without_code(&str) -> &str;
    }
}
