//! Tests the acceptor's properties under arbitrary requests and crash points, and tests a node that
//! missed the end of a segment.

mod equal_length;
mod stale_input;
mod world;

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, TestRunner};
use world::{Action, Turn, World, turns};

use super::fixture::{Directory, Sim, batch, file, info, namespace, segment};
use super::{
    AcceptRecovery, FinalizeLogSegment, NewEpoch, RequestInfo, StartLogSegment, accept_recovery,
    finalize_log_segment, journal, new_epoch, start_log_segment,
};
use crate::types::{Epoch, LayoutVersion, TxId};

proptest! {
    #![proptest_config(Config { cases: 256, ..Config::default() })]

    /// Checks the single-node parts of behaviours JN-046 to JN-050 and JN-058 to JN-094 (see
    /// `tests/behaviours.md`).
    #[test]
    fn no_writer_and_no_crash_breaks_a_promise_or_loses_an_acknowledged_edit(turns in turns()) {
        let mut world = World::new();
        for turn in &turns {
            world.play(turn);
        }
    }
}

/// Checks that the generated requests make progress, so that the property test is not vacuous.
#[test]
fn generated_turns_make_progress() {
    let mut runner = TestRunner::deterministic();
    let mut successes = BTreeMap::new();
    for _ in 0..100 {
        let turns = turns().new_tree(&mut runner).unwrap().current();
        let mut world = World::new();
        for turn in turns.iter().filter(|turn| world.play(turn)) {
            *successes.entry(turn.action.name()).or_insert(0) += 1;
        }
    }
    assert_eq!(successes.len(), 8, "{successes:?}");
    assert!(successes.values().all(|count| *count > 50), "{successes:?}");
}

/// Runs the life cycle of a healthy segment, with a crash after each effect of each request.
#[test]
fn jn_089_each_request_survives_a_crash_after_each_of_its_effects() {
    let actions = [
        Action::NewEpoch { above: 1 },
        Action::Start { off: 0 },
        Action::Append { off: 0, count: 3 },
        Action::NewEpoch { above: 1 },
        Action::Prepare,
        Action::Accept { off: 2, peer_answers: true },
        Action::NewEpoch { above: 1 },
        Action::Prepare,
        Action::Finalize { off: 0 },
        Action::Start { off: 0 },
        Action::Append { off: 0, count: 1 },
    ];
    for (crashing, effects, asked_again) in crashes(actions.len()) {
        let mut world = World::new();
        for (index, action) in actions.into_iter().enumerate() {
            let crash_after = (index == crashing).then_some(effects);
            let (writer, serial_off, committed) = (None, 0, false);
            world.play(&Turn { writer, action, serial_off, committed, crash_after, asked_again });
        }
    }
}

/// Returns all crash points. Each consists of the request's index, the number of effects that
/// become durable before the crash, and whether the request is resent.
fn crashes(requests: usize) -> impl Iterator<Item = (usize, usize, bool)> {
    let points = (0..requests).flat_map(|request| (0..6).map(move |effects| (request, effects)));
    points.flat_map(|(request, effects)| [(request, effects, true), (request, effects, false)])
}

/// The byte that marks the operations in a file that [`Directory`] fetched from a peer in epoch 3.
const FETCHED: u8 = 3 | 0x80;

/// Creates a lagging node. Writer 1 wrote transactions 5 to 9 only to this node. Writer 2 wrote
/// different transactions in their place, finalized them on the other nodes, sent this node only
/// the following segment, and crashed.
fn left_behind() -> Sim {
    let mut node = Sim::new(Directory::formatted());
    promise(&mut node, 1);
    start(&mut node, 1, 5);
    let written = batch(next(&node, 1), 5, 5, 9);
    assert_eq!(node.run(|state, _| journal(state, &written)).answer, Some(Ok(())));
    promise(&mut node, 2);
    node
}

/// Returns the header of the writer's next request.
fn next(node: &Sim, epoch: i64) -> RequestInfo {
    info(epoch, node.state.ipc_serial + 1)
}

fn promise(node: &mut Sim, epoch: i64) {
    let request = NewEpoch { namespace: namespace(), epoch: Epoch(epoch) };
    assert!(node.run(|state, facts| new_epoch(state, facts, &request)).answer.unwrap().is_ok());
}

fn start(node: &mut Sim, epoch: i64, first: i64) {
    let layout_version = LayoutVersion::CURRENT;
    let request = StartLogSegment { info: next(node, epoch), txid: TxId(first), layout_version };
    let started = node.run(|state, facts| start_log_segment(state, facts, &request));
    assert_eq!(started.answer, Some(Ok(())));
}

fn accept(node: &mut Sim) {
    let url = "http://jn2:8480/getJournal".into();
    let request = AcceptRecovery { info: next(node, 3), segment: segment(5, 9), url };
    let accepted = node.run(|state, facts| accept_recovery(state, facts, &request));
    assert_eq!(accepted.answer, Some(Ok(())));
}

fn finalize(node: &mut Sim, epoch: i64) -> bool {
    let request = FinalizeLogSegment { info: next(node, epoch), start: TxId(5), end: TxId(9) };
    let done = node.run(|state, facts| finalize_log_segment(state, facts, &request));
    done.answer.unwrap().is_ok()
}

#[test]
fn node_that_started_the_next_segment_does_not_offer_its_incomplete_copy() {
    let mut node = left_behind();
    start(&mut node, 2, 10);
    assert!(!node.directory.edits.contains_key(&file(5, None)), "the copy of writer 1 remains");
    promise(&mut node, 3);
    accept(&mut node);
    assert!(finalize(&mut node, 3));
    let finished = &node.directory.edits[&file(5, 9)];
    assert_eq!(finished.mark_of(TxId(9)), Some(FETCHED), "the copy of writer 1 was finished");
}

#[test]
fn recovery_that_missed_a_node_does_not_finalize_its_copy() {
    let mut node = left_behind();
    assert!(!finalize(&mut node, 2), "writer 2 wrote its transactions elsewhere");
    promise(&mut node, 3);
    assert!(!finalize(&mut node, 3), "writer 3 recovered those of writer 2");
    assert!(node.directory.edits.contains_key(&file(5, None)));
    accept(&mut node);
    assert!(finalize(&mut node, 3));
}
