//! `/ready` succeeds only while the node is in sync with its writer or is really idle.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use hadoop_proto::qjournal::{
    HeartbeatRequestProto, IsFormattedResponseProto, NewEpochResponseProto, RequestInfoProto,
};
use rustix::process::Signal;

use super::support::{ConfigDir, Node, RawConnection, bare_command, requests};

const WAIT_TIMEOUT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(10);

/// One page of the node: its first line, and all of it.
fn page(node: &Node, path: &str) -> (bool, String) {
    let mut connection = TcpStream::connect(node.http).unwrap();
    write!(connection, "GET {path} HTTP/1.0\r\n\r\n").unwrap();
    let mut text = String::new();
    connection.read_to_string(&mut text).unwrap();
    (text.lines().next().unwrap().contains(" 200 "), text)
}

fn assert_ready(node: &Node, list: &str) {
    let (is_ready, text) = page(node, "/ready");
    assert!(is_ready && text.contains(&format!("\"{list}\":[\"j\"]")), "{text}");
}

fn assert_not_ready(node: &Node, why: &str) {
    let (is_ready, text) = page(node, "/ready");
    assert!(!is_ready && text.contains(why) && text.contains("-rollEdits"), "{text}");
}

/// Formats the journal, and lets the writer of epoch 1 start a segment.
fn begin(node: &Node) -> RawConnection {
    let mut writer = RawConnection::open(node.rpc);
    writer.call("format", &requests::format("j", false)).ok::<()>();
    assert_ready(node, "idle");
    writer.call("newEpoch", &requests::new_epoch("j", 1)).ok::<NewEpochResponseProto>();
    assert_not_ready(node, "is waiting for the writer");
    let start = requests::start_segment(requests::info("j", 1, 0), 1);
    writer.call("startLogSegment", &start).ok::<()>();
    let batch = requests::journal(requests::info("j", 1, 1), 1, 1, 3);
    writer.call("journal", &batch).ok::<()>();
    assert_ready(node, "in_step");
    writer
}

#[test]
fn a_node_that_was_restarted_is_not_ready_before_a_segment_started_there() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    drop(begin(&node));
    assert_eq!(node.stop(Signal::KILL).status, None);

    let node = Node::start(config.command());
    assert_not_ready(&node, "is waiting for the writer");
    let mut connection = RawConnection::open(node.rpc);
    // A reader loads the journal, but is not a writer.
    connection.call("getEditLogManifest", &requests::manifest("j", 1, true));
    assert_not_ready(&node, "is waiting for the writer");
    let batch = requests::journal(requests::info("j", 1, 2), 1, 4, 1);
    let refused = connection.call("journal", &batch).refused();
    assert!(refused.0.ends_with("JournalOutOfSyncException"), "{refused:?}");
    assert_not_ready(&node, "is excluded");

    let end = requests::finalize(requests::info("j", 1, 3), 1, 3);
    connection.call("finalizeLogSegment", &end).ok::<()>();
    let start = requests::start_segment(requests::info("j", 1, 4), 4);
    connection.call("startLogSegment", &start).ok::<()>();
    assert_ready(&node, "in_step");
}

#[test]
fn a_heartbeat_reveals_a_missed_batch_in_an_open_segment() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    let mut writer = begin(&node);
    let heartbeat = HeartbeatRequestProto { req_info: requests::info("j", 1, 5) };
    writer.call("heartbeat", &heartbeat).ok::<()>();
    assert_not_ready(&node, "is excluded");
}

#[test]
fn a_node_without_requests_is_idle_after_a_while() {
    let config = ConfigDir::new(&[("dfs.journalnode.ready.idle-after", "2s")]);
    let node = Node::start(config.command());
    let mut writer = RawConnection::open(node.rpc);
    writer.call("format", &requests::format("j", false)).ok::<()>();
    writer.call("newEpoch", &requests::new_epoch("j", 1)).ok::<NewEpochResponseProto>();
    let start = requests::start_segment(requests::info("j", 1, 0), 1);
    writer.call("startLogSegment", &start).ok::<()>();
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !page(&node, "/ready").1.contains("\"idle\":[\"j\"]") {
        assert!(Instant::now() < deadline, "it is never idle");
        thread::sleep(POLL);
    }
    let batch = requests::journal(requests::info("j", 1, 2), 1, 1, 1);
    writer.call("journal", &batch).ok::<()>();
    assert_ready(&node, "in_step");
}

#[test]
fn the_timings_of_a_writer_are_measured_separately() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    let mut writer = begin(&node);
    let batch = requests::journal(requests::info("j", 1, 2), 1, 4, 1);
    writer.call("journal", &batch).ok::<()>();
    let (_, text) = page(&node, "/metrics");
    for line in [
        // Two batches; format, newEpoch and startLogSegment besides; two gaps between three.
        "journalnode_sync_duration_seconds_count{journal=\"j\"} 2\n",
        "journalnode_sync_duration_seconds_bucket{journal=\"j\",le=\"+Inf\"} 2\n",
        "journalnode_turn_wait_seconds_count{journal=\"j\"} 5\n",
        "journalnode_writer_gap_seconds_count{journal=\"j\"} 2\n",
        "journalnode_standing{journal=\"j\",standing=\"in-step\"} 1\n",
        "journalnode_standing{journal=\"j\",standing=\"idle\"} 0\n",
        "# TYPE journalnode_writer_gap_seconds histogram\n",
    ] {
        assert!(text.contains(line), "no {line:?} in\n{text}");
    }
    assert!(text.contains(
        "journalnode_writer_since_timestamp_seconds{journal=\"j\",address=\"127.0.0.1\"}"
    ));
    let (_, stacks) = page(&node, "/stacks");
    assert!(stacks.contains("in sync\n  writer 127.0.0.1:"), "{stacks}");
}

/// A JournalNode of Hadoop 2 loses the cluster ID when NameNodes upgrade to a later release.
#[test]
fn a_journal_without_a_cluster_id_is_reported_with_the_remedy_and_served_once_repaired() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    drop(begin(&node));
    node.stop(Signal::TERM);
    let version = config.current("j").join("VERSION");
    let whole = fs::read_to_string(&version).unwrap();
    fs::write(&version, whole.replace("clusterID=CID-test\n", "")).unwrap();

    let node = Node::start(config.command());
    let way_out = "journalnode set-cluster-id ";
    let assert_told = || {
        let (is_ready, text) = page(&node, "/ready");
        assert!(!is_ready && text.contains(way_out) && !text.contains("-rollEdits"), "{text}");
    };
    assert_told();
    let mut connection = RawConnection::open(node.rpc);
    for _ in 0..3 {
        let refusal = connection.call("isFormatted", &requests::is_formatted("j")).refused();
        assert!(refusal.1.contains(way_out), "{refusal:?}");
    }
    assert_told();
    if !node.log().contains(way_out) {
        node.line_with(way_out);
    }
    assert_eq!(node.log().matches(way_out).count(), 1, "{}", node.log());

    let namenode = config.path().join("VERSION");
    fs::write(&namenode, whole.replace("JOURNAL_NODE", "NAME_NODE")).unwrap();
    let mut tool = bare_command();
    tool.arg("set-cluster-id").args([config.edits().join("j"), namenode]);
    assert!(tool.status().unwrap().success());
    let answer = connection.call("isFormatted", &requests::is_formatted("j"));
    assert!(answer.ok::<IsFormattedResponseProto>().is_formatted);
    assert_not_ready(&node, "is waiting for the writer");
}

/// Starts a node whose journal `j` is kept by these peers too.
fn start_beside(config: &ConfigDir, peers: [SocketAddr; 2]) -> Node {
    let mut command = config.command();
    let uri = format!("qjournal://{};{};no-such-host.invalid/j", peers[0], peers[1]);
    command.args(["-D", &format!("dfs.namenode.shared.edits.dir={uri}")]);
    Node::start(command)
}

#[test]
fn an_empty_node_is_ready_in_a_new_cluster_but_not_while_its_peers_hold_the_journal() {
    let configs = [(); 3].map(|()| ConfigDir::new(&[]));
    let peers = [0, 1].map(|index| Node::start(configs[index].command()));
    let addresses = peers.each_ref().map(|peer| peer.rpc);
    let empty = start_beside(&configs[2], addresses);
    assert!(page(&empty, "/ready").0, "the peers are not formatted");

    let ensure_missing = || {
        let (is_ready, text) = page(&empty, "/ready");
        assert!(!is_ready && text.contains("journal j is not formatted on this node"), "{text}");
    };
    drop(begin(&peers[0]));
    ensure_missing();
    drop(peers.map(|peer| peer.stop(Signal::KILL)));
    ensure_missing();

    drop(empty.stop(Signal::TERM));
    assert!(page(&start_beside(&configs[2], addresses), "/ready").0, "the peers are not started");
}

#[test]
fn a_node_that_is_wiped_while_it_runs_is_not_ready() {
    let configs = [(); 2].map(|()| ConfigDir::new(&[]));
    let peer = Node::start(configs[0].command());
    let node = start_beside(&configs[1], [peer.rpc; 2]);
    let _writers = [begin(&peer), begin(&node)];
    fs::remove_dir_all(configs[1].current("j")).unwrap();
    let (is_ready, text) = page(&node, "/ready");
    assert!(!is_ready && text.contains("journal j is not formatted on this node"), "{text}");
}

#[test]
fn status_ok_to_stop_and_ready_agree_on_a_node_that_missed_a_recovery() {
    // No other test uses these hosts, so their ports stay free.
    let free =
        |host| TcpListener::bind(format!("127.78.0.{host}:0")).unwrap().local_addr().unwrap();
    let addresses = [1, 2, 3].map(|host| free(host).to_string());
    let uri = format!("qjournal://{}/j", addresses.join(";"));
    let configs = addresses.each_ref().map(|address| {
        ConfigDir::new(&[
            ("dfs.journalnode.rpc-address", address),
            ("dfs.namenode.shared.edits.dir", &uri),
        ])
    });
    let nodes = configs.each_ref().map(|config| Node::start(config.command()));
    let mut writers = nodes.each_ref().map(|node| RawConnection::open(node.rpc));
    let info = |epoch, serial| requests::info("j", epoch, serial);
    for writer in &mut writers {
        writer.call("format", &requests::format("j", false)).ok::<()>();
        writer.call("startLogSegment", &requests::start_segment(info(1, 0), 1)).ok::<()>();
        let committed = RequestInfoProto { committed_tx_id: Some(10), ..info(1, 1) };
        writer.call("journal", &requests::journal(committed, 1, 1, 10)).ok::<()>();
    }
    writers[2].call("journal", &requests::journal(info(1, 2), 1, 11, 1)).ok::<()>();
    for writer in &mut writers[..2] {
        writer.call("newEpoch", &requests::new_epoch("j", 2)).ok::<NewEpochResponseProto>();
        writer
            .call("acceptRecovery", &requests::accept(info(2, 0), (1, 10), "http://127.0.0.1:1/"))
            .ok::<()>();
        writer.call("finalizeLogSegment", &requests::finalize(info(2, 1), 1, 10)).ok::<()>();
        writer.call("startLogSegment", &requests::start_segment(info(2, 2), 11)).ok::<()>();
        writer.call("journal", &requests::journal(info(2, 3), 11, 11, 1)).ok::<()>();
    }
    for (tool, text) in [("status", "2 of 3 in sync"), ("ok-to-stop", "would keep 1 of 3")] {
        let output =
            bare_command().arg(tool).arg("--config").arg(configs[0].path()).output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.code() == Some(1) && printed.contains(text), "{output:?}");
    }
    assert_ready(&nodes[0], "in_step");
    // On a busy machine, the comparison with the peers may time out.
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while let (true, text) = page(&nodes[2], "/ready") {
        assert!(Instant::now() < deadline, "{text}");
    }
}
