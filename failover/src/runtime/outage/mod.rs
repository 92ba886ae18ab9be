//! Determines the duration and the cause of an outage: a period in which no NameNode is active.
//!
//! The recorder times a single takeover attempt, but an outage begins before the lock is free and
//! can span many attempts. An outage is measured from the time since which every NameNode has
//! provably been inactive. A NameNode that responds reports its own state. For an unreachable
//! NameNode, the evidence from ZooKeeper must rule out that it was active. If evidence is missing,
//! the duration is a lower bound.

mod activity;
#[cfg(test)]
mod tests;
mod vacancy;

use std::collections::BTreeMap;
use std::time::Duration;

pub(super) use activity::{Activity, Observation};
use hadoop_process::plural::counted;
use tokio::time::Instant;
use vacancy::Vacancy;

use crate::election::{Breadcrumb, Reason, STEP_DOWN};
use crate::types::{ActiveNode, Health, NameNodeId};
use crate::zookeeper::ledger::{Explanation, FailoverRecord};

/// The maximum gap between two polls. If a state change falls into a longer gap, its time is
/// treated as unknown.
pub(super) const MAX_POLL_GAP: Duration = Duration::from_secs(3);

/// The poll results for each of the other NameNodes.
pub(super) type PeerActivities<'a> = [(&'a NameNodeId, Activity)];

/// A condition that keeps this controller from taking over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
enum Delay {
    #[display("a pause in automatic failover")]
    Pause,
    #[display("a lost connection to ZooKeeper")]
    ZooKeeper,
    #[display("waiting for this NameNode to become healthy")]
    LocalNameNode,
    #[display("waiting for a quorum of JournalNodes")]
    JournalQuorum,
}

/// Collects this controller's observations of an outage.
pub(super) struct OutageTracker {
    own: ActiveNode,
    own_activity: Activity,
    /// The longest time from the failure of an active NameNode until its lock is free.
    detection_timeout: Duration,
    vacancy: Vacancy,
    /// The peer NameNode most recently named in the breadcrumb, and the time at which the
    /// breadcrumb was read.
    last_promoted: Option<(NameNodeId, Instant)>,
    /// For each kind of delay, the time at which it last ended.
    delays: BTreeMap<Delay, Instant>,
    awaits_quorum: bool,
    /// The time of the first failed takeover attempt in an outage, and the number of failed
    /// attempts.
    failed_attempts: Option<(Instant, u32)>,
    /// The time at which the current planned failover was requested.
    requested_at: Option<Instant>,
    is_promoting: bool,
    /// What the current attempt has found of the NameNode in the breadcrumb.
    predecessor: Option<Predecessor>,
    /// The start and the end of a suspension by self-fencing that no record covers yet.
    suspension: Option<(Instant, Option<Instant>)>,
}

/// A NameNode whose controller has lost the lock without removing the breadcrumb.
struct Predecessor {
    id: NameNodeId,
    /// The time at which this controller had the lock, and read the breadcrumb.
    read_at: Instant,
    /// Whether the NameNode stepped down only when this controller asked it to.
    has_stepped_down: bool,
}

/// The NameNode that was seen active most recently.
#[derive(Clone, Copy)]
struct LastActive<'a> {
    id: &'a NameNodeId,
    seen_at: Instant,
    activity: Activity,
}

impl OutageTracker {
    pub(super) fn new(own: ActiveNode, detection_timeout: Duration) -> Self {
        Self {
            own,
            own_activity: Activity::default(),
            detection_timeout,
            vacancy: Vacancy::default(),
            last_promoted: None,
            delays: BTreeMap::new(),
            awaits_quorum: false,
            failed_attempts: None,
            requested_at: None,
            is_promoting: false,
            predecessor: None,
            suspension: None,
        }
    }

    /// Records a health check of the local NameNode.
    pub(super) fn observe_own(&mut self, at: Instant, observation: Observation) {
        // A health check can finish before the response to the promotion arrives, and the record of
        // the promotion still needs the outage data.
        if !self.is_promoting {
            self.own_activity.observe(at, observation);
        }
    }

    pub(super) fn note_decision(&mut self, now: Instant, reason: &Reason) {
        match reason {
            Reason::LockFree => self.vacancy.note_no_other_holder(now),
            Reason::LockTaken | Reason::LockOurs => {
                self.vacancy.note_no_other_holder(now);
                if std::mem::take(&mut self.awaits_quorum) {
                    self.delays.insert(Delay::JournalQuorum, now);
                }
            }
            Reason::LockElsewhere => self.note_other_holder(),
            Reason::ForeignBreadcrumb(node) => {
                let id = node.id.clone();
                self.predecessor = Some(Predecessor { id, read_at: now, has_stepped_down: false });
            }
            Reason::Fenced { by, .. } if by == STEP_DOWN => {
                self.predecessor.iter_mut().for_each(|old| old.has_stepped_down = true);
            }
            Reason::Rejoining { .. } => self.vacancy.note_retry(),
            Reason::Leaving { .. }
            | Reason::Disconnected
            | Reason::Expired
            | Reason::Stalled { .. } => self.vacancy.note_lost_watch(now),
            Reason::Activating => {
                self.is_promoting = true;
                self.vacancy.note_written(self.own.encode().into());
            }
            Reason::Activated { .. }
            | Reason::Demoting
            | Reason::StaleAnswer(_)
            | Reason::ActivationFailed(_) => self.is_promoting = false,
            Reason::Demoted => self.own_activity.observe(now, Observation::Inactive),
            Reason::FailoverAsked { .. } => self.requested_at = Some(now),
            Reason::FailoverEnded(_) => self.requested_at = None,
            _ => self.delays.extend(ended_delay(reason).map(|delay| (delay, now))),
        }
    }

    /// Records that another controller holds the lock.
    pub(super) fn note_other_holder(&mut self) {
        self.vacancy.note_other_holder();
        self.awaits_quorum = false;
    }

    /// Records that self-fencing has suspended the local NameNode, or that the suspension has
    /// ended.
    pub(super) fn note_suspension(&mut self, now: Instant, is_suspended: bool) {
        self.suspension = match is_suspended {
            true => Some((now, None)),
            false => self.suspension.map(|(since, _)| (since, Some(now))),
        };
    }

    /// Records that the takeover waits for a quorum of JournalNodes.
    pub(super) fn note_missing_quorum(&mut self) {
        self.awaits_quorum = true;
    }

    /// Records the breadcrumb that was read under the lock. Returns whether another controller has
    /// changed it since this controller's last attempt.
    pub(super) fn note_breadcrumb(&mut self, now: Instant, read: Option<&Breadcrumb>) -> bool {
        let named = read.and_then(|breadcrumb| ActiveNode::decode(&breadcrumb.data).ok());
        if let Some(node) = named.filter(|node| node.id != self.own.id) {
            self.last_promoted = Some((node.id, now));
        }
        self.vacancy.note_read(read)
    }

    /// Returns the time since which all NameNodes are known to have been inactive. Returns `None`
    /// if a NameNode is or may be active.
    pub(super) fn start(&self, now: Instant, peers: &PeerActivities<'_>) -> Option<Instant> {
        let failed_at = self.last_active(peers).and_then(|last| last.activity.unseen_since);
        // The lock of a failed NameNode remains until the failure is detected, and keeps all other
        // NameNodes from becoming active.
        let backdated = |time: Instant| {
            let is_detected = |at: &Instant| time.duration_since(*at) <= self.detection_timeout;
            failed_at.filter(is_detected).map_or(time, |at| at.min(time))
        };
        let vacant_since = self.vacancy.since().map(backdated);
        let held_until = self.vacancy.held_elsewhere_until(now).map(backdated);
        let mut start = self.own_activity.inactive_since?;
        for (_, peer) in peers {
            let by_refusal = peer.refused_or_inactive_since.map(|since| match held_until {
                Some(until) => since.max(until),
                None => since,
            });
            let by_vacancy = peer.unseen_since.zip(vacant_since).map(|(one, other)| one.max(other));
            let evidence = [peer.inactive_since, by_refusal, by_vacancy];
            start = start.max(evidence.into_iter().flatten().min()?);
        }
        (start < now).then_some(start)
    }

    /// Returns the NameNode that was most recently observed to be active. Returns `None` if there
    /// is none, or if another NameNode has since been promoted without being observed.
    fn last_active<'a>(&'a self, peers: &PeerActivities<'a>) -> Option<LastActive<'a>> {
        let all = peers.iter().copied().chain([(&self.own.id, self.own_activity)]);
        let seen = all.filter_map(|(id, activity)| {
            Some(LastActive { id, seen_at: activity.last_active?, activity })
        });
        let last = seen.max_by_key(|last| last.seen_at)?;
        let promoted = self.last_promoted.as_ref();
        let is_superseded = promoted.is_some_and(|(id, at)| id != last.id && *at > last.seen_at);
        (!is_superseded).then_some(last)
    }

    /// Extends the record of the takeover attempt that has just ended so that it covers the whole
    /// outage.
    pub(super) fn complete(
        &mut self,
        now: Instant,
        peers: &PeerActivities<'_>,
        record: &mut FailoverRecord,
    ) {
        let predecessor = self.predecessor.take();
        let start = self.start(now, peers);
        let last = self.last_active(peers);
        if let Some(last) = last {
            // The old active may have served for a long time after the lock became free.
            record.limit(millis(now.duration_since(last.seen_at)));
            // A NameNode that steps down leaves no breadcrumb, and a failed promotion overwrites
            // the breadcrumb of the old active NameNode.
            if record.from.is_none() || record.is_own() {
                record.from = Some(last.id.clone());
            }
        }
        if let Some(cause) = predecessor.and_then(|old| self.lost_lock(&old, last)) {
            record.why.cause = cause;
        }
        if let Some(start) = start {
            self.describe(now, start, last, record);
        }
        if record.outcome.is_activated() {
            self.add_suspension(now, record);
            self.own_activity.observe(now, Observation::Active);
            self.failed_attempts = None;
        } else if let Some(start) = start {
            let earlier = self.failed_attempts.filter(|(first, _)| *first >= start);
            let (first, count) = earlier.unwrap_or((now, 0));
            self.failed_attempts = Some((first, count.saturating_add(1)));
        }
    }

    /// Describes a lock that has vanished although nobody requested a failover. A later symptom of
    /// the NameNode, or a report from its controller, replaces this cause.
    fn lost_lock(&self, old: &Predecessor, last: Option<LastActive<'_>>) -> Option<String> {
        let name = &old.id.namenode;
        let was_active = last.is_some_and(|last| *last.id == old.id && last.seen_at >= old.read_at);
        let cause = match old.has_stepped_down || was_active {
            true => format!(
                "the controller of {name} lost its ZooKeeper session or gave up the lock while {name} was still active"
            ),
            false => {
                format!("the controller of {name} lost or gave up the lock, and left no reason")
            }
        };
        self.requested_at.is_none().then_some(cause)
    }

    /// Extends a reactivation to the suspension that has preceded it. Clients could not write
    /// before the suspension either, so the result is a lower bound.
    fn add_suspension(&mut self, now: Instant, record: &mut FailoverRecord) {
        let Some((since, until)) = self.suspension.take().filter(|_| record.is_own()) else {
            return;
        };
        // If the NameNode was active after it had been resumed, its later failure is a new outage.
        let Activity { last_active, symptom, .. } = self.own_activity;
        if until.is_some() && last_active > until && symptom == Some(Observation::Down) {
            return;
        }
        let suspended_ms = millis(until.unwrap_or(now).duration_since(since));
        if suspended_ms > record.phases.total_ms {
            let cause = format!("self-fencing had suspended {}", self.own.id.namenode);
            record.why = Explanation { cause, delays: Vec::new(), is_lower_bound: true };
            record.extend_to(suspended_ms);
        }
    }

    fn describe(
        &self,
        now: Instant,
        start: Instant,
        last: Option<LastActive<'_>>,
        record: &mut FailoverRecord,
    ) {
        let delays = self.delays_since(start);
        // The first promotion in a new cluster does not end an outage.
        if record.from.is_none() && delays.is_empty() {
            return;
        }
        let outage_ms = millis(now.duration_since(start));
        let locked_ms = record.phases.total_ms.saturating_sub(record.phases.lock_ms.unwrap_or(0));
        // If the old active NameNode goes down after the lock was taken, that is a result of
        // fencing or of a request to step down, and not the cause of the outage.
        let is_cause = outage_ms >= locked_ms && self.requested_at.is_none_or(|at| start < at);
        if let Some(cause) = last.filter(|_| is_cause).and_then(|last| cause(&last)) {
            record.why.cause = cause;
        }
        record.extend_to(outage_ms);
        record.why.delays = delays;
        if last.is_none_or(|last| start.duration_since(last.seen_at) > MAX_POLL_GAP) {
            record.limit(outage_ms);
            record.why.is_lower_bound = true;
        }
    }

    fn delays_since(&self, start: Instant) -> Vec<String> {
        let ended = self.delays.iter().filter(|(_, ended_at)| **ended_at > start);
        let failed = self.failed_attempts.filter(|(first, _)| *first >= start);
        let failed = failed.map(|(_, count)| counted(count, "failed attempt"));
        ended.map(|(delay, _)| delay.to_string()).chain(failed).collect()
    }
}

/// Returns the kind of takeover delay that ends with `reason`, if any.
fn ended_delay(reason: &Reason) -> Option<Delay> {
    match reason {
        Reason::Resumed { .. } => Some(Delay::Pause),
        Reason::Reconnected | Reason::SessionNotOpened { .. } => Some(Delay::ZooKeeper),
        Reason::HealthChanged {
            from: Health::NotResponding | Health::Unhealthy,
            to: Health::Healthy,
        } => Some(Delay::LocalNameNode),
        _ => None,
    }
}

fn cause(last: &LastActive<'_>) -> Option<String> {
    let symptom = match last.activity.symptom? {
        Observation::Inactive => "left the active state",
        Observation::Down => "stopped responding",
        Observation::Refused => "refused connections",
        Observation::Silent => "did not respond",
        Observation::Active | Observation::Inconclusive => return None,
    };
    Some(format!("{} {symptom}", last.id.namenode))
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
