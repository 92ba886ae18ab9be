//! Tests each assessment rule by making a single change to a sample cluster.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::{
    JournalInfo, JournalNode, PollError, PollErrorKind, Standing, SyncState,
};

use super::state;
use crate::model::{ClusterInfo, Election, Level, Pause, Verdict};
use crate::overview::{NameNode, Overview};

const ALL_WELL: &str = include_str!("../testdata/all-well.json");
const NO_ACTIVE: &str = include_str!("../testdata/no-active.json");
const IN_PROGRESS: &str = include_str!("../testdata/failover-in-progress.json");

/// Applies a change to a state and returns the resulting verdict.
fn changed(json: &str, change: impl FnOnce(&mut Overview)) -> Verdict {
    let mut overview = state(json);
    change(&mut overview);
    overview.judge().nameservices.swap_remove(0).verdict.unwrap()
}

fn namenode(overview: &mut Overview, at: usize) -> &mut NameNode {
    &mut overview.nameservices[0].namenodes[at]
}

fn journalnode(overview: &mut Overview, at: usize) -> &mut JournalNode {
    &mut overview.nameservices[0].journal.nodes[at]
}

fn election(overview: &mut Overview) -> &mut Election {
    overview.nameservices[0].election.as_mut().unwrap()
}

fn silent() -> PollError {
    PollError::new(PollErrorKind::Silent, "")
}

fn silence(namenode: &mut NameNode) {
    namenode.state = None;
    namenode.state_error = Some("no response within 5 s".into());
}

/// Returns the level, the headline with the sentence, and each command with its host.
fn outline(verdict: &Verdict) -> (Option<Level>, String, Vec<String>) {
    let command = |step: &crate::model::Step| {
        let host = step.host.as_deref().unwrap_or("any");
        Some(format!("{host}: {}", step.command.as_deref()?))
    };
    let commands = verdict.steps.iter().filter_map(command).collect();
    (verdict.level, format!("{} {}", verdict.headline, verdict.sentence), commands)
}

/// Asserts level, headline with sentence, and commands with their hosts.
#[track_caller]
fn expect(verdict: &Verdict, level: Option<Level>, text: &str, commands: &[&str]) {
    let commands = commands.iter().map(|command| (*command).to_owned()).collect();
    assert_eq!(outline(verdict), (level, text.to_owned(), commands));
}

const WARNING: Option<Level> = Some(Level::Warning);
const TROUBLE: Option<Level> = Some(Level::Trouble);

#[test]
fn a_standby_that_cannot_take_over_is_no_margin() {
    let no_other = |why: &str| {
        format!("nn1 is active. If the active NameNode fails, no standby will take over: {why}.")
    };
    let dead = changed(ALL_WELL, |state| silence(namenode(state, 1)));
    let start = "nn02: hdfs --daemon start namenode || hadoop-daemon.sh start namenode";
    expect(&dead, WARNING, &no_other("nn2 is not responding"), &[start]);
    let unwell = changed(ALL_WELL, |state| {
        namenode(state, 1).healthy = Some(false);
        namenode(state, 1).health_error = Some("no disk is left.".into());
    });
    expect(&unwell, WARNING, &no_other("nn2 is unhealthy"), &["nn02: df -h"]);
    let safe_mode = changed(ALL_WELL, |state| namenode(state, 1).ready = Some(false));
    expect(&safe_mode, WARNING, &no_other("nn2 is not ready"), &["any: zkfc-rs status"]);
    let alone = changed(ALL_WELL, |state| namenode(state, 1).controller_listens = Some(false));
    let why = "the controller for nn2 is not responding";
    expect(&alone, WARNING, &no_other(why), &["nn02: systemctl start zkfc-rs"]);
    let java = changed(ALL_WELL, |state| {
        namenode(state, 1).controller_listens = Some(false);
        namenode(state, 1).controller_java = Some(true);
    });
    expect(
        &java,
        WARNING,
        &no_other(why),
        &["nn02: hdfs --daemon start zkfc || hadoop-daemon.sh start zkfc"],
    );
    let observer =
        changed(ALL_WELL, |state| namenode(state, 1).state = Some(NameNodeState::Observer));
    expect(&observer, WARNING, &no_other("there is no standby"), &["any: zkfc-rs doctor"]);
}

#[test]
fn an_unreported_fact_about_a_standby_is_not_assumed_good() {
    let changes: [fn(&mut NameNode); 4] = [
        |standby| standby.healthy = None,
        |standby| standby.ready = None,
        |standby| standby.controller_listens = None,
        |standby| (standby.state, standby.state_error) = (None, None),
    ];
    for change in changes {
        let verdict = changed(ALL_WELL, |state| change(namenode(state, 1)));
        assert_eq!((verdict.level, verdict.margins.namenodes.spare), (None, None), "{verdict}");
        assert!(verdict.sentence.contains("tolerate another failure: "), "{verdict}");
    }
}

#[test]
fn a_fencing_test_is_valid_for_an_hour_and_only_for_the_node_that_ran_it() {
    type Change = fn(&mut NameNode);
    let changes: [(&str, Change); 5] = [
        ("nn2 has not tested whether it can fence nn1", |active| active.fencing.clear()),
        ("nn2 has not tested whether it can fence nn1", |active| {
            active.fencing[0].by = "nn3".into();
        }),
        ("nn2 could not test whether it can fence nn1", |active| active.fencing[0].ok = None),
        ("nn2 has not recently tested whether it can fence nn1", |active| {
            active.fencing[0].tested_ms = None;
        }),
        ("nn2 has not recently tested whether it can fence nn1", |active| {
            active.fencing[0].tested_ms = active.fencing[0].tested_ms.map(|ms| ms - 3_600_000);
        }),
    ];
    for (why, change) in changes {
        let verdict = changed(ALL_WELL, |state| change(namenode(state, 0)));
        let text = "nn1 is active. Cannot determine whether HDFS can tolerate another failure: ";
        expect(&verdict, None, &format!("{text}{why}."), &["nn02: zkfc-rs check-fence"]);
    }
}

#[test]
fn each_standby_that_can_fence_is_one_more_margin() {
    let third = |state: &mut Overview| {
        let mut third = namenode(state, 1).clone();
        (third.id, third.address) = ("nn3".into(), "nn03:8020".into());
        state.nameservices[0].namenodes.push(third);
    };
    let untested = changed(ALL_WELL, third);
    assert_eq!((untested.level, untested.margins.namenodes.spare), (WARNING, Some(1)));
    assert_eq!(untested.steps[0].host.as_deref(), Some("nn03"));
    let tested = changed(ALL_WELL, |state| {
        third(state);
        let mut test = namenode(state, 0).fencing[0].clone();
        test.by = "nn3".into();
        namenode(state, 0).fencing.push(test);
    });
    let text = "nn1 is active. Based on the checks that could be run, \
         HDFS can tolerate the loss of one more JournalNode or ZooKeeper server. Writes to \
         DataNodes are not tested.";
    expect(&tested, Some(Level::Ok), text, &[]);
    assert_eq!(tested.margins.namenodes.summary.to_string(), "2 more can fail");
}

#[test]
fn the_active_namenode_may_have_problems_of_its_own() {
    let unwell = changed(ALL_WELL, |state| {
        namenode(state, 0).healthy = Some(false);
        namenode(state, 0).health_error = Some("no disk is left.".into());
    });
    let text = "nn1 is active. The active NameNode is unhealthy: no disk is left.";
    expect(&unwell, WARNING, text, &["nn01: df -h"]);
    let other = changed(ALL_WELL, |state| {
        election(state).lock.as_mut().unwrap().namenode = Some("nsd1907/nn2".into());
    });
    let text = "nn1 is active. However, nn2 holds the election lock.";
    expect(&other, WARNING, text, &["any: zkfc-rs doctor"]);
    let free = changed(ALL_WELL, |state| election(state).lock = None);
    let text = "nn1 is active. However, no NameNode holds the election lock, so a standby may take \
         over at any moment.";
    expect(&free, WARNING, text, &["any: zkfc-rs doctor"]);
}

#[test]
fn stopped_controllers_are_started_before_a_pause_is_ended() {
    let paused = include_str!("../testdata/paused.json");
    let steps = changed(paused, |state| namenode(state, 0).controller_listens = Some(false)).steps;
    assert!(steps.len() > 1);
    assert_eq!(steps.last().unwrap().command.as_deref(), Some("zkfc-rs resume"));
}

#[test]
fn during_a_pause_a_free_lock_threatens_no_failover() {
    let paused = include_str!("../testdata/paused.json");
    let free = changed(paused, |state| election(state).lock = None);
    assert_eq!(free.sentence, changed(paused, |_| ()).sentence);
}

#[test]
fn self_fencing_substitutes_for_failing_methods_but_does_not_hide_them() {
    let guarded = |works: Option<bool>, is_java: bool| {
        changed(ALL_WELL, |state| {
            namenode(state, 0).self_fencing = Some(true);
            namenode(state, 0).fencing[0].ok = works;
            namenode(state, 1).controller_java = Some(is_java);
        })
    };
    assert_eq!(guarded(None, false).level, Some(Level::Ok));
    let check = ["nn02: zkfc-rs check-fence"];
    let text =
        "nn1 is active. nn2 cannot fence nn1, so a failover will take several seconds longer.";
    expect(&guarded(Some(false), false), WARNING, text, &check);
    let text = "nn1 is active. If the active NameNode fails, no standby will take over: nn2 \
        cannot fence nn1.";
    expect(&guarded(Some(false), true), WARNING, text, &check);
}

#[test]
fn a_standby_that_cannot_take_over_is_not_expected_to_take_over_slowly() {
    let verdict = changed(include_str!("../testdata/paused.json"), |state| {
        namenode(state, 0).self_fencing = Some(true);
        namenode(state, 0).fencing[0].ok = Some(false);
        namenode(state, 1).controller_java = Some(false);
    });
    assert_eq!(
        &*verdict.sentence,
        "If the active NameNode fails, no standby will take over: automatic failover is paused."
    );
}

#[test]
fn too_few_journalnodes_cause_an_outage() {
    let out_of_service = |state: &mut Overview, nodes: &[usize]| {
        for at in nodes {
            journalnode(state, *at).state = Some(Ok(SyncState::OutOfService));
        }
    };
    let one = changed(ALL_WELL, |state| out_of_service(state, &[2]));
    let text = "nn1 is active. Losing one more JournalNode would make HDFS unavailable.";
    expect(&one, WARNING, text, &["jn3: dmesg"]);
    let two = changed(ALL_WELL, |state| out_of_service(state, &[1, 2]));
    let text = "nn1 is active, but cannot write. HDFS cannot write: 1 of 3 JournalNodes is in \
         sync, but a quorum requires 2. The NameNode aborts at its next write.";
    expect(&two, TROUBLE, text, &["jn2: dmesg", "jn3: dmesg"]);
    let silent = changed(ALL_WELL, |state| {
        journalnode(state, 1).state = Some(Err(silent()));
        journalnode(state, 2).state = Some(Err(silent()));
    });
    let text = "nn1 is active, but may be unable to write. Whether HDFS can write is unknown from \
         this host: 1 of 3 JournalNodes is in sync, but a quorum requires 2. The NameNode may \
         abort at its next write.";
    expect(&silent, TROUBLE, text, &[]);
    assert!(silent.steps[0].text.starts_with("jn2 and jn3 do not respond"), "{silent}");
}

#[test]
fn silent_journalnodes_are_trouble_but_unlisted_ones_are_not() {
    let verdict = changed(ALL_WELL, |state| {
        (0..3).for_each(|at| journalnode(state, at).state = Some(Err(silent())));
    });
    let margin = &verdict.margins.journalnodes;
    assert_eq!((verdict.level, &*margin.summary), (TROUBLE, "Unknown from this host"));
    let missing = changed(ALL_WELL, |state| state.nameservices[0].journal = Default::default());
    assert_eq!((missing.level, missing.margins.journalnodes.spare), (None, None));
}

#[test]
fn a_journalnode_that_reports_its_exclusion_is_not_in_sync() {
    let verdict = changed(ALL_WELL, |state| {
        journalnode(state, 0).standing = Some(Standing::Excluded);
        let polled = ClusterInfo::from(&*state).nameservices.swap_remove(0).journal;
        let compared = JournalInfo::compare(polled.nodes, polled.committed_txid, true, state.at_ms);
        state.nameservices[0].journal = (&compared).into();
    });
    assert_eq!(verdict.margins.journalnodes.detail.to_string(), "2 of 3 in sync, 2 needed");
    assert_eq!(outline(&verdict).2, ["any: hdfs dfsadmin -rollEdits"]);
}

#[test]
fn a_disk_is_reported_before_it_fails() {
    let verdict = changed(ALL_WELL, |state| {
        journalnode(state, 0).free_bytes = Some(700 << 20);
        journalnode(state, 1).sync_p99_micros = Some(2_500_000);
        journalnode(state, 2).state = Some(Ok(SyncState::NotFormatted));
    });
    assert_eq!(verdict.level, WARNING);
    assert_eq!(outline(&verdict).2, ["jn3: df -h", "jn1: df -h", "jn2: iostat -x 1"]);
    assert!(verdict.steps[1].text.contains("700.0 MiB free"), "{verdict}");
    assert!(verdict.steps[2].text.contains("p99 sync latency: 2500 ms"), "{verdict}");
}

#[test]
fn zookeeper_needs_a_majority_for_a_failover() {
    let lose = |state: &mut Overview, servers: &[usize], role: &str| {
        for at in servers {
            let server = &mut state.zookeeper.servers[*at];
            (server.role, server.error) = (Some(role.into()), Some("refused".into()));
        }
        state.zookeeper.voters_up = Some(3 - servers.len() as u64);
    };
    let one = changed(ALL_WELL, |state| lose(state, &[2], "not serving"));
    let text = "nn1 is active. Losing one more ZooKeeper server would disable automatic failover.";
    expect(&one, WARNING, text, &["zk3: zkServer.sh status"]);
    let two = changed(ALL_WELL, |state| {
        state.zookeeper.servers.truncate(3);
        lose(state, &[0], "not serving");
        lose(state, &[1, 2], "unreachable");
        state.zookeeper.voters_up = Some(0);
        state.nameservices[0].election = None;
    });
    let text = "nn1 is active. If the active NameNode fails, no standby will take over: ZooKeeper \
         has no quorum.";
    assert_eq!((two.level, outline(&two).1.as_str()), (WARNING, text));
    let margin = &two.margins.zookeeper;
    assert_eq!([&*margin.summary, &*margin.detail], ["No quorum", "1 of 3 servers responding"]);
    // The servers may be configured not to report their roles, yet the election could be read.
    let mute = changed(ALL_WELL, |state| lose(state, &[0, 1, 2], "unknown"));
    assert_eq!((mute.margins.zookeeper.spare, mute.margins.namenodes.spare), (None, Some(1)));
    assert!(
        mute.sentence.ends_with("another failure: no ZooKeeper server has reported its role."),
        "{mute}"
    );
    let missing = changed(ALL_WELL, |state| state.zookeeper.voters = None);
    assert_eq!((missing.level, missing.margins.zookeeper.spare), (None, None));
}

#[test]
fn the_verdict_lists_all_findings_of_the_highest_severity() {
    let verdict = changed(ALL_WELL, |state| {
        journalnode(state, 2).state = Some(Ok(SyncState::Lagging));
        silence(namenode(state, 1));
        state.zookeeper.voters = None;
    });
    let text = "Losing one more JournalNode could make HDFS unavailable. If the active NameNode \
         fails, no standby will take over: nn2 is not responding.";
    assert_eq!((verdict.level, &*verdict.sentence), (WARNING, text));
}

#[test]
fn of_two_actives_the_one_without_the_lock_is_stopped() {
    let both = changed(ALL_WELL, |state| namenode(state, 1).state = Some(NameNodeState::Active));
    let text = "nn1 and nn2 report that they are active (split-brain). nn1 holds the election \
         lock. Clients of the other NameNodes may get stale reads.";
    expect(
        &both,
        TROUBLE,
        text,
        &["nn02: hdfs --daemon stop namenode || hadoop-daemon.sh stop namenode"],
    );
    let neither = changed(ALL_WELL, |state| {
        namenode(state, 1).state = Some(NameNodeState::Active);
        state.nameservices[0].election = None;
    });
    assert_eq!(outline(&neither).2, ["any: journalnode status"]);
    assert!(
        neither.sentence.starts_with("The holder of the election lock is unknown."),
        "{neither}"
    );
    let free = changed(ALL_WELL, |state| {
        namenode(state, 1).state = Some(NameNodeState::Active);
        election(state).lock = None;
    });
    assert!(free.sentence.starts_with("None of the active NameNodes holds"), "{free}");
}

#[test]
fn without_an_active_the_cause_is_named() {
    let standby = |state: &mut Overview| namenode(state, 0).state = Some(NameNodeState::Standby);
    let none = |change: fn(&mut Overview)| {
        changed(ALL_WELL, |state| {
            standby(state);
            change(state);
        })
    };
    let text = "No NameNode is active. nn1 holds the election lock but has not become active.";
    expect(&none(|_| {}), TROUBLE, text, &["any: zkfc-rs doctor"]);
    let free = none(|state| {
        election(state).lock = None;
        namenode(state, 0).controller_listens = Some(false);
    });
    let text = "No NameNode is active. No NameNode holds the election lock.";
    expect(&free, TROUBLE, text, &["nn01: systemctl start zkfc-rs"]);
    let unprepared = none(|state| election(state).formatted = Some(false));
    let text = "No NameNode is active. ZooKeeper is not formatted for automatic failover.";
    expect(&unprepared, TROUBLE, text, &["nn01: zkfc-rs -formatZK"]);
    let quorum = none(|state| {
        (0..2).for_each(|at| journalnode(state, at).state = Some(Ok(SyncState::NotFormatted)));
    });
    let text = "No NameNode is active. HDFS cannot write: 1 of 3 JournalNodes is \
        available, but a quorum requires 2.";
    expect(&quorum, TROUBLE, text, &["jn1: df -h", "jn2: df -h"]);
    let zookeeper = none(|state| state.nameservices[0].election = None);
    let text = "No NameNode is active. The election state could not be read from ZooKeeper.";
    expect(&zookeeper, TROUBLE, text, &["any: zkfc-rs doctor"]);
    let old = none(|state| state.nameservices[0].to_be_fenced = Some("nsd1907/nn9".into()));
    let text = "No NameNode is active. nn9 was the last active NameNode and must be fenced before \
         another can take over.";
    expect(&old, TROUBLE, text, &["any: zkfc-rs doctor"]);
}

#[test]
fn if_no_server_responds_the_poller_may_be_partitioned() {
    let down = changed(ALL_WELL, |state| {
        (0..2).for_each(|at| silence(namenode(state, at)));
        election(state).lock = None;
    });
    let text = "No NameNode is responding. All NameNodes are down or unreachable from nn01.";
    let start = [
        "nn01: hdfs --daemon start namenode || hadoop-daemon.sh start namenode",
        "nn02: hdfs --daemon start namenode || hadoop-daemon.sh start namenode",
    ];
    expect(&down, TROUBLE, text, &start);
    let cut_off = changed(ALL_WELL, |state| {
        (0..2).for_each(|at| silence(namenode(state, at)));
        state.nameservices[0].election = None;
    });
    let text = "No NameNode is responding. nn01 cannot reach ZooKeeper either, and may be isolated \
         by a network partition.";
    expect(&cut_off, TROUBLE, text, &["any: zkfc-rs status"]);
    let half = changed(ALL_WELL, |state| {
        silence(namenode(state, 0));
        state.nameservices[0].election = None;
    });
    assert_eq!((half.level, &*half.headline), (TROUBLE, "nn1 may be active."));
    let unasked = changed(ALL_WELL, |state| state.nameservices[0].namenodes.clear());
    assert_eq!((unasked.level, &*unasked.headline), (None, "No status is available yet."));
}

#[test]
fn a_journalnode_without_a_controller_does_not_blame_zookeeper() {
    let without = |change: fn(&mut NameNode)| {
        changed(ALL_WELL, |state| {
            state.zookeeper = Default::default();
            state.nameservices[0].election = None;
            (0..2).for_each(|at| change(namenode(state, at)));
        })
    };
    let standby = without(|node| node.state = Some(NameNodeState::Standby));
    let text = "No NameNode is active. The cause is unknown because no controller is reporting the \
         election state.";
    expect(&standby, TROUBLE, text, &["any: zkfc-rs doctor"]);
    let silent = without(silence);
    let text = "No NameNode is responding. nn01 cannot reach any controller either, and may be \
         isolated by a network partition.";
    expect(&silent, TROUBLE, text, &["any: zkfc-rs status"]);
}

#[test]
fn an_active_killed_during_a_pause_is_reported_as_down() {
    let kill = |state: &mut Overview| {
        silence(namenode(state, 0));
        namenode(state, 0).is_stopped = Some(true);
        let pause = Pause { by: "ann@nn01".into(), at_ms: 0, why: "".into() };
        election(state).paused = Some(pause);
    };
    let text = "No NameNode is active. Automatic failover is paused, so no standby will take over.";
    let verdict = changed(ALL_WELL, kill);
    expect(
        &verdict,
        TROUBLE,
        text,
        &[
            "any: zkfc-rs resume",
            "nn01: hdfs --daemon start namenode || hadoop-daemon.sh start namenode",
        ],
    );
    assert_eq!(verdict.margins.namenodes.spare, Some(-1));
    let all = changed(ALL_WELL, |state| {
        kill(state);
        (election(state).paused, election(state).lock) = (None, None);
        silence(namenode(state, 1));
        namenode(state, 1).is_stopped = Some(true);
    });
    assert_eq!(outline(&all).1, "No NameNode is active. None of the NameNodes is running.");
}

#[test]
fn the_verdict_on_a_frozen_active_predicts_the_failover() {
    let freeze = |state: &mut Overview| {
        silence(namenode(state, 0));
        state.nameservices[0].silence_limit_ms = Some(45_000);
    };
    let verdict = changed(ALL_WELL, freeze);
    let text = "nn1 may be active. This NameNode holds the election lock but is not responding to \
         nn01. A failover begins only after the NameNode has not responded to its controller for \
         at least 45 s.";
    assert_eq!(outline(&verdict).1, text);
    let alone = changed(ALL_WELL, |state| {
        freeze(state);
        namenode(state, 0).controller_listens = Some(false);
    });
    assert!(!alone.sentence.contains("A failover begins"), "{alone}");
}

#[test]
fn a_host_that_refuses_the_login_is_not_to_be_switched_off() {
    let verdict = changed(NO_ACTIVE, |state| {
        let run = state.nameservices[0].failover.as_mut().unwrap();
        run.reason = Some("sshfence: not fenced: Permission denied (publickey)".into());
    });
    let commands = [
        "nn02: zkfc-rs check-fence",
        "nn01: hdfs --daemon stop namenode || hadoop-daemon.sh stop namenode",
        "any: zkfc-rs confirm-fenced nn1",
    ];
    assert_eq!(outline(&verdict).2, commands);
    assert!(!verdict.to_string().contains("Power off"), "{verdict}");
}

#[test]
fn the_remedy_for_a_full_disk_is_free_space_and_not_a_roll() {
    let verdict = changed(ALL_WELL, |state| {
        let node = journalnode(state, 1);
        (node.state, node.standing) = (Some(Ok(SyncState::OutOfService)), Some(Standing::Excluded));
        (node.free_bytes, node.reserve_bytes) = (Some(0), Some(100 << 20));
    });
    assert_eq!(outline(&verdict).2, ["jn2: df -h"]);
    let text = "The disk on jn2 is full (0 B free, 100.0 MiB required). Free up disk space:";
    assert_eq!(&*verdict.steps[0].text, text);
}

#[test]
fn an_overdue_failover_is_reported_as_trouble() {
    let late = changed(IN_PROGRESS, |state| state.at_ms += 60_000);
    assert_eq!((late.level, &*late.sentence), (TROUBLE, "nn2 has not finished taking over."));
}

#[test]
fn an_operator_is_not_asked_to_cut_the_power_of_a_namenode_that_answers() {
    let verdict = changed(NO_ACTIVE, |state| {
        let old = namenode(state, 0);
        old.state = Some(NameNodeState::Standby);
        old.fencing[0].remedy = Some("put the key there.".into());
    });
    assert_eq!(outline(&verdict).2, ["nn02: zkfc-rs check-fence"]);
    assert_eq!(&*verdict.steps[0].text, "Put the key there. Then test fencing again:");
}

#[test]
fn commands_name_the_nameservice_where_there_are_several() {
    let several = |state: &mut Overview| {
        let second = state.nameservices[0].clone();
        state.nameservices.push(second);
    };
    let confirm = changed(NO_ACTIVE, several);
    assert_eq!(outline(&confirm).2, ["any: zkfc-rs confirm-fenced nsd1907/nn1"]);
    let roll = changed(ALL_WELL, |state| {
        journalnode(state, 0).state = Some(Ok(SyncState::Excluded));
        several(state);
    });
    assert_eq!(outline(&roll).2, ["any: hdfs dfsadmin -fs hdfs://nsd1907 -rollEdits"]);
    let odd = changed(NO_ACTIVE, |state| {
        several(state);
        state.nameservices[0].nameservice = "a; reboot".into();
    });
    assert_eq!(outline(&odd).2, ["any: zkfc-rs confirm-fenced NAMESERVICE/nn1"]);
}
