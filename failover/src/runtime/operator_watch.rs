use std::time::Duration;

use hadoop_process::task;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, warn};

use super::handle::{Input, Inputs};
use crate::zookeeper::ledger::{OperatorRequests, Pause, ZooKeeperLedger};

/// The delay before the ledger is read again after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The background tasks that read and claim the operators' requests in the ledger. A failure is
/// logged and may be retried, but never stops the controller.
pub(super) struct OperatorWatch {
    inputs: Inputs,
    /// The operator requests that have been passed to the engine.
    pub(super) operator_requests: OperatorRequests,
    /// The version of the breadcrumb that was read last.
    pub(super) breadcrumb: Option<i32>,
    watch: Option<AbortOnDropHandle<()>>,
    taking: Option<AbortOnDropHandle<()>>,
}

impl OperatorWatch {
    pub(super) fn new(inputs: Inputs, paused: Option<Pause>) -> Self {
        Self {
            inputs,
            operator_requests: OperatorRequests { paused, confirmation: None },
            breadcrumb: None,
            watch: None,
            taking: None,
        }
    }

    /// Starts watching for operator requests in this session.
    pub(super) fn follow(&mut self, ledger: ZooKeeperLedger) {
        let (inputs, mut seen) = (self.inputs.clone(), self.operator_requests.clone());
        let watch = task::spawn(async move {
            loop {
                match ledger.changed(seen.clone()).await {
                    Ok(now) => {
                        seen = now.clone();
                        let _ = inputs.send(Input::OperatorRequests(now));
                    }
                    Err(problem) => {
                        debug!("{problem}");
                        sleep(RETRY_INTERVAL).await;
                    }
                }
            }
        });
        self.watch = Some(AbortOnDropHandle::new(watch));
    }

    /// Claims the operator's confirmation for the breadcrumb that blocks this node's takeover. Only
    /// one node can claim a confirmation.
    pub(super) fn take_confirmation(&mut self, ledger: ZooKeeperLedger) {
        let is_taking = self.taking.as_ref().is_some_and(|taking| !taking.is_finished());
        let Some(version) = self.breadcrumb.filter(|_| !is_taking) else { return };
        let inputs = self.inputs.clone();
        // Clear the cached confirmation so that it is not claimed twice. The watch reports any
        // later change.
        self.operator_requests.confirmation = None;
        let taking = async move { take_confirmation(ledger, version, &inputs).await };
        self.taking = Some(AbortOnDropHandle::new(task::spawn(taking)));
    }
}

/// Claims the operator's confirmation for the given breadcrumb version, if there is one.
pub(super) async fn take_confirmation(ledger: ZooKeeperLedger, version: i32, inputs: &Inputs) {
    match ledger.take_confirmation(version).await {
        Ok(Some(confirmation)) => {
            let _ = inputs.send(Input::Confirmed(confirmation));
        }
        Ok(None) => debug!("there is no fencing confirmation for the current breadcrumb"),
        Err(problem) => warn!("cannot use the operator's fencing confirmation: {problem}"),
    }
}
