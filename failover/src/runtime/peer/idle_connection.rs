//! A connection to another NameNode on which nothing is sent, and whose end shows that the
//! NameNode's process has exited.
//!
//! The connection of the polls cannot show that reliably. The kernel frees the memory of a killed
//! process before it closes the sockets, which takes seconds for a large heap. A request that
//! arrives meanwhile turns the close into a reset, and a firewall sends resets too.

use std::io;
use std::time::Duration;

use futures_util::FutureExt;
use hadoop_ipc::net::TcpStream;
use tokio::io::AsyncReadExt;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

/// The age at which the connection is replaced, before a firewall forgets it.
const CONNECTION_TTL: Duration = Duration::from_secs(180);

#[derive(Debug, Default)]
pub(super) struct IdleConnection {
    responded: Notify,
    has_hung_up: watch::Sender<bool>,
}

impl IdleConnection {
    /// Records that the NameNode has responded to a poll.
    pub(super) fn note_response(&self) {
        self.responded.notify_one();
    }

    /// Completes if the NameNode has closed the connection, and has not responded since.
    pub(super) async fn hung_up(&self) {
        let _ = self.has_hung_up.subscribe().wait_for(|has_hung_up| *has_hung_up).await;
    }

    /// Opens a connection whenever the NameNode responds and none is open. Never completes.
    pub(super) async fn keep_open<F>(&self, connect: impl Fn() -> F)
    where
        F: Future<Output = io::Result<TcpStream>>,
    {
        loop {
            self.responded.notified().await;
            let Ok(mut stream) = connect().await else { continue };
            self.has_hung_up.send_replace(false);
            if let Ok(Ok(0)) = timeout(CONNECTION_TTL, stream.read(&mut [0])).await {
                self.has_hung_up.send_replace(true);
                // A response from before the close says nothing about a new process.
                self.responded.notified().now_or_never();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn only_an_orderly_close_is_a_hang_up() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, connection) = (listener.local_addr().unwrap(), IdleConnection::default());
        let accept = async || loop {
            connection.note_response();
            if let Ok(accepted) = timeout(Duration::from_millis(10), listener.accept()).await {
                return accepted.unwrap().0;
            }
        };
        let server = async {
            accept().await.set_zero_linger().unwrap();
            let second = accept().await;
            assert!(connection.hung_up().now_or_never().is_none());
            drop(second);
            connection.hung_up().await;
            let _third = accept().await;
            connection.has_hung_up.subscribe().wait_for(|it| !it).await.unwrap();
        };
        tokio::select! {
            () = server => {}
            () = connection.keep_open(|| TcpStream::connect(address)) => unreachable!(),
        }
    }
}
