//! Treats an active NameNode that does not finish a sync like a NameNode that hangs.
//!
//! Such a NameNode passes its health checks, and answers retries from memory. It must be fenced
//! before [a client retries](crate::settings::client_timeouts). After that time, a kill would lose
//! acknowledged edits that a recovering disk would still commit, so the controller only alerts.
//!
//! The failover needs no mechanism of its own. The NameNode is reported as unhealthy, so the engine
//! releases the lock, and the standby's controller fences as usual.

mod rules;

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_conf::majority;
use hadoop_process::task;
use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use tracing::{error, info, warn};

use self::rules::{StallHistory, StallLimits, StallPoll, StallSurvey, StallVerdict};
use super::namenodes::NameNodes;
use crate::clock::since_boot;
use crate::election::{ElectorState, Standby, Status, SurveyPurpose};
use crate::journals::{JournalEnd, JournalQuorum};
use crate::namenode::HealthReport;
use crate::settings::ControllerSettings;
use crate::settings::client_timeouts::{CallTimeouts, safe_call_timeout};
use crate::types::{Health, ServiceState};

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// How long a poll waits for the NameNode, or for the report of another controller.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The time that fencing gets after the graceful step.
const FENCING_MARGIN: Duration = Duration::from_secs(30);

/// The longest duration of a health check that counts as time in which the NameNode has run.
const MAX_CHECK_DURATION: Duration = Duration::from_secs(2);

/// Polls the local NameNode while it is active, and overrules its health checks during a stall.
pub(super) struct StallWatch {
    namenodes: Arc<NameNodes>,
    limits: StallLimits,
    term: Option<(Arc<Mutex<ActiveTerm>>, AbortOnDropHandle<()>)>,
    verdict: Option<StallVerdict>,
    last_report_at: Duration,
}

#[derive(Default)]
struct ActiveTerm {
    history: StallHistory,
    running_time: Duration,
}

impl StallWatch {
    pub(super) fn new(namenodes: Arc<NameNodes>) -> Self {
        let limits = read_limits(&namenodes.settings);
        Self { namenodes, limits, term: None, verdict: None, last_report_at: since_boot() }
    }

    /// Marks the report as unhealthy if a stall calls for a failover.
    pub(super) fn amend(&mut self, report: &mut HealthReport, status: &Status) {
        let earlier = self.verdict;
        let age = match report.state {
            Some(ServiceState::Active) => self.note_active(status),
            // Without a state, the health check has failed anyway, and has shown no progress.
            None => return,
            Some(_) => {
                (self.term, self.verdict) = (None, None);
                None
            }
        };
        let [was_failing, is_failing] =
            [earlier, self.verdict].map(|verdict| verdict == Some(StallVerdict::FailOver));
        report.changed |= was_failing != is_failing;
        if is_failing && report.health == Health::Healthy {
            report.health = Health::Unhealthy;
            report.detected_after = age.unwrap_or_default();
            report.why = format!(
                "a sync of its edit log has been pending for over {} s, so a local disk may be hung",
                self.limits.threshold.as_secs()
            );
        }
        if earlier != self.verdict && self.term.is_some() {
            self.log_verdict();
        }
    }

    /// Updates the verdict, and returns the age of the stall.
    fn note_active(&mut self, status: &Status) -> Option<Duration> {
        let now = since_boot();
        let gap = now.saturating_sub(std::mem::replace(&mut self.last_report_at, now));
        let (term, _) = self.term.get_or_insert_with(|| {
            let term = Arc::default();
            let polls = poll_forever(Arc::clone(&self.namenodes), Arc::clone(&term));
            (term, AbortOnDropHandle::new(task::spawn(polls)))
        });
        let mut term = term.lock();
        let check_interval = self.namenodes.settings.health.check_interval;
        term.running_time += gap.min(check_interval + MAX_CHECK_DURATION);
        let is_in_control = status.elector == ElectorState::Active && !status.paused;
        self.verdict = term.history.decide(now, self.limits, is_in_control);
        term.history.age(now)
    }

    fn log_verdict(&self) {
        let outlook = self.outlook().unwrap_or_default();
        match self.verdict {
            Some(StallVerdict::Blocked(_)) => error!(
                "a sync of the NameNode's edit log is pending, so check its local disks. {outlook} \
                 Once the clients have retried, a kill of the NameNode can lose acknowledged edits"
            ),
            Some(_) => warn!("a sync of the NameNode's edit log is pending. {outlook}"),
            None => info!("the NameNode is syncing its edit log again"),
        }
    }

    /// Says what this controller will do about a pending sync, if there is one.
    pub(super) fn outlook(&self) -> Option<String> {
        Some(match self.verdict? {
            StallVerdict::Waiting => format!(
                "The controller will start a failover once the sync has been pending for {} s.",
                self.limits.threshold.as_secs()
            ),
            StallVerdict::FailOver => "The controller has started a failover.".to_owned(),
            StallVerdict::Blocked(why) => {
                format!("The controller starts no failover, because {why}.")
            }
        })
    }
}

fn read_limits(settings: &ControllerSettings) -> StallLimits {
    let fencing = settings.transitions.graceful_fence_timeout + FENCING_MARGIN;
    StallLimits {
        threshold: settings.health.rpc_timeout,
        latest_start: safe_timeout(settings).unwrap_or_default().saturating_sub(fencing),
    }
}

fn safe_timeout(settings: &ControllerSettings) -> Option<Duration> {
    safe_call_timeout(&settings.conf).ok().flatten()
}

/// Reads the clients' keys again, because a change of them needs no reload of the controller.
async fn is_timeout_safe(settings: &ControllerSettings) -> bool {
    let current = settings.site_files.current().await;
    let timeouts = CallTimeouts::from_conf(current.as_ref().unwrap_or(&settings.conf));
    timeouts.is_ok_and(|timeouts| timeouts.early_retry(safe_timeout(settings)).is_none())
}

async fn poll_forever(namenodes: Arc<NameNodes>, term: Arc<Mutex<ActiveTerm>>) {
    // Without JournalNodes, nothing tells a pending sync from an edit that needs none.
    while namenodes.settings.journal.is_some() {
        let began = since_boot();
        let query = term.lock().history.journal_query();
        let journal = match query {
            Some(since) => read_journal_end(&namenodes, since).await,
            None => None,
        };
        let log = namenodes.edit_log.read(PROBE_TIMEOUT).await;
        term.lock().history.record_poll(StallPoll { began, journal, log });
        if term.lock().history.needs_survey() {
            let must_ask = term.lock().history.may_be_in_safe_mode();
            let is_in_safe_mode = must_ask && namenodes.edit_log.is_in_safe_mode().await;
            let survey = Box::pin(namenodes.survey(SurveyPurpose::Stop, None)).await;
            let is_timeout_safe = is_timeout_safe(&namenodes.settings).await;
            let has_ready_standby = can_take_over(&namenodes, &survey.standbys).await;
            let mut term = term.lock();
            let running_time = term.running_time;
            term.history.record_survey(StallSurvey {
                running_time,
                is_timeout_safe,
                is_in_safe_mode,
                can_journal_write: survey.journal_quorum.is_ok()
                    && survey.journal_nodes.is_some_and(|count| {
                        count.on_this_host + count.on_other_hosts >= majority(count.configured)
                    }),
                has_ready_standby,
            });
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn can_take_over(namenodes: &NameNodes, standbys: &[Standby]) -> bool {
    for standby in standbys.iter().filter(|standby| standby.is_ready) {
        if !namenodes.is_doubted(&standby.id, PROBE_TIMEOUT).await {
            return true;
        }
    }
    false
}

async fn read_journal_end(namenodes: &NameNodes, since: u64) -> Option<JournalEnd> {
    let settings = &namenodes.settings;
    let read = |uri| {
        let journal = SharedJournal::new(&settings.conf, uri);
        JournalQuorum::new(&journal, &settings.local.id.nameservice, &namenodes.options)
            .majority_end(since)
    };
    match read(settings.journal.clone()?).await {
        // The JournalNodes may have moved to other hosts since this process started.
        None => read(settings.site_files.moved_journal().await?).await,
        end => end,
    }
}
