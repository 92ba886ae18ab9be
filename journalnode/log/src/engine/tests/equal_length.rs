//! Tests when a recovery may keep a local copy that is as long as the chosen copy.

use super::{FETCHED, accept, finalize, left_behind, next, promise, start};
use crate::engine::fixture::{Directory, Sim, batch, file, segment};
use crate::engine::{AcceptRecovery, Effect, RequestInfo, accept_recovery, heartbeat, journal};
use crate::types::TxId;

/// Creates a node on which writer 2 has written these batches to segment 5. As with a NameNode,
/// each batch reports the previous batch as committed.
fn written(batches: &[(i64, i64)]) -> Sim {
    let mut node = Sim::new(Directory::formatted());
    promise(&mut node, 2);
    start(&mut node, 2, 5);
    for &(first, last) in batches {
        let info = RequestInfo { committed_txid: Some(TxId(first - 1)), ..next(&node, 2) };
        let request = batch(info, 5, first, last);
        assert_eq!(node.run(|state, _| journal(state, &request)).answer, Some(Ok(())));
    }
    node
}

fn accept_request(node: &Sim, epoch: i64, last: i64) -> AcceptRecovery {
    let url = "http://jn2:8480/getJournal".into();
    AcceptRecovery { info: next(node, epoch), segment: segment(5, last), url }
}

/// Recovers segment 5 in a new epoch, and returns whether the node has downloaded the segment.
fn recover(node: &mut Sim, epoch: i64, last: i64) -> bool {
    promise(node, epoch);
    let request = accept_request(node, epoch, last);
    let step = node.run(|state, facts| accept_recovery(state, facts, &request));
    assert_eq!(step.answer, Some(Ok(())));
    step.done.iter().any(|effect| matches!(effect, Effect::InstallDownload { .. }))
}

#[test]
fn an_ordinary_failover_downloads_nothing() {
    let idle = [(5, 5)].as_slice();
    for batches in [idle, &[(5, 5), (6, 9)], &[(5, 5), (6, 6), (7, 9)], &[(5, 6), (7, 7)]] {
        let last = batches.last().unwrap().1;
        let mut node = written(batches);
        assert!(!recover(&mut node, 3, last), "{batches:?}");
        assert!(!recover(&mut node, 4, last), "{batches:?} after an interrupted recovery");
    }
}

/// The chosen copy may be the first batch of writer 1, which writer 2 has never seen.
#[test]
fn a_first_batch_that_is_not_known_to_be_committed_is_downloaded() {
    for last in [6, 9] {
        let mut node = written(&[(5, last)]);
        assert!(recover(&mut node, 3, last));
        assert!(recover(&mut node, 4, last), "a majority may not have accepted recovery 3");
    }
}

/// Creates a node with a stale copy, which has crashed between the Paxos record of recovery 3 and
/// the installation of the download. Writer 2 has reported its own edits as committed.
fn crashed_before_the_installation() -> Sim {
    let mut node = left_behind();
    let info = RequestInfo { committed_txid: Some(TxId(9)), ..next(&node, 2) };
    assert_eq!(node.run(|state, _| heartbeat(state, &info)).answer, Some(Ok(())));
    promise(&mut node, 3);
    let request = accept_request(&node, 3, 9);
    let step = node.run_until(|state, facts| accept_recovery(state, facts, &request), 2);
    assert!(matches!(step.done.last(), Some(Effect::WritePaxos(_))) && step.answer.is_none());
    node
}

#[test]
fn a_copy_that_a_recovery_has_not_replaced_yet_is_not_finalized() {
    let mut node = crashed_before_the_installation();
    assert!(!finalize(&mut node, 3));
    accept(&mut node);
    assert!(finalize(&mut node, 3));
    assert_eq!(node.directory.edits[&file(5, 9)].mark_of(TxId(9)), Some(FETCHED));
}

#[test]
fn a_copy_that_a_recovery_has_not_replaced_yet_is_not_accepted_by_the_next_recovery() {
    assert!(recover(&mut crashed_before_the_installation(), 4, 9));
}

#[test]
fn a_copy_that_a_recovery_has_not_replaced_yet_is_moved_aside_by_the_next_segment() {
    let mut node = crashed_before_the_installation();
    start(&mut node, 3, 10);
    assert!(!node.directory.edits.contains_key(&file(5, None)));
}
