use std::time::Duration;

use itertools::iproduct;

use super::probe::parse_nodes;
use super::rules::AdminState::{
    Decommissioned, Decommissioning, EnteringMaintenance, InMaintenance, InService,
};
use super::rules::*;

const DAY: u64 = 86_400;

/// Hadoop's defaults: a node is dead after 630 s, and its blocks are queued up to 300 s later.
const TIMING: Timing = Timing {
    heartbeat_interval: Duration::from_secs(3),
    recheck_interval: Duration::from_secs(300),
    uptime: Duration::from_secs(100 * DAY),
};

fn node(silence: u64) -> DataNode {
    DataNode {
        host: "dn".to_owned(),
        address: None,
        port: 9866,
        is_dead: silence > 630,
        silence: Duration::from_secs(silence),
        admin_state: InService,
        disk_failure_age: None,
        missing_disk_age: None,
        lacks_block_report: false,
    }
}

fn backlog(waiting: u64, copying: u64, endangered: Option<u64>) -> Option<Backlog> {
    Some(Backlog { waiting, copying, endangered })
}

/// Runs a check that begins at second 0. `change` adapts a healthy cluster's report at each second.
fn check(timing: Timing, change: impl Fn(u64, &mut Report)) -> DataNodeVerdict {
    let mut reports = Vec::new();
    for at in (0..=12).step_by(4) {
        let mut report = Report {
            at: Duration::from_secs(at),
            own: vec![node(1)],
            others: vec![node(0), node(3)],
            backlog: backlog(0, 0, None),
        };
        change(at, &mut report);
        reports.push(report);
        if let Judgement::Final(verdict) = judge(&reports, timing) {
            return verdict;
        }
    }
    panic!("the check does not end");
}

fn is_blocked(change: impl Fn(u64, &mut Report)) -> bool {
    !check(TIMING, change).obstacles.is_empty()
}

#[test]
fn a_healthy_cluster_is_approved_after_one_heartbeat() {
    let verdict = check(TIMING, |at, _| assert!(at <= 4));
    assert_eq!(verdict, DataNodeVerdict { remaining: 2, ..DataNodeVerdict::default() });
    assert!(!is_blocked(|at, report| report.others.push(node(if at < 8 { at + 2 } else { 0 }))));
}

#[test]
fn a_loss_blocks_from_its_first_second_until_the_last_copy() {
    for (queued_at, duration, is_hadoop_3) in iproduct!([631, 780, 938], [9, 5000], [false, true]) {
        let done_at = queued_at + duration;
        for lost_for in (0..1000).chain((1000..7000).step_by(97)) {
            let is_blocked = is_blocked(|at, report| {
                let silence = lost_for + at;
                let left =
                    if (queued_at..done_at).contains(&silence) { done_at - silence } else { 0 };
                report.others.push(node(silence));
                report.backlog =
                    backlog(left.saturating_sub(4), left.min(4), is_hadoop_3.then_some(0));
            });
            if lost_for + 12 < done_at {
                assert!(is_blocked, "{lost_for} s after the loss, until {done_at}");
            } else if lost_for >= done_at.max(945) {
                assert!(!is_blocked, "{lost_for} s after the loss, until {done_at}");
            }
        }
    }
}

#[test]
fn no_old_death_blocks_for_ever() {
    let counts = [0, 7];
    let states = [InService, Decommissioning, Decommissioned];
    for (waiting, copying, endangered, admin_state, is_safe_mode, has_survivors) in
        iproduct!(counts, counts, [None, Some(7)], states, [false, true], [false, true])
    {
        let verdict = check(TIMING, |at, report| {
            report.others.retain(|_| has_survivors);
            report.others.push(DataNode { admin_state, ..node(DAY + at) });
            report.backlog = backlog(waiting, copying, endangered).filter(|_| !is_safe_mode);
        });
        assert_eq!(verdict.obstacles, [""; 0]);
        let warnings = verdict.warnings.join("\n");
        assert_eq!(warnings.contains("no file can be read"), !has_survivors);
        assert_eq!(warnings.contains("dn:9866 as dead"), admin_state != Decommissioned);
        assert_eq!(warnings.contains("under-replicated (7)"), waiting > 0 && !is_safe_mode);
    }
}

#[test]
fn a_recent_death_blocks_without_copies_only_if_a_last_replica_may_be_at_stake() {
    let after_death = |admin_state, backlog, survivors| {
        is_blocked(|at, report| {
            report.others.truncate(survivors);
            report.others.push(DataNode { admin_state, ..node(1000 + at) });
            report.backlog = backlog;
        })
    };
    assert!(!after_death(InService, backlog(90, 0, None), 2));
    assert!(!after_death(InService, backlog(90, 0, Some(0)), 2));
    assert!(!after_death(Decommissioned, None, 2));
    assert!(after_death(InService, backlog(90, 0, Some(1)), 2));
    assert!(after_death(InService, backlog(90, 0, None), 0));
    assert!(after_death(InService, None, 2));
    assert!(after_death(InMaintenance, backlog(0, 0, Some(0)), 2));
}

#[test]
fn a_lost_disk_blocks_until_the_last_copy() {
    // The DataNode reports a failure, or the NameNode's list of volumes shows the loss, or both.
    let signs = [(true, false), (false, true), (true, true)];
    for ((has_failed, is_listed), queued_at, duration) in iproduct!(signs, [1, 305], [9, 900]) {
        let done_at = queued_at + duration;
        for lost_for in 0..1300 {
            let is_blocked = is_blocked(|at, report| {
                let age = lost_for + at;
                let node = &mut report.others[0];
                node.disk_failure_age = has_failed.then(|| Duration::from_secs(age));
                node.missing_disk_age =
                    is_listed.then(|| Duration::from_secs(age.saturating_sub(queued_at)));
                // A backlog that does not shrink during the check must block too.
                if (queued_at..done_at).contains(&age) {
                    report.backlog = backlog(50, 4, None);
                }
            });
            if lost_for + 12 < done_at {
                assert!(is_blocked, "{lost_for} s after the loss, until {done_at}");
            } else if lost_for >= done_at.max(320) {
                assert!(!is_blocked, "{lost_for} s after the loss, until {done_at}");
            }
        }
    }
}

#[test]
fn a_lost_disk_does_not_block_if_it_is_old_or_unneeded_or_on_the_host() {
    let lose = |node: &mut DataNode, age| {
        node.disk_failure_age = Some(Duration::from_secs(age));
        node.missing_disk_age = node.disk_failure_age;
    };
    assert!(!is_blocked(|_, report| {
        lose(&mut report.others[0], DAY);
        report.backlog = backlog(7, 7, Some(7));
    }));
    assert!(!is_blocked(|_, report| lose(&mut report.own[0], 0)));
    assert!(!is_blocked(|_, report| {
        lose(&mut report.others[0], 0);
        report.others[0].admin_state = Decommissioned;
    }));
}

#[test]
fn a_datanode_with_a_fast_clock_does_not_block_for_ever() {
    assert_eq!(failure_age(1000, 5000), Some(Duration::from_secs(4)));
    assert_eq!(failure_age(60_000, 5000), Some(Duration::ZERO));
    assert_eq!(failure_age(DAY * 1000, 5000), None);
}

#[test]
fn another_node_in_maintenance_blocks_unless_the_whole_host_is_in_maintenance() {
    let hosts: [(&[AdminState], bool); 6] = [
        (&[InService], true),
        (&[Decommissioning], true),
        (&[EnteringMaintenance], true),
        (&[InMaintenance, InService], true),
        (&[InMaintenance], false),
        (&[InMaintenance, Decommissioned], false),
    ];
    let others = [0, 100, 700, DAY].map(|silence| (InMaintenance, silence));
    let others = others.into_iter().chain([(EnteringMaintenance, 0), (EnteringMaintenance, DAY)]);
    for ((own, expected), (admin_state, silence)) in iproduct!(hosts, others) {
        let verdict = check(TIMING, |_, report| {
            report.own =
                own.iter().map(|&admin_state| DataNode { admin_state, ..node(1) }).collect();
            report.others.push(DataNode { admin_state, ..node(silence) });
        });
        assert_eq!(verdict.obstacles.len(), usize::from(expected), "{own:?} {verdict:?}");
        assert!(admin_state != InMaintenance || verdict.remaining == 2, "{verdict:?}");
    }
}

#[test]
fn a_node_without_a_block_report_blocks_while_replicas_may_be_lacking() {
    for (backlog, expected) in
        [(None, true), (backlog(7, 0, None), true), (backlog(0, 0, None), false)]
    {
        let is_blocked = is_blocked(|_, report| {
            report.others[0].lacks_block_report = true;
            report.backlog = backlog;
        });
        assert_eq!(is_blocked, expected, "{backlog:?}");
    }
}

#[test]
fn a_restarted_namenode_blocks_only_while_it_copies() {
    let timing = Timing { uptime: Duration::from_secs(600), ..TIMING };
    for (is_included, is_copying) in iproduct!([false, true], [false, true]) {
        let verdict = check(timing, |at, report| {
            report.others.extend(is_included.then(|| node(700 + at)));
            report.backlog =
                if is_copying { backlog(90 - at, 4, None) } else { backlog(90, 0, None) };
        });
        assert_eq!(!verdict.obstacles.is_empty(), is_copying, "{verdict:?}");
    }
}

#[test]
fn a_new_active_namenode_blocks_while_it_finds_and_copies_lost_blocks() {
    assert!(is_blocked(|at, report| {
        report.backlog = if at == 0 { backlog(0, 0, None) } else { backlog(60 - at, 4, None) };
    }));
    for (endangered, expected) in [(None, false), (Some(0), false), (Some(1), true)] {
        let is_blocked = is_blocked(|at, report| report.backlog = backlog(60 + at, 4, endangered));
        assert_eq!(is_blocked, expected, "{endangered:?}");
    }
}

#[test]
fn a_planned_removal_does_not_block() {
    assert!(!is_blocked(|at, report| {
        report.others[0].admin_state = Decommissioning;
        report.others.push(DataNode { admin_state: Decommissioned, ..node(100 + at) });
        report.backlog = backlog(90 - at, 4, Some(0));
    }));
    assert!(is_blocked(|at, report| {
        report.others[0].admin_state = Decommissioning;
        report.backlog = backlog(90 - at, 4, Some(1));
    }));
}

#[test]
fn a_host_whose_datanode_is_dead_or_decommissioned_holds_no_needed_replica() {
    for own in [node(700), DataNode { admin_state: Decommissioned, ..node(0) }] {
        assert!(!is_blocked(|at, report| {
            report.own = vec![own.clone()];
            report.others.push(node(100 + at));
        }));
    }
}

#[test]
fn the_lists_of_hadoop_2_and_3_are_parsed() {
    let text = r#"{"a:50010":{"lastContact":700,"decommissioned":true,"xferaddr":"192.0.2.1:50010"},
        "b:9866":{"lastContact":-5,"adminState":"In Maintenance","xferaddr":"2001:db8::1:9866"}}"#;
    let nodes = parse_nodes(text, true, |_| false).unwrap();
    let fields: Vec<_> = nodes
        .iter()
        .map(|it| (&*it.host, it.address.unwrap().to_string(), it.admin_state))
        .collect();
    let expected = [("a", "192.0.2.1", Decommissioned), ("b", "2001:db8::1", InMaintenance)];
    assert_eq!(fields, expected.map(|(host, address, state)| (host, address.to_owned(), state)));
    assert_eq!(parse_nodes(r#"{"a:1":{"xferaddr":"192.0.2.1:1"}}"#, false, |_| false), None);
    let text = r#"{"a:1":{"lastContact":0,"xferaddr":"192.0.2.1:1","lastVolumeFailureDate":1,
        "adminState":"Entering Maintenance","numBlocks":0,"blockPoolUsed":9,"blockPoolUsedPercent":0.5}}"#;
    let node = &parse_nodes(text, false, |state| state.is_missing(8, Duration::ZERO)).unwrap()[0];
    assert_eq!(node.admin_state, EnteringMaintenance);
    assert!(node.lacks_block_report && node.disk_failure_age > Some(Duration::from_secs(DAY)));
}
