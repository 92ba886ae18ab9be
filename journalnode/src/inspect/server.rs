//! The server of the inspection service, with its limits.

use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};

use hadoop_process::host::acceptor::{Acceptor, Overflow, Slot};
use hadoop_proto::inspect::v1::inspect_server::InspectServer as Grpc;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::Server;
use tonic::transport::server::{Connected, UdsConnectInfo};
use tracing::{error, info, warn};

use super::limits::{
    DRAIN_TIMEOUT, FIRST_BYTES_TIMEOUT, KEEP_ALIVE_INTERVAL, KEEP_ALIVE_TIMEOUT, MAX_CONNECTIONS,
    MAX_HEADER_BYTES, MAX_REQUEST_BYTES, MAX_STREAMS_PER_CONNECTION, SOCKET_CHECK_INTERVAL,
};
use super::service::InspectService;
use super::socket::{SocketFile, is_admitted};
use super::{InspectContext, InspectOptions};
use crate::node::JournalNode;

const PART: &str = "the inspection service";

type Callers = mpsc::Sender<io::Result<Connection>>;

/// Creates the socket and serves until stopped, then briefly waits for callers to receive pending
/// responses.
pub(crate) async fn serve(
    options: InspectOptions,
    inspected: InspectContext,
    stop: impl Future<Output = ()> + Send,
) {
    let stopping = CancellationToken::new();
    let node = Arc::clone(&inspected.node);
    let service = Grpc::new(InspectService::new(inspected, stopping.clone()))
        .max_decoding_message_size(MAX_REQUEST_BYTES);
    let (callers, accepted) = mpsc::channel(1);
    let serving = async {
        let router = limited().add_service(service);
        let accepted = ReceiverStream::new(accepted);
        let ended = router.serve_with_incoming_shutdown(accepted, stopping.cancelled()).await;
        if let Err(failure) = ended {
            error!("the inspection service failed: {failure}");
        }
        stopping.cancel();
    };
    let mut both =
        pin!(async { tokio::join!(serving, listen(options, &node, callers, &stopping)) });
    tokio::select! {
        _ = &mut both => {}
        () = stop => {
            stopping.cancel();
            // Responses that are still pending after the timeout are dropped.
            let _ = timeout(DRAIN_TIMEOUT, both).await;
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

/// Accepts connections until stopped, and creates the socket again whenever it is missing. A
/// connection is closed if it exceeds the connection limit or sends nothing within a timeout.
/// Neither case blocks other clients.
async fn listen(
    options: InspectOptions,
    node: &JournalNode,
    callers: Callers,
    stopping: &CancellationToken,
) {
    while let Some((file, listener)) = stopping.run_until_cancelled(create(&options, node)).await {
        node.is_inspect_listening.store(true, Relaxed);
        info!("inspection service listening on {}", file.path.display());
        let serve = |stream, slot| accept_connection(stream, slot, callers.clone());
        let until_lost = async {
            stopping.run_until_cancelled(await_loss(&file)).await;
        };
        let acceptor = Acceptor::new("inspection service", MAX_CONNECTIONS, Overflow::Close);
        acceptor.run(|| listener.accept(), serve, until_lost).await;
        node.is_inspect_listening.store(false, Relaxed);
        let _ = spawn_blocking(move || file.remove()).await;
    }
}

/// Creates the socket, and retries until that succeeds. Hadoop's JournalNode has no such socket, so
/// neither a failure nor a hung disk may delay anything else.
async fn create(options: &InspectOptions, node: &JournalNode) -> (SocketFile, UnixListener) {
    let mut logged = None;
    loop {
        let wanted = options.clone();
        let created = spawn_blocking(move || SocketFile::create(&wanted)).await;
        let failure = match created.unwrap_or_else(|panic| Err(panic.to_string())) {
            Ok(created) => {
                node.failed_parts.clear(PART);
                return created;
            }
            Err(failure) => failure,
        };
        if logged.as_ref() != Some(&failure) {
            warn!(
                "the inspection service is unavailable: {failure}. Only `journalnode history` and \
                 `scrub` need the service. Make the parent of the edits directory writable, or set \
                 dfs.journalnode.index.dir to a writable directory. Retrying every \
                 {SOCKET_CHECK_INTERVAL:?}"
            );
        }
        // An operator who cannot provide a writable place turns the index off, and must not be
        // left with an alert that nothing silences.
        if options.index_dir.is_some() {
            node.failed_parts.set(PART, &failure);
        }
        logged = Some(failure);
        sleep(SOCKET_CHECK_INTERVAL).await;
    }
}

/// Waits until another program has removed or replaced the socket.
async fn await_loss(file: &SocketFile) {
    loop {
        sleep(SOCKET_CHECK_INTERVAL).await;
        let checked = file.clone();
        if matches!(spawn_blocking(move || checked.is_in_place()).await, Ok(false)) {
            warn!("the socket {} is gone or inaccessible; creating it again", file.path.display());
            return;
        }
    }
}

async fn accept_connection(stream: UnixStream, slot: Slot, callers: Callers) {
    if is_admitted(&stream)
        && matches!(timeout(FIRST_BYTES_TIMEOUT, stream.readable()).await, Ok(Ok(())))
    {
        let _ = callers.send(Ok(Connection { stream, _slot: slot })).await;
    }
}

/// An accepted connection, which counts towards the connection limit.
struct Connection {
    stream: UnixStream,
    _slot: Slot,
}

impl Connected for Connection {
    type ConnectInfo = UdsConnectInfo;

    fn connect_info(&self) -> UdsConnectInfo {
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
