//! Messages to systemd (`sd_notify(3)`, `Type=notify`, `WatchdogSec`).

use std::fs;
use std::io::ErrorKind;
use std::net::TcpStream;
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;

use super::support::{ConfigDir, Node, Q_JOURNAL, RawConnection, Reply, requests};

const LONGEST_MESSAGE_BYTES: usize = 512;
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
/// `WatchdogSec`. A ping is due every quarter of it.
const WATCHDOG: Duration = Duration::from_millis(800);
/// The interval between a client's calls, which leaves CPU time for the other tests.
const PACE: Duration = Duration::from_millis(5);
const STUCK: &str = include_str!("data/stuck.c");

/// A stand-in for systemd with its notification socket.
struct Supervisor {
    config: ConfigDir,
    socket: UnixDatagram,
}

impl Supervisor {
    fn new() -> Self {
        let config = ConfigDir::new(&[]);
        let socket = UnixDatagram::bind(config.path().join("notify")).unwrap();
        socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        Self { config, socket }
    }

    fn address(&self) -> PathBuf {
        self.config.path().join("notify")
    }

    fn command(&self) -> Command {
        let mut command = self.config.command();
        command.env("NOTIFY_SOCKET", self.address());
        command
    }

    fn watching(&self) -> Command {
        let mut command = self.command();
        command.env("WATCHDOG_USEC", WATCHDOG.as_micros().to_string());
        command
    }

    /// Returns the command for a node whose system calls hang as the files in `stuck` specify.
    fn watching_stuck(&self) -> Command {
        let (source, library) = (self.stuck("stuck.c"), self.stuck("stuck.so"));
        fs::create_dir_all(self.stuck("")).unwrap();
        fs::write(&source, STUCK).unwrap();
        let mut compile = Command::new("cc");
        compile.args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).arg("-ldl");
        assert!(compile.status().unwrap().success(), "cc failed");
        let mut command = self.watching();
        command.env("LD_PRELOAD", &library).env("STUCK", self.stuck(""));
        command
    }

    fn stuck(&self, name: &str) -> PathBuf {
        self.config.path().join("stuck").join(name)
    }

    /// The next message, if there is one in time.
    fn receive_within(&self, limit: Duration) -> Option<String> {
        self.socket.set_read_timeout(Some(limit)).unwrap();
        let mut message = [0; LONGEST_MESSAGE_BYTES];
        match self.socket.recv(&mut message) {
            Ok(length) => Some(String::from_utf8(message[..length].to_vec()).unwrap()),
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            Err(error) => panic!("{error}"),
        }
    }

    fn await_message(&self, expected: &str) {
        while self.receive_within(WAIT_TIMEOUT).expect(expected) != expected {}
    }

    /// Drains pings in flight, then waits for a silence after which systemd would kill the process.
    fn await_silence(&self) {
        while self.receive_within(WATCHDOG).is_some() {}
    }

    fn expect_pings(&self, count: usize) {
        for _ in 0..count {
            assert_eq!(self.receive_within(WATCHDOG).as_deref(), Some("WATCHDOG=1"));
        }
    }
}

#[test]
fn the_node_notifies_systemd_when_it_is_ready_and_when_it_stops() {
    let supervisor = Supervisor::new();
    let node = Node::start(supervisor.command());

    assert_eq!(supervisor.receive_within(WAIT_TIMEOUT).as_deref(), Some("READY=1"));
    RawConnection::open(node.rpc).call("isFormatted", &requests::is_formatted("j")).ok::<()>();
    TcpStream::connect(node.http).unwrap();
    // After this message the supervisor may stop the process. It did not request pings.
    assert_eq!(node.stop(Signal::TERM).status, Some(143));
    assert_eq!(supervisor.receive_within(WAIT_TIMEOUT).as_deref(), Some("STOPPING=1"));
}

#[test]
fn the_watchdog_is_pinged_continuously() {
    let supervisor = Supervisor::new();
    let node = Node::start(supervisor.watching());
    supervisor.await_message("READY=1");
    supervisor.expect_pings(8);
    node.signal(Signal::TERM);
    supervisor.await_message("STOPPING=1");
}

#[test]
fn a_watchdog_for_another_process_gets_no_pings() {
    let supervisor = Supervisor::new();
    let mut command = supervisor.watching();
    command.env("WATCHDOG_PID", "1");
    let _node = Node::start(command);
    supervisor.await_message("READY=1");
    assert_eq!(supervisor.receive_within(WATCHDOG), None);
}

/// One thread hangs in `accept4` while the others continue.
#[test]
fn pings_stop_while_no_client_is_admitted() {
    let supervisor = Supervisor::new();
    let node = Node::start(supervisor.watching_stuck());
    supervisor.await_message("READY=1");
    supervisor.expect_pings(2);
    fs::write(supervisor.stuck("accept4"), "").unwrap();
    let _waiting = TcpStream::connect(node.rpc).unwrap();
    supervisor.await_silence();
    fs::remove_file(supervisor.stuck("accept4")).unwrap();
    supervisor.expect_pings(2);
}

#[test]
fn pings_stop_while_the_process_is_suspended() {
    let supervisor = Supervisor::new();
    let node = Node::start(supervisor.watching());
    supervisor.await_message("READY=1");
    node.signal(Signal::STOP);
    supervisor.await_silence();
    node.signal(Signal::CONT);
    supervisor.expect_pings(2);
}

/// Killing the process would not make the disk faster.
#[test]
fn a_hanging_disk_does_not_stop_the_watchdog_pings() {
    let supervisor = Supervisor::new();
    let node = Node::start(supervisor.watching_stuck());
    supervisor.await_message("READY=1");
    let mut connections = Vec::new();
    for journal in ["a", "b", "c", "d", "e", "f"] {
        let mut writer = RawConnection::open(node.rpc);
        writer.call("format", &requests::format(journal, false)).ok::<()>();
        connections.push((journal, writer));
    }
    fs::write(supervisor.stuck("sync"), "").unwrap();
    // There are more writers than the machine has CPUs.
    for (journal, writer) in &mut connections {
        let promise = prost::Message::encode_to_vec(&requests::new_epoch(journal, 1));
        writer.send(Q_JOURNAL, "newEpoch", &promise).unwrap();
    }
    node.line_with("has not completed after");
    // Discards earlier messages.
    while supervisor.receive_within(Duration::from_millis(1)).is_some() {}
    supervisor.expect_pings(8);
    RawConnection::open(node.rpc).call("isFormatted", &requests::is_formatted("g")).ok::<()>();
    fs::remove_file(supervisor.stuck("sync")).unwrap();
    for (_, writer) in &mut connections {
        assert!(matches!(writer.reply().unwrap(), Reply::Success(_)));
    }
}

/// systemd itself may hang.
#[test]
fn a_supervisor_that_does_not_read_delays_nothing() {
    let supervisor = Supervisor::new();
    let node = Node::start(supervisor.watching());
    supervisor.await_message("READY=1");
    let flood = UnixDatagram::unbound().unwrap();
    flood.set_nonblocking(true).unwrap();
    while flood.send_to(b"", supervisor.address()).is_ok() {}
    let turns = std::time::Instant::now() + 2 * WATCHDOG;
    while std::time::Instant::now() < turns {
        RawConnection::open(node.rpc).call("isFormatted", &requests::is_formatted("j")).ok::<()>();
        std::thread::sleep(PACE);
    }
    supervisor.await_message("WATCHDOG=1");
}

#[test]
fn an_unread_socket_does_not_fail_the_start() {
    let config = ConfigDir::new(&[]);
    let mut command = config.command();
    command.env("NOTIFY_SOCKET", config.path().join("nobody"));
    assert_eq!(Node::start(command).stop(Signal::TERM).status, Some(143));
}
