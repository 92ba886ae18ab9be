//! A model of Hadoop's `FSEditLog`. An edit gets its transaction ID in memory. A later sync writes
//! all waiting edits to the JournalNodes, and then to the local disk, which has no timeout.

use std::sync::Arc;
use std::time::Duration;

use journalnode_log::types::TxId;
use test_support::fault::Server;
use tokio::sync::MutexGuard;
use tokio::time::{Instant, sleep};

use super::{NameNode, or_abort};
use crate::ha::hosts::edit_log::EditLog;
use crate::ha::kernel;
use crate::ha::record::{self, Event, SAMPLE_INTERVAL};

impl NameNode {
    /// Returns the time for which the current write to the local disk has been pending.
    pub(in crate::ha) fn disk_wait(&self) -> Duration {
        self.state().on_disk_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Adds an edit to the buffer in memory.
    pub(super) fn log_edit(&self) -> TxId {
        let mut state = self.state();
        state.last_written += 1;
        TxId(state.last_written)
    }

    /// Leaves an edit unsynced, as the synchronous edit log does for the access time of a read.
    pub(super) fn log_access_time(&self) {
        let mut state = self.state();
        if state.is_active
            && state.last_written == state.last_applied
            && self.namespace_lock.try_lock().is_ok()
        {
            state.last_written += 1;
        }
    }

    /// Writes one edit for a client that never retries.
    pub(super) async fn write(&self) {
        if !self.is_in_safe_mode()
            && let Some(log) = self.edit_log.lock().await.as_mut()
        {
            self.log_edit();
            self.sync_for_client(log).await;
        }
    }

    /// Waits until an edit is synced. The first caller that finds no sync running performs the sync.
    pub(super) async fn log_sync(&self, txid: TxId) {
        let is_synced = || TxId(self.state().last_applied) >= txid;
        if !is_synced()
            && let Some(log) = self.edit_log.lock().await.as_mut()
            && !is_synced()
        {
            self.sync_for_client(log).await;
        }
    }

    async fn sync_for_client(&self, log: &mut EditLog) {
        self.state().writing_since = Some(Instant::now());
        self.sync(log).await;
        self.state().writing_since = None;
    }

    async fn sync(&self, log: &mut EditLog) {
        let last = self.state().last_written;
        or_abort(log.write_through(TxId(last)).await).await;
        self.sync_disk().await;
        self.state().last_applied = last;
    }

    async fn sync_disk(&self) {
        self.use_disk(kernel::delay_of(Server::NameNodeDisk(self.role))).await;
    }

    async fn use_disk(&self, delay: Duration) {
        self.state().on_disk_since = Some(Instant::now());
        if !delay.is_zero() {
            sleep(delay).await;
        }
        while self.state().conditions.has_stalled_disk {
            sleep(SAMPLE_INTERVAL).await;
        }
        self.state().on_disk_since = None;
    }

    /// Syncs the first or the last edit of a segment. The caller holds the monitor of the edit log,
    /// and releases it only while it waits for the thread of the asynchronous edit log.
    async fn sync_boundary<'a>(
        &'a self,
        log: &mut EditLog,
        monitor: MutexGuard<'a, ()>,
    ) -> MutexGuard<'a, ()> {
        self.log_edit();
        if self.state().conditions.has_synchronous_log {
            self.sync(log).await;
            return monitor;
        }
        drop(monitor);
        self.sync(log).await;
        self.edit_log_monitor.lock().await
    }

    pub(super) async fn start_segment(&self, log: &mut EditLog, monitor: MutexGuard<'_, ()>) {
        or_abort(log.start_segment().await).await;
        // The local file's header is synced before the first edit.
        self.sync_disk().await;
        drop(self.sync_boundary(log, monitor).await);
    }

    /// Finalizes the segment, and returns the monitor of the edit log.
    pub(super) async fn end_segment(&self, log: &mut EditLog) -> MutexGuard<'_, ()> {
        let monitor = self.sync_boundary(log, self.edit_log_monitor.lock().await).await;
        or_abort(log.finalize_segment().await).await;
        // The local file is renamed without a sync.
        self.use_disk(Duration::ZERO).await;
        monitor
    }

    /// Rolls the edit log, if the NameNode is active. `requester` is a JournalNode.
    pub(in crate::ha) async fn roll(self: Arc<Self>, requester: Option<usize>) {
        let _namespace = self.namespace_lock.lock().await;
        if let Some(log) = self.edit_log.lock().await.as_mut() {
            record::event(Event::Rolling { requester });
            let monitor = self.end_segment(log).await;
            self.start_segment(log, monitor).await;
            record::event(Event::Rolled);
        }
    }
}
