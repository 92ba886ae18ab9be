//! Reports the faults that would prevent a takeover, and that other hosts cannot see. A check may
//! take longer than a report, so it runs in a task of its own, and reports share its result.

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::journal_nodes::SharedJournal;
use hadoop_health::model::HostFaults;
use hadoop_peers::state::{AccessResult, Text};
use hadoop_peers::web::Credentials;
use hadoop_process::task;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::monitor::cluster::{LocalHost, NameDirectories};
use crate::namenode::CallOptions;
use crate::runtime::ControllerHandle;
use crate::runtime::status::{ControllerStatus, StatusSource};
use crate::settings::{ControllerSettings, SiteFiles};
use crate::types::{Health, ServiceState};

/// How long a report waits for a check. An overview page waits 2 s for the whole report.
const WAIT_TIMEOUT: Duration = Duration::from_millis(1500);

/// How long the pages reuse a result without a fault. Each check costs every JournalNode a request.
const CLEAN_RESULT_TTL: Duration = Duration::from_secs(15);

/// The age up to which a result is reported while the next check runs.
const PREVIOUS_RESULT_TTL: Duration = Duration::from_secs(180);

pub(super) struct HostCheck {
    host: Arc<LocalHost>,
    journal: Option<SharedJournal>,
    site_files: Arc<SiteFiles>,
    state: watch::Sender<CheckState>,
}

#[derive(Default)]
struct CheckState {
    is_running: bool,
    last: Option<FinishedCheck>,
}

struct FinishedCheck {
    faults: HostFaults,
    ended: Instant,
    took: Duration,
}

impl FinishedCheck {
    /// A slow result is kept for as long as it took, so that a tool's next poll finds it.
    fn is_current(&self) -> bool {
        let is_clean = self.faults.with_result(AccessResult::Works).count()
            == self.faults.journalnodes.len()
            && self.faults.start_obstacle(None).is_none()
            && !self.faults.lacks_namespace;
        self.ended.elapsed() < if is_clean { CLEAN_RESULT_TTL } else { self.took }
    }
}

impl HostCheck {
    pub(super) fn new(
        settings: &ControllerSettings,
        calls: &CallOptions,
        credentials: &Credentials,
    ) -> Self {
        let directories = NameDirectories::from_conf(&settings.conf);
        let nameservice = &settings.local.id.nameservice;
        let host = Arc::new(LocalHost::new(nameservice, directories, calls, credentials));
        if crate::simulation::host().is_none() {
            // Later checks compare the directories with their state at startup.
            let host = Arc::clone(&host);
            task::spawn(async move { host.read_directories(false).await });
        }
        Self {
            host,
            journal: settings.journal.clone().map(|uri| SharedJournal::new(&settings.conf, uri)),
            site_files: Arc::clone(&settings.site_files),
            state: watch::Sender::default(),
        }
    }

    /// Returns the faults. With `wants_test`, a result from before this call is not reused.
    pub(super) async fn run(&self, controller: &ControllerHandle, wants_test: bool) -> HostFaults {
        let (status, lacks_zookeeper) = (controller.status(), controller.lacks_zookeeper());
        let is_down = status.health == Health::NotResponding;
        if status.reported_state == Some(ServiceState::Active) && !is_down {
            self.state.send_modify(|state| state.last = None);
            return HostFaults::default();
        }
        self.state.send_modify(|state| {
            let is_current = state.last.as_ref().is_some_and(FinishedCheck::is_current);
            if !state.is_running && (wants_test || !is_current) {
                state.is_running = true;
                self.start(is_down);
            }
        });
        let mut updates = self.state.subscribe();
        drop(timeout(WAIT_TIMEOUT, updates.wait_for(|state| !state.is_running)).await);
        let state = self.state.borrow();
        let last = state.last.as_ref().filter(|last| last.ended.elapsed() < PREVIOUS_RESULT_TTL);
        HostFaults {
            is_checking: state.is_running,
            lacks_zookeeper,
            absence: absence(&status).filter(|_| !lacks_zookeeper),
            ..last.map(|last| last.faults.clone()).unwrap_or_default()
        }
    }

    fn start(&self, is_down: bool) {
        let host = Arc::clone(&self.host);
        let site_files = Arc::clone(&self.site_files);
        let mut journal = self.journal.clone();
        let state = self.state.clone();
        task::spawn(async move {
            let begun = Instant::now();
            if let (Some(journal), Some(moved)) = (&mut journal, site_files.moved_journal().await) {
                journal.written = moved;
            }
            let faults = host.check(journal, is_down).await;
            let last = Some(FinishedCheck { faults, ended: Instant::now(), took: begun.elapsed() });
            state.send_replace(CheckState { is_running: false, last });
        });
    }
}

fn absence(status: &ControllerStatus) -> Option<Text> {
    if status.in_election {
        return status.session.is_none().then(|| "it is connecting to ZooKeeper".into());
    }
    let reason = match status.health {
        Health::Healthy => "it has not joined or rejoined yet".to_owned(),
        _ if status.health_reason.is_empty() => "no health check has passed yet".to_owned(),
        _ => format!("its health checks fail ({})", status.health_reason),
    };
    (status.delay_remaining_seconds <= 0.0).then(|| reason.into())
}
