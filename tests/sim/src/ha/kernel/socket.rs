//! The sockets through which simulated processes use the model of TCP.

use std::future::poll_fn;
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hadoop_ipc::net::{Connection, Listener, Network};
use hadoop_process::task::simulated::ProcessId;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

use super::routes::Fate;
use super::state::{current, with};
use super::tcp::{EndpointId, Segment};

/// The number of times that Linux sends a SYN.
const SYN_ATTEMPTS: u32 = 7;

/// The time after which Linux gives up resolving a neighbour's MAC address.
const ARP_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct SimulatedNetwork;

impl Network for SimulatedNetwork {
    fn listen(&self, address: SocketAddr) -> io::Result<Box<dyn Listener>> {
        let owner = current();
        let address = (with(|kernel| kernel.processes[owner.0].host), address.port()).into();
        with(|kernel| kernel.tcp.listen(owner, address))?;
        Ok(Box::new(ListeningSocket { owner, address }))
    }

    fn connect(&self, peer: SocketAddr) -> BoxFuture<'static, io::Result<Connection>> {
        Box::pin(connect(current(), peer))
    }
}

async fn connect(client: ProcessId, peer: SocketAddr) -> io::Result<Connection> {
    let own = with(|kernel| kernel.tcp.ephemeral_address(kernel.processes[client.0].host));
    for attempt in 0..SYN_ATTEMPTS {
        let route = |from, to| with(|kernel| kernel.tcp.route(from, to, Instant::now()));
        let (syn, reply) = (route(own, peer), route(peer, own));
        sleep(syn.1 + reply.1).await;
        match syn.0.max(reply.0) {
            Fate::Delivered | Fate::Delayed => {
                return with(|kernel| kernel.tcp.establish(client, own, peer)).map(connection);
            }
            Fate::Rejected => return Err(ErrorKind::ConnectionRefused.into()),
            Fate::Dropped => sleep(Duration::from_secs(1 << attempt)).await,
            Fate::Unroutable => {
                sleep(ARP_TIMEOUT).await;
                return Err(io::Error::new(ErrorKind::HostUnreachable, "No route to host"));
            }
        }
    }
    Err(ErrorKind::TimedOut.into())
}

fn connection(id: EndpointId) -> Connection {
    Connection {
        peer: with(|kernel| kernel.tcp.endpoints[id ^ 1].address),
        reader: Box::new(ReadHalf { id, arrival: Box::pin(sleep(Duration::ZERO)) }),
        writer: Box::new(WriteHalf { id }),
    }
}

struct ListeningSocket {
    owner: ProcessId,
    address: SocketAddr,
}

impl Listener for ListeningSocket {
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>> {
        Box::pin(poll_fn(|cx| {
            let accepted = with(|kernel| {
                let port = kernel.tcp.ports.get_mut(&self.address)?;
                port.acceptor = Some(cx.waker().clone());
                port.backlog.pop_front()
            });
            accepted.map_or(Poll::Pending, |id| Poll::Ready(Ok(connection(id))))
        }))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }
}

impl Drop for ListeningSocket {
    fn drop(&mut self) {
        with(|kernel| kernel.tcp.stop_listening(self.owner, self.address));
    }
}

#[derive(Debug)]
struct ReadHalf {
    id: EndpointId,
    /// The timer for the arrival of the next segment.
    arrival: Pin<Box<Sleep>>,
}

impl AsyncRead for ReadHalf {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        with(|kernel| {
            let endpoint = &mut kernel.tcp.endpoints[self.id];
            if endpoint.is_idle
                && kernel.processes[endpoint.process.0].ignores_idle_connections
                && self.id.is_multiple_of(2)
                && !matches!(endpoint.inbox.front(), Some((_, Segment::Data(_))))
            {
                endpoint.reader = Some(cx.waker().clone());
                return Poll::Pending;
            }
            let Some((arrival, segment)) = endpoint.inbox.front_mut() else {
                endpoint.reader = Some(cx.waker().clone());
                return Poll::Pending;
            };
            if *arrival > Instant::now() {
                self.arrival.as_mut().reset(*arrival);
                ready!(self.arrival.as_mut().poll(cx));
            }
            match segment {
                Segment::Fin => {}
                Segment::Reset => return Poll::Ready(Err(ErrorKind::ConnectionReset.into())),
                Segment::Data(data) => {
                    endpoint.is_idle = true;
                    buffer.put_slice(&data.split_to(data.len().min(buffer.remaining())));
                    if data.is_empty() {
                        endpoint.inbox.pop_front();
                    }
                }
            }
            Poll::Ready(Ok(()))
        })
    }
}

impl Drop for ReadHalf {
    fn drop(&mut self) {
        release_half(self.id);
    }
}

#[derive(Debug)]
struct WriteHalf {
    id: EndpointId,
}

impl AsyncWrite for WriteHalf {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let length = slices.iter().map(|slice| slice.len()).sum();
        let mut data = Vec::with_capacity(length);
        slices.iter().for_each(|slice| data.extend_from_slice(slice));
        if length > 0 {
            with(|kernel| kernel.tcp.send(self.id, Segment::Data(data.into())));
        }
        Poll::Ready(Ok(length))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        with(|kernel| kernel.tcp.send(self.id, Segment::Fin));
        Poll::Ready(Ok(()))
    }
}

impl Drop for WriteHalf {
    fn drop(&mut self) {
        with(|kernel| kernel.tcp.send(self.id, Segment::Fin));
        release_half(self.id);
    }
}

fn release_half(id: EndpointId) {
    with(|kernel| match kernel.tcp.endpoints[id].open_halves {
        2 => kernel.tcp.endpoints[id].open_halves = 1,
        _ => kernel.tcp.close(id),
    });
}
