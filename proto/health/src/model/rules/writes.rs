//! Decides whether clients can write. The result is true or "unknown", and never a guess.

use hadoop_peers::state::JournalQuorum;

use super::Situation;
use crate::model::namenode::{Condition, NameNodeInfo};
use crate::model::verdict::Writes;

pub(super) fn judge(situation: &Situation<'_>) -> Writes {
    let nodes = &situation.ns.namenodes;
    let is_refusal_doubtful = situation.unreachable_holder().is_some();
    let may_write = |node: &&NameNodeInfo| match (&node.role, &node.condition) {
        (Ok(_), _) => node.is_active() && node.known_safe_mode().is_none(),
        (Err(_), Some(Condition::Suspended(_))) => false,
        (Err(_), _) => !node.is_stopped() || is_refusal_doubtful,
    };
    let writers: Vec<_> = nodes.iter().filter(may_write).collect();
    let active: Vec<_> = nodes.iter().filter(|node| node.is_active()).collect();
    match (situation.journal_quorum, &active[..]) {
        (JournalQuorum::Lost, _) => Writes::Impossible,
        _ if situation.ns.may_be_in_transition => Writes::Unknown,
        _ if writers.is_empty() && !nodes.is_empty() => Writes::Impossible,
        (JournalQuorum::Present, [one]) if is_serving(one) => Writes::Possible,
        _ => Writes::Unknown,
    }
}

fn is_serving(active: &NameNodeInfo) -> bool {
    active.safe_mode == Ok(None) && active.stall().is_none() && !active.has_lost_all_datanodes()
}

/// Explains a quorum of JournalNodes that is lost or unknown.
pub(super) fn describe_shortage(situation: &Situation<'_>) -> String {
    let shortage = situation.quorum();
    match situation.journal_quorum {
        JournalQuorum::Lost => format!("HDFS cannot write: {shortage}."),
        _ => format!("Whether HDFS can write is unknown from this host: {shortage}."),
    }
}
