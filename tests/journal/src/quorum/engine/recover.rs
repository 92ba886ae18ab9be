use std::cmp::Ordering;

use journalnode_log::engine::PreparedRecovery;
use journalnode_log::types::{Epoch, SegmentState, TxId};

use super::{NodeIndex, QuorumError, RecoveryContradiction};

/// The result of a recovery decision: the segment, and a node that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Choice {
    /// A node that has the segment, from which the other nodes fetch it.
    pub source: NodeIndex,
    /// The state that the segment must have on all nodes.
    pub segment: SegmentState,
}

/// Selects the best copy of segment `first` among the responses of a majority
/// (`SegmentRecoveryComparator`, `QuorumJournalManager.recoverUnclosedSegment`). Returns `None` if
/// no node has the segment, which means that none of its transactions was ever acknowledged.
///
/// The order of the responses does not matter. Among equal copies, the node with the lowest index
/// is chosen.
pub fn choose(
    first: TxId,
    answers: &[(NodeIndex, PreparedRecovery)],
) -> Result<Option<Choice>, RecoveryContradiction> {
    let mut held: Vec<_> = answers
        .iter()
        .filter_map(|(node, answer)| answer.segment.map(|segment| (*node, answer, segment)))
        .collect();
    let starts = held.iter().map(|(_, _, segment)| segment.start);
    if let Some(told) = starts.filter(|start| *start != first).min() {
        return Err(RecoveryContradiction::OtherSegment { asked: first, told });
    }
    let segments = held.iter().map(|(_, _, segment)| segment);
    check_same_end(
        first,
        segments.filter(|segment| !segment.in_progress).map(|segment| segment.end),
    )?;
    held.sort_by(|(a_node, a, a_segment), (b_node, b, b_segment)| {
        preference(b, b_segment).cmp(&preference(a, a_segment)).then(a_node.cmp(b_node))
    });
    let Some((source, _, segment)) = held.first().copied() else { return Ok(None) };
    let committed = answers.iter().filter_map(|(_, answer)| answer.committed_txid).max();
    match committed.map(|committed| (committed, committed.cmp(&segment.end))) {
        Some((committed, Ordering::Greater)) => {
            Err(RecoveryContradiction::CommittedBeyondEnd { segment, committed })
        }
        _ => Ok(Some(Choice { source, segment })),
    }
}

/// Returns the rank of a copy. A finalized copy outranks an in-progress copy, then the higher epoch
/// wins, then the longer copy. All finalized copies rank equally.
fn preference(answer: &PreparedRecovery, segment: &SegmentState) -> (bool, Epoch, TxId) {
    if !segment.in_progress {
        return (true, Epoch::default(), segment.end);
    }
    let accepted_in = answer.accepted_in.unwrap_or_default();
    (false, accepted_in.max(answer.last_writer_epoch), segment.end)
}

fn check_same_end(
    first: TxId,
    ends: impl Iterator<Item = TxId> + Clone,
) -> Result<(), RecoveryContradiction> {
    match (ends.clone().min(), ends.max()) {
        (Some(one), Some(other)) if one != other => {
            Err(RecoveryContradiction::TwoEnds { first, one, other })
        }
        _ => Ok(()),
    }
}

/// Returns an epoch higher than all `promises`. If they come from a majority of the nodes, the
/// result is also higher than the epoch of every earlier writer
/// (`QuorumJournalManager.createNewUniqueEpoch`).
pub fn next_epoch(promises: impl IntoIterator<Item = Epoch>) -> Result<Epoch, QuorumError> {
    let highest = promises.into_iter().max().unwrap_or_default().max(Epoch(0));
    let next = highest.0.checked_add(1).ok_or(QuorumError::EpochsExhausted(highest))?;
    Ok(Epoch(next))
}

/// Returns the newest segment that any node reported, which is the segment to recover.
pub fn newest_segment(answers: impl IntoIterator<Item = Option<TxId>>) -> Option<TxId> {
    answers.into_iter().flatten().max()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const FIRST: TxId = TxId(10);

    fn answer(end: i64, in_progress: bool, writer: i64) -> PreparedRecovery {
        PreparedRecovery {
            segment: Some(SegmentState { start: FIRST, end: TxId(end), in_progress }),
            accepted_in: None,
            last_writer_epoch: Epoch(writer),
            committed_txid: None,
        }
    }

    fn nothing(writer: i64) -> PreparedRecovery {
        PreparedRecovery { segment: None, ..answer(0, true, writer) }
    }

    fn numbered(answers: &[PreparedRecovery]) -> Vec<(NodeIndex, PreparedRecovery)> {
        answers.iter().enumerate().map(|(index, answer)| (NodeIndex(index), *answer)).collect()
    }

    fn chosen(answers: &[PreparedRecovery]) -> (usize, i64) {
        let choice = choose(FIRST, &numbered(answers)).unwrap().unwrap();
        (choice.source.0, choice.segment.end.0)
    }

    #[test]
    fn any_copy_is_better_than_none() {
        assert_eq!(chosen(&[nothing(9), answer(12, true, 1)]), (1, 12));
        assert_eq!(choose(FIRST, &numbered(&[nothing(1), nothing(2)])), Ok(None));
    }

    #[test]
    fn finalized_beats_longer_and_later() {
        assert_eq!(chosen(&[answer(19, true, 9), answer(12, false, 1)]), (1, 12));
    }

    #[test]
    fn a_later_writer_beats_a_longer_copy() {
        assert_eq!(chosen(&[answer(19, true, 1), answer(12, true, 2)]), (1, 12));
    }

    #[test]
    fn previously_accepted_recovery_is_ranked_by_its_epoch() {
        let accepted = PreparedRecovery { accepted_in: Some(Epoch(5)), ..answer(11, true, 1) };
        assert_eq!(chosen(&[answer(19, true, 4), accepted]), (1, 11));
        assert_eq!(chosen(&[answer(19, true, 6), accepted]), (0, 19));
    }

    #[test]
    fn the_longest_copy_of_one_writer_wins() {
        assert_eq!(
            chosen(&[answer(12, true, 1), answer(14, true, 1), answer(13, true, 1)]),
            (1, 14)
        );
        assert_eq!(chosen(&[answer(14, true, 1), answer(14, true, 1)]), (0, 14));
    }

    #[test]
    fn finalized_copies_with_different_ends_are_fatal() {
        let answers = numbered(&[answer(14, false, 1), answer(13, false, 1), nothing(1)]);
        let fault = RecoveryContradiction::TwoEnds { first: FIRST, one: TxId(13), other: TxId(14) };
        assert_eq!(choose(FIRST, &answers), Err(fault));
    }

    #[test]
    fn recovery_must_not_lose_committed_edits() {
        let reported = PreparedRecovery { committed_txid: Some(TxId(13)), ..nothing(1) };
        let answers = numbered(&[answer(12, true, 1), reported]);
        assert!(matches!(
            choose(FIRST, &answers),
            Err(RecoveryContradiction::CommittedBeyondEnd { .. })
        ));
        assert_eq!(chosen(&[answer(13, true, 1), reported]), (0, 13));
    }

    #[test]
    fn response_for_another_segment_is_refused() {
        let fault = RecoveryContradiction::OtherSegment { asked: TxId(11), told: FIRST };
        assert_eq!(choose(TxId(11), &numbered(&[answer(12, true, 1)])), Err(fault));
    }

    fn any_answer() -> impl Strategy<Value = PreparedRecovery> {
        let segment = prop::option::weighted(0.9, (9_i64..12, 10_i64..14, any::<bool>()));
        (segment, prop::option::of(0_i64..4), 0_i64..4, prop::option::of(8_i64..14)).prop_map(
            |(segment, accepted, writer, committed)| PreparedRecovery {
                segment: segment.map(|(start, end, in_progress)| SegmentState {
                    start: TxId(start.max(10)),
                    end: TxId(end),
                    in_progress,
                }),
                accepted_in: accepted.map(Epoch),
                last_writer_epoch: Epoch(writer),
                committed_txid: committed.map(TxId),
            },
        )
    }

    proptest! {
        #[test]
        fn order_of_responses_does_not_matter(
            (answers, shuffled) in prop::collection::vec(any_answer(), 0..6).prop_flat_map(|answers| {
                let answers = numbered(&answers);
                (Just(answers.clone()), Just(answers).prop_shuffle())
            })
        ) {
            prop_assert_eq!(choose(FIRST, &answers), choose(FIRST, &shuffled));
        }

        #[test]
        fn chosen_copy_contains_all_committed_edits(
            answers in prop::collection::vec(any_answer(), 0..6)
        ) {
            let answers = numbered(&answers);
            if let Ok(choice) = choose(FIRST, &answers) {
                let held = answers.iter().filter(|(_, answer)| answer.segment.is_some()).count();
                prop_assert_eq!(choice.is_some(), held > 0);
                if let Some(Choice { source, segment }) = choice {
                    prop_assert_eq!(answers[source.0].1.segment, Some(segment));
                    let committed = answers.iter().filter_map(|(_, answer)| answer.committed_txid);
                    prop_assert!(committed.max() <= Some(segment.end));
                }
            }
        }
    }

    #[test]
    fn the_next_epoch_is_above_every_promise() {
        assert_eq!(next_epoch([Epoch(3), Epoch(7), Epoch(0)]), Ok(Epoch(8)));
        assert_eq!(next_epoch([Epoch(0), Epoch(0)]), Ok(Epoch(1)), "the first writer has 1");
        let last = Epoch(i64::MAX);
        assert_eq!(next_epoch([last]), Err(QuorumError::EpochsExhausted(last)));
    }

    #[test]
    fn the_newest_segment_is_recovered() {
        assert_eq!(newest_segment([None, Some(TxId(3)), Some(TxId(9))]), Some(TxId(9)));
        assert_eq!(newest_segment([None, None]), None);
    }
}
