//! What this process knows about a journal's writer and its connection. The caller supplies the
//! time.
//!
//! A NameNode uses one connection for writing and for reading, and does not notice that the server
//! has exited until its next call fails. If that call is a write, the node is excluded.

use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use journalnode_log::engine::Effect;
use journalnode_log::types::Epoch;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// The ID of one of Hadoop's RPC clients.
type ClientId = [u8; 16];

/// The writer's connection to a process that is exiting.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct WriterConnection {
    client: Option<ClientId>,
    at_ms: u64,
    /// The time after `at_ms` for which the writer may keep the connection.
    open_for: Duration,
}

/// The writer of a journal, with the time of its latest request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Writer {
    /// The address that the writer's latest request came from.
    pub address: SocketAddr,
    /// The writer's epoch.
    pub epoch: Epoch,
    /// The time at which this process received the writer's first request.
    pub since: SystemTime,
    /// The time of the writer's latest request of any kind.
    pub last_request: SystemTime,
}

/// Tracks the requests of one journal's writers. A writer with a lower epoch than the current
/// writer has been fenced and is ignored.
#[derive(Debug)]
pub(crate) struct WriterWatch {
    writer: Option<Writer>,
    /// The time of the last request from a writer. Until the first request arrives, this is the
    /// time at which the process started serving.
    last_contact: Instant,
    /// The time of the last response to the writer; `None` while a request is pending.
    answered: Option<Instant>,
    waiting: u32,
    left_whole: bool,
    /// The RPC client that sent the last batch; unknown after a crash.
    client: Option<ClientId>,
    /// The time of the writer's last call, including reads.
    last_call: Option<Instant>,
    pub(super) last_edit: Option<Instant>,
    /// The address from which the writer last called, and the time of its first call from there.
    connection: Option<(SocketAddr, Instant)>,
    /// Whether the segment is from the previous process, and the writer may have noticed the
    /// restart.
    pub(super) is_resuming: bool,
    /// The time until which the writer may have a connection to the previous process.
    stale_until: Option<Instant>,
    /// The time before which the writer gets no response to `getJournaledEdits`.
    pub(super) reads_delayed_until: Option<Instant>,
}

impl WriterWatch {
    /// Creates the initial state, in which no request has arrived yet.
    pub(super) fn new(started: Instant) -> Self {
        Self {
            writer: None,
            last_contact: started,
            answered: None,
            waiting: 0,
            left_whole: false,
            client: None,
            last_call: None,
            last_edit: None,
            connection: None,
            is_resuming: false,
            stale_until: None,
            reads_delayed_until: None,
        }
    }

    /// Sets the time at which the process started serving.
    pub(super) fn served_since(&mut self, started: Instant) {
        if self.writer.is_none() {
            self.last_contact = self.last_contact.min(started);
        }
    }

    /// Continues after a handover from another process, whose writer is still connected.
    pub(super) fn resume(&mut self, left_whole: bool, now: Instant) {
        self.last_contact = now;
        self.last_call = Some(now);
        self.left_whole = left_whole;
    }

    /// Records a request. If the previous response went to the same writer, returns the time
    /// between that response and this request.
    pub(super) fn record_request(
        &mut self,
        by: SocketAddr,
        epoch: Epoch,
        now: Instant,
        at: SystemTime,
    ) -> Option<Duration> {
        let before = self.writer;
        if before.is_some_and(|writer| epoch < writer.epoch) {
            return None;
        }
        let is_same =
            before.is_some_and(|writer| writer.epoch == epoch && writer.address.ip() == by.ip());
        let since = before.filter(|_| is_same).map_or(at, |writer| writer.since);
        self.writer = Some(Writer { address: by, epoch, since, last_request: at });
        self.last_contact = now;
        self.last_call = Some(now);
        self.waiting += 1;
        let answered = self.answered.take().filter(|_| is_same);
        answered.map(|answered| now.saturating_duration_since(answered))
    }

    /// Records that a request passed to [`record_request`](Self::record_request) has been answered.
    pub(super) fn answered(&mut self, now: Instant) {
        self.waiting = self.waiting.saturating_sub(1);
        self.answered = (self.waiting == 0).then_some(now);
    }

    pub(super) fn has_pending_request(&self) -> bool {
        self.waiting > 0
    }

    /// Records an effect that became durable.
    pub(super) fn note(&mut self, effect: &Effect, now: Instant) {
        use Effect::{AbortSegment, Append, CloseSegment, OpenSegment};
        if matches!(effect, Append { .. } | OpenSegment { .. } | AbortSegment | CloseSegment) {
            self.end_resumption();
        }
        match effect {
            Effect::OpenSegment { .. } => {
                (self.last_contact, self.left_whole) = (now, false);
            }
            Effect::FinalizeSegment { .. } => self.left_whole = true,
            Effect::AbortSegment => self.left_whole = false,
            // Either a new writer is about to start, or this node is rejoining a running quorum.
            Effect::PromiseEpoch(_) | Effect::Rejoin(_) => {
                (self.last_contact, self.left_whole) = (now, false);
            }
            _ => {}
        }
    }

    pub(super) fn writer(&self) -> Option<Writer> {
        self.writer
    }

    pub(super) fn left_whole(&self) -> bool {
        self.left_whole
    }

    pub(super) fn silent_for(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.last_contact)
    }
}

/// Tracks the writer's connection, on which the writer also reads.
impl WriterWatch {
    /// Records the client whose batch has just been written.
    pub(crate) fn record_batch(&mut self, from: SocketAddr, client: &[u8], now: Instant) {
        self.client = client.try_into().ok();
        self.last_edit = Some(now);
        self.record_call(from, client, now);
    }

    /// Records a call if it comes from the writer, and returns whether it does. If the writer's ID
    /// is unknown, any caller may be keeping the writer's connection open.
    pub(crate) fn record_call(&mut self, from: SocketAddr, client: &[u8], now: Instant) -> bool {
        let is_writer = self.client.is_some_and(|writer| writer == client);
        if is_writer || self.client.is_none() {
            self.last_call = Some(now);
        }
        if is_writer {
            self.stale_until = None;
            self.connection.take_if(|(known, _)| *known != from);
            self.connection.get_or_insert((from, now));
        }
        is_writer
    }

    /// Returns the time since the writer's last call and the age of its connection, provided that
    /// this process can tell the writer from other readers.
    pub(crate) fn ages(&self, now: Instant) -> Option<(Duration, Duration)> {
        let connected_at = self.connection.map(|(_, at)| at);
        self.client.map(|_| (age(self.last_call, now), age(connected_at, now)))
    }

    /// Whether the writer's next call may go to the previous process.
    pub(crate) fn may_be_stale(&self, now: Instant) -> bool {
        self.stale_until.is_some_and(|until| now < until)
    }

    /// Describes the connection for the next process. `at_ms` is `now` on the wall clock.
    pub(super) fn export_connection(
        &self,
        max_idle: Duration,
        now: Instant,
        at_ms: u64,
    ) -> WriterConnection {
        let own = max_idle.saturating_sub(age(self.last_call, now));
        let inherited = self.stale_until.map(|until| until.duration_since(now));
        WriterConnection {
            client: self.client,
            at_ms,
            open_for: own.max(inherited.unwrap_or_default()),
        }
    }

    /// Starts a resumption with the previous process's description of the connection.
    pub(super) fn begin_resumption(
        &mut self,
        previous: WriterConnection,
        now: Instant,
        at_ms: u64,
    ) {
        let downtime = Duration::from_millis(at_ms.saturating_sub(previous.at_ms));
        self.stale_until = now.checked_add(previous.open_for.saturating_sub(downtime));
        self.client = previous.client;
        self.is_resuming = true;
    }

    pub(crate) fn end_resumption(&mut self) {
        self.is_resuming = false;
        self.stale_until = None;
    }
}

fn age(time: Option<Instant>, now: Instant) -> Duration {
    time.map_or(Duration::MAX, |time| now.duration_since(time))
}

#[cfg(test)]
mod tests {
    use journalnode_log::types::{LayoutVersion, TxId};

    use super::*;

    struct Followed {
        watch: WriterWatch,
        start: Instant,
    }

    impl Followed {
        fn new() -> Self {
            let start = Instant::now();
            Self { watch: WriterWatch::new(start), start }
        }

        /// Simulates a request that arrives at `from` and is answered at `to`, in milliseconds.
        fn request(&mut self, by: &str, epoch: i64, [from, to]: [u64; 2]) -> Option<u128> {
            let gap = self.ask(by, epoch, from);
            self.watch.answered(self.start + Duration::from_millis(to));
            gap
        }

        fn ask(&mut self, by: &str, epoch: i64, ms: u64) -> Option<u128> {
            let at = SystemTime::UNIX_EPOCH + Duration::from_millis(ms);
            let now = self.start + Duration::from_millis(ms);
            let gap = self.watch.record_request(by.parse().unwrap(), Epoch(epoch), now, at);
            gap.map(|gap| gap.as_millis())
        }

        fn since_ms(&self) -> u128 {
            let since = self.watch.writer().unwrap().since;
            since.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis()
        }
    }

    #[test]
    fn writer_gap_is_the_time_from_a_response_to_the_next_request() {
        let mut followed = Followed::new();
        assert_eq!(followed.request("10.0.0.1:4000", 1, [5, 10]), None);
        assert_eq!(followed.request("10.0.0.1:4000", 1, [110, 3110]), Some(100));
        // The same writer has reconnected.
        assert_eq!(followed.request("10.0.0.1:4001", 1, [3115, 3120]), Some(5));
        assert_eq!(followed.since_ms(), 5);
        // The time before a new writer's first request does not count as a gap.
        assert_eq!(followed.request("10.0.0.2:4000", 2, [9000, 9001]), None);
        assert_eq!(followed.since_ms(), 9000);
    }

    #[test]
    fn time_spent_waiting_for_a_response_is_not_a_writer_gap() {
        let mut followed = Followed::new();
        assert_eq!(followed.ask("10.0.0.1:4000", 1, 0), None);
        assert_eq!(followed.request("10.0.0.1:4000", 1, [50, 60]), None);
        assert_eq!(followed.ask("10.0.0.1:4000", 1, 70), None);
        for ms in [80, 90] {
            followed.watch.answered(followed.start + Duration::from_millis(ms));
        }
        assert_eq!(followed.ask("10.0.0.1:4000", 1, 100), Some(10));
    }

    #[test]
    fn requests_of_a_fenced_writer_are_not_tracked() {
        let mut followed = Followed::new();
        followed.request("10.0.0.2:4000", 2, [0, 1]);
        assert_eq!(followed.ask("10.0.0.1:4000", 1, 500), None);
        assert_eq!(followed.watch.writer().unwrap().epoch, Epoch(2));
        let later = followed.start + Duration::from_millis(700);
        assert_eq!(followed.watch.silent_for(later), Duration::from_millis(700));
    }

    #[test]
    fn only_finalizing_a_segment_sets_left_whole() {
        let mut watch = WriterWatch::new(Instant::now());
        let first = TxId(1);
        let last = TxId(4);
        let open = Effect::OpenSegment { first, layout_version: LayoutVersion::CURRENT };
        for (effect, whole) in [
            (open, false),
            (Effect::FinalizeSegment { first, last }, true),
            (Effect::DeletePaxos(first), true),
            (Effect::PromiseEpoch(Epoch(2)), false),
            (Effect::FinalizeSegment { first, last }, true),
            (Effect::AbortSegment, false),
        ] {
            watch.note(&effect, Instant::now());
            assert_eq!(watch.left_whole(), whole, "{effect:?}");
        }
    }

    #[test]
    fn idle_time_of_a_journal_loaded_late_counts_from_process_start() {
        let start = Instant::now();
        let mut watch = WriterWatch::new(start + Duration::from_secs(600));
        watch.served_since(start);
        assert_eq!(watch.silent_for(start + Duration::from_secs(601)).as_secs(), 601);
    }

    #[test]
    fn the_old_connection_counts_until_it_expires_or_the_writer_calls_the_new_process() {
        let start = Instant::now();
        let at = |second| start + Duration::from_secs(second);
        let from = "10.0.0.1:4000".parse().unwrap();
        let mut old = WriterWatch::new(start);
        old.record_batch(from, &[1; 16], start);
        let mut new = WriterWatch::new(at(5));
        new.begin_resumption(
            old.export_connection(Duration::from_secs(11), at(2), 2000),
            at(5),
            5000,
        );
        assert!(!new.record_call(from, &[2; 16], at(6)), "a standby is not the writer");
        assert!(new.may_be_stale(at(10)) && !new.may_be_stale(at(11)));
        assert!(new.record_call(from, &[1; 16], at(7)));
        assert!(!new.may_be_stale(at(7)));
        new.record_call(from, &[1; 16], at(9));
        assert_eq!(new.ages(at(9)), Some((Duration::ZERO, Duration::from_secs(2))));
    }
}
