use std::fs;

use super::member::{Quorum, until};

#[tokio::test(flavor = "multi_thread")]
async fn a_rejoined_node_fetches_segments_that_it_misses_later() {
    let mut quorum = Quorum::formatted_with(&[]).await;
    for node in &quorum.nodes {
        node.write_segment(1, 1, 3).await;
    }
    let [a, b, c] = &mut quorum.nodes;
    b.stop().await;
    b.wipe();
    // With both peers running, b could rejoin before the test has seen it unformatted.
    c.stop().await;
    b.start().await;
    assert!(!b.is_formatted().await);
    c.start().await;
    until("b is back", async || b.is_formatted().await).await;

    for (first, last) in [(4, 6), (7, 9)] {
        a.write_segment(1, first, last).await;
        b.commit(1, last).await;
        let name = format!("edits_{first:019}-{last:019}");
        until("b has the segment", async || b.edit_files().contains(&name)).await;
        // Next time a cleaner of temporary files has removed it.
        let _ = fs::remove_dir_all(b.root().join("edits.sync"));
    }
}
