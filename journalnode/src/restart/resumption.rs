//! Decides when a node that has resumed its in-progress segment is dependable again.

use std::time::Duration;

use tokio::time::{sleep, timeout};
use tracing::info;

use super::namenodes::{NameNodes, RollError};
use super::probe::QuorumProbe;
use super::quorum::{MemberState, WriterState};
use super::writer_reach::REACH_TIMEOUT;
use crate::journal::Journal;

const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(10);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The number of reads with which a node tries to make the writer reconnect. The first read fails on
/// the old connection, and the second opens a new connection.
const MAX_READS: usize = 3;

/// Returns when the node is in sync, or has found that it needs a roll.
pub(super) async fn settle(
    probe: &QuorumProbe,
    namenodes: &NameNodes,
    journal: &Journal,
    instance: u32,
) {
    let (mut interval, mut reads) = (FIRST_POLL_INTERVAL, 0);
    while journal.is_resuming() {
        // The poll comes second, so that it shows any write that failed on the old connection.
        let may_be_stale = journal.contact.may_be_stale();
        let quorum = probe.poll().await;
        let own = quorum.members.iter().find(|member| member.instance == Some(instance));
        // A node that cannot reach its own address is not compared, and falls back on a roll.
        if own.map_or(quorum.allows_roll(), |own| own.state != MemberState::Resuming) {
            return;
        }
        if own.is_some() && !may_be_stale && quorum.shows_whole_log() {
            journal.contact.confirm_resumption();
            info!(journal = %journal.id(), "this node has missed no edits, and needs no edit log roll");
            return;
        }
        if may_be_stale
            && reads < MAX_READS
            && let Some(own) = own
            && let WriterState::Active(active) = namenodes.writer().await
        {
            reads = match timeout(REACH_TIMEOUT, namenodes.read_edit(&active, own.last_txid)).await
            {
                Err(_) | Ok(Err(RollError::Denied(_))) => MAX_READS,
                Ok(_) => reads + 1,
            };
        }
        sleep(interval).await;
        interval = (interval * 2).min(MAX_POLL_INTERVAL);
    }
}
