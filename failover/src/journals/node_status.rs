//! Decides whether a new active NameNode could write to a majority of the JournalNodes.

use hadoop_conf::{is_majority_lost, majority};

/// What a check has found out about one JournalNode so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NodeStatus {
    /// The first call to the node has not completed.
    Pending,
    /// The node is unreachable, or reports that it is shutting down, full or out of service.
    Missing(String),
    /// The node reports no obstacle, but has not completed a test write yet.
    Untested,
    /// The node has completed a test write, or cannot be tested.
    Writable,
    /// The node responds, but lacks the journal or has not completed a test write in time.
    Unwritable(String),
}

impl NodeStatus {
    /// Whether the node is [`Self::Missing`].
    pub(super) fn is_missing(&self) -> bool {
        matches!(self, Self::Missing(_))
    }

    fn fault(&self) -> Option<&str> {
        match self {
            Self::Missing(why) | Self::Unwritable(why) => Some(why),
            Self::Pending | Self::Untested | Self::Writable => None,
        }
    }
}

/// Returns whether a failover may continue, or `None` if that depends on calls in progress.
///
/// If no node is missing, the failover continues as with Hadoop's ZKFC, so that it waits for no test
/// write. All nodes also seem to lack the journal if only the controller has a wrong journal ID.
pub(super) fn judge_quorum(nodes: &[NodeStatus]) -> Option<Result<(), String>> {
    let total = nodes.len();
    let writable = nodes.iter().filter(|node| **node == NodeStatus::Writable).count();
    if writable >= majority(total) {
        return Some(Ok(()));
    }
    if !nodes.iter().any(NodeStatus::is_missing) {
        return (!nodes.contains(&NodeStatus::Pending)).then_some(Ok(()));
    }
    let faults: Vec<_> = nodes.iter().filter_map(NodeStatus::fault).collect();
    let count = faults.len();
    is_majority_lost(count, total).then(|| {
        Err(format!("{count} of {total} JournalNodes are unavailable ({})", faults.join("; ")))
    })
}

#[cfg(test)]
mod tests {
    use super::NodeStatus::{Missing, Pending, Untested, Unwritable, Writable};
    use super::*;

    #[test]
    fn a_missing_node_makes_a_failover_need_a_writable_majority() {
        let all = [Pending, Missing("a".into()), Untested, Writable, Unwritable("b".into())];
        for total in 1..=5 {
            for number in 0..all.len().pow(total) {
                let digit = |place| all[number / all.len().pow(place) % all.len()].clone();
                let nodes: Vec<_> = (0..total).map(digit).collect();
                let count = |of: &[_]| nodes.iter().filter(|node| of.contains(*node)).count();
                let needed = majority(nodes.len());
                let may_lack_a_node = count(&all[..2]) > 0;
                let is_allowed = !may_lack_a_node || count(&[Writable]) >= needed;
                let verdict = judge_quorum(&nodes);
                assert_eq!(verdict == Some(Ok(())), is_allowed, "{nodes:?}");
                match verdict {
                    None => assert!(count(&[Pending, Untested]) > 0, "{nodes:?}"),
                    Some(Err(_)) => assert!(count(&[Pending, Untested, Writable]) < needed),
                    Some(Ok(())) => {}
                }
            }
        }
    }
}
