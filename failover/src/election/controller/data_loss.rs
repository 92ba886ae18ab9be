use std::time::Duration;

use super::Controller;
use super::activation::Activation;
use crate::election::{ActiveNameNodes, Call, LockError, Observed, Reason, Timer};
use crate::types::{Health, NameNodeId, ServiceState};

/// The longest time for which a controller leaves the election because another NameNode is active.
/// If that NameNode fails meanwhile, the failover waits for the rest of this time.
const MAX_YIELD_INTERVAL: Duration = Duration::from_secs(5);

/// Recovery after ZooKeeper has lost its data, or an operator has cleared it. The breadcrumb is
/// lost too, so the active NameNode can only be found by querying the NameNodes.
impl Controller {
    /// Handles the loss of the nameservice's znode. Hadoop's ZKFC exits in this case.
    ///
    /// The controller of the active NameNode restores the znode, with the breadcrumb and the lock
    /// in the same transaction, so that no other node finds a free lock without a breadcrumb. This
    /// cannot cause split-brain, because the NameNode is already active. All other controllers wait
    /// for that controller, or for an operator if no NameNode is active.
    pub(super) fn parent_is_missing(&mut self) {
        let is_active = self.namenode.service_state == ServiceState::Active
            && self.namenode.health == Health::Healthy;
        if let Some(session) = self.elector.open_no()
            && let Some(open) = self.elector.open_mut()
            && is_active
            && !open.is_restoring
        {
            self.out.explain(Reason::RestoringLock);
            let call = self.out.call(Call::ListActives(session));
            (open.create, open.is_restoring) = (Some(call), true);
            return;
        }
        let again_in = self.elector.parent_retry.next();
        self.out.explain(Reason::ParentMissing { again_in });
        self.out.set_timer(Timer::RetryLock, self.out.now.after(again_in));
    }

    /// Restores the znodes if the local NameNode is the only one that reports being active. An
    /// unreachable NameNode is no obstacle, because no NameNode changes its state.
    pub(super) fn restore_lock(&mut self, found: Result<ActiveNameNodes, LockError>) {
        let found = match found {
            Ok(found) => found,
            Err(fault) => return self.lock_created(Err(fault)),
        };
        let is_only_active = found.has_own && !matches!(found.other, Observed::Known(Some(_)));
        match self.elector.open_no().filter(|_| is_only_active) {
            Some(session) => self.continue_request(Call::RestoreLock(session, self.data.clone())),
            None => self.lock_created(Err(LockError::NoNode)),
        }
    }

    /// Handles a missing breadcrumb. Either no NameNode was active, or ZooKeeper was cleared.
    pub(super) fn no_breadcrumb(&mut self, activation: Activation) {
        // If two NameNodes are active, their controllers must not both yield the lock to each
        // other. The NameNode without the lock becomes standby.
        if self.namenode.reported == Some(ServiceState::Active) {
            return self.no_node_to_fence(activation);
        }
        self.find_active(activation);
    }

    pub(super) fn other_active_found(
        &mut self,
        activation: Activation,
        other: Option<&NameNodeId>,
    ) {
        let Some(node) = other.cloned() else { return self.no_node_to_fence(activation) };
        let again_in = self.fencing.mismatched().min(MAX_YIELD_INTERVAL);
        let why = format!("{node} reports that it is active");
        self.out.explain(Reason::OtherActive { node, again_in });
        self.give_up(why, again_in);
    }

    fn no_node_to_fence(&mut self, activation: Activation) {
        self.out.explain(Reason::NoBreadcrumb);
        self.fencing.succeeded();
        self.write_breadcrumb(activation, None);
    }
}
