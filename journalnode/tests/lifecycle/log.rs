//! Tests the log format, and that the node tolerates failures to write the log.

use std::fs::File;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use super::support::{ConfigDir, Node, RawConnection, requests, run_to_the_end};

const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(5);

#[test]
fn the_log_can_be_json() {
    let config = ConfigDir::new(&[("dfs.http.policy", "no")]);
    let mut command = config.command();
    command.env("JOURNALNODE_LOG_FORMAT", "json");
    let log = run_to_the_end(command).log;
    let line: serde_json::Value = serde_json::from_str(log.lines().last().unwrap()).unwrap();
    assert_eq!(line["level"], "ERROR");
}

/// The NameNode that sent the request aborts without naming the configuration key.
#[test]
fn a_request_that_is_too_long_is_an_error_with_the_remedy() {
    let node = Node::start(ConfigDir::new(&[("ipc.maximum.data.length", "10000")]).command());
    let mut connection = RawConnection::open(node.rpc);
    connection.call("format", &requests::format("j", false)).ok::<()>();
    // Its length is refused while the rest is still on its way.
    let _ = connection.send("protocol", "journal", &[0; 10_000]);
    let line = node.line_with("ipc.maximum.data.length to 16384");
    assert!(line.contains("ERROR"), "{line}");
}

/// A full log disk or a closed log pipe must not stop the node from serving edits.
#[test]
fn a_log_that_cannot_be_written_stops_nothing() {
    let (full, gone) = (Stdio::from(File::create("/dev/full").unwrap()), broken_pipe());
    for stderr in [full, gone] {
        let (_reserved, address) = free_address();
        let config = ConfigDir::new(&[("dfs.journalnode.rpc-address", &address.to_string())]);
        let mut command = config.command();
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(stderr);
        let mut child = command.spawn().unwrap();
        wait_until_listening(&mut child, address);
        let mut connection = RawConnection::open(address);
        connection.call("format", &requests::format("j", false)).ok::<()>();
        connection.call("newEpoch", &requests::new_epoch("j", 1)).ok::<()>();
        kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(143));
    }
}

/// A pipe without a reader.
fn broken_pipe() -> Stdio {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    writer.into()
}

/// Returns an address whose port is reserved while the listener, bound to another address, is kept.
fn free_address() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, ([127, 0, 0, 2], port).into())
}

fn wait_until_listening(child: &mut Child, address: SocketAddr) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while TcpStream::connect(address).is_err() {
        assert_eq!(child.try_wait().unwrap(), None, "it ended");
        assert!(Instant::now() < deadline);
        thread::sleep(POLL);
    }
}
