use std::fs;

use super::live::{Ran, tool};
use super::quorum::{ALL, Quorum};
use super::support::ConfigDir;

fn history(quorum: &Quorum, options: &[&str]) -> Ran {
    let config = quorum.config();
    tool(["history", "--config", &config].iter().chain(options))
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
    for (arguments, text) in [
        (&[][..], "specify a journal with --journal"),
        (&["--journal", "j"], "\"j\": the journal is not formatted"),
        (&["--limit", "0"], "--limit"),
    ] {
        let ran = history(&quorum, arguments);
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.contains(text), "no {text} in {ran:?}");
    }
}

const NEVER: (&str, &str) = ("dfs.journalnode.scrub.interval", "0");

const FIRST: &str = "edits_0000000000000000001-0000000000000000003";

fn scrub(quorum: &Quorum, options: &[&str]) -> Ran {
    let config = quorum.config();
    tool(["scrub", "--config", &config].iter().chain(options))
}

#[test]
fn a_mistyped_journal_leaves_no_trace_in_the_daemon() {
    let mut quorum = Quorum::formatted(&[NEVER]);
    quorum.segment(&ALL, 1, 3);
    for ran in [history(&quorum, &["--journal", "typo"]), scrub(&quorum, &["--journal", "typo"])] {
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.ends_with("which has these journals: j\n"), "{ran:?}");
    }
    assert_eq!(history(&quorum, &[]).status, 0);
    let metrics = String::from_utf8(quorum.nodes[0].as_ref().unwrap().get("/metrics")).unwrap();
    assert!(metrics.contains("journal=\"j\"") && !metrics.contains("typo"), "{metrics}");
}

#[test]
fn a_scrub_of_an_empty_node_does_not_pass() {
    let ran = scrub(&Quorum::start(&[NEVER]), &[]);
    assert_eq!((ran.status, ran.out.as_str()), (2, ""));
    assert!(ran.err.contains("nothing was checked"), "{ran:?}");
}

#[test]
fn a_good_node_is_clean() {
    let mut quorum = Quorum::formatted(&[NEVER]);
    quorum.segment(&ALL, 1, 3);
    quorum.segment(&ALL, 4, 6);
    let ran = scrub(&quorum, &[]);
    assert_eq!((ran.status, ran.err.as_str()), (0, ""));
    let expected = "2 segments, 172 B read: 0 damaged, 0 of them healed; 0 could not be read\n";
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
fn a_missing_node_and_invalid_arguments_are_reported() {
    let config = ConfigDir::new(&[]);
    let missing = format!("nothing is listening on {}-0.sock or ", config.edits().display());
    for (arguments, text) in [
        (&[][..], missing.as_str()),
        (&["-D", "dfs.journalnode.rpc-address=a:b"], "dfs.journalnode.rpc-address"),
        (&["surplus"], "unexpected argument 'surplus'"),
    ] {
        let ran =
            tool(["scrub", "--config", config.path().to_str().unwrap()].iter().chain(arguments));
        assert_eq!(ran.status, 2, "{ran:?}");
        assert!(ran.err.contains(text), "no {text} in {ran:?}");
    }
}

#[test]
fn each_node_on_a_host_is_found_by_its_configuration() {
    let mut quorum = Quorum::formatted(&[NEVER]);
    quorum.segment(&[0, 1], 1, 3);
    quorum.segment(&[0], 4, 6);
    for (config, segments) in quorum.configs.iter().zip([2, 1, 0]) {
        let ran = tool(["scrub", "--config", config.path().to_str().unwrap(), "--json"]);
        assert_eq!(
            (ran.status, &ran.json_lines()[0]["segments"]),
            (0, &segments.into()),
            "{ran:?}"
        );
    }
}
