use std::error::Error;
use std::future::{Ready, ready};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::task::{Context, Poll};
use std::time::Duration;

use hadoop_peers::web::root_cause;
use hadoop_process::logging::without_error_codes;
use hadoop_proto::inspect::v1::inspect_client::InspectClient as Grpc;
use hadoop_proto::inspect::v1::{
    HistoryRequest, HistoryResponse, ListJournalsRequest, ScrubRequest, ScrubResponse,
};
use hyper::Uri;
use hyper_util::rt::TokioIo;
use itertools::Itertools;
use thiserror::Error;
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep};
use tonic::codegen::Service;
use tonic::transport::{Channel, Endpoint};
use tonic::{Response, Status, Streaming};

use super::{InspectOptions, socket};

/// How long to wait for a socket. A daemon creates its socket in the background, and after a reload
/// only once the old process has exited.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// A silent daemon is pinged after this time, and must respond within the same time.
const PING_TIMEOUT: Duration = Duration::from_secs(5);

const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// A client of the local node's inspection service, used by the tools and tests.
#[derive(Debug)]
pub struct InspectClient {
    socket: PathBuf,
    grpc: Grpc<Channel>,
}

impl InspectClient {
    /// Connects to the first socket on which the JournalNode listens.
    pub async fn connect(options: &InspectOptions) -> Result<Self, InspectClientError> {
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let (socket, stream) = loop {
            match open_first(options) {
                Err(_) if Instant::now() < deadline => sleep(RETRY_INTERVAL).await,
                opened => break opened?,
            }
        };
        let endpoint = Endpoint::from_static("http://localhost")
            .http2_keep_alive_interval(PING_TIMEOUT)
            .keep_alive_timeout(PING_TIMEOUT);
        let channel = endpoint.connect_with_connector(OpenedStream(Some(stream))).await;
        let channel = channel.map_err(|error| InspectClientError::lost(socket, &error))?;
        Ok(Self { socket: socket.to_owned(), grpc: Grpc::new(channel) })
    }

    /// Returns the names of the formatted journals that the node has loaded.
    pub async fn journals(&mut self) -> Result<Vec<String>, InspectClientError> {
        let answer = self.grpc.list_journals(ListJournalsRequest {}).await;
        answer.map(|answer| answer.into_inner().journals).map_err(|status| self.failed(&status))
    }

    /// Returns the history of a journal.
    pub async fn history(
        &mut self,
        request: HistoryRequest,
    ) -> Result<HistoryResponse, InspectClientError> {
        let answer = self.grpc.history(request).await;
        answer.map(Response::into_inner).map_err(|status| self.failed(&status))
    }

    /// Checks finalized segments.
    pub async fn scrub(
        &mut self,
        request: ScrubRequest,
    ) -> Result<Streaming<ScrubResponse>, InspectClientError> {
        let answer = self.grpc.scrub(request).await;
        answer.map(Response::into_inner).map_err(|status| self.failed(&status))
    }

    /// Converts the gRPC status of a failed call or an interrupted stream to a client error.
    pub fn failed(&self, status: &Status) -> InspectClientError {
        match status.source() {
            Some(source) => InspectClientError::lost(&self.socket, source),
            None => InspectClientError::Refused(status.message().to_owned()),
        }
    }
}

/// Tries all sockets, because the daemon skips a path that another user has taken.
fn open_first(options: &InspectOptions) -> Result<(&Path, UnixStream), InspectClientError> {
    let mut unusable = None;
    for path in &options.sockets {
        let error = match socket::connect(path, &options.edits_dirs) {
            Ok(stream) => return Ok((path, stream)),
            Err(error) => error,
        };
        let reason = match error.kind() {
            ErrorKind::NotFound | ErrorKind::ConnectionRefused => continue,
            ErrorKind::PermissionDenied => {
                "permission denied; run this command as the JournalNode's user or as root".into()
            }
            _ => without_error_codes(&error.to_string()),
        };
        unusable.get_or_insert(InspectClientError::Unusable { socket: path.clone(), reason });
    }
    Err(unusable.unwrap_or_else(|| InspectClientError::NobodyListens(options.sockets.clone())))
}

/// Gives tonic the one connection whose server has been checked.
struct OpenedStream(Option<UnixStream>);

impl Service<Uri> for OpenedStream {
    type Response = TokioIo<UnixStream>;
    type Error = io::Error;
    type Future = Ready<io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        ready(self.0.take().map(TokioIo::new).ok_or_else(|| ErrorKind::NotConnected.into()))
    }
}

/// An error of the inspection client, with advice for the operator.
#[derive(Debug, Error)]
pub enum InspectClientError {
    /// None of these sockets has a server.
    #[error(
        "nothing is listening on {}: the JournalNode is not running on this host, cannot create its \
         socket, or is Hadoop's JournalNode or an earlier version. Run this command on the \
         JournalNode's host or in its container, with the JournalNode's --config and -D options, \
         and check the JournalNode's log",
        .0.iter().map(|socket| socket.display()).join(" or ")
    )]
    NobodyListens(Vec<PathBuf>),
    /// This user may not open the socket, or does not trust its server.
    #[error("cannot use {socket}: {reason}")]
    Unusable {
        /// The path of the socket.
        socket: PathBuf,
        /// The cause and the remedy.
        reason: String,
    },
    /// The node closed the connection, or stopped responding.
    #[error(
        "lost the connection to {socket}: {reason}; check whether the JournalNode has exited, or is suspended or hung"
    )]
    Lost {
        /// The path of the socket.
        socket: PathBuf,
        /// The cause.
        reason: String,
    },
    /// The node refused the call, for this reason.
    #[error("{0}")]
    Refused(String),
}

impl InspectClientError {
    fn lost(socket: &Path, error: &(dyn Error + 'static)) -> Self {
        let cause = root_cause(error);
        Self::Lost { socket: socket.to_owned(), reason: without_error_codes(&cause.to_string()) }
    }
}
