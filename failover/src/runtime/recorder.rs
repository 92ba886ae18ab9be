use std::fmt;
use std::time::Duration;

use hadoop_health::model::{self as cluster, OngoingFailover};

use crate::election::{Reason, Time};
use crate::runtime::status::Counters;
use crate::types::NameNodeId;
use crate::zookeeper::ledger::{FailoverRecord, Outcome, Phases};

/// The maximum number of timelines in memory.
const MAX_TIMELINES: usize = 32;

/// Builds the failover timelines and the counters from the reasons that the engine emits.
pub(super) struct Recorder {
    own: NameNodeId,
    /// The host of this controller.
    host: String,
    pub(super) counters: Counters,
    /// The timelines, oldest first.
    pub(super) timelines: Vec<Timeline>,
    /// The first indication of a possible failover, with its time.
    sign: Option<(Time, String)>,
    /// The NameNode that stepped down for a planned failover. It is stored because a step-down
    /// leaves no breadcrumb.
    ceded: Option<NameNodeId>,
    /// The operator and the reason of the latest manual confirmation. The confirmation may arrive
    /// between two attempts.
    confirmed_by: Option<String>,
    running: Option<Running>,
    /// Whether this controller has left the election, or has seen another lock holder, since the
    /// last failover began.
    has_left: bool,
}

#[derive(Default)]
struct Running {
    why: String,
    begun: Time,
    locked: Time,
    from: Option<NameNodeId>,
    fenced: Option<Time>,
    written: Option<Time>,
    /// The time for which this process has stalled during the transition.
    stalled: Duration,
    fencing: Option<String>,
    fenced_by: Option<String>,
    confirmed_by: Option<String>,
}

impl Recorder {
    pub(super) fn new(own: NameNodeId, host: String) -> Self {
        let counters = Counters::default();
        Self {
            own,
            host,
            counters,
            timelines: Vec::new(),
            sign: None,
            ceded: None,
            confirmed_by: None,
            running: None,
            has_left: false,
        }
    }

    /// Returns the failover to the local NameNode, if one is in progress.
    pub(super) fn ongoing(&self, now: Time, unix_time_ms: u64) -> Option<OngoingFailover> {
        let running = self.running.as_ref().filter(|_| !self.has_left)?;
        let part = |from: Option<Time>, to: Option<Time>| Some(millis(from?, to?));
        let text = |id: &NameNodeId| id.to_string().into();
        Some(OngoingFailover {
            from: running.from.as_ref().filter(|from| **from != self.own).map(text),
            to: text(&self.own),
            why: running.why.as_str().into(),
            cause: None,
            began_ms: unix_time_ms.saturating_sub(millis(running.begun, now)),
            phases: cluster::Phases {
                lock_ms: Some(millis(running.begun, running.locked)),
                fence_ms: part(Some(running.locked), running.fenced),
                breadcrumb_ms: part(running.fenced, running.written),
                ..cluster::Phases::default()
            },
            attempts: None,
            reason: None,
        })
    }

    /// Records the attempts to fence the old active.
    pub(super) fn note_fencing(&mut self, tried: String) {
        if let Some(running) = &mut self.running {
            running.fencing = Some(tried);
        }
    }

    /// Records a decision. Returns the timeline that it ends, if any. `unix_time_ms` is the time in
    /// milliseconds since 1970. `complete` extends the record of an attempt to the whole outage.
    pub(super) fn note_with(
        &mut self,
        now: Time,
        unix_time_ms: u64,
        reason: &Reason,
        complete: impl FnOnce(&mut FailoverRecord),
    ) -> Option<Timeline> {
        let mut timeline = self.note(now, unix_time_ms, reason)?;
        complete(&mut timeline.record);
        timeline.record.why.is_lower_bound |= timeline.record.at_ms < unix_time_ms;
        if self.timelines.len() == MAX_TIMELINES {
            self.timelines.remove(0);
        }
        self.timelines.push(timeline.clone());
        Some(timeline)
    }

    /// Replaces a record with its amended version from the history. Returns the timeline if it is
    /// still in memory.
    pub(super) fn amend(&mut self, record: FailoverRecord) -> Option<&Timeline> {
        let timeline = self.timelines.iter_mut().rfind(|one| one.record.at_ms == record.at_ms)?;
        timeline.record = record;
        Some(timeline)
    }

    fn note(&mut self, now: Time, unix_time_ms: u64, reason: &Reason) -> Option<Timeline> {
        self.count(reason);
        if let Reason::Confirmed { caller, .. } = reason {
            self.confirmed_by = Some(caller.clone());
        }
        match reason {
            Reason::LockFree | Reason::Joining | Reason::FailoverAsked { .. } => {
                if self.running.is_none() {
                    // The node joins the election after the lock becomes free, so keep the earliest
                    // indication of the failover.
                    self.sign.get_or_insert_with(|| (now, cause(reason)));
                }
            }
            Reason::LockElsewhere | Reason::Leaving { .. } => {
                self.sign = None;
                self.has_left = true;
            }
            // A refused request must not be recorded as the cause of a later failover.
            Reason::FailoverEnded(Err(_)) if self.running.is_none() => {
                (self.sign, self.ceded) = (None, None);
            }
            Reason::ActiveCeded(active) => self.ceded = Some(active.clone()),
            Reason::FailoverEnded(_) => self.ceded = None,
            Reason::LockTaken | Reason::LockOurs => self.begin(now, reason),
            // The paused controller has found its own lock again, and no activation follows.
            Reason::IdleWhilePaused => {
                self.running.take_if(|running| running.locked == now);
            }
            _ => return self.continue_timeline(now, unix_time_ms, reason),
        }
        None
    }

    fn begin(&mut self, now: Time, reason: &Reason) {
        self.has_left = false;
        let (begun, why) = self.sign.take().unwrap_or_else(|| (now, cause(reason)));
        self.running = Some(Running { why, begun, locked: now, ..Running::default() });
    }

    fn continue_timeline(
        &mut self,
        now: Time,
        unix_time_ms: u64,
        reason: &Reason,
    ) -> Option<Timeline> {
        let running = self.running.as_mut()?;
        match reason {
            Reason::OwnBreadcrumb { .. } => running.from = Some(self.own.clone()),
            Reason::ForeignBreadcrumb(node) | Reason::Namesake(node) => {
                running.from = Some(node.id.clone());
            }
            Reason::Fenced { node, by } => {
                running.from.get_or_insert_with(|| node.id.clone());
                running.fenced_by.get_or_insert_with(|| by.clone());
            }
            Reason::FencedByConfirmation(node) => {
                // No other decision names the old active NameNode in this case.
                running.from.get_or_insert_with(|| node.id.clone());
                running.fenced_by.get_or_insert_with(|| "confirmation".to_owned());
                running.confirmed_by.clone_from(&self.confirmed_by);
            }
            Reason::Harmless { state, .. } => running.fenced_by = Some(format!("being {state}")),
            Reason::Confirmed { node, caller } => {
                running.from.get_or_insert_with(|| node.clone());
                running.fenced_by = Some(format!("confirmation from {caller}"));
                running.confirmed_by = Some(caller.clone());
            }
            Reason::WritingBreadcrumb => running.fenced = Some(now),
            Reason::Activating => running.written = Some(now),
            Reason::Activated { .. } => return self.end(now, unix_time_ms, Outcome::Activated),
            // A transition continues without the session, and its result ends the attempt.
            Reason::Expired if running.written.is_some() => {}
            Reason::Stalled { gap } if running.written.is_some() => running.stalled += *gap,
            Reason::BadBreadcrumb { .. }
            | Reason::UnreadableBreadcrumb { .. }
            | Reason::OtherActive { .. }
            | Reason::StillStarting { .. }
            | Reason::NotFenced { .. }
            | Reason::FencingAborted(_)
            | Reason::BreadcrumbFailed(_)
            | Reason::LeaseOut
            | Reason::ActivationFailed(_)
            | Reason::Stalled { .. }
            | Reason::Expired
            | Reason::Fatal(_) => {
                return self.end(now, unix_time_ms, Outcome::Failed(reason.to_string()));
            }
            _ => {}
        }
        None
    }

    fn end(&mut self, now: Time, unix_time_ms: u64, outcome: Outcome) -> Option<Timeline> {
        let running = self.running.take()?;
        // The transition may have ended at any time during a stall, so the stall is not counted.
        let now = Time::from_start(now.since(Time::default()).saturating_sub(running.stalled));
        let unix_time_ms = unix_time_ms.saturating_sub(running.stalled.as_millis() as u64);
        let part = |from: Option<Time>, to: Option<Time>| Some(millis(from?, to.unwrap_or(now)));
        let confirmation = running.confirmed_by.map(|by| format!("confirmed manually by {by}"));
        let fencing = running.fencing.into_iter().chain(confirmation);
        let record = FailoverRecord {
            at_ms: unix_time_ms,
            from: running.from.or(self.ceded.take()),
            to: self.own.clone(),
            why: running.why.as_str().into(),
            outcome,
            by: self.host.clone(),
            phases: Phases {
                lock_ms: Some(millis(running.begun, running.locked)),
                fence_ms: part(Some(running.locked), running.fenced),
                breadcrumb_ms: part(running.fenced, running.written),
                transition_ms: part(running.written, None),
                total_ms: millis(running.begun, now),
            },
            fencing: fencing.reduce(|tried, confirmation| format!("{tried}; {confirmation}")),
        };
        Some(Timeline { record, fenced_by: running.fenced_by })
    }

    fn count(&mut self, reason: &Reason) {
        let counters = &mut self.counters;
        let counter = match reason {
            Reason::Activated { .. } => &mut counters.activations,
            Reason::ActivationFailed(_) => &mut counters.failed_activations,
            Reason::Fenced { .. } | Reason::FencedByConfirmation(_) => &mut counters.fencings,
            Reason::NotFenced { .. } => &mut counters.failed_fencings,
            Reason::CedeAsked { .. } => &mut counters.cedes,
            Reason::FailoverAsked { .. } => &mut counters.graceful_failovers,
            Reason::Expired => &mut counters.expired_sessions,
            Reason::HealthChanged { .. } => &mut counters.health_changes,
            Reason::Mismatch { again: true, .. } => &mut counters.state_mismatches,
            _ => return,
        };
        *counter += 1;
    }
}

/// Returns the reason as a clause that can follow "because".
fn cause(reason: &Reason) -> String {
    match reason {
        Reason::Joining => "this node joined the election".to_owned(),
        Reason::LockTaken => "this node acquired the lock".to_owned(),
        other => other.to_string(),
    }
}

fn millis(from: Time, to: Time) -> u64 {
    u64::try_from(to.since(from).as_millis()).unwrap_or(u64::MAX)
}

/// One failover to the local NameNode, from its first indication to its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timeline {
    /// The record for the ledger.
    pub record: FailoverRecord,
    /// The method that fenced the old active, or the reason why fencing was not needed.
    pub fenced_by: Option<String>,
}

impl Timeline {
    /// Whether this timeline is merely a repetition of `last`. Repeated failures to fence one
    /// NameNode must not push all other failovers out of the history.
    pub(super) fn repeats(&self, last: &FailoverRecord) -> bool {
        !self.record.outcome.is_activated()
            && !last.outcome.is_activated()
            && self.record.from == last.from
    }
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FailoverRecord { from, to, why, outcome, phases, .. } = &self.record;
        match from {
            Some(_) if self.record.is_own() => {
                write!(f, "reactivation of {to}, which was also the last active NameNode,")?;
            }
            Some(from) => write!(f, "failover from {from} to {to}")?,
            None => write!(f, "failover to {to}")?,
        }
        match outcome {
            Outcome::Activated => f.write_str(" done")?,
            Outcome::Failed(why) => write!(f, " failed ({why})")?,
        }
        let bound = if self.record.why.is_lower_bound { "at least " } else { "" };
        write!(f, " in {bound}{} ms: ", phases.total_ms)?;
        let Phases { lock_ms, fence_ms, breadcrumb_ms, transition_ms, .. } = phases;
        let parts = [
            ("lock", lock_ms),
            ("fencing", fence_ms),
            ("breadcrumb", breadcrumb_ms),
            ("transition", transition_ms),
        ];
        for (name, ms) in parts {
            match ms {
                Some(ms) => write!(f, "{name} {ms} ms, ")?,
                None => write!(f, "no {name}, ")?,
            }
        }
        write!(f, "because {why}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::ActiveNode;

    fn at(ms: u64) -> Time {
        Time::from_start(Duration::from_millis(ms))
    }

    fn nn2() -> ActiveNode {
        let id = NameNodeId::new("ns1", "nn2");
        ActiveNode { id, hostname: "h".to_owned(), port: 8020, zkfc_port: 8019 }
    }

    fn timelines_of(steps: &[(u64, Reason)]) -> Vec<Timeline> {
        let mut recorder = Recorder::new(NameNodeId::new("ns1", "nn1"), "host1".to_owned());
        for (ms, reason) in steps {
            recorder.note_with(at(*ms), *ms, reason, |_| ());
        }
        recorder.timelines
    }

    #[test]
    fn a_promotion_that_outlasts_its_session_is_recorded_as_successful() {
        for interruption in [Reason::Expired, Reason::Stalled { gap: Duration::from_secs(4) }] {
            let timelines = timelines_of(&[
                (0, Reason::LockTaken),
                (10, Reason::Activating),
                (5000, interruption),
                (9000, Reason::Activated { took: Duration::ZERO }),
            ]);
            let outcomes: Vec<_> = timelines.into_iter().map(|it| it.record.outcome).collect();
            assert_eq!(outcomes, [Outcome::Activated]);
        }
    }

    #[test]
    fn a_stall_during_the_transition_is_not_recorded_as_an_outage() {
        let timelines = timelines_of(&[
            (0, Reason::LockTaken),
            (100, Reason::Activating),
            (19_200, Reason::Stalled { gap: Duration::from_secs(19) }),
            (19_200, Reason::Activated { took: Duration::ZERO }),
        ]);
        let record = &timelines[0].record;
        assert_eq!((record.at_ms, record.phases.total_ms), (200, 200));
        assert!(record.why.is_lower_bound);
    }

    #[test]
    fn phase_durations_add_up_to_the_total() {
        let by = "sshfence".to_owned();
        let took = Duration::ZERO;
        let timelines = timelines_of(&[
            (100, Reason::LockFree),
            (110, Reason::LockTaken),
            (120, Reason::ForeignBreadcrumb(nn2())),
            (420, Reason::Fenced { node: nn2(), by }),
            (420, Reason::WritingBreadcrumb),
            (430, Reason::Activating),
            (900, Reason::Activated { took }),
        ]);
        let [timeline] = timelines.as_slice() else { panic!("{timelines:?}") };
        let Phases { lock_ms, fence_ms, breadcrumb_ms, transition_ms, total_ms, .. } =
            timeline.record.phases;
        let parts = [lock_ms, fence_ms, breadcrumb_ms, transition_ms];
        assert_eq!(parts, [Some(10), Some(310), Some(10), Some(470)]);
        assert_eq!(total_ms, 800);
        assert_eq!(timeline.record.from, Some(nn2().id));
        assert_eq!(timeline.fenced_by.as_deref(), Some("sshfence"));
        assert_eq!(timeline.record.outcome, Outcome::Activated);
        assert_eq!(timeline.record.why.to_string(), "the lock is free");
        assert_eq!(
            timeline.to_string(),
            "failover from ns1/nn2 to ns1/nn1 done in 800 ms: lock 10 ms, fencing 310 ms, \
         breadcrumb 10 ms, transition 470 ms, because the lock is free"
        );
    }

    #[test]
    fn earlier_confirmation_also_records_the_old_active() {
        let node = nn2().id;
        let caller = "ann".to_owned();
        let timelines = timelines_of(&[
            (0, Reason::LockTaken),
            (10, Reason::Confirmed { node: node.clone(), caller }),
            (10, Reason::FencedByConfirmation(nn2())),
            (11, Reason::WritingBreadcrumb),
            (12, Reason::Activated { took: Duration::ZERO }),
        ]);
        assert_eq!(timelines[0].record.from, Some(node));
        assert_eq!(timelines[0].fenced_by.as_deref(), Some("confirmation from ann"));
    }

    #[test]
    fn a_confirmation_is_recorded_only_for_the_failover_that_uses_it() {
        let confirmed = Reason::Confirmed { node: nn2().id, caller: "ann (off)".to_owned() };
        let fenced = |by: &str| Reason::Fenced { node: nn2(), by: by.to_owned() };
        let activated = Reason::Activated { took: Duration::ZERO };
        let during_attempt = vec![Reason::LockTaken, confirmed.clone()];
        let between_attempts =
            vec![confirmed, Reason::LockTaken, Reason::FencedByConfirmation(nn2())];
        for mut reasons in [during_attempt, between_attempts] {
            reasons.extend([activated.clone(), Reason::LockTaken, fenced("sshfence")]);
            reasons.push(activated.clone());
            let timelines = timelines_of(&(0..).zip(reasons).collect::<Vec<_>>());
            let fencing: Vec<_> = timelines.iter().map(|it| it.record.fencing.as_deref()).collect();
            assert_eq!(fencing, [Some("confirmed manually by ann (off)"), None]);
        }
    }

    #[test]
    fn failed_fencing_ends_the_timeline_in_the_fencing_phase() {
        let why = "no route".to_owned();
        let timelines = timelines_of(&[
            (0, Reason::LockTaken),
            (10, Reason::ForeignBreadcrumb(nn2())),
            (500, Reason::NotFenced { node: nn2(), why, attempts: 1 }),
        ]);
        let [timeline] = timelines.as_slice() else { panic!("{timelines:?}") };
        assert_eq!(timeline.record.phases.fence_ms, Some(500));
        assert_eq!(timeline.record.phases.transition_ms, None);
        let outcome = &timeline.record.outcome;
        assert!(matches!(outcome, Outcome::Failed(why) if why.contains("no route")));
        assert!(timeline.repeats(&timeline.record));
    }

    #[test]
    fn a_failover_is_under_way_from_the_lock_to_its_end() {
        let mut recorder = Recorder::new(NameNodeId::new("ns1", "nn1"), "host1".to_owned());
        let mut ongoing = |ms, reason| {
            recorder.note(at(ms), ms, &reason);
            recorder.ongoing(at(ms), 1_000 + ms)
        };
        assert_eq!(ongoing(0, Reason::LockFree), None);
        assert!(ongoing(10, Reason::LockTaken).is_some());
        let fencing = ongoing(20, Reason::ForeignBreadcrumb(nn2())).unwrap();
        assert_eq!((fencing.began_ms, fencing.phases.lock_ms), (1_000, Some(10)));
        assert_eq!(fencing.from.as_deref(), Some("ns1/nn2"));
        assert_eq!(ongoing(30, Reason::LockElsewhere), None);
        assert!(ongoing(40, Reason::LockTaken).is_some());
        assert_eq!(ongoing(50, Reason::Activated { took: Duration::ZERO }), None);
    }

    #[test]
    fn a_refused_request_is_not_the_reason_of_a_later_failover() {
        let caller = "ann".to_owned();
        let timelines = timelines_of(&[
            (0, Reason::FailoverAsked { caller }),
            (5, Reason::FailoverEnded(Err("not healthy".to_owned()))),
            (9_000, Reason::LockFree),
            (9_010, Reason::LockTaken),
            (9_100, Reason::Activated { took: Duration::ZERO }),
        ]);
        let record = &timelines[0].record;
        assert_eq!((&*record.why.to_string(), record.phases.total_ms), ("the lock is free", 100));
    }

    #[test]
    fn finding_its_own_lock_during_a_pause_is_not_a_failover() {
        let gap = Duration::from_secs(8);
        let found = [(0, Reason::LockOurs), (0, Reason::IdleWhilePaused)];
        assert_eq!(timelines_of(&[&found[..], &[(9_000, Reason::Stalled { gap })]].concat()), []);
        let activated = Reason::Activated { took: Duration::ZERO };
        let planned = [(0, Reason::LockTaken), (5, Reason::IdleWhilePaused), (9, activated)];
        assert_eq!(timelines_of(&planned).len(), 1);
    }

    #[test]
    fn a_planned_failover_names_the_namenode_that_stepped_down() {
        let activated = Reason::Activated { took: Duration::ZERO };
        let timelines = timelines_of(&[
            (0, Reason::ActiveCeded(nn2().id)),
            (5, Reason::LockTaken),
            (9, activated.clone()),
            (9, Reason::FailoverEnded(Ok(()))),
            (100, Reason::LockTaken),
            (109, activated),
        ]);
        let from: Vec<_> = timelines.into_iter().map(|timeline| timeline.record.from).collect();
        assert_eq!(from, [Some(nn2().id), None]);
    }

    #[test]
    fn a_lost_race_is_not_a_failover() {
        let timelines = timelines_of(&[(0, Reason::LockFree), (5, Reason::LockElsewhere)]);
        assert!(timelines.is_empty());
    }

    #[test]
    fn timelines_do_not_pile_up() {
        let took = Duration::ZERO;
        let one = [(0, Reason::LockTaken), (1, Reason::Activated { took })];
        let steps: Vec<_> = one.iter().cycle().take(2 * (MAX_TIMELINES + 5)).cloned().collect();
        assert_eq!(timelines_of(&steps).len(), MAX_TIMELINES);
    }
}
