//! A model of a systemd unit.

use std::time::Duration;

use tokio::time::Instant;

use crate::ha::kernel::{self, Freeze, ProcessId};

/// `RestartSec` of the packaged systemd units.
const RESTART_DELAY: Duration = Duration::from_millis(500);

/// A supervised service.
#[derive(Clone, Copy, Default)]
pub(in crate::ha) struct Unit {
    pub(in crate::ha) process: Option<ProcessId>,
    last_seen_alive: Option<Instant>,
}

impl Unit {
    pub(in crate::ha) fn alive(&self) -> Option<ProcessId> {
        self.process.filter(|process| kernel::is_alive(*process))
    }

    /// Starts the service if it is wanted and has been down for the restart delay.
    pub(in crate::ha) fn supervise(&mut self, is_wanted: bool, start: impl FnOnce() -> ProcessId) {
        let is_due = self.last_seen_alive.is_none_or(|at| at.elapsed() >= RESTART_DELAY);
        if self.alive().is_none() && is_wanted && is_due {
            self.process = Some(start());
        }
        if self.alive().is_some() {
            self.last_seen_alive = Some(Instant::now());
        }
    }

    pub(in crate::ha) fn kill(&self) {
        self.alive().into_iter().for_each(kernel::kill);
    }

    pub(in crate::ha) fn set_frozen(&self, freeze: Freeze, is_frozen: bool) {
        self.alive().into_iter().for_each(|process| kernel::set_frozen(process, freeze, is_frozen));
    }
}
