//! Configuration keys. They match Hadoop's `DFSConfigKeys`, except for those marked "Not in
//! Hadoop".

use hadoop_conf::keys as shared;

/// The edits directory. The key may have a `.<nameservice>` suffix.
pub const EDITS_DIR: &str = "dfs.journalnode.edits.dir";
pub(super) const EDITS_DIR_PERM: &str = "dfs.journalnode.edits.dir.perm";
/// The address of the RPC server.
pub const RPC_ADDRESS: &str = "dfs.journalnode.rpc-address";
/// Replaces the host of [`RPC_ADDRESS`].
pub const RPC_BIND_HOST: &str = "dfs.journalnode.rpc-bind-host";
/// The address of the HTTP server.
pub const HTTP_ADDRESS: &str = shared::JOURNALNODE_HTTP_ADDRESS;
/// Replaces the host of [`HTTP_ADDRESS`].
pub const HTTP_BIND_HOST: &str = shared::JOURNALNODE_HTTP_BIND_HOST;
/// The address of the HTTPS server.
pub const HTTPS_ADDRESS: &str = shared::JOURNALNODE_HTTPS_ADDRESS;
/// Replaces the host of [`HTTPS_ADDRESS`].
pub const HTTPS_BIND_HOST: &str = shared::JOURNALNODE_HTTPS_BIND_HOST;
/// Whether there is an HTTP port, an HTTPS port, or both.
pub const HTTP_POLICY: &str = shared::HTTP_POLICY;
pub(super) const SSL_SERVER_RESOURCE: &str = "dfs.https.server.keystore.resource";
pub(super) const CLIENT_NEEDS_CERTIFICATE: &str = shared::HTTPS_NEEDS_CLIENT_CERTIFICATE;
pub(super) const HANDLER_COUNT: &str = "dfs.journalnode.handler.count";
pub(super) const CACHE_SIZE: &str = "dfs.journalnode.edit-cache-size.bytes";
/// The interval at which a standby polls for edits. This is a NameNode key in the same site file.
pub(super) const TAIL_PERIOD: &str = shared::HA_TAIL_EDITS_PERIOD;
pub(super) const TAIL_IN_PROGRESS: &str = shared::HA_TAIL_EDITS_IN_PROGRESS;
pub(super) const NO_CHANNEL_FLUSH: &str = "dfs.namenode.edits.noeditlogchannelflush";
pub(super) const TRANSFER_TIMEOUT: &str = "dfs.image.transfer.timeout";
pub(super) const TRANSFER_BANDWIDTH: &str = "dfs.image.transfer.bandwidthPerSec";
/// The JournalNode's Kerberos principal.
pub const PRINCIPAL: &str = shared::JOURNALNODE_KERBEROS_PRINCIPAL;
/// The keytab for [`PRINCIPAL`].
pub const KEYTAB: &str = "dfs.journalnode.keytab.file";
pub(super) const AUTH_TO_LOCAL: &str = shared::SECURITY_AUTH_TO_LOCAL;

/// How the web server authenticates callers.
pub(super) const HTTP_AUTHENTICATION: &str = shared::HTTP_AUTHENTICATION_TYPE;
pub(super) const HTTP_KEYTAB: &str = "hadoop.http.authentication.kerberos.keytab";
pub(super) const SPNEGO_PRINCIPAL: &str = "dfs.journalnode.kerberos.internal.spnego.principal";
pub(super) const WEB_PRINCIPAL: &str = "dfs.web.authentication.kerberos.principal";
pub(super) const WEB_KEYTAB: &str = "dfs.web.authentication.kerberos.keytab";
pub(crate) const NAMENODE_PRINCIPAL: &str = shared::NAMENODE_KERBEROS_PRINCIPAL;
pub(super) const SECONDARY_PRINCIPAL: &str = "dfs.secondary.namenode.kerberos.principal";
pub(super) const SECONDARY_HTTP_ADDRESS: &str = shared::NAMENODE_SECONDARY_HTTP_ADDRESS;

pub(super) const ENABLE_SYNC: &str = "dfs.journalnode.enable.sync";
pub(super) const SYNC_INTERVAL: &str = "dfs.journalnode.sync.interval";
pub(super) const EDITS_TRANSFER_TIMEOUT: &str = "dfs.edit.log.transfer.timeout";
pub(super) const EDITS_TRANSFER_BANDWIDTH: &str = "dfs.edit.log.transfer.bandwidthPerSec";
/// A key from Hadoop 3.5.0. Hadoop disables it by default, and trusts the response of a single peer
/// when it is enabled.
pub(super) const SYNC_FORMAT: &str = "dfs.journalnode.enable.sync.format";
pub(super) const NEW_EPOCH_TIMEOUT: &str = "dfs.qjournal.new-epoch.timeout.ms";
pub(super) const ACCEPT_RECOVERY_TIMEOUT: &str = "dfs.qjournal.accept-recovery.timeout.ms";

/// Not in Hadoop: how long an empty node waits before it queries its peers for the epoch that it
/// may have promised before it lost its data. The default is the writer's timeout for an election
/// or a recovery.
pub(super) const SYNC_FORMAT_WAIT: &str = "dfs.journalnode.sync.format.wait";

pub(super) const LOG_ROLL_PERIOD: &str = shared::HA_LOG_ROLL_PERIOD;
/// Not in Hadoop: how long a journal must go without writer requests before it counts as idle. The
/// default is twice the period at which a standby triggers edit log rolls.
pub(super) const IDLE_AFTER: &str = "dfs.journalnode.ready.idle-after";

/// Not in Hadoop: the maximum interval between checks of a finalized segment; 0 disables the
/// checks.
pub(super) const SCRUB_INTERVAL: &str = "dfs.journalnode.scrub.interval";
/// Not in Hadoop: the total bandwidth limit for scrubbing, in bytes per second; 0 for no limit.
pub(super) const SCRUB_BANDWIDTH: &str = "dfs.journalnode.scrub.bandwidthPerSec";

/// Not in Hadoop: the index directory, or `off`. The default is next to the edits directory.
pub(super) const INDEX_DIR: &str = "dfs.journalnode.index.dir";
/// Not in Hadoop: the bandwidth limit for building the index, in bytes per second; 0 for no limit.
pub(super) const INDEX_BANDWIDTH: &str = "dfs.journalnode.index.bandwidthPerSec";

/// Not in Hadoop: the free space, in bytes, below which the node warns.
pub(super) const RESERVE: &str = "dfs.journalnode.free-space.reserve.bytes";
/// The default free space reserve. 64 MiB is enough for several segments.
pub(super) const DEFAULT_RESERVE_BYTES: i64 = 64 << 20;
