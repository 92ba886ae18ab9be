//! Runs the simulation of JournalNode restarts.

use super::simulate;

/// Checks a schedule under several orders of tasks.
fn check(schedule: &str) {
    check_accepting(schedule, &[]);
}

/// Like `check`, for a schedule that may need the differences with these words in their names.
fn check_accepting(schedule: &str, accepted: &[&str]) {
    let text = simulate(&["--restarts", "--seeds", "12", "--no-shrink", "--schedule", schedule]);
    for line in text.lines().filter(|line| line.contains("accepted difference")) {
        assert!(accepted.iter().any(|name| line.contains(name)), "{text}");
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn two_hundred_seeds_show_no_abort() {
    assert!(simulate(&["--restarts", "--max-failures", "1"]).contains("200 seeds, 0 failed"));
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_seed_of_restarts_always_produces_the_same_trace() {
    for seed in (0..20).map(|seed| seed.to_string()) {
        let trace = || simulate(&["--restarts", "--seed", &seed]);
        assert_eq!(trace(), trace(), "seed {seed}");
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn idle_writer_does_not_reach_a_peer() {
    for shutdown in ["Stop", "Crash"] {
        check(&format!(
            "Journal(Write) 0..1; Partitioned(Active, QuorumHost(1), Dropped) 1..60; \
             JournalNodeDown(2, {shutdown}) 2..3; Journal(Write) 61..62"
        ));
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn ok_to_stop_beside_a_partitioned_node() {
    check(
        "Journal(Write) 0..1; Partitioned(Active, QuorumHost(1), InboundDropped) 1..60; \
        Journal(OkToStop(2)) 2..3; Journal(Write) 4..5",
    );
    check("Partitioned(Active, QuorumHost(1), InboundDropped) 0..40; Journal(OkToStop(2)) 3..4");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn ok_to_stop_needs_new_edits_and_makes_no_namenode_read() {
    let partition = "Partitioned(Active, QuorumHost(1), Dropped) 0..40";
    for (faults, expected) in [
        ("idle", "** StopRefused"),
        (partition, "** StopRefused"),
        (&format!("{partition}; Journal(Roll) 21..22"), "** StopRefused"),
        ("Journal(Write) 21..22", "** StopAllowed"),
        ("Journal(Write) 19..20; Journal(Roll) 21..22", "** StopAllowed"),
        ("mixed; Journal(Write) 21..22; Journal(Write) 22..23", "** StopAllowed"),
        ("SafeMode(Active) 0..40", "** StopAllowed"),
        ("SafeMode(Active) 0..40; Journal(DiskStalled(1)) 10..40", "** StopRefused"),
    ] {
        let schedule = format!("{faults}; Journal(OkToStop(2)) 20..21");
        let trace = simulate(&["--restarts", "--seed", "0", "--schedule", &schedule]);
        assert!(trace.contains(expected), "{faults}: {trace}");
        let is_whole = !faults.contains("Partitioned");
        assert!(!(is_whole && trace.contains("** Reading")), "{faults}: {trace}");
    }
}

/// A read by `ok-to-stop` would abort a NameNode in this schedule.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn ok_to_stop_does_not_disturb_the_writers_connections() {
    simulate(&["--restarts", "--seed", "8200187"]);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn all_nodes_restart_beside_a_busy_namenode() {
    let all = "JournalNodeDown(0, Stop) 1..3; JournalNodeDown(1, Stop) 1..3; \
        JournalNodeDown(2, Stop) 1..3";
    check(&format!("busy; Journal(Backoff) 0..30; {all}"));
    check("NameNodeBusy(Active) 0..30; JournalNodeDown(0, Crash) 1..2; Journal(OkToStop(1)) 5..6");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_standby_reads_from_a_node_that_missed_the_failover() {
    for restart in ["", "JournalNodeDown(0, Stop) 15..16", "JournalNodeDown(0, Crash) 15..16"] {
        check(&format!(
            "busy; controllers; in-progress tailing; Journal(NotSuperuser(0)) 0..130; \
             Journal(IsolatedWithActive(0)) 1..25; {restart}; NameNodeDown(Active) 24..113; \
             Partitioned(Standby, QuorumHost(0), Rejected) 25..110; \
             Partitioned(Active, QuorumHost(2), Rejected) 110..130"
        ));
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_disk_is_reverted_to_a_time_before_the_failover() {
    let revert = "JournalNodeDown(2, Stop) 1..2; Journal(DiskReverted(2)) 1..38";
    for failover in [
        "controllers; Journal(IsolatedWithActive(0)) 15..40; Journal(Write) 43..44",
        "FailoverTo(Standby) 15..16; Journal(NotSuperuser(2)) 0..45",
    ] {
        check_accepting(&format!("{revert}; {failover}"), &["leaves an edit on a minority"]);
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_reverted_disk_forgets_a_pending_write_a_finalized_segment_or_an_epoch() {
    let pending = "busy; in-progress tailing; JournalNodeDown(2, Stop) 5..6.659; \
        Journal(DiskReverted(2)) 5..20.512; Journal(IsolatedWithActive(2)) 19.839..21.372; \
        Journal(IsolatedWithActive(1)) 20.158..71.417";
    simulate(&["--restarts", "--seed", "13043", "--schedule", pending]);
    let finalized = "busy; JournalNodeDown(2, Stop) 5..19.151; \
        Journal(DiskReverted(2)) 5..23.066; JournalNodeDown(0, Stop) 5.007..5.558; \
        JournalNodeDown(1, Stop) 6.454..6.976; Journal(Roll) 6.984..7.084; \
        Journal(DiskStalled(1)) 8.186..50.897";
    simulate(&["--restarts", "--seed", "10009", "--schedule", finalized]);
    let epoch = "busy; controllers; JournalNodeDown(0, Stop) 5..5.562; \
        Journal(DiskReverted(0)) 5..46; Journal(IsolatedWithActive(2)) 13.798..64.215; \
        NameNodeDown(Standby) 56.518..72.901; JournalNodeDown(2, Stop) 59.247..59.747; \
        NameNodeDown(Active) 64.219..64.719";
    simulate(&["--restarts", "--seed", "4648", "--schedule", epoch]);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_promotion_begins_while_two_stopping_nodes_find_no_writer() {
    let schedule = "busy; controllers; Journal(Backoff) 4.605..9.404; \
        JournalNodeDown(1, Stop) 5..6.718; JournalNodeDown(2, Stop) 6.929..7.472; \
        JournalNodeDown(0, Stop) 9.545..11.82";
    simulate(&["--restarts", "--seed", "19825", "--schedule", schedule]);
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_node_restarts_between_the_loss_of_a_host_and_the_failover() {
    for failover in ["FailoverTo(Standby) 6..6.5; JournalNodeDown(1, Crash) 4..6", "controllers"] {
        check(&format!(
            "busy; {failover}; Journal(IsolatedWithActive(2)) 5..60; \
             JournalNodeDown(0, Stop) 8..8.5"
        ));
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_active_host_restarts_its_services_beside_a_dead_node() {
    for dead in ["JournalNodeDown(2, Crash) 0..60", "JournalNodeFrozen(2) 0..60"] {
        check(&format!(
            "busy; {dead}; JournalNodeDown(0, Stop) 15..15.5; NameNodeDown(Active) 15.2..20; \
             FailoverTo(Standby) 17..18"
        ));
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn all_nodes_restart_before_a_slow_promotion() {
    check(
        "busy; PromotionHangs(Standby) 0..34.6; NameNodeDown(Active) 15..60; \
         JournalNodeDown(0, Stop) 15..16; JournalNodeDown(1, Stop) 15..16; \
         JournalNodeDown(2, Stop) 15..16; FailoverTo(Standby) 16.5..17",
    );
}

/// A refused connection ends a poll at once, so only frequent edits reveal that writer.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn edits_reveal_a_writer_behind_a_firewall() {
    let excluded = "JournalNodeDown(1, Crash) 1..2; Journal(NotSuperuser(1)) 0..40";
    let stop = "JournalNodeFrozen(1) 5..18; JournalNodeDown(0, Stop) 6..30";
    let write = |step: u32| format!("Journal(Write) {}..21", f64::from(step) / 20.0);
    let frequent = (100..400).map(write).collect::<Vec<_>>().join("; ");
    for (packets, writes) in [("Dropped", ""), ("Rejected", frequent.as_str())] {
        for (faults, expected) in [
            (format!("{stop}; {writes}"), "delaying the shutdown"),
            (format!("{excluded}; Journal(OkToStop(0)) 6..7"), "** StopRefused"),
        ] {
            let schedule = format!("busy; Journal(WriterHidden(0, {packets})) 0..40; {faults}");
            let trace = simulate(&["--restarts", "--seed", "0", "--schedule", &schedule]);
            assert!(trace.contains(expected) && !trace.contains("not waiting for"), "{trace}");
        }
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_node_stops_beside_a_peer_that_requests_no_roll() {
    for peer in [
        "mixed; JournalNodeDown(0, Stop) 1..2",
        "JournalNodeDown(2, Crash) 1..2; Journal(NotSuperuser(2)) 0..5",
        "JournalNodeDown(2, Crash) 1..2; Journal(NameNodesUnreachable(2)) 0..40",
    ] {
        check(&format!("{peer}; JournalNodeDown(1, Stop) 15..40"));
    }
}

/// In the second case, the stopping node requests no roll, like a node of version 0.1.3.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_node_stops_between_two_checks_of_an_excluded_peer() {
    for obstacle in ["", "Journal(NotSuperuser(1)) 0..210"] {
        let schedule = format!(
            "mixed; {obstacle}; JournalNodeDown(2, Crash) 1..2; \
             JournalNodeDown(1, Stop) 170..210; Journal(Write) 192..193"
        );
        let trace = simulate(&["--restarts", "--seed", "0", "--schedule", &schedule]);
        assert!(!trace.contains("** Lost"), "{trace}");
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn ok_to_stop_during_a_roll() {
    for start in 1..5 {
        let roll = format!("Journal(Roll) 1.{start:03}..2");
        check(&format!("{roll}; Journal(OkToStop(0)) 1.005..2"));
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_block_is_lost_during_a_restart() {
    check("JournalNodeDown(2, Stop) 1..2; Journal(BlockLost(2)) 1..5");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_node_restarts_beside_a_stalled_disk() {
    check(
        "Journal(DiskStalled(1)) 0..45; JournalNodeDown(2, Crash) 2..3; \
         Journal(OkToStop(2)) 3..4",
    );
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_write_outlasts_the_shutdown_of_the_rpc_server() {
    check("Journal(DiskStalled(2)) 0..19; Journal(Write) 1..2; JournalNodeDown(2, Stop) 5..6");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn the_writer_cancels_its_call_to_the_slowest_node() {
    check("in-progress tailing; JournalNodeDown(2, Crash) 1..2");
    let schedule = "in-progress tailing; JournalNodeDown(2, Crash) 1..2; \
        Journal(OkToStop(0)) 30..31; Journal(Write) 31..32; Journal(Write) 32..33";
    let trace = simulate(&["--restarts", "--seed", "0", "--schedule", schedule]);
    assert!(trace.contains("** StopAllowed"), "{trace}");

    // The writer has closed its connections, and the roll depends on the slowest node.
    let schedule =
        "idle; in-progress tailing; JournalNodeDown(0, Crash) 1..20; Journal(Write) 2..3";
    let trace = simulate(&["--restarts", "--seed", "0", "--schedule", schedule]);
    assert!(trace.contains("** Rolling { requester: Some(0) }"), "{trace}");
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn nodes_restart_in_a_short_safe_mode() {
    check(
        "busy; SafeMode(Active) 0..7; JournalNodeDown(0, Stop) 1..2; \
         JournalNodeDown(1, Stop) 1..2",
    );
}

/// The lock expires while node 0 still waits for the NameNode, which stops 20 s after its controller.
#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn a_takeover_waits_for_a_node_that_delays_its_shutdown() {
    for settings in ["busy", "idle", "busy; short sessions"] {
        let schedule = format!(
            "{settings}; controllers; JournalNodeDown(2, Crash) 0..100; \
             JournalNodeDown(0, Stop) 5..60; ControllerDown(Active, Stop) 5..60; \
             NameNodeDown(Active) 25..60; Journal(Write) 30..31"
        );
        for seed in (0..4).map(|seed| seed.to_string()) {
            let trace = simulate(&["--restarts", "--seed", &seed, "--schedule", &schedule]);
            assert!(!trace.contains("** Lost(Standby"), "{trace}");
        }
    }
}

#[test]
#[cfg_attr(not(tokio_unstable), ignore = "needs tokio_unstable: `scripts/sim test`")]
fn an_overloaded_namenode_is_replaced_just_after_two_restarts() {
    let schedule = "idle; controllers; in-progress tailing; Journal(Backoff) 2.971..6.268; \
        JournalNodeDown(0, Stop) 5..5.596; JournalNodeDown(1, Stop) 5.007..6.227";
    simulate(&["--restarts", "--seed", "8100069", "--schedule", schedule]);
}
