//! An accept loop with a connection limit. It is used for all ports except the Hadoop RPC ports,
//! which follow Hadoop's rules for closing connections.

use std::fmt::Debug;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::descriptors::{AcceptFailures, OTHER_PART, connections_in};
use crate::task;

/// The interval at which open connections are asked to free a slot.
const REQUEST_INTERVAL: Duration = Duration::from_millis(100);

/// What happens to a new connection when all slots are taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Overflow {
    /// The new connection waits, and the open connections are [asked](Slot::wanted) to close.
    Wait,
    /// The new connection is closed.
    Close,
}

/// Accepts connections on one port, up to a limit.
#[derive(Debug)]
pub struct Acceptor {
    free: Arc<Semaphore>,
    wanted: Arc<Notify>,
    overflow: Overflow,
    failures: AcceptFailures,
}

/// A permit for one connection. Dropping the slot releases the permit.
#[derive(Debug)]
pub struct Slot {
    _permit: OwnedSemaphorePermit,
    wanted: Arc<Notify>,
}

impl Acceptor {
    /// Allows up to `connections` connections, or fewer if the file descriptor limit is low.
    /// `server` names the server in log messages.
    pub fn new(server: &'static str, connections: usize, overflow: Overflow) -> Self {
        let slots = connections.min(connections_in(OTHER_PART)).min(Semaphore::MAX_PERMITS);
        let free = Arc::new(Semaphore::new(slots));
        Self { free, wanted: Arc::default(), overflow, failures: AcceptFailures::new(server) }
    }

    /// Serves each connection in its own task until `stop` completes. Returns the tasks that are
    /// still running.
    pub async fn run<S, P: Debug, A, T>(
        mut self,
        accept: impl Fn() -> A,
        serve: impl Fn(S, Slot) -> T,
        stop: impl Future<Output = ()>,
    ) -> JoinSet<()>
    where
        A: Future<Output = io::Result<(S, P)>>,
        T: Future<Output = ()> + Send + 'static,
    {
        let (mut stop, mut connections) = (pin!(stop), JoinSet::new());
        loop {
            let (stream, slot) = tokio::select! {
                biased;
                () = &mut stop => return connections,
                Some(_) = connections.join_next() => continue,
                admitted = self.admit(&accept) => admitted,
            };
            connections.spawn(task::in_this_process(serve(stream, slot)));
        }
    }

    async fn admit<S, P: Debug, A>(&mut self, accept: &impl Fn() -> A) -> (S, Slot)
    where
        A: Future<Output = io::Result<(S, P)>>,
    {
        // Only this loop takes slots, so a free slot stays free.
        while self.overflow == Overflow::Wait
            && timeout(REQUEST_INTERVAL, self.free.acquire()).await.is_err()
        {
            self.wanted.notify_waiters();
        }
        loop {
            match accept().await {
                Ok((stream, peer)) => match Arc::clone(&self.free).try_acquire_owned() {
                    Ok(_permit) => return (stream, Slot { _permit, wanted: self.wanted.clone() }),
                    Err(_) => {
                        debug!(
                            "disconnected {peer:?} because the connection limit has been reached"
                        );
                    }
                },
                Err(error) => self.failures.pause(&error).await,
            }
        }
    }
}

impl Slot {
    /// Completes when all slots are taken, but not before this connection has had `time` to send a
    /// request.
    pub async fn wanted(&self, time: Duration) {
        sleep(time).await;
        self.wanted.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    /// Whether a server with a single slot serves a second client.
    async fn is_second_served(overflow: Overflow) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let greet = |mut stream: TcpStream, slot: Slot| async move {
            stream.write_u8(1).await.unwrap();
            slot.wanted(Duration::ZERO).await;
        };
        let mut is_served = false;
        let callers = async {
            let mut first = TcpStream::connect(address).await.unwrap();
            first.read_u8().await.unwrap();
            is_served = TcpStream::connect(address).await.unwrap().read_u8().await.is_ok();
        };
        Acceptor::new("test", 1, overflow).run(|| listener.accept(), greet, callers).await;
        is_served
    }

    #[tokio::test]
    async fn a_connection_without_a_request_is_closed_to_admit_the_next() {
        assert!(is_second_served(Overflow::Wait).await);
    }

    #[tokio::test]
    async fn a_connection_above_the_limit_is_closed() {
        assert!(!is_second_served(Overflow::Close).await);
    }
}
