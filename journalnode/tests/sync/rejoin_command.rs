//! With the default settings, an empty node rejoins only after `journalnode rejoin`. Renaming the
//! edits directory stands for mounting or unmounting its disk.

use std::fs;
use std::os::unix::fs::chown;
use std::path::PathBuf;
use std::process::Child;

use rustix::process::{Pid, Signal, geteuid, kill_process};
use tokio::task::block_in_place;

use super::member::{Member, Quorum, some_rounds, until};

/// Returns a quorum with one finalized segment, whose node b has started without its disk.
async fn with_b_unmounted() -> Quorum {
    let mut quorum = Quorum::start_plain(&[]).await;
    for node in &quorum.nodes {
        node.format().await;
        node.new_epoch(1).await.unwrap();
        node.write_segment(1, 1, 3).await;
    }
    let b = &mut quorum.nodes[1];
    b.stop().await;
    swap_disk(b, "real");
    b.start().await;
    quorum
}

/// Replaces the node's edits directory with an empty one, and returns where the old one went.
fn swap_disk(node: &Member, name: &str) -> PathBuf {
    let hidden = node.edits().with_file_name(name);
    fs::rename(node.edits(), &hidden).unwrap();
    fs::create_dir(node.edits()).unwrap();
    hidden
}

fn allow(node: &Member) -> String {
    let output = block_in_place(|| node.rejoin_command().output()).unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

async fn assert_stays_empty(node: &Member) {
    assert!(!node.is_formatted().await);
    some_rounds().await;
    assert!(!node.is_formatted().await, "the node has rejoined without a permit");
    assert!(node.use_epoch(1).start_segment(4).await.is_err());
}

/// Starts the command for a stopped node, and returns once its request is complete.
async fn pending_request(node: &Member) -> (Child, PathBuf) {
    let child = node.rejoin_command().spawn().unwrap();
    let holds_lock = format!(" WRITE {} ", child.id());
    let locks = || fs::read_to_string("/proc/locks").unwrap();
    until("the request is locked", async || locks().contains(&holds_lock)).await;
    (child, node.edits().join("j.rejoin-request"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_acknowledges_nothing_on_an_empty_mount_point() {
    let quorum = with_b_unmounted().await;
    let b = &quorum.nodes[1];
    assert_stays_empty(b).await;
    assert_eq!(fs::read_dir(b.edits()).unwrap().count(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_allows_one_rejoin() {
    let quorum = with_b_unmounted().await;
    let [a, b, _] = &quorum.nodes;
    assert!(!b.is_formatted().await);
    assert!(allow(b).contains("will fetch the journal"));
    until("b is back", async || b.is_formatted().await).await;
    assert_eq!((b.edit_files(), b.promised().await), (a.edit_files(), 1));
    until("the permit is gone", async || !b.root().join("rejoin.lock").exists()).await;
    assert!(allow(b).contains("nothing was changed"));

    fs::remove_dir_all(b.root()).unwrap();
    until("b has noticed the loss", async || !b.is_formatted().await).await;
    assert_stays_empty(b).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_permit_does_not_apply_to_another_disk() {
    let mut quorum = with_b_unmounted().await;
    let [a, b, _] = &mut quorum.nodes;
    // Node b cannot finish its rejoin without both peers.
    a.stop().await;
    assert!(!b.is_formatted().await);
    allow(b);
    swap_disk(b, "permitted");
    a.start().await;
    assert_stays_empty(b).await;
    allow(b);
    until("b is back", async || b.is_formatted().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_of_killed_processes_allow_nothing() {
    let mut quorum = with_b_unmounted().await;
    let b = &mut quorum.nodes[1];
    b.stop().await;
    let (mut command, request) = pending_request(b).await;
    command.kill().unwrap();
    command.wait().unwrap();
    assert!(request.exists());
    fs::create_dir(b.root()).unwrap();
    fs::write(b.root().join("rejoin.lock"), "1@host").unwrap();
    b.start().await;
    assert_stays_empty(b).await;
    allow(b);
    until("b is back", async || b.is_formatted().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_request_of_another_user_is_ignored() {
    const NOBODY: u32 = 65534;
    if !geteuid().is_root() {
        return;
    }
    let mut quorum = with_b_unmounted().await;
    let b = &mut quorum.nodes[1];
    b.stop().await;
    let (mut command, request) = pending_request(b).await;
    // A suspended command keeps its lock, and does not time out.
    kill_process(Pid::from_child(&command), Signal::STOP).unwrap();
    chown(&request, Some(NOBODY), None).unwrap();
    b.start().await;
    assert_stays_empty(b).await;
    chown(&request, Some(0), None).unwrap();
    until("b is back", async || b.is_formatted().await).await;
    command.kill().unwrap();
    command.wait().unwrap();
}
