use std::time::Duration;

use bytes::Bytes;
use thiserror::Error;

use super::survey::Observed;
use crate::types::{Health, NameNodeId, ServiceState};

/// A lock that another session holds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HeldLock {
    /// The data of the lock; `None` if the lock has been released meanwhile.
    pub data: Option<Bytes>,
    /// The breadcrumb, as read after the lock.
    pub breadcrumb: Option<Breadcrumb>,
    /// Whether the local NameNode is known to be active. Self-fencing suspends only active
    /// NameNodes, so a suspended NameNode counts.
    pub is_namenode_active: bool,
}

impl HeldLock {
    /// Returns the version of the breadcrumb, if both the lock and the breadcrumb contain `own`.
    pub(crate) fn own_breadcrumb_version(&self, own: &Bytes) -> Option<i32> {
        let breadcrumb = self.breadcrumb.as_ref()?;
        (self.data.as_ref() == Some(own) && breadcrumb.data == *own).then_some(breadcrumb.version)
    }
}

/// The NameNodes that report that they are active.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ActiveNameNodes {
    /// Whether the local NameNode has reported that it is active.
    pub has_own: bool,
    /// Another NameNode that has reported that it is active.
    pub other: Observed<Option<NameNodeId>>,
}

/// The name of the fencing step in which the old active NameNode steps down on request.
pub(crate) const STEP_DOWN: &str = "transitionToStandby";

/// The outcome of fencing the old active.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum FenceOutcome {
    /// The NameNode accepted `transitionToStandby`, a fencing method proved that it is down, or its
    /// self-fencing lease has expired.
    Fenced {
        /// The successful step: `transitionToStandby`, `self-fencing`, or the method as configured.
        by: String,
    },
    /// The breadcrumb names this node, but under a different host name.
    Ourselves,
    /// The NameNode reports that it is standby or observer, so no fencing method is needed.
    Harmless(ServiceState),
    /// The NameNode reports that it is still starting. No fencing method was run.
    StillStarting,
    /// Nothing proved that the NameNode is down.
    Failed(String),
    /// The breadcrumb does not match the configuration and cannot be used for fencing, for example
    /// because it contains an invalid name or its address now belongs to another namespace. The
    /// text gives the reason.
    Mismatched(String),
}

/// The data and version of the breadcrumb.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Breadcrumb {
    /// An encoded [`ActiveNode`](crate::types::ActiveNode), if it is valid.
    pub data: Bytes,
    /// The version of the znode, which the next write or delete must specify.
    pub version: i32,
}

/// The reason why a request is refused.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Error)]
pub enum Refusal {
    /// The NameNode is not healthy.
    #[error(
        "{node} is not healthy: its health state is {health}. Fix that NameNode, or choose another \
         one"
    )]
    NotHealthy {
        /// This node's NameNode.
        node: NameNodeId,
        /// The health of the NameNode.
        health: Health,
    },
    /// The NameNode is an observer, which cannot become active.
    #[error("{0} is an observer and cannot become active. Transition it to standby first")]
    Observer(NameNodeId),
    /// The NameNode has transactions that the journal lacks.
    #[error(
        "{0} has diverged from the journal, so a failover to it would lose data. Follow \"Repair a \
         diverged standby\" in docs/hdfs-upgrade.md"
    )]
    Diverged(NameNodeId),
    /// No NameNode is active.
    #[error("no other node is active, so there is nothing to fail over from")]
    NobodyActive,
    /// The lock could not be read.
    #[error("cannot read the lock in ZooKeeper: {0}")]
    LockUnreadable(String),
    /// The lock has invalid data.
    #[error("the lock in ZooKeeper does not name a known NameNode: {0}")]
    BadLock(String),
    /// The active NameNode's controller did not leave the election.
    #[error("the controller of active NameNode {peer} did not leave the election: {fault}")]
    NotCeded {
        /// The active NameNode.
        peer: NameNodeId,
        /// The error that the controller returned.
        fault: Fault,
    },
    /// The NameNode did not become active.
    #[error("{node} could not become active: {why}")]
    NotActivated {
        /// This node's NameNode.
        node: NameNodeId,
        /// The reason.
        why: String,
    },
    /// The failover took too long.
    #[error("{node} did not become active within {} s", .after.as_secs())]
    TimedOut {
        /// This node's NameNode.
        node: NameNodeId,
        /// The timeout.
        after: Duration,
    },
    /// An operator has paused this controller.
    #[error("the controller of {0} is paused. Resume it first")]
    Paused(NameNodeId),
    /// The process is about to exit.
    #[error("the controller of {0} is stopping")]
    Stopping(NameNodeId),
    /// No failover is waiting for an operator to confirm that the given node is down.
    #[error("no failover is waiting for {node} to be fenced{}", .waiting.as_ref().map(|w| format!("; the failover is waiting for {w}")).unwrap_or_default())]
    NothingToConfirm {
        /// The node that the operator named.
        node: NameNodeId,
        /// The node for which a confirmation would be accepted.
        waiting: Option<NameNodeId>,
    },
}

impl Refusal {
    /// Returns the exception class that Hadoop's ZKFC throws in this case.
    pub fn java_class(&self) -> &str {
        match self {
            Self::LockUnreadable(_) => "java.io.IOException",
            Self::BadLock(_) => "java.lang.RuntimeException",
            Self::NotCeded { fault, .. } => &fault.java_class,
            _ => "org.apache.hadoop.ha.ServiceFailedException",
        }
    }
}

/// The failure of a request to another controller.
#[derive(Clone, Debug, PartialEq, Eq, Hash, derive_more::Display)]
#[display("{message}")]
pub struct Fault {
    /// The Java exception class for the caller.
    pub java_class: String,
    /// The text of the exception.
    pub message: String,
}

/// A failed request to the ensemble.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Error)]
pub enum LockError {
    /// The znode exists already.
    #[error("the znode already exists")]
    NodeExists,
    /// The znode does not exist or, for a create request, its parent does not exist.
    #[error("the znode does not exist")]
    NoNode,
    /// The znode no longer has the version that the request names.
    #[error("the znode was changed concurrently")]
    BadVersion,
    /// There was no response. The request may have been executed, or may still be executed.
    #[error("no response from ZooKeeper")]
    ConnectionLoss,
    /// The session has ended. A [`SessionEvent`](super::SessionEvent) reports this too.
    #[error("the session has ended")]
    SessionExpired,
    /// The ensemble rejected the credentials.
    #[error(
        "ZooKeeper rejected the credentials from ha.zookeeper.auth or from the SASL login \
         (dfs.ha.zkfc.rs.zookeeper.jaas-file); see the logs of the ZooKeeper servers for the \
         reason"
    )]
    AuthFailed,
    /// The ACL of the znode does not permit the request.
    #[error(
        "the znode's ACL does not allow this operation; check ha.zookeeper.acl, ha.zookeeper.auth \
         and the SASL login, and inspect the ACL with `getAcl` in zkCli.sh"
    )]
    NoAuth,
    /// Any other error.
    #[error("{0}")]
    Other(String),
}
