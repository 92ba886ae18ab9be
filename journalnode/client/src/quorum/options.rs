use std::time::Duration;

use hadoop_conf::keys::{
    IPC_CLIENT_CONNECT_RETRY_INTERVAL, IPC_CLIENT_CONNECT_TIMEOUT, IPC_CLIENT_RPC_TIMEOUT_MS,
};
use hadoop_conf::{ConfError, Configuration, TimeUnit};
use hadoop_ipc::client::{ClientOptions, Identity};
use hadoop_peers::journal_client::Q_JOURNAL_PROTOCOL;
use hadoop_peers::web::Credentials;

const VERSION: u64 = 1;
const MIB: usize = 1024 * 1024;

/// The timeouts for reaching a majority, by operation (`dfs.qjournal.*.timeout.ms`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// `dfs.qjournal.get-journal-state.timeout.ms`.
    pub journal_state: Duration,
    /// `dfs.qjournal.new-epoch.timeout.ms`.
    pub new_epoch: Duration,
    /// `dfs.qjournal.prepare-recovery.timeout.ms`.
    pub prepare_recovery: Duration,
    /// `dfs.qjournal.accept-recovery.timeout.ms`.
    pub accept_recovery: Duration,
    /// `dfs.qjournal.start-segment.timeout.ms`.
    pub start_segment: Duration,
    /// `dfs.qjournal.write-txns.timeout.ms`.
    pub write: Duration,
    /// `dfs.qjournal.finalize-segment.timeout.ms`.
    pub finalize: Duration,
    /// `dfs.qjournal.select-input-streams.timeout.ms`.
    pub read: Duration,
    /// `dfs.qjm.operations.timeout`, for operations that must succeed on all nodes.
    pub administration: Duration,
    /// `dfs.qjournal.http.open.timeout.ms`.
    pub http_open: Duration,
    /// `dfs.qjournal.http.read.timeout.ms`, which applies to each chunk of a segment.
    pub http_read: Duration,
}

/// The options of a quorum client, with Hadoop's keys and defaults.
#[derive(Clone, Debug)]
pub struct QuorumOptions {
    /// The identity presented to the nodes.
    pub identity: Identity,
    /// The `nameServiceId` of every request. A node with per-nameservice directories uses it to
    /// select the directory.
    pub name_service_id: Option<String>,
    /// The timeouts of the calls.
    pub timeouts: Timeouts,
    /// The maximum size of the edits queued for one node (`dfs.qjournal.queued-edits.limit.mb`).
    pub queued_edits_limit_bytes: usize,
    /// The maximum number of transactions per read (`dfs.ha.tail-edits.qjm.rpc.max-txns`).
    pub max_txns_per_read: u32,
    /// The size limit for a read from a file. The read stops as soon as the total size of its
    /// operations exceeds the limit. Hadoop has no such setting.
    pub max_bytes_per_read: usize,
    /// The maximum number of concurrent reads per node (`dfs.qjournal.parallel-read.num-threads`).
    pub parallel_reads: usize,
    /// The number of times that a connection to a node is retried before a call fails
    /// (`ipc.client.connect.max.retries`).
    pub connect_retries: u32,
    /// The pause between connection attempts (`ipc.client.connect.retry.interval`).
    pub connect_retry_interval: Duration,
    /// The options for the connection to each node.
    pub client: ClientOptions,
    /// The credentials for fetching segments.
    pub credentials: Credentials,
}

impl Default for Timeouts {
    fn default() -> Self {
        let (slow, fast) = (Duration::from_secs(120), Duration::from_secs(20));
        let http = Duration::from_secs(60);
        Self {
            journal_state: slow,
            new_epoch: slow,
            prepare_recovery: slow,
            accept_recovery: slow,
            start_segment: fast,
            write: fast,
            finalize: slow,
            read: fast,
            administration: Duration::from_secs(60),
            http_open: http,
            http_read: http,
        }
    }
}

impl Default for QuorumOptions {
    fn default() -> Self {
        Self {
            identity: Identity::Claimed(None),
            name_service_id: None,
            timeouts: Timeouts::default(),
            queued_edits_limit_bytes: 10 * MIB,
            max_txns_per_read: 5000,
            max_bytes_per_read: 64 * MIB,
            parallel_reads: 5,
            connect_retries: 10,
            connect_retry_interval: Duration::from_secs(1),
            client: ClientOptions::new(Q_JOURNAL_PROTOCOL, VERSION, None),
            credentials: Credentials::default(),
        }
    }
}

impl Timeouts {
    /// Reads the timeouts from Hadoop's configuration keys.
    pub fn from_configuration(conf: &Configuration) -> Result<Self, ConfError> {
        let defaults = Self::default();
        let read = |name: &str, default| {
            let key = format!("dfs.qjournal.{name}.timeout.ms");
            conf.duration_or(&key, TimeUnit::Milliseconds, default)
        };
        Ok(Self {
            journal_state: read("get-journal-state", defaults.journal_state)?,
            new_epoch: read("new-epoch", defaults.new_epoch)?,
            prepare_recovery: read("prepare-recovery", defaults.prepare_recovery)?,
            accept_recovery: read("accept-recovery", defaults.accept_recovery)?,
            start_segment: read("start-segment", defaults.start_segment)?,
            write: read("write-txns", defaults.write)?,
            finalize: read("finalize-segment", defaults.finalize)?,
            read: read("select-input-streams", defaults.read)?,
            administration: conf.duration_or(
                "dfs.qjm.operations.timeout",
                TimeUnit::Milliseconds,
                defaults.administration,
            )?,
            http_open: read("http.open", defaults.http_open)?,
            http_read: read("http.read", defaults.http_read)?,
        })
    }
}

impl QuorumOptions {
    /// Reads the options from Hadoop's configuration keys. The caller sets the identity, the
    /// nameservice and the credentials.
    pub fn from_configuration(conf: &Configuration) -> Result<Self, ConfError> {
        let Self { client, .. } = Self::default();
        let millis = TimeUnit::Milliseconds;
        let client = ClientOptions {
            connect_timeout: conf.duration_or(
                IPC_CLIENT_CONNECT_TIMEOUT,
                millis,
                client.connect_timeout,
            )?,
            call_timeout: conf.duration_or(
                IPC_CLIENT_RPC_TIMEOUT_MS,
                millis,
                client.call_timeout,
            )?,
            ..client
        };
        Ok(Self {
            timeouts: Timeouts::from_configuration(conf)?,
            queued_edits_limit_bytes: MIB
                * positive(conf, "dfs.qjournal.queued-edits.limit.mb", 10)?,
            max_txns_per_read: positive(conf, "dfs.ha.tail-edits.qjm.rpc.max-txns", 5000)? as u32,
            parallel_reads: positive(conf, "dfs.qjournal.parallel-read.num-threads", 5)?,
            connect_retries: conf.int_or("ipc.client.connect.max.retries", 10)?.max(0) as u32,
            connect_retry_interval: conf.duration_or(
                IPC_CLIENT_CONNECT_RETRY_INTERVAL,
                millis,
                Duration::from_secs(1),
            )?,
            client,
            ..Self::default()
        })
    }

    /// Returns the options of the connection to each node.
    pub(super) fn client_options(&self) -> ClientOptions {
        ClientOptions { identity: self.identity.clone(), ..self.client.clone() }
    }
}

fn positive(conf: &Configuration, key: &str, default: i32) -> Result<usize, ConfError> {
    Ok(conf.int_or(key, default)?.max(1) as usize)
}

#[cfg(test)]
mod tests {
    use hadoop_conf::{Environment, GenericOptions};

    use super::*;

    #[test]
    fn defaults_match_hadoop() {
        let conf = GenericOptions::default().load(Environment::empty()).unwrap();
        let read = QuorumOptions::from_configuration(&conf).unwrap();
        let defaults = QuorumOptions::default();
        assert_eq!(read.timeouts, defaults.timeouts);
        assert_eq!(read.queued_edits_limit_bytes, 10_485_760);
        assert_eq!(read.max_txns_per_read, defaults.max_txns_per_read);
        assert_eq!(read.parallel_reads, defaults.parallel_reads);
        assert_eq!(read.client.call_timeout, defaults.client.call_timeout);
    }

    #[test]
    fn reads_hadoop_configuration_keys() {
        let set = ["-D", "dfs.qjournal.write-txns.timeout.ms=7s"].map(str::to_owned);
        let conf = GenericOptions::parse(set).unwrap().load(Environment::empty()).unwrap();
        let timeouts = Timeouts::from_configuration(&conf).unwrap();
        assert_eq!(timeouts.write, Duration::from_secs(7));
    }
}
