//! A directory with 10,000 finalized segments is listed once when it is loaded. Requests from
//! writers and readers do not list it again.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use journalnode::journal::{Journal, JournalOptions};
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::editlog::{encode_header, encode_op};
use journalnode_log::engine;
use journalnode_log::storage::disk::{Disk, RealDisk};
use journalnode_log::types::{JournalId, LayoutVersion, SegmentFile, TxId};
use tempfile::TempDir;

use crate::support::hooked_disk::HookedDisk;
use crate::support::writer::{Writer, options};

const SEGMENTS: i64 = 10_000;
const LAST: i64 = SEGMENTS;

/// A journal in a temporary directory.
struct Log {
    writer: Writer,
    disk: Arc<HookedDisk>,
    _directory: TempDir,
}

impl Log {
    async fn load() -> Self {
        let directory = fast_directory();
        let root = directory.path().join("long");
        let writer = load(&root, Arc::new(RealDisk)).await;
        writer.format(false).await.unwrap();
        writer.journal.close().await;
        fill(&root.join("current"));
        let disk = Arc::new(HookedDisk::default());
        let counting: Arc<dyn Disk> = disk.clone();
        let writer = load(&root, counting).await;
        Self { writer, disk, _directory: directory }
    }

    async fn manifest_since(&self, txid: i64) -> usize {
        let ask = |state: &_, facts: &_| engine::manifest(state, facts, TxId(txid), true);
        self.writer.journal.read(ask).await.unwrap().logs.len()
    }
}

/// Uses an in-memory file system if there is one: many small files take minutes on a disk.
fn fast_directory() -> TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap()
}

async fn load(root: &Path, disk: Arc<dyn Disk>) -> Writer {
    let options = JournalOptions { reserve_bytes: 1, ..options() };
    let fetcher = Arc::new(SegmentFetcher::new(Duration::from_secs(1)));
    let id = JournalId::new("long").unwrap();
    let journal = Journal::load(id, root.to_owned(), disk, fetcher, &options, Arc::default());
    Writer::attach(Arc::new(journal.await.unwrap()))
}

/// Creates segments of one transaction each. Only the last file needs content.
fn fill(current: &Path) {
    for txid in (1..=SEGMENTS).map(TxId) {
        let header = encode_header(LayoutVersion::CURRENT);
        let content = if txid.0 == LAST { encode_op(24, txid, b"") } else { Vec::new() };
        let name = SegmentFile::finalized(txid, txid).to_string();
        fs::write(current.join(name), [&header[..], &content].concat()).unwrap();
    }
}

#[tokio::test]
async fn the_directory_is_listed_once_when_read_and_once_by_a_purge() {
    let mut log = Log::load().await;
    assert_eq!(log.writer.journal.status().segments as i64, SEGMENTS);
    let (listed, opened) = log.disk.take_counts();
    assert_eq!(listed, 1, "reading the directory");
    assert!(opened <= 10, "{opened} files were opened to find the end of the log");

    assert_eq!(log.writer.new_epoch().await, Some(TxId(LAST)));
    for txid in [LAST + 1, LAST + 2] {
        log.writer.segment(txid, txid).await;
    }
    assert_eq!(log.manifest_since(LAST).await, 3);
    assert_eq!(log.writer.journal.edits_from(TxId(LAST + 1), 10).await.unwrap().count, 2);
    assert_eq!(log.writer.journal.finished_segments().len() as i64, SEGMENTS + 2);
    assert!(log.writer.journal.open_segment(TxId(7), false).unwrap().is_some());
    assert_eq!(log.disk.take_counts().0, 0, "a writer and a reader near the end");

    log.writer.purge(11).await;
    assert_eq!(log.disk.take_counts().0, 1, "a purge, for what is left over from segments");
    assert_eq!(log.manifest_since(0).await as i64, SEGMENTS - 10 + 2);
    log.writer.journal.close().await;
}
