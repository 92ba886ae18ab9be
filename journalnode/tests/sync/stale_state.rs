//! A format invalidates everything that the syncer has learned or fetched before.

use std::fs;

use hadoop_proto::qjournal::FormatResponseProto;

use super::member::{J, Member, Quorum, until};
use crate::support::requests;

fn name(first: u64, last: u64) -> String {
    format!("edits_{first:019}-{last:019}")
}

fn is_staged(node: &Member, first: u64, last: u64) -> bool {
    node.root().join("edits.sync").join(name(first, last)).exists()
}

async fn format_with_another_namespace(node: &Member) {
    let mut request = requests::format(J, true);
    request.ns_info.storage_info.namespce_id += 1;
    node.call::<FormatResponseProto>("format", &request).await.unwrap();
}

async fn start_writing(node: &Member, first: u64) {
    node.use_epoch(1).start_segment(first).await.unwrap();
    node.use_epoch(1).write(first, first, 3).await.unwrap();
}

async fn finalize(node: &Member, first: u64) {
    node.use_epoch(1).finalize(first, first + 2).await.unwrap();
    node.commit(1, first + 2).await;
}

/// Node b is unformatted, has fetched segment 1-3, and waits for segment 4, which node c has open.
async fn with_b_rejoining() -> Quorum {
    let quorum = Quorum::start().await;
    let [a, b, c] = &quorum.nodes;
    c.format().await;
    c.write_segment(1, 1, 3).await;
    start_writing(c, 4).await;
    // Node a is formatted last, so that node b finds no majority before segment 4 has started.
    a.format().await;
    assert!(!b.is_formatted().await);
    until("b fetches the first segment", async || is_staged(b, 1, 3)).await;
    quorum
}

/// Finalizes segment 7 after node b has seen it in progress, and checks that node b waits for it.
async fn assert_rejoins_with_segment_7([_, b, c]: &[Member; 3]) {
    until("b has polled its peers", async || is_staged(b, 4, 6) || b.is_formatted().await).await;
    c.use_epoch(1).finalize(7, 9).await.unwrap();
    c.commit(1, 9).await;
    until("b is back", async || b.is_formatted().await).await;
    assert_eq!(b.edit_files(), [name(1, 3), name(4, 6), name(7, 9)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejoin_goal_does_not_outlive_a_format() {
    let quorum = with_b_rejoining().await;
    let [_, b, c] = &quorum.nodes;
    b.format().await;
    finalize(c, 4).await;
    start_writing(b, 7).await;
    start_writing(c, 7).await;
    fs::rename(b.root().join("current"), b.root().join("lost")).unwrap();
    fs::remove_dir_all(b.root().join("lost")).unwrap();
    assert_rejoins_with_segment_7(&quorum.nodes).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejoin_starts_over_if_the_peers_change_their_namespace() {
    let quorum = with_b_rejoining().await;
    let [a, b, c] = &quorum.nodes;
    // Both namespaces have a segment 1-3. The marker identifies the copy from the old namespace.
    let (staged, old) = (b.root().join("edits.sync").join(name(1, 3)), c.read(&name(1, 3)));
    until("b has the first segment", async || fs::read(&staged).is_ok_and(|read| read == old))
        .await;
    format_with_another_namespace(c).await;
    c.write_segment(1, 1, 3).await;
    c.write_segment(1, 4, 6).await;
    start_writing(c, 7).await;
    fs::write(&staged, "old namespace").unwrap();
    format_with_another_namespace(a).await;
    assert_rejoins_with_segment_7(&quorum.nodes).await;
    assert_eq!(b.read(&name(1, 3)), c.read(&name(1, 3)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_download_that_began_before_a_format_is_discarded() {
    let quorum = Quorum::formatted_with(&["dfs.edit.log.transfer.bandwidthPerSec=100"]).await;
    let [a, b, _] = &quorum.nodes;
    a.write_segment(1, 1, 12).await;
    b.commit(1, 12).await;
    until("the download has begun", async || is_staged(b, 1, 12)).await;
    format_with_another_namespace(b).await;
    b.commit(1, 12).await;
    until("the download is over", async || !is_staged(b, 1, 12)).await;
    assert_eq!(b.edit_files(), [""; 0]);
}
