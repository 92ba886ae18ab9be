//! The periodic check of the lock, which makes a lost notification harmless, and the handling of a
//! lock that an earlier session of this controller still holds.

use std::time::Duration;

use super::Controller;
use crate::election::{ElectorState, Observed, Reason, SessionId, Timer};

/// The interval between two attempts to take over the lock of an earlier session.
const TAKEOVER_RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl Controller {
    /// Checks the lock, unless the controller is about to do so for another reason.
    pub(super) fn check_lock_if_idle(&mut self) {
        let is_idle = self.work.task.is_none() && self.elector.create().is_none();
        let is_decided = matches!(self.elector.state, ElectorState::Active | ElectorState::Standby);
        let is_connected = self.elector.open().is_some_and(|open| open.connected);
        // Without a decision, a timer or a pending call leads to the next check, except in a pause.
        let is_waiting = is_decided || !self.lifecycle.paused && self.out.timers.is_empty();
        if self.elector.want && is_connected && is_idle && is_waiting {
            self.monitor();
        }
    }

    /// Records the result of a check, and reports a change for which no notification has arrived.
    pub(super) fn record_lock_owner(&mut self, owner: Option<SessionId>) {
        let Some(open) = self.elector.open_mut() else { return };
        let before = std::mem::replace(&mut open.watched_owner, Observed::Known(owner));
        if matches!(before, Observed::Known(before) if before != owner) {
            self.out.explain(Reason::UnreportedLockChange);
        }
    }

    /// Whether the lock's owner is an earlier session of this controller, whose NameNode is active.
    pub(super) fn is_own_earlier_lock(&self, owner: SessionId) -> bool {
        self.elector.earlier_session == Some(owner) && self.is_still_active()
    }

    /// Tries to take over the lock until the earlier session expires. No other node can become
    /// active before then, so the NameNode stays active.
    pub(super) fn take_over_earlier_lock(&mut self) {
        if !self.out.has_timer(Timer::RetryLock) {
            self.create_lock();
            self.out.set_timer(Timer::RetryLock, self.out.now.after(TAKEOVER_RETRY_INTERVAL));
        }
    }
}
