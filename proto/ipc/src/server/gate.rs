//! The gate at which sessions wait while their server is halted. It is the only part of a hand-over
//! that sessions interact with.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::OwnedFd;
use std::pin::pin;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};

use super::{CarriedProtection, ConnectionState};

/// The session ID under which the accept loop parks.
pub(super) const ACCEPTING: u64 = 0;

/// A connection that is being handed over to another process.
#[derive(Debug)]
pub struct ExportedConnection {
    /// A duplicate of the socket's descriptor.
    pub stream: OwnedFd,
    /// The state of the connection.
    pub carried: ConnectionState,
}

/// The mode of a server: serving requests, or stopped for a hand-over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// The server reads requests.
    Serving,
    /// The server has paused reading, and each session parks once it has replied to all its calls.
    /// Each halt has a number, so that a session that parks late for one halt is not counted as
    /// parked for the next halt.
    Halted(u64),
    /// The server has stopped permanently, because another process has taken over.
    Left,
}

/// The connection of a parked session, if it can be handed over.
pub(super) type Parked = io::Result<Option<ExportedWithProtection>>;

/// An exported connection and its SASL protection, if any.
pub(super) type ExportedWithProtection = (ExportedConnection, Option<CarriedProtection>);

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

    /// Resumes reading, and clears the list of parked sessions.
    pub(super) fn serve(&self) {
        let mut stopped = self.stopped();
        stopped.parked.clear();
        self.mode.send_replace(Mode::Serving);
    }

    /// Permanently stops the sessions of this process.
    pub(super) fn leave(&self) {
        self.mode.send_replace(Mode::Left);
    }

    /// Whether the server is reading requests.
    pub(super) fn is_serving(&self) -> bool {
        *self.mode.borrow() == Mode::Serving
    }

    /// Waits until the server is no longer in `mode`, and returns the new mode.
    pub(super) async fn leaves(&self, mode: Mode) -> Mode {
        let mut modes = self.mode.subscribe();
        let left = modes.wait_for(|now| *now != mode).await.map(|now| *now);
        // This cannot fail, because `self` owns the sender.
        left.unwrap_or(Mode::Left)
    }

    /// Records a session as parked, unless the mode has already changed.
    pub(super) fn park(&self, id: u64, mode: Mode, parked: Parked) {
        let mut stopped = self.stopped();
        if *self.mode.borrow() == mode {
            stopped.parked.insert(id, parked);
            self.changed.notify_waiters();
        }
    }

    /// Records that a session will never read again.
    pub(super) fn end(&self, id: u64) {
        self.stopped().ending.insert(id);
        self.changed.notify_waiters();
    }

    /// Removes a session that has ended.
    pub(super) fn forget(&self, id: u64) {
        let mut stopped = self.stopped();
        stopped.parked.remove(&id);
        stopped.ending.remove(&id);
        self.changed.notify_waiters();
    }

    /// Waits until the accept loop has stopped and all sessions are parked. `sessions` is called
    /// again for each check.
    pub(super) async fn all_parked(&self, sessions: impl Fn() -> Vec<u64>) {
        loop {
            let mut changed = pin!(self.changed.notified());
            changed.as_mut().enable();
            // Check the accept loop first, so that the list includes the last accepted session.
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

    /// Takes the connections of all parked sessions. Fails if a connection could not be exported.
    pub(super) fn take_connections(&self) -> io::Result<Vec<ExportedWithProtection>> {
        let parked = std::mem::take(&mut self.stopped().parked);
        parked.into_values().filter_map(Parked::transpose).collect()
    }

    fn stopped(&self) -> MutexGuard<'_, Stopped> {
        self.stopped.lock()
    }
}

#[derive(Debug, Default)]
struct Stopped {
    halts: u64,
    /// The sessions that are parked in the current mode.
    parked: BTreeMap<u64, Parked>,
    /// The sessions that only have to close their connections before they end.
    ending: BTreeSet<u64>,
}
