use std::{
    io::{self, IoSlice, Write},
    net::TcpStream,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant},
};

use bytes::{Buf, BytesMut};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::Mutex,
    time::timeout,
};
use tokio_util::sync::CancellationToken;

use super::RpcMetrics;
use crate::{
    call::Response,
    net::{OwnedReadHalf, OwnedWriteHalf, leave},
    sasl::Wrapper,
};

/// How long the server keeps reading after it has closed its side of a connection. Closing the
/// socket immediately would reset the connection, and the client could lose the last reply.
const LINGER: Duration = Duration::from_millis(500);
const LINGER_BYTES: usize = 1024 * 1024;

/// The sending side of a connection. Each task writes its own reply, one task at a time.
pub(super) struct Writer {
    side: Mutex<Side>,
    closed: CancellationToken,
    purge_interval: Duration,
    metrics: Arc<RpcMetrics>,
}

struct Side {
    /// The write half of the socket; `None` once another process or the call threads own the
    /// connection.
    stream: Option<OwnedWriteHalf>,
    wrapper: Option<Arc<dyn Wrapper>>,
}

impl Writer {
    /// Creates a writer. A failed write cancels `closed`, and cancelling `closed` makes every write
    /// fail.
    pub(super) fn new(
        stream: OwnedWriteHalf,
        closed: CancellationToken,
        purge_interval: Duration,
        metrics: Arc<RpcMetrics>,
    ) -> Self {
        let side = Mutex::new(Side { stream: Some(stream), wrapper: None });
        Self { side, closed, purge_interval, metrics }
    }

    /// Wraps all later replies with SASL protection.
    pub(super) async fn wrap_with(&self, wrapper: Arc<dyn Wrapper>) {
        self.side.lock().await.wrapper = Some(wrapper);
    }

    /// Writes a whole reply, or fails the connection.
    pub(super) async fn send(&self, response: Response) -> io::Result<()> {
        let mut side = self.side.lock().await;
        let written = tokio::select! {
            biased;
            () = self.closed.cancelled() => Err(io::ErrorKind::NotConnected.into()),
            written = timeout(self.purge_interval, side.write(response)) => {
                written.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
            }
        };
        match written {
            Ok(bytes) => {
                self.metrics.sent_bytes.fetch_add(bytes as u64, Relaxed);
                Ok(())
            }
            // The reply may be partly written, so nothing may be sent after it.
            Err(error) => {
                self.closed.cancel();
                Err(error)
            }
        }
    }

    /// Shuts down the sending side of the socket. Data that was already written is still sent.
    pub(super) async fn finish(&self) {
        self.closed.cancel();
        let mut side = self.side.lock().await;
        // The peer may be gone already.
        if let Some(stream) = &mut side.stream {
            let _ = stream.shutdown().await;
        }
    }

    /// Releases the stream without shutting it down, because another process or the call threads
    /// continue to use it.
    pub(super) async fn leave(&self) {
        if let Some(stream) = self.side.lock().await.stream.take() {
            leave(stream);
        }
    }
}

impl Side {
    async fn write(&mut self, response: Response) -> io::Result<usize> {
        let response = match &self.wrapper {
            None => response,
            // Wrap under the lock, because tokens must be sent in the order of their sequence
            // numbers.
            Some(wrapper) => {
                let token = wrapper.wrap(&response.to_bytes()).map_err(io::Error::other)?;
                Response::wrap(token)
            }
        };
        let length = response.len();
        let stream = self.stream.as_mut().ok_or(io::ErrorKind::NotConnected)?;
        stream.write_all_buf(&mut response.into_buf()).await?;
        Ok(length)
    }
}

/// Writes a whole reply to a blocking socket with a short write timeout, or fails the connection.
pub(super) fn write_blocking(
    socket: &mut TcpStream,
    response: &Response,
    closed: &CancellationToken,
    purge_interval: Duration,
) -> io::Result<()> {
    let begun = Instant::now();
    let mut rest = response.clone().into_buf();
    while rest.has_remaining() {
        let mut slices = [IoSlice::new(&[]); 2];
        let filled = rest.chunks_vectored(&mut slices);
        match socket.write_vectored(&slices[..filled]) {
            Ok(written) => rest.advance(written),
            Err(error)
                if is_timeout(&error)
                    && !closed.is_cancelled()
                    && begun.elapsed() < purge_interval => {}
            Err(error) => {
                closed.cancel();
                return Err(error);
            }
        }
    }
    Ok(())
}

/// Whether the error is only a socket timeout or an interruption, which lets the thread check for
/// other events.
pub(super) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted)
}

/// Discards incoming data until the client disconnects, or a time or size limit is reached.
pub(super) async fn linger(mut stream: OwnedReadHalf) {
    let discard = async {
        let mut scratch = BytesMut::with_capacity(8 * 1024);
        let mut left = LINGER_BYTES;
        while let Ok(read @ 1..) = stream.read_buf(&mut scratch).await {
            scratch.clear();
            left = left.saturating_sub(read);
            if left == 0 {
                break;
            }
        }
    };
    let _ = timeout(LINGER, discard).await;
}
