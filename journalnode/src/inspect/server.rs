//! The server of the inspection service, with its limits.

use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hadoop_health::web::root_cause;
use hadoop_process::host::acceptor::{Acceptor, Overflow, Slot};
use hadoop_process::host::ports::{self, JOURNALNODE};
use hadoop_proto::inspect::v1::inspect_server::InspectServer as Grpc;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::{Connected, TcpConnectInfo};
use tonic::transport::{Server, ServerTlsConfig};
use tracing::error;

use super::limits::{
    DRAIN_TIMEOUT, FIRST_BYTES_TIMEOUT, HANDSHAKE_TIMEOUT, KEEP_ALIVE_INTERVAL, KEEP_ALIVE_TIMEOUT,
    MAX_ANSWER_BYTES, MAX_CONNECTIONS, MAX_HEADER_BYTES, MAX_REQUEST_BYTES,
    MAX_STREAMS_PER_CONNECTION,
};
use super::options::Pem;
use super::service::InspectService;
use super::{InspectAddress, InspectContext, InspectError};

/// The inspection service, bound to its address.
#[derive(Debug)]
pub(crate) struct InspectServer {
    listener: TcpListener,
    local: SocketAddr,
    server: Server,
}

impl InspectServer {
    /// Binds the address and reads the certificates, if configured.
    pub(crate) async fn bind(wanted: &InspectAddress) -> Result<Self, InspectError> {
        let address = wanted.address;
        let listener = TcpListener::bind(address).await.map_err(|error| {
            let source = ports::explain(JOURNALNODE, address, &error);
            InspectError::Bind { address, source }
        })?;
        Self::on(listener, wanted)
    }

    /// Uses a socket opened by another process.
    pub(crate) fn resume(
        listener: std::net::TcpListener,
        wanted: &InspectAddress,
    ) -> Result<Self, InspectError> {
        let address = wanted.address;
        let adopted = listener.set_nonblocking(true).and_then(|()| TcpListener::from_std(listener));
        Self::on(adopted.map_err(|source| InspectError::Bind { address, source })?, wanted)
    }

    fn on(listener: TcpListener, wanted: &InspectAddress) -> Result<Self, InspectError> {
        let server = match &wanted.tls {
            Some(files) => with_mutual_tls(limited(), Pem::read(files)?)?,
            None => limited(),
        };
        let address = wanted.address;
        let unbound = |source| InspectError::Bind { address, source };
        let local = listener.local_addr().map_err(unbound)?;
        Ok(Self { listener, local, server })
    }

    /// Returns a duplicate of the listening socket's descriptor.
    pub(crate) fn listener(&self) -> io::Result<OwnedFd> {
        self.listener.as_fd().try_clone_to_owned()
    }

    /// Returns the listening address.
    pub(crate) fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// Serves until stopped, then briefly waits for callers to receive pending responses.
    pub(crate) async fn serve(
        mut self,
        inspected: Arc<InspectContext>,
        stop: impl Future<Output = ()> + Send,
    ) {
        let stopping = CancellationToken::new();
        let service = Grpc::new(InspectService::new(inspected, stopping.clone()))
            .max_decoding_message_size(MAX_REQUEST_BYTES)
            .max_encoding_message_size(MAX_ANSWER_BYTES);
        let router = self.server.add_service(service);
        let callers = callers(self.listener, stopping.clone());
        let serving =
            router.serve_with_incoming_shutdown(callers, stopping.clone().cancelled_owned());
        let mut serving = std::pin::pin!(serving);
        let ended = tokio::select! {
            ended = &mut serving => ended,
            () = stop => {
                stopping.cancel();
                // Responses that are still pending after the timeout are dropped.
                timeout(DRAIN_TIMEOUT, serving).await.unwrap_or(Ok(()))
            }
        };
        if let Err(failure) = ended {
            error!("the inspection service failed: {failure}");
        }
    }
}

fn limited() -> Server {
    Server::builder()
        .max_concurrent_streams(MAX_STREAMS_PER_CONNECTION)
        .http2_max_header_list_size(MAX_HEADER_BYTES)
        .http2_keepalive_interval(Some(KEEP_ALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEP_ALIVE_TIMEOUT))
}

/// Requires a certificate from both sides; callers without a valid one cannot send a call.
fn with_mutual_tls(server: Server, pem: Pem) -> Result<Server, InspectError> {
    let tls = ServerTlsConfig::new()
        .identity(pem.identity)
        .client_ca_root(pem.authorities)
        .client_auth_optional(false)
        .timeout(HANDSHAKE_TIMEOUT);
    server.tls_config(tls).map_err(|error| InspectError::Tls(root_cause(&error).to_string()))
}

/// Accepts connections until stopped. A connection is closed if it exceeds the connection limit or
/// sends nothing within a timeout. Neither case blocks other clients.
pub(super) fn callers(
    listener: TcpListener,
    stopping: CancellationToken,
) -> ReceiverStream<io::Result<Connection>> {
    let (sender, receiver) = mpsc::channel(1);
    tokio::spawn(async move {
        let serve = |stream, slot| accept_connection(stream, slot, sender.clone());
        let acceptor = Acceptor::new("inspection service", MAX_CONNECTIONS, Overflow::Close);
        acceptor.run(|| listener.accept(), serve, stopping.cancelled()).await;
    });
    ReceiverStream::new(receiver)
}

async fn accept_connection(
    stream: TcpStream,
    slot: Slot,
    callers: mpsc::Sender<io::Result<Connection>>,
) {
    let spoke = timeout(FIRST_BYTES_TIMEOUT, stream.peek(&mut [0])).await;
    if matches!(spoke, Ok(Ok(1..))) {
        let _ = stream.set_nodelay(true);
        let _ = callers.send(Ok(Connection { stream, _slot: slot })).await;
    }
}

/// An accepted connection, which counts towards the connection limit.
pub(super) struct Connection {
    pub(super) stream: TcpStream,
    pub(super) _slot: Slot,
}

impl Connected for Connection {
    type ConnectInfo = TcpConnectInfo;

    fn connect_info(&self) -> TcpConnectInfo {
        self.stream.connect_info()
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bytes)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
