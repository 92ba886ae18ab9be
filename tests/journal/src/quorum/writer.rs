//! The I/O layer of the writer: a driver task that owns [`Writer`](super::engine::Writer), and one
//! task per node that sends the RPCs to that node.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hadoop_ipc::client::Target;
use hadoop_process::task;
use journalnode_client::quorum::NodeClient;
use journalnode_log::types::{Epoch, JournalId, TxId};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep_until, timeout};
use tracing::{info, warn};

use super::calls::names;
use super::engine::{
    Answer, Command, Deadline, Event, NodeFailure, NodeIndex, NodeStatus, Operation, Order,
    Outgoing, Phase, QuorumError, RoundId, Writer, WriterStatus,
};
use super::{NamespaceInfo, QuorumOptions, Timeouts};

/// The writer of a journal (`QuorumJournalManager`). It fences all earlier writers, and is itself
/// fenced by the next writer.
///
/// Operations run one at a time. An invalid operation is rejected before anything is sent, and the
/// writer stays usable. If an operation fails on the nodes, the writer becomes unusable, and it is
/// unknown whether its last write is in the log until the next writer has recovered the segment.
/// Dropping the writer discards the calls that have not yet been sent to slow nodes.
pub struct QuorumWriter {
    orders: mpsc::Sender<Ordered>,
    pub(super) status: watch::Receiver<WriterStatus>,
    driver: AbortHandle,
}

impl QuorumWriter {
    /// Negotiates an epoch with a majority of the nodes, and recovers the segment that the last
    /// writer left open. Must run inside a tokio runtime.
    pub async fn open(
        journal: &JournalId,
        nodes: &[Target],
        namespace: &NamespaceInfo,
        options: QuorumOptions,
    ) -> Result<Self, QuorumError> {
        let clients = NodeClient::all(nodes, journal, namespace, &options);
        Self::open_with_clients(journal, &clients, &options).await
    }

    pub(super) async fn open_with_clients(
        journal: &JournalId,
        clients: &[Arc<NodeClient>],
        options: &QuorumOptions,
    ) -> Result<Self, QuorumError> {
        let (orders, received) = mpsc::channel(1);
        let limit = options.queued_edits_limit_bytes;
        let (driver, status) =
            Driver::new(journal.to_string(), clients, limit, options.timeouts.clone(), received);
        let driver = task::spawn(driver.run()).abort_handle();
        let writer = Self { orders, status, driver };
        writer.order(Order::Open).await?;
        Ok(writer)
    }

    /// Starts a segment at transaction `first` on a majority of the nodes. Nodes that were out of
    /// sync rejoin with the new segment.
    pub async fn start_segment(&mut self, first: TxId) -> Result<(), QuorumError> {
        self.order(Order::StartSegment(first)).await
    }

    /// Appends `count` transactions starting at `first`, encoded as in an edits file. Returns when
    /// a majority of the nodes has made them durable.
    pub async fn write(
        &mut self,
        first: TxId,
        count: u32,
        records: Bytes,
    ) -> Result<(), QuorumError> {
        self.order(Order::Write { first, count, records }).await
    }

    /// Finalizes the open segment on a majority.
    pub async fn finalize(&mut self, first: TxId, last: TxId) -> Result<(), QuorumError> {
        self.order(Order::Finalize { first, last }).await
    }

    /// Requests that the nodes purge the segments that end before `keep_from`. Does not wait for
    /// the responses.
    pub async fn purge(&mut self, keep_from: TxId) -> Result<(), QuorumError> {
        self.order(Order::Purge(keep_from)).await
    }

    /// Waits up to `limit` for every node to respond to all pending calls. Returns whether all
    /// nodes responded in time.
    pub async fn settle(&mut self, limit: Duration) -> bool {
        let idle = |node: &NodeStatus| node.queued_calls == 0;
        let settled = self.status.wait_for(|status| status.nodes.iter().all(idle));
        timeout(limit, settled).await.is_ok_and(|settled| settled.is_ok())
    }

    /// Closes the writer, leaving any open segment for the next writer to recover. Lagging nodes
    /// have up to `limit` to catch up.
    pub async fn close(mut self, limit: Duration) {
        self.settle(limit).await;
    }

    /// Returns the current state of the writer and of each node.
    pub fn status(&self) -> WriterStatus {
        self.status.borrow().clone()
    }

    /// Returns the writer's epoch.
    pub fn epoch(&self) -> Epoch {
        self.status.borrow().epoch.unwrap_or_default()
    }

    /// Returns the transaction that must come next; `None` in an empty journal, which may start at
    /// any transaction.
    pub fn next_txid(&self) -> Option<TxId> {
        self.status.borrow().next_txid
    }

    async fn order(&self, order: Order) -> Result<(), QuorumError> {
        let (done, outcome) = oneshot::channel();
        self.orders.send((order, done)).await.map_err(|_| QuorumError::Gone)?;
        outcome.await.unwrap_or(Err(QuorumError::Gone))
    }
}

impl Drop for QuorumWriter {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

/// A requested operation, with the channel for its result.
type Ordered = (Order, oneshot::Sender<Result<(), QuorumError>>);

/// The only owner of a writer's state. It feeds events to the state machine and executes the
/// resulting commands.
struct Driver {
    journal: String,
    names: Vec<String>,
    writer: Writer,
    timeouts: Timeouts,
    started: Instant,
    orders: mpsc::Receiver<Ordered>,
    answers: mpsc::Receiver<Answered>,
    /// The channels to the per-node tasks. Only one call per node is in flight at a time, so the
    /// channels are never full.
    calls: Vec<mpsc::Sender<Outgoing>>,
    /// The per-node tasks, which are aborted when the driver is dropped.
    loggers: JoinSet<()>,
    waiting: Option<oneshot::Sender<Result<(), QuorumError>>>,
    deadline: Option<(RoundId, Deadline)>,
    status: watch::Sender<WriterStatus>,
}

impl Driver {
    /// Creates a driver and starts its per-node tasks. The driver itself starts when `run` is
    /// called.
    fn new(
        journal: String,
        nodes: &[Arc<NodeClient>],
        queue_limit_bytes: usize,
        timeouts: Timeouts,
        orders: mpsc::Receiver<Ordered>,
    ) -> (Self, watch::Receiver<WriterStatus>) {
        let names = names(nodes);
        let writer = Writer::new(names.clone(), queue_limit_bytes);
        let (status, watched) = watch::channel(writer.status());
        let (answered, answers) = mpsc::channel(nodes.len().max(1));
        let mut loggers = JoinSet::new();
        let mut calls = Vec::new();
        for node in nodes {
            let (call, received) = mpsc::channel(1);
            loggers.spawn(task::in_this_process(run(Arc::clone(node), received, answered.clone())));
            calls.push(call);
        }
        let driver = Self {
            journal,
            names,
            writer,
            timeouts,
            started: Instant::now(),
            orders,
            answers,
            calls,
            loggers,
            waiting: None,
            deadline: None,
            status,
        };
        (driver, watched)
    }

    /// Runs until the writer's handle is dropped.
    async fn run(mut self) {
        while let Some(event) = self.next_event().await {
            let commands = self.writer.handle(self.started.elapsed(), event);
            // Publish the status first, so that it is up to date when the caller's operation
            // completes.
            self.publish();
            for command in commands {
                self.execute(command).await;
            }
        }
        self.loggers.abort_all();
    }

    async fn next_event(&mut self) -> Option<Event> {
        loop {
            let wake_at = self.deadline.map(|(_, deadline)| self.started + deadline.wake_at());
            tokio::select! {
                biased;
                Some((node, answer)) = self.answers.recv() => {
                    return Some(Event::Answered(node, answer));
                }
                () = sleep_until(wake_at.unwrap_or(self.started)), if wake_at.is_some() => {
                    let now = self.started.elapsed();
                    if let Some(round) = self.expired(now) {
                        return Some(Event::Expired(round));
                    }
                }
                ordered = self.orders.recv(), if self.waiting.is_none() => {
                    let (order, waiting) = ordered?;
                    self.waiting = Some(waiting);
                    return Some(Event::Order(order));
                }
            }
        }
    }

    fn expired(&mut self, now: Duration) -> Option<RoundId> {
        let (round, deadline) = self.deadline.as_mut()?;
        deadline.is_over(now).then_some(*round)
    }

    async fn execute(&mut self, command: Command) {
        match command {
            Command::Await(round, operation) => self.start_clock(round, operation),
            Command::Send(outgoing) => {
                if let Some(calls) = self.calls.get(outgoing.node.0) {
                    // A per-node task stops only when its driver does.
                    let _ = calls.send(outgoing).await;
                }
            }
            Command::Finish(outcome) => {
                self.deadline = None;
                if let Some(waiting) = self.waiting.take() {
                    // The owner may have stopped waiting.
                    let _ = waiting.send(outcome);
                }
            }
        }
    }

    fn start_clock(&mut self, round: RoundId, operation: Operation) {
        let limit = timeout_of(&self.timeouts, operation);
        self.deadline = Some((round, Deadline::new(self.started.elapsed(), limit)));
        if let Operation::AcceptRecovery { first, last } = operation {
            info!(journal = self.journal, segment = first.0, "recovering segment {first}-{last}");
        }
    }

    fn publish(&mut self) {
        let now = self.writer.status();
        let before = self.status.send_replace(now.clone());
        for (name, (before, now)) in self.names.iter().zip(before.nodes.iter().zip(&now.nodes)) {
            match (before.in_sync, now.in_sync) {
                (true, false) => {
                    warn!(
                        journal = self.journal,
                        peer = name,
                        "the JournalNode is out of sync; excluding it until the next segment starts"
                    );
                }
                (false, true) => {
                    info!(journal = self.journal, peer = name, "the JournalNode is in sync again");
                }
                _ => {}
            }
        }
        if before.phase != Phase::Streaming && now.phase == Phase::Streaming {
            let epoch = now.epoch.unwrap_or_default();
            info!(journal = self.journal, epoch = epoch.0, "became the writer");
        }
    }
}

type Answered = (NodeIndex, Result<Answer, NodeFailure>);

/// Sends the calls to one node, one at a time, until the driver stops.
async fn run(
    client: Arc<NodeClient>,
    mut calls: mpsc::Receiver<Outgoing>,
    answers: mpsc::Sender<Answered>,
) {
    while let Some(outgoing) = calls.recv().await {
        let node = outgoing.node;
        let answer = client.write_path(outgoing).await;
        if answers.send((node, answer)).await.is_err() {
            return;
        }
    }
}

/// Returns the timeout of an operation.
fn timeout_of(timeouts: &Timeouts, operation: Operation) -> Duration {
    match operation {
        Operation::JournalState => timeouts.journal_state,
        Operation::NewEpoch(_) => timeouts.new_epoch,
        Operation::PrepareRecovery(_) => timeouts.prepare_recovery,
        Operation::AcceptRecovery { .. } => timeouts.accept_recovery,
        Operation::StartSegment(_) => timeouts.start_segment,
        Operation::Write { .. } | Operation::Purge(_) => timeouts.write,
        Operation::Finalize { .. } => timeouts.finalize,
        Operation::Manifest(_) | Operation::JournaledEdits(_) => timeouts.read,
        Operation::Format | Operation::IsFormatted => timeouts.administration,
    }
}
