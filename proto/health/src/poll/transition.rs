//! Tells a fault from a poll that has straddled a transition.
//!
//! The servers of a poll respond at slightly different times. During a failover, a poll can therefore
//! find two active NameNodes, or an active NameNode without an open segment. The advice for both
//! faults is to stop a NameNode, so they count only if the next poll finds the same.

use hadoop_conf::majority;
use hadoop_peers::state::{JournalInfo, Text, is_restricted};

use crate::model::{NameNodeInfo, ServiceCheck};

#[derive(Default)]
pub(super) struct TransitionWatch {
    /// The active NameNodes of the last poll, if that poll showed one of the faults.
    suspects: Vec<Text>,
}

impl TransitionWatch {
    /// Returns whether this poll shows a fault that is not confirmed yet. `journal` has been
    /// compared on the assumption that it has a writer.
    pub(super) fn observe(&mut self, namenodes: &[NameNodeInfo], journal: &JournalInfo) -> bool {
        let active: Vec<_> = namenodes.iter().filter(|node| node.is_active()).collect();
        let available = journal.nodes.iter().filter(|node| node.is_available()).count();
        let needed = majority(journal.nodes.len());
        let is_suspect = active.len() > 1 || journal.in_sync() < needed && available >= needed;
        let suspects = active.iter().filter(|_| is_suspect).map(|node| node.id.clone()).collect();
        let earlier = std::mem::replace(&mut self.suspects, suspects);
        // Unlike `getServiceStatus`, the web server shows the new role from the start of a
        // transition, which holds the namespace lock.
        let may_be_transitioning = |node: &&NameNodeInfo| {
            is_restricted(&node.readiness)
                && matches!(node.service_check, Ok(ServiceCheck::Waiting { .. }))
        };
        !self.suspects.is_empty()
            && (earlier != self.suspects || active.iter().all(may_be_transitioning))
    }
}

#[cfg(test)]
mod tests {
    use hadoop_peers::ha_service::NameNodeState;
    use hadoop_peers::state::{JournalNodeInfo, PollError, PollErrorKind, SyncState};

    use super::*;

    fn active(id: &str) -> NameNodeInfo {
        NameNodeInfo { role: Ok(NameNodeState::Active), ..NameNodeInfo::new(id.into(), "".into()) }
    }

    fn journal(state: SyncState) -> JournalInfo {
        let node = JournalNodeInfo { state: Ok(state), ..JournalNodeInfo::default() };
        JournalInfo { nodes: vec![node; 3], ..JournalInfo::default() }
    }

    #[test]
    fn a_fault_counts_at_the_second_poll_of_the_same_namenodes() {
        let (mut watch, excluded) = (TransitionWatch::default(), journal(SyncState::Excluded));
        let polls = ["nn1", "nn2", "nn2"].map(|id| watch.observe(&[active(id)], &excluded));
        assert_eq!(polls, [true, true, false]);
        let (both, in_sync) = ([active("nn1"), active("nn2")], journal(SyncState::InSync));
        assert_eq!([(); 2].map(|()| watch.observe(&both, &in_sync)), [true, false]);
        assert!(!watch.observe(&[active("nn1")], &in_sync) && !watch.observe(&[], &excluded));
    }

    #[test]
    fn a_role_from_the_web_server_counts_only_after_the_transition() {
        let (mut watch, excluded) = (TransitionWatch::default(), journal(SyncState::Excluded));
        let mut node = active("nn1");
        node.readiness = Err(PollError::new(PollErrorKind::Denied, "no superuser"));
        node.service_check = Ok(ServiceCheck::Waiting { for_ms: 700 });
        assert_eq!([(); 3].map(|()| watch.observe(&[node.clone()], &excluded)), [true; 3]);
    }
}
