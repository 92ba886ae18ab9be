use std::sync::Arc;
use std::time::Duration;

use hadoop_proto::inspect::v1::{self, TailRequest, TailResponse, Transaction};
use journalnode_log::editlog::opcodes::START_LOG_SEGMENT;
use journalnode_log::editlog::{Op, OpDecoder, checksum};
use journalnode_log::engine::{Failure, Refusal};
use journalnode_log::types::TxId;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tonic::Status;

use super::InspectContext;
use super::context::ResponseSender;
use crate::journal::{Journal, Progress};

/// The maximum number of transactions in one read.
const MAX_TXNS: u32 = 1000;

/// A response is sent as soon as an operation makes it exceed this size.
const ANSWER_BYTES: usize = 1 << 20;

/// How long to wait for a missing transaction. A writer may be recovering the segment, or this node
/// may have to fetch the segment from a peer.
const MISSING_TXN_TIMEOUT: Duration = Duration::from_secs(300);

/// The maximum interval between checks for a missing transaction.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The state of a call that streams the committed transactions of a journal.
pub(super) struct Tail {
    journal: Arc<Journal>,
    progress: watch::Receiver<Progress>,
    next: TxId,
    describer: TransactionDescriber,
    with_bytes: bool,
}

impl Tail {
    /// Finds the transaction to start with.
    pub(super) async fn begin(
        inspected: &InspectContext,
        request: &TailRequest,
    ) -> Result<Self, Status> {
        let journal = inspected.journal(&request.journal).await?;
        let progress = journal.progress();
        let next = first_wanted(&journal, &progress, request)?;
        let describer = TransactionDescriber::within(segment_of(&journal, next));
        Ok(Self { journal, progress, next, describer, with_bytes: request.with_bytes })
    }

    /// Sends the committed transactions, then new ones as they are committed. Reading pauses while
    /// the caller's response queue is full.
    pub(super) async fn run(mut self, answers: ResponseSender<TailResponse>) -> Result<(), Status> {
        let mut missing_since = None;
        loop {
            self.progress.borrow_and_update();
            match self.journal.committed_edits(self.next, MAX_TXNS).await {
                Ok(edits) if edits.count > 0 => {
                    missing_since = None;
                    self.send(&edits.edit_log, &answers).await?;
                }
                Ok(_) => self.wait().await?,
                Err(failure) => {
                    let since = *missing_since.get_or_insert_with(Instant::now);
                    if self.is_purged() || since.elapsed() > MISSING_TXN_TIMEOUT {
                        return Err(failure_status(&failure));
                    }
                    let _ = timeout(POLL_INTERVAL, self.wait()).await;
                }
            }
        }
    }

    async fn wait(&mut self) -> Result<(), Status> {
        let changed = self.progress.changed().await;
        changed.map_err(|_| Status::unavailable("the journal is closed"))
    }

    fn is_purged(&self) -> bool {
        oldest(&self.journal).is_some_and(|oldest| self.next < oldest)
    }

    async fn send(
        &mut self,
        edit_log: &[u8],
        answers: &ResponseSender<TailResponse>,
    ) -> Result<(), Status> {
        let mut decoder = OpDecoder::default();
        decoder.feed(edit_log);
        let (mut transactions, mut bytes) = (Vec::new(), 0);
        while let Some(op) = decoder.next_op().map_err(damaged)? {
            transactions.push(self.take(&op)?);
            bytes += op.bytes.len();
            if bytes >= ANSWER_BYTES {
                answers.send(self.answer(std::mem::take(&mut transactions))).await?;
                bytes = 0;
            }
        }
        match transactions.is_empty() {
            true => Ok(()),
            false => answers.send(self.answer(transactions)).await,
        }
    }

    fn take(&mut self, op: &Op) -> Result<Transaction, Status> {
        if op.txid != self.next {
            return Err(damaged(format!("found transaction {}, expected {}", op.txid, self.next)));
        }
        self.next = op.txid.next();
        Ok(self.describer.describe(op, self.with_bytes))
    }

    fn answer(&self, transactions: Vec<Transaction>) -> TailResponse {
        let committed = self.progress.borrow().committed;
        let committed = committed.max(Some(self.next.previous()));
        TailResponse { transactions, committed_txid: committed.map_or(0, |txid| txid.0) }
    }
}

fn first_wanted(
    journal: &Journal,
    progress: &watch::Receiver<Progress>,
    request: &TailRequest,
) -> Result<TxId, Status> {
    let committed = progress.borrow().committed.unwrap_or(TxId(0));
    let since = request.since_txid.map_or_else(|| committed.next(), TxId);
    if since < TxId(1) {
        return Err(Status::invalid_argument("since_txid must be at least 1"));
    }
    match oldest(journal) {
        Some(oldest) if since < oldest && request.or_oldest => Ok(oldest),
        _ => Ok(since),
    }
}

fn oldest(journal: &Journal) -> Option<TxId> {
    let finished = journal.finished_segments().first().map(|segment| segment.first);
    finished.or_else(|| journal.status().open_segment)
}

/// Returns the first transaction of the segment that contains `txid`.
fn segment_of(journal: &Journal, txid: TxId) -> Option<TxId> {
    let holds = |last: Option<TxId>| last.is_some_and(|last| txid <= last);
    let segments = journal.finished_segments();
    let before = segments.iter().rev().find(|segment| segment.first <= txid);
    let finished = before.filter(|segment| holds(segment.last)).map(|segment| segment.first);
    finished.or_else(|| journal.status().open_segment.filter(|first| *first <= txid))
}

fn failure_status(failure: &Failure) -> Status {
    match failure {
        Failure::Refused(Refusal::CacheMiss { text, .. }) => Status::not_found(text.clone()),
        other => Status::internal(other.to_string()),
    }
}

fn damaged(what: impl std::fmt::Display) -> Status {
    Status::data_loss(format!("the edits are damaged: {what}"))
}

/// Describes consecutive operations and keeps track of their segment.
#[derive(Clone, Copy, Debug, Default)]
struct TransactionDescriber {
    segment: Option<TxId>,
}

impl TransactionDescriber {
    /// Creates a describer that starts in `segment`. Pass `None` if the segment is unknown.
    fn within(segment: Option<TxId>) -> Self {
        Self { segment }
    }

    /// Describes the next operation.
    fn describe(&mut self, op: &Op, with_bytes: bool) -> v1::Transaction {
        let opcode = op.bytes.first().copied().unwrap_or_default();
        if opcode == START_LOG_SEGMENT {
            self.segment = Some(op.txid);
        }
        v1::Transaction {
            txid: op.txid.0,
            opcode: u32::from(opcode),
            length_bytes: op.bytes.len() as u32,
            checksum: checksum(&op.bytes),
            segment: self.segment.map(|first| first.0),
            operation: if with_bytes { op.bytes.clone() } else { Default::default() },
        }
    }
}

#[cfg(test)]
mod tests {
    use journalnode_log::editlog::encode_op;

    use super::*;

    fn op(code: u8, txid: i64) -> Op {
        Op { txid: TxId(txid), bytes: encode_op(code, TxId(txid), b"body").into() }
    }

    #[test]
    fn described_operation_matches_the_file_and_names_its_segment() {
        let mut describer = TransactionDescriber::within(Some(TxId(3)));
        let reported = describer.describe(&op(3, 7), false);
        let bytes = op(3, 7).bytes;
        assert_eq!((reported.txid, reported.opcode, reported.segment), (7, 3, Some(3)));
        assert_eq!(reported.length_bytes as usize, bytes.len());
        let content = bytes.len() - 4;
        assert_eq!(reported.checksum, crc32fast::hash(&bytes[..content]));
        assert!(reported.operation.is_empty());
        assert_eq!(describer.describe(&op(24, 8), true).segment, Some(8));
        assert_eq!(describer.describe(&op(3, 9), true).operation, op(3, 9).bytes);
        assert_eq!(TransactionDescriber::default().describe(&op(3, 9), false).segment, None);
    }
}
