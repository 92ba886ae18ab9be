//! Keeps checking during a shutdown whether a journal has a writer.
//!
//! The check runs every 0.1 s, concurrently with the polls of the peers, because a silent peer
//! delays each poll by seconds.

use std::time::Duration;

use hadoop_peers::restart::NameNodes;
use tokio::sync::watch;

use super::quorum::WriterEvidence;
use crate::journal::Journal;

/// The longest pause between edits that still count as arriving. It delays the exit after a busy
/// writer has stopped, so a longer pause would give the standby time to begin its promotion.
const MAX_EDIT_INTERVAL: Duration = Duration::from_millis(150);

/// Collects the evidence about one journal's writer. All clones share the latest evidence.
#[derive(Clone)]
pub(super) struct WriterMonitor<'a> {
    pub(super) journal_id: &'a str,
    pub(super) namenodes: &'a NameNodes,
    evidence: watch::Sender<WriterEvidence>,
}

impl<'a> WriterMonitor<'a> {
    pub(super) fn new(journal_id: &'a str, namenodes: &'a NameNodes) -> Self {
        Self { journal_id, namenodes, evidence: watch::Sender::new(WriterEvidence::Pending) }
    }

    pub(super) fn evidence(&self) -> WriterEvidence {
        self.evidence.borrow().clone()
    }

    pub(super) async fn refresh(&self, journal: &Journal) {
        self.evidence.send_replace(self.collect(journal).await);
    }

    async fn collect(&self, journal: &Journal) -> WriterEvidence {
        if journal.receives_edits_within(MAX_EDIT_INTERVAL).await {
            return WriterEvidence::NewEdits;
        }
        let before = journal.status().highest_written;
        let roles = self.namenodes.writer().await;
        match journal.status().highest_written > before {
            true => WriterEvidence::NewEdits,
            false => WriterEvidence::Roles(roles),
        }
    }
}
