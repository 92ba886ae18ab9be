use std::sync::{Arc, Mutex};
use std::time::Duration;

use hadoop_common::internal::task;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info};

use super::Peer;
use crate::daemon_settings::DaemonSettings;
use crate::fence::{FenceTarget, Fencer, PreparedLogin};
use crate::settings::NameNodeSettings;
use crate::types::locked;

/// The interval at which an open login is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The initial delay before the next login. The delay doubles while logins fail or are closed
/// early.
const MIN_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(300);

/// The age at which a login counts as stable. A server that closes idle connections would have done
/// so earlier.
const STABLE_LOGIN_AGE: Duration = Duration::from_secs(600);

/// The age at which an open SSH login is replaced. Each login compares the local and remote clocks
/// to prevent a delayed kill command from running. Over this period, the clocks drift apart by up
/// to a third of a second.
const MAX_LOGIN_AGE: Duration = Duration::from_secs(3600);

/// How long the result of a failed login is reused. After that, the host may be reachable again.
const FAILED_LOGIN_TTL: Duration = Duration::from_secs(10);

/// The delay before a second SSH login starts, if one is already open. Fencing through the open
/// login usually finishes within this delay, and on a busy host a second login would slow it down.
const SECOND_LOGIN_DELAY: Duration = Duration::from_millis(250);

/// The SSH logins to the host of another NameNode, prepared in advance for a failover. This is the
/// only code that logs in before a fencing method runs.
#[derive(Debug, Default)]
pub(super) struct PeerLogin {
    /// A login that is opened ahead of a failover, because logging in takes most of the time of
    /// `sshfence`. The cost is one idle ssh process.
    open: Mutex<Option<PreparedLogin>>,
    /// An SSH login that was started when the NameNode stopped responding, and the time at which
    /// the attempt finished. If the host is down, the attempt runs until it times out. Starting
    /// early overlaps this timeout with the wait for the lock, which becomes free only when the
    /// other controller's session expires.
    begun: Mutex<Option<AbortOnDropHandle<(PreparedLogin, Instant)>>>,
}

impl PeerLogin {
    /// Keeps a login open while it is needed. Runs until the future is dropped.
    pub(super) async fn keep_open(
        &self,
        settings: &DaemonSettings,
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
                *locked(&self.open) = Some(login);
                while self.is_open() && is_needed() && began.elapsed() < MAX_LOGIN_AGE {
                    sleep(CHECK_INTERVAL).await;
                }
                // The login is missing if a failover has taken it.
                let closed = locked(&self.open).take().is_some_and(|mut old| !old.is_open());
                closed && began.elapsed() < STABLE_LOGIN_AGE
            };
            pause = if has_failed { MAX_RETRY_INTERVAL.min(pause * 2) } else { MIN_RETRY_INTERVAL };
        }
    }

    /// Starts an SSH login after the NameNode has stopped responding, provided that fencing would
    /// begin with a login.
    pub(super) fn begin(
        &self,
        settings: &Arc<DaemonSettings>,
        peer: &NameNodeSettings,
        fencer: &Fencer,
    ) {
        if !settings.keeps_logins || !fencer.begins_with_login() {
            return;
        }
        info!(
            peer = %peer.id,
            "another NameNode is not responding; logging in to its host in case it has to be fenced"
        );
        let (settings, peer) = (Arc::clone(settings), peer.clone());
        // As with an open login, the remote shell does not run a kill command that arrives late.
        let logging_in = async move { (log_in(&settings, &peer).await, Instant::now()) };
        *locked(&self.begun) = Some(AbortOnDropHandle::new(task::spawn(logging_in)));
    }

    /// Cancels the login that [`begin`](Self::begin) has started, because the NameNode responds
    /// again.
    pub(super) fn cancel(&self) {
        drop(locked(&self.begun).take());
    }

    fn is_open(&self) -> bool {
        locked(&self.open).as_mut().is_some_and(PreparedLogin::is_open)
    }

    /// Takes the open login for this target, if it is still connected.
    fn take_open(&self, target: &FenceTarget) -> Option<PreparedLogin> {
        let mut login = locked(&self.open).take()?;
        (login.is_open() && login.leads_to(target)).then_some(login)
    }

    /// Takes the login that [`begin`](Self::begin) has started. A failed login is returned only if
    /// it failed recently and `is_silent` says that the NameNode still does not respond.
    async fn take_begun(
        &self,
        target: &FenceTarget,
        is_silent: impl Fn() -> bool,
    ) -> Option<PreparedLogin> {
        let begun = locked(&self.begun).take()?;
        let (mut login, ended) = begun.await.ok()?;
        let counts = login.is_open() || (ended.elapsed() < FAILED_LOGIN_TTL && is_silent());
        (counts && login.leads_to(target)).then_some(login)
    }

    fn has_begun(&self) -> bool {
        locked(&self.begun).is_some()
    }
}

/// The SSH logins with which a peer is fenced.
pub(in crate::controller) struct Logins {
    /// The login that was already open, if any.
    pub open: Option<PreparedLogin>,
    /// The login that has just begun.
    pub fresh: AbortOnDropHandle<PreparedLogin>,
}

impl Peer {
    /// Returns the login that was already open, if any, and starts a second login, because the open
    /// connection may be dead.
    pub(in crate::controller) fn take_logins(
        self: &Arc<Self>,
        fencer: &Fencer,
        target: &FenceTarget,
    ) -> Logins {
        let open = self.login.take_open(target);
        let pause = if open.is_some() { SECOND_LOGIN_DELAY } else { Duration::ZERO };
        let peer = Arc::clone(self);
        let fencer = fencer.clone();
        let target = target.clone();
        let fresh = task::spawn(async move {
            sleep(pause).await;
            if !peer.login.has_begun() {
                return fencer.begin(&target).await;
            }
            tokio::select! {
                biased;
                Some(login) = peer.login.take_begun(&target, || peer.silence().is_some()) => login,
                // A new attempt detects a dead host sooner, because routers and neighboring hosts
                // have noticed by now that the host is down.
                Some(login) = begin_again(&fencer, &target) => login,
                else => fencer.begin(&target).await,
            }
        });
        Logins { open, fresh: AbortOnDropHandle::new(fresh) }
    }
}

/// Starts a second SSH login while the first attempt is still running. Returns `None` if the second
/// login fails for any reason other than an unreachable host, because some hosts allow only one
/// login at a time.
async fn begin_again(fencer: &Fencer, target: &FenceTarget) -> Option<PreparedLogin> {
    let mut login = fencer.begin(target).await;
    (login.is_open() || login.is_unreachable()).then_some(login)
}

/// Logs in to the host of another NameNode, and prepares that host for fencing.
async fn log_in(settings: &DaemonSettings, peer: &NameNodeSettings) -> PreparedLogin {
    match settings.fencer(peer) {
        Ok(fencer) => fencer.begin_ahead(&FenceTarget::configured(peer).await).await,
        Err(_) => PreparedLogin::default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fence::FenceOptions;
    use crate::types::{ActiveNode, NameNodeId};

    /// Returns a target on this machine, and a login to it that fails because there is no key.
    async fn failed_login() -> (FenceTarget, PeerLogin) {
        let id = NameNodeId::new("ns1", "nn2");
        let node = ActiveNode { id, hostname: "localhost".to_owned(), port: 8020, zkfc_port: 8019 };
        let address = Some(([127, 0, 0, 1], 8020).into());
        let target = FenceTarget { node, address, properties: Vec::new() };
        let fencer = Fencer::parse("sshfence", FenceOptions::default()).unwrap();
        let failed = (fencer.begin(&target).await, Instant::now());
        let login = PeerLogin::default();
        *locked(&login.begun) = Some(AbortOnDropHandle::new(tokio::spawn(async { failed })));
        (target, login)
    }

    #[tokio::test]
    async fn failed_login_counts_only_while_the_namenode_is_unresponsive() {
        let (target, login) = failed_login().await;
        assert!(login.take_begun(&target, || true).await.is_some());
        let (target, login) = failed_login().await;
        assert!(login.take_begun(&target, || false).await.is_none());
    }
}
