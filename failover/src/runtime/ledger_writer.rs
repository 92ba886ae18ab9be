use std::collections::VecDeque;
use std::time::Duration;

use hadoop_process::task;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, warn};

use super::handle::{Input, Inputs};
use super::recorder::Timeline;
use crate::zookeeper::ZooKeeperSession;
use crate::zookeeper::ledger::{FailoverRecord, OperatorRequests, Pause, ZooKeeperLedger};

/// The delay before the ledger is read again after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The time for which an exiting controller waits for a failover record to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(500);

/// The maximum number of failover records that are queued for writing.
const MAX_UNWRITTEN: usize = 16;

/// The background tasks that read and write the ledger. A failure is logged and may be retried, but
/// never stops the controller.
pub(super) struct LedgerWriter {
    inputs: Inputs,
    /// The operator requests that have been passed to the engine.
    pub(super) operator_requests: OperatorRequests,
    /// The version of the breadcrumb that was read last.
    pub(super) breadcrumb: Option<i32>,
    unwritten: VecDeque<FailoverRecord>,
    last: Option<FailoverRecord>,
    writing: Option<JoinHandle<()>>,
    watch: Option<AbortOnDropHandle<()>>,
    taking: Option<AbortOnDropHandle<()>>,
}

impl LedgerWriter {
    pub(super) fn new(inputs: Inputs, paused: Option<Pause>) -> Self {
        Self {
            inputs,
            operator_requests: OperatorRequests { paused, confirmation: None },
            breadcrumb: None,
            unwritten: VecDeque::new(),
            last: None,
            writing: None,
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

    /// Queues a failover for the history, unless it repeats the previous record.
    pub(super) fn add(&mut self, timeline: &Timeline) {
        if self.last.as_ref().is_some_and(|last| timeline.repeats(last)) {
            return;
        }
        self.last = Some(timeline.record.clone());
        self.keep(timeline.record.clone());
    }

    /// Clears the previous record, so that the next failed attempt is recorded as part of a new
    /// outage.
    pub(super) fn forget_last(&mut self) {
        self.last = None;
    }

    /// Queues a failover record until ZooKeeper is reachable.
    pub(super) fn keep(&mut self, record: FailoverRecord) {
        if self.unwritten.len() == MAX_UNWRITTEN {
            self.unwritten.pop_front();
        }
        self.unwritten.push_back(record);
    }

    /// Writes the queued failovers to the history.
    pub(super) fn write(&mut self, session: &ZooKeeperSession) {
        if self.unwritten.is_empty() {
            return;
        }
        let ledger = session.ledger();
        let records = std::mem::take(&mut self.unwritten);
        let inputs = self.inputs.clone();
        self.writing = Some(task::spawn(async move {
            for record in records {
                match ledger.record(record.clone()).await {
                    Ok(()) => report_amendment(&ledger, &record, &inputs).await,
                    Err(problem) if problem.is_lost_contact() => {
                        debug!("cannot add the failover to the history: {problem}; will retry");
                        let _ = inputs.send(Input::Unwritten(record));
                    }
                    Err(problem) => warn!("cannot add the failover to the history: {problem}"),
                }
            }
        }));
    }

    /// Waits briefly for the latest write, so that the history includes a failover that has ended
    /// just before the process exits.
    pub(super) async fn flush(self) {
        if let Some(writing) = self.writing {
            let _ = timeout(FLUSH_TIMEOUT, writing).await;
        }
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

/// Reads a failover back from the history, where it includes the failure report from the old active
/// NameNode's controller. The log must not show a shorter outage or a different cause than the
/// history.
async fn report_amendment(ledger: &ZooKeeperLedger, written: &FailoverRecord, inputs: &Inputs) {
    let Ok(history) = ledger.history().await else { return };
    let stored = history.into_iter().find(|one| one.at_ms == written.at_ms && one.to == written.to);
    let differs = |one: &FailoverRecord| one.why != written.why || one.phases != written.phases;
    if let Some(amended) = stored.filter(differs) {
        let _ = inputs.send(Input::Amended(amended));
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
