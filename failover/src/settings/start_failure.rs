use std::path::PathBuf;

use hadoop_conf::ConfError;
use hadoop_ipc::kerberos::{KerberosError, is_library_failure};
use hadoop_security::SecurityError;
use thiserror::Error;

use super::keys;

/// A failure to start the controller. [`StartFailure::exit_code`] matches Hadoop's ZKFC.
#[derive(Debug, Error)]
pub enum StartFailure {
    /// A configuration file or value cannot be read.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// A value is invalid.
    #[error("{key} = {value}: {reason}")]
    Value {
        /// The key.
        key: &'static str,
        /// The invalid value; never a secret.
        value: String,
        /// The problem and a suggested fix.
        reason: String,
    },
    /// A configured file cannot be used.
    #[error("{key}: {}: {reason}", path.display())]
    File {
        /// The key.
        key: &'static str,
        /// The file.
        path: PathBuf,
        /// The problem and a suggested fix.
        reason: String,
    },
    /// No nameservice, or more than one, has a NameNode on this host.
    #[error("cannot determine which nameservice this host serves: {reason}")]
    NoNameservice {
        /// The reason, with the NameNodes that were found.
        reason: String,
    },
    /// The nameservice has fewer than two NameNodes.
    #[error(
        "HA is not enabled for nameservice {nameservice}: dfs.ha.namenodes.{nameservice} must list \
         two or more NameNodes, each with a dfs.namenode.rpc-address.{nameservice}.<id>"
    )]
    NotHighlyAvailable {
        /// The nameservice.
        nameservice: String,
    },
    /// No NameNode of the nameservice, or more than one, is on this host.
    #[error(
        "cannot determine which NameNode of {nameservice} runs on this host: {reason}; set \
         dfs.ha.namenode.id, and run the controller on the host of its NameNode"
    )]
    NoNameNode {
        /// The nameservice.
        nameservice: String,
        /// The reason, with the NameNodes that were found.
        reason: String,
    },
    /// A NameNode has no address.
    #[error(
        "NameNode {namenode} of {nameservice} has no address: set \
         dfs.namenode.rpc-address.{nameservice}.{namenode}"
    )]
    NoAddress {
        /// The nameservice.
        nameservice: String,
        /// The NameNode.
        namenode: String,
    },
    /// Automatic failover is not enabled.
    #[error(
        "automatic failover is not enabled for {nameservice}: set \
         dfs.ha.automatic-failover.enabled to true on all its NameNodes, and restart them"
    )]
    AutomaticFailoverOff {
        /// The nameservice.
        nameservice: String,
    },
    /// The controller cannot authenticate.
    #[error(transparent)]
    Login(#[from] KerberosError),
    /// A security setting is invalid.
    #[error(transparent)]
    Security(SecurityError),
    /// The ensemble does not respond.
    #[error(
        "cannot connect to ZooKeeper at {quorum}: {reason}; check ha.zookeeper.quorum, and make \
         sure that ZooKeeper is running"
    )]
    NoZooKeeper {
        /// `ha.zookeeper.quorum`.
        quorum: String,
        /// The cause.
        reason: String,
    },
    /// The ensemble returned an error.
    #[error("ZooKeeper at {quorum}: {reason}")]
    ZooKeeper {
        /// `ha.zookeeper.quorum`.
        quorum: String,
        /// The cause.
        reason: String,
    },
    /// ZooKeeper was never formatted.
    #[error(
        "{parent} does not exist in ZooKeeper; run `zkfc-rs -formatZK` once, on one NameNode host"
    )]
    NoParentZnode {
        /// The path.
        parent: String,
    },
    /// No fencing method can fence an old active NameNode.
    #[error(
        "dfs.ha.fencing.methods of {namenode}: {reason}; configure a method before using \
         automatic failover"
    )]
    NoFencer {
        /// The NameNode.
        namenode: String,
        /// The problem.
        reason: String,
    },
    /// An address cannot be bound: its port is in use, or it does not belong to this machine.
    #[error("cannot listen on {address} ({key}): {reason}, or change {key}")]
    Bind {
        /// The address.
        address: String,
        /// The key that sets the address.
        key: &'static str,
        /// The error reported by the operating system.
        reason: String,
    },
    /// The access rules cannot be read.
    #[error("cannot set up service-level authorization: {0}")]
    Authorization(#[from] SecurityError),
    /// The signal handlers cannot be installed.
    #[error("cannot install signal handlers: {0}")]
    Signals(String),
    /// The command line is invalid.
    #[error("unknown argument {argument}")]
    Usage {
        /// The unknown argument.
        argument: String,
    },
}

impl StartFailure {
    pub(super) fn value(key: &'static str, value: impl ToString, reason: impl ToString) -> Self {
        Self::Value { key, value: value.to_string(), reason: reason.to_string() }
    }

    /// Returns the exit status of the process, as in Hadoop's ZKFC.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::NoParentZnode { .. } => 3,
            Self::NoFencer { .. } => 4,
            Self::AutomaticFailoverOff { .. } => 5,
            Self::NoZooKeeper { .. } => 6,
            _ => 1,
        }
    }

    /// Returns the configuration key that needs fixing, if there is one.
    pub fn key(&self) -> Option<String> {
        let key = match self {
            Self::Conf(error) => error.key()?,
            Self::Security(error) | Self::Authorization(error) => error.key()?,
            Self::Value { key, .. } | Self::File { key, .. } | Self::Bind { key, .. } => key,
            Self::NoNameservice { .. } => keys::NAMESERVICES,
            Self::NotHighlyAvailable { nameservice } => {
                return Some(format!("{}.{nameservice}", keys::NAMENODES));
            }
            Self::NoNameNode { .. } => keys::NAMENODE_ID,
            Self::NoAddress { nameservice, namenode } => {
                return Some(format!("{}.{nameservice}.{namenode}", keys::RPC_ADDRESS));
            }
            Self::AutomaticFailoverOff { .. } => keys::AUTOMATIC_FAILOVER,
            Self::Login(KerberosError::Keytab { .. } | KerberosError::NoKey { .. }) => keys::KEYTAB,
            Self::Login(error) if is_library_failure(error) => return None,
            Self::Login(_) => keys::KERBEROS_PRINCIPAL,
            Self::NoZooKeeper { .. } | Self::ZooKeeper { .. } => keys::QUORUM,
            Self::NoParentZnode { .. } => keys::PARENT_ZNODE,
            Self::NoFencer { .. } => keys::FENCING_METHODS,
            Self::Signals(_) | Self::Usage { .. } => return None,
        };
        Some(key.to_owned())
    }
}
