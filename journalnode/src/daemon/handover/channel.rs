use std::fmt;
use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hadoop_ipc::sasl::ExportedContext;
use hadoop_ipc::server::{CallerState, CarriedProtection, ConnectionState, ExportedConnection};
use journalnode_log::types::{BadJournalId, JournalId};
use rustix::io::retry_on_intr;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::{Deserialize, Serialize};

use crate::journal::{ExportedJournal, SavedState, WriterHandOver};

/// The maximum size of a message, in bytes.
const MAX_MESSAGE_BYTES: usize = 4 * 1024 * 1024;

/// The maximum size of a message's attachment (a partly read request), in bytes.
const MAX_BODY_BYTES: usize = 1024 * 1024 * 1024;

/// The maximum number of descriptors in one message: one per listening socket.
const MAX_DESCRIPTORS: usize = 4;

/// The size of the header, which holds the lengths of the message and its attachment.
const HEAD_BYTES: usize = 8;

/// A blocking channel that carries messages, bytes and descriptors between the two processes, in
/// order.
#[derive(Debug)]
pub(super) struct Channel(UnixStream);

/// A message with its attachment and descriptors.
#[derive(Debug)]
pub(super) struct ReceivedMessage {
    pub(super) message: Message,
    pub(super) body: Vec<u8>,
    pub(super) descriptors: Vec<OwnedFd>,
}

impl Channel {
    pub(super) fn new(stream: UnixStream) -> Self {
        Self(stream)
    }

    pub(super) fn into_stream(self) -> UnixStream {
        self.0
    }

    /// Sends a message without an attachment.
    pub(super) fn send_plain(&self, message: &Message, limit: Duration) -> io::Result<()> {
        self.send(message, &[], &[], limit)
    }

    /// Sends a message. Fails if the peer reads nothing within the timeout.
    pub(super) fn send(
        &self,
        message: &Message,
        body: &[u8],
        descriptors: &[BorrowedFd<'_>],
        limit: Duration,
    ) -> io::Result<()> {
        self.0.set_write_timeout(Some(limit))?;
        let text = serde_json::to_vec(message)?;
        let mut head = [0; HEAD_BYTES];
        head[..4].copy_from_slice(&length(text.len())?);
        head[4..].copy_from_slice(&length(body.len())?);
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(MAX_DESCRIPTORS))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        if !descriptors.is_empty() && !control.push(SendAncillaryMessage::ScmRights(descriptors)) {
            return Err(io::Error::other("too many file descriptors for one hand-over message"));
        }
        // The descriptors are sent with the first byte. After a partial write, the remaining bytes
        // are sent separately.
        let sent = retry_on_intr(|| {
            sendmsg(&self.0, &[IoSlice::new(&head)], &mut control, SendFlags::NOSIGNAL)
        })?;
        (&self.0).write_all(&head[sent..])?;
        (&self.0).write_all(&text)?;
        (&self.0).write_all(body)
    }

    /// Receives the next message. Returns `UnexpectedEof` if the peer has exited.
    pub(super) fn receive(&self, limit: Option<Duration>) -> io::Result<ReceivedMessage> {
        self.0.set_read_timeout(limit)?;
        let mut head = [0; HEAD_BYTES];
        let mut descriptors = Vec::new();
        let read = self.receive_head(&mut head, &mut descriptors)?;
        if read == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        (&self.0).read_exact(&mut head[read..])?;
        let [a, b, c, d, e, f, g, h] = head;
        let text = self.read(u32::from_be_bytes([a, b, c, d]), MAX_MESSAGE_BYTES)?;
        let body = self.read(u32::from_be_bytes([e, f, g, h]), MAX_BODY_BYTES)?;
        Ok(ReceivedMessage { message: serde_json::from_slice(&text)?, body, descriptors })
    }

    fn receive_head(&self, head: &mut [u8], descriptors: &mut Vec<OwnedFd>) -> io::Result<usize> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(MAX_DESCRIPTORS))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let mut parts = [IoSliceMut::new(head)];
        // After a signal, the kernel does not restart a call on a socket that has a timeout.
        let received = retry_on_intr(|| {
            recvmsg(self.0.as_fd(), &mut parts, &mut control, RecvFlags::CMSG_CLOEXEC)
        })?;
        for message in control.drain() {
            if let RecvAncillaryMessage::ScmRights(rights) = message {
                descriptors.extend(rights);
            }
        }
        Ok(received.bytes)
    }

    fn read(&self, length: u32, limit: usize) -> io::Result<Vec<u8>> {
        let length = length as usize;
        if length > limit {
            return Err(io::Error::other(format!(
                "the hand-over message is too long ({length} bytes)"
            )));
        }
        let mut bytes = vec![0; length];
        (&self.0).read_exact(&mut bytes)?;
        Ok(bytes)
    }
}

fn length(bytes: usize) -> io::Result<[u8; 4]> {
    let length =
        u32::try_from(bytes).map_err(|_| io::Error::other("the hand-over message is too long"))?;
    Ok(length.to_be_bytes())
}

/// The messages between the two processes.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// Old to new: the first message, sent with the listening sockets. Every protocol version
    /// starts with this message and keeps these fields.
    Hello {
        /// The version of the messages that follow.
        version: u32,
        /// The RPC address in the configuration of the old process.
        rpc: SocketAddr,
        /// The configured HTTP address, if HTTP is served.
        http: Option<SocketAddr>,
        /// The TCP address of the inspection service in version 0.2. Later versions send `None`.
        inspect: Option<SocketAddr>,
        /// The configured HTTPS address, if HTTPS is served.
        https: Option<SocketAddr>,
        /// Always true. Version 0.2 requires the key.
        protected: bool,
    },
    /// New to old: the new process is ready to receive the journals and connections. Version 0.2
    /// knows the message by this name.
    #[serde(rename = "ReadyForProtected")]
    Ready,
    /// New to old: the new process is exiting, for the given reason.
    Refused(String),
    /// Old to new: a journal, sent with its lock.
    Journal(Box<WireJournal>),
    /// Old to new: a connection, sent with its socket and the bytes already read from it.
    Connection(WireConnection),
    /// Old to new: all journals and connections have been sent.
    End,
    /// New to old: all journals and connections have been received and validated.
    Verified,
    /// Old to new: the new process is now the owner.
    Go,
}

impl Message {
    /// The version of all messages except [`Message::Hello`]. Other versions are rejected.
    pub(super) const VERSION: u32 = 1;
}

/// The state of a connection, excluding its socket and the bytes already read from it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct WireConnection {
    greeted: bool,
    proved: Option<String>,
    caller: Option<WireCaller>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    protection: Option<WireProtection>,
}

/// The SASL protection state of a connection. Bytes that were already unwrapped are appended to the
/// bytes read from the socket.
#[derive(Serialize, Deserialize)]
struct WireProtection {
    /// The exported security context, including its keys, in base64.
    context: String,
    confidential: bool,
    unwrapped_bytes: usize,
}

impl fmt::Debug for WireProtection {
    /// Formats the value without its secret keys.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("WireProtection")
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct WireCaller {
    user: Option<String>,
    protocol: Option<String>,
}

/// The state of a journal as sent during a hand-over, excluding its lock.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct WireJournal {
    id: String,
    directory: PathBuf,
    #[serde(flatten)]
    state: SavedState,
    out_of_step: bool,
    left_whole: bool,
    pub(super) writer: WriterHandOver,
}

impl WireConnection {
    pub(super) fn new(carried: &ConnectionState, protection: Option<&CarriedProtection>) -> Self {
        let caller = carried.caller.clone();
        let caller = caller.map(|CallerState { user, protocol }| WireCaller { user, protocol });
        let protection =
            protection.map(|CarriedProtection { context, undecoded }| WireProtection {
                context: STANDARD.encode(&context.token),
                confidential: context.confidential,
                unwrapped_bytes: undecoded.len(),
            });
        Self { greeted: carried.greeted, proved: carried.proved.clone(), caller, protection }
    }

    /// Rebuilds the connection, or returns the reason why the message is invalid.
    pub(super) fn passed(
        self,
        stream: OwnedFd,
        mut undecoded: Vec<u8>,
    ) -> Result<(ExportedConnection, Option<CarriedProtection>), String> {
        let Self { greeted, proved, caller, protection } = self;
        let caller = caller.map(|WireCaller { user, protocol }| CallerState { user, protocol });
        let protection =
            protection.map(|protection| protection.carried(&mut undecoded)).transpose()?;
        let carried = ConnectionState { greeted, proved, caller, undecoded };
        Ok((ExportedConnection { stream, carried }, protection))
    }
}

impl WireProtection {
    fn carried(self, read: &mut Vec<u8>) -> Result<CarriedProtection, String> {
        let token = STANDARD.decode(self.context).map_err(|error| error.to_string())?;
        let before = read
            .len()
            .checked_sub(self.unwrapped_bytes)
            .ok_or("the buffered data of a connection is truncated")?;
        let undecoded = read.split_off(before);
        let context = ExportedContext { token: token.into(), confidential: self.confidential };
        Ok(CarriedProtection { context, undecoded })
    }
}

impl WireJournal {
    pub(super) fn new(journal: &ExportedJournal, writer: WriterHandOver) -> Self {
        let ExportedJournal { id, directory, memory, segment, out_of_step, left_whole, .. } =
            journal;
        Self {
            id: id.as_str().to_owned(),
            directory: directory.clone(),
            state: SavedState::new(memory, segment.as_ref()),
            out_of_step: *out_of_step,
            left_whole: *left_whole,
            writer,
        }
    }

    pub(super) fn passed(self, lock: OwnedFd) -> Result<ExportedJournal, BadJournalId> {
        let (memory, segment) = self.state.restore();
        Ok(ExportedJournal {
            id: JournalId::new(&self.id)?,
            directory: self.directory,
            memory,
            segment,
            out_of_step: self.out_of_step,
            left_whole: self.left_whole,
            lock,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::TcpListener;

    use super::*;

    const MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);

    fn pair() -> (Channel, Channel) {
        let (one, other) = UnixStream::pair().unwrap();
        (Channel::new(one), Channel::new(other))
    }

    #[test]
    fn each_message_carries_its_own_bytes_and_descriptors() {
        let (from, to) = pair();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let body = vec![7; 3_000_000];
        let sender = std::thread::spawn({
            let listener = listener.try_clone().unwrap();
            let body = body.clone();
            move || {
                from.send_plain(&Message::Ready, MESSAGE_TIMEOUT).unwrap();
                from.send(&Message::Verified, &body, &[listener.as_fd()], MESSAGE_TIMEOUT).unwrap();
                from.send(&Message::Go, &[], &[listener.as_fd(); 4], MESSAGE_TIMEOUT).unwrap();
            }
        });
        let incoming = to.receive(Some(MESSAGE_TIMEOUT)).unwrap();
        assert!(matches!(incoming.message, Message::Ready) && incoming.descriptors.is_empty());
        let mut incoming = to.receive(Some(MESSAGE_TIMEOUT)).unwrap();
        assert!(matches!(incoming.message, Message::Verified) && incoming.body == body);
        let passed = TcpListener::from(incoming.descriptors.remove(0));
        assert_eq!(passed.local_addr().unwrap(), listener.local_addr().unwrap());
        assert_eq!(to.receive(Some(MESSAGE_TIMEOUT)).unwrap().descriptors.len(), 4);
        sender.join().unwrap();
        assert_eq!(to.receive(Some(MESSAGE_TIMEOUT)).unwrap_err().kind(), ErrorKind::UnexpectedEof);
    }

    #[test]
    fn an_implausible_length_is_refused() {
        let (from, to) = pair();
        (&from.0).write_all(&[0xff; HEAD_BYTES]).unwrap();
        assert!(to.receive(Some(MESSAGE_TIMEOUT)).unwrap_err().to_string().contains("too long"));
    }
}
