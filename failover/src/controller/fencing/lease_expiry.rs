use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, MaybeDone, maybe_done, select};
use hadoop_common::journal_nodes::SharedJournal;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tracing::info;

use super::super::namenodes::NameNodes;
use super::super::peer::Peer;
use super::evidence::raise_epoch;
use crate::coordination::LockSession;
use crate::evidence::journal_of_lease;
use crate::fence::FenceReport;
use crate::self_fencing::EXPIRY_WAIT;
use crate::simulation::{self, ControllerEvent};
use crate::types::ActiveNode;

/// How long the fencing methods may run before the epoch is raised. If the host is up, the methods
/// usually succeed within this time, and the epoch is left unchanged. If the host does not respond,
/// the epoch is raised without this delay.
const HEAD_START: Duration = Duration::from_millis(400);

/// Waits for the old active NameNode's lease to expire. See [`crate::self_fencing`].
pub(super) struct LeaseExpiry<'a> {
    pub(super) namenodes: &'a NameNodes,
    /// The session that holds the lock.
    pub(super) session: Option<&'a dyn LockSession>,
    pub(super) node: &'a ActiveNode,
    pub(super) peer: &'a Peer,
    /// The time since boot at which the lock was taken.
    pub(super) locked_at: Duration,
    /// How long outages have delayed the lock request.
    pub(super) delay: Duration,
    /// Whether the old active's host has neither accepted nor refused a connection.
    pub(super) is_host_silent: bool,
}

impl LeaseExpiry<'_> {
    /// Runs the fencing methods, and meanwhile waits for the lease to expire. Returns `None` if the
    /// lease expired first.
    pub(super) async fn fence_or_await_lease(
        &self,
        methods: impl Future<Output = FenceReport>,
    ) -> Option<FenceReport> {
        let mut methods = pin!(maybe_done(methods));
        if !self.is_host_silent {
            let _ = timeout(HEAD_START, methods.as_mut()).await;
        }
        if !is_fenced(&methods) {
            // This call is never cancelled, because an epoch promise that arrives late would fence
            // the next active NameNode.
            let promise = match select(pin!(self.raise_epoch()), methods.as_mut()).await {
                Either::Left((promise, _)) => promise,
                Either::Right(((), promise)) => promise.await,
            };
            match promise {
                Ok(()) if !is_fenced(&methods) => {
                    let stopped = Instant::now() + EXPIRY_WAIT;
                    let _ = timeout_at(stopped, methods.as_mut()).await;
                    if !is_fenced(&methods) {
                        sleep_until(stopped).await;
                        if self.session.is_some_and(|session| !session.lease_left().is_zero()) {
                            return None;
                        }
                    }
                }
                Ok(()) => {}
                Err(why) => info!("cannot rely on self-fencing for {}: {why}", self.node),
            }
        }
        methods.as_mut().await;
        methods.take_output()
    }

    async fn raise_epoch(&self) -> Result<(), String> {
        let settings = &self.namenodes.settings;
        let journal = settings.self_fencing_journal().ok_or("self-fencing is disabled")?;
        let store = self
            .session
            .and_then(LockSession::lease_store)
            .ok_or("the ZooKeeper session has ended")?;
        let port = u16::try_from(self.node.zkfc_port).ok();
        if !self.is_host_silent && self.peer.has_dead_controller(port).await {
            return Err("the NameNode's host is up, but its controller is not running".to_owned());
        }
        let record = store.rely(self.node, self.locked_at, self.delay).await;
        let record = record.map_err(|error| error.to_string())?;
        let record =
            record.ok_or("the NameNode's controller has no current lease record in ZooKeeper")?;
        simulation::report(ControllerEvent::LeaseReliedOn);
        let nodes = record.terms.map(|terms| terms.journal_nodes).unwrap_or_default();
        // While the list of JournalNodes is being changed, a majority of this controller's own list
        // need not overlap with a majority of the nodes that renew the lease.
        let journal = journal_of_lease(&journal, &nodes)
            .unwrap_or_else(|| SharedJournal::new(&settings.conf, journal));
        let promise = raise_epoch(self.namenodes, &journal, self.session).await?;
        info!(
            "waiting for the lease of {} to expire: a majority of JournalNodes has promised \
             epoch {}",
            self.node, promise.epoch
        );
        Ok(())
    }
}

fn is_fenced(methods: &MaybeDone<impl Future<Output = FenceReport>>) -> bool {
    matches!(methods, MaybeDone::Done(report) if report.is_fenced())
}
