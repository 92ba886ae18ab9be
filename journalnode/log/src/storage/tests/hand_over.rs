//! Only one process writes a journal, and a successor appends exactly at the end of the log.

use std::sync::Arc;

use super::{RealJournal, append};
use crate::engine::fixture::namespace;
use crate::storage::disk::RealDisk;
use crate::storage::{Contents, ExportedSegment, JournalStorage, StorageError, StorageOptions};
use crate::types::{LayoutVersion, TxId};

const LOCK: &str = "in_use.lock";

fn resume(
    journal: &RealJournal,
    open: Option<&ExportedSegment>,
) -> Result<(JournalStorage, Contents), StorageError> {
    let lock = journal.storage.share_lock().unwrap().unwrap();
    let root = journal.root.path().into();
    JournalStorage::resume(Arc::new(RealDisk), root, StorageOptions::default(), lock, open)
}

#[test]
fn the_lock_file_outlives_a_failed_and_a_successful_hand_over() {
    let journal = RealJournal::new();
    let lock = journal.path(LOCK);
    drop(resume(&journal, None).unwrap());
    assert!(lock.exists());
    let (_successor, contents) = resume(&journal, None).unwrap();
    assert_eq!(contents.info, Some(namespace()));
    journal.storage.leave();
    assert!(lock.exists());
}

#[test]
fn the_lock_file_of_another_process_is_neither_adopted_nor_removed() {
    let journal = RealJournal::new();
    let lock = journal.path(LOCK);
    journal.remove(LOCK);
    journal.write(LOCK, "another process");
    let resumed = resume(&journal, None);
    assert!(matches!(resumed, Err(StorageError::Locked { .. })));
    journal.storage.close();
    assert!(lock.exists());
}

#[test]
fn a_segment_that_differs_from_its_description_is_not_resumed() {
    let mut journal = RealJournal::new();
    journal.apply(append(2, true));
    let (offset, len, last_batch) = journal.storage.settle().unwrap().unwrap();
    let layout_version = LayoutVersion::CURRENT;
    let last = Some(TxId(2));
    let correct = ExportedSegment { first: TxId(1), layout_version, last, offset, len, last_batch };
    resume(&journal, Some(&correct)).unwrap();
    for wrong in [
        ExportedSegment { len: len - 1, ..correct },
        ExportedSegment { offset: offset - 1, ..correct },
        ExportedSegment { last: Some(TxId(3)), ..correct },
        ExportedSegment { layout_version: LayoutVersion(-60), ..correct },
        ExportedSegment { offset: len + 1, last_batch: len + 1, last: None, ..correct },
    ] {
        let resumed = resume(&journal, Some(&wrong));
        assert!(resumed.is_err(), "{wrong:?}");
    }
}
