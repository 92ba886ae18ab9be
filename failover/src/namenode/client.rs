use std::io;
use std::time::Duration;

use hadoop_conf::keys::{IPC_CLIENT_CONNECTION_MAXIDLETIME, JOURNALNODE_KERBEROS_PRINCIPAL};
use hadoop_conf::{ConfError, Configuration, Fallbacks, HostPort};
use hadoop_ipc::client::{
    Client, ClientError, ClientOptions, Identity, Target, connect_with_sasl_timeouts, look_up,
};
use hadoop_ipc::kerberos::Login;
use hadoop_ipc::net::TcpStream;
use hadoop_proto::{Message, Required};
use hadoop_security::SecurityError;
use tokio::time::{Instant, sleep};

use super::Fault;
use crate::settings::{KERBEROS_PRINCIPAL, timing};

/// Converts a configured address to an RPC target.
pub(crate) fn rpc_target(address: &HostPort) -> Target {
    Target::new(&address.host, address.port)
}

/// An RPC client whose calls have a deadline. Connection attempts, retry delays and the wait for
/// the response share one timeout. The DNS lookup does not count towards it.
pub(crate) struct BoundedClient {
    pub(super) rpc: Client,
    connect_retries: u32,
    connect_retry_interval: Duration,
}

impl BoundedClient {
    pub(crate) fn new(protocol: &str, target: Target, options: &CallOptions) -> Self {
        Self {
            rpc: Client::new(target, options.client(protocol)),
            connect_retries: options.connect_retries,
            connect_retry_interval: options.connect_retry_interval,
        }
    }

    /// Calls an RPC method and waits at most `limit` for the response.
    pub(crate) async fn call<Req: Message, Resp: Required>(
        &self,
        limit: Duration,
        method: &str,
        request: &Req,
    ) -> Result<Resp, Fault> {
        self.attempt(limit, |left| self.rpc.call_within(left, method, request)).await
    }

    /// Makes a call, which receives the time that is left of `limit`. If the connection is refused
    /// or the host is unreachable, connecting is retried up to the configured number of times, but
    /// a request that has been sent is never retried.
    pub(super) async fn attempt<T, F: Future<Output = Result<T, ClientError>>>(
        &self,
        limit: Duration,
        call: impl Fn(Duration) -> F,
    ) -> Result<T, Fault> {
        let deadline = Instant::now() + limit;
        let mut retries = self.connect_retries;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let fault = match call(left).await {
                Ok(answer) => return Ok(answer),
                // Report the full timeout, not the part that was left for this attempt.
                Err(ClientError::Timeout { target, awaits_ticket, .. }) => {
                    let error = ClientError::Timeout { target, after: limit, awaits_ticket };
                    Fault::new(self.target(), error)
                }
                Err(error) => Fault::new(self.target(), error),
            };
            let pause_fits = Instant::now() + self.connect_retry_interval < deadline;
            if retries == 0 || !fault.is_worth_another_connect() || !pause_fits {
                return Err(fault);
            }
            retries -= 1;
            sleep(self.connect_retry_interval).await;
        }
    }

    /// Connects within the connect timeout, unless a connection is already open.
    pub(crate) async fn connect(&self) -> Result<(), Fault> {
        self.rpc.connect().await.map_err(|error| Fault::new(self.target(), error))
    }

    /// Like [`connect`](Self::connect), with separate timeouts for each SASL `response` and for the
    /// Kerberos `ticket`. A late ticket causes [`AccessDenied`](super::FaultKind::AccessDenied).
    pub(super) async fn connect_with_sasl_timeouts(
        &self,
        response: Duration,
        ticket: Duration,
    ) -> Result<(), Fault> {
        let connected = connect_with_sasl_timeouts(&self.rpc, response, ticket).await;
        connected.map_err(|error| Fault::new(self.target(), error))
    }

    pub(crate) fn target(&self) -> &Target {
        self.rpc.target()
    }
}

/// The caller's identity and the connection settings. Each call also has its own timeout, which
/// includes connecting.
#[derive(Clone, Debug)]
pub struct CallOptions {
    /// The caller's identity for NameNodes and their controllers.
    pub identity: Identity,
    /// The caller's identity for JournalNodes, which have different principals.
    pub to_journalnodes: Identity,
    /// The connect timeout (`ipc.client.connect.timeout`).
    pub connect_timeout: Duration,
    /// The number of retries if the connection is refused or the host is unreachable
    /// (`ha.health-monitor.rpc.connect.max.retries`). Hadoop's graceful fencing retries too, but
    /// retrying does not help if the node to fence refuses connections. Use
    /// [`without_retries`](Self::without_retries) for graceful fencing.
    pub connect_retries: u32,
    /// The delay before each retry (`ipc.client.connect.retry.interval`).
    pub connect_retry_interval: Duration,
    /// The time after which an unused connection is closed (`ipc.client.connection.maxidletime`).
    pub max_idle: Duration,
}

impl CallOptions {
    /// Returns Hadoop's defaults, for a user without authentication.
    pub fn new(user: Option<String>) -> Self {
        Self {
            identity: Identity::Claimed(user.clone()),
            to_journalnodes: Identity::Claimed(user),
            connect_timeout: Duration::from_secs(20),
            connect_retries: 1,
            connect_retry_interval: Duration::from_secs(1),
            max_idle: Duration::from_secs(10),
        }
    }

    /// Reads the timeouts and retry settings from the configuration.
    pub fn from_conf(conf: &Configuration, user: Option<String>) -> Result<Self, ConfError> {
        let transitions = timing::transitions(conf)?;
        Ok(Self {
            connect_timeout: transitions.connect_timeout,
            connect_retries: timing::health(conf)?.connect_retries,
            connect_retry_interval: transitions.connect_retry_pause,
            max_idle: conf.defaulting(|conf| {
                timing::millis(conf, IPC_CLIENT_CONNECTION_MAXIDLETIME, 10_000)
            })?,
            ..Self::new(user)
        })
    }

    /// Returns these options with connection retries disabled.
    pub fn without_retries(self) -> Self {
        Self { connect_retries: 0, ..self }
    }

    /// Returns these options with authentication enabled. Servers are accepted only under the
    /// principals that the configuration names.
    pub fn proved(self, conf: &Configuration, login: &Login) -> Result<Self, SecurityError> {
        let identity = |servers| Identity::of(conf, Some(login.clone()), servers);
        Ok(Self {
            identity: identity(KERBEROS_PRINCIPAL)?,
            to_journalnodes: identity(JOURNALNODE_KERBEROS_PRINCIPAL)?,
            ..self
        })
    }

    /// Returns these options adapted for calls to JournalNodes.
    pub(crate) fn for_journalnodes(self) -> Self {
        Self { identity: self.to_journalnodes.clone(), ..self }
    }

    /// Opens a plain TCP connection from the source address that calls use. With Kerberos, that is
    /// the address of the host in the principal, which a firewall may treat differently.
    pub(crate) async fn probe(&self, address: &HostPort, limit: Duration) -> io::Result<()> {
        self.connect(address, limit).await.map(drop)
    }

    /// Opens a TCP connection, and sends nothing.
    pub(crate) async fn connect(
        &self,
        address: &HostPort,
        limit: Duration,
    ) -> io::Result<TcpStream> {
        look_up(&rpc_target(address), &self.identity).await?.connect(limit).await
    }

    pub(crate) fn client(&self, protocol: &str) -> ClientOptions {
        ClientOptions {
            connect_timeout: self.connect_timeout,
            max_idle: self.max_idle,
            ..ClientOptions::new(protocol, 1, self.identity.clone())
        }
    }
}

#[cfg(test)]
mod tests {
    use hadoop_conf::Environment;

    use super::*;

    #[test]
    fn fc_086_call_limits_default_to_hadoops_values() {
        let mut conf = Configuration::empty(Environment::empty());
        let user = Some("hdfs".to_owned());
        let defaults = CallOptions::from_conf(&conf, user.clone()).unwrap();
        assert_eq!(format!("{defaults:?}"), format!("{:?}", CallOptions::new(user)));
        conf.set("ipc.client.connect.retry.interval", "200", "test");
        conf.set("ha.health-monitor.rpc.connect.max.retries", "-1", "test");
        let read = CallOptions::from_conf(&conf, None).unwrap();
        assert_eq!(read.connect_retry_interval, Duration::from_millis(200));
        assert_eq!(read.connect_retries, 0);
    }

    #[test]
    fn a_connect_timeout_of_0_means_no_limit() {
        let mut conf = Configuration::empty(Environment::empty());
        conf.set("ipc.client.connect.timeout", "0", "test");
        let read = CallOptions::from_conf(&conf, None).unwrap();
        assert!(read.connect_timeout > Duration::from_secs(24 * 3600), "{read:?}");
    }
}
