//! Checks that the shipped alerts and the verdict agree.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::namenode::{MissingBlocks, Startup};
use hadoop_peers::state::PollErrorKind::{Refused, Silent};
use hadoop_peers::state::{Archive, PartFailure, SyncState};

use super::super::checkpoints::MAX_TXNS_SINCE_CHECKPOINT;
use super::super::edit_log::MAX_OBSERVER_LAG_TXNS;
use super::super::steps::OLD_BACKUP_MS;
use super::{failed, healthy, judged};
use crate::model::{
    FailedStarts, Level, NameNodeProgress, NameserviceInfo, ObserverLag, Pressure, SafeMode,
    ServiceCheck, Verdict,
};

const ALERTS: &str = include_str!("../../../../../../docs/examples/prometheus/alerts.yaml");

/// The alerts for which the verdict has no rule with the same condition, and why.
const EXCEPTIONS: [(&str, &str); 10] = [
    ("ControllerFlapping", "a poll has no trend; `zkfc-rs history` lists the failovers"),
    ("HdfsNameserviceMissing", "it reports that there is no verdict"),
    ("HdfsOverviewMissing", "it reports that there is no verdict"),
    ("JournalNodeDiskFills", "a poll has no trend; the verdict warns below 1 GiB"),
    ("JournalNodeSlowDisk", "a poll cannot wait ten minutes; the verdict warns at a p99 of 1 s"),
    ("JournalNodeDiskStalled", "the verdict sees that the node lags or does not respond"),
    ("HdfsClockOff", "`doctor` checks clocks, on which no failover depends"),
    ("JournalNodeCertificateExpires", "the nodes' reports do not include their credentials"),
    ("JournalNodeTicketExpires", "the nodes' reports do not include their credentials"),
    ("ControllerTicketExpires", "the controllers' reports do not include their credentials"),
];

fn progress(ns: &mut NameserviceInfo, index: usize) -> &mut NameNodeProgress {
    ns.namenodes[index].progress.as_mut().unwrap()
}

/// Creates the mildest state in which an alert fires.
fn provoke(alert: &str, ns: &mut NameserviceInfo) {
    let now_ms = healthy().at_ms;
    match alert {
        "HdfsNoActiveNameNode" => ns.namenodes[0].role = Ok(NameNodeState::Standby),
        "HdfsActiveInSafeMode" => {
            ns.namenodes[0].safe_mode = Ok(Some(SafeMode::from_explanation("")));
        }
        "HdfsNameNodeStalled" => {
            ns.namenodes[0].service_check = Ok(ServiceCheck::Waiting { for_ms: 30_000 });
        }
        "HdfsRestoreUnfinished" => ns.has_unfinished_restore = true,
        "HdfsNoCheckpoint" => {
            ns.tailing.checkpoint_period_ms = 6 * 3_600_000;
            progress(ns, 0).since_ms = None;
            progress(ns, 0).checkpoint_ms = Some(now_ms - 13 * 3_600_000);
        }
        "HdfsEditsPileUp" => progress(ns, 0).txns_since_checkpoint = Some(5_000_001),
        "HdfsObserverBehind" => {
            ns.namenodes.push(ns.namenodes[1].clone());
            (ns.namenodes[2].id, ns.namenodes[2].role) =
                ("nn3".into(), Ok(NameNodeState::Observer));
            progress(ns, 2).lag_txns = Some(1_000_001);
        }
        "HdfsObserverStopped" => {
            ns.namenodes.push(ns.namenodes[1].clone());
            (ns.namenodes[2].id, ns.namenodes[2].role) =
                ("nn3".into(), Ok(NameNodeState::Observer));
            let lag =
                ObserverLag { own_txid: 1, committed_txid: 2, duration_ms: 9, tolerance_ms: 9 };
            ns.namenodes[2].vitals.observer_lag = Some(lag);
        }
        "HdfsNameNodeCannotStart" => {
            ns.namenodes[1].role = failed(Refused);
            ns.namenodes[1].vitals.failed_starts =
                Some(FailedStarts { count: 2, furthest: Startup::default() });
        }
        "HdfsNameNodeUnderPressure" => {
            ns.namenodes[1].vitals.pressure =
                Some(Pressure { gc_percent: Some(25), ..Pressure::default() });
        }
        "HdfsBlocksMissing" => {
            ns.namenodes[0].vitals.missing_blocks =
                Some(MissingBlocks { count: 1, total: 1_000_000 });
        }
        "HdfsBackupOld" => {
            ns.journal.archive = Some(Archive { at_ms: now_ms - 900_001, ..Archive::default() });
        }
        "HdfsSnapshotsFailing" => {
            ns.journal.archive = Some(Archive { at_ms: now_ms, ..Archive::default() });
            ns.journal.snapshot_failure = Some("cannot keep snapshots".into());
        }
        // The alert also covers standbys. The verdict does not, because it is about the next
        // failure.
        "HdfsFencingWouldFail" => ns.namenodes[0].fencing[0].ok = Some(false),
        "HdfsQuorumMissing" => ns.journal.nodes.iter_mut().for_each(|it| it.state = failed(Silent)),
        "HdfsNoSpareServer" => ns.namenodes.truncate(1),
        "HdfsNeedsAttention" => {
            ns.namenodes[0].controller.changed_keys.push("dfs.ha.fencing.methods".into());
        }
        "JournalNodeLeftOut" => ns.journal.nodes[0].state = Ok(SyncState::Excluded),
        "JournalNodeSegmentDamaged" => ns.journal.nodes[0].damaged_segments = Some(1),
        "JournalNodeDiskFull" => ns.journal.nodes[0].state = Ok(SyncState::OutOfService),
        _ => panic!("add a rule for {alert}, or an exception with its reason"),
    }
}

#[test]
fn the_verdict_is_not_ok_while_an_alert_fires() {
    assert_eq!(judged(|_| ()).verdict.level, Some(Level::Ok));
    let mut alerts: Vec<_> =
        ALERTS.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    for (exception, _) in EXCEPTIONS {
        assert_eq!(alerts.extract_if(.., |alert| *alert == exception).count(), 1, "{exception}");
    }
    for alert in alerts {
        let verdict = judged(|ns| provoke(alert, ns)).verdict;
        assert!(
            matches!(verdict.level, Some(Level::Warning | Level::Trouble)),
            "{alert}: {verdict}"
        );
    }
}

#[test]
fn the_sentence_that_an_alert_quotes_names_a_failed_part_and_its_cause() {
    type Parts = fn(&mut NameserviceInfo) -> &mut Vec<PartFailure>;
    let daemons: [(&str, Parts); 4] = [
        ("the controller for nn1", |ns| &mut ns.namenodes[0].controller.host_faults.failed_parts),
        ("the controller for nn2", |ns| &mut ns.namenodes[1].controller.host_faults.failed_parts),
        ("JournalNode", |ns| &mut ns.journal.nodes[1].failed_parts.own),
        ("the archiver", |ns| &mut ns.journal.nodes[1].failed_parts.archiver),
    ];
    for (daemon, parts) in daemons {
        let verdict = judged(|ns| parts(ns).push(PartFailure::new("a part", "a cause"))).verdict;
        assert_eq!(verdict.level, Some(Level::Warning));
        assert!(verdict.sentence.starts_with(&format!("In {daemon}")), "{verdict}");
        assert!(verdict.sentence.ends_with("a part is not working: a cause."), "{verdict}");
    }
}

#[test]
fn one_failed_part_does_not_hide_another() {
    let judged = judged(|ns| {
        for (node, part) in ns.namenodes.iter_mut().zip(["a part", PartFailure::SELF_FENCING]) {
            node.controller.host_faults.failed_parts.push(PartFailure::new(part, "a cause"));
        }
    });
    let expected = "self-fencing is not working: a cause. Other failed parts: a part.";
    assert!(judged.verdict.sentence.contains(expected), "{}", judged.verdict);
}

#[test]
fn rules_and_alerts_have_the_same_thresholds() {
    for comparison in [
        "checkpoint_timestamp_seconds) > 13 * 3600\n".to_owned(),
        format!("txns_since_checkpoint) > {MAX_TXNS_SINCE_CHECKPOINT:e}\n"),
        format!("\"observer\"}}) > {MAX_OBSERVER_LAG_TXNS:e}\n"),
        format!("backup_timestamp_seconds) > {}\n", OLD_BACKUP_MS / 1000),
    ] {
        assert!(ALERTS.contains(&comparison), "{comparison}");
    }
}

/// The inputs that only the tools poll, each with the file whose rule reads it. These rules raise
/// no alert, because listing all segments at every scrape would load Hadoop's JournalNodes.
const RULES_WITHOUT_ALERT: [&str; 6] = [
    "edit_log.rs: .first_txid(",
    "edit_log.rs: gap()",
    "namespace.rs: .first_txid(",
    "namespace.rs: gap()",
    "starting.rs: gap()",
    "takeover.rs: gap()",
];

#[test]
fn every_rule_raises_an_alert() {
    let asks_for_action =
        |level: &Level| Verdict { level: Some(*level), ..Verdict::default() }.asks_for_action();
    let levels = [Level::Ok, Level::Warning, Level::Trouble].into_iter().filter(asks_for_action);
    let levels = levels.map(|level| level.to_string()).collect::<Vec<_>>().join("|");
    assert!(
        ALERTS.contains(&format!(
            "expr: max by (nameservice) (zkfc_verdict{{level=~\"{levels}\"}})\n"
        ))
    );

    let mut found = Vec::new();
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/src/model/rules"))
        .unwrap()
        .flatten()
        // The subdirectories contain tests and the wording of commands, but no rules.
        .filter(|entry| entry.path().is_file())
    {
        let name = file.file_name().into_string().unwrap();
        let text = std::fs::read_to_string(file.path()).unwrap();
        let inputs =
            [".details", ".first_txid(", "gap()"].into_iter().filter(|input| text.contains(input));
        found.extend(inputs.map(|input| format!("{name}: {input}")));
    }
    found.sort();
    assert_eq!(found, RULES_WITHOUT_ALERT);
}
