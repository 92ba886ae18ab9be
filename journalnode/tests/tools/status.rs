use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::{Duration, Instant};

use journalnode_log::editlog::encode_header;
use journalnode_log::types::LayoutVersion;
use rustix::process::Signal;
use serde_json::Value;

use super::live::{Ran, run, tool};
use super::support::directories::{golden, unpack};
use super::support::quorum::Quorum;
use super::support::{ConfigDir, Node, bare_command, requests};

/// Longest wait for a node on a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

fn status(uri: &str, options: &[&str]) -> Ran {
    tool(["status", "-D", uri].iter().chain(options))
}

fn states(ran: &Ran) -> Vec<Value> {
    let nodes = ran.json()["quorums"][0]["nodes"].take();
    nodes.as_array().unwrap().iter().map(|node| node["state"].clone()).collect()
}

#[test]
fn nodes_in_sync_are_shown_as_a_table_of_metrics() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&[0, 1, 2], 1);
    (1..=5).for_each(|txid| quorum.write(&[0, 1, 2], 1, txid, 1));
    let ran = status(&quorum.uri(), &[]);
    assert_eq!(ran.status, 0, "{ran:?}");
    let headline = "(no nameservice), journal j: 3 of 3 in sync, 2 needed: quorum; committed 4\n";
    assert!(ran.out.starts_with(headline), "{}", ran.out);
    assert_eq!(
        ran.out.lines().filter(|line| line.contains("  in sync  ")).count(),
        3,
        "{}",
        ran.out
    );

    let ran = status(&quorum.uri(), &["--json"]);
    let json = ran.json();
    let node = &json["quorums"][0]["nodes"][1];
    assert_eq!((&json["all_in_step"], &node["formatted"]), (&true.into(), &true.into()));
    for (key, value) in [
        ("promised_epoch", 1),
        ("writer_epoch", 1),
        ("last_segment", 1),
        ("last_txid", 5),
        ("committed_txid", 4),
        ("last_written_txid", 5),
        ("lag_txns", 0),
        ("current_lag_txns", 0),
        ("failed_segments", 0),
    ] {
        assert_eq!(node[key], value, "{key} of {node}");
    }
    assert!(node["free_bytes"].as_u64().unwrap() > 0);
    assert!(node["version"].as_str().unwrap().starts_with("3.4.3, r"));
    let http = quorum.nodes[1].as_ref().unwrap().http;
    assert_eq!(node["http"], format!("http://{http}"));
}

#[test]
fn the_state_of_the_index_is_shown_of_nodes_that_have_one() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&[0, 1, 2], 1);
    let shown = || status(&quorum.uri(), &["--json"]).json()["quorums"][0]["nodes"][1].take();
    let ready = loop {
        let node = shown();
        match node["index_state"].as_str().unwrap() {
            "opening" | "rebuilding" => {}
            _ => break node,
        }
    };
    assert_eq!(ready["index_state"], "ready");
    assert_eq!(
        (&ready["index_segments_rebuilt"], &ready["index_segments_to_rebuild"]),
        (&0.into(), &0.into())
    );
    let ran = status(&quorum.uri(), &[]);
    assert!(ran.out.lines().nth(1).unwrap().contains("  INDEX  "), "{}", ran.out);
    assert!(ran.out.contains("  ready  "), "{}", ran.out);
}

#[test]
fn the_first_index_build_reports_its_progress() {
    // So slow that it is never complete.
    let config = ConfigDir::new(&[("dfs.journalnode.index.bandwidthPerSec", "1")]);
    unpack(&golden("live"), &config.edits().join("j"));
    fs::remove_file(config.current("j").join("edits_inprogress_0000000000000007916")).unwrap();
    let node = Node::start(config.command());
    let uri = format!("dfs.namenode.shared.edits.dir=qjournal://{}/j", node.rpc);
    let remark = format!("  {}: the index is 0% built\n", node.rpc);
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let ran = status(&uri, &[]);
        if ran.out.contains(&remark) {
            return;
        }
        assert!(Instant::now() < deadline, "no {remark:?} in {}", ran.out);
    }
}

#[test]
fn each_node_that_is_out_of_sync_gets_a_row_with_the_reason() {
    let mut quorum = Quorum::start(&[]);
    let uri = quorum.uri();
    quorum.format(&[0, 1]);
    quorum.start_segment(&[0, 1], 1);
    (1..=3).for_each(|txid| quorum.write(&[0, 1], 1, txid, 1));
    let ran = status(&uri, &["--json"]);
    assert_eq!(
        (ran.status, states(&ran)),
        (1, vec!["ok".into(), "ok".into(), "not-formatted".into()])
    );
    assert_eq!(ran.json()["quorums"][0]["has_quorum"], true);

    (4..=6).for_each(|txid| quorum.write(&[0], 1, txid, 1));
    let ran = status(&uri, &["--json"]);
    let behind = &ran.json()["quorums"][0]["nodes"][1];
    assert_eq!((&behind["state"], &behind["lag_txns"]), (&"behind".into(), &2.into()));

    quorum.nodes[2].take().unwrap().stop(Signal::KILL);
    let ran = status(&uri, &[]);
    assert_eq!(ran.status, 1);
    let headline = "1 of 3 in sync, 2 needed: quorum unknown from this host; committed 5";
    assert!(ran.out.contains(headline), "a lagging node may still catch up: {}", ran.out);
    assert!(ran.out.contains("cannot connect: Connection refused"), "{}", ran.out);

    quorum.nodes[1].take().unwrap().stop(Signal::KILL);
    let ran = status(&uri, &[]);
    assert_eq!(ran.status, 1);
    assert!(ran.out.contains("1 of 3 in sync, 2 needed: NO QUORUM"), "{}", ran.out);
}

/// Hadoop's JournalNode is in this state for some seconds after a restart, and permanently if it
/// has a surplus file.
#[test]
fn a_node_that_cannot_list_its_segments_is_shown_with_its_other_data() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&[0, 1, 2], 1);
    (1..=5).for_each(|txid| quorum.write(&[0, 1, 2], 1, txid, 1));
    quorum.nodes[1].take().unwrap().stop(Signal::KILL);
    let config = &quorum.configs[1];
    for first in [2, 3] {
        let file = config.current("j").join(format!("edits_{first:019}-{:019}", 5));
        let header = encode_header(LayoutVersion::CURRENT);
        let records = requests::records(first, 6 - first as u32);
        fs::write(file, [&header[..], &records].concat()).unwrap();
    }
    quorum.nodes[1] = Some(Node::start(config.command()));

    let ran = status(&quorum.uri(), &["--json"]);
    let node = &ran.json()["quorums"][0]["nodes"][1];
    for (key, value) in [("promised_epoch", 1), ("last_txid", 5), ("lag_txns", 0)] {
        assert_eq!(node[key], value, "{key} of {node}");
    }
    assert_eq!((ran.status, &node["state"]), (1, &"out-of-step".into()), "{ran:?}");
    let refusal = node["refusals"][0].as_str().unwrap();
    assert!(refusal.contains("getEditLogManifest: ") && refusal.contains("overlaps"), "{refusal}");
    let ran = status(&quorum.uri(), &[]);
    assert!(ran.out.contains(refusal), "{refusal} is not in {}", ran.out);
    // The NameNode aborts if it loses one more JournalNode before the next roll.
    assert!(ran.out.contains("2 of 3 in sync, 2 needed: quorum"), "{}", ran.out);
    assert!(ran.out.contains("does not rejoin within a few seconds"), "{}", ran.out);
}

#[test]
fn a_repair_that_is_turned_off_is_not_promised() {
    let mut quorum = Quorum::start(&[
        ("dfs.journalnode.restart.request-roll", "false"),
        ("dfs.journalnode.enable.sync", "false"),
    ]);
    quorum.format(&[0, 1]);
    quorum.start_segment(&[0, 1], 1);
    (1..=3).for_each(|txid| quorum.write(&[0, 1], 1, txid, 1));
    let ran = status(&quorum.uri(), &[]);
    assert!(ran.out.contains("The node cannot fetch the journal"), "{}", ran.out);

    quorum.format(&[2]);
    let ran = status(&quorum.uri(), &[]);
    assert!(ran.out.contains("remedy: hdfs dfsadmin -rollEdits"), "{}", ran.out);
}

#[test]
fn an_empty_node_gets_the_advice_to_check_its_mount_and_then_to_rejoin() {
    let peers = ("dfs.namenode.shared.edits.dir", "qjournal://127.0.0.1:1;127.0.0.1:2/j");
    let mut quorum = Quorum::start(&[peers]);
    quorum.format(&[0, 1]);
    let out = status(&quorum.uri(), &[]).out;
    let mount = out.find("first check that the disk is mounted");
    assert!(mount.is_some() && mount < out.find("`journalnode rejoin --journal j`"), "{out}");

    let allowed = quorum.configs[2].command().arg("rejoin").output().unwrap();
    assert!(allowed.status.success(), "{allowed:?}");
    quorum.nodes[2].as_ref().unwrap().line_with("before looking for a majority of peers");
    let out = status(&quorum.uri(), &[]).out;
    assert!(out.contains("rejoining: ") && !out.contains("journalnode rejoin"), "{out}");
}

#[test]
fn the_configuration_is_found_as_the_daemon_finds_it() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&[0, 1, 2], 1);
    let uri = quorum.uri();
    let (key, value) = uri.split_once('=').unwrap();
    let config = &quorum.configs[0];
    let site = [("dfs.nameservices", "j"), (key, value)];
    config.write("hdfs-site.xml", &super::support::site_file(&site));
    let arguments = ["status", "--config", config.path().to_str().unwrap(), "--json"];
    let ran = tool(arguments);
    assert_eq!((ran.status, &ran.json()["quorums"][0]["nameservice"]), (0, &"j".into()));
    let mut command = bare_command();
    command.arg("status").env("HADOOP_CONF_DIR", config.path());
    assert!(run(command).out.starts_with("j, journal j: 3 of 3 in sync"));
}

#[test]
fn watching_continues_until_interrupted() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&[0, 1, 2], 1);
    let mut command = bare_command();
    command.args(["status", "-D", &quorum.uri(), "--watch", "1", "--json"]).stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    let mut committed = || {
        let line: Value = serde_json::from_str(&lines.next().unwrap().unwrap()).unwrap();
        line["quorums"][0]["committed_txid"].clone()
    };
    assert_eq!(committed(), Value::Null);
    (1..=3).for_each(|txid| quorum.write(&[0, 1, 2], 1, txid, 1));
    // The poll after this one began after the writes.
    committed();
    assert_eq!(committed(), 2);
    child.kill().unwrap();
    child.wait().unwrap();
}

#[test]
fn no_node_to_query_is_a_usage_error() {
    let key = "dfs.namenode.shared.edits.dir";
    for (arguments, text) in [
        (vec!["-D", "a=b"], "dfs.namenode.shared.edits.dir is not set"),
        (vec!["-D", "dfs.namenode.shared.edits.dir=file:///nfs"], "qjournal://"),
        (vec!["-D", "hadoop.security.authentication=kerberos"], "Kerberos"),
        (vec!["surplus"], "unexpected argument 'surplus'"),
        (vec!["--watch", "0"], "--watch"),
    ] {
        let ran = tool(std::iter::once("status").chain(arguments));
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.contains(text), "no {text} in {ran:?}");
    }
    // Port 1 has no listener.
    let ran = status(&format!("{key}=qjournal://127.0.0.1:1/j"), &[]);
    assert_eq!(ran.status, 1);
}

#[test]
fn a_segment_that_is_damaged_on_every_node_is_a_gap() {
    let all = [0, 1, 2];
    let often = ("dfs.journalnode.scrub.interval", "100ms");
    let mut quorum = Quorum::formatted(&[often]);
    for first in [1, 4, 7] {
        quorum.segment(&all, first, first + 2);
    }
    for (config, node) in quorum.configs.iter().zip(quorum.nodes.iter().flatten()) {
        let path = config.current("j").join(format!("edits_{:019}-{:019}", 4, 6));
        fs::write(path, "garbage").unwrap();
        node.line_with("cannot repair");
    }
    let report = status(&quorum.uri(), &["--json"]).json();
    assert!(!report["quorums"][0]["gap"].is_null(), "{report:#}");
}

#[test]
fn a_node_that_writes_but_could_not_roll_is_out_of_service() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&[0, 1, 2], 1);
    let current = quorum.configs[0].current("j");
    fs::rename(&current, current.with_file_name("aside")).unwrap();
    quorum.write(&[0, 1, 2], 1, 1, 1);
    assert_eq!(states(&status(&quorum.uri(), &["--json"])), ["out-of-service", "ok", "ok"]);
}
