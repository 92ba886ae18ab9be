use hadoop_conf::majority;
use journalnode_client::quorum::engine::{NodeFailure, NodeIndex};

/// The responses of the nodes to one request, which may arrive in any order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Tally<T> {
    answers: Vec<Option<Result<T, NodeFailure>>>,
    needed: usize,
    expired: bool,
}

/// The outcome of a request to all nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// More responses are needed.
    Open,
    /// Enough nodes succeeded. Later responses do not change the outcome.
    Won,
    /// The request can no longer succeed on enough nodes, it has timed out, or a node has reported
    /// a violated invariant.
    Lost,
}

impl<T> Tally<T> {
    /// Creates a tally that requires a majority of `nodes` to succeed.
    pub fn majority_of(nodes: usize) -> Self {
        Self::needing(majority(nodes), nodes)
    }

    /// Creates a tally that requires all `nodes` to succeed.
    pub fn all_of(nodes: usize) -> Self {
        Self::needing(nodes, nodes)
    }

    fn needing(needed: usize, nodes: usize) -> Self {
        Self { answers: (0..nodes).map(|_| None).collect(), needed, expired: false }
    }

    /// Records a response if the outcome is still undecided. Only the first response of each node
    /// counts.
    pub fn note(&mut self, node: NodeIndex, answer: Result<T, NodeFailure>) -> Verdict {
        if self.verdict() == Verdict::Open
            && let Some(slot @ None) = self.answers.get_mut(node.0)
        {
            *slot = Some(answer);
        }
        self.verdict()
    }

    /// Records a timeout. If the outcome is still undecided, the request fails.
    pub fn expire(&mut self) -> Verdict {
        self.expired |= self.verdict() == Verdict::Open;
        self.verdict()
    }

    /// Returns the current outcome of the request.
    pub fn verdict(&self) -> Verdict {
        let failed = self.failures().count();
        let broken = self.failures().any(NodeFailure::is_assertion);
        if self.expired || broken || failed > self.answers.len() - self.needed {
            Verdict::Lost
        } else if self.successes().count() >= self.needed {
            Verdict::Won
        } else {
            Verdict::Open
        }
    }

    /// Returns the number of nodes that must succeed.
    pub fn needed(&self) -> usize {
        self.needed
    }

    /// Whether the request failed because of a timeout.
    pub fn is_expired(&self) -> bool {
        self.expired
    }

    /// Returns the responses of the nodes that succeeded, in node order.
    pub fn successes(&self) -> impl Iterator<Item = (NodeIndex, &T)> {
        self.answers.iter().enumerate().filter_map(|(index, answer)| match answer {
            Some(Ok(answer)) => Some((NodeIndex(index), answer)),
            _ => None,
        })
    }

    /// Returns one vote per node, in the order of the nodes.
    pub fn votes(&self) -> impl Iterator<Item = Vote> {
        self.answers.iter().map(|answer| match answer {
            None => Vote::Silent,
            Some(Ok(_)) => Vote::Succeeded,
            Some(Err(failure)) => Vote::Failed(failure.clone()),
        })
    }

    fn failures(&self) -> impl Iterator<Item = &NodeFailure> {
        self.answers.iter().flatten().filter_map(|answer| answer.as_ref().err())
    }
}

/// The response of one node to a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Vote {
    /// The node succeeded.
    Succeeded,
    /// The node failed.
    Failed(NodeFailure),
    /// The node has not responded yet.
    Silent,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn failed() -> NodeFailure {
        NodeFailure::Unanswered { reason: "gone".into() }
    }

    fn broken() -> NodeFailure {
        NodeFailure::Refused { class: "java.lang.AssertionError".into(), message: "no".into() }
    }

    #[test]
    fn two_of_three_responses_decide_success_or_failure() {
        let mut tally = Tally::majority_of(3);
        assert_eq!(tally.note(NodeIndex(2), Ok(())), Verdict::Open);
        assert_eq!(tally.note(NodeIndex(2), Ok(())), Verdict::Open, "a node has one vote");
        assert_eq!(tally.note(NodeIndex(0), Ok(())), Verdict::Won);
        let mut tally = Tally::<()>::majority_of(3);
        assert_eq!(tally.note(NodeIndex(0), Err(failed())), Verdict::Open);
        assert_eq!(tally.note(NodeIndex(1), Err(failed())), Verdict::Lost);
    }

    #[test]
    fn two_of_four_are_no_majority() {
        let mut tally = Tally::majority_of(4);
        tally.note(NodeIndex(0), Ok(()));
        assert_eq!(tally.note(NodeIndex(1), Ok(())), Verdict::Open);
        tally.note(NodeIndex(2), Err(failed()));
        assert_eq!(tally.note(NodeIndex(3), Err(failed())), Verdict::Lost);
    }

    #[test]
    fn call_that_needs_all_nodes_fails_if_one_fails() {
        let mut tally = Tally::all_of(3);
        tally.note(NodeIndex(0), Ok(()));
        tally.note(NodeIndex(1), Ok(()));
        assert_eq!(tally.verdict(), Verdict::Open);
        assert_eq!(tally.note(NodeIndex(2), Err(failed())), Verdict::Lost);
    }

    #[test]
    fn a_broken_invariant_outweighs_a_possible_majority() {
        let mut tally = Tally::majority_of(3);
        tally.note(NodeIndex(0), Ok(()));
        assert_eq!(tally.note(NodeIndex(1), Err(broken())), Verdict::Lost);
    }

    #[test]
    fn timeout_does_not_change_a_decided_verdict() {
        let mut tally = Tally::majority_of(1);
        tally.note(NodeIndex(0), Ok(()));
        assert_eq!(tally.expire(), Verdict::Won);
        let mut tally = Tally::<()>::majority_of(1);
        assert_eq!(tally.expire(), Verdict::Lost);
        assert_eq!(tally.note(NodeIndex(0), Ok(())), Verdict::Lost, "too late");
    }

    proptest! {
        #[test]
        fn decided_verdict_never_changes(
            nodes in 1_usize..6,
            answers in prop::collection::vec((0_usize..7, any::<bool>()), 0..20),
            expire_at in 0_usize..20,
        ) {
            let mut tally = Tally::majority_of(nodes);
            let mut decided = None;
            for (at, (node, good)) in answers.into_iter().enumerate() {
                if at == expire_at {
                    tally.expire();
                }
                let verdict = tally.note(NodeIndex(node), if good { Ok(()) } else { Err(failed()) });
                if let Some(before) = decided {
                    prop_assert_eq!(verdict, before);
                }
                decided = Some(verdict).filter(|verdict| *verdict != Verdict::Open);
                let successes = tally.successes().count();
                prop_assert_eq!(verdict == Verdict::Won, successes > nodes / 2);
            }
        }
    }
}
