use std::collections::VecDeque;
use std::time::Duration;

use journalnode_log::engine::RequestInfo;
use journalnode_log::types::{Epoch, TxId};

use super::{Answer, Batch, Call, NodeFailure, RoundId};

/// The minimum interval between heartbeats that report the writer's progress to an out-of-sync node
/// (`IPCLoggerChannel.HEARTBEAT_INTERVAL_MILLIS`).
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// The status of one node, from the writer's perspective.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// Whether the node receives edits. A node that is out of sync receives edits again when the
    /// next segment starts.
    pub in_sync: bool,
    /// The size of the edits that are queued or in flight, in bytes.
    pub queued_bytes: usize,
    /// The number of calls that are queued or in flight.
    pub queued_calls: usize,
    /// The last transaction that the node acknowledged.
    pub acked: Option<TxId>,
}

/// The writer's view of one node: its queued calls, and whether it is in sync (`IPCLoggerChannel`).
/// One call is in flight at a time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Channel {
    queue: VecDeque<Queued>,
    in_flight: Option<InFlight>,
    queued_bytes: usize,
    queue_limit_bytes: usize,
    next_serial: i64,
    in_sync: bool,
    heartbeat_at: Option<Duration>,
    http: Option<String>,
    acked: Option<TxId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Queued {
    round: Option<RoundId>,
    call: Call,
}

/// The call in flight: either the queued call itself, or another call that precedes or replaces it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum InFlight {
    Itself(Queued),
    /// A request for the address at which the node serves segments. Without that address, the node
    /// cannot be chosen as the source of a recovery.
    AddressOf(Queued),
    /// A heartbeat in place of a call that the node must not receive.
    HeartbeatFor(Queued),
}

/// The next step of a channel.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    Send(Call, Option<RequestInfo>),
    /// A call failed without being sent.
    Failed(Option<RoundId>, NodeFailure),
    Idle,
}

impl Channel {
    pub(super) fn new(queue_limit_bytes: usize) -> Self {
        Self {
            queue: VecDeque::new(),
            in_flight: None,
            queued_bytes: 0,
            queue_limit_bytes,
            next_serial: 0,
            in_sync: true,
            heartbeat_at: None,
            http: None,
            acked: None,
        }
    }

    /// Queues a call. Edits are refused if the queue would exceed its limit, but a batch of any
    /// size is accepted if no other edits are queued.
    pub(super) fn enqueue(
        &mut self,
        round: Option<RoundId>,
        call: Call,
    ) -> Result<(), NodeFailure> {
        let bytes = edits_bytes(&call);
        let queued_bytes = self.queued_bytes;
        if bytes > 0 && queued_bytes > 0 && queued_bytes + bytes > self.queue_limit_bytes {
            return Err(NodeFailure::TooFarBehind { queued_bytes });
        }
        self.queued_bytes += bytes;
        self.queue.push_back(Queued { round, call });
        Ok(())
    }

    /// Returns the next action. The caller must call this method repeatedly until the channel is
    /// idle.
    pub(super) fn next(
        &mut self,
        now: Duration,
        epoch: Option<Epoch>,
        committed: Option<TxId>,
    ) -> Next {
        if self.in_flight.is_some() {
            return Next::Idle;
        }
        let Some(queued) = self.queue.pop_front() else { return Next::Idle };
        let (in_flight, call) = match &queued.call {
            Call::PrepareRecovery(_) if self.http.is_none() => {
                (InFlight::AddressOf(queued), Call::JournalState)
            }
            call if needs_sync(call) && !self.in_sync => {
                if !self.is_heartbeat_due(now) {
                    return self.fail(queued, NodeFailure::OutOfSync);
                }
                self.heartbeat_at = Some(now);
                (InFlight::HeartbeatFor(queued), Call::Heartbeat)
            }
            call => {
                let call = call.clone();
                (InFlight::Itself(queued), call)
            }
        };
        self.in_flight = Some(in_flight);
        let info = epoch.filter(|_| has_request_info(&call));
        Next::Send(call, info.map(|epoch| self.request_info(epoch, committed)))
    }

    /// Handles the response to the call in flight. Returns the result and the round that the call
    /// belongs to.
    pub(super) fn answered(
        &mut self,
        answer: Result<Answer, NodeFailure>,
    ) -> Option<(RoundId, Result<Answer, NodeFailure>)> {
        if let Ok(Answer::JournalState { http, .. }) = &answer {
            self.http = Some(http.clone());
        }
        match (self.in_flight.take()?, answer) {
            (InFlight::Itself(queued), answer) => self.completed(queued, answer),
            (InFlight::AddressOf(queued), Ok(_)) => {
                self.queue.push_front(queued);
                None
            }
            (InFlight::HeartbeatFor(queued), Ok(_)) => {
                self.completed(queued, Err(NodeFailure::OutOfSync))
            }
            (InFlight::AddressOf(queued) | InFlight::HeartbeatFor(queued), Err(failure)) => {
                self.completed(queued, Err(failure))
            }
        }
    }

    /// Returns the address at which the node serves segments.
    pub(super) fn http(&self) -> Option<&str> {
        self.http.as_deref()
    }

    pub(super) fn status(&self) -> NodeStatus {
        NodeStatus {
            in_sync: self.in_sync,
            queued_bytes: self.queued_bytes,
            queued_calls: self.queue.len() + usize::from(self.in_flight.is_some()),
            acked: self.acked,
        }
    }

    /// Creates the header of a request. The serial number is consumed even if the call fails,
    /// because the node may have received the request.
    fn request_info(&mut self, epoch: Epoch, committed_txid: Option<TxId>) -> RequestInfo {
        let ipc_serial = self.next_serial;
        self.next_serial += 1;
        RequestInfo { epoch, ipc_serial, committed_txid }
    }

    fn is_heartbeat_due(&self, now: Duration) -> bool {
        self.heartbeat_at.is_none_or(|last| now.saturating_sub(last) > HEARTBEAT_INTERVAL)
    }

    fn fail(&mut self, queued: Queued, failure: NodeFailure) -> Next {
        self.queued_bytes -= edits_bytes(&queued.call);
        Next::Failed(queued.round, failure)
    }

    fn completed(
        &mut self,
        queued: Queued,
        answer: Result<Answer, NodeFailure>,
    ) -> Option<(RoundId, Result<Answer, NodeFailure>)> {
        self.queued_bytes -= edits_bytes(&queued.call);
        match (&queued.call, &answer) {
            (Call::Journal(batch), Ok(_)) => self.acked = last_txid(batch),
            (Call::Journal(_), Err(_)) => self.in_sync = false,
            (Call::StartSegment(_), Ok(_)) => self.in_sync = true,
            _ => {}
        }
        queued.round.map(|round| (round, answer))
    }
}

/// Returns the last transaction; `None` for an empty batch.
fn last_txid(batch: &Batch) -> Option<TxId> {
    (batch.count > 0).then(|| TxId(batch.first.0.saturating_add(i64::from(batch.count) - 1)))
}

/// Whether the call carries a header with the writer's epoch, serial number and committed
/// transaction ID.
fn has_request_info(call: &Call) -> bool {
    !matches!(call, Call::JournalState | Call::NewEpoch(_))
}

/// Whether the call must not be sent to a node that missed part of the segment.
fn needs_sync(call: &Call) -> bool {
    matches!(call, Call::Journal(_) | Call::Finalize { .. })
}

/// Returns the number of bytes that count toward the limit on queued edits.
fn edits_bytes(call: &Call) -> usize {
    match call {
        Call::Journal(batch) => batch.records.len(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    const EPOCH: Option<Epoch> = Some(Epoch(1));
    const ROUND: Option<RoundId> = Some(RoundId(1));

    fn batch(first: i64, bytes: usize) -> Call {
        let records = Bytes::from(vec![0; bytes]);
        Call::Journal(Batch { segment: TxId(1), first: TxId(first), count: 1, records })
    }

    fn unreachable() -> NodeFailure {
        NodeFailure::Unanswered { reason: "connection refused".into() }
    }

    fn serial(next: &Next) -> i64 {
        match next {
            Next::Send(_, Some(info)) => info.ipc_serial,
            other => panic!("{other:?} has no serial number"),
        }
    }

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn one_call_is_in_flight_at_a_time_and_serials_start_at_0() {
        let mut channel = Channel::new(100);
        channel.enqueue(ROUND, Call::StartSegment(TxId(1))).unwrap();
        channel.enqueue(ROUND, batch(1, 10)).unwrap();
        assert_eq!(serial(&channel.next(at(0), EPOCH, None)), 0);
        assert_eq!(channel.next(at(0), EPOCH, None), Next::Idle);
        channel.answered(Ok(Answer::Done));
        let next = channel.next(at(0), EPOCH, Some(TxId(7)));
        assert!(matches!(&next, Next::Send(Call::Journal(_), Some(info))
            if info.committed_txid == Some(TxId(7)) && info.ipc_serial == 1));
    }

    #[test]
    fn failed_call_consumes_its_serial_and_stops_writes_until_the_next_segment() {
        let mut channel = Channel::new(100);
        channel.enqueue(ROUND, batch(1, 10)).unwrap();
        channel.enqueue(ROUND, batch(2, 10)).unwrap();
        channel.next(at(0), EPOCH, None);
        assert_eq!(channel.answered(Err(unreachable())), Some((RoundId(1), Err(unreachable()))));
        // The first batch that the node must not receive is replaced with a heartbeat.
        let next = channel.next(at(5), EPOCH, None);
        assert!(matches!(next, Next::Send(Call::Heartbeat, _)));
        assert_eq!(serial(&next), 1);
        assert_eq!(
            channel.answered(Ok(Answer::Done)),
            Some((RoundId(1), Err(NodeFailure::OutOfSync)))
        );
        channel.enqueue(ROUND, Call::StartSegment(TxId(3))).unwrap();
        channel.next(at(5), EPOCH, None);
        channel.answered(Ok(Answer::Done));
        assert!(channel.status().in_sync);
        assert_eq!(channel.status().queued_bytes, 0);
    }

    #[test]
    fn heartbeats_are_sent_once_a_second_even_if_they_fail() {
        let mut channel = Channel::new(100);
        channel.in_sync = false;
        let mut sent = |now| {
            channel.enqueue(ROUND, batch(1, 10)).unwrap();
            match channel.next(now, EPOCH, None) {
                Next::Send(Call::Heartbeat, _) => channel.answered(Err(unreachable())).is_some(),
                Next::Failed(ROUND, NodeFailure::OutOfSync) => false,
                other => panic!("{other:?}"),
            }
        };
        assert!(sent(at(3)));
        assert!(!sent(at(3)));
        assert!(!sent(at(4)), "Java waits for more than a second");
        assert!(sent(at(5)));
        assert_eq!(channel.status().queued_bytes, 0);
    }

    #[test]
    fn edits_beyond_the_queue_limit_fail_for_this_node() {
        let mut channel = Channel::new(100);
        channel.enqueue(ROUND, batch(1, 150)).unwrap();
        let refused = channel.enqueue(ROUND, batch(2, 1));
        assert_eq!(refused, Err(NodeFailure::TooFarBehind { queued_bytes: 150 }));
        channel.enqueue(ROUND, Call::Finalize { first: TxId(1), last: TxId(1) }).unwrap();
        channel.next(at(0), EPOCH, None);
        assert!(channel.enqueue(ROUND, batch(2, 1)).is_err(), "what is on its way counts");
        channel.answered(Ok(Answer::Done));
        channel.enqueue(ROUND, batch(2, 1)).unwrap();
    }

    #[test]
    fn http_address_is_requested_before_preparing_recovery() {
        let mut channel = Channel::new(100);
        channel.enqueue(ROUND, Call::PrepareRecovery(TxId(1))).unwrap();
        let next = channel.next(at(0), EPOCH, None);
        assert_eq!(next, Next::Send(Call::JournalState, None));
        let state = Answer::JournalState { promised: Epoch(1), http: "http://n:1".into() };
        assert_eq!(channel.answered(Ok(state)), None);
        let next = channel.next(at(0), EPOCH, None);
        assert!(matches!(next, Next::Send(Call::PrepareRecovery(TxId(1)), Some(_))));
    }
}
