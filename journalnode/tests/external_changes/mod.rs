//! An operator changes the directory of a running journal.

mod deleted_files;
mod races;

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::support::served::*;

/// Waits until the file system's clock has moved on since the last change of `directory`: its ticks
/// are coarser than the steps of a test.
fn next_tick(directory: &Path) {
    let time = |path: &Path| {
        let metadata = fs::metadata(path).unwrap();
        (metadata.ctime(), metadata.ctime_nsec())
    };
    let (before, clock) = (time(directory), directory.join("../clock"));
    loop {
        fs::write(&clock, b"x").unwrap();
        if time(&clock) > before {
            return fs::remove_file(clock).unwrap();
        }
    }
}

async fn listed(served: &Served) -> Vec<(u64, u64)> {
    let manifest = served.manifest(0, true).await.manifest;
    manifest.logs.iter().map(|log| (log.start_tx_id, log.end_tx_id)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn files_added_or_removed_during_writing_are_listed_correctly() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    served.segment(4, 6).await;
    served.start_segment(7).await.unwrap();
    served.write(7, 7, 2).await.unwrap();
    let (file, backup) = (served.file(&finalized(1, 3)), served.edits().join("backup"));
    next_tick(&served.file(""));
    fs::rename(&file, &backup).unwrap();
    assert_eq!(listed(&served).await, [(4, 6), (7, 8)]);
    served.write(7, 9, 1).await.unwrap();
    next_tick(&served.file(""));
    fs::rename(&backup, &file).unwrap();
    served.write(7, 10, 1).await.unwrap();
    assert_eq!(listed(&served).await, [(1, 3), (4, 6), (7, 10)]);
    served.finalize(7, 10).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_journal_that_was_wiped_is_formatted_without_force() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    // The NameNode was stopped here.
    served.start_segment(4).await.unwrap();
    for wiped in [served.file(""), served.edits().join(J)] {
        next_tick(&served.file(""));
        fs::remove_dir_all(wiped).unwrap();
        served.format().await;
        assert!(served.is_formatted().await);
        assert_eq!(listed(&served).await, []);
        assert_eq!(served.state().await.last_promised_epoch, 0);
    }
    next_tick(&served.file(""));
    fs::remove_dir_all(served.file("")).unwrap();
    assert!(!served.is_formatted().await);
    served.format().await;
    served.new_epoch(1).await.unwrap();
    served.segment(1, 2).await;
    assert_eq!(listed(&served).await, [(1, 2)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_backup_lets_no_fenced_writer_back_in() {
    let served = Served::with_writer().await;
    served.segment(1, 3).await;
    let promise = served.file("last-promised-epoch");
    let old = fs::read(&promise).unwrap();
    served.new_epoch(5).await.unwrap();
    served.start_segment(4).await.unwrap();
    next_tick(&served.file(""));
    fs::write(&promise, old).unwrap();
    fs::remove_file(served.file(&in_progress(4))).unwrap();
    assert_refused(served.write(4, 4, 1).await, OUT_OF_SYNC, "");
    assert_eq!(served.state().await.last_promised_epoch, 5);
    assert_eq!(fs::read(&promise).unwrap(), b"5\n");
}
