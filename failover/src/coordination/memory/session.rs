use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::{BoxFuture, ready};
use tokio::sync::mpsc;

use super::{MemoryEnsemble, Request, State};
use crate::coordination::history::{FailoverRecord, History};
use crate::coordination::ledger_api::{Confirmation, Ledger, LedgerError, OperatorRequests, Pause};
use crate::coordination::{Breadcrumb, LockError, LockOwner, LockSession, SessionEvent, SessionId};

/// A session with a [`MemoryEnsemble`].
#[derive(Debug)]
pub struct MemorySession {
    ensemble: MemoryEnsemble,
    id: SessionId,
    timeout: Duration,
    opened: Instant,
    events: Mutex<Option<mpsc::UnboundedReceiver<SessionEvent>>>,
}

type Answer<'a, T> = BoxFuture<'a, Result<T, LockError>>;

impl MemorySession {
    pub(super) fn new(
        ensemble: MemoryEnsemble,
        id: SessionId,
        timeout: Duration,
        events: mpsc::UnboundedReceiver<SessionEvent>,
    ) -> Self {
        let events = Mutex::new(Some(events));
        Self { ensemble, id, timeout, opened: Instant::now(), events }
    }

    fn run_request<T: Send + 'static>(
        &self,
        request: Request,
        change: impl FnOnce(&mut State) -> Result<T, LockError>,
    ) -> Answer<'_, T> {
        Box::pin(ready(self.ensemble.state().carry_out(self.id, request, change)))
    }
}

impl LockSession for MemorySession {
    fn id(&self) -> SessionId {
        self.id
    }

    fn timeout(&self) -> Duration {
        self.timeout
    }

    fn last_contact(&self) -> Instant {
        self.ensemble.state().last_contact(self.id).unwrap_or(self.opened)
    }

    fn last_commit(&self) -> Option<Instant> {
        Some(self.last_contact())
    }

    fn parent_exists(&self) -> Answer<'_, bool> {
        self.run_request(Request::ParentExists, |state| Ok(!state.parent_missing))
    }

    fn create_lock(&self, data: Bytes) -> Answer<'_, ()> {
        self.run_request(Request::CreateLock, |state| state.create_lock(self.id, data))
    }

    fn restore_lock(&self, data: Bytes) -> Answer<'_, ()> {
        self.run_request(Request::CreateLock, |state| state.restore_lock(self.id, data))
    }

    fn stat_lock(&self) -> Answer<'_, Option<LockOwner>> {
        self.run_request(Request::StatLock, |state| Ok(state.stat_lock(self.id)))
    }

    fn read_lock(&self) -> Answer<'_, Option<Bytes>> {
        self.run_request(Request::ReadLock, |state| Ok(state.read_lock()))
    }

    fn read_breadcrumb(&self) -> Answer<'_, Option<Breadcrumb>> {
        self.run_request(Request::ReadBreadcrumb, |state| Ok(state.breadcrumb.clone()))
    }

    fn write_breadcrumb(&self, data: Bytes, expected: Option<i32>) -> Answer<'_, ()> {
        self.run_request(Request::WriteBreadcrumb, |state| {
            let version = match (&state.breadcrumb, expected) {
                (Some(_), None) => return Err(LockError::NodeExists),
                (None, Some(_)) => return Err(LockError::NoNode),
                (None, None) => 0,
                (Some(found), Some(expected)) if found.version == expected => expected + 1,
                (Some(_), Some(_)) => return Err(LockError::BadVersion),
            };
            state.set_breadcrumb(Breadcrumb { data, version });
            Ok(())
        })
    }

    fn delete_breadcrumb(&self, version: i32) -> Answer<'_, ()> {
        self.run_request(Request::DeleteBreadcrumb, |state| match &state.breadcrumb {
            None => Err(LockError::NoNode),
            Some(found) if found.version != version => Err(LockError::BadVersion),
            Some(_) => {
                state.breadcrumb = None;
                Ok(())
            }
        })
    }

    fn mark_lock(&self, data: Bytes) -> Answer<'_, ()> {
        self.run_request(Request::MarkLock, |state| state.mark_lock(data))
    }

    fn take_over(&self, data: Bytes, breadcrumb_version: i32) -> Answer<'_, ()> {
        self.run_request(Request::TakeOver, |state| {
            state.take_over(self.id, data, breadcrumb_version)
        })
    }

    fn events(&self) -> mpsc::UnboundedReceiver<SessionEvent> {
        let events = self.events.lock().unwrap_or_else(PoisonError::into_inner).take();
        events.unwrap_or_else(|| mpsc::unbounded_channel().1)
    }

    fn ledger(&self) -> Arc<dyn Ledger> {
        Arc::new(MemoryLedger::new(self.ensemble.clone(), self.id))
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.ensemble.state().close(self.id);
        Box::pin(ready(()))
    }
}

impl Drop for MemorySession {
    fn drop(&mut self) {
        self.ensemble.state().close(self.id);
    }
}

/// The ledger of a [`MemoryEnsemble`], accessed through one session. Use [`Request::Ledger`] to
/// make its requests fail.
#[derive(Clone, Debug)]
pub struct MemoryLedger {
    ensemble: MemoryEnsemble,
    session: SessionId,
}

/// The stored data.
#[derive(Debug, Default)]
pub(super) struct LedgerData {
    history: History,
    operator_requests: OperatorRequests,
    changed: Arc<tokio::sync::Notify>,
}

type LedgerAnswer<'a, T> = BoxFuture<'a, Result<T, LedgerError>>;

impl MemoryLedger {
    pub(super) fn new(ensemble: MemoryEnsemble, session: SessionId) -> Self {
        Self { ensemble, session }
    }

    fn now<T>(&self, change: impl FnOnce(&mut State) -> T) -> Result<T, LedgerError> {
        let mut state = self.ensemble.state();
        let done = state.carry_out(self.session, Request::Ledger, |state| Ok(change(state)));
        let changed = Arc::clone(&state.kept.changed);
        drop(state);
        changed.notify_waiters();
        done.map_err(|source: LockError| {
            let path = "the ledger".to_owned();
            LedgerError::Znode { what: "use", path, source }
        })
    }

    fn run_request<T: Send + 'static>(
        &self,
        change: impl FnOnce(&mut State) -> T,
    ) -> LedgerAnswer<'_, T> {
        Box::pin(ready(self.now(change)))
    }
}

impl Ledger for MemoryLedger {
    fn record(&self, failover: FailoverRecord) -> LedgerAnswer<'_, ()> {
        self.run_request(|state| {
            state.kept.history.add(failover);
        })
    }

    fn history(&self) -> LedgerAnswer<'_, Vec<FailoverRecord>> {
        self.run_request(|state| state.kept.history.latest_first())
    }

    fn pause(&self, paused: Pause) -> LedgerAnswer<'_, ()> {
        self.run_request(|state| state.kept.operator_requests.paused = Some(paused))
    }

    fn resume(&self) -> LedgerAnswer<'_, bool> {
        self.run_request(|state| state.kept.operator_requests.paused.take().is_some())
    }

    fn paused(&self) -> LedgerAnswer<'_, Option<Pause>> {
        self.run_request(|state| state.kept.operator_requests.paused.clone())
    }

    fn confirm_fenced(&self, confirmation: Confirmation) -> LedgerAnswer<'_, ()> {
        let left = self.now(|state| {
            let mzxid = state.breadcrumb_mzxid();
            if mzxid != Some(confirmation.breadcrumb_mzxid) {
                return Err(LedgerError::BreadcrumbChanged);
            }
            state.kept.operator_requests.confirmation = Some(confirmation);
            Ok(())
        });
        Box::pin(ready(left.flatten()))
    }

    fn confirmation(&self) -> LedgerAnswer<'_, Option<Confirmation>> {
        self.run_request(|state| state.kept.operator_requests.confirmation.clone())
    }

    fn take_confirmation(&self, version: i32) -> LedgerAnswer<'_, Option<Confirmation>> {
        self.run_request(move |state| {
            let mzxid = state.breadcrumb_mzxid();
            let is_asked = state.breadcrumb.as_ref().is_some_and(|found| found.version == version);
            let left = &mut state.kept.operator_requests.confirmation;
            left.take_if(|left| is_asked && mzxid == Some(left.breadcrumb_mzxid))
        })
    }

    fn changed(&self, seen: OperatorRequests) -> LedgerAnswer<'_, OperatorRequests> {
        Box::pin(async move {
            loop {
                let changed = Arc::clone(&self.ensemble.state().kept.changed);
                let mut notified = std::pin::pin!(changed.notified());
                notified.as_mut().enable();
                let now = self.ensemble.state().kept.operator_requests.clone();
                if now != seen {
                    return Ok(now);
                }
                notified.await;
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::coordination::{LockService, LockSession};
    use crate::types::NameNodeId;

    const DATA: Bytes = Bytes::from_static(b"nn1");

    async fn open(ensemble: &MemoryEnsemble) -> std::sync::Arc<dyn LockSession> {
        ensemble.open().await.unwrap()
    }

    fn ensemble() -> MemoryEnsemble {
        MemoryEnsemble::new(Duration::from_secs(4))
    }

    #[tokio::test]
    async fn the_lock_ends_with_its_session_and_watchers_are_notified_once() {
        let ensemble = ensemble();
        let (one, two) = (open(&ensemble).await, open(&ensemble).await);
        one.create_lock(DATA).await.unwrap();
        assert_eq!(two.create_lock(DATA).await, Err(LockError::NodeExists));
        assert_eq!(two.stat_lock().await.unwrap().unwrap().session, one.id());
        let mut notified = two.events();
        one.close().await;
        assert_eq!(notified.try_recv(), Ok(SessionEvent::LockDeleted));
        one.create_lock(DATA).await.unwrap_err();
        two.create_lock(DATA).await.unwrap();
        assert!(notified.try_recv().is_err(), "the watch was used up");
    }

    #[tokio::test]
    async fn disconnected_session_keeps_its_lock_until_it_expires() {
        let ensemble = ensemble();
        let one = open(&ensemble).await;
        one.create_lock(DATA).await.unwrap();
        ensemble.disconnect(one.id());
        assert_eq!(one.stat_lock().await, Err(LockError::ConnectionLoss));
        assert_eq!(ensemble.lock().unwrap().0, one.id());
        ensemble.expire(one.id());
        assert_eq!(ensemble.lock(), None);
        assert_eq!(one.stat_lock().await, Err(LockError::SessionExpired));
        let mut notified = one.events();
        assert_eq!(notified.recv().await, Some(SessionEvent::Disconnected));
        assert_eq!(notified.recv().await, Some(SessionEvent::Expired));
        assert_eq!(notified.recv().await, None);
    }

    #[tokio::test]
    async fn lock_is_created_even_if_the_response_is_lost() {
        let ensemble = ensemble();
        let one = open(&ensemble).await;
        ensemble.lose_next_answer(Request::CreateLock);
        assert_eq!(one.create_lock(DATA).await, Err(LockError::ConnectionLoss));
        assert_eq!(one.stat_lock().await.unwrap().unwrap().session, one.id());
        ensemble.fail_next(Request::WriteBreadcrumb, LockError::NoAuth);
        assert_eq!(one.write_breadcrumb(DATA, None).await, Err(LockError::NoAuth));
        assert_eq!(ensemble.breadcrumb(), None);
    }

    #[tokio::test]
    async fn a_breadcrumb_is_replaced_and_deleted_by_version_only() {
        let ensemble = ensemble();
        let one = open(&ensemble).await;
        one.write_breadcrumb(DATA, None).await.unwrap();
        assert_eq!(one.write_breadcrumb(DATA, None).await, Err(LockError::NodeExists));
        one.write_breadcrumb(DATA, Some(0)).await.unwrap();
        assert_eq!(one.write_breadcrumb(DATA, Some(0)).await, Err(LockError::BadVersion));
        assert_eq!(one.delete_breadcrumb(0).await, Err(LockError::BadVersion));
        one.delete_breadcrumb(1).await.unwrap();
        assert_eq!(one.read_breadcrumb().await, Ok(None));
    }

    async fn with_session() -> (MemoryEnsemble, Arc<dyn LockSession>) {
        let ensemble = MemoryEnsemble::new(Duration::from_secs(10));
        let session = ensemble.open().await.unwrap();
        (ensemble, session)
    }

    fn pause(why: &str) -> Pause {
        Pause { by: "ann@nn01".to_owned(), at_ms: 1, why: why.to_owned() }
    }

    fn sample_confirmation(ensemble: &MemoryEnsemble) -> Confirmation {
        Confirmation {
            by: "ann@nn01".to_owned(),
            at_ms: 1,
            why: String::new(),
            namenode: NameNodeId::new("ns", "nn1"),
            breadcrumb_version: ensemble.breadcrumb().unwrap().version,
            breadcrumb_mzxid: ensemble.breadcrumb_mzxid().unwrap(),
        }
    }

    #[tokio::test]
    async fn a_pause_is_seen_by_other_sessions() {
        let (ensemble, session) = with_session().await;
        let other = ensemble.open().await.unwrap().ledger();
        let waiting = tokio::spawn(async move { other.changed(OperatorRequests::default()).await });
        session.ledger().pause(pause("disks")).await.unwrap();
        assert_eq!(waiting.await.unwrap().unwrap().paused, Some(pause("disks")));
        assert_eq!(session.ledger().resume().await, Ok(true));
        assert_eq!(session.ledger().resume().await, Ok(false));
    }

    #[tokio::test]
    async fn a_confirmation_is_taken_once_and_only_for_its_breadcrumb() {
        let (ensemble, session) = with_session().await;
        let ledger = session.ledger();
        ensemble.set_breadcrumb("nn1");
        ledger.confirm_fenced(sample_confirmation(&ensemble)).await.unwrap();
        assert_eq!(ledger.take_confirmation(1).await, Ok(None), "another version");
        assert!(ledger.take_confirmation(0).await.unwrap().is_some());
        assert_eq!(ledger.take_confirmation(0).await, Ok(None), "it was used");

        let old = sample_confirmation(&ensemble);
        ledger.confirm_fenced(old.clone()).await.unwrap();
        session.delete_breadcrumb(0).await.unwrap();
        session.write_breadcrumb("nn1".into(), None).await.unwrap();
        assert_eq!(ledger.take_confirmation(0).await, Ok(None), "version 0 of another breadcrumb");
        assert_eq!(ledger.confirm_fenced(old).await, Err(LedgerError::BreadcrumbChanged));
    }

    #[tokio::test]
    async fn calls_fail_on_a_disconnected_session() {
        let (ensemble, session) = with_session().await;
        ensemble.disconnect(session.id());
        assert!(session.ledger().pause(pause("")).await.is_err());
        ensemble.reconnect(session.id());
        assert_eq!(session.ledger().paused().await, Ok(None));
    }
}
