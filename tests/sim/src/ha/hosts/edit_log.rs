//! The edit log of an active NameNode, written to the real JournalNodes with Hadoop's timeouts.

use std::time::Duration;

use journalnode::quorum::{QuorumError, QuorumOptions, QuorumReader, QuorumWriter};
use journalnode::simulation::WriterHandle;
use journalnode::types::TxId;

use crate::ha::kernel;
use crate::history::empty_transaction;
use crate::hosts::{journal, namespace, targets};

pub(super) struct EditLog {
    writer: QuorumWriter,
    segment: TxId,
    next: TxId,
}

impl EditLog {
    /// Obtains a new epoch, and recovers the segment of the previous writer.
    pub(super) async fn recover() -> Result<Self, QuorumError> {
        let (journal, mut options) =
            (journal().expect("the journal ID is valid"), QuorumOptions::default());
        if kernel::ignores_idle_connections(kernel::current()) {
            // The client checks at this interval for an idle connection, which Hadoop closes on time.
            options.client.ping_interval = Duration::from_millis(500);
        }
        let writer =
            QuorumWriter::open(&journal, &targets(), &namespace(), options.clone()).await?;
        let next = match writer.next_txid() {
            Some(next) => next,
            None => {
                let reader = QuorumReader::new(&journal, &targets(), &namespace(), options);
                let nodes = reader.manifest(TxId(1), false).await?;
                let ends = nodes.iter().flat_map(|node| &node.segments).filter_map(|one| one.end);
                ends.max().map_or(TxId(1), TxId::next)
            }
        };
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
        self.writer.start_segment(self.segment).await?;
        self.write().await
    }

    pub(super) async fn write(&mut self) -> Result<(), QuorumError> {
        self.writer.write(self.next, 1, empty_transaction(self.next)).await?;
        self.next = self.next.next();
        Ok(())
    }

    pub(super) async fn end_segment(&mut self) -> Result<(), QuorumError> {
        self.write().await?;
        self.writer.finalize(self.segment, self.next.previous()).await
    }
}
