//! A cleaner of temporary files deletes what it finds in the directory of a running journal.

use std::fs;
use std::path::Path;

use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::{listed, next_tick};
use crate::support::served::*;

const SMALL_FILES: [&str; 3] = ["VERSION", "last-promised-epoch", "last-writer-epoch"];

/// Returns a node with one finalized segment and transactions 4 and 5 in progress.
async fn writing() -> Served {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    served.start_segment(4).await.unwrap();
    let info = served.info_committed(3);
    served.heartbeat(info).await.unwrap();
    served.write(4, 4, 2).await.unwrap();
    next_tick(&served.file(""));
    served
}

fn delete(served: &Served, names: &[&str]) {
    names.iter().for_each(|name| fs::remove_file(served.file(name)).unwrap());
}

/// Deletes all files, and leaves the directories.
fn empty(directory: &Path) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { empty(&path) } else { fs::remove_file(path).unwrap() }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_writer_continues_and_no_promise_is_forgotten() {
    let mut served = writing().await;
    let epochs = SMALL_FILES[1..].iter().map(|name| served.read(name)).collect::<Vec<_>>();
    delete(&served, &SMALL_FILES);
    delete(&served, &["committed-txid", "../in_use.lock", &finalized(1, 3)]);
    served.write(4, 6, 1).await.unwrap();
    assert_eq!(SMALL_FILES[1..].iter().map(|name| served.read(name)).collect::<Vec<_>>(), epochs);
    assert_eq!(served.read("committed-txid"), 3_u64.to_be_bytes());
    assert!(served.file("../in_use.lock").exists());
    assert_eq!(listed(&served).await, [(4, 6)]);
    // No request comes between this and the end of the process.
    next_tick(&served.file(""));
    delete(&served, &SMALL_FILES);
    served.restart().await;
    assert!(served.is_formatted().await);
    assert!(served.new_epoch(1).await.is_err(), "epoch 1 is taken");
    assert_eq!(served.new_epoch(2).await.unwrap(), Some(4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_open_segment_is_restored_with_all_acknowledged_edits() {
    let mut served = writing().await;
    empty(&served.edits());
    served.write(4, 6, 1).await.unwrap();
    served.finalize(4, 6).await.unwrap();
    served.restart().await;
    assert_eq!(listed(&served).await, [(4, 6)]);
    assert_eq!(served.state().await.last_promised_epoch, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_recovery_record_is_restored() {
    let served = writing().await;
    served.heartbeat(served.info_committed(4)).await.unwrap();
    served.new_epoch(2).await.unwrap();
    served.accept((4, 5), "http://127.0.0.1:1/").await.unwrap();
    next_tick(&served.file("paxos"));
    delete(&served, &["paxos/4"]);
    served.new_epoch(3).await.unwrap();
    assert_eq!(served.prepare(4).await.unwrap().accepted_in_epoch, Some(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_directory_gets_no_version_file() {
    let served = writing().await;
    let (current, aside) = (served.file(""), served.edits().join("aside"));
    fs::rename(&current, &aside).unwrap();
    fs::create_dir(&current).unwrap();
    for name in [finalized(1, 3), in_progress(4)] {
        fs::copy(aside.join(&name), current.join(&name)).unwrap();
    }
    assert!(served.write(4, 6, 1).await.is_err());
    assert!(!served.is_formatted().await && !served.file("VERSION").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_epoch_promise_holds_after_the_end_of_the_log_is_deleted() {
    let mut served = Served::with_writer().await;
    served.segment(1, 3).await;
    next_tick(&served.file(""));
    delete(&served, &["last-promised-epoch", &finalized(1, 3)]);
    served.restart().await;
    assert_eq!(served.state().await.last_promised_epoch, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_end_of_its_log_a_journal_is_not_formatted() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    served.segment(4, 6).await;
    next_tick(&served.file(""));
    delete(&served, &["VERSION", &finalized(4, 6)]);
    assert!(!served.is_formatted().await && !served.file("VERSION").exists());
}

/// Deletes everything in `current`, as `rm -r current/*` does.
fn wipe(served: &Served) {
    next_tick(&served.file(""));
    empty(&served.file(""));
    fs::remove_dir(served.file("paxos")).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_journal_wiped_while_it_has_a_writer_is_formatted_without_force() {
    for batches in [0, 2] {
        let served = writing().await;
        wipe(&served);
        for txid in (6..).take(batches) {
            served.write(4, txid, 1).await.unwrap();
        }
        served.format().await;
        assert_eq!(listed(&served).await, []);
        assert_eq!(served.state().await.last_promised_epoch, 0);
        assert!(served.write(4, 8, 1).await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_format_is_refused_if_hadoops_journalnode_would_find_a_file() {
    let partly_deleted = writing().await;
    delete(&partly_deleted, &["VERSION", &in_progress(4)]);
    let rolled_since = writing().await;
    wipe(&rolled_since);
    rolled_since.finalize(4, 5).await.unwrap();
    for served in [partly_deleted, rolled_since] {
        let refusal = served.try_format().await.unwrap_err().to_string();
        assert!(refusal.contains("the current directory is not empty"), "{refusal}");
        assert_eq!(listed(&served).await.last(), Some(&(4, 5)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_inspection_refuses_a_batch_only_if_the_segment_is_deleted() {
    let served = writing().await;
    delete(&served, &["VERSION"]);
    fs::create_dir(served.file("VERSION")).unwrap();
    served.write(4, 6, 1).await.unwrap();
    assert_eq!(listed(&served).await, [(1, 3), (4, 6)]);
    delete(&served, &[&in_progress(4)]);
    served.write(4, 7, 1).await.unwrap_err();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_writer_continues_while_the_directory_is_renamed() {
    let served = writing().await;
    let aside = served.edits().with_file_name("aside");
    fs::rename(served.edits(), &aside).unwrap();
    served.write(4, 6, 1).await.unwrap();
    fs::rename(&aside, served.edits()).unwrap();
    served.finalize(4, 6).await.unwrap();
    assert_eq!(served.read(&finalized(4, 6)), segment(4, 6));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_directory_that_stays_away_is_given_up_at_the_next_roll_epoch_or_format() {
    for request in ["roll", "epoch", "format"] {
        let served = writing().await;
        fs::rename(served.edits().join(J), served.edits().join("aside")).unwrap();
        match request {
            "roll" => drop(served.finalize(4, 5).await.unwrap_err()),
            "epoch" => drop(served.new_epoch(2).await.unwrap_err()),
            _ => served.format().await,
        }
        served.write(4, 6, 1).await.unwrap_err();
        assert_eq!(served.is_formatted().await, request == "format", "{request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_segment_that_was_replaced_by_a_copy_loses_no_edit() {
    let served = writing().await;
    let copy = served.edits().join("copy");
    fs::copy(served.file(&in_progress(4)), &copy).unwrap();
    served.write(4, 6, 1).await.unwrap();
    next_tick(&served.file(""));
    fs::rename(copy, served.file(&in_progress(4))).unwrap();
    served.write(4, 7, 1).await.unwrap();
    served.finalize(4, 7).await.unwrap();
    assert_eq!(served.read(&finalized(4, 7)), segment(4, 7));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_directory_that_returns_as_a_copy_gets_the_later_edits_or_refuses_batches() {
    for is_same_epoch in [true, false] {
        let served = writing().await;
        let [journal, aside, copy] = [J, "aside", "copy"].map(|name| served.edits().join(name));
        fs::rename(&journal, &aside).unwrap();
        let copied = std::process::Command::new("cp").arg("-a").args([&aside, &copy]).status();
        assert!(copied.unwrap().success());
        served.write(4, 6, 1).await.unwrap();
        if !is_same_epoch {
            fs::write(copy.join("current/last-promised-epoch"), "2\n").unwrap();
        }
        fs::rename(copy, journal).unwrap();
        assert_eq!(served.write(4, 7, 1).await.is_ok(), is_same_epoch);
        if is_same_epoch {
            served.finalize(4, 7).await.unwrap();
            assert_eq!(served.read(&finalized(4, 7)), segment(4, 7));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_directory_that_was_copied_between_two_segments_stays_in_use() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    let [journal, aside] = [J, "aside"].map(|name| served.edits().join(name));
    let copied = std::process::Command::new("cp").arg("-a").args([&journal, &aside]).status();
    assert!(copied.unwrap().success());
    renameat_with(CWD, &journal, CWD, &aside, RenameFlags::EXCHANGE).unwrap();
    served.start_segment(4).await.unwrap();
    next_tick(&served.file(""));
    fs::write(served.file("stray"), "").unwrap();
    served.write(4, 4, 1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_of_the_open_segment_is_not_overwritten() {
    let mut served = writing().await;
    let repair = served.edits().join("repair");
    fs::write(&repair, segment(4, 5)).unwrap();
    fs::write(served.file(&in_progress(4)), "garbage").unwrap();
    fs::rename(repair, served.file(&in_progress(4))).unwrap();
    served.restart().await;
    assert_eq!(served.read(&in_progress(4)), segment(4, 5));
}
