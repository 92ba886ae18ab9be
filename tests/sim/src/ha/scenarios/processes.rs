//! The handles through which a scenario controls and observes a process.

use std::sync::Arc;

use failover::daemon::{Daemon, Exit};
use failover::runtime::ControllerHandle;
use failover::runtime::status::{ControllerStatus, StatusSource};
use failover::settings::ControllerSettings;
use failover::types::ActiveNode;
use failover::zookeeper::ZooKeeperLock;
use failover::zookeeper::ledger::FailoverRecord;
use tokio::sync::{mpsc, oneshot};

use super::*;
use crate::ha::hosts::namenode::{self, NameNode};
use crate::ha::kernel::ProcessId;

const HISTORY_POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct NameNodeProcess {
    process: ProcessId,
    namenode: Arc<NameNode>,
}

impl NameNodeProcess {
    pub(super) fn new(process: ProcessId) -> Self {
        Self { process, namenode: namenode::in_process(process).unwrap() }
    }

    pub(super) fn set_behaviour(&self, behaviour: Behaviour) {
        *self.namenode.script.behaviour.lock().unwrap() = behaviour;
    }

    pub(super) fn set_gc_pause(&self, is_paused: bool) {
        kernel::set_frozen(self.process, kernel::Freeze::Safepoint, is_paused);
    }

    /// Returns the transitions that controllers have requested.
    pub(super) fn transitions(&self) -> Vec<String> {
        self.namenode.script.transitions.lock().unwrap().clone()
    }

    pub(super) async fn promote(&self) {
        Scheduled::new(Some(self.process), Arc::clone(&self.namenode).promote()).await;
    }

    pub(super) async fn demote(&self) {
        Scheduled::new(Some(self.process), Arc::clone(&self.namenode).demote()).await;
    }

    pub(super) fn is_active(&self) -> bool {
        self.namenode.service(self.process).serves_reads()
    }

    pub(super) fn is_alive(&self) -> bool {
        kernel::is_alive(self.process)
    }

    pub(super) fn kill(&self) {
        kernel::kill(self.process);
    }
}

pub(super) struct ControllerProcess {
    pub(super) process: ProcessId,
    pub(super) handle: ControllerHandle,
    pub(super) own: ActiveNode,
    lock: Arc<ZooKeeperLock>,
    signals: mpsc::UnboundedSender<Exit>,
    exit: oneshot::Receiver<Exit>,
}

impl ControllerProcess {
    pub(super) async fn start(role: Role, settings: ControllerSettings) -> Self {
        let (started, controller) = oneshot::channel();
        kernel::start(namenode_host(role), format!("{} zkfc-rs", settings.local.id), async move {
            let lock = Arc::new(ZooKeeperLock::new(&settings.zookeeper).unwrap());
            let (settings, session) = (Arc::new(settings), lock.open().await.unwrap());
            let daemon =
                Daemon::start(settings.clone(), None, lock.clone(), session).await.unwrap();
            let (signals, mut received) = mpsc::unbounded_channel();
            kernel::hold_until_exit(signals.clone());
            let (exited, exit) = oneshot::channel();
            let (process, handle) = (kernel::current(), daemon.handle().clone());
            let own = settings.active_node(daemon.rpc_address().port());
            let _ = started.send(Self { process, handle, own, lock, signals, exit });
            let _ = exited.send(daemon.serve(async { received.recv().await.unwrap() }).await);
        });
        controller.await.expect("the controller starts")
    }

    pub(super) fn status(&self) -> ControllerStatus {
        self.handle.status()
    }

    /// Waits until the elector is in this state.
    pub(super) async fn is(&self, elector: &str) {
        until(&format!("{} is {elector}", self.own), || self.status().elector == elector).await;
    }

    /// Waits for this controller's first recorded failover.
    pub(super) async fn failover(&self) -> FailoverRecord {
        self.failover_that(|_| true).await
    }

    /// Waits for this controller's first recorded failover that meets the condition.
    pub(super) async fn failover_that(
        &self,
        is: impl Fn(&FailoverRecord) -> bool,
    ) -> FailoverRecord {
        let session = self.lock.open().await.unwrap();
        loop {
            let history = session.ledger().history().await.unwrap();
            match history.into_iter().rfind(|record| record.to == self.own.id && is(record)) {
                Some(record) => return record,
                None => sleep(HISTORY_POLL_INTERVAL).await,
            }
        }
    }

    /// Returns the method that fenced the old active NameNode in this controller's last failover.
    pub(super) fn fenced_by(&self) -> Option<String> {
        self.status().failovers.first()?.fenced_by.clone()
    }

    /// Sends a signal and waits for the exit. Panics if the controller exits with an error.
    pub(super) async fn stop(self, signal: Exit) {
        self.signals.send(signal).unwrap();
        assert_eq!(self.exit_status().await, signal.status());
    }

    pub(super) async fn exit_status(self) -> u8 {
        self.exit.await.unwrap().status()
    }

    pub(super) fn kill(&self) {
        kernel::kill(self.process);
    }
}
