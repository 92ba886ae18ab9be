//! Observes the inputs and the decisions of the engine, and writes the history of failovers. The
//! history has no influence on a decision, and a failure to write it never stops the controller.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use hadoop_process::task;
use hadoop_process::tools::time::now_ms;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use tracing::{debug, info, warn};

use super::handle::{Input, Inputs};
use super::namenodes::NameNodes;
use super::outage::{Observation, OutageTracker};
use super::recorder::{Recorder, Timeline};
use super::snapshot::{SharedSnapshot, Snapshot};
use crate::election::{Answer, Event, Reason, Time};
use crate::namenode::{HealthReport, TimedOutCheck};
use crate::types::{ActiveNode, Health, NameNodeId};
use crate::zookeeper::ledger::{FailoverRecord, NameNodeFailure, ZooKeeperLedger};
use crate::zookeeper::{SessionId, ZooKeeperLock, ZooKeeperSession};

/// The time for which an exiting controller waits for a failover record to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(500);

/// The wait before a session is opened only for the history. Each attempt costs ZooKeeper several
/// syncs, which on a slow disk would delay the failover that follows a failed promotion.
const OWN_SESSION_DELAY: Duration = Duration::from_secs(60);

/// The interval between further attempts to open such a session.
const OWN_SESSION_INTERVAL: Duration = Duration::from_secs(600);

/// The maximum number of failover records that are queued for writing.
const MAX_UNWRITTEN: usize = 16;

/// The controller's session if the local NameNode is active. Only the failure of an active NameNode
/// is recorded.
pub(super) type ActiveSession = Option<Arc<ZooKeeperSession>>;

/// Builds the record of each failover to the local NameNode, and reports that NameNode's failures to
/// the controller that takes over.
pub(super) struct HistoryObserver {
    own: NameNodeId,
    inputs: Inputs,
    lock: Arc<ZooKeeperLock>,
    latest: SharedSnapshot,
    /// The time from which a session may be opened only for the history.
    own_session_at: Option<Instant>,
    recorder: Recorder,
    outage: OutageTracker,
    is_stopping: bool,
    /// Whether a health check has timed out since the last health report, and the engine has
    /// counted that as a failure.
    has_timed_out: bool,
    unwritten: VecDeque<FailoverRecord>,
    /// The record that was queued last in the current outage.
    last: Option<FailoverRecord>,
    writing: Option<JoinHandle<()>>,
}

impl HistoryObserver {
    /// `detection_timeout` is the longest time from the failure of an active NameNode until its lock
    /// is free.
    pub(super) fn new(
        own: &ActiveNode,
        detection_timeout: Duration,
        inputs: Inputs,
        lock: Arc<ZooKeeperLock>,
        latest: SharedSnapshot,
    ) -> Self {
        Self {
            own: own.id.clone(),
            inputs,
            lock,
            latest,
            own_session_at: None,
            recorder: Recorder::new(own.id.clone(), own.hostname.clone()),
            outage: OutageTracker::new(own.clone(), detection_timeout),
            is_stopping: false,
            has_timed_out: false,
            unwritten: VecDeque::new(),
            last: None,
            writing: None,
        }
    }

    pub(super) fn observe_event(&mut self, event: &Event) {
        if matches!(event, Event::Suspended | Event::SuspensionEnded) {
            self.outage.note_suspension(Instant::now(), *event == Event::Suspended);
        }
    }

    /// `tried` describes the attempts to fence, if the call has made any.
    pub(super) fn observe_answer(
        &mut self,
        answer: &Answer,
        tried: Option<String>,
        own_session: Option<SessionId>,
    ) {
        if let Some(tried) = tried {
            self.recorder.note_fencing(tried);
        }
        match answer {
            Answer::LockOwner(Ok(owner)) if owner.is_some() && *owner != own_session => {
                self.outage.note_other_holder();
            }
            Answer::Breadcrumb(Ok(read)) => {
                let is_new_outage = self.outage.note_breadcrumb(Instant::now(), read.as_ref());
                // The first failed attempt of each outage is recorded.
                self.last.take_if(|_| is_new_outage);
            }
            _ => {}
        }
    }

    pub(super) fn observe_health(&mut self, report: &HealthReport, session: ActiveSession) {
        // The health monitor has no record of which timeouts the engine counted as failures.
        if report.changed || self.has_timed_out {
            let what = self.describe_failure(&report.why, report.health == Health::NotResponding);
            let is_well = report.health == Health::Healthy;
            self.report_failure(session, (!is_well).then_some((what, report.detected_after)));
        }
        self.has_timed_out = false;
        let now = Instant::now();
        if let Some(state) = report.state {
            self.outage.observe_own(now, Observation::of_state(state));
        } else if report.health == Health::NotResponding {
            let failed_at = now.checked_sub(report.detected_after).unwrap_or(now);
            self.outage.observe_own(failed_at, Observation::Down);
        }
    }

    /// Observes a timeout that the engine counts as a failure.
    pub(super) fn observe_timeout(&mut self, check: &TimedOutCheck, session: ActiveSession) {
        self.outage.observe_own(check.since, Observation::Down);
        if !std::mem::replace(&mut self.has_timed_out, true) {
            let what = self.describe_failure(&check.why, true);
            warn!(namenode = %self.own, "{what}");
            self.report_failure(session, Some((what, check.since.elapsed())));
        }
    }

    fn describe_failure(&self, why: &str, is_silent: bool) -> String {
        let cause = self.latest.read().silence_cause.filter(|_| is_silent);
        let cause = cause.map(|cause| format!(" while {cause}")).unwrap_or_default();
        format!("{} failed{cause}: {why}", self.own.namenode)
    }

    pub(super) fn observe_decision(
        &mut self,
        now: Time,
        reason: &Reason,
        namenodes: &NameNodes,
        session: ActiveSession,
    ) {
        match reason {
            Reason::NoJournalQuorum(_) => self.outage.note_missing_quorum(),
            Reason::Stopping { .. } => self.is_stopping = true,
            // The outage begins only if the NameNode really steps down.
            Reason::Demoting if self.is_stopping => {
                let why = format!("the controller of {} was stopped", self.own.namenode);
                self.report_failure(session, Some((why, Duration::ZERO)));
            }
            _ => {}
        }
        let instant = Instant::now();
        self.outage.note_decision(instant, reason);
        let unix_time_ms = now_ms();
        let complete = |record: &mut FailoverRecord| {
            let age = Duration::from_millis(unix_time_ms.saturating_sub(record.at_ms));
            let ended = instant.checked_sub(age).unwrap_or(instant);
            self.outage.complete(ended, &namenodes.activities(), record);
        };
        if let Some(timeline) = self.recorder.note_with(now, unix_time_ms, reason, complete) {
            info!(namenode = %self.own, "{timeline}");
            self.add(&timeline);
        }
    }

    /// Replaces a record with its amended version from ZooKeeper.
    pub(super) fn amend(&mut self, record: FailoverRecord) {
        if let Some(timeline) = self.recorder.amend(record) {
            info!(
                namenode = %self.own,
                "updated the failover record with the report from the old active NameNode's \
                 controller: {timeline}"
            );
            self.latest.change(|snapshot| snapshot.copy_failovers(&self.recorder));
        }
    }

    /// Returns a function that copies the failovers and the current outage into a snapshot.
    pub(super) fn publisher(&self, now: Time, namenodes: &NameNodes) -> impl FnOnce(&mut Snapshot) {
        let ongoing = self.recorder.ongoing(now, now_ms());
        let no_active_since = self.outage.start(Instant::now(), &namenodes.activities());
        move |snapshot| {
            snapshot.ongoing = ongoing;
            snapshot.no_active_since = no_active_since;
            snapshot.note_failovers(&self.recorder);
        }
    }

    /// Records a failure of the local NameNode in ZooKeeper, or clears the record if `failure` is
    /// `None`.
    fn report_failure(&self, session: ActiveSession, failure: Option<(String, Duration)>) {
        let Some(session) = session else { return };
        let failure = failure.map(|(why, noticed)| NameNodeFailure {
            namenode: self.own.clone(),
            why,
            noticed_ms: noticed.as_millis() as u64,
        });
        task::spawn(async move {
            if let Err(problem) = session.ledger().note_failure(failure).await {
                debug!(
                    "cannot record the state of the NameNode for the failover history: {problem}"
                );
            }
        });
    }

    /// Queues a failover for the history, unless it repeats the previous record.
    fn add(&mut self, timeline: &Timeline) {
        if self.last.as_ref().is_some_and(|last| timeline.repeats(last)) {
            return;
        }
        self.last = Some(timeline.record.clone());
        self.keep(timeline.record.clone());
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
        self.own_session_at = None;
        if self.unwritten.is_empty() {
            return;
        }
        let (ledger, records) = (session.ledger(), std::mem::take(&mut self.unwritten));
        self.writing = Some(task::spawn(write_records(ledger, records, self.inputs.clone())));
    }

    /// Writes the queued failovers while the controller is out of the election, and so has no
    /// session. A failed promotion may have aborted the last NameNode.
    pub(super) fn write_in_own_session(&mut self) {
        let now = Instant::now();
        if self.unwritten.is_empty()
            || now < *self.own_session_at.get_or_insert(now + OWN_SESSION_DELAY)
        {
            return;
        }
        self.own_session_at = Some(now + OWN_SESSION_INTERVAL);
        let (lock, inputs) = (Arc::clone(&self.lock), self.inputs.clone());
        let records = std::mem::take(&mut self.unwritten);
        self.writing = Some(task::spawn(async move {
            match lock.session().await {
                Ok(session) => {
                    write_records(session.ledger(), records, inputs).await;
                    session.close().await;
                }
                Err(_) => {
                    records.into_iter().for_each(|it| drop(inputs.send(Input::Unwritten(it))));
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
}

async fn write_records(ledger: ZooKeeperLedger, records: VecDeque<FailoverRecord>, inputs: Inputs) {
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
