//! Items that other crates in this workspace need beyond the public API. They are unsupported, and
//! may change in any release.

use serde::{Deserialize, Serialize};

use crate::conf::{ConfError, Configuration};
use crate::tools::time::utc;

pub use crate::conf::advice::fallbacks::Fallbacks;
pub use crate::conf::own_journal::{JournalLookupError, own_journal};
pub use crate::conf::redaction::{redact_command, redact_old_report, secret_keys};
pub use crate::host::dns::is_name_absent;
pub use crate::host::inodes::is_out_of_inodes;
pub use crate::logging::without_error_codes;
pub use crate::plural::counted;
pub use crate::poll_cache::PollCache;
pub use crate::security::endpoint_whitelist::{is_whitelisted, whitelist_entry_for};
pub use crate::security::group_check::{check_daemon_groups, note_group_mapping};
pub use crate::security::restrictions::{
    PortProtection, RpcService, check_sasl_whitelist, custom_filters, pages_need_credentials,
    port_protection,
};
pub use crate::security::whitelist::SaslWhitelist;
pub use crate::storage_directories::{DirectoryError, parse_directories, storage_directories};
#[cfg(feature = "tls")]
pub use crate::tls::provider::crypto_provider;
pub use crate::tools::shell::quote;

/// The cluster model.
pub mod cluster {
    pub use crate::cluster::*;
}

/// Signals, the log and resource limits of a daemon's process.
pub mod daemon {
    pub use crate::daemon::*;
}

/// Tasks, random numbers and the wall clock, for code that also runs in the simulation.
pub mod task {
    pub use crate::task::*;
}

/// The method of `QJournalProtocol` that makes `journalnode` save a copy of a journal before a
/// restore replaces the journal. Hadoop's JournalNode does not have this method.
pub const KEEP_JOURNAL_METHOD: &str = "keepJournal";

/// The method that makes `journalnode` write and sync one byte of padding in its open segment.
/// Hadoop's JournalNode and versions before 0.1.3 do not have this method.
pub const TEST_DISK_METHOD: &str = "testDisk";

/// The method that makes `journalnode` delay its responses to the writer's `getJournaledEdits` for
/// a moment. Hadoop's JournalNode and versions before 0.1.3 do not have this method.
pub const DELAY_READS_METHOD: &str = "delayWriterReads";

/// The request of [`KEEP_JOURNAL_METHOD`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepJournalRequest {
    /// The journal to copy.
    pub journal: String,
    /// The journal's nameservice.
    pub nameservice: Option<String>,
    /// The start time of the restore, which is used to name the copy. A repeated request keeps the
    /// first copy.
    pub restore_ms: u64,
}

/// Returns the user as Hadoop determines it without Kerberos.
pub fn simple_user(conf: &Configuration) -> Option<String> {
    let environment = conf.environment();
    let named = environment.variable("HADOOP_USER_NAME").filter(|name| !name.is_empty());
    named.or_else(|| environment.property("user.name")).map(str::to_owned)
}

/// Whether the cluster's web servers use only HTTPS.
pub fn is_https_only(conf: &Configuration) -> Result<bool, ConfError> {
    crate::conf::nameservices::is_https_only(conf)
}

/// Formats milliseconds since 1970 for use in a name, as `20261224T091500Z`.
pub fn compact_utc(at_ms: u64) -> String {
    utc(at_ms).replace(['-', ':'], "").replace(' ', "T")
}

/// Checks a server's chain and host name as an HTTPS client does. The fuzz target calls this
/// function.
#[cfg(feature = "tls")]
pub fn check_server_chain(
    trust: &crate::tls::Trust,
    chain: &[rustls_pki_types::CertificateDer<'_>],
    host: &rustls_pki_types::ServerName<'_>,
    now: rustls_pki_types::UnixTime,
) -> Result<(), rustls::Error> {
    use crate::tls::{HostCheck, Wildcard, check_server};

    let (server, others) = chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
    check_server(trust, (HostCheck::Named, Wildcard::AnyDepth), server, others, host, now)
}

/// The configuration keys that more than one module reads.
pub mod keys {
    pub use crate::keys::*;
}
