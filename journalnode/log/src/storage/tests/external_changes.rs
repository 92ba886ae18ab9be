//! Another program deletes, replaces or damages the files of a running journal.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};

use rustix::thread::{capabilities, set_capabilities};

use super::{
    PROMISED, RealJournal, SEGMENT, VERSION, WRITER, accept_recovery, append, open_segment,
};
use crate::engine::Effect;
use crate::engine::fixture::{namespace, storage};
use crate::storage::disk::{Disk, RealDisk};
use crate::types::TxId;

const RECORD: &str = "current/paxos/1";
const FILES: [&str; 4] = [SEGMENT, PROMISED, WRITER, VERSION];

impl RealJournal {
    fn restore(&mut self) -> Vec<String> {
        self.storage.restore_deleted(None, None).unwrap()
    }

    /// Replaces `current` with a directory that has copies of these files.
    fn replace_directory(&self, names: &[&str]) {
        fs::rename(self.path("current"), self.path("old")).unwrap();
        fs::create_dir(self.path("current")).unwrap();
        for name in names {
            self.write(name, self.read(&name.replace("current", "old")));
        }
    }

    fn set_mode(&self, name: &str, mode: u32) {
        fs::set_permissions(self.path(name), Permissions::from_mode(mode)).unwrap();
    }
}

/// Runs `act` on a thread to which file permissions apply even if the user is root.
fn unprivileged<T: Send>(act: impl FnOnce() -> T + Send) -> T {
    let restricted = || {
        let mut sets = capabilities(None).unwrap();
        sets.effective.remove(sets.permitted);
        set_capabilities(None, sets).unwrap();
        act()
    };
    std::thread::scope(|scope| scope.spawn(restricted).join().unwrap())
}

#[test]
fn a_replaced_promise_is_raised_but_never_lowered() {
    for (found, expected) in [(b"4\n", b"5\n"), (b"6\n", b"6\n")] {
        let mut journal = RealJournal::new();
        journal.write(PROMISED, found);
        journal.restore();
        assert_eq!(journal.read(PROMISED), expected);
    }
}

#[test]
fn version_is_not_recreated_next_to_an_old_epoch() {
    for name in [PROMISED, WRITER] {
        let mut journal = RealJournal::new();
        journal.write(name, "4\n");
        journal.remove(VERSION);
        let restored = journal.restore();
        assert!(restored.is_empty(), "{name}: {restored:?}");
    }
}

#[test]
fn edits_are_not_restored_into_another_namespace() {
    let mut journal = RealJournal::new();
    let version = String::from_utf8(journal.read(VERSION)).unwrap();
    journal.write(VERSION, version.replace("12345", "54321"));
    journal.remove(SEGMENT);
    journal.restore();
    assert!(!journal.path(SEGMENT).exists());
}

#[test]
fn only_a_complete_copy_of_the_directory_gets_the_later_edits() {
    for missing in FILES.map(Some).into_iter().chain([None]) {
        let mut journal = RealJournal::new();
        journal.replace_directory(&FILES);
        if let Some(name) = missing {
            journal.remove(name);
        }
        journal.restore();
        assert_eq!(journal.storage.is_segment_replaced(), missing.is_some(), "{missing:?}");
    }
}

#[test]
fn a_directory_that_was_replaced_between_segments_is_still_protected() {
    let mut journal = RealJournal::new();
    journal.apply(Effect::CloseSegment);
    journal.replace_directory(&FILES);
    journal.apply(open_segment(2));
    journal.remove(PROMISED);
    journal.restore();
    assert_eq!(journal.read(PROMISED), b"5\n");
}

#[test]
fn a_replaced_segment_is_reported_even_if_the_new_file_is_unreadable() {
    let mut journal = RealJournal::new();
    journal.remove(SEGMENT);
    journal.write(SEGMENT, "other edits");
    assert!(journal.storage.is_segment_replaced());
    journal.set_mode(SEGMENT, 0o000);
    unprivileged(|| journal.storage.restore_deleted(None, None)).unwrap_err();
}

#[test]
fn a_deleted_directory_does_not_count_as_moved() {
    let journal = RealJournal::new();
    fs::remove_dir_all(journal.path("current")).unwrap();
    assert!(!journal.storage.is_moved_away());
}

/// A NameNode may format a wiped journal without `force`.
#[test]
fn a_journal_counts_as_wiped_only_until_a_writer_uses_it() {
    let mut journal = RealJournal::new();
    FILES.iter().for_each(|name| journal.remove(name));
    journal.restore();
    assert!(journal.storage.has_only_restored_files());
    journal.write(RECORD, "");
    assert!(!journal.storage.has_only_restored_files());
    journal.remove(RECORD);
    journal.apply(open_segment(1));
    assert!(!journal.storage.has_only_restored_files());
}

#[test]
fn edits_without_a_version_file_are_formatted_only_by_force() {
    let mut journal = RealJournal::new();
    journal.remove(VERSION);
    journal.storage.apply(&Effect::Format { info: namespace(), force: false }).unwrap_err();
    assert!(journal.path(SEGMENT).exists());
}

#[test]
fn a_paxos_record_is_recreated_until_its_segment_is_purged() {
    for (min_to_keep, is_kept) in [(TxId(1), true), (TxId(3), false)] {
        let mut journal = RealJournal::new();
        journal.apply(accept_recovery());
        journal.apply(open_segment(3));
        journal.remove(RECORD);
        journal.apply(Effect::Purge { min_to_keep, last_opened: Some(TxId(3)) });
        journal.restore();
        assert_eq!(journal.path(RECORD).exists(), is_kept);
    }
}

#[test]
fn a_paxos_record_that_cannot_be_deleted_fails_the_request() {
    let mut journal = RealJournal::new();
    journal.apply(accept_recovery());
    journal.set_mode("current/paxos", 0o000);
    let with_record = unprivileged(|| journal.storage.apply(&Effect::DeletePaxos(TxId(1))));
    let without_record = unprivileged(|| journal.storage.apply(&Effect::DeletePaxos(TxId(3))));
    journal.set_mode("current/paxos", 0o700);
    assert!(with_record.is_err());
    assert!(without_record.is_ok());
    fs::create_dir(journal.path("current/paxos/3")).unwrap();
    journal.storage.apply(&Effect::DeletePaxos(TxId(3))).unwrap_err();
}

#[test]
fn the_paxos_record_of_another_segment_is_refused() {
    let mut journal = RealJournal::new();
    journal.apply(accept_recovery());
    journal.write("current/paxos/3", journal.read(RECORD));
    assert!(journal.storage.files().paxos(TxId(3)).is_err());
}

#[test]
fn finalizing_does_not_truncate_a_damaged_last_edit() {
    let mut journal = RealJournal::new();
    journal.apply(append(2, true));
    let (end, ..) = journal.storage.settle().unwrap().unwrap();
    journal.apply(Effect::AbortSegment);
    let mut damaged = journal.read(SEGMENT)[..end as usize].to_vec();
    *damaged.last_mut().unwrap() ^= 1;
    journal.write(SEGMENT, &damaged);
    journal.apply(Effect::FinalizeSegment { first: TxId(1), last: TxId(2) });
    assert_eq!(journal.read("current/edits_0000000000000000001-0000000000000000002"), damaged);
}

#[test]
fn an_unreadable_or_half_upgraded_journal_does_not_count_as_empty() {
    let mut journal = RealJournal::new();
    let files = journal.storage.files();
    journal.set_mode(VERSION, 0o000);
    assert!(unprivileged(|| files.contents()).is_err());
    journal.apply(Effect::PreUpgrade);
    assert!(files.contents().is_err());
    fs::remove_dir_all(journal.path("current")).unwrap();
    symlink("current", journal.path("current")).unwrap();
    assert!(files.segments().is_err());
    assert!(RealDisk.kind(&journal.path(VERSION)).is_err());
}

#[test]
fn a_rollback_to_an_unreadable_version_file_fails() {
    let mut journal = RealJournal::new();
    journal.apply(Effect::PreUpgrade);
    journal.apply(Effect::Upgrade(storage(-66, 7)));
    journal.set_mode("previous/VERSION", 0o000);
    unprivileged(|| journal.storage.apply(&Effect::Rollback)).unwrap_err();
}

#[test]
fn a_promise_made_during_an_upgrade_is_not_lowered() {
    let mut journal = RealJournal::new();
    journal.apply(Effect::PreUpgrade);
    journal.write(PROMISED, "6\n");
    journal.apply(Effect::Upgrade(storage(-66, 7)));
    assert_eq!(journal.read(PROMISED), b"6\n");
}

#[test]
fn the_copy_before_a_restore_keeps_the_edits_if_the_restore_is_repeated() {
    let journal = RealJournal::new();
    journal.storage.files().keep_copy(1).unwrap();
    journal.remove(SEGMENT);
    let copy = journal.storage.files().keep_copy(1).unwrap();
    assert!(copy.join(SEGMENT.trim_start_matches("current/")).exists());
}
