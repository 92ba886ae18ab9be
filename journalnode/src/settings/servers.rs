use std::net::SocketAddr;
use std::time::Duration;

use hadoop_conf::keys::{
    IPC_CLIENT_CONNECTION_MAXIDLETIME, IPC_SERVER_LISTEN_QUEUE_SIZE, IPC_SERVER_MAX_CONNECTIONS,
    SECURITY_AUTHORIZATION,
};
use hadoop_conf::{ConfError, Configuration, Fallbacks, HostPort, TimeUnit};
use hadoop_ipc::server::{IdleRules, ServerOptions};
use hadoop_security::{Authentication, pages_need_credentials};

use super::ssl::server_tls;
use super::{SettingsError, keys};
use crate::inspect::{InspectAddress, InspectOptions, TlsFiles};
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
    resolve(&address, if conf.is_default(bind_host_key) { key } else { bind_host_key })
}

/// Resolves an address to listen on. An error names `key`.
fn resolve(address: &HostPort, key: &'static str) -> Result<SocketAddr, SettingsError> {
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
    let queue = conf.int_or("ipc.server.handler.queue.size", 100)?.max(1);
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

/// The default port of the inspection service. It is next to Hadoop's RPC port, and Hadoop does not
/// use it.
const DEFAULT_PORT: u16 = 8486;
const DEFAULT_HOST: &str = "127.0.0.1";
const OFF: &str = "off";
pub(crate) const INSPECT_NEEDS_TLS: &str = "mutual TLS is required on a cluster that restricts \
    access; set dfs.journalnode.inspect.tls.certificate, .key and .client-ca";

/// Whether the cluster keeps some callers out of a JournalNode's other ports. An unreadable setting
/// counts as a restriction.
pub(crate) fn restricts_access(conf: &Configuration) -> bool {
    !Authentication::from_configuration(conf).is_ok_and(|method| !method.is_secure())
        || conf.boolean_or(SECURITY_AUTHORIZATION, false).unwrap_or(true)
        || pages_need_credentials(conf)
}

/// Returns the address and the access rules of the inspection service. Hadoop's JournalNode has no
/// such service, so existing site files do not configure it, and `journalnode` must still start
/// with them. If the cluster restricts access, the service is therefore disabled until client
/// authentication is configured.
pub(super) fn inspect_options(conf: &Configuration) -> Result<InspectOptions, SettingsError> {
    let text = conf.trimmed(keys::INSPECT_ADDRESS)?;
    let asked_for = text.is_some();
    if text.is_some_and(|text| text.eq_ignore_ascii_case(OFF)) {
        let reason = format!("{} = {OFF}", keys::INSPECT_ADDRESS);
        return Ok(InspectOptions::Off { reason, asked_for: false });
    }
    let tls = inspect_tls(conf)?;
    if restricts_access(conf) && tls.is_none() {
        return Ok(InspectOptions::Off { reason: INSPECT_NEEDS_TLS.to_owned(), asked_for });
    }
    let address = resolve(&inspect_host_port(conf)?, keys::INSPECT_ADDRESS)?;
    Ok(InspectOptions::On(InspectAddress { address, tls }))
}

/// Returns the configured address of the inspection service, or the default address if the service
/// is disabled.
pub fn inspect_host_port(conf: &Configuration) -> Result<HostPort, SettingsError> {
    let text = conf.trimmed(keys::INSPECT_ADDRESS)?.filter(|text| !text.eq_ignore_ascii_case(OFF));
    let Some(text) = text else {
        return Ok(HostPort { host: DEFAULT_HOST.to_owned(), port: DEFAULT_PORT });
    };
    HostPort::parse(&text, DEFAULT_PORT).map_err(|_| SettingsError::Value {
        key: keys::INSPECT_ADDRESS,
        value: text,
        reason: "must be host:port or \"off\"",
    })
}

/// Returns the TLS files. Either all three or none must be configured.
pub fn inspect_tls(conf: &Configuration) -> Result<Option<TlsFiles>, SettingsError> {
    let certificate = conf.trimmed(keys::INSPECT_TLS_CERTIFICATE)?;
    let key = conf.trimmed(keys::INSPECT_TLS_KEY)?;
    let client_ca = conf.trimmed(keys::INSPECT_TLS_CLIENT_CA)?;
    match (certificate, key, client_ca) {
        (Some(certificate), Some(key), Some(client_ca)) => Ok(Some(TlsFiles {
            certificate: certificate.into(),
            key: key.into(),
            client_ca: client_ca.into(),
        })),
        (None, None, None) => Ok(None),
        (certificate, private_key, client_ca) => {
            let (key, value) = match (certificate, private_key) {
                (Some(file), _) => (keys::INSPECT_TLS_CERTIFICATE, file),
                (None, Some(file)) => (keys::INSPECT_TLS_KEY, file),
                (None, None) => (keys::INSPECT_TLS_CLIENT_CA, client_ca.unwrap_or_default()),
            };
            let reason = "the certificate, key and client-ca settings must be used together; set \
                all three or none";
            Err(SettingsError::Value { key, value, reason })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TLS: [(&str, &str); 3] = [
        (keys::INSPECT_TLS_CERTIFICATE, "/tls/cert.pem"),
        (keys::INSPECT_TLS_KEY, "/tls/key.pem"),
        (keys::INSPECT_TLS_CLIENT_CA, "/tls/ca.pem"),
    ];

    fn options(pairs: &[(&str, &str)], secure: bool) -> Result<InspectOptions, SettingsError> {
        let method = if secure { "kerberos" } else { "simple" };
        inspect_options(&hadoop_conf::Configuration::of_pairs(
            &[pairs, &[("hadoop.security.authentication", method)]].concat(),
        ))
    }

    fn on(pairs: &[(&str, &str)], secure: bool) -> InspectAddress {
        match options(pairs, secure) {
            Ok(InspectOptions::On(address)) => address,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn inspection_service_listens_on_loopback_by_default() {
        let default = on(&[], false);
        assert_eq!((default.address.to_string().as_str(), &default.tls), ("127.0.0.1:8486", &None));
        assert!(!default.is_open_to_all());
        let open = on(&[(keys::INSPECT_ADDRESS, "0.0.0.0:9000")], false);
        assert_eq!(open.address.port(), 9000);
        assert!(open.is_open_to_all());
        let with_tls = [&[(keys::INSPECT_ADDRESS, "0.0.0.0")][..], &TLS].concat();
        assert!(!on(&with_tls, false).is_open_to_all());
        assert!(!on(&[(keys::INSPECT_ADDRESS, "[::1]:9000")], false).is_open_to_all());
    }

    #[test]
    fn inspection_service_can_be_disabled() {
        let off = options(&[(keys::INSPECT_ADDRESS, "off")], false).unwrap();
        assert!(matches!(off, InspectOptions::Off { asked_for: false, .. }), "{off:?}");
    }

    #[test]
    fn secure_cluster_enables_inspection_only_with_mutual_tls() {
        for (pairs, expected) in
            [(&[][..], false), (&[(keys::INSPECT_ADDRESS, "127.0.0.1:1")], true)]
        {
            match options(pairs, true).unwrap() {
                InspectOptions::Off { reason, asked_for } => {
                    assert!(reason.contains("mutual TLS"), "{reason}");
                    assert_eq!(asked_for, expected);
                }
                on => panic!("{on:?}"),
            }
        }
        assert_eq!(on(&TLS, true).tls.unwrap().client_ca.to_str(), Some("/tls/ca.pem"));
    }

    #[test]
    fn incomplete_tls_keys_and_invalid_addresses_are_errors() {
        for left_out in 0..3 {
            let mut some = TLS.to_vec();
            some.remove(left_out);
            let error = options(&some, false).unwrap_err().to_string();
            assert!(error.contains("certificate, key and client-ca"), "{error}");
        }
        let error = options(&[(keys::INSPECT_ADDRESS, "h:99999")], false).unwrap_err();
        assert!(error.to_string().contains(keys::INSPECT_ADDRESS), "{error}");
    }
}
