//! The socket file of the inspection service: how the daemon creates it, and how a tool opens it.
//!
//! The socket is next to the edits directory, or else in the index directory. Those places follow
//! from the site files, and every unit and container already lets the daemon write there. These
//! alternatives were rejected:
//!
//! - Use `/run`. Only systemd or root can create a directory there, and a reload cannot add a
//!   directory to the sandbox of a running unit.
//! - Use `/tmp`. `PrivateTmp` would hide the socket from the tools, and any user could take its name.
//! - Use an abstract socket. Such a socket has no permissions, and every container on the host's
//!   network can connect to it.
//!
//! Besides the mode of the file, each side checks the user that the kernel reports for its peer.

use std::fs::{self, DirBuilder, Metadata};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{DirBuilderExt, FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use hadoop_process::host::user_name;
use hadoop_process::logging::without_error_codes;
use rustix::fs::{Mode, OFlags, fchmod, open};
use rustix::process::geteuid;
use tokio::net::{UnixListener, UnixSocket, UnixStream};

use crate::node::is_in_private_tmp;

/// The maximum length of the path in a socket address, in bytes.
const MAX_ADDRESS_BYTES: usize = 107;

const LISTEN_BACKLOG: u32 = 128;

const ROOT_UID: u32 = 0;

/// The places for the socket. The daemon and the tools derive them from the same settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectOptions {
    /// The possible paths. The daemon listens on the first path that it can create.
    pub sockets: Vec<PathBuf>,
    /// The index directory, which the daemon creates if the socket needs it.
    pub index_dir: Option<PathBuf>,
    /// The edits directories, whose owners show which user may run the daemon.
    pub edits_dirs: Vec<PathBuf>,
}

/// A socket file that this process has created. All methods block the thread.
#[derive(Clone, Debug)]
pub(super) struct SocketFile {
    pub(super) path: PathBuf,
    /// The device and the inode.
    identity: (u64, u64),
}

impl SocketFile {
    /// Listens on the first usable path. An error gives the reason for each path.
    pub(super) fn create(options: &InspectOptions) -> Result<(Self, UnixListener), String> {
        let mut reasons = Vec::new();
        for path in &options.sockets {
            match Self::create_at(path, options.index_dir.as_deref()) {
                Ok(created) => return Ok(created),
                Err(error) => {
                    let reason = without_error_codes(&error.to_string());
                    reasons.push(format!("cannot listen on {}: {reason}", path.display()));
                }
            }
        }
        if reasons.is_empty() {
            return Err("there is no place for a socket outside the edits directories".to_owned());
        }
        Err(reasons.join("; "))
    }

    fn create_at(path: &Path, index_dir: Option<&Path>) -> io::Result<(Self, UnixListener)> {
        if is_in_private_tmp(path) {
            return Err(io::Error::other("the tools cannot see the service's private /tmp"));
        }
        if let Some(directory) = index_dir.filter(|directory| path.parent() == Some(directory)) {
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        }
        remove_stale(path)?;
        let socket = UnixSocket::new_stream()?;
        // The file gets the mode of the socket, so no umask opens it to other users, even briefly.
        fchmod(&socket, Mode::RUSR | Mode::WUSR)?;
        with_short_path(path, |address| socket.bind(address))?;
        let listener = socket.listen(LISTEN_BACKLOG)?;
        Ok((Self { path: path.to_owned(), identity: identity(path)? }, listener))
    }

    /// Whether the path still leads to this socket.
    pub(super) fn is_in_place(&self) -> bool {
        identity(&self.path).is_ok_and(|found| found == self.identity)
    }

    /// Removes the file. A file that remains does no harm, because the next process replaces it.
    pub(super) fn remove(&self) {
        if self.is_in_place() {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn identity(path: &Path) -> io::Result<(u64, u64)> {
    fs::symlink_metadata(path).map(|found| (found.dev(), found.ino()))
}

/// Removes the socket that a killed process has left. Never removes any other file.
fn remove_stale(path: &Path) -> io::Result<()> {
    let owner = match socket_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        found => found?.uid(),
    };
    if owner != geteuid().as_raw() {
        return Err(io::Error::other(format!("the socket belongs to {}", user_name(owner))));
    }
    match with_short_path(path, |address| std::os::unix::net::UnixStream::connect(address)) {
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => fs::remove_file(path),
        Err(error) => Err(error),
        Ok(_) => Err(io::Error::other("another process is listening on the socket")),
    }
}

/// Fails unless the path itself is a socket. A symbolic link could lead to any other server.
fn socket_metadata(path: &Path) -> io::Result<Metadata> {
    let found = fs::symlink_metadata(path)?;
    if !found.file_type().is_socket() {
        return Err(io::Error::other("the file is not a socket"));
    }
    Ok(found)
}

/// Calls `action` with a name for `path` that fits into a socket address.
fn with_short_path<T>(path: &Path, action: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let is_long = path.as_os_str().len() > MAX_ADDRESS_BYTES;
    let Some((parent, name)) = path.parent().zip(path.file_name()).filter(|_| is_long) else {
        return action(path);
    };
    let directory = open(parent, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
    action(&Path::new(&format!("/proc/self/fd/{}", directory.as_raw_fd())).join(name))
}

/// Whether the caller is the daemon's user or root.
pub(super) fn is_admitted(caller: &UnixStream) -> bool {
    caller.peer_cred().is_ok_and(|peer| [ROOT_UID, geteuid().as_raw()].contains(&peer.uid()))
}

/// Connects to a socket, unless its owner or its server cannot be the JournalNode. Blocks the
/// thread.
pub(super) fn connect(path: &Path, edits_dirs: &[PathBuf]) -> io::Result<UnixStream> {
    check_server(socket_metadata(path)?.uid(), edits_dirs)?;
    let stream = with_short_path(path, |address| std::os::unix::net::UnixStream::connect(address))?;
    stream.set_nonblocking(true)?;
    let stream = UnixStream::from_std(stream)?;
    // The file may have been replaced since the first check.
    check_server(stream.peer_cred()?.uid(), edits_dirs)?;
    Ok(stream)
}

/// A user trusts only their own processes. Root also trusts the owners of the edits.
fn check_server(server_uid: u32, edits_dirs: &[PathBuf]) -> io::Result<()> {
    let own_uid = geteuid();
    let reason = if server_uid == own_uid.as_raw() {
        return Ok(());
    } else if !own_uid.is_root() {
        "; run this command as the JournalNode's user or as root"
    } else if edits_dirs.iter().any(|directory| owns_edits(server_uid, directory)) {
        return Ok(());
    } else {
        ", who owns no edits directory and no journal; if the JournalNode runs as that user, run \
         this command as that user too"
    };
    Err(io::Error::other(format!("the socket belongs to {}{reason}", user_name(server_uid))))
}

/// The journals count too, because a volume that is mounted as the edits directory often belongs to
/// root.
fn owns_edits(uid: u32, edits_dir: &Path) -> bool {
    let entries = fs::read_dir(edits_dir).into_iter().flatten().flatten();
    let found = fs::metadata(edits_dir).into_iter();
    let mut found = found.chain(entries.filter_map(|entry| entry.metadata().ok()));
    found.any(|found| found.is_dir() && found.uid() == uid)
}
