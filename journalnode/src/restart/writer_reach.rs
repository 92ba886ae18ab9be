//! Finds out whether the writer reaches the nodes that are in sync. That this node reaches them
//! proves nothing, because a network partition may separate only two hosts.
//!
//! An idle writer is tested with a read, preferably after it has closed its connections. On an open
//! connection, TCP would retransmit the read with a growing back-off, and that back-off could still
//! delay a write long after the partition has healed.

use std::pin::pin;
use std::time::Duration;

use futures_util::future::maybe_done;
use hadoop_common::conf::HostPort;
use hadoop_common::mutant;
use tokio::time::{Instant, timeout};

use super::namenodes::{NameNodes, RollError};
use super::probe::QuorumProbe;
use super::quorum::{Member, QuorumState};
use crate::journal::Journal;

/// A writer that has been silent for this long is idle. A busy writer is never asked to read,
/// because it would have to scan a long segment.
pub(super) const IDLE_GAP: Duration = Duration::from_secs(1);

/// The time within which an idle writer's read must reach the nodes. A NameNode tries to connect
/// once a second.
pub(super) const REACH_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns a newer state of the quorum, in which the writer has just reached a majority of nodes
/// that were in sync. The evidence is a new edit or, if the writer is idle, a read.
pub(super) async fn verify(
    probe: &QuorumProbe,
    (namenodes, active): (&NameNodes, &HostPort),
    journal: &Journal,
    earlier: &QuorumState,
) -> Result<QuorumState, RollError> {
    let mut quorum = probe.await_write(earlier, IDLE_GAP).await;
    // A node that is waiting to shut down may be killed soon, which is the greater danger.
    let can_proceed = |quorum: &QuorumState| {
        quorum.has_grown_since(earlier) || quorum.members.iter().any(Member::is_stopping)
    };
    if !can_proceed(&quorum) && !mutant::is("read-on-an-open-connection") {
        let limit = probe.writer_max_idle.saturating_sub(quorum.writer_silence().max(IDLE_GAP));
        quorum = probe.watch(&quorum, limit, can_proceed).await;
    }
    if quorum.has_grown_since(earlier)
        || !quorum.allows_roll()
        || mutant::is("roll-whatever-the-writer-reaches")
    {
        return Ok(quorum);
    }
    let unavailable = |why: &str| Err(RollError::Unavailable(why.to_owned()));
    if !quorum.has_at_most_one_straggler() {
        return unavailable("only its next write can show which JournalNodes it reaches");
    }
    // A read also returns at once if most calls fail at once, as they do on broken connections. The
    // first read makes the NameNode close such connections.
    let (txid, begun) = (quorum.last_txid(), Instant::now());
    namenodes.read_edit(active, txid).await?;
    // While this node withholds its response, the read needs a majority of the other nodes.
    let held = journal.contact.hold_reads(txid);
    let mut read = pin!(maybe_done(namenodes.read_edit(active, txid)));
    let in_time =
        timeout(REACH_TIMEOUT, async { tokio::join!(read.as_mut(), held.arrived()) }).await;
    drop(held);
    read.as_mut().await;
    read.take_output().transpose()?;
    match in_time {
        Ok(_) => Ok(probe
            .confirm(&quorum)
            .await
            .discount_unreached(|member| member.lacks_call_within(begun.elapsed()))),
        Err(_) => {
            unavailable("it did not reach this node and a majority of other JournalNodes in a test")
        }
    }
}
