//! The exporters and metrics sinks that a site ran with Hadoop's JournalNode.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::Value;

use super::live::tool;
use super::support::ConfigDir;
use super::support::quorum::{ALL, Quorum};

const HADOOP_BEANS: &str = include_str!("../golden/jn-jmx-hadoop-beans.json");
const SHARED_FILE: &str = "hadoop-metrics2.properties";
const DAEMON_FILE: &str = "hadoop-metrics2-journalnode.properties";
const SINK: &str = "journalnode.sink.a.class=C\n";

fn written_quorum() -> Quorum {
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&ALL, 1);
    quorum.write(&ALL, 1, 1, 1);
    quorum
}

/// Returns the attributes in the `Hadoop` domain that are not numbers and that Hadoop lacks.
fn added_non_numbers(quorum: &Quorum, query: &str, headers: &str) -> Vec<String> {
    let mut stream = TcpStream::connect(quorum.nodes[0].as_ref().unwrap().http).unwrap();
    write!(stream, "GET /jmx{query} HTTP/1.0\r\n{headers}\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    let page: Value = serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap();
    let beans = page["beans"].as_array().unwrap();
    assert!(beans.iter().any(|bean| bean["LastWrittenTxId"] == 1), "{page:#}");
    let mut names: Vec<_> = beans
        .iter()
        .filter(|bean| bean["name"].as_str().unwrap().starts_with("Hadoop:"))
        .flat_map(|bean| bean.as_object().unwrap())
        .filter(|(name, value)| !value.is_number() && !HADOOP_BEANS.contains(&format!("{name:?}")))
        .map(|(name, _)| name.clone())
        .collect();
    names.sort();
    names
}

#[test]
fn the_tools_of_the_latest_release_get_the_text_attributes() {
    let query = "?qry=Hadoop:service=JournalNode,name=Journal*";
    let added = added_non_numbers(&written_quorum(), query, "");
    assert_eq!(added, ["IndexState", "LastWriter", "OutOfService", "Standing"]);
}

#[test]
fn an_exporter_sees_only_additional_numbers() {
    let quorum = written_quorum();
    for (query, headers) in [
        ("", ""),
        ("?qry=Hadoop:service=JournalNode,name=Journal-*", ""),
        ("?qry=Hadoop:service=JournalNode,name=Journal*", "User-Agent: exporter\r\n"),
    ] {
        assert_eq!(added_non_numbers(&quorum, query, headers), [""; 0], "{query}");
    }
}

#[test]
fn without_text_attributes_status_is_still_complete() {
    let quorum = written_quorum();
    let ran = tool(["status", "-D", &quorum.uri(), "--json"]);
    assert_eq!(ran.status, 0, "{ran:?}");
    let node = ran.json()["quorums"][0]["nodes"][0].take();
    assert!(node["index_state"].is_string() && node["last_writer"].is_string(), "{node:#}");
    assert_eq!(node["out_of_service"], false);
}

/// Runs `check` with additional files, and returns its row about sinks.
fn sinks_row(files: &[(&str, &str)]) -> Option<Value> {
    let config = ConfigDir::new(&[]);
    files.iter().for_each(|(name, text)| config.write(name, text));
    let ran = tool(["check", "--config", config.path().to_str().unwrap(), "--json"]);
    assert_eq!(ran.status, 0, "{ran:?}");
    let report = ran.json();
    report["findings"]
        .as_array()
        .unwrap()
        .iter()
        .find(|row| row["what"] == "metrics sinks")
        .cloned()
}

fn reported_sinks(files: &[(&str, &str)]) -> String {
    let Some(row) = sinks_row(files) else { return String::new() };
    assert_eq!(row["state"], "doubtful", "{row:#}");
    row["found"].as_str().unwrap().rsplit_once(": ").unwrap().1.to_owned()
}

#[test]
fn check_warns_only_of_the_sinks_of_the_journalnode() {
    for (text, sinks) in [
        (SINK, "a"),
        ("*.sink.a.class=C\njournalnode.sink.a.host=h\njournalnode.sink.a.port=1", "a"),
        ("*.sink.*.class=C\njournalnode.sink.a.host=h\njournalnode.sink.b.host=h", "a, b"),
        ("\u{feff}journalnode.sink.a.class=C\r\n", "a"),
        ("# Größe\r\n\r\n\tjournalnode.sink.a.class : \\\r\n  C \r\n", "a"),
        ("journalnode.sink.a.class C\rjournalnode.sink.a.class=", "a"),
        ("*.sink.a.class=C\n*.sink.a.host=h\nnamenode.sink.a.host=h", ""),
        ("*.sink.a.class=C\njournalnode.sink.a.class= ", ""),
        ("#journalnode.sink.a.class=C\n ! journalnode.sink.b.class=C", ""),
        ("journalnode.sink.a.host=h", ""),
        ("journalnode.sink.*.class=C", ""),
        ("JournalNode.sink.a.class=C", ""),
    ] {
        assert_eq!(reported_sinks(&[(SHARED_FILE, text)]), sinks, "{text:?}");
    }
}

#[test]
fn check_looks_for_sinks_in_the_files_that_hadoop_reads() {
    assert_eq!(reported_sinks(&[(SHARED_FILE, ""), (DAEMON_FILE, SINK)]), "a");
    assert_eq!(reported_sinks(&[(SHARED_FILE, SINK), (DAEMON_FILE, "")]), "");
    let includes = (SHARED_FILE, "include = sinks\ninclude = cycle");
    assert_eq!(reported_sinks(&[includes, ("sinks", SINK), ("cycle", "include=./cycle")]), "a");
    let unreadable = sinks_row(&[includes]).unwrap();
    assert!(unreadable["found"].as_str().unwrap().starts_with("cannot read"), "{unreadable:#}");
}

#[test]
fn check_refuses_an_endless_metrics_file_and_a_long_chain_of_includes() {
    let chain: Vec<_> = (0..300).map(|n| (n.to_string(), format!("include = {}", n + 1))).collect();
    let chain = chain.iter().map(|(name, text)| (name.as_str(), text.as_str()));
    let chain: Vec<_> = chain.chain([(SHARED_FILE, "include = 0")]).collect();
    let endless = [(SHARED_FILE, "include = /dev/zero")];
    for (files, reason) in [(&chain[..], "more than 256 files"), (&endless, "larger than 16.0 MiB")]
    {
        let row = sinks_row(files).unwrap();
        assert!(row["found"].as_str().unwrap().contains(reason), "{row:#}");
    }
}
