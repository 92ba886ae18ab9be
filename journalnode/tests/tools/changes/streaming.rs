//! `changes --follow` without a cursor file.

use rustix::process::Signal;
use serde_json::json;

use super::following::{deletions, segment, write};
use super::{assert_reports, txids};
use crate::support::quorum::{ALL, Quorum};
use crate::support::{ConfigDir, Node};
use crate::tools::live::{LiveTool, Ran, tool};

const FOLLOW: [&str; 3] = ["changes", "--follow", "--json"];

fn follow(quorum: &Quorum, txids: &str) -> LiveTool {
    let (config, uri) = (quorum.config(), quorum.uri());
    LiveTool::start(FOLLOW.into_iter().chain(["--config", &config, "-D", &uri, "--txid", txids]))
}

fn follow_to_the_end(quorum: &Quorum, txids: &str) -> Ran {
    let (config, uri) = (quorum.config(), quorum.uri());
    tool(FOLLOW.into_iter().chain(["--config", &config, "-D", &uri, "--txid", txids]))
}

#[track_caller]
fn assert_is_only_summary(printed: &str, found: &str) {
    let is_summary = printed.starts_with(&format!("journalnode: found {found} ("));
    assert!(is_summary && printed.lines().count() == 1, "{printed}");
}

#[test]
fn existing_transactions_are_printed_from_the_requested_txid() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    segment(&mut quorum, 4, &deletions::<3>());
    let ran = follow_to_the_end(&quorum, "1-6");
    assert_eq!(ran.status, 0);
    assert_is_only_summary(&ran.err, "6 operations in transactions 1 to 6");
    assert_eq!(txids(&ran), [1, 2, 3, 4, 5, 6]);
    let line = &ran.json_lines()[0];
    assert_eq!((&line["opcode"], &line["operation"]), (&json!(2), &json!("OP_DELETE")));
    assert_eq!(txids(&follow_to_the_end(&quorum, "5-6")), [5, 6]);
}

#[test]
fn newly_committed_transactions_are_followed_until_interrupted() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    quorum.start_segment(&ALL, 4);
    let mut follower = follow(&quorum, "3-");
    assert_eq!(follower.next()["txid"], 3);
    write(&mut quorum, &ALL, 4, 4, &deletions::<2>());
    assert_eq!([(); 2].map(|()| follower.next()["txid"].clone()), [4, 5]);
    follower.signal(Signal::INT);
    let (status, printed) = follower.end();
    assert_eq!(status, Some(0));
    assert_is_only_summary(&printed, "3 operations in transactions 3 to 5");
}

#[test]
fn a_follower_exits_when_its_output_is_closed() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    quorum.start_segment(&ALL, 4);
    let mut follower = follow(&quorum, "1-");
    assert_eq!(follower.next()["txid"], 1);
    follower.close_output();
    write(&mut quorum, &ALL, 4, 4, &deletions::<2>());
    assert_eq!(follower.end(), (Some(0), String::new()));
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
    let mut follower = follow(&quorum, "1-");
    for txid in 1..=5 {
        assert_eq!(follower.next()["txid"], txid);
    }
    quorum.write(&[1], 4, 6, 3);
    quorum.write(&[1], 4, 9, 1);
    assert_eq!(follower.next()["txid"], 6);
}

#[test]
fn a_quorum_that_is_lost_is_waited_for() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    let mut follower = follow(&quorum, "3-");
    assert_eq!(follower.next()["txid"], 3);
    let rpc = quorum.nodes[1].as_ref().unwrap().rpc;
    for node in [1, 2] {
        quorum.nodes[node].take().unwrap().stop(Signal::KILL);
    }
    assert!(follower.next_output().contains("retrying"));
    quorum.start_again(1, rpc);
    quorum.segment(&[0, 1], 4, 6);
    assert_eq!([(); 3].map(|()| follower.next()["txid"].clone()), [4, 5, 6]);
    follower.signal(Signal::INT);
    assert_eq!(follower.end().0, Some(0));
}

#[test]
fn a_refused_user_is_told_which_principal_is_needed() {
    let config = ConfigDir::new(&[("hadoop.security.authorization", "true")]);
    let acl = "<name>security.qjournal.service.protocol.acl</name><value>another</value>";
    let policy = format!("<configuration><property>{acl}</property></configuration>");
    std::fs::write(config.path().join("hadoop-policy.xml"), policy).unwrap();
    let node = Node::start(config.command());
    let uri = format!("dfs.namenode.shared.edits.dir=qjournal://{}/j", node.rpc);
    for arguments in [vec!["-D", &uri], vec!["-D", &uri, "--txid", "1-"]] {
        let ran = tool(FOLLOW.into_iter().chain(arguments));
        assert_reports(&ran, 2, "only to the NameNode's principal");
    }
}

#[test]
fn purged_transactions_are_skipped_with_a_notice() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    segment(&mut quorum, 4, &deletions::<3>());
    quorum.purge(4);
    let ran = follow_to_the_end(&quorum, "1-6");
    assert_eq!(txids(&ran), [4, 5, 6]);
    assert_reports(&ran, 1, "transactions 1 to 3 have been purged");
}

#[test]
fn a_source_that_cannot_be_followed_is_reported() {
    let uri = "dfs.namenode.shared.edits.dir=qjournal://127.0.0.1:1/j";
    for (arguments, text) in [
        (vec!["-D", "a=b"], "dfs.namenode.shared.edits.dir is not set"),
        (vec!["-D", uri], "cannot read from a majority of the JournalNodes: 127.0.0.1:1"),
        (vec!["-D", uri, "--journal", "k"], "no such journal"),
        (vec!["-D", "hadoop.security.authentication=kerberos", "-D", uri], "Kerberos"),
        (vec!["--txid", "0-"], "--txid"),
    ] {
        assert_reports(&tool(FOLLOW.into_iter().chain(arguments)), 2, text);
    }
}

#[test]
fn the_json_line_of_an_undecodable_operation_has_the_expected_keys() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 1);
    let lines = follow_to_the_end(&quorum, "1").json_lines();
    let keys: Vec<_> = lines[0].as_object().unwrap().keys().map(String::as_str).collect();
    assert_eq!(keys.join(" "), "opcode operation time time_exact txid unknown");
}
