use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use journalnode_log::editlog::encode_op;
use journalnode_log::types::{Epoch, TxId};

use crate::report::Trace;
use crate::seed::Seed;
use crate::{Violation, checks};

/// The events of all hosts in a run. Each event is checked immediately where possible.
#[derive(Clone, Debug)]
pub(crate) struct History(Rc<RefCell<Records>>);

#[derive(Debug)]
pub(crate) struct Records {
    pub(crate) now: Duration,
    pub(crate) trace: Trace,
    pub(crate) ledger: Ledger,
    pub(crate) violations: Vec<Violation>,
    /// The first transaction of each segment that any writer has tried to write.
    segment_starts: BTreeMap<TxId, Bytes>,
}

impl History {
    pub(crate) fn new() -> Self {
        let trace = Trace::new();
        let ledger = Ledger::default();
        let recorded = Records {
            now: Duration::ZERO,
            trace,
            ledger,
            violations: Vec::new(),
            segment_starts: BTreeMap::new(),
        };
        Self(Rc::new(RefCell::new(recorded)))
    }

    pub(crate) fn set_now(&self, now: Duration) {
        self.0.borrow_mut().now = now;
    }

    /// Adds a line to the trace.
    pub(crate) fn note(&self, what: &str) {
        self.0.borrow_mut().note(what);
    }

    /// Accesses the recorded events.
    pub(crate) fn with<T>(&self, inspect: impl FnOnce(&mut Records) -> T) -> T {
        inspect(&mut self.0.borrow_mut())
    }

    /// Records that a writer has won its epoch and continues at transaction `next`.
    pub(crate) fn opened(&self, who: &str, epoch: Epoch, next: TxId) {
        let mut recorded = self.0.borrow_mut();
        recorded.note(&format!("{who} won epoch {epoch}, next txid {next}"));
        let once = checks::epoch_is_won_once(&recorded.ledger, epoch);
        let whole = checks::recovery_has_what_was_acknowledged(&recorded.ledger, epoch, next);
        recorded.report(once.into_iter().chain(whole));
        let at = recorded.ledger.tick();
        recorded.ledger.opened.insert(epoch, Opened { at, next });
    }

    /// Records that a writer sends a request, and returns the event number.
    pub(crate) fn record_request(&self) -> u64 {
        self.0.borrow_mut().ledger.tick()
    }

    /// Returns the first transaction of a segment, which is `proposed` unless another writer has
    /// started that segment before. Like `OP_START_LOG_SEGMENT`, it is the same for every writer.
    pub(crate) fn segment_start(&self, first: TxId, proposed: Bytes) -> Bytes {
        self.0.borrow_mut().segment_starts.entry(first).or_insert(proposed).clone()
    }

    /// Records that a writer is about to write these transactions.
    pub(crate) fn attempts(&self, epoch: Epoch, transactions: &[(TxId, Bytes)]) {
        let mut recorded = self.0.borrow_mut();
        for (txid, bytes) in transactions {
            let attempt = Attempt { epoch, bytes: bytes.clone() };
            recorded.ledger.attempts.entry(*txid).or_default().push(attempt);
        }
    }

    /// Records that the request of event `asked_at` succeeded.
    pub(crate) fn succeeded(&self, who: &str, epoch: Epoch, what: &dyn Display, asked_at: u64) {
        let mut recorded = self.0.borrow_mut();
        recorded.note(&format!("{who} {what} done, epoch {epoch}"));
        let fenced = checks::no_success_after_fencing(&recorded.ledger, epoch, asked_at);
        recorded.report(fenced);
    }

    /// Records that these transactions were acknowledged.
    pub(crate) fn acknowledged(&self, epoch: Epoch, transactions: &[(TxId, Bytes)]) {
        let mut recorded = self.0.borrow_mut();
        for (txid, bytes) in transactions {
            let found = checks::recovery_had_what_was_acknowledged(&recorded.ledger, epoch, *txid);
            let one = checks::one_content(&recorded.ledger, *txid, bytes);
            recorded.report(found.into_iter().chain(one));
            let attempt = Attempt { epoch, bytes: bytes.clone() };
            recorded.ledger.acknowledged.insert(*txid, attempt);
        }
    }

    /// Records that a reader received this transaction as committed.
    pub(crate) fn read(&self, txid: TxId, bytes: &Bytes) {
        let mut recorded = self.0.borrow_mut();
        let one = checks::one_content(&recorded.ledger, txid, bytes);
        recorded.report(one);
        recorded.ledger.read.insert(txid, bytes.clone());
    }
}

impl Records {
    pub(crate) fn note(&mut self, what: &str) {
        self.trace.note(self.now, what);
    }

    pub(crate) fn report(&mut self, violations: impl IntoIterator<Item = Violation>) {
        for violation in violations {
            self.note(&format!("VIOLATION {violation}"));
            self.violations.push(violation);
        }
    }
}

/// One attempt to write a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// The writer's epoch.
    pub epoch: Epoch,
    /// The whole operation.
    pub bytes: Bytes,
}

/// A writer that won an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Opened {
    /// The number of the event in which the writer won.
    pub at: u64,
    /// The transaction to continue with.
    pub next: TxId,
}

/// The requests of all clients, and the responses. A failed write may or may not be in the log.
#[derive(Debug, Default)]
pub struct Ledger {
    events: u64,
    /// Every attempt, by transaction.
    pub attempts: BTreeMap<TxId, Vec<Attempt>>,
    /// Transactions that were acknowledged to their writer.
    pub acknowledged: BTreeMap<TxId, Attempt>,
    /// Every writer that won its epoch.
    pub opened: BTreeMap<Epoch, Opened>,
    /// The transactions read as committed.
    pub read: BTreeMap<TxId, Bytes>,
}

impl Ledger {
    /// Returns the number of the current event.
    pub fn tick(&mut self) -> u64 {
        self.events += 1;
        self.events
    }

    /// The last transaction that some client knows to be committed.
    pub fn committed(&self) -> Option<TxId> {
        let acknowledged = self.acknowledged.last_key_value().map(|(txid, _)| *txid);
        let recovered = self.opened.values().map(|opened| opened.next.previous());
        acknowledged.into_iter().chain(recovered).max()
    }
}

/// `OP_MKDIR`; no code here interprets it.
const OP_CODE: u8 = 3;

/// Maximum payload of a normal transaction, in bytes. It spans a few sectors.
const FILLING_BYTES: u64 = 1500;

/// Maximum payload of an occasional large transaction, in bytes.
const LONG_FILLING_BYTES: u64 = 40_000;

/// Builds a transaction whose bytes identify its writer and are unique to this attempt.
pub(crate) fn transaction(seed: &mut Seed, writer: usize, epoch: Epoch, txid: TxId) -> Bytes {
    let most = if seed.percent(2) { LONG_FILLING_BYTES } else { FILLING_BYTES };
    let filling = seed.within(0, most) as usize;
    let mark = seed.within(0, u64::MAX);
    let mut body = format!("writer {writer} epoch {epoch} txid {txid} mark {mark:016x} ");
    let letter = char::from(b'a' + (txid.0 % 26) as u8);
    body.extend(std::iter::repeat_n(letter, filling));
    encode_op(OP_CODE, txid, body.as_bytes()).into()
}
