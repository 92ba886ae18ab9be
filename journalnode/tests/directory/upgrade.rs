use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};

use journalnode_log::engine::Effect;
use journalnode_log::storage::disk::RealDisk;
use journalnode_log::storage::{Contents, JournalStorage, StorageError};
use journalnode_log::types::{Epoch, StorageInfo, TxId};

use super::fixture::{Journal, append, info, open, open_segment, set};

const EDITS_1: &str = "edits_0000000000000000001-0000000000000000002";

/// Formatted, with edits 1 to 2, epochs 4 and 3, and an accepted recovery.
fn used() -> Journal {
    let mut journal = Journal::formatted();
    for effect in [
        Effect::PromiseEpoch(Epoch(4)),
        Effect::SetWriterEpoch(Epoch(3)),
        Effect::SetCommittedTxId(TxId(2)),
        open_segment(1),
        append(1, 2),
        Effect::CloseSegment,
        Effect::FinalizeSegment { first: TxId(1), last: TxId(2) },
    ] {
        journal.apply(effect);
    }
    journal.put("current/edits_inprogress_3.empty");
    journal
}

#[test]
fn jn_106_pre_upgrade_moves_current_aside_and_links_the_edits() {
    let mut journal = used();
    let contents = journal.reload(Effect::PreUpgrade);
    assert_eq!(journal.names("current"), set(&[EDITS_1, "edits_inprogress_3.empty"]));
    let inode =
        |directory: &str| fs::metadata(journal.path(directory).join(EDITS_1)).unwrap().ino();
    assert_eq!(inode("current"), inode("previous.tmp"));
    // As in Hadoop's JournalNode, the journal stays formatted and keeps its epochs.
    assert_eq!(contents.info, Some(info(1)));
    assert_eq!((contents.last_promised_epoch, contents.last_writer_epoch), (Epoch(4), Epoch(3)));
    assert_eq!(contents.committed_txid, None);
    assert_eq!(journal.java_class_of(Effect::PreUpgrade), "IllegalStateException");
}

#[test]
fn jn_106_upgrade_carries_the_small_files() {
    let mut journal = used();
    journal.apply(Effect::PreUpgrade);
    let contents = journal.reload(Effect::Upgrade(info(77)));
    assert_eq!(contents.info, Some(info(77)));
    assert_eq!((contents.last_promised_epoch, contents.last_writer_epoch), (Epoch(4), Epoch(3)));
    assert_eq!((contents.committed_txid, contents.segments.len()), (Some(TxId(2)), 1));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock", "previous"]));
    let files = journal.storage.as_ref().unwrap().files();
    assert_eq!(files.previous_version().unwrap(), Some(info(1)));
    assert_eq!(files.current_version().unwrap(), info(77));
    assert_eq!(journal.restart().unwrap(), contents);
}

#[test]
fn jn_106_each_upgrade_step_requires_the_previous_step() {
    let mut journal = used();
    assert_eq!(journal.java_class_of(Effect::Upgrade(info(2))), "IllegalStateException");
    journal.put("previous/");
    assert_eq!(journal.java_class_of(Effect::PreUpgrade), "IllegalStateException");
    assert_eq!(journal.java_class_of(Effect::Upgrade(info(2))), "IllegalStateException");
    journal.put("removed.tmp/");
    assert_eq!(journal.java_class_of(Effect::Rollback), "IllegalStateException");
    assert_eq!(journal.names("current").len(), 7, "nothing was touched");
}

#[test]
fn jn_106_finalizing_deletes_previous() {
    let mut journal = used();
    journal.apply(Effect::PreUpgrade);
    journal.apply(Effect::Upgrade(info(2)));
    journal.apply(Effect::FinalizeUpgrade);
    assert_eq!(journal.names("."), set(&["current", "in_use.lock"]));
    assert_eq!(journal.restart().unwrap().info, Some(info(2)));
}

#[test]
fn jn_106_rollback_restores_the_old_directory_but_keeps_the_epoch_promise() {
    let mut journal = used();
    journal.apply(Effect::PreUpgrade);
    journal.apply(Effect::Upgrade(info(2)));
    journal.apply(Effect::PromiseEpoch(Epoch(9)));
    journal.apply(Effect::SetCommittedTxId(TxId(50)));
    let contents = journal.reload(Effect::Rollback);
    assert_eq!((contents.info.clone(), contents.last_promised_epoch), (Some(info(1)), Epoch(9)));
    assert_eq!(contents.committed_txid, Some(TxId(2)));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock"]));
    journal.apply(Effect::SetCommittedTxId(TxId(3)));
    assert_eq!(journal.restart().unwrap().committed_txid, Some(TxId(3)));
}

#[test]
fn jn_107_without_previous_nothing_happens() {
    for mut journal in [used(), Journal::absent()] {
        let before = journal.root.exists().then(|| journal.names("."));
        journal.apply(Effect::FinalizeUpgrade);
        journal.apply(Effect::Rollback);
        assert_eq!(journal.root.exists().then(|| journal.names(".")), before);
        assert_eq!(journal.storage.as_ref().unwrap().files().previous_version().unwrap(), None);
    }
}

#[test]
fn jn_109_a_missing_version_is_a_file_not_found() {
    let journal = Journal::absent();
    let error = journal.storage.as_ref().unwrap().files().current_version().unwrap_err();
    assert_eq!(error.java_class(), "java.io.FileNotFoundException");
}

/// An upgrade as a JournalNode of Hadoop 2 does it when NameNodes of a later layout ask for it.
fn upgraded_by_hadoop_2() -> Journal {
    let mut journal = used();
    journal.apply(Effect::PreUpgrade);
    journal.apply(Effect::Upgrade(info(77)));
    journal.storage = None;
    let version = fs::read_to_string(journal.path("current/VERSION")).unwrap();
    fs::write(journal.path("current/VERSION"), version.replace("clusterID=CID-x\n", "")).unwrap();
    journal
}

#[test]
fn a_cluster_id_lost_in_an_upgrade_is_restored_from_the_previous_directory() {
    let mut journal = upgraded_by_hadoop_2();
    assert_eq!(journal.restart().unwrap().info, Some(info(77)));
    journal.apply(Effect::FinalizeUpgrade);
    assert_eq!(journal.restart().unwrap().info, Some(info(77)));
}

#[test]
fn a_cluster_id_is_restored_only_from_the_same_namespace() {
    let mut journal = upgraded_by_hadoop_2();
    fs::remove_dir_all(journal.path("previous")).unwrap();
    let error = journal.restart().unwrap_err();
    assert!(error.java_class().ends_with("InconsistentFSStateException"));
    let command = format!("journalnode set-cluster-id {} VERSION", journal.root.display());
    assert!(error.to_string().ends_with(&command), "{error}");

    let from = journal.path("VERSION-of-a-namenode");
    let restore = |version: &str| {
        fs::write(&from, version).unwrap();
        JournalStorage::restore_cluster_id(&RealDisk, journal.root.clone(), &from)
    };
    let namenode = "storageType=NAME_NODE\nnamespaceID=12345\nclusterID=CID-x\n";
    for (foreign, why) in [
        (namenode.replace("12345", "12346"), "belongs to namespace 12346, not 12345"),
        (namenode.replace("CID-x", ""), "no clusterID either"),
    ] {
        let refusal = restore(&foreign).unwrap_err().to_string();
        assert!(refusal.contains(why), "{refusal}");
    }
    assert_eq!(restore(namenode).unwrap(), info(77));
    assert_eq!(restore(namenode).unwrap(), info(77));
    let refusal = restore(&namenode.replace("CID-x", "CID-y")).unwrap_err().to_string();
    assert!(refusal.contains("belongs to cluster CID-y, not CID-x"), "{refusal}");
    assert_eq!(journal.restart().unwrap().info, Some(info(77)));
}

fn format(c_time: i64, force: bool) -> Effect {
    Effect::Format { info: info(c_time), force }
}

#[test]
fn jn_053_formatting_creates_version_paxos_and_lock() {
    let mut journal = Journal::absent();
    let contents = journal.reload(format(1, false));
    assert_eq!(contents, Contents { info: Some(info(1)), ..Contents::default() });
    assert_eq!(journal.names("."), set(&["current", "in_use.lock"]));
    assert_eq!(journal.names("current"), set(&["VERSION", "paxos"]));
    let mode = fs::metadata(journal.path("current")).unwrap().permissions().mode();
    assert_eq!(mode & 0o7777, 0o700);
    assert_eq!(journal.restart().unwrap().info, Some(info(1)));
}

#[test]
fn jn_054_a_non_empty_current_is_not_formatted_and_stays_locked() {
    let mut journal = Journal::formatted();
    journal.apply(Effect::PromiseEpoch(Epoch(4)));
    let error = journal.try_apply(format(2, false)).unwrap_err();
    assert!(error.to_string().contains(
        "Can't format the storage directory because the current directory is not empty."
    ));
    assert!(error.java_class().ends_with("InconsistentFSStateException"));
    assert!(matches!(open(&journal.root), Err(StorageError::Locked { .. })));
    let contents = journal.restart().unwrap();
    assert_eq!((contents.info, contents.last_promised_epoch), (Some(info(1)), Epoch(4)));
}

#[test]
fn jn_055_force_wipes_current_and_nothing_else() {
    let mut journal = Journal::formatted();
    journal.put("previous/VERSION");
    journal.put("edits.sync/x");
    journal.apply(Effect::PromiseEpoch(Epoch(4)));
    journal.apply(Effect::SetCommittedTxId(TxId(9)));
    journal.apply(open_segment(1));
    journal.apply(append(1, 2));
    let contents = journal.reload(format(2, true));
    assert_eq!(contents, Contents { info: Some(info(2)), ..Contents::default() });
    assert_eq!(journal.names("current"), set(&["VERSION", "paxos"]));
    assert_eq!(journal.names("."), set(&["current", "edits.sync", "in_use.lock", "previous"]));
    assert!(journal.try_apply(append(3, 3)).is_err(), "the open segment is gone");
    journal.apply(Effect::SetCommittedTxId(TxId(1)));
    assert_eq!(journal.restart().unwrap().committed_txid, Some(TxId(1)));
}

#[test]
fn a_directory_that_was_removed_under_the_lock_is_locked_again() {
    let mut journal = Journal::formatted();
    fs::remove_dir_all(&journal.root).unwrap();
    journal.apply(format(2, false));
    assert!(matches!(open(&journal.root), Err(StorageError::Locked { .. })));
    assert_eq!(journal.restart().unwrap().info, Some(info(2)));
}

/// A formatted journal that was closed, to be rearranged.
fn closed() -> Journal {
    let mut journal = Journal::formatted();
    journal.storage = None;
    journal
}

fn rename(journal: &Journal, from: &str, to: &str) {
    fs::rename(journal.path(from), journal.path(to)).unwrap();
}

fn info_after(journal: &mut Journal) -> Option<StorageInfo> {
    journal.restart().unwrap().info
}

#[test]
fn jn_117_an_upgrade_without_a_version_file_is_reverted() {
    let mut journal = closed();
    rename(&journal, "current", "previous.tmp");
    journal.put("current/edits_1-2");
    fs::write(journal.path("current/last-promised-epoch"), "8\n").unwrap();
    let contents = journal.restart().unwrap();
    assert_eq!((contents.info, contents.last_promised_epoch), (Some(info(1)), Epoch(8)));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock"]));
}

#[test]
fn jn_117_an_upgrade_with_a_version_file_is_completed_with_the_uncopied_promise() {
    let mut journal = closed();
    fs::write(journal.path("current/last-promised-epoch"), "8\n").unwrap();
    rename(&journal, "current", "previous.tmp");
    journal.put("current/");
    fs::copy(journal.path("previous.tmp/VERSION"), journal.path("current/VERSION")).unwrap();
    let contents = journal.restart().unwrap();
    assert_eq!((contents.info, contents.last_promised_epoch), (Some(info(1)), Epoch(8)));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock", "previous"]));
}

#[test]
fn jn_117_an_interrupted_rollback_is_completed_or_reverted() {
    let mut journal = closed();
    journal.put("removed.tmp/VERSION");
    assert_eq!(info_after(&mut journal), Some(info(1)));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock"]));
    journal.storage = None;
    rename(&journal, "current", "removed.tmp");
    journal.put("previous/VERSION");
    assert_eq!(info_after(&mut journal), Some(info(1)));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock", "previous"]));
}

#[test]
fn jn_117_an_interrupted_finalization_is_completed() {
    let mut journal = closed();
    journal.put("finalized.tmp/VERSION");
    assert_eq!(info_after(&mut journal), Some(info(1)));
    assert_eq!(journal.names("."), set(&["current", "in_use.lock"]));
}

#[test]
fn jn_117_an_interrupted_checkpoint_is_completed_or_reverted() {
    let mut journal = closed();
    journal.put("lastcheckpoint.tmp/x");
    assert_eq!(info_after(&mut journal), Some(info(1)));
    assert_eq!(journal.names("previous.checkpoint"), set(&["x"]));
    journal.storage = None;
    rename(&journal, "current", "lastcheckpoint.tmp");
    assert_eq!(info_after(&mut journal), Some(info(1)));
}

#[test]
fn jn_117_contradictory_storage_directories_are_refused() {
    for extra in [
        &["previous.tmp/", "removed.tmp/"][..],
        &["previous/", "finalized.tmp/"],
        &["previous/", "previous.tmp/"],
        &["previous/", "removed.tmp/"],
    ] {
        let mut journal = closed();
        extra.iter().for_each(|name| journal.put(name));
        let error = journal.restart().unwrap_err();
        assert!(error.java_class().ends_with("InconsistentFSStateException"), "{extra:?}");
        // Nothing is cached: the next attempt finds the lock free.
        extra.iter().for_each(|name| fs::remove_dir(journal.path(name)).unwrap());
        assert_eq!(info_after(&mut journal), Some(info(1)));
    }
    let mut journal = closed();
    rename(&journal, "current", "previous");
    let text = journal.restart().unwrap_err().to_string();
    assert!(text.contains("version file in current directory is missing."), "{text}");
}

#[test]
fn jn_111_jn_112_jn_113_garbage_in_a_small_file_fails_the_load() {
    for (name, content, class) in [
        ("VERSION", "storageType=JOURNAL_NODE\n", "InconsistentFSStateException"),
        ("last-promised-epoch", "x\n", "IOException"),
        ("last-writer-epoch", "", "IOException"),
        ("committed-txid", "123", "IOException"),
    ] {
        let mut journal = closed();
        fs::write(journal.path("current").join(name), content).unwrap();
        let error = journal.restart().unwrap_err();
        assert!(error.java_class().ends_with(class), "{name}");
    }
}
