//! Whether a NameNode can read from a JournalNode.

use serde::{Deserialize, Serialize};

use super::text::Text;

/// The result of reading from one JournalNode on a NameNode's host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JournalAccess {
    /// `host:port` of the JournalNode's RPC server.
    pub address: Text,
    /// How far the attempt got.
    pub result: AccessResult,
    /// The address that has failed, and the error.
    pub error: Text,
}

/// The kinds of [`JournalAccess`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AccessResult {
    /// The JournalNode would send segments to the NameNode.
    Works,
    /// The RPC server does not accept connections from this host, or does not respond.
    NoRpc,
    /// The RPC server responds, but the web server is unreachable or requires a login.
    NoDownload,
    /// The JournalNode refuses the NameNode's namespace.
    OtherNamespace,
    /// The attempt has failed in a way that may not affect the NameNode.
    #[default]
    #[serde(other)]
    Unknown,
}
