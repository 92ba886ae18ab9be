//! An in-memory lock and breadcrumb for tests. A test can disconnect, reconnect and expire any
//! session, and can make any request fail.

mod session;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::{BoxFuture, ready};
use session::LedgerData;
use tokio::sync::mpsc;

use super::{Breadcrumb, LockError, LockOwner, LockService, LockSession, SessionEvent, SessionId};

pub use session::{MemoryLedger, MemorySession};

/// An in-memory ensemble. Clones share the same state.
#[derive(Clone, Debug)]
pub struct MemoryEnsemble {
    timeout: Duration,
    state: Arc<Mutex<State>>,
}

impl MemoryEnsemble {
    /// Creates an ensemble whose sessions report this [`LockSession::timeout`]. Sessions expire
    /// only through [`MemoryEnsemble::expire`].
    pub fn new(timeout: Duration) -> Self {
        Self { timeout, state: Arc::default() }
    }

    /// Expires the session: its lock is deleted and the client is notified.
    pub fn expire(&self, session: SessionId) {
        let mut state = self.state();
        state.end(session);
        state.notify(session, SessionEvent::Expired);
        state.sessions.remove(&session);
    }

    /// Notifies the client that its session has expired, but does not delete its lock. This
    /// simulates a leader that loses its quorum, after which the next leader expires the session
    /// one timeout later.
    pub fn report_expiry(&self, session: SessionId) {
        let mut state = self.state();
        state.notify(session, SessionEvent::Expired);
        state.sessions.remove(&session);
    }

    /// Disconnects the session: its requests are not carried out and return `ConnectionLoss`.
    pub fn disconnect(&self, session: SessionId) {
        let mut state = self.state();
        if let Some(found) = state.sessions.get_mut(&session) {
            found.connected = false;
        }
        state.notify(session, SessionEvent::Disconnected);
    }

    /// Reconnects the session, and reports any change to the lock that the session has missed.
    pub fn reconnect(&self, session: SessionId) {
        let mut state = self.state();
        let Some(found) = state.sessions.get_mut(&session) else { return };
        (found.connected, found.last_contact) = (true, Instant::now());
        let missed = std::mem::take(&mut found.missed_a_change);
        state.notify(session, SessionEvent::Connected);
        if missed {
            state.notify(session, SessionEvent::LockChanged);
        }
    }

    /// Deletes all data of the ensemble and ends every session.
    pub fn lose_data(&self) {
        let sessions = self.sessions();
        let mut state = self.state();
        state.parent_missing = true;
        (state.breadcrumb, state.kept) = (None, LedgerData::default());
        drop(state);
        sessions.into_iter().for_each(|session| self.expire(session));
    }

    /// Clears the znode of the nameservice and creates it again, as an operator would.
    pub fn format(&self) {
        let mut state = self.state();
        (state.parent_missing, state.breadcrumb) = (false, None);
        state.delete_lock();
    }

    /// Refuses the credentials of the session, which ends it.
    pub fn refuse_credentials(&self, session: SessionId) {
        let mut state = self.state();
        state.end(session);
        state.notify(session, SessionEvent::AuthFailed);
        state.sessions.remove(&session);
    }

    /// Makes the next request of this kind fail without executing it. Further calls apply to the
    /// subsequent requests.
    pub fn fail_next(&self, request: Request, error: LockError) {
        self.state().add_fault(request, Fault { error, is_carried_out: false });
    }

    /// Executes the next request of this kind but drops its response, so that the client sees
    /// `ConnectionLoss`.
    pub fn lose_next_answer(&self, request: Request) {
        let error = LockError::ConnectionLoss;
        self.state().add_fault(request, Fault { error, is_carried_out: true });
    }

    /// Sets whether the znode of the nameservice exists. Initially it exists.
    pub fn set_parent_exists(&self, exists: bool) {
        self.state().parent_missing = !exists;
    }

    /// Deletes the lock, as an operator with `zkCli` would.
    pub fn delete_lock(&self) {
        self.state().delete_lock();
    }

    /// Whether the lock is marked.
    pub fn is_marked(&self) -> bool {
        self.state().lock.as_ref().is_some_and(|(owner, _)| owner.version > 0)
    }

    /// Returns the owner of the lock and the lock's data.
    pub fn lock(&self) -> Option<(SessionId, Bytes)> {
        self.state().lock.as_ref().map(|(owner, data)| (owner.session, data.clone()))
    }

    /// Returns the breadcrumb.
    pub fn breadcrumb(&self) -> Option<Breadcrumb> {
        self.state().breadcrumb.clone()
    }

    /// Stores a breadcrumb, as if an earlier controller had written it.
    pub fn set_breadcrumb(&self, data: impl Into<Bytes>) {
        self.state().set_breadcrumb(Breadcrumb { data: data.into(), version: 0 });
    }

    /// Returns the transaction that wrote the breadcrumb.
    pub fn breadcrumb_mzxid(&self) -> Option<i64> {
        self.state().breadcrumb_mzxid()
    }

    /// Returns the live sessions.
    pub fn sessions(&self) -> Vec<SessionId> {
        self.state().sessions.keys().copied().collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn open_now(&self) -> Result<Arc<dyn LockSession>, LockError> {
        let mut state = self.state();
        let fault = state.take_fault(Request::Open);
        if let Some(fault) = fault {
            return Err(fault.error);
        }
        let (sender, events) = mpsc::unbounded_channel();
        let id = state.add_session(sender);
        drop(state);
        Ok(Arc::new(MemorySession::new(self.clone(), id, self.timeout, events)))
    }
}

impl LockService for MemoryEnsemble {
    fn open(&self) -> BoxFuture<'_, Result<Arc<dyn LockSession>, LockError>> {
        Box::pin(ready(self.open_now()))
    }
}

/// The kinds of requests that can be made to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Request {
    /// Opening a session.
    Open,
    /// Checking whether the parent exists.
    ParentExists,
    /// Taking the lock.
    CreateLock,
    /// Marking the lock.
    MarkLock,
    /// Taking the lock from another session.
    TakeOver,
    /// Checking the owner of the lock.
    StatLock,
    /// Reading the lock.
    ReadLock,
    /// Reading the breadcrumb.
    ReadBreadcrumb,
    /// Creating or replacing the breadcrumb.
    WriteBreadcrumb,
    /// Deleting the breadcrumb.
    DeleteBreadcrumb,
    /// Using the ledger.
    Ledger,
}

/// The state of the ensemble.
#[derive(Debug, Default)]
struct State {
    last_session: i64,
    zxid: i64,
    sessions: BTreeMap<SessionId, Session>,
    lock: Option<(LockOwner, Bytes)>,
    breadcrumb: Option<Breadcrumb>,
    parent_missing: bool,
    breadcrumb_zxid: i64,
    kept: LedgerData,
    faults: BTreeMap<Request, VecDeque<Fault>>,
}

/// An injected failure of a request. The request may be executed despite the failure.
#[derive(Clone, Debug)]
struct Fault {
    error: LockError,
    is_carried_out: bool,
}

#[derive(Debug)]
struct Session {
    events: mpsc::UnboundedSender<SessionEvent>,
    last_contact: Instant,
    connected: bool,
    watching: bool,
    missed_a_change: bool,
}

impl State {
    /// Executes a request, unless the session has ended or is disconnected, or an injected fault
    /// prevents execution.
    fn carry_out<T>(
        &mut self,
        session: SessionId,
        request: Request,
        change: impl FnOnce(&mut Self) -> Result<T, LockError>,
    ) -> Result<T, LockError> {
        let found = self.sessions.get_mut(&session).ok_or(LockError::SessionExpired)?;
        if !found.connected {
            return Err(LockError::ConnectionLoss);
        }
        found.last_contact = Instant::now();
        match self.take_fault(request) {
            Some(fault) if fault.is_carried_out => change(self).and(Err(fault.error)),
            Some(fault) => Err(fault.error),
            None => change(self),
        }
    }

    fn create_lock(&mut self, session: SessionId, data: Bytes) -> Result<(), LockError> {
        if self.parent_missing {
            return Err(LockError::NoNode);
        }
        if self.lock.is_some() {
            return Err(LockError::NodeExists);
        }
        self.zxid += 1;
        self.lock = Some((LockOwner { session, version: 0, czxid: self.zxid }, data));
        self.notify_watchers(SessionEvent::LockChanged);
        Ok(())
    }

    fn restore_lock(&mut self, session: SessionId, data: Bytes) -> Result<(), LockError> {
        if std::mem::take(&mut self.parent_missing) {
            self.set_breadcrumb(Breadcrumb { data: data.clone(), version: 0 });
        }
        self.create_lock(session, data)
    }

    fn mark_lock(&mut self, data: Bytes) -> Result<(), LockError> {
        let (owner, _) = self.lock.as_ref().ok_or(LockError::NoNode)?;
        if owner.version != 0 {
            return Err(LockError::BadVersion);
        }
        self.lock = Some((LockOwner { version: LockOwner::MARKED, ..*owner }, data));
        self.notify_watchers(SessionEvent::LockChanged);
        Ok(())
    }

    fn take_over(
        &mut self,
        session: SessionId,
        data: Bytes,
        breadcrumb_version: i32,
    ) -> Result<(), LockError> {
        let (owner, _) = self.lock.as_ref().ok_or(LockError::NoNode)?;
        let breadcrumb = self.breadcrumb.as_ref().ok_or(LockError::NoNode)?;
        if owner.version != LockOwner::MARKED || breadcrumb.version != breadcrumb_version {
            return Err(LockError::BadVersion);
        }
        let version = breadcrumb_version + 1;
        self.set_breadcrumb(Breadcrumb { data: data.clone(), version });
        self.delete_lock();
        self.create_lock(session, data)
    }

    fn stat_lock(&mut self, session: SessionId) -> Option<LockOwner> {
        if let Some(found) = self.sessions.get_mut(&session) {
            found.watching = true;
        }
        self.lock.as_ref().map(|(owner, _)| *owner)
    }

    fn read_lock(&self) -> Option<Bytes> {
        self.lock.as_ref().map(|(_, data)| data.clone())
    }

    fn set_breadcrumb(&mut self, breadcrumb: Breadcrumb) {
        self.zxid += 1;
        self.breadcrumb_zxid = self.zxid;
        self.breadcrumb = Some(breadcrumb);
    }

    fn breadcrumb_mzxid(&self) -> Option<i64> {
        self.breadcrumb.as_ref().map(|_| self.breadcrumb_zxid)
    }

    /// Ends a session in the ensemble without notifying its client.
    fn end(&mut self, session: SessionId) {
        if self.lock.as_ref().is_some_and(|(owner, _)| owner.session == session) {
            self.delete_lock();
        }
    }

    fn close(&mut self, session: SessionId) {
        // A client does not close a session that it believes to have expired.
        if self.sessions.contains_key(&session) {
            self.end(session);
        }
        self.sessions.remove(&session);
    }

    fn last_contact(&self, session: SessionId) -> Option<Instant> {
        self.sessions.get(&session).map(|found| found.last_contact)
    }

    fn delete_lock(&mut self) {
        if self.lock.take().is_some() {
            self.notify_watchers(SessionEvent::LockDeleted);
        }
    }

    fn add_session(&mut self, events: mpsc::UnboundedSender<SessionEvent>) -> SessionId {
        self.last_session += 1;
        let id = SessionId(self.last_session);
        let session = Session {
            events,
            last_contact: Instant::now(),
            connected: true,
            watching: false,
            missed_a_change: false,
        };
        self.sessions.insert(id, session);
        id
    }

    fn add_fault(&mut self, request: Request, fault: Fault) {
        self.faults.entry(request).or_default().push_back(fault);
    }

    fn take_fault(&mut self, request: Request) -> Option<Fault> {
        self.faults.get_mut(&request)?.pop_front()
    }

    fn notify(&self, session: SessionId, event: SessionEvent) {
        if let Some(found) = self.sessions.get(&session) {
            // Ignore a send error: the receiver may have been dropped.
            let _ = found.events.send(event);
        }
    }

    /// Fires each watch once. The watch of a disconnected session fires when the session
    /// reconnects.
    fn notify_watchers(&mut self, event: SessionEvent) {
        for session in self.sessions.values_mut().filter(|session| session.watching) {
            session.watching = false;
            if session.connected {
                let _ = session.events.send(event);
            } else {
                session.missed_a_change = true;
            }
        }
    }
}
