//! Tests the way from the JournalNodes' reports to the overview.

use hadoop_peers::state::{
    ExpectedTxids, Hours, JournalInfo, JournalNode, JournalNodeHours, JournalNodeInfo,
    JournalReport, PollError, PollErrorKind, RestartReport, ShutdownPhase, Standing, SyncState,
};
use serde_json::{Value, json};

use crate::overview::Journal;

fn report(last_txid: u64, standing: Standing) -> JournalReport {
    JournalReport {
        at_ms: 0,
        committed_txid: Some(last_txid),
        node: JournalNode {
            state: Some(Ok(SyncState::InSync)),
            standing: Some(standing),
            last_txid: Some(last_txid),
            ..JournalNode::default()
        },
        ..JournalReport::default()
    }
}

fn committed(reports: &[JournalReport]) -> Option<u64> {
    let nodes: Vec<_> = reports.iter().cloned().map(JournalNodeInfo::from).collect();
    ExpectedTxids::of(&nodes).committed(&nodes)
}

fn compare(reports: Vec<JournalReport>) -> (Journal, Option<Hours>) {
    let committed = committed(&reports);
    let nodes = reports.into_iter().map(JournalNodeInfo::from).collect();
    let journal =
        JournalInfo::compare(nodes, committed, false, hadoop_process::tools::time::now_ms());
    (Journal::from(&journal), journal.hours)
}

fn states(reports: Vec<JournalReport>) -> Vec<Value> {
    compare(reports).0.nodes.iter().map(|node| json!(node)["state"].take()).collect()
}

#[test]
fn journal_reports_of_older_and_newer_releases_are_parsed() {
    let parse = |json| serde_json::from_str::<JournalReport>(json).unwrap();
    let older = parse(r#"{"committed_txid": 7, "node": {"address": "jn1:8485"}}"#);
    assert_eq!((older.committed_txid, older.restart), (Some(7), None));
    let newer = parse(
        r#"{"committed_txid": 7, "node": {"address": "jn1:8485", "unknown": 1}, "unknown": {},
            "restart": {"accepts_edits": true, "shutdown": "waiting", "unknown": 1}}"#,
    );
    let shutdown = ShutdownPhase::Waiting;
    let restart = RestartReport { accepts_edits: true, shutdown, ..RestartReport::default() };
    assert_eq!((newer.committed_txid, newer.restart), (Some(7), Some(restart)));
}

#[test]
fn lagging_and_excluded_nodes_are_found_by_comparison_with_the_others() {
    let (journal, _) = compare(vec![report(9, Standing::InSync), report(7, Standing::InSync)]);
    assert_eq!((journal.needed, journal.committed_txid), (Some(2), Some(9)));
    assert_eq!(journal.nodes[1].lag_txns, Some(2));
    assert_eq!(journal.nodes[1].state, Some(Ok(SyncState::Lagging)));
    let left_out = [
        report(9, Standing::InSync),
        report(9, Standing::Excluded),
        report(9, Standing::AwaitingWriter),
    ];
    assert_eq!(states(left_out.to_vec()), ["ok", "out-of-step", "out-of-step"]);
    let idle = [report(9, Standing::Idle), report(9, Standing::AwaitingWriter)];
    assert_eq!(states(idle.to_vec()), ["ok"; 2]);
    let mut without =
        [report(9, Standing::InSync), report(0, Standing::Idle), report(0, Standing::Idle)];
    without[1].node.state = Some(Ok(SyncState::NotFormatted));
    without[2].node.state = Some(Err(PollError::new(PollErrorKind::Silent, "")));
    assert_eq!(states(without.to_vec()), ["ok", "not-formatted", "unreachable"]);
    assert_eq!(compare(Vec::new()).0, Journal::default());
}

#[test]
fn an_unknown_state_or_standing_leaves_a_report_readable() {
    let json = json!({"committed_txid": 7, "node": {
        "address": "", "state": "new", "sync_state": "new", "standing": "new", "reason": "why"}});
    let node = JournalNodeInfo::from(serde_json::from_value::<JournalReport>(json).unwrap());
    assert_eq!(node.state, Err(PollError::new(PollErrorKind::Silent, "why")));
    assert_eq!((node.standing, node.committed_txid), (None, Some(7)));
}

#[test]
fn the_key_state_keeps_its_values_and_sync_state_has_the_exact_verdict() {
    for (verdict, lag_txns, state, sync_state) in [
        (SyncState::InSync, 0, "ok", "in-sync"),
        (SyncState::Lagging, 2, "behind", "lagging"),
        (SyncState::Excluded, 2, "behind", "excluded"),
        (SyncState::Excluded, 0, "out-of-step", "excluded"),
        (SyncState::Resuming, 0, "out-of-step", "resuming"),
        (SyncState::OutOfService, 2, "out-of-service", "out-of-service"),
        (SyncState::NotFormatted, 0, "not-formatted", "not-formatted"),
    ] {
        let lag_txns = Some(lag_txns);
        let node = JournalNodeInfo { state: Ok(verdict), lag_txns, ..Default::default() };
        let json = json!(JournalNode::from(&node));
        assert_eq!([&json["state"], &json["sync_state"]], [state, sync_state]);
        let read: JournalNode = serde_json::from_value(json.clone()).unwrap();
        assert_eq!(json!(read), json);
    }
}

#[test]
fn a_full_disk_is_reported_before_its_consequences() {
    let mut full = report(7, Standing::Excluded);
    (full.node.free_bytes, full.node.reserve_bytes) = (Some(3 << 20), Some(100 << 20));
    let (journal, _) = compare(vec![report(9, Standing::InSync), full]);
    let node = &journal.nodes[1];
    assert_eq!(node.state, Some(Ok(SyncState::OutOfService)));
    assert_eq!(node.lag_txns, Some(2));
    let why = "the disk is full (3.0 MiB free, 100.0 MiB required)";
    assert_eq!(node.reason.as_deref(), Some(why));
}

#[test]
fn a_recent_write_to_hadoop_journalnodes_indicates_a_writer() {
    let javas = |last_write_ms| {
        let mut report = report(9, Standing::Idle);
        (report.node.standing, report.node.last_write_ms) = (None, Some(last_write_ms));
        report
    };
    let left_out = || report(9, Standing::AwaitingWriter);
    let written = vec![javas(hadoop_process::tools::time::now_ms()), left_out()];
    assert_eq!(states(written), ["ok", "out-of-step"]);
    assert_eq!(states(vec![javas(1_000), left_out()]), ["ok", "ok"]);
}

#[test]
fn what_a_majority_has_is_committed() {
    let committed = |txids: &[u64]| {
        let javas = |txid| JournalReport { committed_txid: None, ..report(txid, Standing::Idle) };
        committed(&txids.iter().copied().map(javas).collect::<Vec<_>>())
    };
    assert_eq!(committed(&[7, 9, 8]), Some(8));
    assert_eq!(committed(&[7, 9, 8, 10]), Some(8));
    assert_eq!(committed(&[]), None);
}

#[test]
fn samples_with_the_same_time_share_a_column() {
    let sampled = |slot: u64, txns: &[f64]| {
        let some = |value: &f64| Some(*value as u64);
        let hours = Hours {
            from_ms: slot * Hours::STEP_MS,
            step_ms: Hours::STEP_MS,
            txns_per_second: txns.iter().copied().map(Some).collect(),
            nodes: vec![JournalNodeHours {
                sync_p99_micros: txns.iter().map(some).collect(),
                ..JournalNodeHours::default()
            }],
        };
        JournalReport { hours: Some(hours), ..report(1, Standing::InSync) }
    };
    let reports = vec![
        sampled(1000, &[1.0, 2.0, 3.0]),
        report(1, Standing::Idle),
        sampled(1001, &[5.0, 0.0, 7.0]),
    ];
    let hours = compare(reports).1.unwrap();
    assert_eq!(hours.txns_per_second.len(), Hours::SAMPLES);
    assert_eq!(hours.txns_per_second[85..], [None, Some(1.0), Some(5.0), Some(3.0), Some(7.0)]);
    assert_eq!(hours.from_ms, (1004 - 90) * Hours::STEP_MS);
    assert_eq!(hours.nodes.len(), 3);
    assert_eq!(hours.nodes[0].sync_p99_micros[86..], [Some(1), Some(2), Some(3), None]);
    assert!(hours.nodes[1].sync_p99_micros.iter().all(Option::is_none));
}
