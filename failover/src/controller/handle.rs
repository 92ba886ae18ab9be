use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hadoop_common::overview::OngoingFailover;
use hadoop_ipc::call::class_name;
use tokio::sync::{mpsc, oneshot};

use super::snapshot::SharedSnapshot;
use crate::coordination::ledger::{Confirmation, FailoverRecord, OperatorRequests};
use crate::coordination::{LockError, LockSession};
use crate::engine::{Answer, CallId, Refusal, SessionEvent, SessionSeq, Stop};
use crate::http::{ControllerStatus, StatusSource};
use crate::namenode::HealthReport;
use crate::rpc::{CallFailure, ControllerCalls, Requester};
use crate::self_fencing::{HeldLock, LockHolder};
use crate::types::{ActiveNode, NameNodeId, ServiceState};

/// A handle to a running controller. Clones refer to the same controller.
#[derive(Clone)]
pub struct ControllerHandle {
    inputs: Inputs,
    latest: SharedSnapshot,
    own: NameNodeId,
}

/// The inputs that were sent before the controller runs.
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

    /// Returns the last state that the local NameNode was ordered into or reported.
    pub(crate) fn service_state(&self) -> ServiceState {
        self.latest.service_state()
    }

    /// Asks the controller to stop.
    pub fn stop(&self, stop: Stop) {
        self.send(Request::Stop(stop));
    }

    /// Pauses the controller.
    pub fn pause(&self, caller: String) {
        self.send(Request::Pause { caller });
    }

    /// Resumes the controller.
    pub fn resume(&self, caller: String) {
        self.send(Request::Resume { caller });
    }

    /// Records an operator's confirmation that the old active is gone.
    pub async fn confirm_fenced(&self, node: NameNodeId, caller: String) -> Result<(), Refusal> {
        self.ask(|reply| Request::Confirm { node, caller, reply }).await
    }

    /// Returns the failover to the local NameNode that is under way.
    pub fn ongoing_failover(&self) -> Option<OngoingFailover> {
        self.latest.ongoing()
    }

    fn send(&self, ask: Request) {
        // A controller that has ended ignores it.
        let _ = self.inputs.send(Input::Asked(ask));
    }

    async fn ask(&self, ask: impl FnOnce(Reply) -> Request) -> Result<(), Refusal> {
        let (reply, answer) = oneshot::channel();
        self.send(ask(reply));
        answer.await.unwrap_or_else(|_| Err(Refusal::Stopping(self.own.clone())))
    }
}

impl ControllerCalls for ControllerHandle {
    fn cede_active(
        &self,
        millis: i32,
        requester: Requester,
    ) -> BoxFuture<'_, Result<(), CallFailure>> {
        async move {
            let caller = requester.to_string();
            let asked = self.ask(|reply| Request::Cede { period_ms: millis, caller, reply });
            asked.await.map_err(|refusal| failure(&refusal))
        }
        .boxed()
    }

    fn graceful_failover(&self, requester: Requester) -> BoxFuture<'_, Result<(), CallFailure>> {
        async move {
            let caller = requester.to_string();
            let asked = self.ask(|reply| Request::Failover { caller, reply });
            asked.await.map_err(|refusal| failure(&refusal))
        }
        .boxed()
    }
}

impl LockHolder for ControllerHandle {
    fn held_lock(&self) -> Option<HeldLock> {
        self.latest.held_lock()
    }
}

impl StatusSource for ControllerHandle {
    fn status(&self) -> ControllerStatus {
        self.latest.page()
    }
}

/// The inputs of the event loop.
pub(super) enum Input {
    /// An attempt to open a session ended.
    Opened(SessionSeq, Result<Arc<dyn LockSession>, LockError>),
    /// A session reported an event.
    Session(SessionSeq, SessionEvent),
    /// A call was answered. Fencing adds a description of its attempts.
    Answered(CallId, Answer, Option<String>),
    /// A task of a call has died.
    Died(String),
    /// The holder that the lock names.
    LockRead(Option<ActiveNode>),
    /// The operators' requests have changed.
    OperatorRequests(OperatorRequests),
    /// An operator's confirmation that the old active is gone, taken for this node.
    Confirmed(Confirmation),
    /// A failover that could not be recorded because ZooKeeper was unreachable.
    Unwritten(FailoverRecord),
    /// The state of the local NameNode, reported outside of its checks.
    Reported(ServiceState),
    /// A health report; `None`: the health monitor has ended.
    Health(Option<HealthReport>),
    /// A request to the controller.
    Asked(Request),
    /// A timer, or the tick.
    Woken,
}

/// The requests of operators and other controllers.
pub(super) enum Request {
    Cede { period_ms: i32, caller: String, reply: Reply },
    Failover { caller: String, reply: Reply },
    Confirm { node: NameNodeId, caller: String, reply: Reply },
    Pause { caller: String },
    Resume { caller: String },
    Stop(Stop),
}

pub(super) type Reply = oneshot::Sender<Result<(), Refusal>>;

/// The sender of inputs. It is unbounded, because the senders are limited: calls by the RPC server,
/// events by their session, answers by the calls of the engine.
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
    use crate::engine::Fault;
    use crate::types::NameNodeId;

    #[test]
    fn fc_089_a_refusal_keeps_javas_class() {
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
