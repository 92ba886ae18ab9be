//! The gate at which sessions wait while their server is halted. It is all that they know of a
//! hand-over.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::OwnedFd;
use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::{Notify, watch};

use super::{CarriedProtection, ConnectionState};

/// The id of the server itself among its sessions: it stops accepting.
pub(super) const ACCEPTING: u64 = 0;

/// A connection on its way to another process.
#[derive(Debug)]
pub struct ExportedConnection {
    /// A descriptor of its socket.
    pub stream: OwnedFd,
    /// The state of the connection.
    pub carried: ConnectionState,
}

/// The mode of a server: it reads requests, or has stopped for a hand-over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// It does.
    Serving,
    /// It does not for a moment; each session parks once all its calls are answered. Numbered:
    /// one that is late for an earlier time is not there for this one.
    Halted(u64),
    /// Never again: another process does.
    Left,
}

/// The connection of a parked session, if it can be handed over.
pub(super) type Parked = io::Result<Option<PassedWhole>>;

/// With what protects its packets, if something does.
pub(super) type PassedWhole = (ExportedConnection, Option<CarriedProtection>);

/// Stops all sessions so that another process can take over their connections.
#[derive(Debug)]
pub(super) struct HandOverGate {
    mode: watch::Sender<Mode>,
    stopped: Mutex<Stopped>,
    changed: Notify,
}

impl Default for HandOverGate {
    fn default() -> Self {
        let (stopped, changed) = (Mutex::default(), Notify::new());
        Self { mode: watch::Sender::new(Mode::Serving), stopped, changed }
    }
}

impl HandOverGate {
    /// Stops reading.
    pub(super) fn halt(&self) {
        let mut stopped = self.stopped();
        stopped.halts += 1;
        stopped.parked.clear();
        self.mode.send_replace(Mode::Halted(stopped.halts));
    }

    /// Resumes reading, and forgets the parked sessions.
    pub(super) fn serve(&self) {
        let mut stopped = self.stopped();
        stopped.parked.clear();
        self.mode.send_replace(Mode::Serving);
    }

    /// Stops the sessions of this process for good.
    pub(super) fn leave(&self) {
        self.mode.send_replace(Mode::Left);
    }

    /// Whether the server reads what its clients send.
    pub(super) fn is_serving(&self) -> bool {
        *self.mode.borrow() == Mode::Serving
    }

    /// Waits until the server leaves this mode, and returns the new one.
    pub(super) async fn leaves(&self, mode: Mode) -> Mode {
        let mut modes = self.mode.subscribe();
        let left = modes.wait_for(|now| *now != mode).await.map(|now| *now);
        // The sender is a field of this.
        left.unwrap_or(Mode::Left)
    }

    /// Parks a session until the mode changes, unless it already has.
    pub(super) fn park(&self, id: u64, mode: Mode, parked: Parked) {
        let mut stopped = self.stopped();
        if *self.mode.borrow() == mode {
            stopped.parked.insert(id, parked);
            self.changed.notify_waiters();
        }
    }

    /// A session reads no more, whatever comes.
    pub(super) fn end(&self, id: u64) {
        self.stopped().ending.insert(id);
        self.changed.notify_waiters();
    }

    /// A session is over.
    pub(super) fn forget(&self, id: u64) {
        let mut stopped = self.stopped();
        stopped.parked.remove(&id);
        stopped.ending.remove(&id);
        self.changed.notify_waiters();
    }

    /// Waits until accepting has stopped and all of `sessions`, which is evaluated each time, are
    /// parked.
    pub(super) async fn all_parked(&self, sessions: impl Fn() -> Vec<u64>) {
        loop {
            let mut changed = pin!(self.changed.notified());
            changed.as_mut().enable();
            // In this order: a session that is accepted last is still among them.
            let stopped = self.is_parked(ACCEPTING);
            if stopped && sessions().iter().all(|id| self.is_parked(*id)) {
                return;
            }
            changed.await;
        }
    }

    pub(super) fn is_parked(&self, id: u64) -> bool {
        let stopped = self.stopped();
        stopped.parked.contains_key(&id) || stopped.ending.contains(&id)
    }

    /// The connections of all that are parked, or what kept one from being passed on.
    pub(super) fn take_connections(&self) -> io::Result<Vec<PassedWhole>> {
        let parked = std::mem::take(&mut self.stopped().parked);
        parked.into_values().filter_map(Parked::transpose).collect()
    }

    fn stopped(&self) -> MutexGuard<'_, Stopped> {
        self.stopped.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug, Default)]
struct Stopped {
    halts: u64,
    /// The sessions that are parked in the present mode.
    parked: BTreeMap<u64, Parked>,
    /// The sessions that only have to close their connection.
    ending: BTreeSet<u64>,
}
