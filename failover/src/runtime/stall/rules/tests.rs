use super::EditLogState::{Locked, Open};
use super::StallVerdict::{Blocked, FailOver, Waiting};
use super::*;

const LIMITS: StallLimits =
    StallLimits { threshold: Duration::from_secs(45), latest_start: Duration::from_secs(85) };

/// The state of a cluster in one second.
#[derive(Clone, Copy)]
struct World {
    log: Option<EditLogState>,
    journal: Option<u64>,
    is_running: bool,
    can_journal_write: bool,
    has_ready_standby: bool,
    is_timeout_safe: bool,
    is_in_safe_mode: bool,
    is_in_control: bool,
}

const IDLE: World = World {
    log: Some(Open { written: 7, synced: 7 }),
    journal: Some(7),
    is_running: true,
    can_journal_write: true,
    has_ready_standby: true,
    is_timeout_safe: true,
    is_in_safe_mode: false,
    is_in_control: true,
};
const HUNG: World = World { log: Some(Open { written: 9, synced: 7 }), journal: Some(8), ..IDLE };

/// Polls every 2 s, and returns each change of the verdict, and the number of journal queries.
fn run(at: impl Fn(u64) -> World) -> (Vec<(u64, Option<StallVerdict>)>, u32) {
    let mut history = StallHistory::default();
    let (mut changes, mut queries, mut running_time) = (Vec::new(), 0, Duration::ZERO);
    for second in (0..600).step_by(2) {
        let (world, began) = (at(second), Duration::from_secs(second));
        running_time += Duration::from_secs(if world.is_running { 2 } else { 0 });
        queries += u32::from(history.journal_query().is_some());
        let journal = history.journal_query().and(world.journal);
        let journal = journal.map(|txid| JournalEnd { txid, is_finalized: false });
        history.record_poll(StallPoll { began, journal, log: world.log });
        let World { can_journal_write, has_ready_standby, is_timeout_safe, .. } = world;
        let is_in_safe_mode = history.may_be_in_safe_mode() && world.is_in_safe_mode;
        history.record_survey(StallSurvey {
            running_time,
            can_journal_write,
            has_ready_standby,
            is_timeout_safe,
            is_in_safe_mode,
        });
        let verdict = history.decide(began, LIMITS, world.is_in_control);
        if verdict != changes.last().and_then(|(_, last)| *last) {
            changes.push((second, verdict));
        }
    }
    (changes, queries)
}

/// Returns the second of the failover, if the cluster is idle for 10 s and then follows `at`.
fn failover_at(at: impl Fn(u64) -> World) -> Option<u64> {
    let (changes, _) = run(|second| if second < 10 { IDLE } else { at(second) });
    changes.into_iter().find(|(_, verdict)| *verdict == Some(FailOver)).map(|(second, _)| second)
}

#[test]
fn a_pending_sync_causes_a_failover_until_a_kill_would_be_too_late() {
    let (changes, queries) = run(|second| if second < 10 { IDLE } else { HUNG });
    let too_late = Blocked(StallObstacle::TooLate);
    assert_eq!(changes, [(14, Some(Waiting)), (58, Some(FailOver)), (94, Some(too_late))]);
    assert_eq!(queries, 1);
}

#[test]
fn a_roll_that_keeps_the_edit_log_locked_causes_a_failover() {
    assert_eq!(failover_at(|_| World { log: Some(Locked), ..HUNG }), Some(58));
    assert_eq!(failover_at(|_| World { log: Some(Locked), ..IDLE }), Some(58));
}

#[test]
fn idleness_unsynced_edits_and_slow_progress_are_no_stall() {
    assert_eq!(run(|_| IDLE), (Vec::new(), 0));
    let access_times = |written| World { log: Some(Open { written, synced: 7 }), ..IDLE };
    assert_eq!(run(|_| access_times(8)), (Vec::new(), 60));
    assert_eq!(run(|second| access_times(8 + second)).0, []);
    for is_locked in [false, true] {
        let slow = |second| {
            let synced = 7 + second / 44;
            let log = if is_locked { Locked } else { Open { written: synced + 5, synced } };
            World { log: Some(log), journal: Some(synced + 1), ..IDLE }
        };
        assert_eq!(failover_at(slow), None);
    }
}

#[test]
fn a_stall_after_unsynced_access_times_is_as_old_as_its_sync() {
    let access_time = World { log: Some(Open { written: 8, synced: 7 }), ..IDLE };
    assert_eq!(failover_at(|second| if second < 200 { access_time } else { HUNG }), Some(248));
    // The JournalNodes are slow, so the sync reaches them while the NameNode's state stays the same.
    let slow_journal = World { journal: Some(7), ..HUNG };
    assert_eq!(failover_at(|second| if second < 16 { slow_journal } else { HUNG }), Some(68));
}

#[test]
fn silence_is_no_evidence_but_does_not_clear_a_confirmed_stall() {
    let silent = World { log: None, ..HUNG };
    assert_eq!(failover_at(|_| silent), None);
    assert_eq!(failover_at(|_| World { journal: None, ..HUNG }), None);
    assert_eq!(failover_at(|second| if second <= 12 { HUNG } else { silent }), None);
    assert_eq!(failover_at(|second| if second <= 14 { HUNG } else { silent }), Some(58));
    let lagging_node = World { journal: Some(3), ..silent };
    assert_eq!(failover_at(|second| if second <= 14 { HUNG } else { lagging_node }), Some(58));
    let recovered = World { journal: Some(9), ..silent };
    assert_eq!(failover_at(|second| if second <= 40 { HUNG } else { recovered }), None);
}

#[test]
fn progress_ends_a_failover_that_has_begun() {
    let recovered = World { log: Some(Open { written: 9, synced: 9 }), ..HUNG };
    let (changes, _) = run(|second| match second {
        ..10 => IDLE,
        10..62 => World { is_in_control: second <= 58, ..HUNG },
        _ => recovered,
    });
    assert_eq!(changes, [(14, Some(Waiting)), (58, Some(FailOver)), (62, None)]);
}

#[test]
fn only_time_with_a_running_namenode_and_a_writable_journal_counts() {
    let is_fine = |second| !(20..40).contains(&second);
    assert_eq!(failover_at(|it| World { is_running: is_fine(it), ..HUNG }), Some(78));
    assert_eq!(failover_at(|it| World { can_journal_write: is_fine(it), ..HUNG }), Some(80));
    assert_eq!(failover_at(|it| World { is_running: !(20..60).contains(&it), ..HUNG }), None);
}

#[test]
fn each_obstacle_prevents_the_failover_and_is_named() {
    let verdicts = |first: World, stalled: World| {
        let (changes, _) = run(|second| if second < 10 { first } else { stalled });
        assert!(changes.iter().all(|(_, it)| matches!(it, Some(Blocked(_)))), "{changes:?}");
        changes[0].1
    };
    for (first, stalled, obstacle) in [
        (IDLE, World { is_timeout_safe: false, ..HUNG }, StallObstacle::UnsafeTimeout),
        (IDLE, World { is_in_safe_mode: true, ..HUNG }, StallObstacle::SafeMode),
        (HUNG, HUNG, StallObstacle::UnknownStart),
        (IDLE, World { is_in_control: false, ..HUNG }, StallObstacle::NotInControl),
        (IDLE, World { can_journal_write: false, ..HUNG }, StallObstacle::NoJournalQuorum),
        (IDLE, World { has_ready_standby: false, ..HUNG }, StallObstacle::NoStandby),
    ] {
        assert_eq!(verdicts(first, stalled), Some(Blocked(obstacle)));
    }
    assert_eq!(failover_at(|it| World { has_ready_standby: it >= 92, ..HUNG }), Some(92));
    assert_eq!(failover_at(|it| World { has_ready_standby: it >= 94, ..HUNG }), None);
}
