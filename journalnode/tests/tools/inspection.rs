use std::fs;

use super::live::{Ran, tool};
use super::quorum::{ALL, Quorum};

fn history(quorum: &Quorum, options: &[&str]) -> Ran {
    let (config, node) = (quorum.config(), quorum.inspect(0));
    tool(["history", "--config", &config, "--node", &node].iter().chain(options))
}

/// Waits for an event, because events are recorded asynchronously.
fn until_it_has(quorum: &Quorum, what: &str, options: &[&str]) -> Ran {
    loop {
        let ran = history(quorum, options);
        assert_eq!((ran.status, ran.err.as_str()), (0, ""));
        if ran.out.contains(what) {
            return ran;
        }
    }
}

#[test]
fn a_table_of_events_with_times_and_callers() {
    let mut quorum = Quorum::formatted(&[]);
    quorum.segment(&ALL, 1, 3);
    let ran = until_it_has(&quorum, "segment-finalized", &[]);
    let head = ran.out.lines().next().unwrap();
    let columns: Vec<_> = head.split_whitespace().collect();
    assert_eq!(columns, ["TIME", "WHAT", "EPOCH", "TXIDS", "PEER", "NOTE"]);
    let promised = ran.out.lines().find(|line| line.contains("  promised ")).unwrap();
    assert!(promised.contains("127.0.0.1:"), "{promised}");
    let finalized = ran.out.lines().find(|line| line.contains("  segment-finalized ")).unwrap();
    assert!(finalized.contains("  1-3  "), "{finalized}");

    let lines = history(&quorum, &["--json"]).json_lines();
    let finalized = lines.iter().find(|line| line["what"] == "segment-finalized").unwrap();
    assert_eq!((&finalized["first_txid"], &finalized["last_txid"]), (&1.into(), &3.into()));
    assert!(finalized["time"].as_str().unwrap().ends_with('Z'));
    assert_eq!(history(&quorum, &["--json", "--limit", "1"]).json_lines().len(), 1);
}

#[test]
fn what_cannot_be_known_is_reported_as_unknown() {
    let quorum = Quorum::start(&[]);
    let node = quorum.inspect(0);
    for (arguments, text) in [
        (vec!["--node", "127.0.0.1:1"], "nothing is listening on 127.0.0.1:1"),
        (vec!["--node", &node], "specify a journal with --journal"),
        (vec!["--node", &node, "--journal", "j"], "\"j\": the journal is not formatted"),
        (vec!["--limit", "0"], "--limit"),
    ] {
        let ran = tool(std::iter::once("history").chain(arguments));
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.contains(text), "no {text} in {ran:?}");
    }
}

const NEVER: (&str, &str) = ("dfs.journalnode.scrub.interval", "0");

const FIRST: &str = "edits_0000000000000000001-0000000000000000003";

fn scrub(quorum: &Quorum, options: &[&str]) -> Ran {
    let (config, node) = (quorum.config(), quorum.inspect(0));
    tool(["scrub", "--config", &config, "--node", &node].iter().chain(options))
}

#[test]
fn a_good_node_is_clean() {
    let mut quorum = Quorum::formatted(&[NEVER]);
    quorum.segment(&ALL, 1, 3);
    quorum.segment(&ALL, 4, 6);
    let ran = scrub(&quorum, &[]);
    assert_eq!((ran.status, ran.err.as_str()), (0, ""));
    let expected = "2 segments, 0 MiB read: 0 damaged, 0 of them healed; 0 could not be read\n";
    assert_eq!(ran.out, expected);
    let end = &scrub(&quorum, &["--json", "--journal", "j"]).json_lines()[0];
    assert_eq!((&end["end"], &end["segments"]), (&true.into(), &2.into()));
}

#[test]
fn damage_is_found_and_the_status_shows_it_too() {
    let mut quorum = Quorum::formatted(&[NEVER]);
    quorum.segment(&ALL, 1, 3);
    let path = quorum.configs[0].current("j").join(FIRST);
    let mut content = fs::read(&path).unwrap();
    content[20] ^= 1;
    fs::write(path, content).unwrap();
    let ran = scrub(&quorum, &["--unpaced"]);
    assert_eq!(ran.status, 1, "{ran:?}");
    assert!(ran.out.starts_with("damaged: journal j, segment 1-3: "), "{}", ran.out);
    assert!(
        ran.out.contains("not replaced: there is no other JournalNode to fetch a copy from"),
        "{}",
        ran.out
    );
    let lines = scrub(&quorum, &["--json"]).json_lines();
    assert_eq!((&lines[0]["verdict"], &lines[1]["damaged"]), (&"damaged".into(), &1.into()));
}

#[test]
fn an_unreachable_node_or_a_disabled_service_is_reported() {
    for (arguments, text) in [
        (vec!["--node", "127.0.0.1:1"], "nothing is listening on 127.0.0.1:1"),
        (vec!["-D", "dfs.journalnode.inspect-address=off"], "--node HOST:PORT"),
        (vec!["-D", "dfs.journalnode.inspect-address=127.0.0.1:1"], "nothing is listening"),
        (vec!["-D", "dfs.journalnode.inspect.tls.key=/k"], "certificate, key and client-ca"),
        (vec!["--node", "a_b:1"], "--node"),
        (vec!["surplus"], "unexpected argument 'surplus'"),
    ] {
        let ran = tool(std::iter::once("scrub").chain(arguments));
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.contains(text), "no {text} in {ran:?}");
    }
}

/// As an operator on the node runs it: without saying where the node is.
#[test]
fn the_local_node_is_found_by_the_configuration() {
    let quorum = Quorum::formatted(&[NEVER]);
    let address = format!("dfs.journalnode.inspect-address={}", quorum.inspect(2));
    let config = quorum.configs[2].path().to_str().unwrap();
    let ran = tool(["scrub", "--config", config, "-D", &address, "--json"]);
    assert_eq!((ran.status, &ran.json_lines()[0]["segments"]), (0, &0.into()), "{ran:?}");
}
