//! Every write is synced, and no failure of the disk is mistaken for a success.

use std::path::Path;
use std::sync::Arc;

use journalnode_log::engine::fixture::{file, namespace, segment, storage};
use journalnode_log::engine::{Effect, ScanTarget};
use journalnode_log::storage::disk::{Disk, OpenMode, RealDisk};
use journalnode_log::storage::{
    JournalStorage, PREALLOCATION_BYTES, SegmentWriter, StorageError, StorageOptions,
};
use journalnode_log::types::{Epoch, LayoutVersion, PaxosRecord, TxId};
use journalnode_test_support::faulty_disk::FaultyDisk;
use rustix::fs::{OFlags, fcntl_getfl};

use super::fixture::{append, open_segment, records};

const ROOT: &str = "/journal";
const SEGMENT: &str = "current/edits_inprogress_0000000000000000001";

/// The number of ways to lose unsynced data that are tried.
const SEEDS: u64 = 8;

fn accept_recovery() -> Effect {
    Effect::WritePaxos(PaxosRecord { segment: segment(1, 2), accepted_in: Epoch(5) })
}

/// Creates a journal that has synced transaction 1 but not transaction 2, and has accepted a
/// recovery of both.
fn recovered(disk: &FaultyDisk) -> JournalStorage {
    let mut journal = restart(disk).unwrap();
    for effect in [
        Effect::Format { info: namespace(), force: false },
        Effect::PromiseEpoch(Epoch(5)),
        Effect::SetWriterEpoch(Epoch(5)),
        open_segment(1),
        append(1, 1),
        Effect::Append { first: TxId(2), last: TxId(2), records: records(2, 2), sync: false },
        accept_recovery(),
    ] {
        journal.apply(&effect).unwrap();
    }
    journal
}

fn restart(disk: &FaultyDisk) -> Result<JournalStorage, StorageError> {
    Ok(JournalStorage::open(Arc::new(disk.clone()), ROOT.into(), StorageOptions::default())?.0)
}

fn writer(disk: &FaultyDisk, sync_on_write: bool) -> SegmentWriter {
    SegmentWriter::create(disk, "/edits".into(), LayoutVersion::CURRENT, sync_on_write).unwrap()
}

/// Fails each disk operation of `act` in turn, and returns the errors, which `act` must report.
fn fail_each_operation<S, T, E>(
    prepare: impl Fn(&FaultyDisk) -> S,
    act: impl Fn(&mut S, &FaultyDisk) -> Result<T, E>,
) -> Vec<E> {
    let mut errors = Vec::new();
    loop {
        let disk = FaultyDisk::new(0);
        let mut subject = prepare(&disk);
        let failing = disk.operations() + 1 + errors.len() as u64;
        disk.fail_at(failing);
        match act(&mut subject, &disk) {
            Err(error) => errors.push(error),
            Ok(_) => {
                assert!(disk.operations() < failing, "failure {} was ignored", errors.len() + 1);
                return errors;
            }
        }
    }
}

/// The segment writer never syncs such a file itself.
#[test]
fn sync_on_write_opens_the_file_with_o_dsync() {
    let directory = tempfile::tempdir().unwrap();
    for sync_on_write in [false, true] {
        let mode = OpenMode::Truncate { sync_on_write };
        let file = RealDisk.open(&directory.path().join("edits"), mode).unwrap();
        let flags = fcntl_getfl(file.descriptor().unwrap()).unwrap();
        assert_eq!(flags.contains(OFlags::DSYNC), sync_on_write);
    }
}

#[test]
fn failed_syncs_of_promises_and_paxos_records_are_reported_as_such() {
    for (effect, syncs) in [
        (Effect::PromiseEpoch(Epoch(6)), 2),
        (accept_recovery(), 2),
        (Effect::DeletePaxos(TxId(1)), 1),
    ] {
        let errors = fail_each_operation(recovered, |journal, _| journal.apply(&effect));
        assert_eq!(errors.iter().filter(|it| it.is_sync_failure()).count(), syncs, "{effect:?}");
    }
}

#[test]
fn a_failure_to_write_padding_with_o_dsync_fails_the_batch() {
    let filled = |disk: &FaultyDisk| {
        let mut writer = writer(disk, true);
        writer.append(&vec![3; PREALLOCATION_BYTES].into(), true).unwrap();
        writer
    };
    let errors = fail_each_operation(filled, |writer, _| writer.append(&vec![3].into(), true));
    assert!(!errors.is_empty());
}

#[test]
fn a_failure_to_recreate_a_deleted_segment_is_reported() {
    let errors =
        fail_each_operation(|disk| writer(disk, false), |writer, disk| writer.restore(disk));
    assert!(!errors.is_empty());
}

#[test]
fn a_start_fails_if_unsynced_edits_cannot_be_rewritten() {
    let disk = FaultyDisk::new(0);
    let _killed = recovered(&disk);
    disk.kill();
    disk.make_unreadable(&Path::new(ROOT).join(SEGMENT)).unwrap();
    assert!(restart(&disk).is_err());
}

#[test]
fn a_start_on_a_full_disk_syncs_the_edits_of_a_killed_process() {
    for seed in 0..SEEDS {
        let disk = FaultyDisk::new(seed);
        let _killed = recovered(&disk);
        disk.kill();
        disk.set_free_space_bytes(0);
        let journal = restart(&disk).unwrap();
        disk.crash();
        let scan = journal.files().scan(ScanTarget::Segment(file(1, None))).unwrap();
        assert_eq!(scan.whole, Some(TxId(2)), "seed {seed}");
    }
}

#[test]
fn finalizing_an_open_segment_syncs_its_edits() {
    for seed in 0..SEEDS {
        let disk = FaultyDisk::new(seed);
        let mut journal = recovered(&disk);
        journal.apply(&Effect::FinalizeSegment { first: TxId(1), last: TxId(2) }).unwrap();
        disk.crash();
        let scan = journal.files().scan(ScanTarget::Segment(file(1, 2))).unwrap();
        assert_eq!(scan.whole, Some(TxId(2)), "seed {seed}");
    }
}

#[test]
fn a_journal_that_survives_an_interrupted_format_keeps_its_paxos_records() {
    let format = Effect::Format { info: storage(-66, 7), force: true };
    for seed in 0..SEEDS {
        for operation in 1.. {
            let disk = FaultyDisk::new(seed);
            let mut journal = recovered(&disk);
            disk.crash_at(disk.operations() + operation);
            if journal.apply(&format).is_ok() {
                break;
            }
            disk.crash();
            let files = journal.files();
            if files.current_version().ok() == Some(namespace()) {
                assert!(files.paxos(TxId(1)).unwrap().is_some(), "seed {seed}, at {operation}");
            }
        }
    }
}
