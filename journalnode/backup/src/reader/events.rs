//! What the reader delivers, and the queue to the thread that prints it.

use anyhow::{Result, anyhow};
use journalnode_client::command::block_on;
use journalnode_log::editlog::Batch;
use tokio::sync::mpsc;

use super::bookmark::Bookmark;
use super::gap::Gap;

/// The number of events by which the reader may be ahead of the output.
const QUEUED_EVENTS: usize = 8;

/// What the reader reports.
#[derive(Debug)]
pub enum Event {
    /// The start has been found. The second value estimates the number of transactions to read.
    Started(Bookmark, u64),
    /// The next transactions.
    Edits(Edits),
    /// A part of the range cannot be delivered.
    Gap(Gap),
    /// A message for the user, which does not mean that the result is incomplete.
    Note(String),
    /// The source cannot be read at the moment.
    Retrying(String),
    /// All available edits of the range have been delivered.
    Idle,
}

/// Consecutive transactions of one segment.
#[derive(Debug)]
pub struct Edits {
    /// The operations.
    pub batch: Batch,
    /// The last timestamp before the operations, if the reader has seen one.
    pub earlier_ms: Option<u64>,
    /// The position after the operations.
    pub end: Bookmark,
}

/// The queue to which the reader sends its events.
#[derive(Debug)]
pub struct Events(mpsc::Sender<Event>);

impl Events {
    pub(super) fn is_closed(&self) -> bool {
        self.0.is_closed()
    }

    pub(super) async fn send(&self, event: Event) -> Result<()> {
        self.0.send(event).await.map_err(|_| anyhow!("the output has ended"))
    }
}

/// Runs `read` on another thread, so that reading and printing overlap. Returns the events, and
/// then the error of `read`, if any.
pub fn in_background(
    read: impl AsyncFnOnce(Events) -> Result<()> + Send + 'static,
) -> Result<impl Iterator<Item = Result<Event>>> {
    let (sender, mut receiver) = mpsc::channel(QUEUED_EVENTS);
    let thread = std::thread::Builder::new().name("reader".to_owned());
    let thread = thread.spawn(|| block_on(read(Events(sender))))?;
    // Taking all queued events at once wakes the reader less often.
    let queued = std::iter::from_fn(move || {
        let mut events = Vec::new();
        (receiver.blocking_recv_many(&mut events, QUEUED_EVENTS) > 0).then_some(events)
    });
    let failure = std::iter::once_with(|| {
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)).err()
    });
    Ok(queued.flatten().map(Ok).chain(failure.flatten().map(Err)))
}
