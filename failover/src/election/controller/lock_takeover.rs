//! Takes over the lock of an earlier session of this controller.
//!
//! A controller that was killed, or that left its session on purpose, still holds the lock until
//! the session expires. The same is true of a session that a ZooKeeper leader reported as expired
//! just before the leader lost its quorum. Hadoop's ZKFC then treats the lock as another node's and
//! transitions its active NameNode to standby, so no NameNode is active until the session expires.
//! This controller instead moves the lock to the new session in one transaction, and the NameNode
//! stays active, if all of these conditions hold:
//!
//! - The lock names this NameNode and the RPC port of this process, byte for byte. The process that
//!   wrote it had this port bound, so it has exited or it is this process.
//! - The breadcrumb names this NameNode, so the next winner fences it.
//! - The NameNode reports that it is active, or self-fencing has suspended it.
//! - The lock is marked: its holder wrote it twice. A fresh lock, which another node may have taken
//!   between the check and the transaction, has version 0, and the transaction fails. If that node
//!   has already marked its lock, it had written the breadcrumb before, and the transaction fails
//!   because of the breadcrumb's version.
//!
//! The transaction therefore never takes a lock from another node, and a node that read the
//! breadcrumb before the transaction can no longer write the breadcrumb. The usual activation
//! follows: read and write the breadcrumb, then call `transitionToActive` on the NameNode, which is
//! already active. If another node was faster, that node fences this NameNode as usual.

use super::Controller;
use crate::election::{Call, Command, HeldLock, LockError, Reason};

impl Controller {
    pub(super) fn mark_lock(&mut self) {
        if let Some(session) = self.elector.open_no() {
            self.out.emit(Command::MarkLock(session));
        }
    }

    /// Handles a request for the lock that has found the lock held.
    pub(super) fn lock_held(&mut self, held: Result<HeldLock, LockError>) {
        let held = match held {
            Ok(held) => held,
            Err(fault) => return self.lock_taken_over(Err(fault)),
        };
        let version = held.own_breadcrumb_version(&self.data).filter(|_| held.is_namenode_active);
        match self.elector.open_no().zip(version) {
            Some((session, breadcrumb_version)) => {
                let data = self.data.clone();
                self.continue_request(Call::TakeOverLock { session, data, breadcrumb_version });
            }
            None => self.lock_created(Err(LockError::NodeExists)),
        }
    }

    pub(super) fn lock_taken_over(&mut self, result: Result<(), LockError>) {
        let result = match result {
            Ok(()) => {
                self.out.explain(Reason::LockTakenOver);
                Ok(())
            }
            // This session may hold the lock. The owner is checked before the NameNode changes
            // state.
            Err(LockError::ConnectionLoss) => Err(LockError::ConnectionLoss),
            Err(LockError::BadVersion | LockError::NoNode) => Err(LockError::NodeExists),
            Err(fault) => {
                self.out.explain(Reason::LockNotTakenOver(fault));
                Err(LockError::NodeExists)
            }
        };
        self.lock_created(result);
    }
}
