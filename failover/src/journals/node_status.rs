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
    /// The node responds, but has not completed a test write in time.
    Unwritable(String),
    /// The node responds, but does not have the journal.
    LacksJournal(String),
}

impl NodeStatus {
    /// Whether a new writer is known to be unable to use the node, without a test write.
    ///
    /// All nodes seem to lack the journal if only the controller has a wrong journal ID. A node
    /// without the journal is therefore missing only if the journal was found on another node.
    pub(super) fn is_missing(&self, is_journal_found: bool) -> bool {
        match self {
            Self::Missing(_) => true,
            Self::LacksJournal(_) => is_journal_found,
            Self::Pending | Self::Untested | Self::Writable | Self::Unwritable(_) => false,
        }
    }

    fn fault(&self) -> Option<&str> {
        match self {
            Self::Missing(why) | Self::Unwritable(why) | Self::LacksJournal(why) => Some(why),
            Self::Pending | Self::Untested | Self::Writable => None,
        }
    }
}

/// Returns whether a failover may continue, or `None` if that depends on calls in progress.
///
/// If no node is missing, the failover continues as with Hadoop's ZKFC, so that it waits for no test
/// write. `is_journal_found` says whether any node has reported that it has the journal.
pub(super) fn judge_quorum(
    nodes: &[NodeStatus],
    is_journal_found: bool,
) -> Option<Result<(), String>> {
    let total = nodes.len();
    let writable = nodes.iter().filter(|node| **node == NodeStatus::Writable).count();
    if writable >= majority(total) {
        return Some(Ok(()));
    }
    if !nodes.iter().any(|node| node.is_missing(is_journal_found)) {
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
    use itertools::iproduct;

    use super::NodeStatus::{LacksJournal, Missing, Pending, Untested, Unwritable, Writable};
    use super::*;

    #[test]
    fn a_missing_node_makes_a_failover_need_a_writable_majority() {
        let (missing, blank) = (Missing("a".into()), LacksJournal("b".into()));
        let all = [Pending, missing, blank, Untested, Writable, Unwritable("c".into())];
        for (total, is_journal_found) in iproduct!(1..=5, [false, true]) {
            for number in 0..all.len().pow(total) {
                let digit = |place| all[number / all.len().pow(place) % all.len()].clone();
                let nodes: Vec<_> = (0..total).map(digit).collect();
                let count = |of: &[_]| nodes.iter().filter(|node| of.contains(*node)).count();
                let needed = majority(nodes.len());
                let may_lack_a_node = count(&all[..if is_journal_found { 3 } else { 2 }]) > 0;
                let is_allowed = !may_lack_a_node || count(&[Writable]) >= needed;
                let verdict = judge_quorum(&nodes, is_journal_found);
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
