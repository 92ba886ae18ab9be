//! A server's side of a connection, which only relays frames between the client and the leader.

use std::net::IpAddr;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use hadoop_ipc::net::TcpStream;
use tokio::sync::mpsc;
use tokio_util::codec::{Framed, LengthDelimitedCodec};

use super::SimulatedEnsemble;

/// Runs until the client or the ensemble closes the connection.
pub(super) async fn relay(ensemble: &SimulatedEnsemble, stream: TcpStream, host: IpAddr) {
    let (sender, mut outbox) = mpsc::unbounded_channel();
    let Some(id) = ensemble.state().accept(host, sender) else { return };
    let forward = |frame: Option<Bytes>| {
        ensemble.state().inbox.push((id, frame));
        ensemble.leader.notify_one();
    };
    // The option only affects latency.
    let _ = stream.set_nodelay(true);
    let mut frames = Framed::new(stream, LengthDelimitedCodec::new());
    loop {
        tokio::select! {
            biased;
            frame = outbox.recv() => {
                let Some(frame) = frame else { break };
                if frames.send(frame).await.is_err() {
                    break;
                }
            }
            frame = frames.next() => {
                let Some(Ok(frame)) = frame else { break };
                forward(Some(frame.freeze()));
            }
        }
    }
    forward(None);
}
