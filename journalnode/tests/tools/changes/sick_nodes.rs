//! Searches through many small segments, while JournalNodes fail. The tests count requests, because
//! each request to a suspended node costs a timeout.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;

use journalnode_log::editlog::encode_header;
use journalnode_log::types::{LayoutVersion, SegmentFile, TxId};
use rustix::process::Signal;
use serde_json::Value;
use test_support::edits::Edit;

use super::{ANNA, minute, records, txids};
use crate::support::quorum::{ALL, Quorum};
use crate::support::{Node, requests};
use crate::tools::live::{LiveTool, tool};

/// Starts nodes that have segments of two transactions. One segment in the middle has a deletion
/// instead of an end marker, as after a crash.
fn quiet_quorum(segments: u64) -> Quorum {
    let mut quorum = Quorum::formatted(&[]);
    for index in ALL {
        let node = quorum.nodes[index].take().unwrap();
        let address = node.rpc;
        node.stop(Signal::KILL);
        for first in (1..2 * segments).step_by(2) {
            let has_deletion = first == segments + 1;
            let second = if has_deletion { ANNA.delete("/a", minute(9)) } else { Edit::new(23) };
            let ops = records(first, &[Edit::new(24), second]);
            let name = SegmentFile::finalized(TxId(first as i64), TxId(first as i64 + 1));
            let path = quorum.configs[index].path().join(format!("edits/j/current/{name}"));
            fs::write(path, [&encode_header(LayoutVersion::CURRENT)[..], &ops].concat()).unwrap();
        }
        quorum.start_again(index, address);
    }
    quorum
}

fn node(quorum: &Quorum, index: usize) -> &Node {
    quorum.nodes[index].as_ref().unwrap()
}

fn counter(node: &Node, name: &str) -> u64 {
    let mut stream = TcpStream::connect(node.http).unwrap();
    write!(stream, "GET /jmx HTTP/1.0\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    let page: Value = serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap();
    page["beans"].as_array().unwrap().iter().find_map(|bean| bean[name].as_u64()).unwrap()
}

#[test]
fn each_segment_is_fetched_once() {
    let quorum = quiet_quorum(600);
    let ran =
        tool(["changes", "/a", "--json", "--since", "2026-01-01 00:05Z", "-D", &quorum.uri()]);
    assert_eq!((ran.status, txids(&ran)), (0, vec![602]), "{}", ran.err);
    let downloads = ALL.map(|index| counter(node(&quorum, index), "Responses2xx"));
    assert_eq!(downloads.iter().sum::<u64>(), 600);
    // Only concurrent downloads reach more than one node.
    assert!(downloads.iter().all(|count| *count < 600), "{downloads:?}");
}

#[test]
fn a_suspended_node_is_not_called_for_each_segment() {
    let quorum = quiet_quorum(120);
    node(&quorum, 0).signal(Signal::STOP);
    let ran = tool(["changes", "--json", "-D", &quorum.uri()]);
    assert_eq!((ran.status, txids(&ran)), (0, (1..=240).collect()), "{}", ran.err);
    let calls = counter(node(&quorum, 1), "RpcProcessingTimeNumOps");
    assert!(calls < 10, "{calls}");
}

/// Starts a search of 2000 segments, which soon waits until its output is read.
fn begin_search(quorum: &Quorum) -> LiveTool {
    let mut search = LiveTool::start(["changes", "--json", "-D", &quorum.uri()]);
    assert_eq!(search.next()["txid"], 1);
    search
}

#[test]
fn a_node_that_fails_during_a_search_is_reported_once_and_replaced() {
    for signal in [Signal::KILL, Signal::STOP] {
        let quorum = quiet_quorum(2000);
        let mut search = begin_search(&quorum);
        let nodes = quorum.nodes.iter().flatten();
        let busiest = nodes.max_by_key(|node| counter(node, "Responses2xx")).unwrap();
        busiest.signal(signal);
        (2..=4000).for_each(|txid| assert_eq!(search.next()["txid"], txid));
        let (status, printed) = search.end();
        let port = format!(":{}", busiest.http.port());
        let reports = printed.lines().filter(|line| line.contains(&port)).count();
        assert!(status == Some(0) && reports == 1, "{printed}");
    }
}

#[test]
fn a_node_that_has_failed_still_serves_the_segments_that_only_it_has() {
    let quorum = quiet_quorum(2000);
    let search = begin_search(&quorum);
    for first in (3001..3400).step_by(2) {
        let name = SegmentFile::finalized(TxId(first), TxId(first + 1));
        // Each node fails for two thirds of these segments, although it has listed them.
        for index in ALL.into_iter().filter(|index| *index as i64 != first % 3) {
            let directory = quorum.configs[index].path().join("edits/j/current");
            fs::remove_file(directory.join(name.to_string())).unwrap();
        }
    }
    let (status, printed) = search.drain();
    assert!(status == Some(0) && printed.contains("found 4000 operations"), "{printed}");
    assert!(printed.lines().count() <= 5, "{printed}");
}

#[test]
fn a_restore_during_a_search_is_noticed_although_segments_are_read_ahead() {
    let mut quorum = quiet_quorum(2000);
    let search = begin_search(&quorum);
    quorum.send(&[0, 1], "newEpoch", &requests::new_epoch("j", 1_000_000));
    let (status, printed) = search.drain();
    assert!(status == Some(1) && printed.contains("has been restored"), "{printed}");
}
