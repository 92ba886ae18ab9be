//! Notifications to systemd, if it started the daemon: readiness, shutdown and watchdog pings
//! (`sd_notify(3)`).

use std::{
    ffi::OsStr,
    io,
    os::{
        linux::net::SocketAddrExt,
        unix::{
            ffi::OsStrExt,
            net::{SocketAddr, UnixDatagram},
        },
    },
    thread,
    time::{Duration, Instant},
};

use tracing::debug;

/// The service manager of this process. If there is none, no notifications are sent.
#[derive(Debug, Default)]
pub struct Supervisor {
    listener: Option<SocketAddr>,
}

impl Supervisor {
    /// Returns the supervisor that the environment variable `NOTIFY_SOCKET` names.
    pub fn of_process() -> Self {
        let name = std::env::var_os("NOTIFY_SOCKET");
        Self { listener: name.and_then(|name| address(&name)) }
    }

    /// The supervisor that listens on this socket.
    #[cfg(test)]
    fn at(path: &std::path::Path) -> Self {
        Self { listener: SocketAddr::from_pathname(path).ok() }
    }

    /// Reports that the daemon is ready.
    pub fn ready(&self) {
        self.notify_without_waiting("READY=1");
    }

    /// Reports that the daemon is stopping.
    pub fn stopping(&self) {
        self.notify_without_waiting("STOPPING=1");
    }

    /// Reports that `pid` is now the main process of the service. This process may then exit.
    /// This call waits for a busy supervisor, which would otherwise kill the new main process.
    pub fn main_process(&self, pid: u32) {
        self.notify(&format!("MAINPID={pid}"));
    }

    /// Sends a watchdog ping without blocking, so that a supervisor that has stopped reading cannot
    /// stall the main loop. Returns whether the socket had room for the ping.
    fn ping(&self) -> bool {
        let sent = self.send("WATCHDOG=1", true);
        !matches!(sent, Err(error) if error.kind() == io::ErrorKind::WouldBlock)
    }

    /// If the supervisor is not reading its socket, a thread delivers the notification later.
    fn notify_without_waiting(&self, what: &'static str) {
        if self.send(what, true).is_err() {
            let supervisor = Self { listener: self.listener.clone() };
            if thread::Builder::new().spawn(move || supervisor.notify(what)).is_err() {
                self.notify(what);
            }
        }
    }

    fn notify(&self, what: &str) {
        if let Err(error) = self.send(what, false) {
            debug!("cannot notify systemd ({what}): {error}");
        }
    }

    fn send(&self, what: &str, at_once: bool) -> io::Result<()> {
        let Some(listener) = &self.listener else { return Ok(()) };
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(at_once)?;
        socket.send_to_addr(what.as_bytes(), listener)?;
        Ok(())
    }
}

/// Parses a socket path, or a name in the abstract namespace after an `@`.
fn address(name: &OsStr) -> Option<SocketAddr> {
    let address = match name.as_bytes() {
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name),
        [b'/', ..] => SocketAddr::from_pathname(name),
        _ => return None,
    };
    address.ok()
}

/// The number of loop iterations per watchdog timeout. Two pings are due within the timeout, and
/// each may be late by one iteration.
const TICKS_PER_TIMEOUT: u32 = 4;

/// A watchdog that notifies systemd that the main loop is running, if `WatchdogSec` is set.
///
/// The watchdog has no thread or timer, so only the loop that calls [`tick`](Self::tick) can keep
/// the process alive.
#[derive(Debug)]
pub struct Watchdog {
    supervisor: Supervisor,
    longest_turn: Option<Duration>,
    last: Option<Instant>,
}

impl Watchdog {
    /// Creates the watchdog from the environment variables that systemd sets.
    pub fn of_process() -> Self {
        let variable = |name: &str| std::env::var(name).ok()?.parse::<u64>().ok();
        // If `WATCHDOG_PID` is another PID, the watchdog is meant for the parent process.
        let other = variable("WATCHDOG_PID").filter(|pid| *pid != u64::from(std::process::id()));
        let limit = variable("WATCHDOG_USEC").map(Duration::from_micros);
        Self::new(Supervisor::of_process(), limit.filter(|_| other.is_none()))
    }

    fn new(supervisor: Supervisor, limit: Option<Duration>) -> Self {
        let longest_turn = limit.map(|limit| limit / TICKS_PER_TIMEOUT);
        Self { supervisor, longest_turn: longest_turn.filter(|turn| !turn.is_zero()), last: None }
    }

    /// Returns the longest allowed interval between two ticks, or `None` if the watchdog is off.
    pub fn longest_turn(&self) -> Option<Duration> {
        self.longest_turn
    }

    /// Reports one iteration of the main loop, and pings the supervisor if a ping is due.
    pub fn tick(&mut self) {
        let Some(turn) = self.longest_turn else { return };
        if self.last.is_some_and(|last| last.elapsed() < turn) {
            return;
        }
        if self.supervisor.ping() {
            self.last = Some(Instant::now());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixDatagram;

    use super::*;

    fn receive(socket: &UnixDatagram) -> String {
        let mut message = [0; 64];
        let length = socket.recv(&mut message).unwrap();
        String::from_utf8(message[..length].to_vec()).unwrap()
    }

    #[test]
    fn notifications_reach_path_and_abstract_sockets() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let name = format!("hadoop-ipc-supervisor-{}", std::process::id());
        let abstract_name = SocketAddr::from_abstract_name(&name).unwrap();
        for (listener, named) in [
            (UnixDatagram::bind(&path).unwrap(), path.into_os_string()),
            (UnixDatagram::bind_addr(&abstract_name).unwrap(), format!("@{name}").into()),
        ] {
            let supervisor = Supervisor { listener: address(&named) };
            supervisor.ready();
            assert!(supervisor.ping());
            supervisor.main_process(7);
            supervisor.stopping();
            let all: Vec<_> = (0..4).map(|_| receive(&listener)).collect();
            assert_eq!(all, ["READY=1", "WATCHDOG=1", "MAINPID=7", "STOPPING=1"]);
        }
    }

    #[test]
    fn no_supervisor_and_a_bad_address_get_no_message() {
        assert!(address(OsStr::new("")).is_none() && address(OsStr::new("relative")).is_none());
        assert!(Supervisor::default().ping());
        let gone = Supervisor::at(std::path::Path::new("/nonexistent/notify"));
        gone.ready();
        assert!(gone.ping());
    }

    #[test]
    fn an_unread_notification_delays_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let listener = UnixDatagram::bind(&path).unwrap();
        let supervisor = Supervisor::at(&path);
        while supervisor.ping() {}
        assert_eq!(receive(&listener), "WATCHDOG=1");
        assert!(supervisor.ping(), "there is room again");
    }

    #[test]
    fn a_stalled_supervisor_delays_no_shutdown_and_is_notified_later() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let listener = UnixDatagram::bind(&path).unwrap();
        let timeout = Duration::from_secs(10);
        listener.set_read_timeout(Some(timeout)).unwrap();
        let supervisor = Supervisor::at(&path);
        while supervisor.ping() {}
        let (done, returned) = std::sync::mpsc::channel();
        thread::spawn(move || {
            supervisor.stopping();
            done.send(()).unwrap();
        });
        returned.recv_timeout(timeout).unwrap();
        while receive(&listener) != "STOPPING=1" {}
    }

    #[test]
    fn frequent_ticks_send_few_pings() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let listener = UnixDatagram::bind(&path).unwrap();
        listener.set_nonblocking(true).unwrap();
        let mut watchdog = Watchdog::new(Supervisor::at(&path), Some(Duration::from_secs(3600)));
        (0..100).for_each(|_| watchdog.tick());
        assert!(listener.recv(&mut [0; 64]).is_ok());
        assert!(listener.recv(&mut [0; 64]).is_err(), "a second ping within one turn");
    }

    #[test]
    fn the_watchdog_is_off_without_a_timeout() {
        for limit in [None, Some(Duration::ZERO), Some(Duration::from_nanos(3))] {
            assert_eq!(Watchdog::new(Supervisor::default(), limit).longest_turn(), None);
        }
    }
}
