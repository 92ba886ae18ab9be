//! The context of a call: the node's components, and a bounded response queue.

use std::sync::Arc;

use itertools::Itertools;
use journalnode_log::types::JournalId;
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Response, Status};

use super::limits::{MAX_LONG_CALLS, MAX_QUEUED_ANSWERS};
use crate::journal::Journal;
use crate::node::JournalNode;
use crate::scrub::Scrubber;

/// The state that the service reads.
#[derive(Debug)]
pub(crate) struct InspectContext {
    /// The journals.
    pub node: Arc<JournalNode>,
    /// The scrubber of finalized segments.
    pub scrubber: Arc<Scrubber>,
}

impl InspectContext {
    /// Finds a formatted journal, and loads it if necessary.
    pub(super) async fn journal(&self, name: &str) -> Result<Arc<Journal>, Status> {
        let unknown = |why: String| Status::not_found(format!("journal {name:?}: {why}"));
        let id = JournalId::new(name).map_err(|error| unknown(error.to_string()))?;
        if self.node.has_journal(&id).await {
            let journal = self.node.find_journal(name).await;
            let journal = journal.map_err(|error| unknown(error.to_string()))?;
            if journal.status().is_formatted() {
                return Ok(journal);
            }
        }
        let others = self.formatted_journals().iter().map(|journal| journal.id()).join(", ");
        let hint = if others.is_empty() { "" } else { ", which has these journals: " };
        Err(unknown(format!("the journal is not formatted on this node{hint}{others}")))
    }

    /// Returns the formatted journals that the node has loaded.
    pub(super) fn formatted_journals(&self) -> Vec<Arc<Journal>> {
        let loaded = self.node.loaded().into_iter();
        loaded.filter(|journal| journal.status().is_formatted()).collect()
    }
}

/// A stream of responses that continues until the caller cancels it.
pub(super) type ResponseStream<A> = ReceiverStream<Result<A, Status>>;

/// Sends the responses of a streaming call. A slow client blocks only the task that serves its own
/// call.
pub(super) struct ResponseSender<A>(mpsc::Sender<Result<A, Status>>);

impl<A> ResponseSender<A> {
    /// Sends a response, waiting for space in the queue if necessary. Fails if the client has
    /// disconnected.
    pub(super) async fn send(&self, answer: A) -> Result<(), Status> {
        self.0.send(Ok(answer)).await.map_err(|_| Status::cancelled("the caller has disconnected"))
    }
}

/// The streaming calls in progress.
#[derive(Debug)]
pub(super) struct LongCalls {
    places: Arc<Semaphore>,
    stopping: CancellationToken,
}

impl LongCalls {
    pub(super) fn new(stopping: CancellationToken) -> Self {
        Self { places: Arc::new(Semaphore::new(MAX_LONG_CALLS)), stopping }
    }

    /// Starts the task that produces the responses. The task is dropped when the caller disconnects
    /// or the process stops.
    pub(super) fn start<A, W>(
        &self,
        work: impl FnOnce(ResponseSender<A>) -> W,
    ) -> Result<Response<ResponseStream<A>>, Status>
    where
        A: Send + 'static,
        W: Future<Output = Result<(), Status>> + Send + 'static,
    {
        let place = Arc::clone(&self.places).try_acquire_owned().map_err(|_| too_many())?;
        let (sender, receiver) = mpsc::channel(MAX_QUEUED_ANSWERS);
        let work = work(ResponseSender(sender.clone()));
        let stopping = self.stopping.clone();
        tokio::spawn(async move {
            let _place = place;
            let ended = tokio::select! {
                biased;
                () = sender.closed() => return,
                () = stopping.cancelled() => {
                    Err(Status::unavailable("this JournalNode is shutting down"))
                }
                ended = work => ended,
            };
            if let Err(status) = ended {
                tokio::select! {
                    biased;
                    _ = sender.send(Err(status)) => {}
                    () = stopping.cancelled() => {}
                }
            }
        });
        Ok(Response::new(ReceiverStream::new(receiver)))
    }
}

fn too_many() -> Status {
    Status::resource_exhausted(format!(
        "the limit of {MAX_LONG_CALLS} concurrent scrub calls has been reached; \
         stop one of the running calls"
    ))
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio_stream::StreamExt;

    use super::*;

    #[tokio::test]
    async fn long_calls_are_limited_and_a_disconnect_frees_a_slot() {
        let calls = LongCalls::new(CancellationToken::new());
        let start = || calls.start::<(), _>(|_| pending::<Result<(), Status>>());
        let mut running: Vec<_> = (0..MAX_LONG_CALLS).map(|_| start().unwrap()).collect();
        let refused = start().unwrap_err();
        assert_eq!(refused.code(), tonic::Code::ResourceExhausted, "{refused}");
        running.pop();
        while start().is_err() {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn a_caller_that_reads_nothing_holds_up_only_its_own_call() {
        let stopping = CancellationToken::new();
        let calls = LongCalls::new(stopping.clone());
        let count = Arc::new(std::sync::atomic::AtomicUsize::new(0));
        let sent = Arc::clone(&count);
        let endless = move |answers: ResponseSender<usize>| async move {
            loop {
                let next = sent.load(std::sync::atomic::Ordering::SeqCst);
                answers.send(next).await?;
                sent.store(next + 1, std::sync::atomic::Ordering::SeqCst);
            }
        };
        let mut answers = calls.start(endless).unwrap().into_inner();
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        assert_eq!(count.load(std::sync::atomic::Ordering::SeqCst), MAX_QUEUED_ANSWERS);
        assert_eq!(answers.next().await.unwrap().unwrap(), 0);
        stopping.cancel();
        let rest: Vec<_> = answers.collect().await;
        assert!(rest.len() <= MAX_QUEUED_ANSWERS + 1, "it continued: {rest:?}");
    }
}
