//! Hand-over to a new process on the same node. Sockets, connections and in-progress segments are
//! transferred without interrupting writers.
//!
//! [`Predecessor`] represents the old process in the new process, and [`Successor`] represents the
//! new process in the old process. The two exchange [`Message`](channel::Message)s through a
//! [`Channel`](channel::Channel).
//!
//! # Why a second process
//!
//! After one failed call, a NameNode excludes a JournalNode until the next segment starts
//! (HDFS-15060). A closed connection counts as a failed call. A restart that is invisible to the
//! NameNode must therefore neither close a connection nor fail a call.
//!
//! `journalnode` starts a second process and passes its file descriptors to that process through a
//! socket pair. The new process proves that it can serve before the old process exits. These
//! alternatives were rejected:
//!
//! - Use `SO_REUSEPORT`. The option applies only to new connections, so established connections
//!   would still be closed.
//! - Return an error that asks the client to retry. Hadoop's client counts every exception as a
//!   failure.
//! - Call `exec` in the same process. The old process cannot resume if the new binary or
//!   configuration is broken.
//! - Use systemd's file descriptor store. The store would preserve the sockets, but not the state
//!   of the process.
//!
//! # The protocol
//!
//! The old process answers every pending call, syncs its data, and passes on its connections, its
//! state and its file locks. The new process compares that state with the disk, and serves only
//! after the final message, "go". The protocol has two safety properties:
//!
//! - Only one of the two processes writes at any time. If the hand-over fails, the old process
//!   resumes only after it has killed the new process and has confirmed that the new process has
//!   exited.
//! - No third process can open the directory. The lock belongs to the open file description
//!   (`F_OFD_SETLK`), which both processes share, so the lock is never released. The same lock also
//!   prevents Hadoop's JournalNode from opening the directory. Some old kernels lack such locks.
//!
//! If the old process crashes, the new process continues only if it has verified the whole state.
//! All timeouts of the hand-over add up to less than the NameNode's timeout of 20 s. Only the old
//! process's sync has no timeout, because a sync cannot be cancelled.
//!
//! Connections that were authenticated with Kerberos are handed over too. If such a connection is
//! encrypted, its session key is handed over with the connection. HTTP connections, the edit cache,
//! the metrics and the log level are not handed over. A process with PID 1 refuses a hand-over,
//! because its container would stop when the process exits.

mod channel;
mod pid_file;
mod predecessor;
mod sockets;
mod successor;

use std::ffi::OsString;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use std::{env, io};

use channel::Channel;
use hadoop_ipc::server::{HandOverControl, Server};
use journalnode_log::types::JournalId;
use sockets::Addresses;
use thiserror::Error;
use tracing::warn;

use crate::journal::ExportError;
use crate::node::JournalNode;

pub use predecessor::Predecessor;
pub(super) use predecessor::gone;
pub(super) use sockets::{Endpoint, Sockets};
pub(super) use successor::Successor;

/// The environment variable that marks a process started to take over from another.
pub(super) const PREDECESSOR: &str = "JOURNALNODE_PREDECESSOR";

/// A failed hand-over. The old process continues to serve.
#[derive(Debug, Error)]
pub enum HandOverError {
    /// This process is PID 1, so a supervisor would interpret its exit as the end of the service.
    #[error(
        "this process is PID 1, so its exit would stop the container; wait until the other nodes \
         are in sync, and restart the container instead"
    )]
    Init,
    /// The binary cannot be run.
    #[error("cannot start {program}: {source}", program = program.display())]
    Start {
        /// The path of the binary.
        program: PathBuf,
        /// The error reported by the system.
        source: io::Error,
    },
    /// The new process exited or did not respond. Its own log messages precede this error.
    #[error("the new process did not {step} within {limit:?}: {source}")]
    Silent {
        /// The step that the new process failed to complete.
        step: &'static str,
        /// The time limit.
        limit: Duration,
        /// The channel error.
        source: io::Error,
    },
    /// The new process refused the hand-over.
    #[error("the new process refused the hand-over: {0}")]
    Refused(String),
    /// An unknown message from the other process.
    #[error("unexpected message from the other process: {0}")]
    Language(String),
    /// A call in flight did not finish in time.
    #[error(
        "calls in flight did not finish within {0:?}, possibly because of a slow disk or \
        peer; try again later"
    )]
    Busy(Duration),
    /// A journal cannot be handed over.
    #[error("journal {id} cannot be handed over: {source}")]
    Journal {
        /// The journal.
        id: JournalId,
        /// The reason why the journal could not be exported.
        source: ExportError,
    },
    /// The channel between the two processes failed.
    #[error("communication between the old and the new process failed: {0}")]
    Channel(#[from] io::Error),
    /// A stop signal arrived during the hand-over.
    #[error("the hand-over was interrupted by a signal")]
    Stopped,
}

/// The state that a process hands over.
pub(crate) struct HandOverState {
    node: Arc<JournalNode>,
    control: HandOverControl,
    addresses: Addresses,
    /// Duplicates of the listening sockets' descriptors, in the order of the addresses.
    sockets: Vec<OwnedFd>,
}

impl HandOverState {
    /// Collects the state to hand over. Returns `None` if no hand-over is possible.
    pub(crate) fn pack(node: &Arc<JournalNode>, rpc: &Server, sockets: Sockets) -> Option<Self> {
        let packed = sockets.pack().inspect_err(|error| {
            warn!("this process will not be able to hand over to a new process: {error}");
            node.failed_parts.set("the hand-over", error);
        });
        let (addresses, sockets) = packed.ok()?;
        Some(Self { node: Arc::clone(node), control: rpc.hand_over_control(), addresses, sockets })
    }
}

/// The command line of this process. A hand-over starts the new process from the same path, which
/// may contain a new version by then.
#[derive(Clone, Debug)]
pub struct Program {
    path: PathBuf,
    name: OsString,
    arguments: Vec<OsString>,
}

impl Program {
    /// Returns the command line of this process. Call this early: the path can be found only until
    /// the binary is replaced or the working directory changes.
    pub fn of_process() -> io::Result<Self> {
        let mut arguments = env::args_os();
        let name = arguments.next().unwrap_or_default();
        // Only a hand-over needs the path, so the daemon starts even if the path is unknown.
        let path = found(&name).or_else(|| env::current_exe().ok());
        let path = path.unwrap_or_else(|| PathBuf::from(&name));
        Ok(Self { path, name, arguments: arguments.collect() })
    }

    /// Starts the program with one end of a channel as its standard input.
    fn start(&self) -> Result<(Child, Channel), HandOverError> {
        let (ours, theirs) = UnixStream::pair()?;
        let mut command = Command::new(&self.path);
        command
            .arg0(&self.name)
            .args(&self.arguments)
            .env(PREDECESSOR, std::process::id().to_string())
            // `WATCHDOG_PID` holds the PID of this process, but the watchdog must monitor the new
            // process after the hand-over.
            .env_remove("WATCHDOG_PID")
            .stdin(Stdio::from(std::os::fd::OwnedFd::from(theirs)));
        let child = command
            .spawn()
            .map_err(|source| HandOverError::Start { program: self.path.clone(), source })?;
        Ok((child, Channel::new(ours)))
    }
}

/// Searches `PATH` as a shell does. Symbolic links are not resolved, because an upgrade may change
/// their targets.
fn found(name: &OsString) -> Option<PathBuf> {
    let path = Path::new(name);
    if name.as_bytes().contains(&b'/') {
        return std::path::absolute(path).ok();
    }
    let directories = env::var_os("PATH")?;
    let there = env::split_paths(&directories).map(|directory| directory.join(path));
    there.filter(|path| path.is_absolute()).find(|path| path.is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symlinks_are_kept_and_bare_names_are_searched_in_path() {
        assert_eq!(found(&"/proc/self/exe".into()), Some("/proc/self/exe".into()));
        let sh = found(&"sh".into()).unwrap();
        assert!(sh.is_absolute() && sh.ends_with("sh"));
        assert_eq!(found(&"no-such-program-anywhere".into()), None);
    }
}
