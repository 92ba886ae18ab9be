//! A model of TCP. As on Linux, a lost segment is retransmitted with an exponential backoff, even
//! after its socket was closed, and the kernel accepts connections for a frozen process.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::task::Waker;
use std::time::Duration;

use bytes::Bytes;
use hadoop_process::task::simulated::ProcessId;
use tokio::time::Instant;

use super::routes::{Fate, Routes};
use crate::seed::Seed;

const FIRST_RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(200);

/// The longest delay of a packet on a healthy network.
const MAX_LATENCY_MS: u64 = 2;

/// The state of a client's connection to a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::ha) enum Link {
    Closed,
    Open,
    /// The server has closed the connection, and the client has not noticed.
    Stale,
    /// A segment was lost or delayed, and has not arrived yet.
    Retransmitting,
}

/// The index of one end of a connection. The two ends differ only in the lowest bit.
pub(super) type EndpointId = usize;

pub(super) enum Segment {
    Data(Bytes),
    Fin,
    Reset,
}

pub(super) struct Endpoint {
    pub(super) process: ProcessId,
    pub(super) address: SocketAddr,
    /// The segments for this endpoint, with their arrival times.
    pub(super) inbox: VecDeque<(Instant, Segment)>,
    pub(super) reader: Option<Waker>,
    pub(super) open_halves: u8,
    can_send: bool,
    /// The time in which this end only retransmits, because an acknowledgement was lost.
    awaiting_ack: Option<Range<Instant>>,
    /// Whether this end has received data, and has sent nothing since.
    pub(super) is_idle: bool,
}

pub(super) struct Port {
    owner: ProcessId,
    pub(super) backlog: VecDeque<EndpointId>,
    pub(super) acceptor: Option<Waker>,
}

pub(super) struct Tcp {
    seed: Seed,
    pub(super) routes: Routes,
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) ports: BTreeMap<SocketAddr, Port>,
}

impl Tcp {
    pub(super) fn new(seed: Seed) -> Self {
        let routes = Routes { start: Instant::now(), faults: Vec::new() };
        Self { seed, routes, endpoints: Vec::new(), ports: BTreeMap::new() }
    }

    pub(super) fn listen(&mut self, owner: ProcessId, address: SocketAddr) -> io::Result<()> {
        if self.ports.contains_key(&address) {
            return Err(ErrorKind::AddrInUse.into());
        }
        self.ports.insert(address, Port { owner, backlog: VecDeque::new(), acceptor: None });
        Ok(())
    }

    pub(super) fn stop_listening(&mut self, owner: ProcessId, address: SocketAddr) {
        if self.port_owner(address) == Some(owner)
            && let Some(port) = self.ports.remove(&address)
        {
            port.backlog.into_iter().for_each(|id| self.close(id));
        }
    }

    pub(super) fn port_owner(&self, address: SocketAddr) -> Option<ProcessId> {
        self.ports.get(&address).map(|port| port.owner)
    }

    pub(super) fn link(&self, client: ProcessId, server: SocketAddr) -> Link {
        let connection = self.endpoints.chunks(2).rfind(|ends| {
            ends[0].process == client && ends[0].open_halves > 0 && ends[1].address == server
        });
        let Some(ends) = connection else { return Link::Closed };
        let latest_arrival = Instant::now() + Duration::from_millis(MAX_LATENCY_MS);
        if ends[1].open_halves == 0 {
            Link::Stale
        } else if ends.iter().flat_map(|end| &end.inbox).any(|(at, _)| *at > latest_arrival) {
            Link::Retransmitting
        } else {
            Link::Open
        }
    }

    pub(super) fn ephemeral_address(&self, host: IpAddr) -> SocketAddr {
        (host, 32_768 + (self.endpoints.len() / 2 % 28_000) as u16).into()
    }

    /// Returns the fate of a packet that is sent at this time, and its latency.
    pub(super) fn route(
        &mut self,
        from: SocketAddr,
        to: SocketAddr,
        at: Instant,
    ) -> (Fate, Duration) {
        if from.ip() == to.ip() {
            return (Fate::Delivered, Duration::ZERO);
        }
        match self.routes.fate(from, to, at) {
            Fate::Delayed => (Fate::Delivered, self.seed.millis(0, 200)),
            fate => (fate, self.seed.millis(0, MAX_LATENCY_MS)),
        }
    }

    /// Completes a handshake, and returns the client's end of the connection.
    pub(super) fn establish(
        &mut self,
        client: ProcessId,
        from: SocketAddr,
        to: SocketAddr,
    ) -> io::Result<EndpointId> {
        let port = self.ports.get_mut(&to).ok_or(ErrorKind::ConnectionRefused)?;
        let id = self.endpoints.len();
        self.endpoints.extend([(client, from), (port.owner, to)].map(|(process, address)| {
            Endpoint {
                process,
                address,
                inbox: VecDeque::new(),
                reader: None,
                open_halves: 2,
                can_send: true,
                awaiting_ack: None,
                is_idle: false,
            }
        }));
        port.backlog.push_back(id ^ 1);
        port.acceptor.take().into_iter().for_each(Waker::wake);
        Ok(id)
    }

    pub(super) fn send(&mut self, id: EndpointId, segment: Segment) {
        if !self.endpoints[id].can_send {
            return;
        }
        let is_data = matches!(segment, Segment::Data(_));
        let endpoint = &mut self.endpoints[id];
        endpoint.is_idle = false;
        if matches!(endpoint.inbox.front(), Some((_, Segment::Fin | Segment::Reset))) {
            endpoint.reader.take().into_iter().for_each(Waker::wake);
        }
        let now = Instant::now();
        endpoint.awaiting_ack.take_if(|span| span.end <= now);
        let blocked = endpoint.awaiting_ack.as_ref().filter(|span| span.contains(&now));
        let sent_at = blocked.map_or(now, |span| span.end);
        let (fate, arrival) = self.transmit(id, sent_at);
        self.acknowledge(id, arrival);
        self.endpoints[id].can_send = is_data && fate == Fate::Delivered;
        if fate == Fate::Rejected {
            self.enqueue(id, arrival, Segment::Reset);
            // The other end learns of the reset only when it sends something.
            self.endpoints[id].open_halves = 0;
        } else if self.endpoints[id ^ 1].open_halves > 0 {
            let queue_time = self.routes.queue_time(self.endpoints[id ^ 1].address);
            self.enqueue(id ^ 1, arrival + queue_time, segment);
        } else if is_data {
            self.reset_peer(id ^ 1, arrival);
        }
    }

    /// Makes a sender stop at its next retransmission timeout if the acknowledgement is lost.
    fn acknowledge(&mut self, sender: EndpointId, at: Instant) {
        let from = self.endpoints[sender ^ 1].address;
        let to = self.endpoints[sender].address;
        if from.ip() != to.ip() && self.routes.fate(from, to, at) == Fate::Dropped {
            let (_, acknowledged_at) = self.transmit(sender ^ 1, at);
            let span = at + FIRST_RETRANSMISSION_TIMEOUT..acknowledged_at;
            self.endpoints[sender].awaiting_ack.get_or_insert(span);
        }
    }

    /// Retransmits a segment until it arrives or is rejected, and returns when that happens.
    fn transmit(&mut self, id: EndpointId, mut at: Instant) -> (Fate, Instant) {
        let from = self.endpoints[id].address;
        let to = self.endpoints[id ^ 1].address;
        let mut timeout = FIRST_RETRANSMISSION_TIMEOUT;
        loop {
            match self.route(from, to, at) {
                (Fate::Dropped | Fate::Unroutable, _) => {
                    (at, timeout) = (at + timeout, timeout * 2)
                }
                (fate, latency) => return (fate, at + latency),
            }
        }
    }

    fn reset_peer(&mut self, id: EndpointId, at: Instant) {
        let (_, arrival) = self.transmit(id, at);
        self.enqueue(id ^ 1, arrival, Segment::Reset);
    }

    fn enqueue(&mut self, id: EndpointId, arrival: Instant, segment: Segment) {
        let endpoint = &mut self.endpoints[id];
        endpoint.inbox.push_back((arrival, segment));
        endpoint.reader.take().into_iter().for_each(Waker::wake);
    }

    /// Closes a socket. If data is unread, the peer gets a reset instead of the end of the stream.
    pub(super) fn close(&mut self, id: EndpointId) {
        let now = Instant::now();
        let unread = std::mem::take(&mut self.endpoints[id].inbox);
        let has_unread =
            matches!(unread.front(), Some((arrival, Segment::Data(_))) if *arrival <= now);
        self.send(id, if has_unread { Segment::Reset } else { Segment::Fin });
        self.endpoints[id].open_halves = 0;
    }

    pub(super) fn close_all_of(&mut self, process: ProcessId) {
        self.ports.retain(|_, port| port.owner != process);
        for id in 0..self.endpoints.len() {
            if self.endpoints[id].process == process {
                self.close(id);
            }
        }
    }

    pub(super) fn power_off(&mut self, host: IpAddr, now: Instant) {
        self.ports.retain(|address, _| address.ip() != host);
        for id in 0..self.endpoints.len() {
            let endpoint = &mut self.endpoints[id];
            if endpoint.address.ip() != host {
                continue;
            }
            (endpoint.open_halves, endpoint.can_send) = (0, false);
            let unacknowledged = endpoint.inbox.pop_back().filter(|(arrival, _)| *arrival > now);
            self.endpoints[id ^ 1].inbox.retain(|(arrival, _)| *arrival <= now);
            if let Some((arrival, _)) = unacknowledged {
                self.reset_peer(id, arrival);
            }
        }
    }
}
