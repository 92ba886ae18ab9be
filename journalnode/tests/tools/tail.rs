use rustix::process::Signal;
use serde_json::{Value, json};

use super::live::{LiveTool, Ran, tool};
use super::quorum::{ALL, Quorum};
use super::support::{ConfigDir, Node};

fn txids(ran: &Ran) -> Vec<i64> {
    ran.json_lines().iter().map(|line| line["txid"].as_i64().unwrap()).collect()
}

/// Returns the arguments for both ways to tail: from the quorum and from a single node.
fn ways<'a>(config: &'a str, uri: &'a str, node: &'a str) -> [[&'a str; 5]; 2] {
    [["tail", "--config", config, "-D", uri], ["tail", "--config", config, "--node", node]]
}

#[test]
fn existing_transactions_are_printed_from_the_requested_txid() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    quorum.segment(&ALL, 4, 6);
    let (config, uri, node) = (quorum.config(), quorum.uri(), quorum.inspect(1));
    for way in ways(&config, &uri, &node) {
        let ran = tool(way.iter().chain(&["--from-start", "--count", "6"]));
        assert_eq!((ran.status, ran.err.as_str()), (0, ""), "{way:?}");
        assert_eq!(txids(&ran), [1, 2, 3, 4, 5, 6], "{way:?}");
        let line = &ran.json_lines()[0];
        assert_eq!((&line["opcode"], &line["operation"]), (&json!(3), &json!("OP_MKDIR")));
        assert!(line["length"].as_u64().unwrap() > 17);
        assert_eq!(line["checksum"].as_str().unwrap().len(), 8);
        let ran = tool(way.iter().chain(&["--since", "5", "--count", "2"]));
        assert_eq!(txids(&ran), [5, 6], "{way:?}");
    }
    // A node knows which file an operation is in.
    let ran = tool(["tail", "--node", &node, "--since", "5", "--count", "1"]);
    assert_eq!(ran.json_lines()[0]["segment"], 4);
}

#[test]
fn newly_committed_transactions_are_followed_until_interrupted() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    quorum.start_segment(&ALL, 4);
    let (config, uri, node) = (quorum.config(), quorum.uri(), quorum.inspect(0));
    let mut tails = ways(&config, &uri, &node)
        .map(|way| LiveTool::start(way.into_iter().chain(["--since", "3"])));
    for tail in &mut tails {
        assert_eq!(tail.next()["txid"], 3);
    }
    quorum.write(&ALL, 4, 4, 2);
    quorum.write(&ALL, 4, 6, 2);
    for mut tail in tails {
        assert_eq!(
            [tail.next(), tail.next()].map(|line| line["txid"].clone()),
            [json!(4), json!(5)]
        );
        tail.signal(Signal::INT);
        assert_eq!(tail.end(), (Some(0), String::new()));
    }
}

#[test]
fn tail_exits_when_its_output_is_closed() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    quorum.start_segment(&ALL, 4);
    let (config, uri, node) = (quorum.config(), quorum.uri(), quorum.inspect(0));
    for (round, way) in ways(&config, &uri, &node).into_iter().enumerate() {
        let mut tail = LiveTool::start(way.into_iter().chain(["--from-start"]));
        assert_eq!(tail.next()["txid"], 1);
        tail.close_output();
        let first = 4 + 4 * round as u64;
        quorum.write(&ALL, 4, first, 2);
        quorum.write(&ALL, 4, first + 2, 2);
        assert_eq!(tail.end(), (Some(0), String::new()));
    }
}

#[test]
fn only_what_a_majority_agrees_on_is_printed() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&[0, 1], 1, 3);
    quorum.start_segment(&[0, 1], 4);
    quorum.write(&[0, 1], 4, 4, 2);
    // One node alone is ahead, and believes that all of it is committed.
    quorum.write(&[0], 4, 6, 3);
    quorum.write(&[0], 4, 9, 1);
    let uri = quorum.uri();
    let mut tail = LiveTool::start(["tail", "-D", &uri, "--from-start"]);
    for txid in 1..=5 {
        assert_eq!(tail.next()["txid"], txid);
    }
    quorum.write(&[1], 4, 6, 3);
    quorum.write(&[1], 4, 9, 1);
    assert_eq!(tail.next()["txid"], 6);
}

#[test]
fn a_quorum_that_is_lost_is_waited_for() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    let (config, uri) = (quorum.config(), quorum.uri());
    let mut tail = LiveTool::start(["tail", "--config", &config, "-D", &uri, "--since", "3"]);
    assert_eq!(tail.next()["txid"], 3);
    let rpc = quorum.nodes[1].as_ref().unwrap().rpc;
    for node in [1, 2] {
        quorum.nodes[node].take().unwrap().stop(Signal::KILL);
    }
    assert!(tail.next_output().contains("retrying"));
    quorum.start_again(1, rpc);
    quorum.segment(&[0, 1], 4, 6);
    assert_eq!([tail.next(), tail.next(), tail.next()].map(|line| line["txid"].clone()), [4, 5, 6]);
    tail.signal(Signal::INT);
    assert_eq!(tail.end().0, Some(0));
}

#[test]
fn a_node_that_dies_is_reported_as_having_closed_the_connection() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    let (config, node) = (quorum.config(), quorum.inspect(0));
    let mut tail = LiveTool::start(["tail", "--config", &config, "--node", &node, "--since", "3"]);
    assert_eq!(tail.next()["txid"], 3);
    quorum.nodes[0].take().unwrap().stop(Signal::KILL);
    let message = tail.next_output();
    assert!(message.contains("closed the connection"), "{message}");
    tail.signal(Signal::INT);
    tail.end();
}

#[test]
fn a_refused_user_is_told_which_principal_is_needed() {
    let config = ConfigDir::new(&[("hadoop.security.authorization", "true")]);
    let acl = "<name>security.qjournal.service.protocol.acl</name><value>another</value>";
    let policy = format!("<configuration><property>{acl}</property></configuration>");
    std::fs::write(config.path().join("hadoop-policy.xml"), policy).unwrap();
    let node = Node::start(config.command());
    let uri = format!("dfs.namenode.shared.edits.dir=qjournal://{}/j", node.rpc);
    for arguments in [vec!["tail", "-D", &uri], vec!["tail", "-D", &uri, "--from-start"]] {
        let ran = tool(arguments);
        assert!(ran.status == 2 && ran.err.contains("only to the NameNode's principal"), "{ran:?}");
    }
}

#[test]
fn purged_transactions_are_skipped_with_a_notice() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    quorum.segment(&ALL, 4, 6);
    quorum.purge(4);
    let (config, uri, node) = (quorum.config(), quorum.uri(), quorum.inspect(0));
    for way in ways(&config, &uri, &node) {
        let ran = tool(way.iter().chain(&["--from-start", "--count", "3"]));
        assert_eq!(txids(&ran), [4, 5, 6], "{way:?}");
        assert!(
            ran.err.contains("transactions 1 to 3 have been purged; continuing from 4"),
            "{}",
            ran.err
        );
    }
}

#[test]
fn a_source_that_cannot_be_followed_is_reported() {
    let quorum = Quorum::formatted(&[]);
    let node = quorum.inspect(0);
    let uri = "dfs.namenode.shared.edits.dir=qjournal://127.0.0.1:1/j";
    for (arguments, text) in [
        (vec!["-D", "a=b"], "dfs.namenode.shared.edits.dir is not set"),
        (vec!["-D", uri], "cannot read from a majority of the JournalNodes: 127.0.0.1:1"),
        (vec!["-D", uri, "--journal", "k"], "no such journal"),
        (vec!["-D", "hadoop.security.authentication=kerberos", "-D", uri], "Kerberos"),
        (vec!["--node", "127.0.0.1:1"], "nothing is listening on 127.0.0.1:1"),
        (vec!["--node", &node, "--journal", "k"], "\"k\": the journal is not formatted"),
        (vec!["--since", "0"], "--since"),
        (vec!["--since", "1", "--from-start"], "--from-start"),
        (vec!["surplus"], "unexpected argument 'surplus'"),
    ] {
        let ran = tool(std::iter::once("tail").chain(arguments));
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.contains(text), "no {text} in {ran:?}");
    }
}

#[test]
fn each_json_line_has_the_expected_keys() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 1);
    let ran = tool(["tail", "-D", &quorum.uri(), "--from-start", "--count", "1"]);
    let line = &ran.json_lines()[0];
    let Value::Object(object) = line else { panic!("{line}") };
    let keys: Vec<_> = object.keys().map(String::as_str).collect();
    let expected = "checksum length opcode operation segment time time_exact txid unknown";
    assert_eq!(keys.join(" "), expected);
}
