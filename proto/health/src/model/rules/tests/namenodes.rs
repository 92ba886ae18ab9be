//! Tests the advice for NameNodes that start, fail to start or lack blocks, and the form of commands.

use hadoop_peers::namenode::{HeapUse, LiveDataNodes, MissingBlocks, Startup, StartupPhase};
use hadoop_peers::state::{Supervision, Text};
use itertools::iproduct;

use super::*;
use crate::model::{
    FailedStarts, NameNodeInfo, ObserverLag, OngoingFailover, Pressure, Readiness, Step,
};

const LACKING: &str = "Safe mode is ON. The reported blocks 22 needs additional 17 blocks to reach \
    the threshold 0.9990 of total blocks 40.";

fn fail_starts(ns: &mut NameserviceInfo) {
    let furthest =
        Startup { phase: StartupPhase::ReplayingEdits, image_txid: Some(7), ..Startup::default() };
    ns.namenodes[1].role = failed(Refused);
    ns.namenodes[1].vitals.failed_starts = Some(FailedStarts { count: 3, furthest });
    ns.namenodes[0].safe_mode = Ok(None);
}

fn lack_blocks(ns: &mut NameserviceInfo) {
    for node in &mut ns.namenodes {
        node.safe_mode = Ok(Some(SafeMode::from_explanation(LACKING)));
        node.vitals.live_datanodes = Some(LiveDataNodes { count: 3, unreported: Vec::new() });
    }
    ns.namenodes[1].readiness = Ok(Readiness::NotReady(LACKING.into()));
}

fn refuse_reports(ns: &mut NameserviceInfo, count: u64) {
    let unreported: Vec<_> = (0..count).map(|index| format!("dn{index}:9866").into()).collect();
    for node in &mut ns.namenodes {
        node.vitals.live_datanodes = Some(LiveDataNodes { count, unreported: unreported.clone() });
    }
}

fn leaves_safe_mode(verdict: &Verdict) -> usize {
    commands(verdict).iter().filter(|command| command.contains("-safemode leave")).count()
}

#[test]
fn the_cure_for_a_bad_edit_needs_an_active_namenode_outside_safe_mode() {
    let verdict = judged(fail_starts).verdict;
    assert!(verdict.steps[0].text.starts_with("Do not stop or restart nn1."), "{verdict}");
    let save = format!("hdfs://nn01:8020 {} -saveNamespace", crate::model::NO_CALL_TIMEOUT);
    assert!(commands(&verdict)[0].ends_with(&save), "{verdict}");
    let obstacles: [fn(&mut NameserviceInfo); 3] = [
        |ns| ns.namenodes[0].role = failed(Refused),
        |ns| ns.namenodes[0].safe_mode = Ok(Some(SafeMode::from_explanation(LACKING))),
        |ns| ns.is_restore_ruled_out = false,
    ];
    for obstacle in obstacles {
        let verdict = judged(|ns| (fail_starts(ns), obstacle(ns)).1).verdict;
        assert!(verdict.to_string().contains("3 starts of nn2"), "{verdict}");
        assert!(!commands(&verdict).iter().any(|it| it.contains("dfsadmin")), "{verdict}");
    }
}

#[test]
fn no_step_stops_the_active_namenode_while_another_cannot_start() {
    let faults: [fn(&mut NameserviceInfo); 2] = [
        |ns| ns.journal.nodes.iter_mut().for_each(|node| node.state = Ok(SyncState::Excluded)),
        |ns| {
            let sign = StallSign::UnsyncedEdits;
            let stall = Stall { sign, duration_ms: 60_000, threshold_ms: 12_000 };
            ns.namenodes[0].unsynced_edits = Some(stall);
        },
    ];
    let stops = |verdict: &Verdict| verdict.to_string().contains("stop namenode");
    for fault in faults {
        let alone = judged(fault).verdict;
        assert!(stops(&alone), "{alone}");
        let beside = judged(|ns| (fail_starts(ns), fault(ns)).1).verdict;
        assert!(!stops(&beside), "{beside}");
        let with_third = judged(|ns| {
            ns.namenodes.push(NameNodeInfo { id: "nn3".into(), ..ns.namenodes[1].clone() });
            ns.namenodes[2].readiness = Ok(Readiness::Ready);
            ns.namenodes[2].progress.as_mut().unwrap().last_txid = Some(8);
            fail_starts(ns);
            fault(ns);
        });
        assert!(!stops(&with_third.verdict), "{}", with_third.verdict);
    }
}

#[test]
fn an_exit_from_safe_mode_needs_datanodes_and_no_restore() {
    let verdict = judged(lack_blocks).verdict;
    assert!(verdict.steps[0].text.starts_with("nn1 lacks 18 of 40 blocks, and has heard from 3"));
    assert_eq!(leaves_safe_mode(&verdict), 2, "{verdict}");
    let obstacles: [fn(&mut NameserviceInfo); 6] = [
        |ns| refuse_reports(ns, 1),
        |ns| ns.namenodes.iter_mut().for_each(|node| node.vitals.live_datanodes = None),
        |ns| ns.is_restore_ruled_out = false,
        |ns| (ns.is_restore_ruled_out, ns.has_unfinished_restore) = (false, true),
        |ns| refuse_reports(ns, 0),
        |ns| ns.journal.nodes.iter_mut().for_each(|node| node.state = failed(Refused)),
    ];
    for obstacle in obstacles {
        let verdict = judged(|ns| (lack_blocks(ns), obstacle(ns)).1).verdict;
        assert_eq!(leaves_safe_mode(&verdict), 0, "{verdict}");
    }
}

#[test]
fn datanodes_without_a_block_report_are_named_in_safe_mode_and_after_it() {
    let states: [fn(&mut NameserviceInfo); 2] = [lack_blocks, |ns| {
        ns.namenodes[0].vitals.missing_blocks = Some(MissingBlocks { count: 18, total: 40 });
    }];
    for state in states {
        let verdict = judged(|ns| (state(ns), refuse_reports(ns, 2)).1).verdict;
        assert!(verdict.steps[0].text.ends_with("hold data: dn0:9866, dn1:9866."), "{verdict}");
        assert!(!verdict.to_string().contains("No DataNode has"), "{verdict}");
        let verdict = judged(|ns| (state(ns), refuse_reports(ns, 5000)).1).verdict;
        assert!(verdict.steps[0].text.ends_with("dn18:9866 and 4981 more."), "{verdict}");
    }
}

#[test]
fn a_standby_is_not_told_to_leave_safe_mode_while_the_active_namenode_has_all_blocks() {
    for (count, exits) in [(0, 0), (18, 1)] {
        let verdict = judged(|ns| {
            lack_blocks(ns);
            ns.namenodes[0].safe_mode = Ok(None);
            ns.namenodes[0].vitals.missing_blocks = Some(MissingBlocks { count, total: 40 });
        });
        assert_eq!(leaves_safe_mode(&verdict.verdict), exits, "{}", verdict.verdict);
    }
}

#[test]
fn no_new_step_is_truncated_with_long_host_names() {
    let lack_reports = |ns: &mut NameserviceInfo| (lack_blocks(ns), refuse_reports(ns, 5000)).1;
    let states: [fn(&mut NameserviceInfo); 4] = [fail_starts, lack_blocks, lack_reports, |ns| {
        let (heap, big) = (Some(HeapUse { used: 95 << 30, max: 100 << 30 }), u64::from(u32::MAX));
        let vitals = &mut ns.namenodes[0].vitals;
        vitals.pressure = Some(Pressure {
            heap,
            gc_percent: Some(90),
            queue_length: Some(big),
            is_suspected: false,
        });
        vitals.missing_blocks = Some(MissingBlocks { count: big, total: big });
        vitals.observer_lag = Some(ObserverLag {
            own_txid: big,
            committed_txid: big,
            duration_ms: big,
            tolerance_ms: 0,
        });
        ns.namenodes[0].progress.as_mut().unwrap().txns_since_checkpoint = Some(big);
    }];
    for state in states {
        let verdict = judged(|ns| {
            for node in &mut ns.namenodes {
                node.address = format!("{}.{}.example.com:8020", node.id, "a".repeat(40)).into();
            }
            state(ns);
        });
        let is_whole = |step: &Step| step.text.chars().count() < Text::MAX_CHARS;
        assert!(verdict.verdict.steps.iter().all(is_whole), "{}", verdict.verdict);
    }
}

#[test]
fn a_command_fits_its_own_host_or_has_both_forms() {
    let kinds = [None, Some(Supervision::Systemd), Some(Supervision::Scripts)];
    for (own, other) in iproduct!(kinds, kinds) {
        let verdict = judged(|ns| {
            ns.namenodes[0].controller.supervision = other;
            ns.namenodes[1].controller.supervision = own;
            ns.namenodes[1].controller.listens = failed(Refused);
        });
        let text = verdict.verdict.to_string();
        let shown = ["systemctl start zkfc-rs", "hdfs --daemon start zkfc", "nn02, with systemd:"]
            .map(|it| text.contains(it));
        assert_eq!(shown, [own != kinds[2], own != kinds[1], own.is_none()], "{text}");
    }
}

#[test]
fn a_poll_that_straddles_a_transition_advises_nothing_harmful() {
    for second_role in [NameNodeState::Standby, NameNodeState::Active] {
        let verdict = judged(|ns| {
            ns.may_be_in_transition = true;
            ns.namenodes[1].role = Ok(second_role);
            ns.journal.nodes.iter_mut().for_each(|node| node.state = Ok(SyncState::Excluded));
        });
        let verdict = verdict.verdict;
        assert_eq!((verdict.level, verdict.writes), (Some(Level::Warning), Writes::Unknown));
        assert_eq!(commands(&verdict), ["zkfc-rs status"]);
    }
}

#[test]
fn without_zookeeper_only_the_stopped_servers_count_as_lost() {
    let mut cluster = healthy();
    cluster.zookeeper.servers.truncate(3);
    let stopped = ZooKeeperRole::Unreachable(Refused);
    let roles = [ZooKeeperRole::NotServing, stopped.clone(), stopped];
    for (server, role) in cluster.zookeeper.servers.iter_mut().zip(roles) {
        (server.role, server.error) = (role, Some("an error".into()));
    }
    cluster.zookeeper.voters_up = Some(0);
    cluster.nameservices[0].election = failed(Silent);
    cluster.nameservices[0].namenodes[0].safe_mode = Ok(None);
    let verdict = cluster.judge().nameservices.swap_remove(0).verdict;
    assert_eq!((verdict.margins.zookeeper.working, verdict.margins.zookeeper.silent), (1, 0));
    assert!(verdict.sentence.starts_with("HDFS still serves reads and writes."), "{verdict}");
}

#[test]
fn a_failover_that_is_blocked_by_a_loading_namenode_keeps_its_way_out() {
    let verdict = judged(|ns| {
        ns.namenodes[0].role = Ok(NameNodeState::Initializing);
        ns.namenodes[0].vitals.startup = Some(Startup::default());
        ns.to_be_fenced = Some("nsd1907/nn1".into());
        let (to, reason) = ("nsd1907/nn2".into(), Some("Permission denied".into()));
        ns.failover = Some(OngoingFailover { to, reason, ..OngoingFailover::default() });
    });
    let text = verdict.verdict.to_string();
    for part in ["Wait for nn1, which is preparing", "stop it, and verify", "confirm-fenced nn1"] {
        assert!(text.contains(part), "{text}");
    }
}
