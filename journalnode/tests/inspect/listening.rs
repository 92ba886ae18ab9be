//! Where the socket is, and what happens to it.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::Command;

use hadoop_proto::inspect::v1::HistoryRequest;
use rustix::process::Signal;

use super::inspected_node::{InspectedNode, J, metric, soon};
use super::support::site::await_text;
use super::support::{ConfigDir, Node, RpcWriter, unprivileged};

const LISTENING: &str = "journalnode_inspect_listening";
const EDITS_DIR: &str = "dfs.journalnode.edits.dir";
const INDEX_DIR: &str = "dfs.journalnode.index.dir";

#[test]
fn the_socket_is_beside_the_edits_directory_and_private_under_any_umask() {
    let config = ConfigDir::new(&[]);
    let (daemon, mut command) = (config.command(), Command::new("/bin/sh"));
    command.env_clear().args(["-c", r#"umask 000; exec "$0" "$@""#]);
    command.arg(daemon.get_program()).args(daemon.get_args());
    let node = Node::start(command);
    let socket = node.inspect_socket();
    assert_eq!(socket, config.path().join("edits-0.sock"));
    assert_eq!(fs::metadata(&socket).unwrap().mode() & 0o777, 0o600);
    assert_eq!(metric(&node, LISTENING), 1);
    node.stop(Signal::TERM);
    assert!(!socket.exists());
}

#[test]
fn the_service_needs_no_setting_if_the_other_ports_restrict_access() {
    for setting in
        [("hadoop.security.authorization", "true"), ("hadoop.http.authentication.type", "ldap")]
    {
        let config = ConfigDir::new(&[setting]);
        let _node = Node::start(config.command());
        config.assert_has_nothing_to_scrub();
    }
}

#[test]
fn the_socket_of_a_killed_process_is_replaced() {
    let config = ConfigDir::new(&[]);
    let killed = Node::start(config.command());
    let socket = killed.inspect_socket();
    killed.stop(Signal::KILL);
    assert!(socket.exists());
    let node = Node::start(config.command());
    assert_eq!(node.inspect_socket(), socket);
    config.assert_has_nothing_to_scrub();
}

#[test]
fn a_deleted_socket_is_created_again() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    fs::remove_file(node.inspect_socket()).unwrap();
    node.line_with("creating it again");
    config.assert_has_nothing_to_scrub();
}

#[test]
fn paths_may_be_longer_than_a_socket_address() {
    let parent = ConfigDir::new(&[]);
    let long = "x".repeat(200);
    for (name, socket) in
        [("edits", "edits-0.sock".to_owned()), (&long, format!("{long}-index/inspect-0.sock"))]
    {
        let edits = parent.path().join(&long).join(name);
        let config = ConfigDir::new(&[(EDITS_DIR, edits.to_str().unwrap())]);
        // The second process has to replace the socket of the first.
        for _ in 0..2 {
            let node = Node::start(config.command());
            assert_eq!(node.inspect_socket(), edits.with_file_name(&socket));
            config.assert_has_nothing_to_scrub();
        }
    }
}

#[test]
fn the_index_directory_is_used_if_the_parent_of_the_edits_is_not_writable() {
    let (volume, other) = (ConfigDir::new(&[]), ConfigDir::new(&[]));
    let (edits, index) = (volume.edits(), other.path().join("index"));
    fs::create_dir(&edits).unwrap();
    let set_mode = |mode| rustix::fs::chmod(volume.path(), rustix::fs::Mode::from(mode)).unwrap();
    set_mode(0o555);
    let config = ConfigDir::new(&[
        (EDITS_DIR, edits.to_str().unwrap()),
        (INDEX_DIR, index.to_str().unwrap()),
    ]);
    let node = Node::start(unprivileged(config.command()));
    assert_eq!(node.inspect_socket(), index.join("inspect-0.sock"));
    config.assert_has_nothing_to_scrub();
    set_mode(0o700);
}

#[test]
fn without_a_socket_the_node_starts_and_reloads_and_removes_nothing() {
    let config = ConfigDir::new(&[(INDEX_DIR, "off")]);
    config.write("edits-0.sock", "an operator's file");
    let mut node = Node::start(config.command());
    let mut writer = RpcWriter::formatted(node.rpc, J);
    node.hand_over();
    writer.segment(1, 3);
    await_text("edits-0.sock: the file is not a socket", || node.log());
    assert_eq!(metric(&node, LISTENING), 0);
    node.stop_successor(Signal::TERM);
    let kept = fs::read_to_string(config.path().join("edits-0.sock")).unwrap();
    assert_eq!(kept, "an operator's file");
}

#[test]
fn the_socket_of_a_running_process_is_not_taken() {
    let config = ConfigDir::new(&[]);
    let path = config.path().join("edits-0.sock");
    let _listener = UnixListener::bind(&path).unwrap();
    let inode = fs::metadata(&path).unwrap().ino();
    let node = Node::start(config.command());
    assert_eq!(node.inspect_socket(), config.path().join("edits-index/inspect-0.sock"));
    node.stop(Signal::TERM);
    assert_eq!(fs::metadata(&path).unwrap().ino(), inode);
}

#[tokio::test]
async fn idle_callers_do_not_lock_out_other_callers() {
    let inspected = InspectedNode::start(&[]);
    let socket = inspected.node.inspect_socket();
    // Open the maximum number of connections, and send nothing on them.
    let silent: Vec<_> = (0..31).map(|_| UnixStream::connect(&socket).unwrap()).collect();
    let mut client = soon(inspected.client()).await;
    client.journals().await.unwrap();
    // A connection above the limit is closed. A slot becomes free when another client disconnects.
    let extra: Vec<_> = (0..4).map(|_| UnixStream::connect(&socket).unwrap()).collect();
    client.journals().await.unwrap();
    drop((silent, extra));
    soon(async {
        loop {
            let Ok(mut again) = inspected.try_client().await else { continue };
            if again.journals().await.is_ok() {
                return;
            }
        }
    })
    .await;
}

#[tokio::test]
async fn anything_but_grpc_is_disconnected() {
    let inspected = InspectedNode::start(&[]);
    let mut stream = UnixStream::connect(inspected.node.inspect_socket()).unwrap();
    stream.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    let mut rest = Vec::new();
    // Closed, with or without a reset.
    let _ = stream.read_to_end(&mut rest);
    inspected.client().await.journals().await.unwrap();
}

#[tokio::test]
async fn a_request_that_is_too_long_is_refused_without_harm() {
    let inspected = InspectedNode::start(&[]);
    let mut client = inspected.client().await;
    let request = HistoryRequest { journal: "j".repeat(100_000), limit: 0 };
    let refused = client.history(request).await.unwrap_err().to_string();
    assert!(refused.contains("message length too large"), "{refused}");
    assert!(client.journals().await.is_ok());
}
