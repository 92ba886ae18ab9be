use std::time::{Duration, Instant};

use super::member::{Quorum, some_rounds, until};

const FIRST: &str = "edits_0000000000000000001-0000000000000000003";
const SECOND: &str = "edits_0000000000000000004-0000000000000000006";

/// Epoch 1 reached all nodes and wrote 1-3; epoch 2 reached b and c only, and has 4-6 open
/// there. Then b loses its directory.
async fn with_b_wiped(settings: &[&str]) -> Quorum {
    let mut quorum = Quorum::formatted_with(settings).await;
    for node in &quorum.nodes {
        node.write_segment(1, 1, 3).await;
    }
    for node in &quorum.nodes[1..] {
        node.new_epoch(2).await.unwrap();
        node.use_epoch(2).start_segment(4).await.unwrap();
        node.use_epoch(2).write(4, 4, 3).await.unwrap();
    }
    let b = &mut quorum.nodes[1];
    b.stop().await;
    b.wipe();
    b.start().await;
    quorum
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_does_not_help_an_old_writer_to_a_quorum() {
    let quorum = with_b_wiped(&[]).await;
    let [a, b, c] = &quorum.nodes;
    // The old writer still has a; with b it would have a majority.
    a.use_epoch(1).start_segment(4).await.unwrap();
    a.use_epoch(1).write(4, 4, 1).await.unwrap();
    assert!(b.use_epoch(1).start_segment(4).await.is_err());
    some_rounds().await;
    // The segment that b acknowledged to the new writer is not finished yet: b must not vote.
    assert!(!b.is_formatted().await, "{:?}", b.edit_files());
    assert!(b.use_epoch(1).start_segment(4).await.is_err());
    assert!(b.new_epoch(3).await.is_err(), "b would vote without what it acknowledged");

    c.use_epoch(2).finalize(4, 6).await.unwrap();
    c.commit(2, 6).await;
    until("b is back", async || b.is_formatted().await).await;
    assert_eq!(b.edit_files(), [FIRST, SECOND]);
    assert_eq!(b.read(SECOND), c.read(SECOND));
    assert_eq!(b.promised().await, 2);
    let refusal = b.use_epoch(1).start_segment(4).await.unwrap_err().to_string();
    assert!(refusal.contains("epoch 1 is less than the last promised epoch 2"), "{refusal}");
    assert!(b.new_epoch(2).await.is_err(), "epoch 2 is taken");
    b.use_epoch(2).start_segment(7).await.unwrap();
    b.use_epoch(2).write(7, 7, 2).await.unwrap();
    assert!(!b.root().join("current/edits_inprogress_0000000000000000004").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wiped_node_does_not_rejoin_with_only_one_peer() {
    let mut quorum = with_b_wiped(&[]).await;
    // Node b is restarted so that it cannot use a response that node a sent before stopping.
    quorum.nodes[1].stop().await;
    quorum.nodes[0].stop().await;
    quorum.nodes[1].start().await;
    let [_, b, c] = &quorum.nodes;
    c.use_epoch(2).finalize(4, 6).await.unwrap();
    c.commit(2, 6).await;
    assert!(!b.is_formatted().await);
    some_rounds().await;
    assert!(!b.is_formatted().await, "a and b may have agreed on more");
}

/// Only the minimum duration is checked: nothing but the bandwidth limit makes the node wait, and a
/// busy machine adds to the time.
#[tokio::test(flavor = "multi_thread")]
async fn a_back_fill_respects_its_bandwidth_limit() {
    const BYTES_PER_S: u64 = 100;
    const BURST: Duration = Duration::from_millis(500);
    let limit = format!("dfs.edit.log.transfer.bandwidthPerSec={BYTES_PER_S}");
    let mut quorum = with_b_wiped(&[&limit]).await;
    let [_, b, c] = &mut quorum.nodes;
    c.use_epoch(2).finalize(4, 6).await.unwrap();
    c.commit(2, 6).await;
    b.stop().await;
    if b.root().exists() {
        b.wipe();
    }
    let begun = Instant::now();
    b.start().await;
    assert!(!b.is_formatted().await);
    until("b is back", async || b.is_formatted().await).await;
    let took = begun.elapsed();
    let bytes = [FIRST, SECOND].map(|name| b.read(name).len() as u64).iter().sum::<u64>();
    let least = Duration::from_secs_f64(bytes as f64 / BYTES_PER_S as f64).saturating_sub(BURST);
    assert!(least > BURST, "{bytes} bytes are too few to measure");
    assert!(took >= least, "{bytes} bytes in {took:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rejoining_does_not_race_with_the_format_of_a_new_cluster() {
    let quorum = Quorum::start().await;
    let [a, b, c] = &quorum.nodes;
    a.format().await;
    c.format().await;
    assert!(!b.is_formatted().await);
    some_rounds().await;
    assert!(!b.is_formatted().await);
    b.format().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejoining_starts_again_after_a_crash() {
    let mut quorum = with_b_wiped(&[]).await;
    let first = quorum.nodes[1].root().join("edits.sync").join(FIRST);
    assert!(!quorum.nodes[1].is_formatted().await);
    until("a finished segment is fetched", async || first.exists()).await;
    quorum.nodes[1].stop().await;
    quorum.nodes[1].start().await;
    let [_, b, c] = &quorum.nodes;
    assert!(!b.is_formatted().await);
    c.use_epoch(2).finalize(4, 6).await.unwrap();
    c.commit(2, 6).await;
    until("b is back", async || b.is_formatted().await).await;
    assert_eq!(b.edit_files(), [FIRST, SECOND]);
}
