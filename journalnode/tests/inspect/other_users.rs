//! The socket on a host with several users. Only root can start processes as other users, so the
//! tests that need another user do nothing without root.

use std::fs::{self, Permissions};
use std::io::{Read, Write};
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Command;

use rustix::process::{Uid, geteuid};

use super::inspected_node::J;
use super::support::{ConfigDir, Node, RpcWriter, assert_ended, bare_command, run_to_the_end};

const DAEMON_UID: u32 = 61_001;
const OTHER_UID: u32 = 61_002;

/// Returns site files whose edits directory is in a directory like `/tmp`.
fn shared_host() -> Option<ConfigDir> {
    let config = geteuid().is_root().then(|| ConfigDir::new(&[]))?;
    set_mode(config.path(), 0o1777);
    set_mode(&config.path().join("hdfs-site.xml"), 0o644);
    Some(config)
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

/// Returns `journalnode` as another user. The user may be unable to reach the binary and its
/// libraries, so the process keeps the capability to read files, which opens no socket.
fn journalnode_as(uid: u32, config: &ConfigDir, arguments: &[&str]) -> Command {
    let mut command = Command::new("setpriv");
    command.env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
    command.env("HADOOP_USER_NAME", "hdfs");
    command.args([format!("--reuid={uid}"), format!("--regid={uid}")]).arg("--clear-groups");
    command.args(["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]);
    command.arg(bare_command().get_program()).arg("--config").arg(config.path()).args(arguments);
    command
}

/// Whether the server responds to the start of an HTTP/2 connection from this user.
fn is_served(uid: u32, socket: &Path) -> std::io::Result<bool> {
    let talk = || {
        // Only this thread changes its user.
        rustix::thread::set_thread_res_uid(None, Uid::from_raw(uid), None)?;
        let mut stream = UnixStream::connect(socket)?;
        let sent = stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
        Ok(sent.and_then(|()| stream.read_exact(&mut [0])).is_ok())
    };
    std::thread::scope(|scope| scope.spawn(talk).join().unwrap())
}

#[test]
fn only_the_user_of_the_daemon_and_root_are_served() {
    let Some(config) = shared_host() else { return };
    let node = Node::start(journalnode_as(DAEMON_UID, &config, &[]));
    let socket = node.inspect_socket();
    config.assert_has_nothing_to_scrub();
    let scrub_as = |uid| run_to_the_end(journalnode_as(uid, &config, &["scrub"]));
    assert_ended(&scrub_as(DAEMON_UID), 2, "nothing was checked");
    assert_ended(&scrub_as(OTHER_UID), 2, "as the JournalNode's user or as root");

    let refusal = is_served(OTHER_UID, &socket).unwrap_err();
    assert_eq!(refusal.kind(), std::io::ErrorKind::PermissionDenied);
    // As after a careless `chmod -R`.
    set_mode(&socket, 0o666);
    assert!(!is_served(OTHER_UID, &socket).unwrap());
    assert!(is_served(DAEMON_UID, &socket).unwrap());
}

#[test]
fn the_server_of_another_user_is_neither_trusted_nor_an_obstacle() {
    let Some(config) = shared_host() else { return };
    let other_edits = format!("-Ddfs.journalnode.edits.dir={}/other", config.path().display());
    let other = Node::start(journalnode_as(OTHER_UID, &config, &[&other_edits]));
    let taken = config.path().join("edits-0.sock");
    fs::hard_link(other.inspect_socket(), &taken).unwrap();
    let scrub_as = |uid| run_to_the_end(journalnode_as(uid, &config, &["scrub"]));
    for uid in [0, DAEMON_UID] {
        assert_ended(&scrub_as(uid), 2, &format!("the socket belongs to {OTHER_UID}"));
    }

    let node = Node::start(journalnode_as(DAEMON_UID, &config, &[]));
    assert_eq!(node.inspect_socket(), config.path().join("edits-index/inspect-0.sock"));
    RpcWriter::formatted(node.rpc, J).segment(1, 3);
    for uid in [0, DAEMON_UID] {
        assert_ended(&scrub_as(uid), 0, "1 segment,");
    }
    // The user of the server counts, even if the file has the right owner.
    chown(&taken, Some(DAEMON_UID), None).unwrap();
    assert_ended(&scrub_as(DAEMON_UID), 0, "1 segment,");
}

#[test]
fn root_trusts_the_owner_of_a_journal_in_a_volume_of_root() {
    let Some(config) = shared_host() else { return };
    fs::create_dir(config.edits()).unwrap();
    set_mode(&config.edits(), 0o777);
    let node = Node::start(journalnode_as(DAEMON_UID, &config, &[]));
    RpcWriter::formatted(node.rpc, J);
    config.assert_scrubs();
}

#[test]
fn a_symbolic_link_to_the_socket_of_another_node_is_not_followed() {
    let (config, other) = (ConfigDir::new(&[]), ConfigDir::new(&[]));
    let node = Node::start(other.command());
    symlink(node.inspect_socket(), config.path().join("edits-0.sock")).unwrap();
    let mut scrub = config.command();
    scrub.arg("scrub");
    assert_ended(&run_to_the_end(scrub), 2, "the file is not a socket");
}
