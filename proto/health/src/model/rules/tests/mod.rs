//! Tests the rules whose inputs the public overview types cannot represent. All other rules are
//! tested in `overview::tests`.

mod alerts;
mod namenodes;
mod outages;
mod takeover;
mod turned_off;
mod unknowns;

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::PollErrorKind::{
    self, Denied, NotLoggedIn, Refused, Silent, Unavailable, UnknownProtocol,
};
use hadoop_peers::state::{Implementation, JournalInfo, PollError, Polled, Suspension, SyncState};

use crate::model::{
    ClusterInfo, Condition, Election, Health, Level, NameserviceInfo, SafeMode, ServiceCheck,
    Stall, StallSign, Verdict, Writes, ZooKeeperRole,
};
use crate::overview::Overview;

const MANUAL: &str = "Safe mode is ON. It was turned on manually.";

pub(super) fn healthy() -> ClusterInfo {
    let overview: Overview =
        serde_json::from_str(include_str!("../../../overview/testdata/all-well.json")).unwrap();
    let mut cluster = ClusterInfo::from(&overview);
    for node in &mut cluster.nameservices[0].namenodes {
        node.progress.as_mut().unwrap().major_version = Some(3);
    }
    cluster
}

pub(super) fn judged(change: impl FnOnce(&mut NameserviceInfo)) -> NameserviceInfo {
    let mut cluster = healthy();
    change(&mut cluster.nameservices[0]);
    cluster.judge().nameservices.swap_remove(0)
}

fn failed<T>(kind: PollErrorKind) -> Polled<T> {
    Err(PollError::new(kind, "the server's message"))
}

fn commands(verdict: &Verdict) -> Vec<&str> {
    verdict.steps.iter().filter_map(|step| step.command.as_deref()).collect()
}

#[test]
fn an_active_namenode_in_safe_mode_is_trouble_with_hadoops_reason() {
    for (explanation, command) in [
        (MANUAL, "hdfs dfsadmin -safemode leave"),
        ("Safe mode is ON. Resources are low on NN.", "df -h"),
        (
            "Safe mode is ON. The reported blocks 0 needs additional 2 blocks.",
            "hdfs --daemon status datanode",
        ),
    ] {
        let NameserviceInfo { verdict, .. } = judged(|ns| {
            ns.namenodes[0].safe_mode = Ok(Some(SafeMode::from_explanation(explanation)));
            ns.down_since_ms = Some(7);
        });
        assert_eq!((verdict.level, verdict.since_ms), (Some(Level::Trouble), Some(7)));
        assert_eq!(&*verdict.headline, "nn1 is active, but in safe mode.");
        assert_eq!(
            *verdict.sentence,
            explanation.replace("Safe mode is ON.", "Writes are being rejected.")
        );
        assert_eq!(commands(&verdict), [command]);
    }
}

#[test]
fn a_full_disk_on_the_active_namenode_does_not_hide_another_full_disk() {
    let NameserviceInfo { verdict, .. } = judged(|ns| {
        let explanation = "Safe mode is ON. Resources are low on NN.";
        ns.namenodes[0].safe_mode = Ok(Some(SafeMode::from_explanation(explanation)));
        ns.namenodes[1].health = Ok(Health::Unhealthy("no resources available".into()));
    });
    let hosts: Vec<_> = verdict.steps.iter().filter_map(|step| step.host.as_deref()).collect();
    assert_eq!((commands(&verdict), hosts), (vec!["df -h"; 2], vec!["nn01", "nn02"]));
}

#[test]
fn safe_mode_is_named_as_the_reason_why_no_namenode_becomes_active() {
    let NameserviceInfo { verdict, .. } = judged(|ns| {
        ns.election.as_mut().unwrap().lock = None;
        ns.to_be_fenced = Some("nsd1907/nn1".into());
        for node in &mut ns.namenodes {
            node.role = Ok(NameNodeState::Standby);
            node.health =
                Ok(Health::Unhealthy("configured to report UNHEALTHY in Safemode".into()));
            node.safe_mode = Ok(Some(SafeMode::from_explanation(MANUAL)));
        }
    });
    assert!(
        verdict.sentence.ends_with("nn1 and nn2 are in safe mode. It was turned on manually."),
        "{verdict}"
    );
    assert_eq!(commands(&verdict), ["hdfs dfsadmin -safemode leave"; 2]);
}

#[test]
fn a_stall_is_trouble_once_it_is_confirmed() {
    let waiting = |for_ms| {
        judged(|ns| ns.namenodes[0].service_check = Ok(ServiceCheck::Waiting { for_ms })).verdict
    };
    let unsynced = |duration_ms| {
        let stall = Stall { sign: StallSign::UnsyncedEdits, duration_ms, threshold_ms: 12_000 };
        judged(|ns| ns.namenodes[0].unsynced_edits = Some(stall)).verdict
    };
    assert_eq!([waiting(4999).level, unsynced(11_999).level], [Some(Level::Ok); 2]);
    for verdict in [waiting(45_000), unsynced(12_000)] {
        assert_eq!(
            (verdict.level, &*verdict.headline),
            (Some(Level::Trouble), "nn1 is active, but has stalled.")
        );
        assert!(verdict.sentence.contains("No failover is expected"), "{verdict}");
    }
}

#[test]
fn each_kind_of_denial_is_listed_once_and_raises_no_alarm() {
    let mut cluster = healthy();
    for server in &mut cluster.zookeeper.servers {
        (server.role, server.error) =
            (ZooKeeperRole::Restricted, Some("srvr is not allowed".into()));
    }
    cluster.zookeeper.voters_up = Some(0);
    let ns = &mut cluster.nameservices[0];
    ns.election = failed(Denied);
    ns.journal.nodes.iter_mut().for_each(|node| node.state = failed(NotLoggedIn));
    for node in &mut ns.namenodes {
        (node.health, node.controller.implementation) = (failed(Denied), failed(Denied));
        node.fencing.clear();
    }
    let NameserviceInfo { verdict, unchecked, .. } = cluster.judge().nameservices.swap_remove(0);
    assert_eq!((verdict.level, verdict.steps.len()), (Some(Level::Ok), 0), "{verdict}");
    let survives = "Based on the checks that could be run, HDFS can tolerate the loss of one more NameNode. \
         Writes to DataNodes are not tested.";
    assert_eq!(&*verdict.sentence, survives);
    let subjects: Vec<_> = unchecked.iter().map(|check| &*check.subject).collect();
    let expected = [
        "The health of nn1 and nn2",
        "The fencing test results and self-fencing status of nn1 and nn2",
        "Whether the host of nn2 can read from every JournalNode",
        "The state of jn1, jn2 and jn3",
        "The election state in ZooKeeper",
        "The roles of the ZooKeeper servers",
    ];
    assert_eq!(subjects, expected);
    assert!(
        unchecked[0].reason.contains("superuser") && unchecked[3].reason.contains("kinit"),
        "{unchecked:?}"
    );
}

#[test]
fn roles_that_are_denied_are_not_an_outage() {
    let ns = judged(|ns| ns.namenodes.iter_mut().for_each(|node| node.role = failed(NotLoggedIn)));
    assert_eq!(
        (ns.verdict.level, &*ns.verdict.headline),
        (None, "The active NameNode is unknown.")
    );
}

#[test]
fn a_healthy_cluster_of_hadoops_daemons_gets_a_verdict_from_a_journalnode_too() {
    let mut cluster = ClusterInfo { zookeeper: Default::default(), ..healthy() };
    let ns = &mut cluster.nameservices[0];
    ns.election = failed(Unavailable);
    for node in &mut ns.namenodes {
        (node.controller.implementation, node.fencing) = (Ok(Implementation::Hadoop), Vec::new());
    }
    let ns = cluster.judge().nameservices.swap_remove(0);
    assert_eq!((ns.verdict.level, ns.unchecked.len()), (Some(Level::Ok), 3), "{ns:?}");
    assert_eq!(&*ns.unchecked[1].subject, "Whether nn2 can fence nn1");
    let is_fencing_by = |id| ns.unchecked.iter().map(move |check| check.is_fencing_only_by(id));
    assert!(is_fencing_by("nn2").eq([false, true, false]) && !is_fencing_by("nn1").any(|it| it));
}

#[test]
fn routers_and_remote_clusters_are_set_aside() {
    let foreign = |change: fn(&mut NameserviceInfo)| {
        let mut cluster = healthy();
        cluster.nameservices[0].namenodes[0].progress.as_mut().unwrap().cluster_id =
            Some("ours".into());
        let mut other = NameserviceInfo { name: "other".into(), ..cluster.nameservices[0].clone() };
        other.election = Ok(Election { formatted: Some(false), ..Election::default() });
        change(&mut other);
        cluster.nameservices.push(other);
        let cluster = cluster.judge();
        assert_eq!(cluster.nameservices.len() + cluster.foreign.len(), 2);
        cluster.foreign.first().map(ToString::to_string).unwrap_or_default()
    };
    let routers = foreign(|ns| {
        (ns.namenodes[0].role, ns.namenodes[1].role) = (failed(UnknownProtocol), failed(Refused));
    });
    assert!(routers.contains("are Routers") && routers.contains("dfs.internal.nameservices"));
    fn of_other_cluster(ns: &mut NameserviceInfo) {
        ns.namenodes[0].progress.as_mut().unwrap().cluster_id = Some("theirs".into());
    }
    assert!(foreign(of_other_cluster).contains("another cluster"));
    let with_lease = foreign(|ns| {
        of_other_cluster(ns);
        ns.election = failed(PollErrorKind::Contradicted);
    });
    assert!(with_lease.contains("another cluster"));
    let unreachable = foreign(|ns| {
        (ns.journal, ns.namenodes[0].progress) = (JournalInfo::default(), failed(Silent));
    });
    assert!(unreachable.contains("another cluster"));
    assert_eq!(foreign(|ns| ns.journal = JournalInfo::default()), "", "it has this cluster's ID");
    let declared = foreign(|ns| {
        of_other_cluster(ns);
        ns.is_declared_internal = true;
    });
    assert_eq!(declared, "");
}

#[test]
fn namenodes_that_are_not_started_are_not_blamed_on_the_journalnodes() {
    let NameserviceInfo { verdict, .. } = judged(|ns| {
        ns.namenodes.iter_mut().for_each(|node| node.role = failed(Refused));
        ns.journal.nodes[1..].iter_mut().for_each(|node| node.state = Ok(SyncState::Excluded));
        ns.down_since_ms = Some(7);
    });
    assert_eq!(
        (&*verdict.sentence, verdict.since_ms),
        ("None of the NameNodes is running.", Some(7))
    );
    assert_eq!(verdict.margins.journalnodes.spare, Some(1));
    assert_eq!(commands(&verdict), ["hdfs --daemon start namenode"; 2]);
}

#[test]
fn no_takeover_is_promised_while_health_checks_pass() {
    let ns =
        judged(|ns| (ns.namenodes[0].role, ns.health_timeout_ms) = (failed(Silent), Some(45_000)));
    assert!(ns.verdict.sentence.ends_with("so no failover will occur."), "{}", ns.verdict);
}

#[test]
fn a_lagging_journalnode_is_not_called_excluded() {
    let ns = judged(|ns| ns.journal.nodes[2].state = Ok(SyncState::Lagging));
    assert_eq!(commands(&ns.verdict), ["iostat -x 1"]);
    let refusing = judged(|ns| {
        ns.journal.nodes[0].promised_epoch = Some(8);
        let node = &mut ns.journal.nodes[2];
        (node.state, node.promised_epoch) = (Ok(SyncState::Lagging), Some(7));
        node.implementation = Some(Implementation::Rust);
    });
    assert_eq!(commands(&refusing.verdict), ["journalctl -t journalnode"]);
    let rejoining = judged(|ns| {
        let node = &mut ns.journal.nodes[2];
        (node.state, node.accepts_edits) = (Ok(SyncState::Excluded), Some(false));
        node.implementation = Some(Implementation::Rust);
    });
    assert_eq!(commands(&rejoining.verdict), ["journalctl -t journalnode"]);
}

#[test]
fn a_namenode_that_is_stopped_or_ahead_of_the_restored_one_must_join() {
    let must_join = |role, last_txid| {
        let ns = judged(|ns| {
            ns.has_unfinished_restore = true;
            ns.namenodes[0].progress.as_mut().unwrap().last_txid = Some(100);
            ns.namenodes[1].progress.as_mut().unwrap().last_txid = last_txid;
            ns.namenodes[1].role = role;
        });
        assert_eq!(commands(&ns.verdict).last(), Some(&"journalnode restore --finish"));
        commands(&ns.verdict).contains(&"journalnode restore --join")
    };
    let standby = || Ok(NameNodeState::Standby);
    assert!(must_join(failed(Refused), None) && must_join(standby(), Some(101)));
    assert!(!must_join(standby(), Some(100)) && !must_join(standby(), None));
}

#[test]
fn nothing_that_writes_an_edit_is_advised_without_a_quorum() {
    let states =
        [Ok(SyncState::Excluded), Ok(SyncState::Resuming), Ok(SyncState::Lagging), failed(Silent)];
    for first in &states {
        for second in &states {
            let NameserviceInfo { verdict, journal, .. } = judged(|ns| {
                ns.namenodes[0].safe_mode = Ok(Some(SafeMode::from_explanation(MANUAL)));
                (ns.journal.nodes[0].state, ns.journal.nodes[1].state) =
                    (first.clone(), second.clone());
            });
            let commands = commands(&verdict).join("; ");
            assert!(verdict.sentence.starts_with("Do not leave safe mode"), "{verdict:?}");
            assert!(!commands.contains("dfsadmin"), "{commands}");
            assert_eq!(commands.contains("stop namenode"), journal.has_lost_writer_quorum());
        }
    }
}

#[test]
fn no_standby_can_take_over_while_the_name_of_a_journalnode_does_not_resolve() {
    let NameserviceInfo { verdict, .. } =
        judged(|ns| ns.journal.nodes[2].state = failed(PollErrorKind::Unresolved));
    assert!(verdict.sentence.contains("no standby will take over: the name of"), "{verdict:?}");
    assert!(commands(&verdict)[0].starts_with("getent hosts jn3"), "{verdict:?}");
}

#[test]
fn empty_journalnodes_are_said_to_recover_only_if_they_can() {
    for empty in 1..=3 {
        let ns = judged(|ns| {
            ns.journal.nodes[..empty]
                .iter_mut()
                .for_each(|node| node.state = Ok(SyncState::NotFormatted));
        });
        let steps = format!("{:?}", ns.verdict.steps);
        let advice =
            ["recovers automatically", "loss of a majority", "-initializeSharedEdits", " -format"];
        assert_eq!(
            advice.map(|text| steps.contains(text)),
            [empty == 1, empty > 1, empty == 3, false]
        );
    }
}

#[test]
fn a_gap_is_reported_only_if_every_journalnode_is_known_to_have_it() {
    let gap = |starts: [Option<&[u64]>; 3]| {
        let mut journal = healthy().nameservices.swap_remove(0).journal;
        for (node, starts) in journal.nodes.iter_mut().zip(starts) {
            let details = node.details.get_or_insert_default();
            details.finalized =
                starts.map(|all| all.iter().map(|first| *first..=first + 9).collect());
            details.segment = Some(31);
        }
        journal.gap()
    };
    assert_eq!(gap([Some(&[1, 21]); 3]), Some(11..=20));
    assert_eq!(gap([Some(&[1, 11]); 3]), Some(21..=30));
    assert_eq!(gap([Some(&[1, 21]), Some(&[1, 21]), Some(&[11])]), None);
    assert_eq!(gap([Some(&[1, 21]), Some(&[1, 21]), None]), None);
    assert_eq!(gap([Some(&[1, 21]), Some(&[21]), Some(&[21])]), None, "a missed purge");
}

#[test]
fn a_gap_before_the_checkpoint_is_not_blamed_for_a_stopped_standby() {
    for (txns_since_checkpoint, expected) in [(5, None), (25, Some(11..=20))] {
        let ns = judged(|ns| {
            for node in &mut ns.journal.nodes {
                let details = node.details.get_or_insert_default();
                (details.finalized, details.segment) = (Some(vec![1..=10, 21..=30]), Some(31));
            }
            let progress = ns.namenodes[0].progress.as_mut().unwrap();
            (progress.last_txid, progress.txns_since_checkpoint) =
                (Some(35), Some(txns_since_checkpoint));
            ns.namenodes[1].role = failed(Refused);
        });
        assert_eq!(ns.needed_gap(), expected);
    }
}

#[test]
fn a_controller_is_not_simply_reloaded_into_another_ensemble() {
    let verdict =
        |key: &str| judged(|ns| ns.namenodes[1].controller.changed_keys.push(key.into())).verdict;
    assert_eq!(commands(&verdict("dfs.ha.fencing.methods")), ["systemctl reload zkfc-rs"]);
    let moved = verdict("ha.zookeeper.quorum");
    assert!(moved.asks_for_action() && commands(&moved).is_empty());
}

#[test]
fn a_hung_zkfc_of_hadoop_is_named() {
    let NameserviceInfo { verdict, .. } = judged(|ns| {
        (ns.namenodes[0].role, ns.namenodes[1].role) =
            (Ok(NameNodeState::Standby), failed(Refused));
        ns.namenodes[0].controller.implementation = Ok(Implementation::Hadoop);
        ns.to_be_fenced = Some("nsd1907/nn2".into());
    });
    assert_eq!(
        commands(&verdict),
        ["hdfs --daemon start namenode", "hdfs --daemon stop zkfc && hdfs --daemon start zkfc"]
    );
}

#[test]
fn a_fault_on_the_standbys_host_prevents_a_takeover_and_names_that_host() {
    for fault in [
        r#""lacks_zookeeper":true"#,
        r#""lacks_journalnodes":true"#,
        r#""lacks_namespace":true"#,
        r#""unresolved_name":"jn3""#,
    ] {
        let faults = serde_json::from_str(&format!("{{{fault}}}")).unwrap();
        let verdict = judged(|ns| ns.namenodes[1].controller.host_faults = faults).verdict;
        assert_eq!(
            (verdict.margins.namenodes.spare, verdict.steps[0].host.as_deref()),
            (Some(0), Some("nn02"))
        );
    }
}

#[test]
fn a_diverged_standby_must_be_stopped_even_in_safe_mode() {
    for safe_mode in [None, Some(SafeMode::from_explanation("The reported blocks 0 needs"))] {
        let verdict = judged(|ns| {
            (ns.namenodes[1].has_diverged, ns.namenodes[1].safe_mode) = (true, Ok(safe_mode));
        })
        .verdict;
        assert!(verdict.sentence.contains("without losing data: nn2 has"), "{verdict}");
        assert_eq!(commands(&verdict), ["hdfs --daemon stop namenode"]);
        assert_eq!(verdict.steps[0].host.as_deref(), Some("nn02"));
    }
}

#[test]
fn only_exact_answers_of_a_majority_show_where_the_journal_ends() {
    let ends_before_10 = |answers: [(Option<u64>, Option<u64>); 3]| {
        let mut journal = healthy().nameservices.swap_remove(0).journal;
        for (node, answer) in journal.nodes.iter_mut().zip(answers) {
            (node.last_txid, node.as_of_ms) = answer;
        }
        journal.ends_before(10)
    };
    let shorter = (Some(9), None);
    let complete = (Some(10), None);
    let cached = (Some(9), Some(1));
    let silent = (None, None);
    assert!(ends_before_10([shorter, shorter, silent]));
    let empty = (Some(0), None);
    for other in [complete, cached, silent, empty] {
        assert!(!ends_before_10([shorter, other, complete]));
    }
}

#[test]
fn hadoops_metrics_alone_do_not_show_where_the_journal_ends() {
    let mut journal = healthy().nameservices.swap_remove(0).journal;
    for node in &mut journal.nodes {
        (node.last_txid, node.implementation) = (Some(9), Some(Implementation::Hadoop));
    }
    assert!(journal.ends_before(10));
    for node in &mut journal.nodes[1..] {
        node.details.get_or_insert_default().refusals.push("getEditLogManifest: failed".into());
    }
    assert!(!journal.ends_before(10));
}

#[test]
fn no_step_promotes_a_diverged_standby_while_no_namenode_is_active() {
    for old_active in [failed(Refused), failed(Silent), Ok(NameNodeState::Standby)] {
        for controller in [Ok(()), failed(Refused)] {
            let NameserviceInfo { verdict, .. } = judged(|ns| {
                ns.namenodes[0].role = old_active.clone();
                ns.namenodes[1].has_diverged = true;
                ns.namenodes[1].controller.listens = controller;
            });
            assert_eq!(commands(&verdict), ["hdfs --daemon stop namenode"], "{verdict}");
            assert_eq!(verdict.steps[0].host.as_deref(), Some("nn02"));
        }
    }
}

#[test]
fn a_namenode_that_self_fencing_has_suspended_is_an_outage() {
    let verdict = |suspension, standby_role| {
        let ns = judged(|ns| {
            ns.election = failed(Silent);
            ns.namenodes[0].role = failed(Silent);
            ns.namenodes[0].explain_silence(Condition::Suspended(suspension));
            ns.namenodes[1].role = standby_role;
        });
        ns.verdict
    };
    let outage = verdict(Suspension::by_controller(7, 0), Ok(NameNodeState::Standby));
    assert_eq!(
        (outage.level, &*outage.headline),
        (Some(Level::Trouble), "No NameNode is serving.")
    );
    assert!(outage.sentence.starts_with("nn1 was suspended by its controller"), "{outage}");
    assert!(!outage.to_string().contains("from a host other than"), "{outage}");
    // The standby may have taken over on the other side of a partition.
    let partitioned = verdict(Suspension::by_controller(7, 0), failed(Silent));
    assert_eq!((outage.writes, partitioned.writes), (Writes::Impossible, Writes::Unknown));
}

#[test]
fn a_suspended_standby_is_resumed_and_not_started() {
    for suspension in [Suspension::by_other_program(7), Suspension::without_controller(7)] {
        let ns = judged(|ns| {
            ns.namenodes[1].role = failed(Silent);
            ns.namenodes[1].explain_silence(Condition::Suspended(suspension));
        });
        let text = ns.verdict.to_string();
        assert!(text.contains("`kill -CONT 7` if the NameNode was a standby"), "{text}");
        assert!(text.contains("`kill -KILL 7` and start the NameNode again."), "{text}");
        assert!(ns.verdict.steps[0].text.starts_with("nn2 is suspended. On nn02, "), "{text}");
        assert!(!text.contains("make sure that no"), "{text}");
    }
}

#[test]
fn a_self_fenced_namenode_is_left_to_its_controller() {
    let ns = judged(|ns| {
        ns.namenodes[1].role = failed(Silent);
        ns.namenodes[1].explain_silence(Condition::Suspended(Suspension::by_controller(7, 0)));
    });
    let step = &ns.verdict.steps[0].text;
    assert!(step.starts_with("Make sure that the host of the suspended nn2 can"), "{step}");
    assert!(!ns.verdict.to_string().contains("kill -"), "{}", ns.verdict);
}

#[test]
fn without_controllers_neither_a_takeover_nor_the_start_of_an_outage_is_claimed() {
    let text = |role| {
        let ns = judged(|ns| {
            ns.election.as_mut().unwrap().lock = None;
            ns.namenodes.iter_mut().for_each(|node| node.controller.listens = failed(Refused));
            ns.namenodes[0].role = Ok(role);
            ns.down_since_ms = Some(1_764_044_400_000);
        });
        ns.verdict.to_string()
    };
    let serving = text(NameNodeState::Active);
    assert!(serving.contains("no NameNode holds the election lock."), "{serving}");
    let outage = text(NameNodeState::Standby);
    assert!(outage.contains("since 2025-11-25 04:20:00Z or earlier"), "{outage}");
}

#[test]
fn a_blocked_failover_needs_available_journalnodes_even_if_they_are_not_in_sync() {
    use SyncState::{Excluded, InSync, Lagging, NotFormatted, OutOfService, Resuming};
    let overview: Overview =
        serde_json::from_str(include_str!("../../../overview/testdata/no-active.json")).unwrap();
    for state in [InSync, Lagging, Excluded, Resuming, OutOfService, NotFormatted] {
        let mut cluster = ClusterInfo::from(&overview);
        let nodes = &mut cluster.nameservices[0].journal.nodes;
        (nodes[0].state, nodes[1].state, nodes[2].state) = (failed(Silent), Ok(state), Ok(InSync));
        let verdict = cluster.judge().nameservices.swap_remove(0).verdict;
        let has_quorum = !matches!(state, OutOfService | NotFormatted);
        let confirms = commands(&verdict).contains(&"zkfc-rs confirm-fenced nn1");
        assert_eq!(confirms, has_quorum, "{state:?}: {verdict}");
        let margin = &verdict.margins.journalnodes;
        assert_eq!(margin.spare, (!has_quorum).then_some(-1), "{state:?}: {verdict}");
        assert!(!verdict.to_string().contains("in sync"), "{state:?}: {verdict}");
    }
}

#[test]
fn the_spare_journalnodes_are_unknown_while_the_old_active_namenode_may_still_write() {
    let overview: Overview =
        serde_json::from_str(include_str!("../../../overview/testdata/no-active.json")).unwrap();
    // The role, and the spare nodes with and without a report that fencing has failed.
    let roles = [
        (failed(Silent), None, None),
        (failed(Refused), None, Some(1)),
        (Ok(NameNodeState::Standby), Some(1), Some(1)),
        (Ok(NameNodeState::Active), Some(0), Some(0)),
    ];
    for (role, if_blocked, otherwise) in roles {
        // Hadoop's ZKFC reports no failover, and a JournalNode does not read the breadcrumb.
        for (knows_failover, knows_breadcrumb) in [(true, true), (true, false), (false, true)] {
            let mut cluster = ClusterInfo::from(&overview);
            let ns = &mut cluster.nameservices[0];
            ns.namenodes[0].role = role.clone();
            ns.journal.nodes[0].state = Ok(SyncState::Excluded);
            ns.failover = ns.failover.take().filter(|_| knows_failover);
            ns.to_be_fenced = ns.to_be_fenced.take().filter(|_| knows_breadcrumb);
            let margin = cluster.judge().nameservices.swap_remove(0).verdict.margins.journalnodes;
            let spare = if knows_failover { if_blocked } else { otherwise };
            let case = format!("{role:?}, {knows_failover}, {knows_breadcrumb}: {margin:?}");
            assert_eq!(margin.spare, spare, "{case}");
            assert_eq!(&*margin.summary == "Unknown", spare.is_none(), "{case}");
        }
    }
}

#[test]
fn a_controller_between_two_attempts_to_take_over_is_not_at_fault() {
    let overview: Overview =
        serde_json::from_str(include_str!("../../../overview/testdata/no-active.json")).unwrap();
    let mut cluster = ClusterInfo::from(&overview);
    let faults = &mut cluster.nameservices[0].namenodes[1].controller.host_faults;
    faults.absence = Some("it has not joined or rejoined yet".into());
    let verdict = cluster.judge().nameservices.swap_remove(0).verdict;
    assert_eq!(commands(&verdict), ["zkfc-rs confirm-fenced nn1"], "{verdict}");
}

#[test]
fn a_namenode_whose_role_is_restricted_may_write_without_the_lock() {
    let ns = judged(|ns| {
        ns.election.as_mut().unwrap().lock = None;
        ns.journal.nodes[2].state = Ok(SyncState::Excluded);
        ns.namenodes.iter_mut().for_each(|node| node.role = failed(Denied));
    });
    assert_eq!(ns.verdict.margins.journalnodes.spare, Some(0), "{}", ns.verdict);
}
