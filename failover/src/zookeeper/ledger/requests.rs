//! The operator requests that the ledger stores, and its errors.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::types::{NameNodeId, as_text};
use crate::zookeeper::LockError;

/// An error of the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LedgerError {
    /// The znode of the nameservice does not exist.
    #[error(
        "znode {parent} does not exist in ZooKeeper; run `zkfc-rs -formatZK` once, on one of the \
         NameNode hosts"
    )]
    NotFormatted {
        /// The path of the znode.
        parent: String,
    },
    /// ZooKeeper refused the request or did not respond.
    #[error("cannot {what} {path} in ZooKeeper: {source}")]
    Znode {
        /// The attempted operation.
        what: &'static str,
        /// The path of the znode.
        path: String,
        /// The reason.
        source: LockError,
    },
    /// Other clients changed the znode during every attempt.
    #[error("cannot write {path}, because other clients keep changing it; try again")]
    Contended {
        /// The path of the znode.
        path: String,
    },
    /// The breadcrumb to which a confirmation or a lease refers has been replaced or deleted.
    #[error("the breadcrumb has changed; check which NameNode it names before confirming again")]
    BreadcrumbChanged,
}

impl LedgerError {
    pub(crate) fn znode(what: &'static str, path: &str, source: LockError) -> Self {
        Self::Znode { what, path: path.to_owned(), source }
    }

    /// Whether ZooKeeper was unreachable, in which case the request can be retried in a later
    /// session.
    pub(crate) fn is_lost_contact(&self) -> bool {
        use LockError::{ConnectionLoss, SessionExpired};
        matches!(self, Self::Znode { source: ConnectionLoss | SessionExpired, .. })
    }
}

/// The operator requests that are currently in effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperatorRequests {
    /// Set while an operator has paused automatic failover.
    pub paused: Option<Pause>,
    /// The unused confirmation that an old active NameNode is down, if any.
    pub confirmation: Option<Confirmation>,
}

/// An operator's confirmation that a NameNode is down. The confirmation is valid for one
/// breadcrumb, so it expires when the next node becomes active.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confirmation {
    /// The operator who gave the confirmation, as user and host.
    pub by: String,
    /// The time of the confirmation, in milliseconds since 1970.
    pub at_ms: u64,
    /// The evidence that the operator gave; may be empty.
    pub why: String,
    /// The NameNode that is confirmed to be down.
    #[serde(with = "as_text")]
    pub namenode: NameNodeId,
    /// The version of the breadcrumb.
    pub breadcrumb_version: i32,
    /// The transaction that wrote the breadcrumb. The version alone is ambiguous, because versions
    /// restart when a breadcrumb is deleted.
    pub breadcrumb_mzxid: i64,
}

/// The failure of an active NameNode, as its own controller observed it. The controller that takes
/// over has no other source for these details.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameNodeFailure {
    /// The NameNode that failed.
    #[serde(with = "as_text")]
    pub namenode: NameNodeId,
    /// The description of the failure.
    pub why: String,
    /// The time from when the NameNode was last known to be alive until this record was written, in
    /// milliseconds.
    pub noticed_ms: u64,
}

/// Records who paused automatic failover, when and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pause {
    /// The operator who requested the pause, as user and host.
    pub by: String,
    /// The start of the pause, in milliseconds since 1970.
    pub at_ms: u64,
    /// The reason; may be empty.
    pub why: String,
}

impl Pause {
    /// Parses the data of the pause znode. The pause is in effect whenever the znode exists. Data
    /// that cannot be parsed is assumed to have been written manually, and is used as the reason.
    pub(crate) fn read(data: &[u8], written_ms: u64) -> Self {
        serde_json::from_slice(data).unwrap_or_else(|_| Self {
            by: "somebody".to_owned(),
            at_ms: written_ms,
            why: String::from_utf8_lossy(data).into_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manually_created_znode_counts_as_a_pause() {
        let by_hand = Pause::read(b"upgrade", 7);
        assert_eq!((by_hand.by.as_str(), by_hand.why.as_str()), ("somebody", "upgrade"));
        assert_eq!(Pause::read(b"", 7).at_ms, 7);
        let ours = Pause { by: "ann@nn01".to_owned(), at_ms: 5, why: "disks".to_owned() };
        assert_eq!(Pause::read(&serde_json::to_vec(&ours).unwrap(), 7), ours);
    }
}
