use std::net::SocketAddr;
use std::time::Duration;

use hadoop_conf::keys::{
    IPC_CLIENT_CONNECTION_MAXIDLETIME, IPC_SERVER_HANDLER_QUEUE_SIZE, IPC_SERVER_LISTEN_QUEUE_SIZE,
    IPC_SERVER_MAX_CONNECTIONS,
};
use hadoop_conf::{ConfError, Configuration, Fallbacks, TimeUnit};
use hadoop_ipc::server::{IdleRules, ServerOptions};

use super::ssl::server_tls;
use super::{SettingsError, keys};
use crate::tls::ServerTlsOptions;

/// The addresses where pages and segments are served: over HTTP, HTTPS or both.
#[derive(Clone, Debug)]
pub struct WebOptions {
    /// `dfs.journalnode.http-address`, if `dfs.http.policy` enables HTTP.
    pub http: Option<SocketAddr>,
    /// `dfs.journalnode.https-address`, if `dfs.http.policy` enables HTTPS.
    pub https: Option<HttpsOptions>,
}

/// The options of the HTTPS port.
#[derive(Clone, Debug)]
pub struct HttpsOptions {
    /// The address of the port.
    pub address: SocketAddr,
    /// The TLS options of the port.
    pub tls: ServerTlsOptions,
}

pub(super) fn web_options(conf: &Configuration) -> Result<WebOptions, SettingsError> {
    let policy = conf.required(keys::HTTP_POLICY)?;
    let http = || listen_address(conf, keys::HTTP_BIND_HOST, keys::HTTP_ADDRESS);
    let (http, https) = match policy.to_ascii_uppercase().as_str() {
        "HTTP_ONLY" => (Some(http()?), None),
        "HTTPS_ONLY" => (None, Some(https_options(conf)?)),
        "HTTP_AND_HTTPS" => (Some(http()?), Some(https_options(conf)?)),
        _ => {
            let reason = "must be HTTP_ONLY, HTTPS_ONLY or HTTP_AND_HTTPS";
            return Err(SettingsError::Value { key: keys::HTTP_POLICY, value: policy, reason });
        }
    };
    Ok(WebOptions { http, https })
}

fn https_options(conf: &Configuration) -> Result<HttpsOptions, SettingsError> {
    let address = listen_address(conf, keys::HTTPS_BIND_HOST, keys::HTTPS_ADDRESS)?;
    Ok(HttpsOptions { address, tls: server_tls(conf)? })
}

impl WebOptions {
    /// Returns the HTTPS address, if there is one.
    pub(crate) fn https_address(&self) -> Option<SocketAddr> {
        self.https.as_ref().map(|https| https.address)
    }
}

/// Returns the address to listen on: the value of `key`, with the host replaced by the value of
/// `bind_host_key`.
pub(super) fn listen_address(
    conf: &Configuration,
    bind_host_key: &'static str,
    key: &'static str,
) -> Result<SocketAddr, SettingsError> {
    let address = conf.bind_address(bind_host_key, key, 0)?;
    let key = if conf.is_default(bind_host_key) { key } else { bind_host_key };
    let unresolved = |source| SettingsError::Resolve { key, host: address.host.clone(), source };
    address.listen_address().map_err(unresolved)
}

/// The default handler count. Hadoop also uses it if the configured value is 0 or less.
const DEFAULT_HANDLERS: i32 = 5;

/// Hadoop's server considers a connection idle after twice the client's idle timeout.
const IDLE_FACTOR: u32 = 2;

/// Returns the limits of the RPC server. This server has no handler threads, so the handler count
/// only determines the size of the call queue, using Hadoop's formula.
pub(super) fn rpc_options(conf: &Configuration) -> Result<ServerOptions, ConfError> {
    let defaults = ServerOptions::default();
    let handlers = match conf.int_or(keys::HANDLER_COUNT, DEFAULT_HANDLERS)? {
        handlers if handlers > 0 => handlers,
        _ => DEFAULT_HANDLERS,
    };
    let queue = conf.int_or(IPC_SERVER_HANDLER_QUEUE_SIZE, 100)?.max(1);
    let max_data_length =
        conf.int_or("ipc.maximum.data.length", defaults.max_data_length_bytes as i32)?;
    let purge_interval = conf.defaulting(|conf| {
        conf.duration_or("ipc.server.purge.interval", TimeUnit::Minutes, Duration::ZERO)
    })?;
    Ok(ServerOptions {
        max_data_length_bytes: max_data_length.max(0) as usize,
        max_queued_calls: handlers.saturating_mul(queue) as usize,
        max_connections: conf.int_or(IPC_SERVER_MAX_CONNECTIONS, 0)?.max(0) as usize,
        listen_backlog: match conf.int_or(IPC_SERVER_LISTEN_QUEUE_SIZE, 256)? {
            backlog @ 1.. => backlog as u32,
            _ => defaults.listen_backlog,
        },
        purge_interval: if purge_interval.is_zero() {
            defaults.purge_interval
        } else {
            purge_interval
        },
        idle: conf.defaulting(idle_rules)?,
        reuse_addr: conf.boolean_or("ipc.server.reuseaddr", true)?,
        max_response_size_bytes: conf
            .int_or("ipc.server.max.response.size", defaults.max_response_size_bytes as i32)?
            .max(0) as usize,
        ..defaults
    })
}

fn idle_rules(conf: &Configuration) -> Result<IdleRules, ConfError> {
    let millis = TimeUnit::Milliseconds;
    let max_idle =
        conf.duration_or(IPC_CLIENT_CONNECTION_MAXIDLETIME, millis, Duration::from_secs(10))?;
    Ok(IdleRules {
        threshold_connections: conf.int_or("ipc.client.idlethreshold", 4000)?.max(0) as usize,
        max_idle: max_idle * IDLE_FACTOR,
        scan_interval: conf.duration_or(
            "ipc.client.connection.idle-scan-interval.ms",
            millis,
            Duration::from_secs(10),
        )?,
        max_closed_per_scan: conf.int_or("ipc.client.kill.max", 10)?.max(0) as usize,
    })
}
