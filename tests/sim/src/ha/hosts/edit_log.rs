//! The edit log of an active NameNode, written to the real JournalNodes with Hadoop's timeouts.

use std::time::Duration;

use journalnode_log::types::{Epoch, TxId};
use journalnode_test_support::quorum::simulated::{SharedConnections, WriterHandle};
use journalnode_test_support::quorum::{QuorumError, QuorumOptions, QuorumReader, QuorumWriter};

use super::edits::{self, Edit};
use crate::ha::record;
use crate::hosts::{journal, namespace, targets};

/// Creates clients for the JournalNodes. With `closes_on_time`, they close an idle connection as
/// punctually as Hadoop's client, which costs many timers.
pub(super) fn connections(closes_on_time: bool) -> SharedConnections {
    let mut options = QuorumOptions::default();
    if closes_on_time {
        options.client.ping_interval = Duration::from_millis(500);
    }
    let journal = journal().expect("the journal ID is valid");
    SharedConnections::new(journal, &targets(), &namespace(), options)
}

pub(super) struct EditLog {
    writer: QuorumWriter,
    segment: TxId,
    next: TxId,
}

impl EditLog {
    /// Obtains a new epoch, and recovers the segment of the previous writer.
    pub(super) async fn recover(connections: &SharedConnections) -> Result<Self, QuorumError> {
        let known_end = edits::committed_end();
        let writer = connections.open_writer().await?;
        let next = match writer.next_txid() {
            Some(next) => next,
            None => {
                let journal = journal().expect("the journal ID is valid");
                let reader =
                    QuorumReader::new(&journal, &targets(), &namespace(), QuorumOptions::default());
                let nodes = reader.manifest(TxId(1), false).await?;
                let ends = nodes.iter().flat_map(|node| &node.segments).filter_map(|one| one.end);
                ends.max().map_or(TxId(1), TxId::next)
            }
        };
        edits::record_recovery(writer.epoch(), next, known_end);
        Ok(Self { writer, segment: next, next })
    }

    pub(super) fn handle(&self) -> WriterHandle {
        WriterHandle::of(&self.writer)
    }

    pub(super) fn next_txid(&self) -> TxId {
        self.next
    }

    pub(super) async fn start_segment(&mut self) -> Result<(), QuorumError> {
        self.segment = self.next;
        self.writer.start_segment(self.segment).await
    }

    /// Writes all edits up to and including `last` in one batch.
    pub(super) async fn write_through(&mut self, last: TxId) -> Result<(), QuorumError> {
        let edit = |txid| {
            let epoch = if txid == self.segment { Epoch(0) } else { self.writer.epoch() };
            Edit { txid, epoch }
        };
        let batch: Vec<_> = (self.next.0..=last.0).map(TxId).map(edit).collect();
        let records: Vec<_> = batch.iter().flat_map(|edit| edit.encode()).collect();
        let is_fenced = self.writer.epoch() < edits::latest_epoch();
        self.writer.write(self.next, batch.len() as u32, records.into()).await?;
        if is_fenced {
            record::violation("a fenced NameNode acknowledges nothing", format!("{batch:?}"));
        }
        batch.into_iter().for_each(edits::record_committed);
        self.next = last.next();
        Ok(())
    }

    pub(super) async fn finalize_segment(&mut self) -> Result<(), QuorumError> {
        self.writer.finalize(self.segment, self.next.previous()).await
    }
}
