//! Runs the cluster simulation for a fixed list of seeds, and for the schedules that have shown a
//! bug. `scripts/mutants` puts each of those bugs back, and checks that its schedule fails.

mod lost_edits;
mod restarts;

use std::process::Command;

fn simulate(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_cluster_sim")).args(arguments).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    text
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn two_hundred_seeds_show_no_harm_with_a_lease() {
    assert!(simulate(&["--seeds", "200", "--max-failures", "1"]).contains("200 seeds, 0 failed"));
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn two_hundred_seeds_show_no_harm_without_a_lease() {
    let report = simulate(&["--no-lease", "--seeds", "200", "--max-failures", "1"]);
    assert!(report.contains("200 seeds, 0 failed"));
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_seed_always_produces_the_same_trace() {
    let mut previous = String::new();
    for seed in (0..20).map(|seed| seed.to_string()) {
        let trace = simulate(&["--seed", &seed]);
        assert_eq!(trace, simulate(&["--seed", &seed]), "seed {seed}");
        assert_ne!(trace, previous, "different seeds produced the same trace");
        previous = trace;
    }
}

/// Checks that no NameNode is lost, whatever Hadoop's ZKFC would do. Each event must occur in the
/// trace as often as given.
fn assert_survived(schedule: &str, events: &[(&str, usize)]) {
    for seed in (0..8).map(|seed| seed.to_string()) {
        let trace = simulate(&["--seed", &seed, "--schedule", schedule]);
        for (event, count) in events.iter().chain(&[("** Lost", 0)]) {
            assert_eq!(trace.matches(event).count(), *count, "{event}, seed {seed}: {trace}");
        }
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn both_namenodes_survive_when_zookeeper_returns_before_the_journalnodes() {
    assert_survived(
        "ZooKeeperDown(Frozen) 0..20; JournalNodesDown(Frozen) 0..23",
        &[("** Suspended", 1)],
    );
    let outage = "ZooKeeperDown(Killed) 0..20; JournalNodesDown(Killed) 0..50";
    assert_survived(
        &format!("{outage}; ControllerDown(Active, Stop) 30..48"),
        &[("not taking over", 1)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_suspended_namenode_survives_a_restart_of_its_controller() {
    let outage = "ZooKeeperDown(Frozen) 0..17; JournalNodesDown(Frozen) 0..17";
    for (shutdown, end) in [("Reload", 14), ("Crash", 14), ("Stop", 30)] {
        assert_survived(
            &format!("{outage}; ControllerDown(Active, {shutdown}) 13..{end}"),
            &[("** Suspended", 1)],
        );
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_namenode_at_a_safepoint_is_not_killed() {
    let failovers = |count| [("** Promoted(Standby)", count), ("** Suspended", 0)];
    assert_survived("GcPause(Active) 0..20", &failovers(0));
    assert_survived("FailoverTo(Standby) 0..1; GcPause(Active) 1..12", &failovers(1));
    assert_survived("ControllerDown(Active, Crash) 0..20; GcPause(Active) 0..12", &failovers(1));
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_slow_promotion_outlasts_its_session() {
    assert_survived(
        "transitions of 50 s; NameNodeDown(Active) 0..90; SessionExpired(Standby) 1..2",
        &[("** Promoting(Standby)", 1), ("** Demoting", 0)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn journalnodes_restart_while_the_lease_is_claimed() {
    let schedule = "idle; three NameNodes; short sessions; \
        Partitioned(Active, ZooKeeper, Dropped) 0..45; \
        Partitioned(Active, NameNodeHosts, Dropped) 0..52; \
        Partitioned(Active, JournalNodes, Dropped) 6.801..53; \
        JournalNodesDown(Killed) 6.3..8.173";
    let trace = simulate(&["--seed", "19049", "--schedule", schedule]);
    assert!(trace.contains("(attempt 1): the transition to active would fail"), "{trace}");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn partition_heals_during_fencing() {
    let partition = "Partitioned(Active, All, Dropped) 3..18";
    assert_survived(
        &format!("ControllerDown(Active, Crash) 0..30; {partition}; GcPause(Active) 17..21"),
        &[("** Demoted(Active)", 1)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_stopped_namenode_gets_all_timeouts() {
    assert_survived("NameNodeFrozen(Active) 0..59", &[("** Demoting", 0)]);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_namenode_that_recovers_during_the_check_of_the_journalnodes_is_not_killed() {
    assert_survived(
        "shell(Kill 15); ControllerDown(Active, Crash) 0..11; GcPause(Active) 0..11; \
         SessionExpired(Active) 0.02..1; JournalNodesDown(Frozen) 1..19",
        &[("** ScriptStarted", 0)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_graceful_step_counts_towards_the_wait_before_a_script() {
    let schedule = "shell(PowerOff 0); Reconfigured(Active, NoSelfFencing) 0..60; \
                    Partitioned(Active, All, Dropped) 5..60; SessionExpired(Active) 5.1..6";
    let trace = simulate(&["--seed", "0", "--schedule", schedule]);
    let start = trace.lines().find(|line| line.contains("** ScriptStarted")).unwrap();
    assert!(start.trim_start().starts_with("45."), "{trace}");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn no_script_starts_during_a_short_partition() {
    assert_survived(
        "shell(Kill 7); Reconfigured(Active, NoSelfFencing) 0..60; \
         Partitioned(Active, All, Dropped) 5..27",
        &[("** ScriptStarted", 0)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_lease_is_used_after_a_reload_during_a_failing_script() {
    assert_survived(
        "shell(Fail 30); NameNodeDown(Active) 0..120; ControllerDown(Standby, Reload) 20..20.5",
        &[("** ScriptStarted", 2), ("using self-fencing", 1)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn neither_namenode_responds() {
    assert_survived("NameNodeFrozen(Active) 0..100; GcPause(Standby) 60..105", &[]);
    // This pause outlasts the timeout of the check before a takeover.
    assert_survived("NameNodeFrozen(Active) 0..150; GcPause(Standby) 60..155", &[]);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn reload_while_the_namenode_is_silent() {
    assert_survived(
        "GcPause(Active) 0..25; ControllerDown(Active, Reload) 3..3.5",
        &[("** Demoting", 0)],
    );
    let failover = "transitions of 70 s; FailoverTo(Standby) 0..1";
    assert_survived(
        &format!("{failover}; ControllerDown(Standby, Reload) 3..3.5"),
        &[("** Demoting", 1)],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_stop_is_recorded_as_the_cause_of_an_outage_only_after_a_step_down() {
    let cause = |count| [("the controller of nn1 was stopped", count)];
    assert_survived("ControllerDown(Active, Stop) 0..5", &cause(1));
    assert_survived("NameNodeDown(Standby) 0..20; ControllerDown(Active, Stop) 5..10", &cause(0));
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn journalnodes_crash_during_the_survey() {
    assert_survived(
        "JournalNodesDown(Frozen) 0..6; ActiveKilled 1..2; JournalNodesDown(Killed) 5..25",
        &[],
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn resume_after_the_old_lock_has_expired() {
    let reload = "Paused 0..20; ControllerDown(Active, Reload) 1..1.5";
    assert_survived(&format!("{reload}; SlowNetwork(Active) 19..22"), &[("** Demoting", 0)]);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn planned_failover_to_a_namesake() {
    let schedule = "idle; Renamed(Standby) 0..10; FailoverTo(Standby) 2..3";
    check_schedule(16, schedule);
    assert_survived(
        schedule,
        &[("RuntimeException: the lock in ZooKeeper does not name a known NameNode", 1)],
    );
}

/// Runs a schedule under this many orders of tasks.
fn check_schedule(orders: usize, schedule: &str) {
    let seeds = format!("--seeds={orders}");
    simulate(&[&seeds, "--max-failures=1", "--no-shrink", "--schedule", schedule]);
}

/// About one order of tasks in twelve produces the race.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn request_and_check_of_the_lock_race() {
    check_schedule(
        100,
        "idle; Paused 0..15; ControllerDown(Active, Reload) 1..1.5; ControllerDown(Standby, Stop) \
         1..17",
    );
}

/// About one order of tasks in ten produces the race.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn change_and_check_of_the_lock_race() {
    check_schedule(
        100,
        "idle; Reconnection(Standby) 0..0.5; SlowNetwork(Standby) 0..12.161; \
         ControllerDown(Active, Reload) 0.492..0.992",
    );
}

/// The difference between the leaders' clocks is noticeable in about one seed in seventy.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn zookeeper_elects_a_leader_during_an_outage() {
    check_schedule(
        400,
        "idle; ControllerDown(Standby, Crash) 0..12; NameNodeDown(Active) 1..30; \
         ZooKeeperServerDown(0) 3..4; ZooKeeperServerDown(1) 6..7; ZooKeeperServerDown(2) 8..9",
    );
}

/// Defines a test for each schedule, which runs the schedule under several orders of tasks.
macro_rules! schedules {
    ($orders:literal orders; $($name:ident: $schedule:literal,)*) => {$(
        #[test]
        #[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
        fn $name() {
            check_schedule($orders, $schedule);
        }
    )*};
}

schedules! {
    16 orders;
    request_to_cede_waits_for_a_frozen_controller:
        "idle; Paused 0..18; ControllerFrozen(Active) 1..13; FailoverTo(Standby) 3..4; \
         NameNodeDown(Standby) 5..17",
    reload_while_the_namenode_is_stopped:
        "idle; Reconfigured(Active, NoSelfFencing) 0..120; NameNodeFrozen(Active) 5..120; \
         ControllerDown(Active, Reload) 40..40.5",
    power_script_frees_the_clients_of_a_partitioned_namenode:
        "idle; shell(PowerOff 2); Partitioned(Active, All, Dropped) 0..120",
    standby_restarts_before_a_script_that_fails:
        "idle; shell(Kill 2); Partitioned(Active, All, Dropped) 0..170; \
         ControllerDown(Standby, Crash) 30..32",
    true_follows_a_failed_script:
        "idle; shell(Fail 0), shell(true); Partitioned(Active, ZooKeeper, Rejected) 0..40; \
         Partitioned(Active, NameNodeHosts, Rejected) 0..41",
    zookeeper_syncs_slowly:
        "idle; Slow(ZooKeeperDisks, 4500) 0..100; ActiveKilled 10..11",
    one_zookeeper_server_responds_slowly:
        "idle; Slow(ZooKeeper(0), 4500) 0..120; PowerLoss(Active) 40..120",
    planned_failover_while_zookeeper_syncs_slowly:
        "busy; Slow(ZooKeeperDisks, 4751) 0..98; FailoverTo(Standby) 19.523..20",
    standby_responds_slowly:
        "idle; Slow(NameNode(Standby), 35000) 0..300; ActiveKilled 10..11",
    zookeeper_fails_while_the_journalnodes_respond:
        "idle; ZooKeeperDown(Killed) 0..30",
    zookeeper_and_the_journalnodes_hang_next_to_hadoops_zkfc:
        "idle; HadoopController(Standby) 0..70; ZooKeeperDown(Frozen) 30..50; \
         JournalNodesDown(Frozen) 30..50",
    host_is_partitioned_after_its_controller_crashed:
        "idle; ControllerDown(Active, Crash) 0..60; Partitioned(Active, All, Dropped) 2..60",
    script_outlasts_the_lease:
        "idle; shell(PowerOff 15); ActiveKilled 0..1",
    lock_is_lost_during_a_script:
        "idle; shell(PowerOff 15); ActiveKilled 0..1; SessionExpired(Standby) 4..5",
    target_fails_while_the_journalnodes_hang:
        "idle; JournalNodesDown(Frozen) 0..15; FailoverTo(Standby) 1..2; \
         NameNodeDown(Standby) 5..30",
    resume_shortly_after_a_reload:
        "idle; Paused 0..5; ControllerDown(Active, Reload) 3..3.5",
    reload_while_a_response_is_lost:
        "idle; ControllerDown(Active, Reload) 0..0.5; ResponseLost(Active) 0.213..3; \
         Reconnection(Active) 0.512..1",
    standby_starts_during_a_pause:
        "idle; NameNodeDown(Standby) 0..18; Paused 3..30; ControllerDown(Active, Crash) 6..25",
    sigterm_during_a_gc_pause:
        "idle; GcPause(Active) 0..10; ControllerDown(Active, Stop) 1..20",
    active_host_returns_after_the_standby_host:
        "idle; Partitioned(Standby, All, Dropped) 0..15; Partitioned(Active, All, Dropped) 0..21",
    active_host_shuts_down_in_order:
        "idle; HostShutdown(Active) 0..40",
    notification_about_the_lock_is_lost:
        "idle; NotificationLost(Standby) 0..10; ActiveKilled 2..3",
    sigterm_during_a_pause:
        "idle; Paused 0..20; ControllerDown(Active, Stop) 2..10",
    sigterm_next_to_a_hung_controller:
        "idle; ControllerFrozen(Standby) 0..30; ControllerDown(Active, Stop) 1..30",
    both_controllers_stop_together:
        "busy; ControllerDown(Active, Stop) 0..30; ControllerDown(Standby, Stop) 0.017..30",
    both_controllers_stop_during_a_slow_demotion:
        "busy; demotions of 6 s; ControllerDown(Active, Stop) 0..60; ControllerDown(Standby, Stop) 1..60",
    pause_begins_during_the_slow_demotion_of_a_stop:
        "idle; demotions of 6 s; ControllerDown(Active, Stop) 0..30; Paused 1..20",
    response_to_the_breadcrumb_write_is_lost:
        "busy; Reconnection(Active) 0..0.5; ResponseLost(Active) 0..1",
    gc_pause_of_a_minute:
        "idle; GcPause(Active) 0..59",
    active_namenode_is_busy_for_a_moment:
        "idle; NameNodeBusy(Active) 0..0.2; SlowNetwork(Standby) 0..5",
    session_expires_during_a_pause:
        "idle; Paused 0..10; ControllerDown(Standby, Reload) 1..1.5; SessionExpired(Standby) 4..5",
    partition_heals_during_a_login_without_a_lease:
        "idle; Reconfigured(Active, NoSelfFencing) 0..60; Partitioned(Active, All, Dropped) 5..27",
    partition_heals_between_two_connection_attempts:
        "busy; ControllerDown(Active, Reload) 0..0.5; Partitioned(Active, All, Dropped) \
         0.02..27.484; ControllerDown(Standby, Reload) 0.017..1",
    controller_finds_the_lease_of_an_earlier_promotion:
        "idle; HadoopController(Active) 0..10; FailoverTo(Active) 8..8.5; NameNodeFrozen(Active) \
         10.3..13",
    the_lost_host_also_runs_a_journalnode:
        "idle; PowerLoss(Active) 0..60; JournalNodeDown(0, Crash) 0..60",
    the_lost_host_also_runs_the_zookeeper_leader:
        "idle; PowerLoss(Active) 5..60; ZooKeeperServerDown(0) 5..60",
    session_expires_during_a_slow_transition:
        "idle; transitions of 20 s; ActiveKilled 0..1; ZooKeeperDown(Frozen) 4..18",
    zookeeper_fails_during_a_reactivation:
        "idle; GcPause(Active) 0..15; Reconnection(Active) 1..2; ZooKeeperDown(Killed) 4..40",
    controller_stalls_during_a_promotion:
        "idle; transitions of 3 s; NameNodeUnhealthy(Active) 0..50; ControllerFrozen(Standby) \
         2..28; JournalNodeDown(1, Crash) 6..7; JournalNodeDown(2, Crash) 8..9",
    namenode_recovers_after_many_reconnections:
        "idle; NameNodeDown(Standby) 0..90; Reconnection(Active) 1..2; Reconnection(Active) 4..5; \
         Reconnection(Active) 7..8; Reconnection(Active) 10..11; Reconnection(Active) 13..14; \
         Reconnection(Active) 16..17; Reconnection(Active) 19..20; Reconnection(Active) 22..23; \
         NameNodeUnhealthy(Active) 25..28",
    partitioned_host_still_reaches_the_journalnodes:
        "idle; Partitioned(Active, ZooKeeper, Dropped) 0..30; Partitioned(Active, NameNodeHosts, \
         Dropped) 0..30",
    namenode_aborts_when_it_steps_down_at_sigterm:
        "idle; JournalNodesDown(Killed) 0..1; ControllerDown(Active, Stop) 13..30",
    planned_failover_to_a_node_that_is_still_fencing:
        "idle; ControllerDown(Active, Crash) 0..20; GcPause(Active) 0..20; \
         SessionExpired(Active) 0.02..1; FailoverTo(Standby) 1..2",
    partition_heals_while_the_old_namenode_is_busy:
        "busy; NameNodeBusy(Active) 0..105; ControllerDown(Active, Stop) 14..41; \
         Partitioned(Active, NameNodeHosts, InboundDropped) 26..39",
    session_expires_just_after_a_promotion_during_a_pause:
        "idle; NameNodeDown(Active) 0..10; Paused 0..26; SessionExpired(Standby) 0.33..0.8",
    target_becomes_an_observer_during_a_pause:
        "busy; Paused 0..31; FailoverTo(Standby) 5.926..6.426; Observer(Standby) 5.929..8",
    session_expires_while_an_operator_demotes_during_a_pause:
        "busy; Paused 0..10; ManualDemotion(Active) 2.693..4; SessionExpired(Active) 2.706..3; \
         NameNodeFrozen(Active) 2.711..3.753",
    planned_failover_to_a_restarted_namenode_just_after_a_pause:
        "idle; Paused 0..22.525; NameNodeDown(Active) 6..17; FailoverTo(Active) 22.545..23",
    active_controller_returns_long_after_zookeeper_has_lost_its_data:
        "idle; Partitioned(Active, ZooKeeper, Dropped) 1..45; ZooKeeperDataLost 2..3; \
         Reconfigured(Standby, NoKeptLogin) 90..91",
    controller_hangs_as_its_host_is_partitioned:
        "idle; ControllerFrozen(Active) 6..70; Partitioned(Active, All, Dropped) 6..60",
    controller_hangs_while_zookeeper_is_down:
        "idle; ControllerFrozen(Active) 8..70; ZooKeeperDown(Killed) 6..60",
    sigterm_while_the_standby_cannot_reach_the_journalnodes:
        "idle; Partitioned(Standby, JournalNodes, Dropped) 0..40; ControllerDown(Active, Stop) \
         6..60",
    one_journalnode_returns_while_another_hangs:
        "idle; JournalNodeDown(2, Crash) 2..6; JournalNodeFrozen(1) 5..28; ActiveKilled 5..6",
    zookeeper_fails_during_a_slow_transition:
        "idle; transitions of 20 s; FailoverTo(Standby) 0..1; ZooKeeperDown(Killed) 5..50",
}

// Each run of a long suspension or of a stall lasts minutes, and has few races.
schedules! {
    4 orders;
    outage_outlasts_a_minute_of_suspension:
        "idle; ZooKeeperDown(Frozen) 0..100; JournalNodesDown(Frozen) 0..100",
    zookeeper_returns_long_after_the_kill_of_a_suspended_namenode:
        "idle; ZooKeeperDown(Frozen) 0..105; JournalNodesDown(Frozen) 0..80",
    outage_shorter_than_a_minute_on_hadoop_2:
        "idle; Hadoop 2; ZooKeeperDown(Frozen) 0..63; JournalNodesDown(Frozen) 0..63",
    gc_pause_outlasts_a_suspension_on_hadoop_2:
        "idle; Hadoop 2; ZooKeeperDown(Frozen) 0..70; JournalNodesDown(Frozen) 0..40; \
         GcPause(Active) 30..65",
    two_suspensions_in_quick_succession:
        "idle; ZooKeeperDown(Frozen) 0..55; JournalNodesDown(Frozen) 0..55; \
         ZooKeeperDown(Frozen) 60..115; JournalNodesDown(Frozen) 60..115",
    two_suspensions_far_apart:
        "idle; ZooKeeperDown(Frozen) 0..55; JournalNodesDown(Frozen) 0..55; \
         ZooKeeperDown(Frozen) 85..140; JournalNodesDown(Frozen) 85..140",
    lease_is_withdrawn_between_two_suspensions:
        "idle; ZooKeeperDown(Frozen) 0..55; JournalNodesDown(Frozen) 0..55; \
         ControllerDown(Standby, Crash) 30..58; ZooKeeperDown(Frozen) 63..115; \
         JournalNodesDown(Frozen) 63..115",
    standby_is_suspended_for_over_a_minute:
        "idle; ZooKeeperDown(Killed) 0..100; ManualDemotion(Active) 8..9; GcPause(Active) \
         8.15..13; Partitioned(Active, JournalNodes, Dropped) 8.15..100",
    suspended_standby_is_superseded:
        "idle; Partitioned(Active, ZooKeeper, Dropped) 0..60; Partitioned(Active, \
         NameNodeHosts, Dropped) 0..60; ManualDemotion(Active) 8..9; GcPause(Active) 8.15..16",
    suspended_host_reaches_the_journalnodes_first:
        "idle; Partitioned(Active, ZooKeeper, Dropped) 0..60; Partitioned(Active, \
         NameNodeHosts, Dropped) 0..60; Partitioned(Active, JournalNodes, Dropped) 0..25",
    suspended_host_reaches_zookeeper_first:
        "idle; Partitioned(Active, ZooKeeper, Dropped) 0..25; Partitioned(Active, \
         NameNodeHosts, Dropped) 0..60; Partitioned(Active, JournalNodes, Dropped) 0..60",
    controller_hangs_for_the_rest_of_a_suspension:
        "idle; ZooKeeperDown(Frozen) 0..100; JournalNodesDown(Frozen) 0..100; \
         ControllerFrozen(Active) 20..100",
    container_restarts_during_a_suspension:
        "idle; Containerized(Active) 0..70; ZooKeeperDown(Frozen) 0..25; \
         JournalNodesDown(Frozen) 0..65; ControllerDown(Active, Crash) 15..16",
    disk_hangs_under_retrying_clients:
        "busy; 3 clients with a timeout of 120 s; NameNodeDiskStalled(Active) 5..150",
    disk_hangs_and_blocks_all_handlers:
        "busy; 12 clients with a timeout of 120 s; Hadoop 2; NameNodeDiskStalled(Active) 5..150",
    disk_hangs_beside_a_service_port:
        "busy; 12 clients with a timeout of 120 s; Hadoop 2; service port; \
         NameNodeDiskStalled(Active) 5..150",
    disk_hangs_in_a_roll_on_hadoop_2:
        "idle; Hadoop 2; NameNodeDiskStalled(Active) 5..150; Journal(Roll) 6..7",
    disk_hangs_for_forty_seconds:
        "busy; NameNodeDiskStalled(Active) 5..45",
    disk_hangs_until_a_standby_is_ready_too_late:
        "busy; 3 clients with a timeout of 120 s; SafeMode(Standby) 0..135; \
         NameNodeDiskStalled(Active) 5..170",
    disk_hangs_under_an_unsafe_timeout:
        "busy; 3 clients with a timeout of 30 s; NameNodeDiskStalled(Active) 5..150",
    disk_hangs_without_a_ready_standby:
        "busy; SafeMode(Standby) 0..150; NameNodeDiskStalled(Active) 5..150",
    disk_hangs_during_a_pause:
        "busy; Paused 0..120; NameNodeDiskStalled(Active) 5..150",
    disk_hangs_across_a_reload:
        "busy; NameNodeDiskStalled(Active) 5..150; ControllerDown(Active, Reload) 30..30.5",
    disk_hangs_across_a_gc_pause:
        "busy; NameNodeDiskStalled(Active) 5..70; GcPause(Active) 20..55",
    disk_hangs_across_an_outage_of_the_journalnodes:
        "busy; NameNodeDiskStalled(Active) 5..75; JournalNodesDown(Frozen) 20..55",
    disk_is_slow_but_moving:
        "busy; 3 clients with a timeout of 120 s; Slow(NameNodeDisk(Active), 20000) 5..150",
    access_times_stay_unsynced:
        "idle; Hadoop 2; SshDown(Standby) 0..100",
}

/// Defines a test for each seed that has failed, with the schedule that the simulation has printed.
/// The schedule is needed because a change of the daemons can move the aimed fault of a seed.
macro_rules! failed_seeds {
    ($($name:ident: $seed:literal, $schedule:literal,)*) => {$(
        #[test]
        #[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
        fn $name() {
            simulate(&["--seed", stringify!($seed), "--schedule", $schedule]);
        }
    )*};
}

failed_seeds! {
    unsynced_access_times_delay_the_detection_of_a_stall: 7,
        "busy; 12 clients with a timeout of 120 s; Hadoop 2; service port; \
         NameNodeDiskStalled(Active) 5..150",
    resume_after_a_reload_during_a_gc_pause: 8300052,
        "idle; Paused 0.313..22.227; ControllerDown(Active, Reload) 1.474..2.069; \
         GcPause(Active) 1.767..121.767",
    resume_after_a_crash_during_a_gc_pause: 9100172,
        "busy; no lease; GcPause(Active) 0..31.728; ControllerDown(Active, Crash) 0..1.376; \
         Paused 0.093..1.845; ControllerDown(Active, Reload) 0.58..1.08; \
         ControllerDown(Standby, Reload) 4.982..5.482",
    zookeeper_fails_during_the_demotion_at_sigterm: 8300222,
        "idle; ControllerDown(Active, Stop) 0.802..38.7; ZooKeeperDown(Killed) 0.826..26.189",
    slow_planned_demotion_next_to_a_frozen_third_controller: 8201177,
        "idle; three NameNodes; no lease; demotions of 70 s; FailoverTo(Third) 40.935..41.435; \
         ControllerFrozen(Standby) 15.292..63.442",
    partition_heals_for_the_standby_before_the_journalnodes: 9100021,
        "idle; no lease; Partitioned(Active, ZooKeeper, Dropped) 0..27.622; \
         Partitioned(Active, NameNodeHosts, Dropped) 1.88..21.893; \
         Partitioned(Active, JournalNodes, Dropped) 15.153..26.786",
    host_boots_during_a_script: 9100363,
        "busy; no lease; shell(Kill 7); PowerLoss(Active) 0..170",
    two_promotions_wait_for_slow_journalnodes: 9100460,
        "idle; three NameNodes; no lease; Slow(JournalNodes, 15660) 0..311.439; \
         NameNodeDown(Active) 15.879..311.439",
    controller_hangs_while_its_namenode_is_suspended: 9000281,
        "idle; Journal(IsolatedWithActive(2)) 0..13.022; Paused 0.266..49.623; \
         ControllerFrozen(Active) 13.449..29.618",
    host_is_lost_while_zookeeper_needs_six_seconds_for_a_sync: 9000922,
        "idle; Slow(ZooKeeperDisks, 6250) 0..103.399; PowerLoss(Active) 14.649..103.399",
    bad_health_is_reported_between_two_gc_pauses: 9101363,
        "busy; no lease; GcPause(Active) 0..20.441; NameNodeUnhealthy(Active) 2.314..67.314; \
         GcPause(Active) 20.442..20.935",
    health_check_fails_while_the_controller_is_fencing: 9101585,
        "busy; no lease; ControllerDown(Standby, Stop) 0..12.521; \
         ControllerDown(Active, Stop) 0.009..18.267; HostShutdown(Active) 1.373..30.656; \
         NameNodeBusy(Standby) 12.542..16.438",
    namenode_becomes_unhealthy_after_the_standby_has_reconnected: 9000109,
        "idle; SlowNetwork(Active) 0..12.653; ResponseLost(Active) 12.656..23.684; \
         FalseExpiry(Standby) 12.77..13.27; NameNodeUnhealthy(Active) 13.314..35.682",
    host_is_lost_while_zookeeper_is_too_slow_for_a_short_session: 9700250,
        "busy; short sessions; transitions of 3 s; Slow(ZooKeeperDisks, 3043) 0..83.544; \
         PowerLoss(Active) 17.243..83.544",
    controller_hangs_just_after_a_partition: 9700180,
        "idle; shell(Kill 15); Partitioned(Active, All, Dropped) 5.123..22.648; \
         ControllerFrozen(Active) 22.867..44.098",
    standby_hangs_after_it_has_relied_on_the_lease_of_a_crashed_container: 9701910,
        "idle; short sessions; Containerized(Active) 0..41.029; \
         ControllerDown(Active, Crash) 0.822..40.029; Partitioned(Active, All, Dropped) 3.565..39.207; \
         ControllerFrozen(Standby) 9.174..20.79",
    controller_rejoins_through_a_slow_zookeeper_server: 9801794,
        "busy; three NameNodes; no lease; shell(PowerOff 0); Slow(ZooKeeper(1), 2484) 0..70.165; \
         FailoverTo(Standby) 7.777..70.165",
    sessions_expire_beside_a_suspended_namenode: 9800427,
        "busy; no lease; transitions of 3 s; SessionExpired(Active) 0..0.5; \
         NameNodeFrozen(Active) 0..105; SessionExpired(Active) 2.521..3.021; \
         SessionExpired(Standby) 2.526..3.293; SessionExpired(Active) 3.292..3.792; \
         ResponseLost(Active) 0.005..40.454",
    hung_promotion_ends_during_the_graceful_step: 9800853,
        "idle; no lease; demotions of 3 s; PromotionHangs(Standby) 0..70.853; \
         NameNodeDown(Active) 0.167..63.712; Paused 0.168..24.08",
    controller_hangs_during_its_promotion: 9600479,
        "busy; no lease; demotions of 20 s; sshfence, shell(Fail 2); \
         NameNodeDown(Active) 4.547..28.247; ControllerFrozen(Standby) 4.628..42.425",
    suspended_namenode_is_killed_before_a_slow_fencing_ends: 9702022,
        "idle; three NameNodes; sshfence, shell(Fail 0); Partitioned(Active, All, Dropped) 0..170; \
         ControllerDown(Standby, Stop) 25.195..27.463",
    both_controllers_start_at_once: 9702159,
        "idle; ControllerDown(Standby, Crash) 0..25.253; ZooKeeperServerDown(1) 5.295..14.164; \
         ControllerDown(Active, Crash) 14.345..44.593; ControllerDown(Standby, Crash) 24.823..44.52",
    second_partition_hides_the_rejections_of_a_firewall: 9702985,
        "busy; shell(PowerOff 2); Partitioned(Active, All, Rejected) 0..51.472; \
         Partitioned(Standby, NameNodeHosts, Dropped) 9.02..21.396",
    standby_becomes_unhealthy_just_before_its_promotion: 9802757,
        "idle; no lease; NameNodeDown(Active) 0..9.411; ControllerDown(Active, Reload) 0.007..0.507; \
         NameNodeUnhealthy(Standby) 0.008..26.71",
    session_expires_during_a_promotion_that_hangs: 9600031,
        "idle; no lease; sshfence, shell(Fail 7); GcPause(Active) 0..150; \
         ZooKeeperServerDown(2) 2.534..3.075; SessionExpired(Active) 3.971..4.471",
}

/// A controller starts during a GC pause, and then the other host loses power.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn an_outage_that_needs_three_faults_is_accepted() {
    assert!(simulate(&["--first", "8100454", "--seeds", "1"]).contains("1 seeds, 0 failed"));
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn archivers_and_interrupted_restores_keep_the_histories_apart() {
    let summary = simulate(&["--archive", "--seeds", "50", "--max-failures", "1"]);
    assert!(summary.contains("50 seeds, 0 failed"));
    // A needless timeline, a false report of --verify, an archiver that sleeps through a restore,
    // and a repair with a segment of an interrupted restore.
    for seed in ["471", "553", "9400234", "9400593"] {
        assert!(simulate(&["--archive", "--first", seed, "--seeds", "1"]).contains(" 0 failed"));
    }
    assert_eq!(simulate(&["--archive", "--seed", "1"]), simulate(&["--archive", "--seed", "1"]));
}
