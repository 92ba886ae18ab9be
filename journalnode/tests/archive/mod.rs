//! Tests of `journalnode archive` under failures.

mod credentials;
mod failovers;
mod released;
mod reloads;
mod restores;
mod upkeep;

use std::fs;

use hadoop_proto::qjournal::*;
use journalnode_log::editlog::encode_op;
use journalnode_log::types::TxId;
use rustix::process::Signal;

use crate::support::quorum::ALL;
use crate::support::site::{self, Site, written};
use crate::support::{assert_ended, requests};

fn finalize(site: &mut Site, first: u64, last: u64) {
    site.quorum
        .send_as_writer(&ALL, "finalizeLogSegment", |info| requests::finalize(info, first, last));
}

fn write(site: &mut Site, nodes: &[usize], (segment, first, count): (u64, u64, u32), ops: &[u8]) {
    site.quorum.send_as_writer(nodes, "journal", |info| JournalRequestProto {
        records: ops.to_vec().into(),
        ..requests::journal(info, segment, first, count)
    });
}

/// Empties the journal, and gives it the namespace of the NameNode.
fn format(site: &mut Site) {
    let ns_info = site.namenode.namespace.lock().unwrap().clone();
    let format = FormatRequestProto { ns_info: ns_info.clone(), ..requests::format("j", true) };
    site.quorum.send(&ALL, "format", &format);
    site.quorum.send(
        &ALL,
        "newEpoch",
        &NewEpochRequestProto { ns_info, ..requests::new_epoch("j", 1) },
    );
}

/// The operations of a restored directory, without the segment that the restore adds.
fn restored_ops(site: &Site, moment: &[&str]) -> Vec<u8> {
    let files = site.restored(moment);
    files[..files.len() - 1].iter().flat_map(|file| &file[8..]).copied().collect()
}

#[test]
fn only_edits_on_a_majority_are_archived() {
    let mut site = written();
    site.quorum.write(&[0, 1], 4, 6, 1);
    site.quorum.write(&[0], 4, 7, 1);
    write(&mut site, &[1], (4, 7, 1), &encode_op(3, TxId(7), b"of another writer"));
    site.quorum.nodes[2].as_ref().unwrap().signal(Signal::STOP);
    site.archive_up_to(6);
    assert_eq!(restored_ops(&site, &[]), requests::records(1, 6));
    site.quorum.nodes.truncate(1);
    assert_ended(&site.archive("--once"), 2, "cannot read from a majority");
}

#[test]
fn a_large_open_segment_is_archived_in_parts() {
    let mut site = written();
    let ops: Vec<_> = (6..56).flat_map(|txid| encode_op(7, TxId(txid), &[1; 100_000])).collect();
    write(&mut site, &ALL, (4, 6, 50), &ops);
    let _archiver = site.service("one");
    site.await_listed("0 to 55,");
    site.quorum.write(&ALL, 4, 56, 1);
    site.await_listed("timeline 1: transactions 0 to 56,");
    assert_eq!(site.restored(&[]).len(), 6);
    assert!(
        restored_ops(&site, &[])
            == [&requests::records(1, 5), &ops[..], &requests::records(56, 1)].concat()
    );
}

#[test]
fn without_namenodes_the_last_edits_keep_the_layout_of_their_hadoop() {
    let mut site = Site::start();
    site.archive_up_to(0);
    site.quorum.send_as_writer(&ALL, "startLogSegment", |info| StartLogSegmentRequestProto {
        layout_version: Some(-63),
        ..requests::start_segment(info, 1)
    });
    site.quorum.write(&ALL, 1, 1, 2);
    site.serving = None;
    site.archive_up_to(2);
    let layouts: Vec<_> = site.restored(&[]).iter().map(|file| file[..4].to_vec()).collect();
    assert_eq!(layouts, [(-63_i32).to_be_bytes(); 2]);
    // Trying a restore changes nothing for the archiver.
    site.quorum.write(&ALL, 1, 3, 1);
    site.archive_up_to(3);
}

#[test]
fn purged_edits_are_reported_and_the_next_fsimage_ends_the_gap() {
    let mut site = written();
    site.archive_up_to(5);
    site.quorum.write(&ALL, 4, 6, 3);
    finalize(&mut site, 4, 8);
    site.quorum.segment(&ALL, 9, 12);
    site.quorum.purge(9);
    assert_ended(&site.archive("--once"), 2, "transactions 6 to 8 have been purged");
    assert_ended(&site.archive("--verify"), 1, "transactions 6 to 12 cannot be restored");
    *site.namenode.image.lock().unwrap() = Some(8);
    site.archive_up_to(12);
    assert_eq!(restored_ops(&site, &[]), requests::records(9, 4));
    assert_eq!(restored_ops(&site, &["--to-txid", "5"]), requests::records(1, 5));
}

#[test]
fn a_truncated_object_is_reported_and_its_edits_are_archived_again() {
    let site = written();
    site.archive_up_to(5);
    let name = format!("CID-test.12345/timeline-1/open/{:020}-{:020}.zst", 4, 5);
    fs::File::options().write(true).open(site.place().join(&name)).unwrap().set_len(20).unwrap();
    assert_ended(&site.archive("--verify"), 1, &name);
    assert!(site.archive_up_to(5).contains(&name));
    assert_eq!(restored_ops(&site, &[]), requests::records(1, 5));
}

#[test]
fn nothing_is_written_in_place_of_an_unmounted_disk() {
    let mut site = written();
    let archiver = site.service("one");
    archiver.await_metric("zkfc_backup_timestamp_seconds{nameservice=\"j\"} 1");
    let (folder, away) = (site.place().join("CID-test.12345"), site.config.path().join("away"));
    fs::rename(&folder, &away).unwrap();
    archiver.await_logged("mount its disk");
    finalize(&mut site, 4, 5);
    // The log is rolled this many times in an hour.
    (0..30).for_each(|roll| site.quorum.segment(&ALL, 6 + 2 * roll, 7 + 2 * roll));
    assert!(!folder.exists());
    fs::rename(&away, &folder).unwrap();
    archiver.await_logged("archiving has resumed; the archive now extends to transaction 65");
    assert_eq!(restored_ops(&site, &[]), requests::records(1, 65));
}

#[test]
fn two_archivers_write_one_timeline() {
    let mut site = written();
    let [one, other] = ["one", "other"].map(|name| site.service(name));
    [&one, &other].iter().for_each(|archiver| archiver.await_logged("timeline-1"));
    site.quorum.write(&ALL, 4, 6, 1);
    finalize(&mut site, 4, 6);
    site.await_listed("0 to 6,");
    drop(one);
    site.quorum.segment(&ALL, 7, 8);
    site.await_listed("timeline 1: transactions 0 to 8,");
    assert_ended(&site.archive("--verify"), 0, "transactions verified: 8");
}

#[test]
fn archiving_edits_does_not_wait_for_an_fsimage() {
    let mut site = written();
    site.archive_up_to(5);
    *site.namenode.image.lock().unwrap() = None;
    let archiver = site.service("one");
    archiver.await_metric("zkfc_backup");
    site.quorum.write(&ALL, 4, 6, 1);
    site.await_listed("0 to 6,");
}

/// Changes the journal while the archiver is suspended, so that the archiver sees no outage.
fn unnoticed(site: &mut Site, change: impl FnOnce(&mut Site), logged: &str, listed: &str) {
    let archiver = site.service("one");
    archiver.await_metric("zkfc_backup");
    archiver.suspended(|| change(site));
    archiver.await_logged(logged);
    site.await_listed(listed);
    let old = ["--namespace", "CID-test.12345", "--timeline", "1"];
    assert_eq!(restored_ops(site, &old), requests::records(1, 5));
    assert_ended(&site.archive("--verify"), 0, "are intact");
}

#[test]
fn a_formatted_namespace_gets_a_folder_of_its_own() {
    let mut site = written();
    let change = |site: &mut Site| {
        site.namenode.namespace.lock().unwrap().storage_info.namespce_id = 7;
        format(site);
        site.quorum.segment(&ALL, 1, 3);
        site.quorum.segment(&ALL, 4, 9);
    };
    unnoticed(
        &mut site,
        change,
        "the NameNode was reformatted",
        "CID-test.7, timeline 1: transactions 0 to 9,",
    );
    assert_ended(&site.restore(&["--deleted", "/a"]), 2, "one of CID-test.12345, CID-test.7");
}

#[test]
fn different_operations_with_the_same_txids_start_a_new_timeline() {
    let mut site = written();
    let change = |site: &mut Site| {
        format(site);
        site.quorum.segment(&ALL, 1, 3);
        site.quorum.start_segment(&ALL, 4);
        let ops: Vec<_> = (4..8).flat_map(|txid| encode_op(3, TxId(txid), b"other one")).collect();
        write(site, &ALL, (4, 4, 4), &ops);
    };
    unnoticed(&mut site, change, "restored or rolled back", "timeline 2: transactions 0 to 7,");
    let into = site.config.path().join("name");
    assert_ended(
        &site.restore(&["--to-txid", "5", "--into", into.to_str().unwrap()]),
        2,
        "--timeline",
    );
}

#[test]
fn a_restore_that_ends_like_the_archive_begins_a_timeline() {
    let change = |site: &mut Site| {
        let added = site.restored(&[]).pop().unwrap();
        finalize(site, 4, 5);
        site.quorum.start_segment(&ALL, 6);
        write(site, &ALL, (6, 6, 5), &added[8..]);
        finalize(site, 6, 10);
    };
    unnoticed(&mut written(), change, "restored", "timeline 2: transactions 0 to 10,");
}

#[test]
fn an_upgrade_begins_a_timeline() {
    let change = |site: &mut Site| {
        finalize(site, 4, 5);
        site.namenode.namespace.lock().unwrap().storage_info.c_time = 77;
        *site.namenode.image.lock().unwrap() = Some(5);
        let s_info = site.namenode.namespace.lock().unwrap().storage_info.clone();
        site.quorum.send(
            &ALL,
            "doPreUpgrade",
            &DoPreUpgradeRequestProto { jid: requests::jid("j") },
        );
        site.quorum.send(
            &ALL,
            "doUpgrade",
            &DoUpgradeRequestProto { jid: requests::jid("j"), s_info },
        );
        site.quorum.segment(&ALL, 6, 7);
    };
    unnoticed(&mut written(), change, "upgraded", "timeline 2: transactions 5 to 7,");
}
