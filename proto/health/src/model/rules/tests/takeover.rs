//! Tests the prediction of a takeover, and the advice for a NameNode that could not take over.

use hadoop_conf::keys::{AUTOMATIC_FAILOVER, SHARED_EDITS_DIR};
use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::AccessResult::{self, NoDownload, NoRpc, OtherNamespace, Unknown, Works};
use hadoop_peers::state::PollErrorKind::{Failed, Refused, Silent};
use hadoop_peers::state::{FinalizedSegment, JournalAccess, JournalNodeDetails};

use super::{commands, failed, healthy, judged};
use crate::model::{
    Fact, Level, NameNodeProgress, NameserviceInfo, StoredNamespace, Verdict, Writes,
};

const COPY: &str = "mv '/a b/current' '/a b/current'.saved-$(date +%s) && hdfs namenode \
                    -bootstrapStandby -force && hdfs --daemon start namenode";

fn progress(ns: &mut NameserviceInfo, index: usize) -> &mut NameNodeProgress {
    ns.namenodes[index].progress.as_mut().unwrap()
}

fn spare(change: impl FnOnce(&mut NameserviceInfo)) -> Option<i64> {
    judged(change).verdict.margins.namenodes.spare
}

fn access(ns: &mut NameserviceInfo, index: usize, results: [AccessResult; 3]) {
    let all = ns.journal.nodes.iter().zip(results).map(|(node, result)| JournalAccess {
        address: node.address.clone(),
        result,
        error: "jn:8480: refused".into(),
    });
    ns.namenodes[index].controller.host_faults.journalnodes = all.collect();
}

/// Stops a NameNode whose controller finds an fsimage with this transaction.
fn stop(ns: &mut NameserviceInfo, index: usize, image_txid: u64) {
    let node = &mut ns.namenodes[index];
    (node.role, node.progress) = (failed(Refused), failed(Refused));
    node.controller.host_faults.namespace = Some(StoredNamespace {
        layout_version: Some(-66),
        image_txid: Some(image_txid),
        directories: vec!["/a b/current".into()],
        ..StoredNamespace::default()
    });
}

/// Leaves the standby at transaction 100, below a finalized segment.
fn fall_behind(ns: &mut NameserviceInfo, first_txid: u64, age_s: Option<u64>, idle_s: u64) {
    let segment = FinalizedSegment { first_txid, last_txid: 200, age_ms: age_s.map(|s| s * 1000) };
    ns.journal.nodes.iter_mut().for_each(|node| node.last_finalized = Some(segment));
    progress(ns, 0).since_ms = None;
    let standby = progress(ns, 1);
    (standby.last_txid, standby.idle_ms) = (Some(100), Some(idle_s * 1000));
}

#[test]
fn a_standby_below_an_old_finalized_segment_cannot_take_over() {
    for (first_txid, age_s, idle_s, expected) in [
        (101, Some(181), 200, 0),
        (101, Some(179), 4000, 1),
        (101, Some(4000), 179, 1),
        (150, Some(1), 301, 0),
        (101, None, 299, 1),
        (101, None, 301, 0),
    ] {
        let found = spare(|ns| fall_behind(ns, first_txid, age_s, idle_s));
        assert_eq!(found, Some(expected), "{first_txid} {age_s:?} {idle_s}");
    }
    let ns = judged(|ns| fall_behind(ns, 101, Some(181), 200));
    assert_eq!(ns.namenodes[1].obstacle.as_deref(), Some("nn2 is not following the edit log"));
}

#[test]
fn a_broken_method_before_true_is_a_warning_but_no_obstacle() {
    let ns = judged(|ns| {
        ns.namenodes[0].controller.self_fencing = None;
        ns.namenodes[0].fencing[0].ok = Some(false);
        ns.namenodes[1].controller.host_faults.unfenced_namenodes = vec!["nn1".into()];
    });
    assert_eq!(ns.verdict.level, Some(Level::Warning));
    assert_eq!(ns.verdict.margins.namenodes.spare, Some(1));
    assert!(ns.verdict.sentence.contains("split-brain"), "{}", ns.verdict);
    assert_eq!(commands(&ns.verdict), ["zkfc-rs check-fence"]);
}

#[test]
fn an_unknown_election_state_does_not_imply_that_true_is_configured() {
    let ns = judged(|ns| {
        ns.namenodes[0].controller.self_fencing = None;
        ns.namenodes[0].fencing[0].ok = Some(false);
        ns.election = failed(Refused);
    });
    assert!(!ns.verdict.sentence.contains("shell(true)"), "{}", ns.verdict);
}

#[test]
fn a_standby_that_had_nothing_to_load_raises_no_alarm() {
    let has_loaded_all = spare(|ns| {
        fall_behind(ns, 101, Some(4000), 4000);
        progress(ns, 1).last_txid = Some(200);
    });
    let after_outage = spare(|ns| {
        fall_behind(ns, 101, None, 4000);
        progress(ns, 0).since_ms = Some(healthy().at_ms - 50_000);
    });
    assert_eq!([has_loaded_all, after_outage], [Some(1); 2]);
}

#[test]
fn a_long_checkpoint_is_no_alarm_and_no_promise() {
    let verdict = |idle_s| {
        let ns = judged(|ns| {
            fall_behind(ns, 101, Some(idle_s), idle_s);
            progress(ns, 1).own_checkpoint = Some((5, healthy().at_ms - 3_700_000));
        });
        (ns.verdict.level, ns.verdict.margins.namenodes.spare)
    };
    assert_eq!([verdict(900), verdict(1900)], [(None, None), (Some(Level::Warning), Some(0))]);
}

#[test]
fn no_moment_of_an_ordinary_checkpoint_is_an_alarm() {
    const MINUTE_MS: u64 = 60_000;
    for (period, duration) in [(60, 5), (60, 25), (360, 10)] {
        for (idle, is_upgrade) in (1..duration + 4).flat_map(|idle| [(idle, false), (idle, true)]) {
            let age_at_start = if is_upgrade { 5 } else { period - duration };
            let age = if idle > duration { idle - duration } else { age_at_start + idle };
            let ns = judged(|ns| {
                ns.tailing.checkpoint_period_ms = period * MINUTE_MS;
                fall_behind(ns, 101, Some(idle * 60), idle * 60);
                progress(ns, 1).own_checkpoint = Some((5, healthy().at_ms - age * MINUTE_MS));
                progress(ns, 1).may_be_upgrading = is_upgrade;
            });
            assert!(!ns.verdict.asks_for_action(), "{period} {duration} {idle}: {}", ns.verdict);
        }
    }
}

#[test]
fn the_age_of_a_checkpoint_counts_from_the_last_failover_or_restart() {
    const HOUR_MS: u64 = 3_600_000;
    for (period, failover, uptime, is_alarm) in [
        (6, 13, 13, true),
        (6, 5, 13, false),
        (6, 13, 5, false),
        (12, 13, 13, false),
        (1, 7, 7, true),
    ] {
        let ns = judged(|ns| {
            ns.tailing.checkpoint_period_ms = period * HOUR_MS;
            progress(ns, 0).checkpoint_ms = Some(healthy().at_ms - 20 * HOUR_MS);
            progress(ns, 0).since_ms = Some(healthy().at_ms - failover * HOUR_MS);
            progress(ns, 1).uptime_ms = Some(uptime * HOUR_MS);
        });
        assert_eq!(ns.verdict.asks_for_action(), is_alarm, "{period} {failover} {uptime}");
    }
}

#[test]
fn the_datanodes_are_compared_in_both_directions() {
    for (counts, heartbeat_s, uptime_s, spare, level) in [
        ([10, 10], 1, 600, Some(1), Some(Level::Ok)),
        ([10, 9], 1, 600, Some(1), Some(Level::Warning)),
        ([9, 10], 1, 600, Some(1), Some(Level::Warning)),
        ([10, 4], 1, 600, Some(0), Some(Level::Warning)),
        ([10, 0], 1, 20, None, None),
        // The DataNode had died before the standby started.
        ([1, 0], 120, 100, Some(1), Some(Level::Ok)),
    ] {
        let ns = judged(|ns| {
            for (index, count) in counts.into_iter().enumerate() {
                let datanodes = (0..count).map(|it| (format!("dn{it}").into(), heartbeat_s));
                let healthy = (heartbeat_s > 1).then(|| ("healthy".into(), 1));
                progress(ns, index).facts.datanodes = Some(datanodes.chain(healthy).collect());
            }
            progress(ns, 1).uptime_ms = Some(uptime_s * 1000);
        });
        assert_eq!(
            (ns.verdict.margins.namenodes.spare, ns.verdict.level),
            (spare, level),
            "{counts:?}"
        );
    }
}

#[test]
fn the_loss_of_all_datanodes_is_reported_before_and_after_hadoop_declares_them_dead() {
    for (heartbeats_s, are_all_dead, is_reported) in [
        (&[29, 600][..], false, false),
        (&[30, 600], false, true),
        (&[], true, true),
        (&[], false, false),
    ] {
        let ns = judged(|ns| {
            let facts = &mut progress(ns, 0).facts;
            facts.datanodes =
                Some(heartbeats_s.iter().map(|s| (s.to_string().into(), *s)).collect());
            facts.are_all_datanodes_dead = are_all_dead;
        });
        assert_eq!(ns.verdict.asks_for_action(), is_reported, "{}", ns.verdict);
        assert_eq!(ns.verdict.sentence.contains("DataNodes are not tested"), !is_reported);
    }
}

#[test]
fn a_refusal_rules_out_no_journalnode_that_a_controller_reaches() {
    let writes = |result| {
        let ns = judged(|ns| {
            ns.journal.nodes[1..].iter_mut().for_each(|node| node.state = failed(Refused));
            access(ns, 1, [Works, result, NoRpc]);
        });
        ns.verdict.writes
    };
    assert_eq!([Works, NoRpc].map(writes), [Writes::Unknown, Writes::Impossible]);
}

#[test]
fn a_check_without_a_result_is_listed() {
    let refused = judged(|ns| access(ns, 1, [Works, Unknown, Unknown]));
    assert_eq!((refused.verdict.level, refused.unchecked.len()), (None, 1));
    for index in 0..2 {
        assert_eq!(judged(|ns| ns.namenodes[index].progress = failed(Failed)).unchecked.len(), 1);
        let ns = judged(|ns| progress(ns, index).facts.error = failed::<()>(Failed).err());
        assert_eq!(ns.unchecked.len(), 1);
    }
}

#[test]
fn a_standbys_host_must_reach_a_majority_of_the_journalnodes() {
    for (results, expected, level) in [
        ([Works, Works, Unknown], 1, Level::Ok),
        ([Works, Works, NoDownload], 1, Level::Warning),
        ([Works, Works, OtherNamespace], 1, Level::Warning),
        ([Works, NoDownload, NoDownload], 0, Level::Warning),
        ([Works, NoRpc, OtherNamespace], 0, Level::Warning),
    ] {
        let Verdict { margins, level: found, .. } = judged(|ns| access(ns, 1, results)).verdict;
        assert_eq!((margins.namenodes.spare, found), (Some(expected), Some(level)), "{results:?}");
    }
    let with_a_stopped_node = spare(|ns| {
        access(ns, 1, [Works, NoRpc, NoRpc]);
        ns.journal.nodes[2].state = failed(Refused);
    });
    assert_eq!(with_a_stopped_node, Some(0));
    assert_eq!(spare(|ns| ns.namenodes[1].controller.host_faults.is_checking = true), None);
}

#[test]
fn a_takeover_is_unknown_while_a_missed_rollback_is_suspected() {
    let suspect = |ns: &mut NameserviceInfo| {
        ns.namenodes[1].controller.host_faults.is_rollback_suspected = true;
    };
    let ns = judged(suspect);
    let verdict = &ns.verdict;
    assert_eq!((verdict.margins.namenodes.spare, verdict.level), (None, None), "{verdict}");
    assert!(verdict.sentence.contains("may have missed a rollback"), "{verdict}");
    assert_eq!(ns.namenodes[1].is_ready(), None);

    // A suspicion does not hide a confirmed fault.
    let ns = judged(|ns| {
        suspect(ns);
        access(ns, 1, [NoDownload; 3]);
    });
    assert_eq!(ns.verdict.margins.namenodes.spare, Some(0));
    assert_eq!(ns.namenodes[1].is_ready(), Some(false));
}

#[test]
fn another_namespace_is_overwritten_only_if_it_has_less_history_than_the_active_one() {
    let verdict = |image_txid, is_active_stopped| {
        let ns = judged(|ns| {
            stop(ns, 1, image_txid);
            access(ns, 1, [OtherNamespace; 3]);
            if is_active_stopped {
                stop(ns, 0, 0);
            }
        });
        ns.verdict
    };
    assert_eq!(commands(&verdict(0, false)), [COPY]);
    assert_eq!(commands(&verdict(0, true)), ["hdfs --daemon start namenode", "zkfc-rs status"]);
    let precious = verdict(u64::MAX / 2, false);
    assert!(commands(&precious).is_empty() && precious.to_string().contains("Do not overwrite"));
}

#[test]
fn the_block_pools_show_another_namespace_without_a_controllers_report() {
    let ns = judged(|ns| {
        progress(ns, 0).block_pool_id = Some("BP-1".into());
        progress(ns, 1).block_pool_id = Some("BP-2".into());
    });
    assert!(commands(&ns.verdict).is_empty(), "a command cannot save unknown directories");
    assert!(ns.verdict.steps[0].text.contains("Replace a NameNode's namespace"));
}

#[test]
fn no_namenode_is_overwritten_if_the_journalnodes_are_foreign() {
    let ns = judged(|ns| {
        for index in 0..2 {
            stop(ns, index, 0);
            access(ns, index, [Works, OtherNamespace, OtherNamespace]);
        }
        ns.journal.nodes[0].has_foreign_namespace = true;
    });
    let hosts: Vec<_> = ns.verdict.steps.iter().filter_map(|step| step.host.as_deref()).collect();
    assert_eq!(commands(&ns.verdict), ["df -h"; 2]);
    assert!(hosts[0].starts_with("jn2") && hosts[1].starts_with("jn3"), "{hosts:?}");
}

#[test]
fn a_namenode_that_cannot_start_is_not_simply_started() {
    let verdict = |image_txid| {
        let ns = judged(|ns| {
            for node in &mut ns.journal.nodes {
                let segment = 51..=60;
                let finalized = Some(vec![segment]);
                node.details = Some(JournalNodeDetails { finalized, ..Default::default() });
            }
            progress(ns, 0).txns_since_checkpoint = Some(0);
            stop(ns, 1, image_txid);
        });
        ns.verdict
    };
    assert_eq!(commands(&verdict(49)), [COPY]);
    assert_eq!(commands(&verdict(50)), ["hdfs --daemon start namenode"]);
    assert!(verdict(u64::MAX / 2).steps[0].text.starts_with("Do not start nn2"));
}

#[test]
fn an_unreachable_server_is_not_taken_for_a_stopped_one() {
    let dropped = judged(|ns| ns.namenodes[1].controller.listens = failed(Silent));
    let rejected = judged(|ns| {
        ns.namenodes.iter_mut().for_each(|node| node.controller.listens = failed(Refused));
    });
    let hidden = judged(|ns| {
        ns.namenodes[1].role = failed(Refused);
        ns.namenodes[1].controller.finds_namenode_healthy = true;
    });
    for NameserviceInfo { verdict, .. } in [dropped, rejected, hidden] {
        assert_eq!(verdict.margins.namenodes.spare, None, "{verdict}");
        assert!(verdict.asks_for_action() && !commands(&verdict).concat().contains("start"));
    }
    assert_eq!(spare(|ns| ns.namenodes[1].controller.listens = failed(Refused)), Some(0));
}

#[test]
fn the_commands_are_those_of_the_clusters_release() {
    let command = |major_version| {
        let ns = judged(|ns| {
            progress(ns, 0).major_version = major_version;
            (ns.namenodes[1].role, ns.namenodes[1].progress) = (failed(Refused), failed(Refused));
        });
        commands(&ns.verdict).concat()
    };
    let old = "hadoop-daemon.sh start namenode";
    let new = "hdfs --daemon start namenode";
    assert_eq!([Some(2), Some(3), None].map(command), [old, new, &format!("{new} || {old}")]);
}

#[test]
fn a_cluster_with_manual_failover_can_be_healthy() {
    let manual = |role| {
        let ns = judged(|ns| {
            (ns.is_failover_manual, ns.election) = (true, failed(Failed));
            ns.namenodes.iter_mut().for_each(|node| node.controller.listens = failed(Refused));
            ns.namenodes[0].role = Ok(role);
            ns.namenodes[0].readiness = ns.namenodes[1].readiness.clone();
            ns.namenodes[0].fencing.clear();
        });
        ns.verdict
    };
    let well = manual(NameNodeState::Active);
    assert!(
        well.level == Some(Level::Ok) && well.sentence.contains("Failover is manual"),
        "{well}"
    );
    assert_eq!(commands(&manual(NameNodeState::Standby)), ["hdfs haadmin -transitionToActive nn1"]);
    let with_controllers = judged(|ns| ns.is_failover_manual = true).verdict;
    assert!(!with_controllers.sentence.contains("manual"));
}

#[test]
fn a_standby_that_was_started_with_other_settings_must_restart() {
    let judge = |own: (bool, &str)| {
        let ns = judged(|ns| {
            for (index, (is_automatic, journal)) in [(true, "ns"), own].into_iter().enumerate() {
                progress(ns, index).facts.values.extend([
                    (Fact::Setting(AUTOMATIC_FAILOVER), is_automatic.to_string().into()),
                    (Fact::Setting(SHARED_EDITS_DIR), journal.into()),
                ]);
            }
        });
        (ns.verdict.margins.namenodes.spare, commands(&ns.verdict).join(""))
    };
    let restart = "hdfs --daemon stop namenode && hdfs --daemon start namenode";
    assert_eq!(judge((true, "ns")), (Some(1), String::new()));
    assert_eq!(judge((false, "ns")), (Some(0), restart.to_owned()));
    assert_eq!(judge((true, "typo")), (Some(0), restart.to_owned()));
}
