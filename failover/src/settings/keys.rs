//! The configuration keys. Most come from Hadoop's `DFSConfigKeys`, `CommonConfigurationKeys` and
//! `ZKFailoverController`. Keys that start with `dfs.ha.zkfc.rs.` exist only in `zkfc-rs`.

use hadoop_conf::keys as shared;

pub(super) const DEFAULT_FS: &str = shared::DEFAULT_FS;
pub(super) const NAMESERVICES: &str = shared::NAMESERVICES;
pub(super) const NAMENODES: &str = shared::HA_NAMENODES;
pub(super) const NAMESERVICE_ID: &str = shared::NAMESERVICE_ID;
pub(super) const NAMENODE_ID: &str = shared::HA_NAMENODE_ID;
pub(crate) const AUTOMATIC_FAILOVER: &str = shared::AUTOMATIC_FAILOVER;

pub(super) const RPC_ADDRESS: &str = shared::NAMENODE_RPC_ADDRESS;
pub(super) const RPC_BIND_HOST: &str = hadoop_conf::keys::NAMENODE_RPC_BIND_HOST;
pub(super) const SERVICE_RPC_ADDRESS: &str = shared::NAMENODE_SERVICERPC_ADDRESS;
pub(super) const SERVICE_RPC_BIND_HOST: &str = "dfs.namenode.servicerpc-bind-host";
pub(super) const LIFELINE_RPC_ADDRESS: &str = shared::NAMENODE_LIFELINE_RPC_ADDRESS;
pub(super) const HTTP_ADDRESS: &str = shared::NAMENODE_HTTP_ADDRESS;
pub(super) const HTTPS_ADDRESS: &str = shared::NAMENODE_HTTPS_ADDRESS;
pub(super) const AUTHENTICATION: &str = shared::SECURITY_AUTHENTICATION;
/// The principal of NameNodes and of their controllers.
pub const KERBEROS_PRINCIPAL: &str = shared::NAMENODE_KERBEROS_PRINCIPAL;
pub(super) const KEYTAB: &str = shared::NAMENODE_KEYTAB_FILE;
/// The port of the controller's RPC server.
pub const ZKFC_PORT: &str = shared::HA_ZKFC_PORT;

pub(super) const QUORUM: &str = shared::HA_ZOOKEEPER_QUORUM;
pub(crate) const SESSION_TIMEOUT: &str = "ha.zookeeper.session-timeout.ms";
pub(super) const PARENT_ZNODE: &str = "ha.zookeeper.parent-znode";
/// The permissions of every new znode.
pub const ACL: &str = "ha.zookeeper.acl";
/// The credentials for ZooKeeper.
pub const AUTH: &str = "ha.zookeeper.auth";
/// The number of retries for a ZooKeeper operation.
pub(super) const OPERATION_RETRIES: &str =
    "ha.failover-controller.active-standby-elector.zk.op.retries";
pub(super) const TLS_ENABLED: &str = shared::ZK_SSL_ENABLED;
pub(super) const TLS_ENABLED_FOR_ZKFC: &str = "dfs.ha.zkfc.client.ssl.enabled";
pub(crate) const KEYSTORE: &str = "hadoop.zk.ssl.keystore.location";
pub(super) const KEYSTORE_PASSWORD: &str = "hadoop.zk.ssl.keystore.password";
pub(crate) const TRUSTSTORE: &str = "hadoop.zk.ssl.truststore.location";
pub(super) const TRUSTSTORE_PASSWORD: &str = "hadoop.zk.ssl.truststore.password";

pub(super) const CHECK_INTERVAL: &str = "ha.health-monitor.check-interval.ms";
pub(super) const SLEEP_AFTER_DISCONNECT: &str = "ha.health-monitor.sleep-after-disconnect.ms";
pub(super) const CONNECT_RETRY_INTERVAL: &str = "ha.health-monitor.connect-retry-interval.ms";
pub(super) const HEALTH_CONNECT_RETRIES: &str = "ha.health-monitor.rpc.connect.max.retries";
pub(super) const HEALTH_RPC_TIMEOUT: &str = "ha.health-monitor.rpc-timeout.ms";
pub(super) const THREAD_DUMP_TIMEOUT: &str = "dfs.ha.zkfc.nn.http.timeout.ms";

pub(super) const NEW_ACTIVE_TIMEOUT: &str = "ha.failover-controller.new-active.rpc-timeout.ms";
pub(super) const GRACEFUL_FENCE_TIMEOUT: &str =
    "ha.failover-controller.graceful-fence.rpc-timeout.ms";
pub(super) const GRACEFUL_FENCE_RETRIES: &str =
    "ha.failover-controller.graceful-fence.connection.retries";
pub(super) const CONNECT_TIMEOUT: &str = shared::IPC_CLIENT_CONNECT_TIMEOUT;
pub(super) const CONNECT_RETRIES_ON_TIMEOUTS: &str = "ipc.client.connect.max.retries.on.timeouts";
pub(super) const CONNECT_RETRY_PAUSE: &str = shared::IPC_CLIENT_CONNECT_RETRY_INTERVAL;

pub(super) const FENCING_METHODS: &str = "dfs.ha.fencing.methods";

/// The HTTP address for the overview, status, health checks and metrics. By default they are served
/// on the loopback interface at port 8029; `off` disables the server.
pub const STATUS_HTTP_ADDRESS: &str = "dfs.ha.zkfc.rs.http-address";
/// The interval at which the controller tests whether it could fence the other NameNodes; 0
/// disables the tests.
pub(super) const FENCING_TEST_INTERVAL: &str = "dfs.ha.zkfc.rs.fencing.test-interval";
/// The timeout for connecting to the old active NameNode before the fencing methods run.
pub(crate) const GRACEFUL_CONNECT_TIMEOUT: &str =
    "dfs.ha.zkfc.rs.fencing.graceful-connect-timeout.ms";
/// The JAAS file for SASL authentication to ZooKeeper. Hadoop's ZKFC gets this file through
/// `-Djava.security.auth.login.config`.
pub(super) const JAAS_FILE: &str = "dfs.ha.zkfc.rs.zookeeper.jaas-file";
/// The section of the JAAS file to use (Java: `zookeeper.sasl.clientconfig`).
pub(super) const JAAS_SECTION: &str = "dfs.ha.zkfc.rs.zookeeper.jaas-section";
/// Whether to log in to ZooKeeper with the NameNode's Kerberos identity, which needs no JAAS file.
pub(super) const ZOOKEEPER_KERBEROS: &str = "dfs.ha.zkfc.rs.zookeeper.kerberos";
/// The principal of the ZooKeeper servers, in which `_HOST` stands for each server's host name
/// (Java: `zookeeper.sasl.client.username`, `zookeeper.server.principal`).
pub(super) const ZOOKEEPER_PRINCIPAL: &str = "dfs.ha.zkfc.rs.zookeeper.principal";
/// Whether the controller suspends its active NameNode in a network partition, so that another
/// controller can take over without fencing it.
pub(crate) const SELF_FENCING: &str = "dfs.ha.zkfc.rs.self-fencing";
/// Whether a standby's controller keeps SSH connections open to the other NameNode hosts.
pub(super) const KEEP_LOGIN: &str = "dfs.ha.zkfc.rs.fencing.ssh.keep-login";
/// The time after which a NameNode that is becoming active gives up on the JournalNodes.
pub(super) const START_SEGMENT_TIMEOUT: &str = "dfs.qjournal.start-segment.timeout.ms";
/// The time after which an active NameNode that cannot write to the JournalNodes aborts.
pub(crate) const WRITE_TIMEOUT: &str = "dfs.qjournal.write-txns.timeout.ms";
