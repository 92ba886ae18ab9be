use std::io::{self, ErrorKind};
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout};
use tokio_util::codec::{Framed, LengthDelimitedCodec};

use super::operation::{code, fault};
use super::record::{Fields, Record};
use crate::zookeeper::LockError;

/// The maximum length of a response, in bytes. The servers have their own limit, `jute.maxbuffer`,
/// which is 1 MiB by default.
const MAX_RESPONSE_BYTES: usize = 64 << 20;
/// The fixed request IDs (xids) of ZooKeeper's Java client. Some of them have a special meaning to
/// the servers.
pub(super) mod xid {
    pub(in super::super) const NOTICE: i32 = -1;
    pub(in super::super) const PING: i32 = -2;
    pub(in super::super) const AUTH: i32 = -4;
    pub(in super::super) const SET_WATCHES: i32 = -8;
    pub(in super::super) const FIRST: i32 = 1;
}

/// The transport of a connection: TCP, or TLS over TCP.
pub(in crate::zookeeper) trait Transport:
    AsyncRead + AsyncWrite + Send + Unpin
{
}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// The reason why the session cannot use a server.
#[derive(Debug, thiserror::Error)]
pub(in crate::zookeeper) enum ServerRefusal {
    /// The server is unreachable, or is not serving requests.
    #[error("{0}")]
    Connection(#[from] io::Error),
    /// The login failed, but it may succeed on another server or at a later time.
    #[error("{0}")]
    Login(LockError),
    /// The failure is permanent, because every server would refuse the session.
    #[error("{0}")]
    Final(LockError),
}

/// A connection to one server.
pub(in crate::zookeeper) struct Connection {
    frames: Framed<Box<dyn Transport>, LengthDelimitedCodec>,
    /// The read timeout: the maximum time without a message from the server.
    read_timeout: Duration,
    pub(super) sent: Instant,
    pub(super) received: Instant,
}

/// A message from a server: the response to a request, or the event of a watch.
pub(super) struct ServerMessage {
    /// The ID of the request.
    pub(super) xid: i32,
    /// The last transaction that the server had seen; 0 or less if it is not reported.
    pub(super) zxid: i64,
    pub(super) error: i32,
    pub(super) fields: Fields,
}

impl Connection {
    pub(super) fn new(transport: Box<dyn Transport>, read_timeout: Duration) -> Self {
        let codec =
            LengthDelimitedCodec::builder().max_frame_length(MAX_RESPONSE_BYTES).new_codec();
        let now = Instant::now();
        Self { frames: Framed::new(transport, codec), read_timeout, sent: now, received: now }
    }

    pub(super) fn set_read_timeout(&mut self, read_timeout: Duration) {
        self.read_timeout = read_timeout;
    }

    pub(super) async fn send(&mut self, record: Record) -> io::Result<()> {
        let sent = timeout(self.read_timeout, self.frames.send(record.finish())).await;
        sent.map_err(|_| self.silence())??;
        self.sent = Instant::now();
        Ok(())
    }

    pub(super) async fn request(
        &mut self,
        xid: i32,
        operation: i32,
        body: &Record,
    ) -> io::Result<()> {
        self.send(Record::default().int(xid).int(operation).record(body)).await
    }

    /// Returns the next record. This method is cancel safe: no data is lost if the future is
    /// dropped.
    pub(super) async fn record(&mut self) -> io::Result<Fields> {
        let frame = self.frames.next().await;
        let frame = frame.ok_or_else(|| {
            io::Error::new(ErrorKind::UnexpectedEof, "the server closed the connection")
        })?;
        self.received = Instant::now();
        Ok(Fields(frame?.freeze()))
    }

    pub(super) async fn answer(&mut self) -> io::Result<ServerMessage> {
        let mut fields = self.record().await?;
        Ok(ServerMessage { xid: fields.int()?, zxid: fields.long()?, error: fields.int()?, fields })
    }

    /// Sends a request and waits for its response. No other request may be pending.
    pub(super) async fn round_trip(
        &mut self,
        xid: i32,
        operation: i32,
        body: &Record,
    ) -> Result<Fields, ServerRefusal> {
        self.request(xid, operation, body).await?;
        let answer =
            timeout(self.read_timeout, self.answer()).await.map_err(|_| self.silence())??;
        match answer.error {
            0 => Ok(answer.fields),
            fault::AUTH_FAILED | fault::LOGIN_REQUIRED => {
                Err(ServerRefusal::Final(LockError::AuthFailed))
            }
            error => Err(io::Error::other(fault::of_code(error)).into()),
        }
    }

    /// Sends a SASL token to the server and returns the server's token, or `None` if it sent no
    /// token.
    pub(in crate::zookeeper) async fn log_in(
        &mut self,
        token: &[u8],
    ) -> Result<Option<bytes::Bytes>, ServerRefusal> {
        match self.round_trip(xid::FIRST, code::SASL, &Record::default().bytes(token)).await {
            Ok(mut answer) => Ok(answer.bytes()?),
            // ZooKeeper 3.4 refuses a login by closing the connection. A server that is shutting
            // down may also close it.
            Err(ServerRefusal::Connection(error))
                if matches!(
                    error.kind(),
                    ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset
                ) =>
            {
                Err(ServerRefusal::Login(LockError::AuthFailed))
            }
            Err(refusal) => Err(refusal),
        }
    }

    pub(super) fn silence(&self) -> io::Error {
        let text = format!("the server has not responded for {:.1?}", self.received.elapsed());
        io::Error::new(ErrorKind::TimedOut, text)
    }
}
