//! The properties of the failover away from a NameNode whose local disk does not finish a write.

use std::time::Duration;

use test_support::fault::{Fault, JournalEvent, Role};
use test_support::schedule::TimedFault;

use super::{Run, Verdict, seconds};
use crate::ha::record::{Event, Health, SAMPLE_INTERVAL, Sample};
use crate::ha::topology::has_unsafe_timeout;

pub(super) const REPLACED: &str = "a standby replaces a stalled NameNode in time";
pub(super) const JUSTIFIED: &str = "a stall causes a failover only if that is safe and can help";

/// The timeout of a health check, by a clock that may run 5 % fast or slow.
const SHORTEST_STALL: Duration = seconds(42);
const LONGEST_STALL: Duration = seconds(48);

/// The age of a stall after which fencing could end too late for the clients, by a slow clock.
const LATEST_FAILOVER: Duration = seconds(90);

/// The time that the controller needs to notice a change of the stall or of a standby.
const NOTICE_SECONDS: u64 = 7;

/// The graceful step, which a stalled NameNode cannot finish, and the login for `sshfence`.
const FENCING_DURATION: Duration = seconds(5 + 2);

pub(super) fn check(run: Run<'_>, verdict: &mut Verdict) {
    for timed in &run.schedule.faults {
        if let Fault::NameNodeDiskStalled(role) = timed.0 {
            check_deadline(run, timed, role, verdict);
        }
    }
}

fn check_deadline(run: Run<'_>, stall: &TimedFault, role: Role, verdict: &mut Verdict) {
    let Run { schedule, record } = run;
    let samples = record.samples_in(stall.1.clone());
    let Some(first) = samples.iter().find(|it| !it.host(role).disk_wait.is_zero()) else { return };
    // Once calls occupy all handlers, only the timeout of a health check can show the stall.
    let mut early = record.samples_in(first.at..first.at + LONGEST_STALL).iter();
    let blocked = early.find(|it| it.host(role).health == Health::Hung);
    let script = seconds(schedule.fencing.script().map_or(0, |script| script.delay_seconds + 1));
    // While access times are unsynced, the controller reads the JournalNodes only every 8 s.
    let recheck = seconds(if schedule.is_hadoop_2 { 9 } else { 0 });
    let deadline = blocked.unwrap_or(first).at
        + recheck
        + LONGEST_STALL
        + seconds(NOTICE_SECONDS)
        + FENCING_DURATION
        + script;
    let is_ready = |other: Role| {
        let is_ready =
            |it: &Sample| it.host(other).can_become_active() && !it.host(other).is_in_safe_mode;
        other != role && record.holds_in(deadline - seconds(25)..deadline - seconds(5), is_ready)
    };
    // These faults limit only the choice of a standby, or have ended long before the decision.
    let is_harmless = |other: &&TimedFault| match other.0 {
        Fault::Journal(JournalEvent::Roll) => true,
        Fault::SafeMode(host) | Fault::Observer(host) => {
            host != role && (schedule.has_third_namenode || other.1.end + seconds(25) < deadline)
        }
        Fault::Paused | Fault::NameNodeDown(Role::Standby) => other.1.end + seconds(35) < deadline,
        _ => std::ptr::eq(*other, stall) || other.1.start > deadline,
    };
    if first.lock_holder == Some(role)
        && deadline < stall.1.end
        && !has_unsafe_timeout(schedule)
        && schedule.faults.iter().all(|other| is_harmless(&other))
        && schedule.roles().iter().copied().any(is_ready)
    {
        let mut promotions = record.times(|event| matches!(event, Event::Promoting(_)));
        let holds = promotions.any(|at| (first.at..deadline).contains(&at));
        verdict.require(REPLACED, holds, || format!("{role:?} has stalled at {:?}", first.at));
    }
}

/// Returns the recent sample in which the NameNode had waited longest for its disk, if it waited.
pub(super) fn recent_stall<'a>(run: Run<'a>, role: Role, at: Duration) -> Option<&'a Sample> {
    let recent = run.record.recent_samples(at, NOTICE_SECONDS).iter();
    recent.filter(|it| !it.host(role).disk_wait.is_zero()).max_by_key(|it| it.host(role).disk_wait)
}

/// Checks the release of the lock of an active NameNode, for which a stall is the only reason.
pub(super) fn check_release(run: Run<'_>, role: Role, stalled: &Sample, verdict: &mut Verdict) {
    let record = run.record;
    let age = stalled.host(role).disk_wait;
    let stall = stalled.at.saturating_sub(age)..stalled.at;
    let counts =
        |it: &&Sample| it.host(role).health == Health::Healthy && it.host(role).reaches_journal;
    let samples = record.samples_in(stall.clone());
    let counted = SAMPLE_INTERVAL * samples.iter().filter(counts).count() as u32;
    // The controller cannot know when exactly the JVM or the JournalNodes were unavailable.
    let slack = seconds(NOTICE_SECONDS).min(age.saturating_sub(counted));
    let recent = record.recent_samples(stalled.at, NOTICE_SECONDS);
    let has_successor = |it: &Sample| {
        Role::ALL.into_iter().filter(|other| *other != role).map(|other| it.host(other)).any(
            |host| {
                host.controller.is_some()
                    && host.health == Health::Healthy
                    && !host.is_observer
                    && !host.is_in_safe_mode
            },
        )
    };
    let is_paused = |it: &Sample| {
        record.last(Event::Paused, it.at) > record.last(Event::ResumeRequested, it.at)
    };
    let process = stalled.host(role).controller;
    let mut start = record.recent_samples(stall.start, NOTICE_SECONDS).iter();
    let has_seen_start = start.any(|it| it.host(role).controller == process);
    let objections = [
        (counted + slack < SHORTEST_STALL, "the stall is too short"),
        (age > LATEST_FAILOVER, "the stall is too old"),
        (has_unsafe_timeout(run.schedule), "the clients' timeout is unsafe"),
        (!recent.iter().any(has_successor), "no standby is ready"),
        (recent.iter().all(is_paused), "a pause is in effect"),
        (!has_seen_start, "the controller has not seen the stall begin"),
    ];
    let objection = objections.into_iter().find(|(applies, _)| *applies).map(|(_, text)| text);
    let detail = || format!("{role:?} at {:?}: {}", stalled.at, objection.unwrap_or_default());
    verdict.require(JUSTIFIED, objection.is_none(), detail);
}

/// Returns the time at which the controller last held the lock, if it has released the lock because
/// of a stall. [`check_release`] checks the conditions for that step.
pub(super) fn released_at(run: Run<'_>, role: Role, until: Duration) -> Option<Duration> {
    let earlier = run.record.samples_in(Duration::ZERO..until);
    let held = earlier.iter().rfind(|it| it.lock_holder == Some(role))?;
    let stalled = recent_stall(run, role, held.at)?;
    (stalled.host(role).disk_wait >= SHORTEST_STALL && !has_unsafe_timeout(run.schedule))
        .then_some(held.at)
}
