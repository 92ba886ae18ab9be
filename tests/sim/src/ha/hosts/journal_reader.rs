//! A model of how Hadoop's NameNode reads the journal (`QuorumJournalManager.selectInputStreams`).
//! The RPCs are real, but a listed segment is read from the node's disk instead of over HTTP.

use std::cmp::Reverse;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hadoop_process::task;
use journalnode_log::types::{SegmentFile, TxId};
use journalnode_test_support::quorum::simulated::SharedConnections;
use tokio::time::{sleep, timeout};

use super::edits::{Edit, EditSource};
use super::journal_host::{self, read_segment};
use crate::ha::kernel::{self, Link};
use crate::ha::topology::journalnode_address;
use crate::hosts::NODES;

/// `dfs.qjournal.select-input-streams.timeout.ms`.
const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// The duration of a SASL handshake with the first node. Each further node takes this much longer.
const HANDSHAKE_DURATION: Duration = Duration::from_millis(20);

pub(super) type ReadEdits = Vec<(Edit, EditSource)>;

/// Reads with `getJournaledEdits`; `None` if no majority has the edits. As in Hadoop, the remaining
/// call is cancelled, even during its handshake, and the responses are compared only by length.
pub(super) async fn read_by_rpc(connections: &SharedConnections, since: TxId) -> Option<ReadEdits> {
    let call = |index: usize| async move {
        if kernel::link(kernel::current(), journalnode_address(index)) == Link::Closed {
            sleep(HANDSHAKE_DURATION * (index as u32 + 1)).await;
        }
        let before = journal_host::node(index).status().filter(|status| !status.is_excluded());
        let log = connections.journaled_edits(index, since).await?;
        let has_cache =
            journal_host::node(index).status().is_some_and(|it| it.cache_bytes > Some(0));
        let known_epoch = before.filter(|_| has_cache).map(|status| status.last_promised_epoch);
        let with_source = |edit: Edit| match known_epoch == Some(edit.epoch) {
            true => (edit, EditSource::UninformedCache),
            false => (edit, EditSource::Other),
        };
        Some(Edit::decode_all(since, &log).into_iter().map(with_source).collect::<Vec<_>>())
    };
    let mut responses = await_majority((0..NODES).map(call).collect()).await?;
    let count = responses.iter().map(Vec::len).min()?;
    let mut edits = responses.swap_remove(kernel::choose(|seed| seed.index(responses.len())));
    edits.truncate(count);
    Some(edits)
}

/// Reads the segments that a majority lists. The remaining call continues.
pub(super) async fn read_segments(
    connections: &SharedConnections,
    since: TxId,
    in_progress_ok: bool,
) -> ReadEdits {
    let call = |index| {
        let listing = task::spawn(connections.clone().manifest(index, since, in_progress_ok));
        async move { Some((index, listing.await.ok()??)) }
    };
    let manifests = await_majority((0..NODES).map(call).collect()).await;
    let mut copies = Vec::new();
    for (node, manifest) in manifests.unwrap_or_default() {
        for entry in manifest.segments {
            let last = entry.end.filter(|_| !entry.in_progress);
            let end = last.or(entry.end.min(manifest.committed).max(Some(entry.start)));
            copies.push(SegmentCopy { node, file: SegmentFile { first: entry.start, last }, end });
        }
    }
    copies.sort_by_key(|copy| (copy.file.first, copy.file.is_in_progress(), Reverse(copy.end)));
    let mut edits = ReadEdits::new();
    for group in copies.chunk_by(|one, other| one.file.first == other.file.first) {
        // A finalized copy displaces the in-progress copies of the same segment.
        for copy in group.iter().filter(|copy| copy.file == group[0].file) {
            copy.append_to(&mut edits, since);
        }
    }
    edits
}

struct SegmentCopy {
    node: usize,
    file: SegmentFile,
    /// The last transaction that the NameNode takes for committed.
    end: Option<TxId>,
}

impl SegmentCopy {
    fn append_to(&self, edits: &mut ReadEdits, since: TxId) {
        let source = if self.file.is_in_progress() {
            EditSource::Other
        } else {
            EditSource::FinalizedSegment
        };
        for edit in read_segment(&journal_host::node(self.node).disk, self.file) {
            if edit.txid.0 == since.0 + edits.len() as i64 && Some(edit.txid) <= self.end {
                edits.push((edit, source));
            }
        }
    }
}

/// Returns the first majority of responses; `None` if a majority fails or the time runs out.
async fn await_majority<T>(
    mut calls: FuturesUnordered<impl Future<Output = Option<T>>>,
) -> Option<Vec<T>> {
    let collect = async {
        let mut responses = Vec::new();
        while responses.len() <= NODES / 2 {
            if responses.len() + calls.len() <= NODES / 2 {
                return None;
            }
            responses.extend(calls.next().await?);
        }
        Some(responses)
    };
    timeout(READ_TIMEOUT, collect).await.ok()?
}
