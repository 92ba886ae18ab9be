use std::time::Duration;

use super::Controller;
use crate::election::{Answer, Call, CallId, Event, Observed, Reason, Time, Timer};
use crate::types::{NameNodeId, ServiceState};

/// The interval between checks of whether another NameNode is still active after a ZooKeeper
/// outage.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The time within which a session moves from a silent ZooKeeper server to one that responds.
const SERVER_CHANGE_TIMEOUT: Duration = Duration::from_millis(750);

/// The state of the recovery from a ZooKeeper outage. After an outage, the lock may be free
/// although a NameNode is active and healthy, because its controller has not reconnected yet. The
/// other controllers therefore wait one session timeout for it to reacquire the lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Outage {
    /// Whether this node has lost its session.
    pub(super) has_lost_session: bool,
    /// The time at which ZooKeeper became reachable again.
    pub(super) ended: Option<Time>,
    /// The time at which the connection was lost, unless ZooKeeper has confirmed the session since.
    pub(super) disconnected_at: Option<Time>,
    /// The end of the last outage that was long enough for a session to expire.
    pub(super) partition_ended: Option<Time>,
    /// The pending query for an active NameNode among the peers.
    pub(super) active_query: Option<CallId>,
    /// The deadline for the active NameNode's controller to reacquire the lock.
    pub(super) waits_until: Option<Time>,
    /// Whether an activation that this node could not finish has made sure that no other NameNode
    /// is active, and no other lock holder has appeared since. A silent NameNode is then no reason
    /// to wait.
    pub(super) has_fenced: bool,
}

impl Outage {
    /// Records that ZooKeeper has responded to a request that was sent at `at`. A session also
    /// loses its validity on a slow or dead server, which may have shared the active NameNode's
    /// host. That is no partition if another server responds at once.
    pub(super) fn note_contact(&mut self, at: Time, was_session_valid: bool) {
        let disconnected_at = self.disconnected_at.take_if(|since| *since <= at);
        if !was_session_valid
            && disconnected_at.is_some_and(|since| at.since(since) > SERVER_CHANGE_TIMEOUT)
        {
            self.partition_ended = Some(at);
        }
    }
}

impl Controller {
    pub(super) fn outage_ended(&mut self) {
        self.elector.outage.ended = Some(self.out.now);
        if std::mem::take(&mut self.elector.outage.has_lost_session) {
            self.elector.outage.partition_ended = Some(self.out.now);
        }
    }

    /// Whether ZooKeeper has just recovered from an outage.
    fn is_after_outage(&self) -> bool {
        let Some(timeout) = self.elector.open().map(|open| open.timeout) else { return false };
        // A stale lock can outlive the outage by one session timeout, and its deletion takes some
        // additional time.
        let ended = self.elector.outage.ended;
        ended.is_some_and(|ended| self.out.now.since(ended) < timeout * 2)
    }

    /// Whether the NameNode has been active and healthy since this controller promoted it.
    /// Reacquiring the lock then does not count as flapping, however often ZooKeeper fails.
    pub(super) fn takes_lock_back(&self) -> bool {
        self.namenode.service_state == ServiceState::Active
    }

    /// Whether the local NameNode was active when it last responded.
    pub(super) fn is_still_active(&self) -> bool {
        self.namenode.service_state == ServiceState::Active
            || self.namenode.reported == Some(ServiceState::Active)
            || self.namenode.is_suspended
    }

    /// Whether this node leaves a free lock for another controller to take. If so, the method also
    /// starts a query for an active NameNode.
    pub(super) fn leaves_lock_to_active(&mut self) -> bool {
        let Some(timeout) = self.elector.open().map(|open| open.timeout) else { return false };
        if !self.is_after_outage() || self.is_still_active() || self.graceful.is_some() {
            return false;
        }
        let now = self.out.now;
        let outage = &mut self.elector.outage;
        if now >= *outage.waits_until.get_or_insert(now.after(timeout)) {
            return false;
        }
        if outage.active_query.is_none() {
            let active_query = self.out.call(Call::FindHealthyActive);
            self.elector.outage.active_query = Some(active_query);
        }
        true
    }

    /// Handles a query for an active NameNode that some NameNodes have not answered.
    pub(super) fn active_unknown(&mut self, call: CallId) {
        if self.elector.outage.active_query == Some(call) {
            return self.take_other_active(&Observed::Unknown);
        }
        // Hadoop's ZKFC becomes active if there is no breadcrumb, without querying any NameNode.
        self.receive(Event::Answered(call, Answer::OtherActive(None)));
    }

    pub(super) fn take_other_active(&mut self, found: &Observed<Option<NameNodeId>>) {
        let timeout = self.elector.open().map(|open| open.timeout).unwrap_or_default();
        let now = self.out.now;
        let outage = &mut self.elector.outage;
        outage.active_query = None;
        let until = match found {
            Observed::Known(Some(_)) => Some(outage.waits_until.unwrap_or(now)),
            Observed::Known(None) => None,
            Observed::Unknown if outage.has_fenced => None,
            // Whatever has partitioned this host may still affect the active NameNode's host.
            Observed::Unknown => {
                outage.partition_ended.map(|at| at.after(timeout)).filter(|until| now < *until)
            }
        };
        match until {
            Some(until) => {
                self.out.explain(Reason::JoinDelayed { left: until.since(now) });
                self.out.set_timer(Timer::HeadStart, now.after(RECHECK_INTERVAL));
            }
            None => {
                self.elector.outage = Outage::default();
                self.request_lock();
            }
        }
    }

    /// Requests the lock after the head start of the other nodes has passed.
    pub(super) fn try_after_others(&mut self) {
        match self.elector.outage.waits_until {
            // The lock may have an owner by now.
            Some(_) => self.monitor(),
            None => self.request_lock(),
        }
    }
}
