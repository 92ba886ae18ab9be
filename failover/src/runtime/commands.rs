use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use hadoop_process::task;
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::divergence::DivergenceWatch;
use super::fence_attempt::Fencing;
use super::handle::{Input, Inputs, Reply};
use super::namenodes::{NameNodes, PromotionError};
use super::operator_watch;
use super::sessions::{Sessions, mark, read_held_lock};
use super::takeover_delay::TakeoverDelay;
use crate::clock::since_boot;
use crate::election::{
    ActiveNameNodes, Answer, Call, CallId, Command, Event, LockError, Observed, Refusal, RequestId,
    SessionSeq, Status, SurveyPurpose,
};
use crate::namenode::ThreadDump;
use crate::types::ServiceState;
use crate::zookeeper::{ZooKeeperLock, ZooKeeperSession};

/// The timeout for the local NameNode to report its state. If the timeout expires, the failover
/// continues with the state unknown.
const OWN_STATE_TIMEOUT: Duration = Duration::from_secs(1);

/// Executes the engine's commands. The calls of a ZooKeeper session run one after another, and
/// every other call runs in its own task.
pub(super) struct Executor {
    pub(super) sessions: Sessions,
    pub(super) requests: PendingRequests,
    pub(super) calls: BTreeMap<CallId, AbortOnDropHandle<()>>,
    pub(super) inputs: Inputs,
    pub(super) namenodes: Arc<NameNodes>,
    pub(super) takeover_delay: TakeoverDelay,
    pub(super) divergence: DivergenceWatch,
    /// The data that this controller writes into the lock.
    data: Bytes,
    dump: Option<AbortOnDropHandle<()>>,
}

impl Executor {
    pub(super) fn new(
        lock: Arc<ZooKeeperLock>,
        namenodes: NameNodes,
        inputs: Inputs,
        data: Bytes,
    ) -> Self {
        Self {
            sessions: Sessions::new(lock, inputs.clone()),
            requests: PendingRequests::default(),
            calls: BTreeMap::new(),
            divergence: DivergenceWatch::new(&namenodes, &inputs),
            inputs,
            namenodes: Arc::new(namenodes),
            takeover_delay: TakeoverDelay::default(),
            data,
            dump: None,
        }
    }

    /// Executes a command. `status` is the state of the engine that has issued the command.
    pub(super) fn carry_out(&mut self, command: Command, status: &Status) {
        match command {
            Command::OpenSession(no) => self.sessions.start_opening(no),
            Command::CloseSession(no) => self.sessions.close(no),
            Command::DetachSession(no) => self.sessions.detach(no),
            Command::Call(no, call) => self.call(no, call, status),
            Command::AbortFence(call) | Command::Cancel(call) => drop(self.calls.remove(&call)),
            Command::MarkLock(no) => {
                if let Some(session) = self.sessions.find(no) {
                    task::spawn(mark(session, self.data.clone()));
                }
            }
            Command::MeasureWait(wait) => self.takeover_delay.note_wait(Instant::now(), wait),
            Command::DumpStacks => self.dump_stacks(),
            Command::Reply(request, result) => self.reply(request, result),
            // Handled by the event loop.
            Command::SetTimer(..) | Command::Exit { .. } => {}
        }
    }

    fn call(&mut self, no: CallId, call: Call, status: &Status) {
        let namenodes = Arc::clone(&self.namenodes);
        match call {
            Call::CreateLock(session, data) => self.create_lock(no, session, data),
            Call::StatLock(session) => self.stat_lock(no, session, status),
            Call::ReadLock(seq) => {
                self.request(no, seq, Answer::LockData, async |session| session.read_lock().await);
            }
            Call::ReadBreadcrumb(session) => {
                self.read_breadcrumb(no, session, status.stuck.is_some());
            }
            Call::WriteBreadcrumb { session, data, expected } => {
                self.request(no, session, Answer::BreadcrumbWritten, async move |session| {
                    session.write_breadcrumb(data, expected).await
                });
            }
            Call::DeleteBreadcrumb { session, version } => {
                self.request(no, session, Answer::BreadcrumbDeleted, async move |session| {
                    session.delete_breadcrumb(version).await
                });
            }
            Call::Fence { node, force_starting } => {
                let session = self.sessions.current();
                let delay = self.takeover_delay.at(Instant::now());
                let locked_at = since_boot();
                let inputs = self.inputs.clone();
                let fencing =
                    Fencing { namenodes, node, force_starting, session, locked_at, delay, inputs };
                self.spawn(no, async move {
                    let (outcome, tried) = fencing.run().await;
                    (Answer::Fence(outcome), Some(tried))
                });
            }
            Call::Survey(purpose) => self.survey(no, purpose),
            Call::RequestTakeover(standby) => {
                self.spawn(no, async move { (namenodes.ask_to_take_over(&standby).await, None) });
            }
            Call::FindActive => self.find_active(no, false),
            Call::FindHealthyActive => self.find_active(no, true),
            Call::ListActives(session) => self.list_actives(no, session),
            Call::RestoreLock(session, data) => {
                self.request(no, session, Answer::LockCreated, async move |session| {
                    session.restore_lock(data).await
                });
            }
            Call::TakeOverLock { session, data, breadcrumb_version } => {
                self.request(no, session, Answer::LockTakenOver, async move |session| {
                    session.take_over(data, breadcrumb_version).await
                });
            }
            Call::TransitionToActive => self.promote(no),
            Call::TransitionToStandby => {
                self.spawn(no, async move { (namenodes.stand_by().await, None) });
            }
            Call::CedeActive { peer, zkfc_port, period_ms } => self.spawn(no, async move {
                (namenodes.ask_to_cede(&peer, zkfc_port, period_ms).await, None)
            }),
        }
    }

    /// Checks the lock's owner. If the local NameNode is active, this also checks whether the owner
    /// is an earlier session of this controller.
    fn stat_lock(&mut self, no: CallId, seq: SessionSeq, status: &Status) {
        let data = self.data.clone();
        let inputs = self.inputs.clone();
        let is_active =
            [status.reported, Some(status.service_state)].contains(&Some(ServiceState::Active));
        self.request(no, seq, Answer::LockOwner, async move |session| {
            let owner = session.stat_lock().await?.map(|owner| owner.session);
            if let Some(other) = owner.filter(|owner| is_active && *owner != session.id())
                && session.read_lock().await? == Some(data)
            {
                let _ = inputs.send(Input::Event(Event::EarlierSession(other)));
            }
            Ok(owner)
        });
    }

    fn find_active(&mut self, no: CallId, must_be_healthy: bool) {
        let namenodes = Arc::clone(&self.namenodes);
        self.spawn_input(no, async move {
            match namenodes.other_active().await {
                Observed::Known(Some(active))
                    if must_be_healthy && namenodes.reports_bad_health(&active).await =>
                {
                    Input::Answered(no, Answer::OtherActive(None), None)
                }
                Observed::Known(active) => Input::Answered(no, Answer::OtherActive(active), None),
                Observed::Unknown => Input::Event(Event::ActiveUnknown(no)),
            }
        });
    }

    fn promote(&mut self, no: CallId) {
        let namenodes = Arc::clone(&self.namenodes);
        let session = self.sessions.current();
        self.spawn_input(no, async move {
            let result = match namenodes.activate(session).await {
                Ok(()) => Ok(()),
                Err(PromotionError::Failed(why)) => Err(why),
                Err(PromotionError::NotSent(why)) => {
                    return Input::Event(Event::PromotionNotSent(no, why));
                }
                Err(PromotionError::TimedOut(why)) => {
                    return Input::Event(Event::PromotionTimedOut(no, why));
                }
            };
            Input::Answered(no, Answer::Transition(result), None)
        });
    }

    fn survey(&mut self, no: CallId, purpose: SurveyPurpose) {
        let namenodes = Arc::clone(&self.namenodes);
        let session = self.sessions.current();
        let divergence = self.divergence.before(purpose);
        self.spawn_input(no, async move {
            let (survey, ()) =
                tokio::join!(namenodes.survey(purpose, session.as_deref()), divergence);
            Input::Answered(no, Answer::Survey(survey), None)
        });
    }

    /// Requests the lock, and describes the lock if another session holds it.
    fn create_lock(&mut self, no: CallId, seq: SessionSeq, data: Bytes) {
        let namenodes = Arc::clone(&self.namenodes);
        let answer = |result: Result<_, _>| match result {
            Ok(Some(held)) => Answer::LockHeld(held),
            created => Answer::LockCreated(created.map(drop)),
        };
        self.request(no, seq, answer, async move |session| {
            let created = session.create_lock(data.clone()).await;
            if created != Err(LockError::NodeExists) {
                return created.map(|()| None);
            }
            let mut held = read_held_lock(session.as_ref(), &data).await;
            if let Ok(held) = &mut held
                && held.own_breadcrumb_version(&data).is_some()
            {
                held.is_namenode_active = namenodes.is_own_active().await;
            }
            Ok(Some(held))
        });
    }

    fn list_actives(&mut self, no: CallId, session: SessionSeq) {
        let namenodes = Arc::clone(&self.namenodes);
        self.request(no, session, Answer::Actives, async move |_| {
            let (own, other) = tokio::join!(namenodes.own_state(), namenodes.other_active());
            Ok(ActiveNameNodes { has_own: own == Some(ServiceState::Active), other })
        });
    }

    /// Reads the breadcrumb and the state of the local NameNode. The state is needed for two
    /// reasons: the NameNode may have become an observer since its last health check, and the
    /// meaning of a missing breadcrumb depends on whether the NameNode is active.
    ///
    /// If fencing is stuck, this also checks whether an operator has confirmed that the old active
    /// NameNode is down. An attempt that fails immediately closes its session before the watch on
    /// the ledger can report such a confirmation.
    fn read_breadcrumb(&mut self, no: CallId, session: SessionSeq, is_stuck: bool) {
        let namenodes = Arc::clone(&self.namenodes);
        let inputs = self.inputs.clone();
        self.request(no, session, Answer::Breadcrumb, async move |session| {
            let own = timeout(OWN_STATE_TIMEOUT, namenodes.own_state());
            let (read, own) = tokio::join!(session.read_breadcrumb(), own);
            if let Ok(Some(breadcrumb)) = &read
                && is_stuck
            {
                operator_watch::take_confirmation(session.ledger(), breadcrumb.version, &inputs)
                    .await;
            }
            if let Ok(Some(state)) = own {
                let _ = inputs.send(Input::Event(Event::Reported(state)));
            }
            read
        });
    }

    /// Sends a request in a session. A session that has been closed in the meantime counts as
    /// expired.
    fn request<T: 'static, R>(
        &mut self,
        no: CallId,
        session: SessionSeq,
        answer: fn(Result<T, LockError>) -> Answer,
        request: impl FnOnce(Arc<ZooKeeperSession>) -> R,
    ) where
        R: Future<Output = Result<T, LockError>> + Send + 'static,
    {
        let request = self.sessions.find(session).map(request).ok_or(LockError::SessionExpired);
        let is_open = request.is_ok();
        let call = async move { Input::Answered(no, answer(async { request?.await }.await), None) };
        if is_open {
            self.sessions.enqueue(session, Box::pin(failing_on_panic(no, call)));
        } else {
            self.spawn_input(no, call);
        }
    }

    fn spawn(
        &mut self,
        no: CallId,
        call: impl Future<Output = (Answer, Option<String>)> + Send + 'static,
    ) {
        // The future of a fencing attempt is large, and each wrapper would copy it on the stack.
        let call = Box::pin(call);
        self.spawn_input(no, async move {
            let (answer, tried) = call.await;
            Input::Answered(no, answer, tried)
        });
    }

    fn spawn_input(&mut self, no: CallId, call: impl Future<Output = Input> + Send + 'static) {
        let inputs = self.inputs.clone();
        let task = task::spawn(async move {
            let _ = inputs.send(failing_on_panic(no, call).await);
        });
        self.calls.insert(no, AbortOnDropHandle::new(task));
    }

    fn dump_stacks(&mut self) {
        if self.dump.as_ref().is_some_and(|dump| !dump.is_finished()) {
            return;
        }
        let servers = self.namenodes.thread_dumps();
        let task = task::spawn(async move { ThreadDump::log_first(&servers).await });
        self.dump = Some(AbortOnDropHandle::new(task));
    }

    /// Sends the reply only after the lock has been released, because callers of `cedeActive`
    /// expect the lock to be free when the call returns.
    fn reply(&mut self, request: RequestId, result: Result<(), Refusal>) {
        let Some(reply) = self.requests.take(request) else { return };
        if !self.sessions.is_closing() {
            // A caller that has disconnected needs no reply.
            return drop(reply.send(result));
        }
        let closed = self.sessions.closed();
        task::spawn(async move {
            closed.await;
            let _ = reply.send(result);
        });
    }
}

/// Runs a call. A call that panics never gets a response, which is fatal, as in Hadoop's ZKFC.
async fn failing_on_panic(no: CallId, call: impl Future<Output = Input>) -> Input {
    let failed = |_| Input::Event(Event::HealthMonitorFailed(format!("call {} panicked", no.0)));
    AssertUnwindSafe(call).catch_unwind().await.unwrap_or_else(failed)
}

/// The callers that are waiting for a reply, by request ID.
#[derive(Default)]
pub(super) struct PendingRequests {
    last: u64,
    waiting: BTreeMap<RequestId, Reply>,
}

impl PendingRequests {
    pub(super) fn add(&mut self, reply: Reply) -> RequestId {
        self.last += 1;
        let request = RequestId(self.last);
        self.waiting.insert(request, reply);
        request
    }

    /// Removes a request whose caller no longer waits.
    pub(super) fn take_abandoned(&mut self) -> Option<RequestId> {
        self.waiting.extract_if(.., |_, reply| reply.is_closed()).next().map(|(request, _)| request)
    }

    pub(super) fn take(&mut self, request: RequestId) -> Option<Reply> {
        self.waiting.remove(&request)
    }
}
