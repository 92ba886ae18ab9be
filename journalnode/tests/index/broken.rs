//! An index that breaks, vanishes, is slow or is in the wrong place, beside a journal that is
//! written to.

use std::fs;
use std::time::Duration;

use journalnode::index::IndexState;
use journalnode_log::types::TxId;

use super::followed_node::{FollowedNode, Place, id, until};
use super::support::{ConfigDir, Node};

#[tokio::test(flavor = "multi_thread")]
async fn an_index_that_is_removed_is_built_again_while_the_journal_is_written_to() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    writer.segment_in_one_batch(1, 10).await;
    writer.start(11).await.unwrap();
    writer.write_batch(11, 11, 1).await;
    node.until_indexed(1).await;
    node.until_read(11, 11).await;
    fs::remove_dir_all(place.index()).unwrap();
    let mut txid = 12;
    while node.index().status().rebuilds < 2 {
        writer.write_batch(11, txid, 1).await;
        txid += 1;
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    node.until_indexed(1).await;
    node.until_read(11, txid - 1).await;
    assert_eq!(node.index().position(&id(), TxId(5)).unwrap().txid, TxId(1));
    node.stop().await;
    assert!(place.index().exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rebuild_reports_progress_and_serves_queries_meanwhile() {
    let place = Place::new();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    for first in (1..=200).step_by(10) {
        writer.segment_in_one_batch(first, first + 9).await;
    }
    node.until_indexed(20).await;
    node.stop().await;
    fs::remove_dir_all(place.index()).unwrap();

    // At this bandwidth, one segment is read every half second.
    let node = FollowedNode::start_at(&place, Some(700));
    node.journal().await;
    until("it is in the middle of it", || {
        let state = node.index().status().state;
        matches!(state, IndexState::Rebuilding { done: 1.., of: 20 })
    })
    .await;
    assert!(node.index().rebuild_left() > Some(Duration::ZERO));
    // The newest come first.
    assert_eq!(node.index().position(&id(), TxId(195)).unwrap().txid, TxId(191));
    assert_eq!(node.index().position(&id(), TxId(5)), None);
    node.stop().await;

    let node = FollowedNode::start(&place);
    node.journal().await;
    node.until_indexed(20).await;
    node.until_ready().await;
    assert_eq!(node.index().position(&id(), TxId(5)).unwrap().txid, TxId(1));
    node.stop().await;
}

/// Uses 500 events, because a test cannot wait for more.
#[tokio::test(flavor = "multi_thread")]
async fn without_an_index_events_wait_and_then_are_dropped_and_counted() {
    let place = Place::new();
    fs::write(place.index(), "in the way").unwrap();
    let node = FollowedNode::start(&place);
    let mut writer = node.writer().await;
    let off = || matches!(node.index().status().state, IndexState::Off(_));
    until("the index is off", off).await;
    for _ in 2..5000 {
        writer.new_epoch().await;
    }
    assert!(node.index().status().events_dropped > 0);
    assert_eq!(node.index().position(&id(), TxId(1)), None);
    fs::remove_file(place.index()).unwrap();
    until("there is one", || node.index().status().state == IndexState::Ready).await;
    until("what waited is there", || node.history().len() > 900).await;
    assert_eq!(node.history()[0], "formatted for cluster CID-test");
    node.stop().await;
}

#[test]
fn an_index_inside_an_edits_directory_is_disabled() {
    let config = ConfigDir::new(&[]);
    let inside = config.edits().join("index");
    let mut command = config.command();
    command.arg("-D").arg(format!("dfs.journalnode.index.dir={}", inside.display()));
    let node = Node::start(command);
    let warning = node.log();
    for text in
        ["dfs.journalnode.index.dir", "inside an edits directory", "choose a different directory"]
    {
        assert!(warning.contains(text), "no {text:?} in {warning}");
    }
    assert!(!inside.exists());
}
