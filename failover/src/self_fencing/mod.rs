//! A controller stops its own NameNode when both are cut off. So another controller that cannot
//! reach the old active, because its host has no power for example, needs only to wait.
//!
//! An active NameNode may serve until [`guard::SERVES_FOR`] after the last moment at which certainly no
//! other controller had cut it off from the JournalNodes. There are two proofs of such a moment:
//!
//! - This controller holds the lock: ZooKeeper has confirmed its session lately.
//! - A majority of JournalNodes answers a question with the epochs that they had promised while this
//!   controller held the lock. The moment is that of the question.
//!
//! The other controller takes the lock, has a majority of JournalNodes promise a higher epoch, waits
//! [`stopped_after`], and checks that it still has the lock. Each majority shares a node with any
//! other, so no proof is younger than that promise, and the old active has stopped by then. This does
//! not depend on how long a session with ZooKeeper lives.
//!
//! [`Keeper`] watches the local NameNode. It notes it in ZooKeeper, since a controller without one,
//! such as Java's, stops nothing. Without proofs it sends SIGSTOP: the NameNode could not write
//! anyway, and answers no reader with old data. If a proof comes again, it continues. If a majority
//! has promised another epoch, its place is taken, and it is killed.
//!
//! Not covered: a controller that ends at the moment at which its host is cut off.

mod guard;
mod guarded;
mod keeper;
#[cfg(test)]
mod model_tests;

pub(crate) use guard::stopped_after;
pub(crate) use guarded::GuardedNameNode;
pub(crate) use keeper::{HeldLock, Keeper, LockHolder};
