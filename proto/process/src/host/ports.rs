//! Explains why this process cannot listen on a port, and finds the process that uses the port.

use std::{io, net::SocketAddr, path::Path};

use procfs::net::{TcpNetEntry, TcpState, tcp, tcp6};
use procfs::process::{FDTarget, all_processes};
use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, socket_with, sockopt};

use super::user_name;

/// A daemon with two implementations that use the same ports: this project's and Hadoop's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Daemon {
    /// The name of the daemon in messages.
    pub title: &'static str,
    /// The name of this project's binary.
    pub program: &'static str,
    /// The main class of Hadoop's daemon.
    pub java_class: &'static str,
    /// The name of Hadoop's daemon in `hdfs --daemon stop NAME`.
    pub java_name: &'static str,
}

/// The JournalNode.
pub const JOURNALNODE: Daemon = Daemon {
    title: "JournalNode",
    program: "journalnode",
    java_class: "org.apache.hadoop.hdfs.qjournal.server.JournalNode",
    java_name: "journalnode",
};

/// The failover controller.
pub const ZKFC: Daemon = Daemon {
    title: "failover controller",
    program: "zkfc-rs",
    java_class: "org.apache.hadoop.hdfs.tools.DFSZKFailoverController",
    java_name: "zkfc",
};

impl Daemon {
    /// Returns the advice for a host on which Hadoop's daemon is still running. Stopping that
    /// daemon at the wrong moment interrupts HDFS, so the advice states the precondition instead of
    /// giving the command.
    pub fn swap_advice(&self) -> String {
        let precondition = if *self == ZKFC {
            "start with the standby NameNode's host, because stopping the active NameNode's ZKFC \
             causes a failover"
        } else {
            "run `journalnode ok-to-stop --wait` first, because the active NameNode aborts without \
             a quorum"
        };
        format!("replace Hadoop's {} as described in docs/swap.md ({precondition})", self.title)
    }
}

/// The details of a process that any user may read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    /// The PID.
    pub pid: u32,
    /// The program and its arguments.
    command: Vec<String>,
}

/// How a process relates to a [`Daemon`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// This project's implementation of the daemon.
    Ours,
    /// Hadoop's implementation of the daemon.
    Javas,
    /// An unrelated program.
    Other,
}

impl Process {
    /// Returns the process with this PID, if it exists.
    pub fn of(pid: u32) -> Option<Self> {
        let line = std::fs::read(format!("/proc/{pid}/cmdline")).ok()?;
        let line = String::from_utf8_lossy(&line);
        let command = line.split('\0').filter(|word| !word.is_empty()).map(str::to_owned).collect();
        Some(Self { pid, command })
    }

    /// Returns which implementation of the daemon this process is, if any.
    pub fn kind(&self, daemon: Daemon) -> Kind {
        match () {
            () if self.is_observer() => Kind::Other,
            () if self.program() == daemon.program => Kind::Ours,
            () if self.command.iter().any(|word| word == daemon.java_class) => Kind::Javas,
            () => Kind::Other,
        }
    }

    /// Returns the program name and the PID. The arguments are omitted because they may contain
    /// secrets.
    pub fn describe(&self, daemon: Daemon) -> String {
        match self.kind(daemon) {
            Kind::Javas => format!("Hadoop's {} (process {})", daemon.title, self.pid),
            _ if self.is_observer() => format!("zkfc-rs observe (process {})", self.pid),
            _ => format!("{} (process {})", self.program(), self.pid),
        }
    }

    /// `zkfc-rs observe` has the controller's program name, and by default also its HTTP port.
    fn is_observer(&self) -> bool {
        self.program() == ZKFC.program && self.command.iter().any(|word| word == "observe")
    }

    fn program(&self) -> &str {
        let path = self.command.first().map(Path::new);
        path.and_then(Path::file_name).and_then(|name| name.to_str()).unwrap_or("a program")
    }
}

/// The owner of a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PortOwner {
    /// A process that the current process has permission to inspect.
    Process(Process),
    /// A process for which only the owning user is known.
    User(String),
}

impl PortOwner {
    /// Finds the owner of the socket that listens on an address, if the socket is visible to this
    /// process.
    pub fn of(address: SocketAddr) -> Option<Self> {
        let found = listener(address)?;
        let owner = process_with(found.inode).and_then(Process::of);
        Some(owner.map_or_else(|| Self::User(user_name(found.uid)), Self::Process))
    }

    /// Returns which implementation of the daemon the owner is, or `None` if it cannot be
    /// inspected.
    pub fn kind(&self, daemon: Daemon) -> Option<Kind> {
        match self {
            Self::Process(process) => Some(process.kind(daemon)),
            Self::User(_) => None,
        }
    }

    /// Describes the owner.
    pub fn describe(&self, daemon: Daemon) -> String {
        match self {
            Self::Process(process) => process.describe(daemon),
            Self::User(user) => format!("a process owned by {user}"),
        }
    }
}

/// Returns the inode of the socket that listens on an address. The inode identifies one run of a
/// server, even if the server's process is not visible to the caller.
pub fn listener_inode(address: SocketAddr) -> Option<u64> {
    Some(listener(address)?.inode)
}

fn listener(address: SocketAddr) -> Option<TcpNetEntry> {
    let mut sockets = [tcp(), tcp6()].into_iter().flatten().flatten();
    sockets
        .find(|socket| socket.state == TcpState::Listen && overlap(socket.local_address, address))
}

/// Whether two listen addresses conflict. A wildcard address conflicts with any address on its
/// port.
pub fn overlap(one: SocketAddr, other: SocketAddr) -> bool {
    let ip = one.ip().to_canonical();
    let other_ip = other.ip().to_canonical();
    let same_host = ip == other_ip || ip.is_unspecified() || other_ip.is_unspecified();
    one.port() == other.port() && same_host
}

/// Finds the process that has the given socket open. Only processes that the caller may inspect are
/// searched.
fn process_with(inode: u64) -> Option<u32> {
    all_processes().ok()?.flatten().find_map(|process| {
        let mut files = process.fd().ok()?.flatten();
        let has_it = files.any(|file| matches!(file.target, FDTarget::Socket(own) if own == inode));
        has_it.then_some(process.pid.cast_unsigned())
    })
}

/// Tests whether an address can be bound, without listening on it.
pub fn try_bind(address: SocketAddr) -> io::Result<()> {
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    Ok(bind(&socket, &address)?)
}

/// The reason why an address cannot be bound, and a remedy other than changing the address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The process that is using the port, if there is one and it is visible.
    pub owner: Option<PortOwner>,
    /// The reason.
    pub reason: String,
    /// The remedy.
    pub remedy: String,
}

impl Obstacle {
    /// Diagnoses a `bind` error that occurred for `daemon`.
    pub fn of(daemon: Daemon, address: SocketAddr, error: &io::Error) -> Self {
        let plain = |reason, remedy: &str| Self { owner: None, reason, remedy: remedy.to_owned() };
        match error.kind() {
            io::ErrorKind::AddrInUse => Self::taken(daemon, PortOwner::of(address)),
            io::ErrorKind::AddrNotAvailable => plain(
                format!("{} is not an address of this host", address.ip()),
                "assign the address to this host (`ip address` lists the current addresses)",
            ),
            io::ErrorKind::PermissionDenied => plain(
                format!("port {} is a privileged port", address.port()),
                "start the daemon as root",
            ),
            _ => plain(
                "the operating system refused to bind the address".to_owned(),
                "resolve the underlying error",
            ),
        }
    }

    fn taken(daemon: Daemon, owner: Option<PortOwner>) -> Self {
        if let Some(PortOwner::Process(process)) = &owner
            && process.pid == std::process::id()
            && process.kind(daemon) == Kind::Ours
        {
            let reason = "this process already uses that port for another service".to_owned();
            return Self { owner, reason, remedy: "give each service its own port".to_owned() };
        }
        let holder = match &owner {
            Some(owner) => owner.describe(daemon),
            None => "an unidentified process".to_owned(),
        };
        let kind = owner.as_ref().and_then(|owner| owner.kind(daemon));
        let remedy = match kind {
            Some(Kind::Javas) => daemon.swap_advice(),
            Some(Kind::Ours) => "stop that process first".to_owned(),
            _ => "stop that process (run `ss -ltnp` as root to identify it)".to_owned(),
        };
        Self { owner, reason: format!("{holder} is listening on that port"), remedy }
    }
}

/// Adds the reason and the remedy to an error of `bind`. The caller may append `, or change KEY`.
pub fn explain(daemon: Daemon, address: SocketAddr, error: &io::Error) -> io::Error {
    let Obstacle { reason, remedy, .. } = Obstacle::of(daemon, address, error);
    io::Error::new(error.kind(), format!("{error}: {reason}; {remedy}"))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn the_wildcard_address_overlaps_with_every_address() {
        let both = |one: &str, other: &str| overlap(one.parse().unwrap(), other.parse().unwrap());
        assert!(both("127.0.0.1:8485", "0.0.0.0:8485") && both("[::]:8480", "127.0.0.2:8480"));
        assert!(both("[::ffff:127.0.0.1]:80", "127.0.0.1:80"));
        assert!(!both("127.0.0.1:8485", "127.0.0.2:8485") && !both("[::]:8480", "[::]:8485"));
    }

    #[test]
    fn the_process_that_has_a_port_is_found() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let error = try_bind(address).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
        let message = explain(JOURNALNODE, address, &error).to_string();
        assert!(
            message
                .contains(&format!("(process {}) is listening on that port", std::process::id())),
            "{message}"
        );
        try_bind(([127, 0, 0, 2], address.port()).into()).unwrap();
    }

    #[test]
    fn an_observer_is_not_mistaken_for_the_controller() {
        let command = ["/usr/bin/zkfc-rs", "observe"].map(str::to_owned).to_vec();
        let observer = Process { pid: 7, command };
        assert_eq!(observer.kind(ZKFC), Kind::Other);
        assert_eq!(observer.describe(ZKFC), "zkfc-rs observe (process 7)");
    }

    #[test]
    fn both_kinds_of_a_daemon_are_distinguished() {
        let process = |command: &[&str]| {
            let command = command.iter().map(|word| (*word).to_owned()).collect();
            PortOwner::Process(Process { pid: 7, command })
        };
        let message = |daemon, owner: &PortOwner| {
            let Obstacle { reason, remedy, .. } = Obstacle::taken(daemon, Some(owner.clone()));
            format!("{reason}; {remedy}")
        };
        let java = process(&["/usr/bin/java", "-Xmx1g", JOURNALNODE.java_class]);
        assert_eq!(
            message(JOURNALNODE, &java),
            "Hadoop's JournalNode (process 7) is listening on that port; replace Hadoop's \
             JournalNode as described in docs/swap.md (run `journalnode ok-to-stop --wait` first, \
             because the active NameNode aborts without a quorum)"
        );
        assert_eq!(
            message(ZKFC, &process(&["/usr/bin/java", ZKFC.java_class])),
            "Hadoop's failover controller (process 7) is listening on that port; replace Hadoop's \
             failover controller as described in docs/swap.md (start with the standby NameNode's \
             host, because stopping the active NameNode's ZKFC causes a failover)"
        );
        let ours = process(&["/usr/bin/journalnode", "--config", "/c"]);
        assert_eq!(
            message(JOURNALNODE, &ours),
            "journalnode (process 7) is listening on that port; stop that process first"
        );
        assert!(message(ZKFC, &java).starts_with("java (process 7) is listening on that port"));
        let hidden = PortOwner::User("hdfs".to_owned());
        assert!(
            message(JOURNALNODE, &hidden)
                .starts_with("a process owned by hdfs is listening on that port")
        );
    }

    #[test]
    fn an_address_of_another_host_is_reported() {
        // This address is reserved for documentation.
        let address = "[2001:db8::1]:8485".parse().unwrap();
        let error = io::ErrorKind::AddrNotAvailable.into();
        let message = explain(JOURNALNODE, address, &error).to_string();
        assert!(message.contains("2001:db8::1 is not an address of this host"), "{message}");
    }
}
