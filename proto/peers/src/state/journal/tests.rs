use super::SyncState::{Excluded, InSync, Lagging};
use super::*;

fn nodes(last_txids: [u64; 3]) -> [JournalNodeInfo; 3] {
    last_txids.map(|last| JournalNodeInfo {
        state: Ok(SyncState::InSync),
        standing: Some(Standing::InSync),
        last_txid: Some(last),
        committed_txid: Some(last - 1),
        ..JournalNodeInfo::default()
    })
}

#[test]
fn a_node_that_has_missed_only_the_last_batch_is_not_hidden() {
    let expected = ExpectedTxids::of(&nodes([29, 28, 29]));
    assert_eq!(expected.highest(), Some(29));
    assert_eq!(expected.committed(&nodes([29, 28, 29])), Some(29));
    assert_eq!(expected.committed(&nodes([29, 29, 29])), Some(28));
    let in_flight = nodes([29, 28, 28]);
    assert_eq!(ExpectedTxids::of(&in_flight).committed(&in_flight), Some(28));
}

/// Compares nodes, each given as: has an open segment, epoch, last and committed transaction.
fn compared(positions: [(bool, u64, u64, u64); 3], has_active_namenode: bool) -> Vec<SyncState> {
    let nodes = positions.map(|(is_open, epoch, last, committed)| JournalNodeInfo {
        state: Ok(InSync),
        accepts_edits: Some(is_open),
        promised_epoch: Some(epoch),
        last_txid: Some(last),
        committed_txid: Some(committed),
        ..JournalNodeInfo::default()
    });
    let committed = ExpectedTxids::of(&nodes).committed(&nodes);
    let journal = JournalInfo::compare(nodes.into(), committed, has_active_namenode, 0);
    journal.nodes.into_iter().map(|node| node.state.unwrap()).collect()
}

#[test]
fn a_node_that_missed_a_recovery_lags_whatever_its_last_transaction() {
    let current = (true, 2, 11, 10);
    for (last, has_active_namenode) in [(11, false), (11, true), (200, true)] {
        let nodes = [current, current, (true, 1, last, 10)];
        assert_eq!(compared(nodes, has_active_namenode), [InSync, InSync, Lagging]);
    }
    assert_eq!(compared([current, current, (false, 1, 200, 10)], true), [InSync, InSync, Excluded]);
}

#[test]
fn an_edit_on_one_node_is_expected_everywhere_only_while_a_namenode_is_active() {
    let nodes = [(true, 1, 29, 28), (true, 1, 28, 27), (true, 1, 28, 27)];
    assert_eq!(compared(nodes, true), [InSync, Lagging, Lagging]);
    assert_eq!(compared(nodes, false), [InSync; 3]);
}

#[test]
fn a_committed_edit_counts_even_if_no_open_segment_has_it() {
    let nodes = [(true, 1, 20, 19), (true, 1, 20, 19), (false, 1, 30, 29)];
    assert_eq!(compared(nodes, true), [Lagging, Lagging, Excluded]);
}

#[test]
fn a_slow_node_lags_but_is_not_excluded() {
    let state = |change: fn(&mut JournalNodeInfo)| {
        let mut nodes = nodes([500, 200, 500]);
        change(&mut nodes[1]);
        JournalInfo::compare(nodes.into(), Some(500), true, 0).nodes.swap_remove(1).state
    };
    assert_eq!(state(|_| ()), Ok(SyncState::Lagging));
    assert_eq!(state(|node| node.standing = Some(Standing::Excluded)), Ok(SyncState::Excluded));
    assert_eq!(state(|node| node.is_txid_cached = true), Ok(SyncState::InSync));
}

#[test]
fn a_node_without_an_open_segment_is_excluded_only_if_a_namenode_is_active() {
    let in_sync = |has_active_namenode| {
        let mut nodes = nodes([9; 3]);
        nodes.iter_mut().for_each(|node| node.standing = Some(Standing::Idle));
        nodes[1].accepts_edits = Some(false);
        JournalInfo::compare(nodes.into(), Some(9), has_active_namenode, 0).in_sync()
    };
    assert_eq!([false, true].map(in_sync), [3, 2]);
}

#[test]
fn a_node_of_another_namespace_does_not_count_and_makes_no_other_node_lag() {
    let mut nodes = nodes([9, 9, 500]);
    nodes.iter_mut().zip([7, 7, 42]).for_each(|(node, id)| node.namespace_id = Some(id));
    set_aside_foreign_nodes(&mut nodes);
    let committed = ExpectedTxids::of(&nodes).committed(&nodes);
    let journal = JournalInfo::compare(nodes.into(), committed, true, 0);
    assert!(journal.in_sync() == 2 && journal.nodes[2].has_foreign_namespace);
}
