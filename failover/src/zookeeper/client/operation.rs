use std::io;

use super::record::{Fields, Record};
use crate::zookeeper::{AclEntry, LockError};

/// Request opcodes (`ZooDefs.OpCode`). All of them exist in ZooKeeper 3.4.
pub(super) mod code {
    pub(in crate::zookeeper) const CREATE: i32 = 1;
    pub(in crate::zookeeper) const DELETE: i32 = 2;
    pub(in crate::zookeeper) const EXISTS: i32 = 3;
    pub(in crate::zookeeper) const GET_DATA: i32 = 4;
    pub(in crate::zookeeper) const SET_DATA: i32 = 5;
    pub(in crate::zookeeper) const GET_ACL: i32 = 6;
    pub(in crate::zookeeper) const SET_ACL: i32 = 7;
    pub(in crate::zookeeper) const GET_CHILDREN: i32 = 8;
    pub(in crate::zookeeper) const SYNC: i32 = 9;
    pub(in crate::zookeeper) const PING: i32 = 11;
    pub(in crate::zookeeper) const CHECK: i32 = 13;
    pub(in crate::zookeeper) const MULTI: i32 = 14;
    pub(in crate::zookeeper) const AUTH: i32 = 100;
    pub(in crate::zookeeper) const SET_WATCHES: i32 = 101;
    pub(in crate::zookeeper) const SASL: i32 = 102;
    pub(in crate::zookeeper) const CLOSE_SESSION: i32 = -11;
}

/// Error codes in responses (`KeeperException.Code`).
pub(super) mod fault {
    use crate::zookeeper::LockError;

    pub(in crate::zookeeper) const NO_NODE: i32 = -101;
    pub(in crate::zookeeper) const BAD_VERSION: i32 = -103;
    pub(in crate::zookeeper) const NODE_EXISTS: i32 = -110;
    pub(in crate::zookeeper) const SESSION_EXPIRED: i32 = -112;
    pub(in crate::zookeeper) const AUTH_FAILED: i32 = -115;
    /// The server requires a login.
    pub(in crate::zookeeper) const LOGIN_REQUIRED: i32 = -124;

    /// Converts the error code of a response. If the code does not show whether the request was
    /// executed, the result is `ConnectionLoss`.
    pub(in crate::zookeeper) fn of_code(code: i32) -> LockError {
        let text = match code {
            NODE_EXISTS => return LockError::NodeExists,
            NO_NODE => return LockError::NoNode,
            BAD_VERSION => return LockError::BadVersion,
            -102 => return LockError::NoAuth,
            AUTH_FAILED | LOGIN_REQUIRED => return LockError::AuthFailed,
            // Inconsistency, connection loss, timeout, expiry, session moved, throttled.
            -2 | -4 | -7 | SESSION_EXPIRED | -118 | -127 => return LockError::ConnectionLoss,
            -6 => "ZooKeeper does not support this operation",
            -8 => "ZooKeeper rejected the path or another argument",
            -108 => "an ephemeral znode cannot have children",
            -111 => "the znode has children",
            -114 => "ZooKeeper rejected the ACL: the `auth` scheme requires a login",
            -119 => "the server is read-only",
            -125 => "a ZooKeeper quota has been exceeded",
            code => return LockError::Other(format!("ZooKeeper returned error code {code}")),
        };
        LockError::Other(text.to_owned())
    }
}

/// Whether the server must forward this operation to the leader.
pub(super) fn is_answered_by_leader(operation: i32) -> bool {
    is_write(operation) || operation == code::SYNC
}

/// Whether a request is written to the servers' transaction logs.
pub(super) fn is_write(operation: i32) -> bool {
    use code::{CREATE, DELETE, MULTI, SET_ACL, SET_DATA};
    matches!(operation, CREATE | DELETE | MULTI | SET_ACL | SET_DATA)
}

/// The lifetime of a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CreateMode {
    /// The znode exists until it is explicitly deleted.
    Persistent = 0,
    /// The znode is deleted when the session that created it ends.
    Ephemeral = 1,
}

/// A change or a precondition. The operations of a transaction are applied atomically.
#[derive(Clone, Copy, Debug)]
pub enum Operation<'a> {
    /// Creates a znode.
    Create {
        /// The path of the znode.
        path: &'a str,
        /// The data of the znode.
        data: &'a [u8],
        /// The ACL of the znode.
        acl: &'a [AclEntry],
        /// The lifetime of the znode.
        mode: CreateMode,
    },
    /// Deletes a znode, if it has the expected version.
    Delete {
        /// The path of the znode.
        path: &'a str,
        /// The expected version; `None` matches any version.
        version: Option<i32>,
    },
    /// Replaces the data of a znode, if it has the expected version.
    SetData {
        /// The path of the znode.
        path: &'a str,
        /// The new data.
        data: &'a [u8],
        /// The expected version; `None` matches any version.
        version: Option<i32>,
    },
    /// Fails unless the znode has this version. Changes nothing.
    Check {
        /// The path of the znode.
        path: &'a str,
        /// The expected version.
        version: i32,
    },
}

/// The version number that matches any version.
pub(in crate::zookeeper) const ANY_VERSION: i32 = -1;

impl Operation<'_> {
    pub(super) fn code(&self) -> i32 {
        match self {
            Self::Create { .. } => code::CREATE,
            Self::Delete { .. } => code::DELETE,
            Self::SetData { .. } => code::SET_DATA,
            Self::Check { .. } => code::CHECK,
        }
    }

    /// Returns the record of the request, for a client with the chroot path `root`.
    pub(super) fn record(&self, root: &str) -> Record {
        let at = |path: &str| Record::default().text(&format!("{root}{path}"));
        match *self {
            Self::Create { path, data, acl, mode } => {
                at(path).bytes(data).acl(acl).int(mode as i32)
            }
            Self::Delete { path, version } => at(path).int(version.unwrap_or(ANY_VERSION)),
            Self::SetData { path, data, version } => {
                at(path).bytes(data).int(version.unwrap_or(ANY_VERSION))
            }
            Self::Check { path, version } => at(path).int(version),
        }
    }
}

/// The code that terminates the operations of a transaction. In the response, it also marks a
/// failed operation.
const END_OR_ERROR: i32 = -1;

/// Returns the record of a transaction.
pub(super) fn transaction(operations: &[Operation<'_>], root: &str) -> Record {
    let header = |record: Record, code, is_end| record.int(code).flag(is_end).int(-1);
    let all = operations.iter().fold(Record::default(), |record, operation| {
        header(record, operation.code(), false).record(&operation.record(root))
    });
    header(all, END_OR_ERROR, true)
}

/// Decodes the response to a transaction, and returns success or the first error.
pub(super) fn outcome(answer: &mut Fields) -> io::Result<Result<(), LockError>> {
    loop {
        let (code, is_end) = (answer.int()?, answer.flag()?);
        answer.int()?;
        match code {
            _ if is_end => return Ok(Ok(())),
            code::CREATE => drop(answer.text()?),
            code::SET_DATA => drop(Stat::read(answer)?),
            code::DELETE | code::CHECK => {}
            END_OR_ERROR => match answer.int()? {
                // Code 0 marks an operation that precedes the failed operation.
                0 => {}
                error => return Ok(Err(fault::of_code(error))),
            },
            other => {
                return Err(io::Error::other(format!(
                    "the response contains a result for unexpected operation type {other}"
                )));
            }
        }
    }
}

/// The metadata of a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stat {
    /// The transaction that created the znode.
    pub czxid: i64,
    /// The transaction that last wrote the znode.
    pub mzxid: i64,
    /// The creation time, in milliseconds since 1970.
    pub ctime: i64,
    /// The time of the last write, in milliseconds since 1970.
    pub mtime: i64,
    /// The number of changes to the znode's data.
    pub version: i32,
    /// The number of changes to the znode's children.
    pub cversion: i32,
    /// The number of changes to the znode's ACL.
    pub aversion: i32,
    /// The session that owns the znode if it is ephemeral; otherwise 0.
    pub ephemeral_owner: i64,
    /// The length of the data, in bytes.
    pub data_length: i32,
    /// The number of children.
    pub num_children: i32,
    /// The transaction that last changed the znode's children.
    pub pzxid: i64,
}

impl Stat {
    pub(super) fn read(fields: &mut Fields) -> io::Result<Self> {
        Ok(Self {
            czxid: fields.long()?,
            mzxid: fields.long()?,
            ctime: fields.long()?,
            mtime: fields.long()?,
            version: fields.int()?,
            cversion: fields.int()?,
            aversion: fields.int()?,
            ephemeral_owner: fields.long()?,
            data_length: fields.int()?,
            num_children: fields.int()?,
            pzxid: fields.long()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(results: Record) -> io::Result<Result<(), LockError>> {
        outcome(&mut Fields(results.int(-1).flag(true).int(-1).finish()))
    }

    #[test]
    fn transaction_reports_its_first_failed_operation() {
        let result = |record: Record, code: i32| record.int(code).flag(false).int(0);
        let done = result(result(Record::default(), code::DELETE), code::CREATE).text("/a");
        assert_eq!(answer(done).unwrap(), Ok(()));
        let failed = [0, fault::BAD_VERSION, -2]
            .into_iter()
            .fold(Record::default(), |all, error| result(all, END_OR_ERROR).int(error));
        assert_eq!(answer(failed).unwrap(), Err(LockError::BadVersion));
        assert!(answer(result(Record::default(), 99)).is_err());
    }

    #[test]
    fn transaction_has_a_header_per_operation_and_an_end_marker() {
        let check = Operation::Check { path: "/a", version: 3 };
        let written = transaction(&[check], "/root").finish();
        let mut read = Fields(written);
        assert_eq!(
            (read.int().unwrap(), read.flag().unwrap(), read.int().unwrap()),
            (13, false, -1)
        );
        assert_eq!((read.text().unwrap().as_str(), read.int().unwrap()), ("/root/a", 3));
        assert_eq!(
            (read.int().unwrap(), read.flag().unwrap(), read.int().unwrap()),
            (-1, true, -1)
        );
    }
}
