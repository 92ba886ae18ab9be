//! The pause of automatic failover.

use super::Controller;
use crate::election::{Event, Reason, Timer};
use crate::types::{Health, ServiceState};

impl Controller {
    /// Pauses the controller, so that this node neither joins nor leaves the election by itself. A
    /// running activation completes, because a partial activation is worse than a complete one or
    /// none at all.
    ///
    /// A pause is safe, because another node that takes the lock fences this node as usual. But
    /// there is no automatic failover: a paused controller keeps the lock if its NameNode crashes,
    /// and takes a free lock only if its NameNode is already active. `cedeActive` and a graceful
    /// failover still work, because an operator requests them.
    pub(super) fn pause(&mut self, caller: String) {
        self.lifecycle.paused = true;
        self.out.explain(Reason::Paused { caller });
    }

    /// Whether a pause forbids this node to change the state of any NameNode.
    pub(super) fn is_failover_paused(&self) -> bool {
        self.lifecycle.paused && !self.has_asked_active_to_cede()
    }

    /// Whether a pause keeps this node from joining or leaving the election. The controller of the
    /// active NameNode still takes its lock back, because a standby could otherwise win when the
    /// pause ends.
    pub(super) fn is_held_by_pause(&self) -> bool {
        let reclaims = self.namenode.reported == Some(ServiceState::Active)
            && self.is_still_active()
            && self.namenode.health == Health::Healthy
            && !self.lifecycle.has_failed_to_reclaim;
        self.is_failover_paused() && !reclaims
    }

    /// Releases a lock that was taken during a pause, because keeping it would require a failover.
    pub(super) fn give_up_reclaiming(&mut self) {
        self.out.explain(Reason::NotReclaimingDuringPause);
        self.lifecycle.has_failed_to_reclaim = true;
        self.reset();
        self.out.explain(Reason::IdleWhilePaused);
    }

    /// Opens a session if a paused controller has none, because only a session can report the end
    /// of the pause. This runs after every step, since many steps close the session.
    pub(super) fn keep_session_during_pause(&mut self) {
        let is_running = self.lifecycle.stopping.is_none() && !self.lifecycle.exited;
        let has_session = self.elector.session.is_some() || self.out.has_timer(Timer::Reopen);
        if self.lifecycle.paused && is_running && !has_session {
            self.open_session();
        }
    }

    pub(super) fn resume(&mut self, caller: String) {
        if !std::mem::replace(&mut self.lifecycle.paused, false) {
            return;
        }
        self.out.explain(Reason::Resumed { caller });
        self.namenode.mismatched = false;
        self.lifecycle.has_failed_to_reclaim = false;
        self.catch_up();
    }

    /// Acts on the changes that occurred during a pause.
    pub(super) fn catch_up(&mut self) {
        if self.work.task.is_some() {
            self.out.timers.insert(Timer::Recheck, self.out.now);
            return self.work.deferred.push_back(Event::Timer(Timer::Recheck));
        }
        self.recheck();
        if self.elector.want {
            // Lock events were ignored during the pause.
            self.monitor();
        }
    }
}
