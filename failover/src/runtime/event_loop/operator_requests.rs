//! Handles the requests that operators leave in the ledger.

use tokio::sync::oneshot;

use super::EventLoop;
use crate::election::Event;
use crate::zookeeper::ledger::{Confirmation, OperatorRequests};

impl EventLoop {
    pub(super) fn apply_operator_requests(&mut self, operator_requests: OperatorRequests) {
        let was_paused = self.operators.operator_requests.paused.is_some();
        let paused = operator_requests.paused.clone();
        self.operators.operator_requests = operator_requests;
        match paused {
            Some(paused) if !was_paused => {
                self.handle(Event::Pause { caller: caller_of(&paused.by, &paused.why) });
            }
            None if was_paused => self.handle(Event::Resume { caller: "an operator".to_owned() }),
            _ => self.use_confirmation(),
        }
    }

    /// Claims an operator's fencing confirmation. A confirmation can be used only once, so this
    /// node claims it only when it is needed.
    pub(super) fn use_confirmation(&mut self) {
        let Some(confirmation) = &self.operators.operator_requests.confirmation else {
            return;
        };
        let stuck = self.engine.status().stuck;
        if stuck.is_some_and(|stuck| stuck.node.id == confirmation.namenode)
            && let Some(session) = self.executor.sessions.current()
        {
            self.operators.take_confirmation(session.ledger());
        }
    }

    pub(super) fn confirmed(&mut self, confirmation: Confirmation) {
        let (reply, _) = oneshot::channel();
        let request = self.executor.requests.add(reply);
        let caller = caller_of(&confirmation.by, &confirmation.why);
        self.handle(Event::ConfirmFenced { request, node: confirmation.namenode, caller });
    }
}

/// Describes an operator, with the reason if the operator gave one.
pub(super) fn caller_of(operator: &str, why: &str) -> String {
    match why {
        "" => operator.to_owned(),
        why => format!("{operator} ({why})"),
    }
}
