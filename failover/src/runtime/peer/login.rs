use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tracing::debug;

use crate::fence::{FenceTarget, Fencer, PreparedLogin};
use crate::settings::{ControllerSettings, NameNodeSettings};

/// The interval at which an open login is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The initial delay before the next login. The delay doubles while logins fail or are closed
/// early.
const MIN_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(300);

/// The age at which a login counts as stable. A server that closes idle connections would have done
/// so earlier.
const STABLE_LOGIN_AGE: Duration = Duration::from_secs(600);

/// The age at which an open SSH login is replaced, so that it follows changes of the key and of the
/// host's address.
const MAX_LOGIN_AGE: Duration = Duration::from_secs(3600);

/// An SSH login to the host of another NameNode that is opened ahead of a failover, because logging
/// in takes most of the time of `sshfence`. The cost is one idle ssh process.
#[derive(Debug, Default)]
pub(super) struct PeerLogin {
    open: Mutex<Option<PreparedLogin>>,
}

impl PeerLogin {
    /// Keeps a login open while it is needed. Runs until the future is dropped.
    pub(super) async fn keep_open(
        &self,
        settings: &ControllerSettings,
        peer: &NameNodeSettings,
        is_needed: impl Fn() -> bool,
    ) {
        let mut pause = MIN_RETRY_INTERVAL;
        loop {
            sleep(pause).await;
            if !is_needed() {
                continue;
            }
            let began = Instant::now();
            let mut login = log_in(settings, peer).await;
            let is_open = login.is_open();
            debug!(peer = %peer.id, is_open, "attempted an SSH login to prepare for a possible \
                 failover");
            // If the login has failed, the fencing test reports the reason, and a failover tries
            // again.
            let has_failed = !is_open || {
                *self.open.lock() = Some(login);
                while self.is_open() && is_needed() && began.elapsed() < MAX_LOGIN_AGE {
                    sleep(CHECK_INTERVAL).await;
                }
                // The login is missing if a failover has taken it.
                let closed = self.open.lock().take().is_some_and(|mut old| !old.is_open());
                closed && began.elapsed() < STABLE_LOGIN_AGE
            };
            pause = if has_failed { MAX_RETRY_INTERVAL.min(pause * 2) } else { MIN_RETRY_INTERVAL };
        }
    }

    fn is_open(&self) -> bool {
        self.open.lock().as_mut().is_some_and(PreparedLogin::is_open)
    }

    /// Takes the open login for this target, if it is still connected.
    pub(super) fn take_open(&self, target: &FenceTarget) -> Option<PreparedLogin> {
        let mut login = self.open.lock().take()?;
        (login.is_open() && login.leads_to(target)).then_some(login)
    }
}

/// Logs in to the host of another NameNode. No command runs on that host.
async fn log_in(settings: &ControllerSettings, peer: &NameNodeSettings) -> PreparedLogin {
    match Fencer::for_namenode(peer, &settings.fence_options) {
        Ok(fencer) => fencer.begin_ahead(&FenceTarget::configured(peer).await).await,
        Err(_) => PreparedLogin::default(),
    }
}
