use std::cell::RefCell;
use std::fmt::{self, Display};
use std::time::Duration;

use bytes::Bytes;
use journalnode_log::types::{Epoch, TxId};
use journalnode_test_support::quorum::{QuorumError, QuorumReader, QuorumWriter};
use tokio::time::sleep;

use super::clients::{journal, namespace, options, targets};
use super::{Clock, Host};
use crate::history::{History, transaction};
use crate::seed::Seed;

/// Maximum number of transactions in a batch.
const BATCH_TXNS: u64 = 8;
/// Maximum number of batches in a segment.
const SEGMENT_BATCHES: u64 = 12;
/// The time that lagging nodes may take to respond.
const SETTLE: Duration = Duration::from_secs(5);
/// Maximum number of segments that a writer writes before it steps down.
const SEGMENTS: u64 = 6;

/// A machine with a NameNode on it, as far as the journal sees it.
#[derive(Debug)]
pub(crate) struct WriterHost {
    host: Host,
    index: usize,
    seed: RefCell<Seed>,
    history: History,
    pub(crate) clock: Clock,
}

/// A step of a writer, for the trace.
enum Step {
    Start(TxId),
    Write(TxId, TxId),
    Finalize(TxId, TxId),
}

impl WriterHost {
    pub(crate) fn new(host: Host, index: usize, seed: Seed, history: History) -> Self {
        let (seed, clock) = (RefCell::new(seed), Clock::default());
        Self { host, index, seed, history, clock }
    }

    /// Becomes the writer repeatedly, and writes until another one takes over.
    pub(crate) async fn compete(&self) -> turmoil::Result {
        let compete = async {
            loop {
                self.pause(0, 3000).await;
                if let Some(mut writer) = self.open().await?
                    && self.stream(&mut writer).await.is_ok()
                    && self.choose(|seed| seed.percent(50))
                {
                    writer.close(Duration::from_millis(500)).await;
                }
            }
        };
        tokio::select! {
            biased;
            ended = compete => ended,
            () = self.clock.follow() => Ok(()),
        }
    }

    /// Tries to become the writer, and returns `None` if that fails.
    async fn open(&self) -> Result<Option<QuorumWriter>, Box<dyn std::error::Error>> {
        match QuorumWriter::open(&journal()?, &targets(), &namespace(), options()).await {
            Ok(writer) => Ok(self.begin(&writer).await?.then_some(writer)),
            Err(error) => {
                self.failed("open", &error);
                Ok(None)
            }
        }
    }

    /// Records the transaction at which the writer continues. Returns whether that is known.
    async fn begin(&self, writer: &QuorumWriter) -> Result<bool, Box<dyn std::error::Error>> {
        let next = match writer.next_txid() {
            Some(next) => next,
            None => match self.end_of_log().await? {
                Some(next) => next,
                None => return Ok(false),
            },
        };
        self.history.opened(&self.host.to_string(), writer.epoch(), next);
        Ok(true)
    }

    /// Finds the end of the log if there was nothing to recover. A real NameNode knows the end
    /// because it has read the whole log.
    async fn end_of_log(&self) -> Result<Option<TxId>, Box<dyn std::error::Error>> {
        let reader = QuorumReader::new(&journal()?, &targets(), &namespace(), options());
        match reader.manifest(TxId(1), false).await {
            Ok(nodes) => {
                let segments = nodes.iter().flat_map(|node| &node.segments);
                let last = segments.filter_map(|segment| segment.end).max();
                Ok(Some(last.map_or(TxId(1), TxId::next)))
            }
            Err(error) => {
                self.failed("end of log", &error);
                Ok(None)
            }
        }
    }

    async fn stream(&self, writer: &mut QuorumWriter) -> Result<(), QuorumError> {
        let epoch = writer.epoch();
        let next = self.history.with(|recorded| recorded.ledger.opened.get(&epoch).map(|o| o.next));
        let mut next = next.unwrap_or(TxId(1));
        for _ in 0..self.choose(|seed| seed.within(1, SEGMENTS + 1)) {
            next = self.segment(writer, epoch, next).await?;
            if self.choose(|seed| seed.percent(10)) {
                self.pause(500, 2500).await;
            }
        }
        Ok(())
    }

    /// Writes one segment, and finalizes it or leaves it in progress. Returns what comes next.
    async fn segment(
        &self,
        writer: &mut QuorumWriter,
        epoch: Epoch,
        first: TxId,
    ) -> Result<TxId, QuorumError> {
        let asked = self.history.record_request();
        let started = writer.start_segment(first).await;
        self.record_outcome(&Step::Start(first), epoch, asked, started)?;
        let mut next = first;
        for _ in 0..self.choose(|seed| seed.within(1, SEGMENT_BATCHES + 1)) {
            self.pause(0, 100).await;
            next = self.batch(writer, epoch, first, next).await?;
        }
        let asked = self.history.record_request();
        let finalized = writer.finalize(first, next.previous()).await;
        self.record_outcome(&Step::Finalize(first, next.previous()), epoch, asked, finalized)?;
        Ok(next)
    }

    async fn batch(
        &self,
        writer: &mut QuorumWriter,
        epoch: Epoch,
        segment: TxId,
        first: TxId,
    ) -> Result<TxId, QuorumError> {
        let count = self.choose(|seed| seed.within(1, BATCH_TXNS + 1)) as i64;
        let txids = (first.0..first.0 + count).map(TxId);
        let one = |txid| {
            let bytes = self.choose(|seed| transaction(seed, self.index, epoch, txid));
            (txid, if txid == segment { self.history.segment_start(txid, bytes) } else { bytes })
        };
        let batch: Vec<(TxId, Bytes)> = txids.map(one).collect();
        let records: Vec<u8> = batch.iter().flat_map(|(_, bytes)| bytes.to_vec()).collect();
        self.history.attempts(epoch, &batch);
        let asked = self.history.record_request();
        let written = writer.write(first, count as u32, records.into()).await;
        let last = TxId(first.0 + count - 1);
        self.record_outcome(&Step::Write(first, last), epoch, asked, written)?;
        self.history.acknowledged(epoch, &batch);
        Ok(last.next())
    }

    fn record_outcome(
        &self,
        step: &Step,
        epoch: Epoch,
        asked: u64,
        answer: Result<(), QuorumError>,
    ) -> Result<(), QuorumError> {
        match &answer {
            Ok(()) => self.history.succeeded(&self.host.to_string(), epoch, step, asked),
            Err(error) => self.failed(&format!("{step}, epoch {epoch}"), error),
        }
        answer
    }

    fn failed(&self, what: &str, error: &dyn Display) {
        self.history.note(&format!("{} {what} failed: {error}", self.host));
    }

    fn choose<T>(&self, choose: impl FnOnce(&mut Seed) -> T) -> T {
        choose(&mut self.seed.borrow_mut())
    }

    async fn pause(&self, low_ms: u64, high_ms: u64) {
        let pause = self.choose(|seed| seed.millis(low_ms, high_ms));
        sleep(pause).await;
    }
}

/// A writer on a healed cluster: becomes the writer and must complete some segments. A node that
/// promised a later epoch, which no writer won, refuses this one; so it retries with the next epoch
/// until all nodes are in sync.
pub(crate) async fn write_on(writer: WriterHost, mut segments: usize) -> turmoil::Result {
    loop {
        let Some(mut quorum) = writer.open().await? else {
            writer.pause(100, 1000).await;
            continue;
        };
        let epoch = quorum.epoch();
        let next =
            writer.history.with(|recorded| recorded.ledger.opened.get(&epoch).map(|o| o.next));
        let mut next = next.unwrap_or(TxId(1));
        let mut done = 0;
        while done < segments {
            match writer.segment(&mut quorum, epoch, next).await {
                Ok(after) => (next, done) = (after, done + 1),
                Err(_) => break,
            }
        }
        if done == segments {
            let settled = quorum.settle(SETTLE).await;
            if settled && quorum.status().nodes.iter().all(|node| node.in_sync) {
                return Ok(());
            }
            segments = 1;
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start(first) => write!(f, "start segment {first}"),
            Self::Write(first, last) => write!(f, "write {first}-{last}"),
            Self::Finalize(first, last) => write!(f, "finalize {first}-{last}"),
        }
    }
}
