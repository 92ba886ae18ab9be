use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use hadoop_ipc::server::{CarriedProtection, ExportedConnection, Server};
use tokio::io::AsyncReadExt;
use tokio::task::spawn_blocking;
use tracing::warn;

use super::channel::{Channel, Message, ReceivedMessage, WireJournal};
use super::{Addresses, HandOverError, PREDECESSOR, Sockets};
use crate::node::JournalNode;

/// The timeout for a message from the old process. The old process's own timeouts are shorter.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// The previous process, before its first message has been received.
#[derive(Debug)]
pub struct Predecessor(Channel);

/// The previous process, after its first message was received.
#[derive(Debug)]
pub(crate) struct GreetedPredecessor {
    channel: Channel,
}

impl Predecessor {
    /// Returns the process that started this process for a hand-over, if any. The predecessor is
    /// detected through standard input even if it has already exited, in which case this process
    /// must not serve.
    pub fn of_process() -> io::Result<Option<Self>> {
        if std::env::var_os(PREDECESSOR).is_none() {
            return Ok(None);
        }
        let stream = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
        // Child processes inherit the variable, but not the channel.
        if !stream.local_addr().is_ok_and(|address| address.is_unnamed()) {
            return Ok(None);
        }
        rustix::stdio::dup2_stdin(File::open("/dev/null")?)?;
        Ok(Some(Self(Channel::new(stream))))
    }

    /// Waits for the predecessor's first message, which carries the listening sockets.
    pub(crate) async fn greeted(self) -> Result<(GreetedPredecessor, Sockets), HandOverError> {
        let (channel, incoming) = receive(self.0).await?;
        let ReceivedMessage { message, mut descriptors, .. } = incoming;
        let Message::Hello { version, rpc, http, inspect, https, .. } = message else {
            let why = "the first message from the running process was not Hello";
            return Err(refuse(channel, why.to_owned()).await);
        };
        if version != Message::VERSION {
            let ours = Message::VERSION;
            let why = format!(
                "the running process uses hand-over protocol version {version}, but this binary \
                 uses version {ours}; restart the JournalNode instead (systemctl restart)"
            );
            return Err(refuse(channel, why).await);
        }
        // The sockets are sent by position, and that of the inspection port precedes that of HTTPS.
        let inspect_position = 1 + usize::from(http.is_some());
        if inspect.is_some() && inspect_position < descriptors.len() {
            drop(descriptors.remove(inspect_position));
        }
        let addresses = Addresses { rpc, http, https };
        let standby = GreetedPredecessor { channel };
        Ok((standby, Sockets::new(&addresses, descriptors)))
    }
}

impl GreetedPredecessor {
    /// Reports the reason why this process cannot take over.
    pub(crate) async fn refuse(self, why: String) -> HandOverError {
        refuse(self.channel, why).await
    }

    /// Receives the journals and the connections, and acknowledges them to the old process. When
    /// this function returns, this process owns them.
    ///
    /// Nothing is modified until ownership has been transferred. This process also takes ownership
    /// if the old process exits in the middle of the hand-over. The old process must have been
    /// killed in that case, because it always kills this process before it resumes serving.
    pub(crate) async fn take_over(
        self,
        node: &JournalNode,
        server: &Server,
    ) -> Result<UnixStream, HandOverError> {
        let channel = send_plain(self.channel, Message::Ready).await?;
        let (channel, connections) = match take_all(channel, node).await? {
            Ok(taken) => taken,
            Err((channel, why)) => return Err(refuse(channel, why).await),
        };
        let channel = send_plain(channel, Message::Verified).await?;
        let channel = await_go(channel).await?;
        for journal in node.loaded() {
            journal.take_ownership().await;
        }
        // Adopt the connections only after ownership has been transferred, because reading or
        // closing a connection affects both processes.
        for (connection, protection) in connections {
            let resumed = match protection {
                Some(protection) => server.resume_protected(connection, protection),
                None => server.resume_connection(connection),
            };
            if let Err(error) = resumed {
                // Usually the client has just disconnected.
                warn!("cannot take over a connection: {error}");
            }
        }
        Ok(channel.into_stream())
    }
}

/// Waits until the process at the other end has exited.
pub(crate) async fn gone(stream: UnixStream) {
    let ended = async {
        stream.set_nonblocking(true)?;
        let mut stream = tokio::net::UnixStream::from_std(stream)?;
        stream.read(&mut [0]).await
    };
    if let Err(error) = ended.await {
        warn!("the previous process may still be running: {error}");
    }
}

type Connections = Vec<(ExportedConnection, Option<CarriedProtection>)>;
type Taken = Result<(Channel, Connections), (Channel, String)>;

async fn take_all(mut channel: Channel, node: &JournalNode) -> Result<Taken, HandOverError> {
    let mut connections = Vec::new();
    loop {
        let incoming;
        (channel, incoming) = receive(channel).await?;
        let ReceivedMessage { message, body, mut descriptors } = incoming;
        let taken = match (message, descriptors.pop()) {
            (Message::Journal(journal), Some(lock)) => resume_journal(node, *journal, lock),
            (Message::Connection(connection), Some(stream)) => {
                connection.passed(stream, body).map(|passed| connections.push(passed))
            }
            (Message::End, _) => return Ok(Ok((channel, connections))),
            (other, _) => Err(format!("unexpected hand-over message {other:?}")),
        };
        if let Err(why) = taken {
            return Ok(Err((channel, why)));
        }
    }
}

async fn await_go(channel: Channel) -> Result<Channel, HandOverError> {
    let received = spawn_blocking(move || {
        let received = channel.receive(None);
        (channel, received)
    });
    let (channel, received) = received.await.map_err(io::Error::other)?;
    match received {
        Ok(ReceivedMessage { message: Message::Go, .. }) => Ok(channel),
        Ok(incoming) => Err(HandOverError::Language(format!("{:?}", incoming.message))),
        Err(error) if is_gone(&error) => {
            warn!("the previous process was killed during the hand-over; taking over now");
            Ok(channel)
        }
        Err(error) => Err(error.into()),
    }
}

fn is_gone(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset)
}

async fn receive(channel: Channel) -> Result<(Channel, ReceivedMessage), HandOverError> {
    let received = spawn_blocking(move || {
        let received = channel.receive(Some(MESSAGE_TIMEOUT));
        received.map(|incoming| (channel, incoming))
    });
    let received = received.await.map_err(io::Error::other)?;
    received.map_err(HandOverError::Channel)
}

async fn send_plain(channel: Channel, message: Message) -> Result<Channel, HandOverError> {
    let sent =
        spawn_blocking(move || channel.send_plain(&message, MESSAGE_TIMEOUT).map(|()| channel));
    Ok(sent.await.map_err(io::Error::other)??)
}

async fn refuse(channel: Channel, why: String) -> HandOverError {
    // If the message is lost, the old process still detects the exit of this process.
    let _ = send_plain(channel, Message::Refused(why.clone())).await;
    HandOverError::Refused(why)
}

fn resume_journal(node: &JournalNode, journal: WireJournal, lock: OwnedFd) -> Result<(), String> {
    let writer = journal.writer.clone();
    let passed = journal.passed(lock).map_err(|error| error.to_string())?;
    let id = passed.id.clone();
    node.resume(passed).map_err(|error| format!("journal {id}: {error}"))?;
    if let Some(journal) = node.loaded_by_name(id.as_str()) {
        journal.import_writer(writer);
    }
    Ok(())
}
