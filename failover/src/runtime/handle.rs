use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use hadoop_health::model::OngoingFailover;
use hadoop_ipc::call::class_name;
use tokio::sync::{mpsc, oneshot};

use super::snapshot::SharedSnapshot;
use crate::election::{Answer, CallId, Event, Refusal, RequestId, SessionSeq, Stop};
use crate::namenode::{HealthReport, SilenceCause, TimedOutCheck};
use crate::rpc::{CallFailure, ControllerCalls, Requester};
use crate::runtime::status::{ControllerStatus, StatusSource};
use crate::types::{ActiveNode, NameNodeId, ServiceState};
use crate::zookeeper::ledger::{Confirmation, FailoverRecord, OperatorRequests, Pause};
use crate::zookeeper::{LockError, ZooKeeperSession};

/// A handle to a running controller. Clones refer to the same controller.
#[derive(Clone)]
pub struct ControllerHandle {
    inputs: Inputs,
    latest: SharedSnapshot,
    own: NameNodeId,
}

/// Holds the inputs that are sent before the controller starts.
pub struct Mailbox {
    pub(super) inputs: Inputs,
    pub(super) received: mpsc::UnboundedReceiver<Input>,
    pub(super) latest: SharedSnapshot,
}

impl ControllerHandle {
    /// Creates the handle, before the controller itself exists.
    pub fn new(own: NameNodeId) -> (Self, Mailbox) {
        let (inputs, received) = mpsc::unbounded_channel();
        let latest = SharedSnapshot::new(own.clone());
        let mailbox = Mailbox { inputs: inputs.clone(), received, latest: latest.clone() };
        (Self { inputs, latest, own }, mailbox)
    }

    /// Returns the state that the engine expects of the local NameNode. The state that the NameNode
    /// reports may differ.
    pub(crate) fn service_state(&self) -> ServiceState {
        self.latest.read().status.service_state
    }

    /// Returns the time since this controller established that no NameNode is active, which is a
    /// lower bound on the length of the outage. Returns `None` if a NameNode is active, or if an
    /// unreachable NameNode might be active.
    pub(crate) fn no_active_for(&self) -> Option<Duration> {
        self.latest.read().no_active_since.map(|since| since.elapsed())
    }

    /// Whether this controller is in the election, but has lost ZooKeeper. A missing session alone
    /// is no evidence, because the controller opens a new session each time it joins.
    pub(crate) fn lacks_zookeeper(&self) -> bool {
        let latest = self.latest.read();
        latest.status.in_election
            && match &latest.session {
                Some((session, _)) => session.validity_left().is_zero(),
                None => latest.has_lost_session,
            }
    }

    /// Whether the local NameNode is known to have transactions that the journal lacks.
    pub(crate) fn has_diverged(&self) -> bool {
        self.latest.read().status.has_diverged
    }

    /// Says what the controller will do about a pending sync of its NameNode, if there is one.
    pub(crate) fn stall_outlook(&self) -> Option<String> {
        self.latest.read().stall_outlook.clone()
    }

    /// Whether the local NameNode still reports a rolling upgrade that the active NameNode has ended.
    pub(crate) fn is_rollback_suspected(&self) -> bool {
        self.latest.read().is_rollback_suspected
    }

    /// Returns the pause of automatic failover, as this controller last read it.
    pub(crate) fn known_pause(&self) -> Option<Pause> {
        self.latest.read().paused.clone()
    }

    /// Tells the history why the pending health check has no response yet.
    pub(crate) fn set_silence_cause(&self, cause: Option<SilenceCause>) {
        self.latest.set_silence_cause(cause);
    }

    /// Reports a health check timeout to the engine.
    pub(crate) fn report_timeout(&self, check: TimedOutCheck) {
        let _ = self.inputs.send(Input::CheckTimedOut(check));
    }

    /// Returns the time since the health monitor last reported a result.
    pub(crate) fn health_report_age(&self) -> Duration {
        self.latest.read().health_reported_at.elapsed()
    }

    /// Asks the controller to stop.
    pub fn stop(&self, stop: Stop) {
        self.send(Event::Stop(stop));
    }

    /// Pauses the controller.
    pub fn pause(&self, caller: String) {
        self.send(Event::Pause { caller });
    }

    /// Resumes the controller.
    pub fn resume(&self, caller: String) {
        self.send(Event::Resume { caller });
    }

    /// Records an operator's confirmation that the old active NameNode is down.
    pub async fn confirm_fenced(&self, node: NameNodeId, caller: String) -> Result<(), Refusal> {
        self.send_request(|request| Event::ConfirmFenced { request, node, caller }).await
    }

    /// Returns the failover to the local NameNode, if one is in progress.
    pub(crate) fn ongoing_failover(&self) -> Option<OngoingFailover> {
        self.latest.read().ongoing()
    }

    fn send(&self, event: Event) {
        // A controller that has exited ignores the event.
        let _ = self.inputs.send(Input::Event(event));
    }

    async fn send_request(
        &self,
        event: impl FnOnce(RequestId) -> Event + Send + 'static,
    ) -> Result<(), Refusal> {
        let (reply, answer) = oneshot::channel();
        // If the controller has exited, the reply channel is dropped.
        let _ = self.inputs.send(Input::Request(Box::new(event), reply));
        answer.await.unwrap_or_else(|_| Err(Refusal::Stopping(self.own.clone())))
    }
}

impl ControllerCalls for ControllerHandle {
    fn cede_active(
        &self,
        millis: i32,
        requester: Requester,
    ) -> BoxFuture<'_, Result<(), CallFailure>> {
        let caller = requester.to_string();
        let answer = self.send_request(move |request| Event::CedeActive {
            request,
            period_ms: millis,
            caller,
        });
        answer.map_err(|refusal| failure(&refusal)).boxed()
    }

    fn graceful_failover(&self, requester: Requester) -> BoxFuture<'_, Result<(), CallFailure>> {
        let caller = requester.to_string();
        let answer = self.send_request(|request| Event::GracefulFailover { request, caller });
        answer.map_err(|refusal| failure(&refusal)).boxed()
    }
}

impl StatusSource for ControllerHandle {
    fn status(&self) -> ControllerStatus {
        self.latest.read().page()
    }

    fn unreported_lock_changes(&self) -> u64 {
        self.latest.read().unreported_lock_changes
    }
}

/// The inputs of the event loop.
pub(super) enum Input {
    /// An attempt to open a session has finished.
    Opened(SessionSeq, Result<Arc<ZooKeeperSession>, LockError>),
    /// An event for the engine.
    Event(Event),
    /// A fencing script starts as soon as the reply has been sent.
    ScriptStarting(oneshot::Sender<()>),
    /// A health check got no response in time.
    CheckTimedOut(TimedOutCheck),
    /// An event whose caller waits for a reply. The event is built from the request ID.
    Request(Box<dyn FnOnce(RequestId) -> Event + Send>, Reply),
    /// A call has returned. For a fencing call, the string describes the attempts.
    Answered(CallId, Answer, Option<String>),
    /// The lock holder, as read from the lock's data.
    LockRead(Option<ActiveNode>),
    /// The operators' requests have changed.
    OperatorRequests(OperatorRequests),
    /// An operator's confirmation that the old active NameNode is down, which this node has claimed
    /// from the ledger.
    Confirmed(Confirmation),
    /// A failover that could not be recorded because ZooKeeper was unreachable.
    Unwritten(FailoverRecord),
    /// A failover record, amended with the failure report from the old active NameNode's
    /// controller.
    Amended(FailoverRecord),
    /// A health report, or `None` if the health monitor has terminated.
    Health(Option<HealthReport>),
    /// A timer or the periodic tick is due.
    Woken,
}

pub(super) type Reply = oneshot::Sender<Result<(), Refusal>>;

/// The sending side of the event loop's input channel. The channel is unbounded, because each
/// source is already limited: requests by the RPC server, events by their session, and responses by
/// the number of calls that the engine makes.
pub(super) type Inputs = mpsc::UnboundedSender<Input>;

/// Returns the exception for the caller of a refused request.
fn failure(refusal: &Refusal) -> CallFailure {
    let text = refusal.to_string();
    match refusal.java_class() {
        class_name::IO => CallFailure::Io(text),
        class_name::RUNTIME => CallFailure::Unexpected(text),
        class_name::ACCESS_CONTROL => CallFailure::AccessDenied(text),
        class_name::CONNECT => CallFailure::PeerRefused(text),
        class_name::SOCKET_TIMEOUT => CallFailure::PeerTimedOut(text),
        _ => CallFailure::ServiceFailed(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::election::Fault;
    use crate::types::NameNodeId;

    #[test]
    fn fc_089_refusal_keeps_hadoops_exception_class() {
        let peer = NameNodeId::new("ns1", "nn2");
        let message = "no".to_owned();
        let refused = |class: &str| Refusal::NotCeded {
            peer: peer.clone(),
            fault: Fault { java_class: class.to_owned(), message: message.clone() },
        };
        let refusals = [
            Refusal::NobodyActive,
            Refusal::LockUnreadable(message.clone()),
            Refusal::BadLock(message.clone()),
            refused(class_name::CONNECT),
            refused(class_name::SOCKET_TIMEOUT),
            refused(class_name::ACCESS_CONTROL),
            refused(class_name::SERVICE_FAILED),
        ];
        for refusal in refusals {
            assert_eq!(failure(&refusal).java_class(), refusal.java_class());
            assert_eq!(failure(&refusal).to_string(), refusal.to_string());
        }
    }
}
