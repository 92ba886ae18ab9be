//! Decides what the responses of the JournalNodes prove about their quorum. All tools and pages use
//! this rule.

use hadoop_conf::majority;

use super::sync_state::SyncState;
use super::{JournalInfo, JournalNodeInfo};
use crate::state::{PollError, PollErrorKind};

/// Whether a NameNode can write to a majority of the JournalNodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JournalQuorum {
    /// A majority works.
    Present,
    /// The responses rule out a majority. A refused connection counts as a response.
    Lost,
    /// A majority needs a node that is silent or lags, which a writer may still be able to use.
    Unknown,
    /// A majority needs a node that this user may not poll, or the nodes are unknown.
    NotChecked,
}

impl JournalNodeInfo {
    /// Whether the node is known to count towards the quorum. An existing writer needs nodes that
    /// are in sync. A NameNode that becomes active starts a new segment on all available nodes.
    pub fn works(&self, has_writer: bool) -> bool {
        if has_writer { self.is(SyncState::InSync) } else { self.is_available() }
    }
}

impl JournalInfo {
    /// Returns the state of the quorum. A firewall can refuse connections too, so a refusal proves
    /// nothing for an address for which `is_reached_elsewhere` is true.
    pub fn quorum(
        &self,
        has_writer: bool,
        is_reached_elsewhere: impl Fn(&str) -> bool,
    ) -> JournalQuorum {
        let may_work = |node: &JournalNodeInfo| match &node.state {
            Ok(state) => matches!(state, SyncState::Lagging | SyncState::Resuming),
            Err(error) if error.kind == PollErrorKind::Refused => {
                self.is_written_despite_refusals || is_reached_elsewhere(&node.address)
            }
            Err(_) => true,
        };
        let is_unchecked = |node: &JournalNodeInfo| {
            node.state.as_ref().is_err_and(|error| !PollError::is_fault(error))
        };
        let has_majority_with = |counts: &dyn Fn(&JournalNodeInfo) -> bool| {
            let nodes = self.nodes.iter().filter(|node| node.works(has_writer) || counts(node));
            nodes.count() >= majority(self.nodes.len())
        };
        if has_majority_with(&|_| false) {
            JournalQuorum::Present
        } else if self.nodes.is_empty() || has_majority_with(&is_unchecked) {
            JournalQuorum::NotChecked
        } else if has_majority_with(&may_work) {
            JournalQuorum::Unknown
        } else {
            JournalQuorum::Lost
        }
    }
}
