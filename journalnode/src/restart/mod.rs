//! Lets JournalNodes restart in any order without aborting the active NameNode.
//!
//! After one failed write, a NameNode excludes a JournalNode until the next segment starts
//! (HDFS-15060). If that leaves no majority, the NameNode aborts. A node that has missed nothing
//! therefore resumes its segment, an excluded node requests a roll of the edit log, and a node that
//! is told to stop waits while a writer needs it for the quorum. See `docs/design/journal.md` for
//! the safety argument.
//!
//! [`quorum`] and [`schedule`] make the decisions without I/O. [`writer_monitor`] and
//! [`hadoop_peers::restart`] collect the evidence. The other modules act on the decisions.
//!
//! A node is in sync if it has the newest writer's in-progress segment, and no other node has more
//! edits in that segment. All tools use this rule, which is in
//! `proto/peers/src/state/journal.rs`. Hadoop's JournalNode does not report whether it has an
//! in-progress segment. Such a node is assumed to have the segment if the node has written a batch
//! since it started, and if its writer epoch equals its promised epoch. The node's last transaction
//! ID is read from its edit log manifest, because Hadoop caches its metrics for 10 s.
//!
//! A shutdown waits for at most 20 s. The systemd unit allows 45 s, because a hung disk adds 10 s
//! and a killed node cannot resume its segment. The shim allows 90 s or `HADOOP_STOP_TIMEOUT`.

mod commit_check;
mod coordinator;
mod lag_check;
mod missing_journal;
#[cfg(test)]
mod model_tests;
mod quorum;
mod resumption;
mod roll_requester;
mod schedule;
mod shutdown_guard;
mod start_check;
mod writer_monitor;

pub(crate) use coordinator::{RestartCoordinator, RestartOptions};
pub(crate) use hadoop_peers::poller::ClusterAccess;
