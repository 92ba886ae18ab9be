//! Which keys take the suffixes `.NAMESERVICE` and `.NAMESERVICE.NAMENODE`.

use crate::keys;

/// The keys that can have a separate value for each NameNode (`NameNode.NAMENODE_SPECIFIC_KEYS`).
pub const OF_NAMENODES: [&str; 26] = [
    keys::NAMENODE_RPC_ADDRESS,
    keys::NAMENODE_RPC_BIND_HOST,
    keys::NAMENODE_NAME_DIR,
    keys::NAMENODE_EDITS_DIR,
    keys::SHARED_EDITS_DIR,
    "dfs.namenode.checkpoint.dir",
    "dfs.namenode.checkpoint.edits.dir",
    keys::NAMENODE_LIFELINE_RPC_ADDRESS,
    "dfs.namenode.lifeline.rpc-bind-host",
    keys::NAMENODE_SERVICERPC_ADDRESS,
    "dfs.namenode.servicerpc-bind-host",
    keys::NAMENODE_HTTP_ADDRESS,
    keys::NAMENODE_HTTPS_ADDRESS,
    "dfs.namenode.http-bind-host",
    "dfs.namenode.https-bind-host",
    keys::NAMENODE_KEYTAB_FILE,
    keys::NAMENODE_SECONDARY_HTTP_ADDRESS,
    "dfs.namenode.secondary.https-address",
    "dfs.secondary.namenode.keytab.file",
    "dfs.namenode.backup.address",
    "dfs.namenode.backup.http-address",
    "dfs.namenode.backup.dnrpc-address",
    keys::NAMENODE_KERBEROS_PRINCIPAL,
    "dfs.namenode.kerberos.internal.spnego.principal",
    "dfs.ha.fencing.methods",
    keys::HA_ZKFC_PORT,
];

/// The keys that can have a separate value for each controller
/// (`ZKFailoverController.ZKFC_CONF_KEYS`).
pub const OF_CONTROLLERS: [&str; 5] = [
    keys::HA_ZOOKEEPER_QUORUM,
    "ha.zookeeper.session-timeout.ms",
    "ha.zookeeper.parent-znode",
    "ha.zookeeper.acl",
    "ha.zookeeper.auth",
];
