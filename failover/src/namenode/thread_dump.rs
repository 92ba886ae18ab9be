use std::io::{self, ErrorKind};
use std::time::Duration;

use hadoop_conf::HostPort;
use hadoop_ipc::client::Target;
use hadoop_ipc::net::Destination;
use hadoop_peers::web::HttpClient;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::http::uri::InvalidUri;
use hyper::{Response, StatusCode};
use thiserror::Error;
use tokio::time::timeout;
use tracing::{info, warn};

use super::rpc_target;
use crate::settings::ControllerSettings;

/// The maximum size of a thread dump, in bytes. A busy NameNode has thousands of threads.
const MAX_PAGE_BYTES: usize = 4 << 20;

/// A thread dump of a NameNode, from its web server (`/stacks`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThreadDump {
    /// The address of the NameNode's web server (`http-address`).
    pub address: Target,
    /// The timeout for connecting, and for each read of the response
    /// (`dfs.ha.zkfc.nn.http.timeout.ms`). The whole request may take twice as long.
    pub timeout: Duration,
}

/// The reason why a thread dump could not be fetched.
#[derive(Debug, Error)]
pub enum ThreadDumpError {
    /// The connection attempt failed.
    #[error("cannot connect: {0}")]
    Connect(#[from] io::Error),
    /// The complete response did not arrive in time.
    #[error("no response within {0:?}")]
    TimedOut(Duration),
    /// The response is not HTTP, or is incomplete.
    #[error("invalid response: {0}")]
    Http(io::Error),
    /// The host name makes the request invalid.
    #[error("bad request: {0}")]
    Request(#[from] InvalidUri),
    /// The server returned an unexpected HTTP status.
    #[error("the server responded with {0}")]
    Status(StatusCode),
}

impl ThreadDump {
    /// Returns the addresses at which the local NameNode's web server may listen; none if thread dumps
    /// are disabled.
    pub(crate) fn of_local(settings: &ControllerSettings) -> Vec<Self> {
        let Some(timeout) = settings.health.thread_dump_timeout else { return Vec::new() };
        settings
            .local
            .web_addresses()
            .map(|address| Self { address: rpc_target(address), timeout })
            .collect()
    }

    /// Fetches the dump from the first of these servers that accepts a connection, and logs all of it
    /// at INFO. A failure is logged as a warning.
    pub async fn log_first(servers: &[Self]) {
        let mut failure = None;
        for server in servers {
            match server.fetch().await {
                Ok(dump) => {
                    info!("thread dump of the NameNode at {}:", server.address);
                    return dump.lines().for_each(|line| info!("{line}"));
                }
                Err(error) => {
                    let is_there = !matches!(error, ThreadDumpError::Connect(_));
                    if is_there || failure.is_none() {
                        failure = Some((&server.address, error));
                    }
                    if is_there {
                        break;
                    }
                }
            }
        }
        if let Some((address, error)) = failure {
            warn!("cannot fetch the thread dump of the NameNode at {address}: {error}");
        }
    }

    /// Returns the dump, truncated if it is very long.
    pub async fn fetch(&self) -> Result<String, ThreadDumpError> {
        let there = Destination::look_up(&self.address.host, self.address.port).await?;
        let whole = timeout(self.timeout * 2, self.fetch_from(&there)).await;
        whole.unwrap_or(Err(ThreadDumpError::TimedOut(self.timeout * 2)))
    }

    async fn fetch_from(&self, there: &Destination) -> Result<String, ThreadDumpError> {
        let stream = there.connect(self.timeout).await.map_err(|error| match error.kind() {
            ErrorKind::TimedOut => ThreadDumpError::TimedOut(self.timeout),
            _ => ThreadDumpError::Connect(error),
        })?;
        let Target { host, port } = self.address.clone();
        let url = format!("http://{}/stacks", HostPort { host, port }).parse()?;
        let response = self.within(HttpClient::over(stream, self.timeout).get(url)).await?;
        let response = response.map_err(ThreadDumpError::Http)?;
        match response.status() {
            StatusCode::OK => self.body(response).await,
            other => Err(ThreadDumpError::Status(other)),
        }
    }

    async fn body(&self, mut response: Response<Incoming>) -> Result<String, ThreadDumpError> {
        let mut page = Vec::new();
        while let Some(frame) = self.within(response.frame()).await? {
            let frame = frame.map_err(|error| ThreadDumpError::Http(io::Error::other(error)))?;
            if let Ok(data) = frame.into_data() {
                page.extend_from_slice(&data);
            }
            if page.len() > MAX_PAGE_BYTES {
                page.truncate(MAX_PAGE_BYTES);
                page.extend_from_slice(b"\n(truncated)");
                break;
            }
        }
        Ok(String::from_utf8_lossy(&page).into_owned())
    }

    async fn within<T>(&self, step: impl Future<Output = T>) -> Result<T, ThreadDumpError> {
        timeout(self.timeout, step).await.map_err(|_| ThreadDumpError::TimedOut(self.timeout))
    }
}
