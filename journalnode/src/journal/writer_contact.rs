//! Evidence about the connection from the writer to this process.
//!
//! A NameNode uses one connection for writing and for reading, and does not notice that the server
//! has exited until its next call fails. If that call is a write, the node is excluded.

use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hadoop_common::mutant;
use hadoop_common::tools::time::now_ms;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::engine::Effect;

/// The length of the IDs of Hadoop's RPC clients, in bytes.
const CLIENT_ID_BYTES: usize = 16;

type ClientId = [u8; CLIENT_ID_BYTES];

/// The writer's connection to a process that is exiting.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct WriterConnection {
    client: Option<ClientId>,
    at_ms: u64,
    /// The time after `at_ms` for which the writer may keep the connection.
    open_for: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct WriterContact(Mutex<Contact>);

#[derive(Debug, Default)]
struct Contact {
    /// The RPC client that sent the last batch; unknown after a crash or a hand-over.
    client: Option<ClientId>,
    last_call: Option<Instant>,
    last_edit: Option<Instant>,
    /// The address from which the writer last called, and the time of its first call from there.
    connection: Option<(SocketAddr, Instant)>,
    /// Whether the open segment was resumed, and the writer may have noticed the restart.
    is_resuming: bool,
    /// The time until which the writer may have a connection to the previous process.
    stale_until: Option<Instant>,
    hold: Option<Hold>,
}

impl Contact {
    fn record_connection(&mut self, from: SocketAddr) {
        self.connection.take_if(|(known, _)| *known != from);
        self.connection.get_or_insert_with(|| (from, Instant::now()));
    }
}

#[derive(Clone, Debug, Default)]
struct Hold {
    txid: u64,
    arrived: CancellationToken,
    released: CancellationToken,
}

/// Delays the responses to reads that start at one transaction, until it is dropped.
pub(crate) struct HeldReads {
    arrived: CancellationToken,
    _release: DropGuard,
}

impl HeldReads {
    /// Waits until such a read has arrived.
    pub(crate) async fn arrived(&self) {
        self.arrived.cancelled().await;
    }
}

impl WriterContact {
    fn lock(&self) -> MutexGuard<'_, Contact> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a call from the writer.
    pub(super) fn record_call(&self) {
        self.lock().last_call = Some(Instant::now());
    }

    /// Records the client whose batch has just been written.
    pub(crate) fn record_batch(&self, from: SocketAddr, client: &[u8]) {
        let (mut contact, now) = (self.lock(), Some(Instant::now()));
        (contact.client, contact.last_call, contact.last_edit) = (client.try_into().ok(), now, now);
        contact.record_connection(from);
    }

    /// Ends a resumption when the writer has used or closed the segment.
    pub(super) fn record_effect(&self, effect: &Effect) {
        use Effect::{AbortSegment, Append, CloseSegment, OpenSegment};
        if matches!(effect, Append { .. } | OpenSegment { .. } | AbortSegment | CloseSegment) {
            self.confirm_resumption();
        }
    }

    /// Records a read of the in-progress segment, and waits while such reads are held. If the
    /// writer's ID is unknown, any reader may be the writer.
    pub(crate) async fn admit_read(&self, from: SocketAddr, client: &[u8], txid: u64) {
        let hold = {
            let mut contact = self.lock();
            let is_writer = contact.client.map(|writer| writer == client);
            if is_writer != Some(false) {
                contact.last_call = Some(Instant::now());
            }
            if is_writer == Some(true) {
                contact.stale_until = None;
                contact.record_connection(from);
            }
            contact.hold.as_ref().filter(|hold| hold.txid == txid).cloned()
        };
        if let Some(hold) = hold {
            hold.arrived.cancel();
            hold.released.cancelled().await;
        }
    }

    pub(crate) fn hold_reads(&self, txid: u64) -> HeldReads {
        let hold = self.lock().hold.insert(Hold { txid, ..Hold::default() }).clone();
        HeldReads { arrived: hold.arrived, _release: hold.released.drop_guard() }
    }

    /// Returns the time since the writer's last call and the age of its connection, provided that
    /// this process can tell the writer from other readers.
    pub(crate) fn ages(&self) -> Option<(Duration, Duration)> {
        let silence = self.silence();
        let contact = self.lock();
        contact
            .client
            .map(|_| (silence, contact.connection.map_or(Duration::MAX, |(_, at)| at.elapsed())))
    }

    fn silence(&self) -> Duration {
        self.lock().last_call.map_or(Duration::MAX, |at| at.elapsed())
    }

    pub(super) fn last_edit(&self) -> Option<Instant> {
        self.lock().last_edit
    }

    pub(crate) fn is_resuming(&self) -> bool {
        self.lock().is_resuming
    }

    /// Whether the writer's next call may go to the previous process.
    pub(crate) fn may_be_stale(&self) -> bool {
        self.lock().stale_until.is_some_and(|until| Instant::now() < until)
            && !mutant::is("ignore-the-writers-old-connection")
    }

    pub(crate) fn confirm_resumption(&self) {
        let mut contact = self.lock();
        (contact.is_resuming, contact.stale_until) = (false, None);
    }

    pub(super) fn connection(&self, max_idle: Duration) -> WriterConnection {
        let own = max_idle.saturating_sub(self.silence());
        let contact = self.lock();
        let inherited = contact.stale_until.map(|until| until.duration_since(Instant::now()));
        let open_for = own.max(inherited.unwrap_or_default());
        WriterConnection { client: contact.client, at_ms: now_ms(), open_for }
    }

    pub(super) fn resume(&self, WriterConnection { client, at_ms, open_for }: WriterConnection) {
        let downtime = Duration::from_millis(now_ms().saturating_sub(at_ms));
        let stale_until = Instant::now().checked_add(open_for.saturating_sub(downtime));
        *self.lock() = Contact { client, is_resuming: true, stale_until, ..Contact::default() };
    }
}
