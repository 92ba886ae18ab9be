//! The configuration keys that more than one file reads.
#![allow(missing_docs, reason = "docs/configuration.md describes the keys")]

pub const HA_LOG_ROLL_PERIOD: &str = "dfs.ha.log-roll.period";
pub const HA_NAMENODE_ID: &str = "dfs.ha.namenode.id";
pub const HA_NAMENODES: &str = "dfs.ha.namenodes";
pub const HA_TAIL_EDITS_IN_PROGRESS: &str = "dfs.ha.tail-edits.in-progress";
pub const HA_TAIL_EDITS_PERIOD: &str = "dfs.ha.tail-edits.period";
pub const HA_ZKFC_PORT: &str = "dfs.ha.zkfc.port";
pub const HTTP_POLICY: &str = "dfs.http.policy";
pub const INTERNAL_NAMESERVICES: &str = "dfs.internal.nameservices";
pub const JOURNALNODE_HTTP_ADDRESS: &str = "dfs.journalnode.http-address";
pub const JOURNALNODE_HTTP_BIND_HOST: &str = "dfs.journalnode.http-bind-host";
pub const JOURNALNODE_HTTPS_ADDRESS: &str = "dfs.journalnode.https-address";
pub const JOURNALNODE_HTTPS_BIND_HOST: &str = "dfs.journalnode.https-bind-host";
pub const JOURNALNODE_KERBEROS_PRINCIPAL: &str = "dfs.journalnode.kerberos.principal";
pub const NAMENODE_EDITS_DIR: &str = "dfs.namenode.edits.dir";
pub const NAMENODE_HTTP_ADDRESS: &str = "dfs.namenode.http-address";
pub const NAMENODE_HTTPS_ADDRESS: &str = "dfs.namenode.https-address";
pub const NAMENODE_KERBEROS_PRINCIPAL: &str = "dfs.namenode.kerberos.principal";
pub const NAMENODE_KEYTAB_FILE: &str = "dfs.namenode.keytab.file";
pub const NAMENODE_LIFELINE_RPC_ADDRESS: &str = "dfs.namenode.lifeline.rpc-address";
pub const NAMENODE_NAME_DIR: &str = "dfs.namenode.name.dir";
pub const NAMENODE_RPC_ADDRESS: &str = "dfs.namenode.rpc-address";
pub const NAMENODE_SECONDARY_HTTP_ADDRESS: &str = "dfs.namenode.secondary.http-address";
pub const NAMENODE_SERVICERPC_ADDRESS: &str = "dfs.namenode.servicerpc-address";
pub const SHARED_EDITS_DIR: &str = "dfs.namenode.shared.edits.dir";
pub const NAMESERVICE_ID: &str = "dfs.nameservice.id";
pub const NAMESERVICES: &str = "dfs.nameservices";
pub const HA_ZOOKEEPER_QUORUM: &str = "ha.zookeeper.quorum";
pub const HTTP_AUTHENTICATION_KERBEROS_ENDPOINT_WHITELIST: &str =
    "hadoop.http.authentication.kerberos.endpoint.whitelist";
pub const HTTP_AUTHENTICATION_TYPE: &str = "hadoop.http.authentication.type";
pub const POLICY_FILE: &str = "hadoop.policy.file";
pub const RPC_PROTECTION: &str = "hadoop.rpc.protection";
pub const SECURITY_AUTH_TO_LOCAL: &str = "hadoop.security.auth_to_local";
pub const SECURITY_AUTH_TO_LOCAL_MECHANISM: &str = "hadoop.security.auth_to_local.mechanism";
pub const SECURITY_AUTHENTICATION: &str = "hadoop.security.authentication";
pub const SECURITY_AUTHORIZATION: &str = "hadoop.security.authorization";
pub const SECURITY_INSTRUMENTATION_REQUIRES_ADMIN: &str =
    "hadoop.security.instrumentation.requires.admin";
pub const ZK_SSL_ENABLED: &str = "hadoop.zk.ssl.enabled";
pub const IPC_CLIENT_CONNECT_RETRY_INTERVAL: &str = "ipc.client.connect.retry.interval";
pub const IPC_CLIENT_CONNECT_TIMEOUT: &str = "ipc.client.connect.timeout";
pub const IPC_CLIENT_CONNECTION_MAXIDLETIME: &str = "ipc.client.connection.maxidletime";
pub const IPC_CLIENT_RPC_TIMEOUT_MS: &str = "ipc.client.rpc-timeout.ms";
pub const IPC_SERVER_LISTEN_QUEUE_SIZE: &str = "ipc.server.listen.queue.size";
pub const IPC_SERVER_MAX_CONNECTIONS: &str = "ipc.server.max.connections";
