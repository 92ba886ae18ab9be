//! A model of Hadoop's `EditLogTailer`. A promotion reuses the tailer's connections.

use std::sync::Arc;
use std::time::Duration;

use journalnode_log::types::TxId;
use journalnode_test_support::quorum::simulated::SharedConnections;
use tokio::sync::Mutex;
use tokio::time::sleep;

use super::{NameNode, in_process};
use crate::ha::hosts::journal_reader::{ReadEdits, read_by_rpc, read_segments};
use crate::ha::hosts::{edit_log, edits};
use crate::ha::kernel::{self, ProcessId};

/// The default of `dfs.ha.tail-edits.period`.
const DEFAULT_PERIOD_MS: u64 = 60_000;

/// The periods of sites that tail in-progress segments.
const SHORT_PERIODS_MS: [u64; 3] = [500, 2000, 8000];

pub(super) struct Tailer {
    pub(super) connections: SharedConnections,
    reads_in_progress: bool,
    /// `FSEditLog.journalSetLock`, which lets an active NameNode run one read at a time.
    pub(super) read_lock: Mutex<()>,
}

/// Makes a NameNode that has just been started read the journal while it is standby.
pub(in crate::ha) fn enable_tailer(process: ProcessId, reads_in_progress: bool) {
    kernel::ignore_idle_connections(process);
    let namenode = in_process(process).expect("the NameNode has just been started");
    namenode.tailer.get_or_init(|| Tailer {
        connections: edit_log::connections(true),
        reads_in_progress,
        read_lock: Mutex::default(),
    });
}

impl Tailer {
    pub(super) async fn read(&self, since: TxId, in_progress_ok: bool) -> ReadEdits {
        if in_progress_ok
            && self.reads_in_progress
            && let Some(edits) = read_by_rpc(&self.connections, since).await
        {
            return edits;
        }
        read_segments(&self.connections, since, in_progress_ok).await
    }
}

impl NameNode {
    pub(super) async fn tail(self: Arc<Self>, is_warm: bool) {
        let Some(tailer) = self.tailer.get() else { return };
        let period_ms = match tailer.reads_in_progress {
            true => kernel::choose(|seed| seed.pick(&SHORT_PERIODS_MS)),
            false => DEFAULT_PERIOD_MS,
        };
        if is_warm {
            sleep(kernel::choose(|seed| seed.millis(0, period_ms))).await;
        }
        // At startup, a NameNode loads only finalized segments.
        self.tail_once(tailer, false).await;
        loop {
            self.tail_once(tailer, tailer.reads_in_progress).await;
            sleep(Duration::from_millis(period_ms)).await;
        }
    }

    async fn tail_once(&self, tailer: &Tailer, in_progress_ok: bool) {
        let position = || {
            let state = self.state();
            (!state.is_active && !state.is_in_transition).then_some(TxId(state.last_applied + 1))
        };
        let Some(since) = position() else { return };
        let edits = tailer.read(since, in_progress_ok).await;
        if position() == Some(since) {
            self.apply(edits);
        }
    }

    /// Applies the edits before `next` during a promotion. Fails if some of them cannot be read.
    pub(super) async fn catch_up(&self, next: TxId) -> Result<(), String> {
        let Some(tailer) = self.tailer.get() else { return Ok(()) };
        loop {
            let since = TxId(self.state().last_applied + 1);
            if since >= next {
                return Ok(());
            }
            let edits = tailer.read(since, false).await;
            if edits.is_empty() {
                return Err(format!("cannot read transaction {since}"));
            }
            self.apply(edits);
        }
    }

    fn apply(&self, edits: ReadEdits) {
        for (edit, source) in edits {
            edits::record_applied(edit, source);
            self.state().last_applied = edit.txid.0;
        }
    }
}
