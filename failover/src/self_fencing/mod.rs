//! Self-fencing: a controller suspends its active NameNode when its host is partitioned. If another
//! controller cannot reach the old active NameNode, for example after a power loss, it only has to
//! wait for the lease to expire.
//!
//! A site must opt in. If the controller and its watchdog both die during a partition, nothing
//! enforces the lease, and no other daemon can tell that from a power loss.
//!
//! # The lease
//!
//! An active NameNode may serve for [`lease::LEASE_TTL`] after the last time at which it was
//! certain that no other controller had raised the epoch on the JournalNodes. Two things renew the
//! lease:
//!
//! - This controller holds the lock, and ZooKeeper has recently committed a write of its session.
//!   The response to `sync` does not count, because a leader that has been replaced still sends it.
//! - A majority of JournalNodes reports the same epochs as while this controller held the lock. The
//!   renewal counts from the time of the request. One report of a higher epoch ends such renewals,
//!   because a JournalNode whose disk was reverted has forgotten its promise.
//!
//! The other controller takes the lock, makes a majority of JournalNodes promise a higher epoch,
//! waits for [`EXPIRY_WAIT`], and checks that it still holds the lock. Any two majorities share a
//! node, so no renewal is more recent than that promise, and the old active NameNode is suspended
//! by the end of the wait. This does not depend on the session timeout.
//!
//! # The parts
//!
//! - [`lease`] decides when to suspend, resume and kill the NameNode. It does no I/O.
//! - [`LeaseEnforcer`] sends the signals, and tells the election engine about each suspension.
//! - [`LeaseKeeper`] talks to ZooKeeper and the JournalNodes. It offers a lease only while another
//!   controller could rely on it, and withdraws it during a pause.
//! - The [`watchdog`] is a child process that takes over if the controller crashes or hangs.
//!
//! # Rejected alternatives
//!
//! - Renew the lease through ZooKeeper alone. An outage of ZooKeeper would suspend every active
//!   NameNode.
//! - Call `transitionToStandby` instead of sending a signal. The call closes the edit log, and
//!   closing the edit log blocks while the JournalNodes are unreachable.
//! - Send SIGKILL instead of SIGSTOP. The restart of a network switch would kill all NameNodes
//!   connected to it.
//! - Omit the watchdog process. The standby's controller cannot distinguish a crashed controller
//!   from a partitioned host, so it would rely on a lease that nobody enforces.

mod enforcer;
mod keeper;
mod lease;
#[cfg(test)]
mod model_tests;
mod parent;
#[cfg(test)]
mod released;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod watchdog;

pub(crate) use enforcer::{ElectionState, LeaseEnforcer};
pub(crate) use keeper::{LeaseKeeper, RunningKeeper};
pub(crate) use lease::EXPIRY_WAIT;
