use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::mem;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use futures_util::stream;
use hadoop_ipc::net::{SendFile, TcpStream};
use journalnode_log::storage::OpenedSegment;
use journalnode_log::storage::disk::DiskFile;
use journalnode_log::throttle::Throttle;
use parking_lot::{Mutex, MutexGuard};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::sleep;
use tracing::warn;

use crate::http::transfer_limits::TransferLimits;
use crate::journal::Blocking;

/// The buffer size for a transfer that has no permit to be fast.
const SMALL_PIECE_BYTES: usize = 32 << 10;

/// The buffer size for one transfer. Each chunk requires two thread switches, which dominated the
/// transfer cost with 64 KiB chunks.
const PIECE_BYTES: usize = 512 << 10;

/// The padding at the end of an in-progress segment.
const PADDING: u8 = 0xff;

/// A segment that is being sent. It is read in chunks as the client receives it, and reading stops
/// if the client disconnects.
pub(super) struct Transfer {
    name: String,
    padded: bool,
    file: Arc<dyn DiskFile>,
    /// The queue of file ranges for zero-copy sending, if the connection supports it.
    sent: Option<FileQueue>,
    offset: u64,
    remaining: u64,
    /// The buffer of the previous chunk. It can be reused once the client has received the whole
    /// chunk.
    buffer: BytesMut,
    throttle: Option<Throttle>,
    limits: Arc<TransferLimits>,
    /// The permit for a fast transfer.
    turn: Option<OwnedSemaphorePermit>,
    blocking: Blocking,
}

impl Transfer {
    /// Sends the file's current content, starting at `offset`. The file may grow during the
    /// transfer.
    pub(super) fn new(
        segment: OpenedSegment,
        offset: u64,
        sent: Option<FileQueue>,
        bandwidth: Option<u64>,
        limits: Arc<TransferLimits>,
        blocking: Blocking,
    ) -> Self {
        Self {
            padded: segment.is_in_progress,
            name: segment.name,
            file: segment.file.into(),
            sent,
            offset,
            remaining: segment.len - offset,
            buffer: BytesMut::new(),
            throttle: bandwidth.map(|rate| Throttle::new(rate, Instant::now())),
            limits,
            turn: None,
            blocking,
        }
    }

    pub(super) fn into_body(self) -> Body {
        Body::from_stream(stream::try_unfold(self, Self::next_piece))
    }

    async fn next_piece(mut self) -> io::Result<Option<(Bytes, Self)>> {
        if self.remaining == 0 {
            return Ok(None);
        }
        if self.turn.is_none() {
            self.turn = Arc::clone(&self.limits.fast).try_acquire_owned().ok();
        }
        let piece = match &self.sent {
            Some(sent)
                if self.turn.is_some() && !self.padded && self.file.descriptor().is_some() =>
            {
                let length = self.piece_bytes(MAX_PIECE_BYTES);
                sent.push(Arc::clone(&self.file), self.offset, length)
            }
            _ => self.read_piece().await.inspect_err(|error| {
                warn!("the transfer of {} failed at byte {}: {error}", self.name, self.offset);
            })?,
        };
        self.offset += piece.len() as u64;
        self.remaining -= piece.len() as u64;
        if let Some(throttle) = &mut self.throttle {
            sleep(throttle.sent(piece.len(), Instant::now())).await;
        }
        Ok(Some((piece, self)))
    }

    /// Returns the length of the next chunk, which is at most `most` bytes.
    fn piece_bytes(&self, most: usize) -> usize {
        let most = self.throttle.as_ref().map_or(most, |throttle| throttle.piece_bytes().min(most));
        most.min(usize::try_from(self.remaining).unwrap_or(usize::MAX))
    }

    async fn read_piece(&mut self) -> io::Result<Bytes> {
        let (wanted, permit) = match self.turn {
            Some(_) => (self.piece_bytes(PIECE_BYTES), None),
            None => {
                let permit = Arc::clone(&self.limits.small_reads).acquire_owned().await.ok();
                (self.piece_bytes(SMALL_PIECE_BYTES), permit)
            }
        };
        let (file, offset) = (Arc::clone(&self.file), self.offset);
        let mut buffer = mem::take(&mut self.buffer);
        let read = self.blocking.run_apart(move || {
            let _permit = permit;
            buffer.resize(wanted, 0);
            let length = file.read_at(&mut buffer, offset).map_err(io::Error::other)?;
            buffer.truncate(length);
            Ok::<_, io::Error>(buffer)
        });
        let mut buffer = read.await.map_err(io::Error::other)??;
        if buffer.is_empty() {
            if !self.padded {
                // The content length has already been sent, so closing the connection is the only
                // way to report the error.
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            // The segment was finalized and truncated during the transfer. The content length
            // included the padding, and Hadoop's clients start over if they receive fewer bytes.
            buffer.resize(wanted, PADDING);
        }
        let piece = buffer.split().freeze();
        self.buffer = buffer;
        Ok(piece)
    }
}

/// The maximum size of each chunk in which a file is sent, in bytes.
pub(super) const MAX_PIECE_BYTES: usize = 256 << 10;

/// A placeholder for the bytes of a file: hyper counts and frames it, but it is never read, so it
/// takes no memory.
static STAND_IN: [u8; MAX_PIECE_BYTES] = [0; MAX_PIECE_BYTES];

/// The file ranges that a connection has to send, in the order of their placeholders in the
/// response body. The kernel sends them from the page cache without copying them into this process.
#[derive(Clone, Debug, Default)]
pub(in crate::http) struct FileQueue(Arc<Mutex<VecDeque<Piece>>>);

#[derive(Debug)]
struct Piece {
    file: Arc<dyn DiskFile>,
    offset: u64,
    left_bytes: usize,
}

impl FileQueue {
    /// Queues a file range and returns its placeholder for the response body.
    pub(super) fn push(&self, file: Arc<dyn DiskFile>, offset: u64, len_bytes: usize) -> Bytes {
        let left_bytes = len_bytes.min(MAX_PIECE_BYTES);
        self.pieces().push_back(Piece { file, offset, left_bytes });
        Bytes::from_static(&STAND_IN[..left_bytes])
    }

    /// Whether `slice` is a placeholder for a file range.
    pub(in crate::http) fn is_stand_in(slice: &IoSlice<'_>) -> bool {
        STAND_IN.as_ptr_range().contains(&slice.as_ptr())
    }

    /// Sends all or part of the file range that the next placeholder represents.
    pub(in crate::http) fn poll_send(
        &self,
        socket: &impl SendFile,
        cx: &mut Context<'_>,
        blocking: Blocking,
    ) -> Poll<io::Result<usize>> {
        loop {
            ready!(socket.poll_room(cx))?;
            let mut pieces = self.pieces();
            let Some(piece) = pieces.front_mut() else {
                return Poll::Ready(Err(io::ErrorKind::InvalidInput.into()));
            };
            match blocking.run(|| piece.send(socket)) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                // The content length has already been sent, so closing the connection is the only
                // way to report the error.
                Ok(0) => return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
                sent => {
                    pieces.pop_front_if(|piece| piece.left_bytes == 0);
                    return Poll::Ready(sent);
                }
            }
        }
    }

    fn pieces(&self) -> MutexGuard<'_, VecDeque<Piece>> {
        self.0.lock()
    }
}

impl Piece {
    fn send(&mut self, socket: &impl SendFile) -> io::Result<usize> {
        let file = self.file.descriptor().ok_or(io::ErrorKind::Unsupported)?;
        let sent = socket.try_send_file(file, &mut self.offset, self.left_bytes)?;
        self.left_bytes -= sent;
        Ok(sent)
    }
}

/// A socket that replaces placeholders in its output with the file data that they represent.
pub(in crate::http) struct FileSocket {
    stream: TcpStream,
    files: FileQueue,
    blocking: Blocking,
}

impl FileSocket {
    pub(in crate::http) fn new(stream: TcpStream, files: FileQueue, blocking: Blocking) -> Self {
        Self { stream, files, blocking }
    }
}

impl AsyncRead for FileSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for FileSocket {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let before = slices.iter().take_while(|slice| !FileQueue::is_stand_in(slice)).count();
        if before == 0 && !slices.is_empty() {
            return self.files.poll_send(&self.stream, cx, self.blocking);
        }
        Pin::new(&mut self.stream).poll_write_vectored(cx, &slices[..before])
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
