use std::time::Duration;

use journalnode_log::editlog::encode_op;
use journalnode_log::engine::RequestInfo;
use journalnode_log::types::{Epoch, TxId};

use crate::quorum::engine::{
    Answer, Call, Command, Event, NodeFailure, NodeIndex, Operation, Order, Outgoing, Phase,
    QuorumError, Vote, Writer,
};

/// The names of the nodes, which are also their addresses.
pub(super) const NAMES: [&str; 3] = ["a", "b", "c"];
/// The content of a segment's first transaction, which is identical for every writer.
const START: u8 = 0;
const QUEUE_LIMIT_BYTES: usize = 10_000;

/// The work that remains for a simulated writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Workload {
    /// Segments to be written.
    pub(super) segments: u8,
    /// The number of transactions in each segment.
    pub(super) transactions: i64,
    /// The number of transactions in the first batch of each segment. Later batches have one.
    pub(super) first_batch: u32,
}

/// A writer, its simulated caller, and its in-flight requests to the nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ModelWriter {
    pub(super) writer: Writer,
    /// The unanswered request to each node.
    pub(super) flights: [Option<(Call, Option<RequestInfo>)>; 3],
    /// For each node, whether its pending request is delayed, so that requests to other nodes
    /// overtake it.
    pub(super) held: [bool; 3],
    pub(super) mark: u8,
    workload: Workload,
    asked: Option<PendingOperation>,
    pub(super) has_died: bool,
}

/// The operation that a writer is working on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct PendingOperation {
    /// Whether the operation opens the log.
    opens: bool,
    /// The first transaction and the length of the batch that the operation writes.
    batch: Option<(TxId, u32)>,
    /// Whether a majority had promised a higher epoch before the request was sent.
    fenced: bool,
}

/// The result of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Observation {
    /// A majority served a fenced writer.
    FencedWriterServed,
    /// A majority has the transaction.
    Acknowledged(Epoch, TxId, u8),
    /// The log was recovered, and continues at this transaction.
    Opened(Epoch, Option<TxId>),
    /// The nodes' responses contradict each other.
    Contradiction(QuorumError),
}

impl ModelWriter {
    pub(super) fn new(mark: u8, workload: Workload) -> Self {
        let names = NAMES.map(str::to_owned).to_vec();
        Self {
            writer: Writer::new(names, QUEUE_LIMIT_BYTES),
            flights: [const { None }; 3],
            held: [false; 3],
            mark,
            workload,
            asked: None,
            has_died: false,
        }
    }

    /// Drops the pending requests. The writer forgets its progress too, so that states merge if
    /// they differ only in the way in which the writer has reached them.
    pub(super) fn die(&mut self) {
        let workload = Workload { segments: 0, ..self.workload };
        *self = Self { has_died: true, ..Self::new(self.mark, workload) };
    }

    pub(super) fn is_new(&self) -> bool {
        !self.has_died && self.writer.status().phase == Phase::New
    }

    pub(super) fn open(&mut self, is_fenced: &dyn Fn(Epoch) -> bool) -> Vec<Observation> {
        self.handle(Event::Order(Order::Open), is_fenced)
    }

    pub(super) fn answer(
        &mut self,
        node: usize,
        answer: Result<Answer, NodeFailure>,
        is_fenced: &dyn Fn(Epoch) -> bool,
    ) -> Vec<Observation> {
        self.flights[node] = None;
        self.held[node] = false;
        self.handle(Event::Answered(NodeIndex(node), answer), is_fenced)
    }

    fn handle(&mut self, event: Event, is_fenced: &dyn Fn(Epoch) -> bool) -> Vec<Observation> {
        let mut news = Vec::new();
        let mut event = Some(event);
        while let Some(next) = event.take() {
            if let Event::Order(order) = &next {
                let (opens, batch) = (*order == Order::Open, batch_of(order));
                self.asked = Some(PendingOperation { opens, batch, fenced: false });
            }
            for command in self.writer.handle(Duration::ZERO, next) {
                match command {
                    Command::Await(_, operation) => self.put(operation, is_fenced, &mut news),
                    Command::Send(Outgoing { node, call, info }) => {
                        self.flights[node.0] = Some((call, info));
                    }
                    Command::Finish(outcome) => {
                        self.finished(outcome, &mut news);
                        event = self.next_order().map(Event::Order);
                    }
                }
            }
        }
        news
    }

    /// Records the next request, which implies that the previous request succeeded.
    fn put(
        &mut self,
        operation: Operation,
        is_fenced: &dyn Fn(Epoch) -> bool,
        news: &mut Vec<Observation>,
    ) {
        let Some(asked) = &mut self.asked else { return };
        if asked.fenced {
            news.push(Observation::FencedWriterServed);
        }
        let negotiates = matches!(operation, Operation::JournalState | Operation::NewEpoch(_));
        let epoch = self.writer.status().epoch.filter(|_| !negotiates);
        asked.fenced = epoch.is_some_and(is_fenced);
    }

    fn finished(&mut self, outcome: Result<(), QuorumError>, news: &mut Vec<Observation>) {
        let Some(asked) = self.asked.take() else { return };
        let epoch = self.writer.status().epoch.unwrap_or_default();
        match (outcome, asked) {
            (Ok(()), PendingOperation { fenced: true, .. }) => {
                news.push(Observation::FencedWriterServed);
            }
            (Ok(()), PendingOperation { batch: Some((first, count)), .. }) => {
                let acknowledged =
                    |txid| Observation::Acknowledged(epoch, txid, self.mark_of(txid));
                news.extend(txids(first, count).map(acknowledged));
            }
            (Ok(()), PendingOperation { opens: true, .. }) => {
                news.push(Observation::Opened(epoch, self.writer.status().next_txid));
            }
            (Ok(()), _) => {}
            (Err(error), _) if contradicts(&error) => news.push(Observation::Contradiction(error)),
            (Err(_), _) => {}
        }
    }

    /// Returns the next operation to request from the writer; `None` once a quorum was lost.
    fn next_order(&mut self) -> Option<Order> {
        let status = self.writer.status();
        if status.phase != Phase::Streaming {
            return None;
        }
        let next = status.next_txid.unwrap_or(TxId(1));
        match status.segment {
            None if self.workload.segments == 0 => None,
            None => {
                self.workload.segments -= 1;
                Some(Order::StartSegment(next))
            }
            Some(first) if next.0 - first.0 >= self.workload.transactions => {
                Some(Order::Finalize { first, last: next.previous() })
            }
            Some(first) => {
                let count = if next == first { self.workload.first_batch } else { 1 };
                let encode = |txid| encode_op(3, txid, &[self.mark_of(txid); 3]);
                let records: Vec<u8> = txids(next, count).flat_map(encode).collect();
                Some(Order::Write { first: next, count, records: records.into() })
            }
        }
    }

    /// Returns the byte that identifies the content of a transaction in the open segment.
    fn mark_of(&self, txid: TxId) -> u8 {
        if self.writer.status().segment == Some(txid) { START } else { self.mark }
    }
}

fn txids(first: TxId, count: u32) -> impl Iterator<Item = TxId> {
    (first.0..first.0 + i64::from(count)).map(TxId)
}

fn batch_of(order: &Order) -> Option<(TxId, u32)> {
    match order {
        Order::Write { first, count, .. } => Some((*first, *count)),
        _ => None,
    }
}

/// Whether an error indicates a violated invariant, rather than a node that is down or a fenced
/// writer.
fn contradicts(error: &QuorumError) -> bool {
    let broken = |vote: &Vote| matches!(vote, Vote::Failed(failure) if failure.is_assertion());
    match error {
        QuorumError::NoQuorum(lost) | QuorumError::Fenced(lost) => {
            lost.votes.iter().any(|vote| broken(&vote.vote))
        }
        _ => true,
    }
}
