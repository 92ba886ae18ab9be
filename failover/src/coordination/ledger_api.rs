//! The operator requests that the ledger stores, and its errors.
//!
//! The controllers share these znodes below `/hadoop-ha/NAMESERVICE`:
//!
//! ```text
//! zkfc-rs/history             one JSON line for each of the last 100 failovers
//! zkfc-rs/paused              exists while automatic failover is paused
//! zkfc-rs/confirmed-fenced    a confirmation, valid for one breadcrumb and used once
//! zkfc-rs/failed              why the active NameNode failed, for the successor's history entry
//! zkfc-rs/self-fencing        the lease record of the active NameNode
//! zkfc-rs/candidate-NAMENODE  ephemeral: a zkfc-rs in the election, which could rely on a lease
//! zkfc-rs-format              the NameNode that bootstrap allows to format; empty afterwards
//! zkfc-rs-cluster-id          the cluster ID that bootstrap proposes; the oldest proposal wins
//! ```
//!
//! A local file on each controller's host would be lost with the host, and the loss of a host is
//! precisely when a failover occurs. Sending a request to each controller would reach only the
//! controllers that are running. ZooKeeper has neither problem. All controllers see the same data,
//! and the lock's ACL determines who may change the data. Hadoop's ZKFC ignores these znodes, and
//! `-formatZK` deletes them.
//!
//! The history is a single znode that is replaced with a version check, so the limit on the number
//! of entries holds even if a process crashes during an update. A confirmation is consumed in a
//! transaction that also checks the breadcrumb. During an outage of ZooKeeper, a controller keeps
//! the pause state that it read last.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::LockError;
use crate::types::{NameNodeId, as_text};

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
    pub fn is_lost_contact(&self) -> bool {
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
