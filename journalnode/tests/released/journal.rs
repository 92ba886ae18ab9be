//! A journal with its index and notes, and the JSON that a JournalNode exchanges over RPC.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use hadoop_proto::JsonProto;
use rustix::process::Signal;
use serde_json::{Value, json};
use test_support::fixtures::{
    assert_has_keys, assert_has_values, fixture, is_recording, json_fixture, read_json, record_json,
};

use super::{packed_files, record_directory};
use crate::support::directories::unpack;
use crate::support::served::{J, in_progress};
use crate::support::site::await_text;
use crate::support::{ConfigDir, Node, RawConnection, RpcWriter, requests, run_to_the_end};

const NOTE: &str = "edits/j/clean-shutdown.json";

/// Only a node with peers leaves a note at its shutdown. These peers never respond.
const WITH_PEERS: [(&str, &str); 2] = [
    ("dfs.namenode.shared.edits.dir", "qjournal://127.0.0.1:1;127.0.0.1:2/j"),
    ("dfs.journalnode.restart.shutdown-wait", "0"),
];

/// Writes the finalized segment 1-3, and the transactions 4 and 5 in progress.
pub(super) fn write_journal(node: &Node) -> RpcWriter {
    let mut writer = RpcWriter::formatted(node.rpc, J);
    writer.segment(1, 3);
    writer.start_segment(4);
    writer.write(4, 4, 2);
    writer
}

/// Returns a directory with a copy of the released journal and its index.
pub(super) fn released_journal() -> ConfigDir {
    let config = ConfigDir::new(&WITH_PEERS);
    unpack(&fixture("journal"), config.path());
    config
}

/// Sends a fixture as the request of a method, and returns the reply.
fn replay(node: &Node, method: &str, name: &str) -> String {
    let request = JsonProto { json: json_fixture(name).to_string() };
    RawConnection::open(node.rpc).call(method, &request).ok::<JsonProto>().json
}

fn report(node: &Node) -> Value {
    let reply = RawConnection::open(node.rpc).call("getJournalReport", &requests::journal_state(J));
    serde_json::from_str(&reply.ok::<JsonProto>().json).unwrap()
}

/// Waits until the index has the last event of [`write_journal`], and returns all events.
fn history(config: &ConfigDir) -> Value {
    let read = || {
        let mut command = config.command();
        command.args(["history", "--json", "--journal", J]);
        run_to_the_end(command).log
    };
    await_text(r#""first_txid":4"#, read);
    read().lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).collect()
}

/// Asserts that a report shows everything that the archiver has sent.
fn assert_shows_backup(report: &Value) {
    let sent = json_fixture("rpc/archive-report.json");
    let expected = json!({
        "archive": sent["archive"],
        "snapshot_failure": sent["snapshot_failure"],
        "failed_parts": {"archiver": sent["failed_parts"]},
    });
    assert_has_values(&expected, report, &[]);
}

#[test]
fn writes_the_files_of_a_journal() {
    let config = ConfigDir::new(&WITH_PEERS);
    let node = Node::start(config.command());
    let _writer = write_journal(&node);
    replay(&node, "reportArchive", "rpc/archive-report.json");
    record_json("journal-history.json", &history(&config));
    node.stop(Signal::TERM);
    record_directory("journal/edits", &config.edits());
    record_directory("journal/edits-index", &config.path().join("edits-index"));

    let files = packed_files(&config.edits());
    for (name, released) in packed_files(&fixture("journal/edits")) {
        let file = files.get(&name).unwrap_or_else(|| panic!("{name} was not written"));
        if name.ends_with(".json") {
            let parse = |content| serde_json::from_slice(content).unwrap();
            let varying = ["secs_since_epoch", "nanos_since_epoch", "at_ms", "secs", "nanos"];
            assert_has_values(&parse(&released), &parse(file), &varying);
        } else if name.ends_with("VERSION") {
            // The first line is the date.
            let properties = |content| str::from_utf8(content).unwrap().split_once('\n').unwrap().1;
            assert_eq!(properties(file), properties(&released));
        } else {
            assert_eq!(*file, released, "{name}");
        }
    }
}

#[test]
fn reads_a_journal_and_its_backup_report() {
    let config = released_journal();
    let node = Node::start(config.command());
    let report = report(&node);
    let expected = json!({
        "node": {"state": "ok", "last_txid": 5, "promised_epoch": 1},
        "namespace_id": requests::NAMESPACE_ID,
        "last_finalized": {"first_txid": 1, "last_txid": 3},
    });
    assert_has_values(&expected, &report, &[]);
    assert_shows_backup(&report);
}

/// A rebuilt index would have lost the history.
#[cfg(feature = "rocksdb")]
#[test]
fn reads_the_history_in_an_index() {
    let config = released_journal();
    let node = Node::start(config.command());
    report(&node);
    assert_has_values(&json_fixture("journal-history.json"), &history(&config), &[]);
}

/// The peers do not confirm the note, so the node passes its content on to the next process.
#[test]
fn reads_the_note_of_a_clean_shutdown() {
    let config = released_journal();
    let path = config.path().join(NOTE);
    let mut note = read_json(&path);
    // The note is valid only with the change times of these files, which a copy cannot keep.
    let current = config.current(J);
    let sealed = [config.edits().join(J), current.clone(), current.join(in_progress(4))];
    for (index, file) in sealed.iter().enumerate() {
        set_change_time(&mut note["change_times"][index], file);
    }
    fs::write(&path, note.to_string()).unwrap();

    let node = Node::start(config.command());
    assert_eq!(report(&node)["restart"]["is_resuming"], true, "{}", node.log());
    assert!(!path.exists());
    node.stop(Signal::TERM);
    let varying = ["secs_since_epoch", "nanos_since_epoch", "at_ms", "secs", "nanos"];
    assert_has_values(&note, &read_json(&path), &varying);
}

fn set_change_time(time: &mut Value, file: &Path) {
    let metadata = fs::metadata(file).unwrap();
    *time.get_mut("secs_since_epoch").unwrap() = metadata.ctime().into();
    *time.get_mut("nanos_since_epoch").unwrap() = metadata.ctime_nsec().into();
}

#[test]
fn writes_the_journal_report() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    let _writer = write_journal(&node);
    replay(&node, "reportArchive", "rpc/archive-report.json");
    while is_recording() && report(&node)["hours"].is_null() {
        sleep(Duration::from_secs(1));
    }
    let report = report(&node);
    record_json("rpc/journal-report.json", &report);
    assert_shows_backup(&report);
    let mut released = json_fixture("rpc/journal-report.json");
    // The first sample takes up to two minutes. The controller's tests cover the keys of `hours`.
    released["hours"].take();
    let fixed = ["state", "shutdown", "accepts_edits", "committed_txid", "last_txid", "java"];
    assert_has_keys(&released, &report, &fixed);
}

#[test]
fn reads_the_report_of_an_archiver_that_cannot_start() {
    let config = released_journal();
    let node = Node::start(config.command());
    replay(&node, "reportArchive", "rpc/archiver-start-report.json");
    let sent = json_fixture("rpc/archiver-start-report.json");
    assert_eq!(report(&node)["failed_parts"]["archiver"][0]["cause"], sent["start_failure"]);
}

#[test]
fn reads_the_request_to_keep_a_journal() {
    let config = released_journal();
    let node = Node::start(config.command());
    let reply = replay(&node, "keepJournal", "rpc/keep-journal.json");
    let copy: String = serde_json::from_str(&reply).unwrap();
    assert!(copy.contains("/j/before-restore-"), "{copy}");
    assert!(Path::new(&copy).join(in_progress(4)).exists());
}

#[test]
fn serves_the_methods_of_a_safe_restart() {
    let config = ConfigDir::new(&[]);
    let node = Node::start(config.command());
    let mut writer = write_journal(&node);
    for method in ["testDisk", "delayWriterReads"] {
        writer.send(method, &requests::journal_state(J));
    }
}
