use std::error::Error;
use std::io;
use std::iter::successors;
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_health::web::root_cause;
use hadoop_proto::inspect::v1::inspect_client::InspectClient as Grpc;
use hadoop_proto::inspect::v1::{
    HistoryRequest, HistoryResponse, ScrubRequest, ScrubResponse, StatusRequest, StatusResponse,
    WatchRequest,
};
use thiserror::Error;
use tonic::transport::{Channel, ClientTlsConfig, Endpoint};
use tonic::{Code, Status, Streaming};

use super::limits::{KEEP_ALIVE_INTERVAL, KEEP_ALIVE_TIMEOUT, MAX_ANSWER_BYTES};
use super::options::Pem;
use super::{InspectError, TlsFiles};

/// Time limit for connecting to a node.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The flow control window of a stream. It limits how much data is sent to a client that has
/// stopped reading.
const WINDOW_BYTES: u32 = 256 << 10;

/// A client of a node's inspection service, used by the tools and tests.
#[derive(Debug)]
pub struct InspectClient {
    node: HostPort,
    grpc: Grpc<Channel>,
}

impl InspectClient {
    /// Connects to a node, using mutual TLS if `tls` is given.
    pub async fn connect(
        node: &HostPort,
        tls: Option<&TlsFiles>,
    ) -> Result<Self, InspectClientError> {
        let failed = |error| InspectClientError::of_connection(node, &error);
        let endpoint = endpoint(node, tls)?;
        let channel = endpoint.connect().await.map_err(failed)?;
        let grpc = Grpc::new(channel).max_decoding_message_size(MAX_ANSWER_BYTES);
        Ok(Self { node: node.clone(), grpc })
    }

    /// Returns the current status of the node.
    pub async fn status(&mut self) -> Result<StatusResponse, InspectClientError> {
        let answer = self.grpc.status(StatusRequest {}).await;
        answer.map(tonic::Response::into_inner).map_err(|status| self.failed("status", &status))
    }

    /// Subscribes to the node's status, which the server sends again after each change.
    pub async fn watch(
        &mut self,
        request: WatchRequest,
    ) -> Result<Streaming<StatusResponse>, InspectClientError> {
        let answer = self.grpc.watch(request).await;
        answer.map(tonic::Response::into_inner).map_err(|status| self.failed("watch", &status))
    }

    /// Returns the history of a journal.
    pub async fn history(
        &mut self,
        request: HistoryRequest,
    ) -> Result<HistoryResponse, InspectClientError> {
        let answer = self.grpc.history(request).await;
        answer.map(tonic::Response::into_inner).map_err(|status| self.failed("history", &status))
    }

    /// Checks finalized segments.
    pub async fn scrub(
        &mut self,
        request: ScrubRequest,
    ) -> Result<Streaming<ScrubResponse>, InspectClientError> {
        let answer = self.grpc.scrub(request).await;
        answer.map(tonic::Response::into_inner).map_err(|status| self.failed("scrub", &status))
    }

    /// Converts the gRPC status of a failed call or an interrupted stream to a client error.
    pub fn failed(&self, call: &'static str, status: &Status) -> InspectClientError {
        InspectClientError::of_status(&self.node, call, status)
    }
}

fn endpoint(node: &HostPort, tls: Option<&TlsFiles>) -> Result<Endpoint, InspectClientError> {
    let failed = |error| InspectClientError::of_connection(node, &error);
    let scheme = if tls.is_some() { "https" } else { "http" };
    let endpoint = Endpoint::from_shared(format!("{scheme}://{node}")).map_err(failed)?;
    let endpoint = endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .initial_stream_window_size(WINDOW_BYTES)
        .initial_connection_window_size(WINDOW_BYTES)
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT);
    let Some(files) = tls else { return Ok(endpoint) };
    let Pem { identity, authorities } = Pem::read(files)?;
    let tls = ClientTlsConfig::new().identity(identity).ca_certificate(authorities);
    endpoint.tls_config(tls).map_err(|error| InspectClientError::Tls {
        node: node.clone(),
        reason: root_cause(&error).to_string(),
    })
}

/// An error of the inspection client, with advice for the operator.
#[derive(Debug, Error)]
pub enum InspectClientError {
    /// The port is closed.
    #[error(
        "nothing is listening on {node}: the JournalNode is not running, its inspection service is \
         disabled or uses a different address (dfs.journalnode.inspect-address), or it is Hadoop's \
         JournalNode, which has no such service"
    )]
    NobodyListens {
        /// The address of the node.
        node: HostPort,
    },
    /// The node is unreachable, or the connection was lost.
    #[error("cannot reach {node}: {reason}")]
    Unreachable {
        /// The address of the node.
        node: HostPort,
        /// The cause.
        reason: String,
    },
    /// The node closed the connection.
    #[error(
        "{node} closed the connection ({reason}): either the JournalNode has stopped, or it \
         requires TLS with a client certificate that it trusts \
         (dfs.journalnode.inspect.tls.certificate, .key, .client-ca)"
    )]
    HungUp {
        /// The address of the node.
        node: HostPort,
        /// The cause.
        reason: String,
    },
    /// TLS authentication failed, because the client or the node rejected the other's certificate.
    #[error(
        "TLS authentication between this tool and {node} failed: {reason}; each side needs a \
         certificate from a CA that the other side trusts \
         (dfs.journalnode.inspect.tls.certificate, .key, .client-ca)"
    )]
    Tls {
        /// The address of the node.
        node: HostPort,
        /// The error reported by TLS.
        reason: String,
    },
    /// The client's certificate files are invalid.
    #[error(transparent)]
    Identity(#[from] InspectError),
    /// The node does not support the call.
    #[error("{node} does not support {call}, because it runs an older version than this tool")]
    Older {
        /// The address of the node.
        node: HostPort,
        /// The unsupported call.
        call: &'static str,
    },
    /// The node refused the call.
    #[error("{node}: {reason}")]
    Refused {
        /// The address of the node.
        node: HostPort,
        /// The reason that the node gave.
        reason: String,
    },
}

impl InspectClientError {
    pub(super) fn of_connection(node: &HostPort, error: &(dyn Error + 'static)) -> Self {
        let node = node.clone();
        let reason = root_cause(error).to_string();
        let causes = || successors(Some(error), |&error| error.source());
        match causes().find_map(io_kind) {
            Some(io::ErrorKind::ConnectionRefused) => Self::NobodyListens { node },
            Some(io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset) => {
                Self::HungUp { node, reason }
            }
            // `tokio-rustls` gives this kind to every TLS error, and `h2` keeps only the kind.
            Some(io::ErrorKind::InvalidData) => Self::Tls { node, reason },
            _ if causes().any(is_hang_up) => Self::HungUp { node, reason },
            _ => Self::Unreachable { node, reason },
        }
    }

    pub(super) fn of_status(node: &HostPort, call: &'static str, status: &Status) -> Self {
        if let Some(source) = status.source() {
            return Self::of_connection(node, source);
        }
        let node = node.clone();
        match status.code() {
            Code::Unimplemented => Self::Older { node, call },
            Code::Unavailable => Self::Unreachable { node, reason: status.message().to_owned() },
            _ => Self::Refused { node, reason: status.message().to_owned() },
        }
    }
}

/// An `h2::Error` does not name its I/O error as its source.
fn io_kind(error: &(dyn Error + 'static)) -> Option<io::ErrorKind> {
    let inner = error.downcast_ref::<h2::Error>().and_then(h2::Error::get_io);
    inner.or_else(|| error.downcast_ref()).map(io::Error::kind)
}

/// Whether the node has closed the connection. If it requires TLS, its alert reads as an HTTP/2 frame
/// that is too large.
fn is_hang_up(error: &(dyn Error + 'static)) -> bool {
    let reason = error.downcast_ref::<h2::Error>().and_then(h2::Error::reason);
    let http = error.downcast_ref::<hyper::Error>();
    reason == Some(h2::Reason::FRAME_SIZE_ERROR)
        || http.is_some_and(|error| error.is_canceled() || error.is_closed())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node() -> HostPort {
        HostPort { host: "jn1".to_owned(), port: 8486 }
    }

    fn of(error: io::Error) -> String {
        InspectClientError::of_connection(&node(), &error).to_string()
    }

    #[test]
    fn each_failure_says_what_to_do() {
        let refused = of(io::ErrorKind::ConnectionRefused.into());
        assert!(refused.contains("jn1:8486") && refused.contains("inspect-address"), "{refused}");
        let alert = of(io::Error::new(
            io::ErrorKind::InvalidData,
            "received fatal alert: CertificateRequired",
        ));
        assert!(alert.contains("CertificateRequired") && alert.contains("client-ca"), "{alert}");
        let frame = h2::Error::from(h2::Reason::FRAME_SIZE_ERROR);
        let frame = InspectClientError::of_connection(&node(), &frame).to_string();
        assert!(frame.contains("it requires TLS"), "{frame}");
        assert!(of(io::Error::other("no host TLS-certificates")).starts_with("cannot reach"));
        assert!(of(io::Error::other("no route")).starts_with("cannot reach jn1:8486: no route"));
    }

    #[test]
    fn an_unimplemented_call_is_reported_as_an_older_node() {
        let error = |status| InspectClientError::of_status(&node(), "history", &status).to_string();
        assert!(
            error(Status::unimplemented(""))
                .contains("does not support history, because it runs an older")
        );
        assert_eq!(error(Status::not_found("no such journal")), "jn1:8486: no such journal");
    }
}
