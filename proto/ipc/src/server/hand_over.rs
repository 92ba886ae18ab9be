use std::io;
use std::sync::Arc;
use std::time::Duration;

use thiserror::Error;
use tokio::time::timeout;
use tracing::warn;

use super::CarriedProtection;
use super::gate::ExportedConnection;
use super::session::Shared;

/// The reason why a server did not halt. It continues to serve.
#[derive(Debug, Error)]
pub enum HaltError {
    /// A call did not finish before the timeout.
    #[error("an RPC call did not finish in time")]
    Busy,
    /// A connection could not be exported.
    #[error("cannot duplicate the file descriptor of a connection: {0}")]
    Socket(io::Error),
}

/// A handle that halts a server so that another process can take over its connections.
#[derive(Clone)]
pub struct HandOverControl {
    pub(super) shared: Arc<Shared>,
}

impl HandOverControl {
    /// Stops accepting connections and reading requests, and waits until all responses have been
    /// sent. Returns the connections to hand over, each with its SASL protection. If a call is still
    /// running after the timeout, the server resumes serving.
    ///
    /// If a client has not read its replies by the timeout, its connection is closed.
    pub async fn halt(
        &self,
        drain_timeout: Duration,
    ) -> Result<Vec<(ExportedConnection, Option<CarriedProtection>)>, HaltError> {
        let gate = &self.shared.gate;
        gate.halt();
        let sessions = || self.shared.sessions().keys().copied().collect();
        if timeout(drain_timeout, gate.all_parked(sessions)).await.is_err() {
            if !self.shared.limits.is_unused() {
                self.resume();
                return Err(HaltError::Busy);
            }
            self.close_unparked();
        }
        gate.take_connections().map_err(|error| {
            self.resume();
            HaltError::Socket(error)
        })
    }

    /// Resumes accepting connections and reading requests.
    pub fn resume(&self) {
        self.shared.gate.serve();
    }

    /// Stops the server without notifying its clients, because another process now serves them.
    pub fn leave(&self) {
        self.shared.gate.leave();
    }

    fn close_unparked(&self) {
        let sessions = self.shared.sessions();
        let unparked = sessions.iter().filter(|(id, _)| !self.shared.gate.is_parked(**id));
        for (_, state) in unparked {
            warn!("closing the connection of a client that is not reading its responses");
            state.closed.cancel();
        }
    }
}
