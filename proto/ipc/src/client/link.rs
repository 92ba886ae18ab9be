use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::{Buf, Bytes};
use hadoop_process::task;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::error::SaslTimedOut;
use super::negotiation::{SaslTimeouts, TicketRequests, negotiate};
use super::pending::Pending;
use super::reply::Replies;
use super::request::{ClientId, context, opening, ping, wrapped};
use super::{ClientError, ClientOptions, Closed, Identity, Target};
use crate::call::CallId;
use crate::net::{Destination, OwnedReadHalf, OwnedWriteHalf};
use crate::sasl::{Established, Wrapper};

/// The maximum number of requests that are queued for the sending task.
const QUEUED_REQUESTS: usize = 4;

/// One connection to the server. Dropping it closes the socket.
pub(super) struct Link {
    /// The address that accepted the connection.
    pub(super) peer: SocketAddr,
    requests: mpsc::Sender<Bytes>,
    pub(super) pending: Arc<Pending>,
    received: Arc<AtomicU64>,
    task: AbortHandle,
}

/// A call in flight on a connection. Dropping this value unregisters the call.
pub(super) struct PendingCall {
    link: Arc<Link>,
    call_id: CallId,
    answer: oneshot::Receiver<Result<Bytes, ClientError>>,
    received_before: u64,
}

impl Link {
    /// Connects, and starts the task that performs the I/O.
    pub(super) async fn open(
        target: &Target,
        there: &Destination,
        client_id: ClientId,
        options: &ClientOptions,
        timeouts: SaslTimeouts,
        tickets: &TicketRequests,
    ) -> Result<Self, ClientError> {
        let stream = there.connect(options.connect_timeout).await;
        let (peer, stream) = stream
            .and_then(|stream| Ok((stream.peer_addr()?, stream)))
            .map_err(|error| ClientError::unconnected(target, error))?;
        let mut halves = stream.into_split();
        let (opening, wrapper) =
            authenticate(target, client_id, options, peer, timeouts, tickets, &mut halves).await?;
        let (requests, queue) = mpsc::channel(QUEUED_REQUESTS);
        let (pending, received) = (Arc::new(Pending::new()), Arc::new(AtomicU64::new(0)));
        let io = LinkIo {
            client_id,
            options: options.clone(),
            pending: pending.clone(),
            received: received.clone(),
            wrapper,
        };
        let task = task::spawn(io.run(halves, opening, queue)).abort_handle();
        Ok(Self { peer, requests, pending, received, task })
    }

    /// Closes the connection from the client side.
    pub(super) fn close(&self, reason: &'static str) {
        self.pending.close(&ClientError::closed(reason));
        self.task.abort();
    }

    /// Registers and queues a call. Returns `None` if the connection is already closed, in which
    /// case the server has not seen the call.
    pub(super) async fn begin(
        self: &Arc<Self>,
        call_id: CallId,
        packet: Bytes,
    ) -> Option<PendingCall> {
        let answer = self.pending.add(call_id)?;
        let waiting = PendingCall {
            link: self.clone(),
            call_id,
            answer,
            received_before: self.received.load(Relaxed),
        };
        // If the I/O task has exited, it has already failed the call.
        let _ = self.requests.send(packet).await;
        Some(waiting)
    }
}

/// Looks up the name of a server, and the source address from which `identity` connects.
pub async fn look_up(target: &Target, identity: &Identity) -> io::Result<Destination> {
    let own_host = match identity {
        Identity::Proved(secure) => secure.own_host.as_deref(),
        Identity::Claimed(_) => None,
    };
    match own_host {
        Some(own_host) => Destination::look_up_as(own_host, &target.host, target.port).await,
        None => Destination::look_up(&target.host, target.port).await,
    }
}

/// Authenticates to the server if required. Returns the bytes to send before the first call, and
/// the wrapper for these and all later packets.
async fn authenticate(
    target: &Target,
    client_id: ClientId,
    options: &ClientOptions,
    peer: SocketAddr,
    timeouts: SaslTimeouts,
    tickets: &TicketRequests,
    (reader, writer): &mut (OwnedReadHalf, OwnedWriteHalf),
) -> Result<(Bytes, Option<Arc<dyn Wrapper>>), ClientError> {
    let protocol = &options.connection_protocol;
    let secure = match &options.identity {
        Identity::Claimed(user) => {
            return Ok((opening(client_id, protocol, user.as_deref()), None));
        }
        Identity::Proved(secure) => secure,
    };
    let negotiated =
        negotiate(secure, client_id, target, peer, timeouts, tickets, (reader, writer));
    let negotiated = timeout(timeouts.total, negotiated).await;
    let timed_out = SaslTimedOut { awaits_ticket: tickets.is_any_pending() };
    let negotiated = negotiated.map_err(|_| ClientError::unconnected(target, timed_out))??;
    Ok(match negotiated {
        None => (context(client_id, protocol, Some(secure.login.principal())), None),
        Some(Established { qop, wrapper, .. }) => {
            (context(client_id, protocol, None), qop.wraps().then_some(wrapper))
        }
    })
}

impl Drop for Link {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl PendingCall {
    /// Waits for the reply or for the connection to close. Returns `None` if the deadline passes
    /// first.
    pub(super) async fn answer(mut self, deadline: Instant) -> Option<Result<Bytes, ClientError>> {
        match timeout_at(deadline, &mut self.answer).await {
            Ok(answer) => {
                Some(answer.unwrap_or_else(|_| {
                    Err(ClientError::closed("the RPC client has been shut down"))
                }))
            }
            Err(_) => {
                self.close_if_silent();
                None
            }
        }
    }

    /// Closes the connection if no data arrived while the call was waiting, because the server may
    /// have died silently. The next call then resolves the name and reconnects.
    fn close_if_silent(&self) {
        if self.link.received.load(Relaxed) == self.received_before {
            self.link.close("the server is not responding");
        }
    }
}

impl Drop for PendingCall {
    fn drop(&mut self) {
        self.link.pending.forget(self.call_id);
    }
}

/// The minimum interval at which a waiting client checks whether to ping or to disconnect.
const SHORTEST_TICK: Duration = Duration::from_millis(1);

/// The state shared by the two directions of a connection.
struct LinkIo {
    client_id: ClientId,
    options: ClientOptions,
    pending: Arc<Pending>,
    /// The number of bytes received from the server.
    received: Arc<AtomicU64>,
    /// The SASL protection of the packets, if any.
    wrapper: Option<Arc<dyn Wrapper>>,
}

impl LinkIo {
    /// Transfers requests and replies until the connection ends, and then fails all pending calls.
    async fn run(
        self,
        (reader, writer): (OwnedReadHalf, OwnedWriteHalf),
        opening: Bytes,
        requests: mpsc::Receiver<Bytes>,
    ) {
        let ended = tokio::select! {
            biased;
            error = self.receive(reader) => error,
            ended = self.send(writer, opening, requests) => match ended {
                Err(error) => error,
                Ok(()) => ClientError::closed("unused"),
            },
        };
        self.pending.close(&ended);
    }

    async fn receive(&self, mut reader: OwnedReadHalf) -> ClientError {
        let limit = self.options.max_response_length_bytes;
        let mut replies = Replies::new(self.client_id, limit, self.wrapper.clone());
        loop {
            match reader.read_buf(&mut replies.room()).await {
                Ok(0) => return ClientError::Closed(Closed::hung_up()),
                Ok(read) => self.received.fetch_add(read as u64, Relaxed),
                Err(error) => return error.into(),
            };
            if let Err(error) = self.deliver(&mut replies) {
                return error;
            }
        }
    }

    fn deliver(&self, replies: &mut Replies) -> Result<(), ClientError> {
        while let Some(reply) = replies.next()? {
            self.pending.complete(reply.call_id, reply.outcome.map_err(ClientError::Remote));
        }
        Ok(())
    }

    async fn send(
        &self,
        mut writer: OwnedWriteHalf,
        mut opening: Bytes,
        mut requests: mpsc::Receiver<Bytes>,
    ) -> Result<(), ClientError> {
        let ClientOptions { ping_interval, max_idle, .. } = self.options;
        let tick = ping_interval.min(max_idle).max(SHORTEST_TICK);
        let mut last_sent = Instant::now();
        loop {
            let packet = tokio::select! {
                biased;
                request = requests.recv() => request,
                () = sleep(tick) => None,
            };
            let packet = match packet {
                Some(request) => request,
                None if self.pending.close_if_unused(max_idle) => return Ok(()),
                None if self.pending.is_empty() => continue,
                None if last_sent.elapsed() >= ping_interval => ping(self.client_id),
                None => continue,
            };
            // The preamble, the context and the first call are sent in one write.
            let opening = std::mem::take(&mut opening);
            match &self.wrapper {
                None => writer.write_all_buf(&mut opening.chain(packet)).await?,
                Some(wrapper) => {
                    let token = wrapper.wrap(&[opening, packet].concat());
                    let token = token.map_err(|error| ClientError::closed(error.to_string()))?;
                    writer.write_all(&wrapped(token)).await?;
                }
            }
            last_sent = Instant::now();
        }
    }
}
