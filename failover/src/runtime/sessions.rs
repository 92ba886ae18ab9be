//! The controller's ZooKeeper sessions.
//!
//! A new session takes over the lock of an earlier session in one transaction, as
//! `docs/design/failover.md` explains. These alternatives were rejected:
//!
//! - Resume the old session, with a session password stored on disk. The password would be an
//!   additional secret to protect, and it would have to be written to disk before the controller
//!   crashes.
//! - Wait for the old session to expire. The standby's controller waits for the same event, and
//!   wins the lock half of the time.
//! - Delete the lock, and then create it in a second request. The standby's controller is notified
//!   of the deletion, and can take the lock between the two requests.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hadoop_process::task;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use super::handle::{Input, Inputs};
use super::namenodes::NameNodes;
use crate::election::{Event, HeldLock, LockError, SessionEvent, SessionSeq};
use crate::zookeeper::{ZooKeeperLock, ZooKeeperSession};

/// The ZooKeeper sessions: the current session, any session that is being opened, and any sessions
/// that are being closed.
pub(super) struct Sessions {
    lock: Arc<ZooKeeperLock>,
    inputs: Inputs,
    opening: BTreeMap<SessionSeq, AbortOnDropHandle<()>>,
    open: BTreeMap<SessionSeq, Open>,
    closing: watch::Sender<usize>,
}

struct Open {
    session: Arc<ZooKeeperSession>,
    opened: Instant,
    /// The last contact that was reported to the engine.
    reported_contact: Instant,
    calls: mpsc::UnboundedSender<BoxFuture<'static, Input>>,
}

impl Sessions {
    pub(super) fn new(lock: Arc<ZooKeeperLock>, inputs: Inputs) -> Self {
        let closing = watch::channel(0).0;
        Self { lock, inputs, opening: BTreeMap::new(), open: BTreeMap::new(), closing }
    }

    pub(super) fn start_opening(&mut self, no: SessionSeq) {
        let lock = Arc::clone(&self.lock);
        let inputs = self.inputs.clone();
        let task = task::spawn(async move {
            let opened = lock.open().await;
            let _ = inputs.send(Input::Opened(no, opened));
        });
        self.opening.insert(no, AbortOnDropHandle::new(task));
    }

    /// Adds an open session. If the engine has abandoned the session in the meantime, it will issue
    /// a command to close the session.
    pub(super) fn opened(&mut self, no: SessionSeq, session: Arc<ZooKeeperSession>) {
        self.opening.remove(&no);
        let (calls, queued) = mpsc::unbounded_channel();
        task::spawn(deliver_in_order(no, session.events(), queued, self.inputs.clone()));
        let opened = Instant::now();
        let reported_contact = session.last_contact().into();
        self.open.insert(no, Open { session, opened, reported_contact, calls });
    }

    /// Runs a call after all earlier calls of an open session.
    pub(super) fn enqueue(&self, no: SessionSeq, call: BoxFuture<'static, Input>) {
        if let Some(open) = self.open.get(&no) {
            // The receiver lives as long as this sender.
            let _ = open.calls.send(call);
        }
    }

    pub(super) fn not_opened(&mut self, no: SessionSeq) {
        self.opening.remove(&no);
    }

    pub(super) fn close(&mut self, no: SessionSeq) {
        self.opening.remove(&no);
        let Some(open) = self.open.remove(&no) else { return };
        self.closing.send_modify(|count| *count += 1);
        let closing = self.closing.clone();
        task::spawn(async move {
            open.session.close().await;
            closing.send_modify(|count| *count -= 1);
        });
    }

    /// Abandons the session without closing it, so its lock stays until the ensemble expires the
    /// session. The session is leaked deliberately, because the process is about to exit.
    pub(super) fn detach(&mut self, no: SessionSeq) {
        if let Some(open) = self.open.remove(&no) {
            std::mem::forget(open.session);
        }
    }

    pub(super) fn find(&self, no: SessionSeq) -> Option<Arc<ZooKeeperSession>> {
        self.open.get(&no).map(|open| Arc::clone(&open.session))
    }

    /// Returns the session in use.
    pub(super) fn current(&self) -> Option<Arc<ZooKeeperSession>> {
        self.current_with_start().map(|(session, _)| session)
    }

    /// Returns the session in use, and the time when it was opened.
    pub(super) fn current_with_start(&self) -> Option<(Arc<ZooKeeperSession>, Instant)> {
        let (_, open) = self.open.last_key_value()?;
        Some((Arc::clone(&open.session), open.opened))
    }

    /// Returns the latest contact with the ensemble, unless it has already been reported to the
    /// engine.
    pub(super) fn new_contact(&mut self) -> Option<(SessionSeq, Instant)> {
        let mut last = self.open.last_entry()?;
        let contact = Instant::from(last.get().session.last_contact());
        if contact <= last.get().reported_contact {
            return None;
        }
        last.get_mut().reported_contact = contact;
        Some((*last.key(), contact))
    }

    /// Completes when all sessions that are being closed have ended.
    pub(super) fn closed(&self) -> impl Future<Output = ()> + Send + 'static {
        let mut closing = self.closing.subscribe();
        async move {
            let _ = closing.wait_for(|count| *count == 0).await;
        }
    }

    pub(super) fn is_closing(&self) -> bool {
        *self.closing.borrow() > 0
    }
}

/// Runs the calls of a session one after another, and passes their responses and the session's
/// events to the event loop. Events go first, so a response never overtakes an event that preceded
/// it.
async fn deliver_in_order(
    no: SessionSeq,
    mut events: mpsc::UnboundedReceiver<SessionEvent>,
    mut calls: mpsc::UnboundedReceiver<BoxFuture<'static, Input>>,
    inputs: Inputs,
) {
    let report = |event| drop(inputs.send(Input::Event(Event::Session(no, event))));
    loop {
        let mut next_response = pin!(async { Some(calls.recv().await?.await) });
        let response = loop {
            tokio::select! {
                biased;
                () = inputs.closed() => return,
                Some(event) = events.recv() => report(event),
                response = &mut next_response => break response,
            }
        };
        let Some(response) = response else { return };
        // Another thread may have queued an event and the response since the events were polled.
        std::iter::from_fn(|| events.try_recv().ok()).for_each(report);
        let _ = inputs.send(response);
    }
}

/// Reads a lock that another session holds. Further reads are skipped once the lock turns out not
/// to be this controller's, which is the usual case for a standby.
pub(super) async fn read_held_lock(
    session: &ZooKeeperSession,
    own: &Bytes,
) -> Result<HeldLock, LockError> {
    let data = session.read_lock().await?;
    let is_own = data.as_ref() == Some(own);
    let breadcrumb = if is_own { session.read_breadcrumb().await? } else { None };
    Ok(HeldLock { data, breadcrumb, is_namenode_active: false })
}

/// Takes over the previous process's lock at startup, if the NameNode accepts connections but does
/// not respond. The engine requests the lock only after a health check has passed, so the lock
/// would expire during a GC pause or a slow transition, and the NameNode would be killed. The
/// health monitor still releases the lock if the NameNode stays silent. The transaction is safe for
/// the reasons given in the engine's `lock_takeover`, which do not depend on the NameNode's state.
/// The engine's model checks this takeover for every state of the NameNode.
///
/// The new lock stays unmarked until the NameNode responds and is reactivated. Otherwise a
/// controller that always crashes before its health check times out would hold the lock of a hung
/// NameNode forever.
pub(crate) async fn keep_lock_of_silent_namenode(
    session: &Arc<ZooKeeperSession>,
    namenodes: &NameNodes,
    data: Bytes,
) -> Result<(), LockError> {
    let held = read_held_lock(session.as_ref(), &data).await?;
    let Some(version) = held.own_breadcrumb_version(&data) else { return Ok(()) };
    if namenodes.is_own_silent().await {
        match session.take_over(data, version).await {
            Ok(()) => info!(
                "took over the lock from the previous process; waiting for the NameNode to respond"
            ),
            Err(LockError::BadVersion | LockError::NoNode) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Marks the lock, so that the next process can take it over. Without the mark, a restart of the
/// controller causes a failover.
pub(super) async fn mark(session: Arc<ZooKeeperSession>, data: Bytes) {
    match session.mark_lock(data).await {
        // The lock is already marked, or has been lost. A loss is reported as an event.
        Ok(()) | Err(LockError::BadVersion | LockError::NoNode) => {}
        Err(error) => {
            warn!(
                "cannot mark the lock for takeover, so restarting this controller may cause a \
                 failover: {error}"
            );
        }
    }
}
