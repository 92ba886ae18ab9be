use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use axum::http::header::X_FRAME_OPTIONS;
use axum::http::{HeaderName, HeaderValue};
use hadoop_conf::{ConfError, Configuration, Fallbacks};
use hadoop_ipc::kerberos::Login;
use hadoop_ipc::server::RpcMetrics;
use hadoop_security::GroupMapping;
use tracing::warn;

use super::activity::{Activity, RequestRate};
use super::authentication::Filter;
use super::requestors::Requestors;
use super::transfer_limits::TransferLimits;
use crate::logging::LogLevels;
use crate::node::JournalNode;
use crate::overview::OverviewRelay;
use crate::restart::RestartCoordinator;
use crate::tls::ServerTls;

/// The node state that the web pages display.
#[derive(Debug)]
pub struct Site {
    /// The journals.
    pub node: Arc<JournalNode>,
    /// The counters of the RPC server.
    pub rpc: Arc<RpcMetrics>,
    /// The address of the RPC server.
    pub rpc_address: SocketAddr,
    /// The configuration, updated with the bound addresses as in Hadoop.
    pub conf: Configuration,
    /// The group mapping, for pages restricted to administrators.
    pub groups: Arc<dyn GroupMapping>,
    /// The log levels.
    pub logging: Arc<LogLevels>,
    /// The start time of the process.
    pub started: SystemTime,
    /// The bandwidth limit per segment transfer, in bytes per second; `None` for no limit
    /// (`dfs.image.transfer.bandwidthPerSec`).
    pub bandwidth: Option<u64>,
    /// The access rules.
    pub access: Access,
}

/// State shared by all requests.
pub(super) struct Shared {
    pub(super) site: Arc<Site>,
    pub(super) options: HttpOptions,
    /// The address that is advertised to peers.
    pub(super) address: SocketAddr,
    pub(super) transfers: Arc<TransferLimits>,
    /// Held while `/ready` reads the disks, so that probes of a hung disk occupy only one thread.
    pub(super) readiness_check: Arc<tokio::sync::Mutex<()>>,
    pub(super) activity: Arc<Activity>,
    pub(super) rpc_rate: RequestRate,
    pub(super) overview: Option<Arc<OverviewRelay>>,
    /// This node's certificate and Kerberos ticket, whose expiry times are exported as metrics.
    pub(super) tls: Option<Arc<ServerTls>>,
    pub(super) login: Option<Login>,
    pub(super) restarts: Option<Arc<RestartCoordinator>>,
}

/// Access rules of the web server. The default allows everything, as on a cluster without Kerberos.
#[derive(Debug, Default)]
pub struct Access {
    /// Authenticates callers.
    pub filter: Option<Filter>,
    /// The callers that may fetch segments; `None` for all.
    pub requestors: Option<Requestors>,
}

/// Hadoop's default limit on the size of request headers, in bytes.
const DEFAULT_HEADER_BYTES: i32 = 64 << 10;

/// The minimum buffer size that hyper accepts, in bytes.
const MIN_HEADER_BYTES: usize = 8 << 10;

/// The default connection limit. It is enough for several hundred peers and browsers.
const DEFAULT_CONNECTIONS: i32 = 1024;

/// Hadoop's default idle timeout, in milliseconds.
const DEFAULT_IDLE_MS: i32 = 60_000;

const FRAME_OPTION_ENABLED: &str = "dfs.xframe.enabled";
const HEADER_PREFIX: &str = "hadoop.http.header.";

/// The maximum number of concurrent connections per port. Hadoop does not have this key.
const MAX_CONNECTIONS_KEY: &str = "dfs.journalnode.http.max-connections";

/// Limits of the HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpOptions {
    /// How long a client may take to send the request headers, stay idle between requests, or stall
    /// while reading a response (`hadoop.http.idle_timeout.ms`).
    pub idle_timeout: Duration,
    /// The maximum size of the request line and headers, in bytes
    /// (`hadoop.http.max.request.header.size`).
    pub max_header_bytes: usize,
    /// The maximum number of concurrent connections per port. Further connections wait to be
    /// accepted.
    pub max_connections: usize,
    /// Headers added to every response (`hadoop.http.header.<Name>`).
    pub extra_headers: Vec<(HeaderName, HeaderValue)>,
}

impl Default for HttpOptions {
    fn default() -> Self {
        Self {
            idle_timeout: Duration::from_millis(DEFAULT_IDLE_MS as u64),
            max_header_bytes: DEFAULT_HEADER_BYTES as usize,
            max_connections: DEFAULT_CONNECTIONS as usize,
            extra_headers: Vec::new(),
        }
    }
}

impl HttpOptions {
    /// Reads the limits. A value of 0 or less selects the default.
    pub fn from_conf(conf: &Configuration) -> Result<Self, ConfError> {
        let idle_ms = positive(conf, "hadoop.http.idle_timeout.ms", DEFAULT_IDLE_MS)?;
        let header_bytes =
            positive(conf, "hadoop.http.max.request.header.size", DEFAULT_HEADER_BYTES)?;
        Ok(Self {
            idle_timeout: Duration::from_millis(idle_ms as u64),
            max_header_bytes: header_bytes.max(MIN_HEADER_BYTES),
            max_connections: positive(conf, MAX_CONNECTIONS_KEY, DEFAULT_CONNECTIONS)?,
            extra_headers: extra_headers(conf),
        })
    }
}

fn positive(conf: &Configuration, key: &str, default: i32) -> Result<usize, ConfError> {
    let value = conf.defaulting(|conf| conf.int_or(key, default))?;
    Ok(if value > 0 { value as usize } else { default as usize })
}

/// Returns the value of `X-Frame-Options`, if the site files request that header.
fn frame_option(conf: &Configuration) -> Option<HeaderValue> {
    let value = conf.trimmed("dfs.xframe.value").ok().flatten();
    let is_configured = value.is_some() || conf.raw(FRAME_OPTION_ENABLED).is_some();
    let is_enabled = conf.boolean_or(FRAME_OPTION_ENABLED, is_configured).unwrap_or(true);
    let value = value.and_then(|value| value.parse().ok());
    is_enabled.then(|| value.unwrap_or(HeaderValue::from_static("SAMEORIGIN")))
}

fn extra_headers(conf: &Configuration) -> Vec<(HeaderName, HeaderValue)> {
    let mut headers = Vec::from_iter(frame_option(conf).map(|value| (X_FRAME_OPTIONS, value)));
    for property in conf.properties() {
        let Some(name) = property.key.strip_prefix(HEADER_PREFIX) else { continue };
        // Unlike `parse`, `from_bytes` accepts characters outside ASCII.
        let value = HeaderValue::from_bytes(property.value.trim().as_bytes());
        let (Ok(name), Ok(value)) = (name.parse(), value) else {
            warn!("ignoring {}, because it does not define a valid HTTP header", property.key);
            continue;
        };
        headers.push((name, value));
    }
    headers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_and_headers_come_from_the_configuration() {
        let conf = hadoop_conf::Configuration::of_pairs(&[
            ("hadoop.http.idle_timeout.ms", "1500"),
            ("hadoop.http.max.request.header.size", "1"),
            ("hadoop.http.header.X-Frame-Options", "DENY"),
            ("hadoop.http.header.bad name", "x"),
        ]);
        let options = HttpOptions::from_conf(&conf).unwrap();
        assert_eq!(options.idle_timeout, Duration::from_millis(1500));
        assert_eq!(options.max_header_bytes, MIN_HEADER_BYTES);
        assert_eq!(options.max_connections, DEFAULT_CONNECTIONS as usize);
        let frame = (HeaderName::from_static("x-frame-options"), HeaderValue::from_static("DENY"));
        assert_eq!(options.extra_headers, [frame]);
    }
}
