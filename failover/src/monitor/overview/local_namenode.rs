//! Watches the local NameNode while it does not respond to its health checks, in order to explain
//! its starts and its silence. No decision depends on the results.

use std::sync::Arc;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_health::model::{FailedStarts, StartWatch};
use hadoop_health::poll::NameNodeAddresses;
use hadoop_peers::namenode::{NameNodePages, StartState};
use hadoop_peers::web::Credentials;
use hadoop_process::task;
use hadoop_process::tools::time::now_ms;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::namenode::{NameNodeProcess, SilenceCause};
use crate::runtime::ControllerHandle;
use crate::runtime::status::StatusSource;
use crate::settings::ControllerSettings;
use crate::types::Health;

const PAGE_TIMEOUT: Duration = Duration::from_secs(4);

/// The interval while nothing is loading. A NameNode opens its web port well before it loads.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);

/// The bounds of the interval during a start. A small NameNode fails within a second, and the page
/// of a large NameNode lists thousands of segments.
const MIN_START_INTERVAL: Duration = Duration::from_millis(100);
const MAX_START_INTERVAL: Duration = Duration::from_secs(5);

/// The time by which a health report must be late before the NameNode's process is examined.
const SILENCE_TIMEOUT: Duration = Duration::from_millis(500);

/// The observations of the local NameNode. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct LocalNameNodeWatch {
    starts: Arc<Mutex<StartWatch>>,
}

impl LocalNameNodeWatch {
    pub(super) fn failed_starts(&self) -> Option<FailedStarts> {
        self.starts.lock().failed_starts()
    }

    /// Watches until the future is dropped.
    pub(crate) async fn run(
        self,
        settings: Arc<ControllerSettings>,
        credentials: Credentials,
        controller: ControllerHandle,
    ) {
        if crate::simulation::host().is_some() {
            return;
        }
        let id = &settings.local.id;
        let addresses =
            NameNodeAddresses::from_conf(settings.conf.base(), &id.nameservice, Some(&id.namenode));
        let servers = addresses.map(|addresses| addresses.web_servers).unwrap_or_default();
        let pages = NameNodePages::new(servers, PAGE_TIMEOUT, &credentials);
        let late_after = settings.health.check_interval.saturating_add(SILENCE_TIMEOUT);
        tokio::join!(
            self.watch_starts(&pages, &controller),
            watch_silence(&settings.local.service_address, late_after, &controller),
        );
    }

    async fn watch_starts(&self, pages: &NameNodePages, controller: &ControllerHandle) {
        loop {
            let is_serving =
                matches!(controller.status().health, Health::Healthy | Health::Unhealthy);
            let state = if is_serving { StartState::Started } else { pages.start_state().await };
            self.starts.lock().observe(state, now_ms());
            sleep(match state {
                StartState::Starting(startup) => Duration::from_millis(startup.elapsed_ms / 50)
                    .clamp(MIN_START_INTERVAL, MAX_START_INTERVAL),
                // The NameNode is running, and may be overloaded.
                StartState::Started if !is_serving => MAX_START_INTERVAL,
                _ => IDLE_INTERVAL,
            })
            .await;
        }
    }
}

/// Examines the process before a health check times out, so that the history never has to wait.
async fn watch_silence(address: &HostPort, late_after: Duration, controller: &ControllerHandle) {
    let mut process = None;
    let mut previous = None;
    loop {
        sleep(IDLE_INTERVAL).await;
        let is_late = controller.health_report_age() >= late_after
            && controller.status().health == Health::Healthy;
        if is_late && process.is_none() {
            process = Some(NameNodeProcess::find(address).await.ok());
        }
        process.take_if(|_| !is_late);
        let found: Option<SilenceCause> = match process.flatten() {
            Some(process) => {
                task::spawn_blocking(move || process.silence_cause()).await.ok().flatten()
            }
            None => None,
        };
        // A single sample may have hit a short pause that has nothing to do with the silence.
        let is_repeated = std::mem::replace(&mut previous, found) == found;
        controller.set_silence_cause(found.filter(|_| is_repeated));
    }
}
