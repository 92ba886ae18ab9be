use std::time::Duration;

use super::Controller;
use crate::engine::{Call, CallId, Reason, Time, Timer};
use crate::types::{NameNodeId, ServiceState};

/// The time between two questions whether the other NameNode is still active.
const PAUSE: Duration = Duration::from_secs(1);

/// The end of an outage of ZooKeeper. The lock may be free although its NameNode is active and well:
/// that one's controller comes back a moment later. So this one leaves it the lock for as long as a
/// session lives.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Outage {
    /// Whether this node has lost its session.
    pub(super) has_lost_session: bool,
    /// The time at which ZooKeeper answered again.
    pub(super) ended: Option<Time>,
    /// The question to the other NameNodes.
    pub(super) question: Option<CallId>,
    /// The end of the wait for the controller of an active NameNode.
    pub(super) waits_until: Option<Time>,
}

impl Controller {
    pub(super) fn outage_ended(&mut self) {
        self.elector.outage.ended = Some(self.out.now);
        self.elector.outage.has_lost_session = false;
    }

    /// Whether ZooKeeper has just come back.
    fn is_after_outage(&self) -> bool {
        let Some(timeout) = self.elector.open().map(|open| open.timeout) else { return false };
        // The lock may last for a session's time after the outage, and is freed with some delay.
        let ended = self.elector.outage.ended;
        ended.is_some_and(|ended| self.out.now.since(ended) < timeout * 2)
    }

    /// Whether the NameNode was active all the time, and only needs its lock again. That is no reason
    /// to let others go first, however often ZooKeeper fails.
    pub(super) fn takes_lock_back(&self) -> bool {
        self.is_still_active() && self.is_after_outage()
    }

    fn is_still_active(&self) -> bool {
        self.namenode.service_state == ServiceState::Active || self.namenode.is_suspended
    }

    /// Whether a free lock is left to another controller. Asks for an active NameNode first.
    pub(super) fn leaves_lock_to_active(&mut self) -> bool {
        let Some(timeout) = self.elector.open().map(|open| open.timeout) else { return false };
        if !self.is_after_outage() || self.is_still_active() || self.graceful.is_some() {
            return false;
        }
        let (now, outage) = (self.out.now, &mut self.elector.outage);
        if now >= *outage.waits_until.get_or_insert(now.after(timeout)) {
            return false;
        }
        if outage.question.is_none() {
            let question = self.out.call(Call::FindActive);
            self.elector.outage.question = Some(question);
        }
        true
    }

    pub(super) fn take_other_active(&mut self, found: Option<NameNodeId>) {
        self.elector.outage.question = None;
        let until = self.elector.outage.waits_until.unwrap_or(self.out.now);
        match found {
            Some(_) => {
                self.out.explain(Reason::JoinDelayed { left: until.since(self.out.now) });
                self.out.set_timer(Timer::FlapGuard, self.out.now.after(PAUSE));
            }
            None => {
                self.elector.outage = Outage::default();
                self.request_lock();
            }
        }
    }

    /// Tries for the lock after others had their chance.
    pub(super) fn try_after_others(&mut self) {
        match self.elector.outage.waits_until {
            // It may have an owner by now.
            Some(_) => self.monitor(),
            None => self.request_lock(),
        }
    }
}
