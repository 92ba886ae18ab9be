//! Predicts the consequences of a crash of the active NameNode, and of the loss of its host.

use hadoop_peers::ha_service::NameNodeState;
use hadoop_peers::state::JournalQuorum;
use itertools::Itertools;

use super::names::host;
use super::{Situation, takeover};
use crate::model::namenode::{NameNodeInfo, Readiness};
use crate::model::prediction::{Prediction, QuorumKind, Takeover};
use crate::model::verdict::Margin;

/// `margin` is the margin of NameNodes that the verdict shows. The prediction only refines that
/// margin, so the two cannot contradict each other.
pub(super) fn predict(situation: &Situation<'_>, margin: &Margin) -> Option<Prediction> {
    let active = situation.ns.active()?;
    let takeover = match margin.spare {
        None => Takeover::Unknown,
        Some(1..) => Takeover::Expected(takeover::best_successors(situation, active).1),
        Some(_) if lacks_journal_quorum(situation, active) => Takeover::NoJournalQuorum,
        Some(_) if is_postponed(situation) => Takeover::Postponed,
        Some(_) => Takeover::Blocked,
    };
    Some(Prediction { takeover, lost_with_host: lost_with_host(situation, active) })
}

/// Whether the poller, or the controller of every standby, finds too few JournalNodes.
fn lacks_journal_quorum(situation: &Situation<'_>, active: &NameNodeInfo) -> bool {
    let candidates = takeover::candidates(situation, active);
    let mut found = candidates.map(|it| takeover::finds_journal_quorum(situation, it, &|_| true));
    situation.ns.journal_quorum(false) == JournalQuorum::Lost
        || found.all_equal_value().is_ok_and(|found| found == Some(false))
}

/// Whether automatic failover is paused, or waits for a standby that is not ready yet.
fn is_postponed(situation: &Situation<'_>) -> bool {
    let is_starting = |node: &NameNodeInfo| {
        node.is(NameNodeState::Standby)
            && !node.controller.is_down()
            && matches!(node.readiness, Ok(Readiness::NotReady(_)))
    };
    let is_paused = situation.election().is_some_and(|election| election.paused.is_some());
    !situation.ns.has_manual_failover()
        && (is_paused || situation.ns.namenodes.iter().any(is_starting))
}

fn lost_with_host(situation: &Situation<'_>, active: &NameNodeInfo) -> Option<QuorumKind> {
    let remains = |address: &str| host(address) != host(&active.address);
    let has_journal_quorum = |remains: &dyn Fn(&str) -> bool| {
        let mut others = takeover::candidates(situation, active);
        others.any(|other| takeover::finds_journal_quorum(situation, other, remains) == Some(true))
    };
    if has_journal_quorum(&|_| true) && !has_journal_quorum(&remains) {
        return Some(QuorumKind::Journal);
    }
    let servers = situation.cluster.zookeeper.servers.iter();
    let lost_voters = servers.filter(|server| server.has_vote && !remains(&server.address)).count();
    let spare = usize::try_from(situation.zookeeper.spare?).ok()?;
    (spare < lost_voters).then_some(QuorumKind::ZooKeeper)
}
