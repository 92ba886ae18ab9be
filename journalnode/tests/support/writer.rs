//! A node on any disk, and a writer of one of its journals: no network in between.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use journalnode::journal::{Blocking, Journal, JournalOptions};
use journalnode::node::{EditsDirectories, JournalNode};
use journalnode_client::fetch::SegmentFetcher;
use journalnode_log::editlog::encode_op;
use journalnode_log::engine::{self, Failure, RequestInfo};
use journalnode_log::storage::StorageOptions;
use journalnode_log::storage::disk::{Disk, RealDisk};
use journalnode_log::types::{Epoch, LayoutVersion, SegmentState, StorageInfo, TxId};
use journalnode_test_support::faulty_disk::FaultyDisk;

use super::requests;

pub(crate) const RESERVE_BYTES: u64 = 4 << 20;
pub(crate) const PLENTY_BYTES: u64 = 1 << 30;

pub(crate) fn options() -> JournalOptions {
    JournalOptions {
        storage: StorageOptions::default(),
        reserve_bytes: RESERVE_BYTES,
        cache_bytes: Some(1 << 20),
        tail_period: Duration::ZERO,
        blocking: Blocking::Inline,
        idle_after: Duration::from_secs(240),
        temporary_dir: None,
    }
}

pub(crate) fn node(base: &Path, disk: Arc<dyn Disk>) -> JournalNode {
    node_with(base, disk, options())
}

pub(crate) fn node_with(base: &Path, disk: Arc<dyn Disk>, options: JournalOptions) -> JournalNode {
    let directories = EditsDirectories::new(base.to_owned(), BTreeMap::new());
    let fetcher = Arc::new(SegmentFetcher::new(Duration::from_secs(1)));
    JournalNode::new(directories, disk, fetcher, options)
}

/// Returns a node on the real disk, without a cache or a reserve. The node needs a multi-threaded
/// runtime.
pub(crate) fn uncached_node(base: &Path) -> JournalNode {
    let options = JournalOptions {
        reserve_bytes: 0,
        cache_bytes: None,
        blocking: Blocking::InPlace,
        ..options()
    };
    node_with(base, Arc::new(RealDisk), options)
}

pub(crate) fn faulty() -> FaultyDisk {
    let disk = FaultyDisk::new(7);
    disk.set_free_space_bytes(PLENTY_BYTES);
    disk
}

pub(crate) fn namespace() -> StorageInfo {
    StorageInfo {
        layout_version: LayoutVersion::CURRENT,
        namespace_id: 12345,
        cluster_id: "CID-test".to_owned(),
        c_time: 0,
    }
}

/// A writer and its journal.
pub(crate) struct Writer {
    pub(crate) journal: Arc<Journal>,
    namespace: StorageInfo,
    epoch: Epoch,
    serial: i64,
    /// The last committed transaction that it reports to the node.
    pub(crate) committed: Option<TxId>,
}

impl Writer {
    /// Returns a writer in the epoch that the journal has already promised.
    pub(crate) fn attach(journal: Arc<Journal>) -> Self {
        let epoch = journal.status().last_promised_epoch;
        Self { journal, namespace: namespace(), epoch, serial: 0, committed: None }
    }

    /// Formats the journal and becomes its writer.
    pub(crate) async fn of(node: &JournalNode, name: &str) -> Self {
        Self::of_namespace(node, name, namespace()).await
    }

    pub(crate) async fn of_namespace(
        node: &JournalNode,
        name: &str,
        namespace: StorageInfo,
    ) -> Self {
        let journal = node.journal(name, None).await.unwrap();
        let mut writer = Self { namespace, ..Self::attach(journal) };
        writer.format(false).await.unwrap();
        writer.new_epoch().await;
        writer
    }

    /// The next writer of a journal that was formatted before.
    pub(crate) async fn after(node: &JournalNode, name: &str) -> Self {
        let mut writer = Self::attach(node.journal(name, None).await.unwrap());
        writer.new_epoch().await;
        writer
    }

    /// Becomes the writer of the next epoch, and returns the start of the last segment.
    pub(crate) async fn new_epoch(&mut self) -> Option<TxId> {
        self.epoch = Epoch(self.epoch.0 + 1);
        self.serial = 0;
        let proposal = engine::NewEpoch { namespace: self.namespace.clone(), epoch: self.epoch };
        let journal = &self.journal;
        journal.change(|state, facts| engine::new_epoch(state, facts, &proposal)).await.unwrap()
    }

    pub(crate) async fn format(&self, force: bool) -> Result<(), Failure> {
        let format = engine::Format { namespace: self.namespace.clone(), force };
        self.journal.change(|state, _| engine::format(state, &format)).await
    }

    fn info(&mut self) -> RequestInfo {
        self.serial += 1;
        RequestInfo { epoch: self.epoch, ipc_serial: self.serial, committed_txid: self.committed }
    }

    pub(crate) async fn start(&mut self, first: i64) -> Result<(), Failure> {
        let request = engine::StartLogSegment {
            info: self.info(),
            txid: TxId(first),
            layout_version: LayoutVersion::CURRENT,
        };
        self.journal.change(|state, facts| engine::start_log_segment(state, facts, &request)).await
    }

    pub(crate) async fn write(&mut self, segment: i64, txid: i64) -> Result<(), Failure> {
        self.write_op(segment, txid, b"body").await
    }

    /// Tells the node that everything it has written is committed, as the next batch would.
    pub(crate) async fn commit_all(&mut self) {
        self.committed = Some(self.journal.status().highest_written);
        let info = self.info();
        self.journal.change(|state, _| engine::heartbeat(state, &info)).await.unwrap();
    }

    /// A transaction with this body.
    pub(crate) async fn write_op(
        &mut self,
        segment: i64,
        txid: i64,
        body: &[u8],
    ) -> Result<(), Failure> {
        self.write_records(segment, txid, 1, &encode_op(3, TxId(txid), body)).await
    }

    /// Writes `count` transactions in one batch.
    pub(crate) async fn write_batch(&mut self, segment: i64, first: i64, count: u32) {
        let records = requests::records(first as u64, count);
        self.write_records(segment, first, count, &records).await.unwrap();
    }

    pub(crate) async fn write_records(
        &mut self,
        segment: i64,
        first: i64,
        count: u32,
        records: &[u8],
    ) -> Result<(), Failure> {
        let request = engine::Journal {
            info: self.info(),
            segment: TxId(segment),
            first: TxId(first),
            count,
            records: Bytes::copy_from_slice(records),
        };
        self.journal.change(|state, _| engine::journal(state, &request)).await
    }

    pub(crate) async fn last_of(&mut self, segment: i64) -> Option<TxId> {
        let request = engine::PrepareRecovery { info: self.info(), segment: TxId(segment) };
        let prepared = self
            .journal
            .change(|state, facts| engine::prepare_recovery(state, facts, &request))
            .await
            .unwrap();
        prepared.segment.map(|segment| segment.end)
    }

    /// Makes the node accept its own copy of a previous writer's segment as the recovered segment.
    pub(crate) async fn accept(&mut self, first: i64, last: i64) {
        let segment = SegmentState { start: TxId(first), end: TxId(last), in_progress: true };
        let url = "http://127.0.0.1:1/".to_owned();
        let request = engine::AcceptRecovery { info: self.info(), segment, url };
        let journal = &self.journal;
        let accepted =
            journal.change(|state, facts| engine::accept_recovery(state, facts, &request)).await;
        accepted.unwrap();
    }

    pub(crate) async fn finalize(&mut self, first: i64, last: i64) {
        let start = TxId(first);
        let end = TxId(last);
        let request = engine::FinalizeLogSegment { info: self.info(), start, end };
        let journal = &self.journal;
        let finalized = journal
            .change(|state, facts| engine::finalize_log_segment(state, facts, &request))
            .await;
        finalized.unwrap();
    }

    /// Writes a finalized segment with one batch per transaction.
    pub(crate) async fn segment(&mut self, first: i64, last: i64) {
        self.start(first).await.unwrap();
        for txid in first..=last {
            self.write(first, txid).await.unwrap();
        }
        self.finalize(first, last).await;
    }

    pub(crate) async fn segment_in_one_batch(&mut self, first: i64, last: i64) {
        self.start(first).await.unwrap();
        self.write_batch(first, first, (last - first + 1) as u32).await;
        self.finalize(first, last).await;
    }

    pub(crate) async fn purge(&mut self, min_to_keep: i64) {
        let min_to_keep = TxId(min_to_keep);
        let request = engine::PurgeLogs { info: self.info(), min_to_keep };
        self.journal.change(|state, _| engine::purge_logs(state, &request)).await.unwrap();
    }

    /// Returns the number of transactions that a standby gets.
    pub(crate) async fn served_from(&self, since: i64) -> Result<u32, Failure> {
        self.journal.edits_from(TxId(since), 10).await.map(|edits| edits.count)
    }
}
