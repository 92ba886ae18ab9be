//! Clients leave their connections open while the node has few file descriptors.

use std::net::{SocketAddr, TcpStream};
use std::os::unix::net::UnixStream;
use std::process::Command;

use rustix::process::Signal;

use super::support::{ConfigDir, Node, RawConnection, requests};

const DESCRIPTORS: usize = 64;
/// More than the descriptor limit, but few enough to fit into the accept backlog.
const CONNECTIONS: usize = 96;

/// Returns a command that runs the node with a low file descriptor limit.
fn limited(config: &ConfigDir) -> Command {
    let node = config.command();
    let mut command = Command::new("/bin/sh");
    let script = format!("ulimit -n {DESCRIPTORS}; exec \"$0\" \"$@\"");
    command.env_clear().arg("-c").arg(script).arg(node.get_program()).args(node.get_args());
    command
}

fn crowd(address: SocketAddr) -> Vec<TcpStream> {
    (0..CONNECTIONS).map(|_| TcpStream::connect(address).unwrap()).collect()
}

#[test]
fn idle_connections_do_not_use_up_the_descriptors_needed_for_edits() {
    let config = ConfigDir::new(&[("dfs.journalnode.index.dir", "off")]);
    let mut node = Node::start(limited(&config));
    let mut writer = RawConnection::open(node.rpc);
    let info = |epoch, serial| requests::info("j", epoch, serial);
    writer.call("format", &requests::format("j", false)).ok::<()>();
    writer.call("newEpoch", &requests::new_epoch("j", 1)).ok::<()>();
    writer.call("startLogSegment", &requests::start_segment(info(1, 0), 1)).ok::<()>();

    let socket = node.inspect_socket();
    let _callers: Vec<_> =
        (0..CONNECTIONS).map(|_| UnixStream::connect(&socket).unwrap()).collect();
    let _crowds = [node.rpc, node.http].map(crowd);
    node.line_with("reached the connection limit");
    writer.call("journal", &requests::journal(info(1, 1), 1, 1, 3)).ok::<()>();
    writer.call("finalizeLogSegment", &requests::finalize(info(1, 2), 1, 3)).ok::<()>();
    writer.call("startLogSegment", &requests::start_segment(info(1, 3), 4)).ok::<()>();
    // A NameNode that comes later is served, too.
    let mut next = RawConnection::open(node.rpc);
    next.call("newEpoch", &requests::new_epoch("j", 2)).ok::<()>();
    next.call("format", &requests::format("other", false)).ok::<()>();

    let log = node.log();
    assert_eq!(log.matches("reached the connection limit").count(), 1, "{log}");
    assert!(node.is_running() && !log.contains("panicked"), "{log}");
    assert_eq!(node.stop(Signal::TERM).status, Some(143));
}
