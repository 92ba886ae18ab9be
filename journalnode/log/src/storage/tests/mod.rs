//! The storage's checks against losing an edit or an epoch promise in rare situations.

mod external_changes;
mod hand_over;
mod system_calls;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tempfile::TempDir;

use super::disk::{Disk, RealDisk};
use super::{JournalStorage, StorageOptions};
use crate::editlog::encode_op;
use crate::engine::Effect;
use crate::engine::fixture::{namespace, segment};
use crate::types::{Epoch, LayoutVersion, PaxosRecord, TxId};

const SEGMENT: &str = "current/edits_inprogress_0000000000000000001";
const PROMISED: &str = "current/last-promised-epoch";
const WRITER: &str = "current/last-writer-epoch";
const VERSION: &str = "current/VERSION";

fn open_segment(first: i64) -> Effect {
    Effect::OpenSegment { first: TxId(first), layout_version: LayoutVersion::CURRENT }
}

fn append(txid: i64, sync: bool) -> Effect {
    let txid = TxId(txid);
    let records = encode_op(9, txid, b"body").into_iter().collect();
    Effect::Append { first: txid, last: txid, records, sync }
}

fn accept_recovery() -> Effect {
    Effect::WritePaxos(PaxosRecord { segment: segment(1, 2), accepted_in: Epoch(5) })
}

/// Creates a journal in which the writer of epoch 5 has written transaction 1.
fn written(disk: Arc<dyn Disk>, root: &Path) -> JournalStorage {
    let (mut storage, _) =
        JournalStorage::open(disk, root.into(), StorageOptions::default()).unwrap();
    for effect in [
        Effect::Format { info: namespace(), force: false },
        Effect::PromiseEpoch(Epoch(5)),
        Effect::SetWriterEpoch(Epoch(5)),
        open_segment(1),
        append(1, true),
    ] {
        storage.apply(&effect).unwrap();
    }
    storage
}

/// A [`written`] journal in a temporary directory.
struct RealJournal {
    storage: JournalStorage,
    root: TempDir,
}

impl RealJournal {
    fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        Self { storage: written(Arc::new(RealDisk), root.path()), root }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn apply(&mut self, effect: Effect) {
        self.storage.apply(&effect).unwrap();
    }

    fn read(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.path(name)).unwrap()
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
    }

    fn remove(&self, name: &str) {
        std::fs::remove_file(self.path(name)).unwrap();
    }
}
