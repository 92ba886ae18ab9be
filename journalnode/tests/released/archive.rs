//! The archive, the record of an interrupted restore, and the requests of the backup tools.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use hadoop_proto::{JsonProto, Message};
use serde_json::Value;
use test_support::fixtures::{assert_has_values, fixture, json_fixture, read_json, record_json};
use test_support::scripted_server::serve;
use tokio::runtime::Runtime;

use super::{packed_files, record_directory};
use crate::support::directories::unpack;
use crate::support::served::names;
use crate::support::site::{Site, assert_restored_byte_for_byte, written};
use crate::support::{Q_JOURNAL, RawConnection, Reply, assert_ended, run_to_the_end};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(40);

/// Forwards calls to the first JournalNode, and collects the JSON requests of one method.
struct Tap {
    /// The option that makes a tool use the tap instead of the node.
    option: String,
    requests: Receiver<Value>,
    _runtime: Runtime,
}

impl Tap {
    fn start(site: &Site, method: &'static str) -> Self {
        let node = site.quorum.nodes[0].as_ref().unwrap().rpc;
        let (sender, requests) = channel();
        let runtime = Runtime::new().unwrap();
        let address = runtime.block_on(serve(Q_JOURNAL, move |call| {
            if call.method == method {
                let request = JsonProto::decode(call.request.clone()).unwrap();
                let _ = sender.send(serde_json::from_str(&request.json).unwrap());
            }
            match RawConnection::open(node).call_with(Q_JOURNAL, &call.method, &call.request) {
                Reply::Success(reply) => Some(reply),
                Reply::Exception { .. } => None,
            }
        }));
        let uri = site.quorum.uri().replace(&format!("/{node};"), &format!("/{address};"));
        Self { option: format!("-D{uri}"), requests, _runtime: runtime }
    }

    /// Waits for a request that has these keys.
    fn request_with(&self, keys: &[&str]) -> Value {
        let next = || self.requests.recv_timeout(REQUEST_TIMEOUT).ok();
        let mut requests = std::iter::from_fn(next).take(20);
        let found = requests.find(|request| keys.iter().all(|key| request.get(key).is_some()));
        found.unwrap_or_else(|| panic!("no request has the keys {keys:?}"))
    }
}

fn name_directory(site: &Site) -> PathBuf {
    site.config.path().join("name")
}

fn restore_in_place(site: &Site) -> Command {
    let directory = format!("-Ddfs.namenode.name.dir={}", name_directory(site).display());
    site.command(["restore", "--from"], &["--in-place", "--yes", &directory])
}

/// Returns a site whose NameNode is stopped, and whose archive is up to date.
fn archived_and_stopped() -> Site {
    let mut site = written();
    site.archive_up_to(5);
    site.serving = None;
    let current = name_directory(&site).join("current");
    fs::create_dir_all(&current).unwrap();
    fs::write(current.join("VERSION"), "namespaceID=12345\n").unwrap();
    site
}

#[test]
fn writes_the_objects_of_an_archive() {
    let site = written();
    site.archive_up_to(5);
    record_directory("archive", &site.place());
    let objects = packed_files(&site.place());
    let mut released = packed_files(&fixture("archive"));
    released.remove("restored.md5");
    for (name, released) in released {
        let object = objects.get(&name).unwrap_or_else(|| panic!("{name} was not written"));
        if name.ends_with(".json") {
            let parse = |content| serde_json::from_slice(content).unwrap();
            assert_has_values(&parse(&released), &parse(object), &["journal"]);
        } else {
            let decompress = |content| zstd::decode_all(content).unwrap();
            assert_eq!(decompress(&object[..]), decompress(&released[..]), "{name}");
        }
    }
}

#[test]
fn reads_an_archive() {
    assert_restored_byte_for_byte(&fixture("archive"));
}

#[test]
fn continues_the_timeline_of_an_archive() {
    let mut site = written();
    unpack(&fixture("archive"), &site.place());
    site.quorum.write(&[0, 1, 2], 4, 6, 1);
    site.archive_up_to(6);
    assert_eq!(names(&site.place().join("CID-test.12345")), ["timeline-1"]);
}

#[test]
fn writes_the_record_of_an_interrupted_restore() {
    let site = archived_and_stopped();
    site.interrupt_restore(restore_in_place(&site));
    record_directory("pending-restore", &name_directory(&site));
    let read = |directory: &Path| read_json(&directory.join("restore-pending.json"));
    let varying = ["started_ms", "statement", "way_back", "journal"];
    assert_has_values(&read(&fixture("pending-restore")), &read(&name_directory(&site)), &varying);
}

#[test]
fn completes_an_interrupted_restore() {
    let mut site = written();
    site.serving = None;
    unpack(&fixture("archive"), &site.place());
    let directory = name_directory(&site);
    unpack(&fixture("pending-restore"), &directory);
    // Without `--force`, a restore continues only if it has read the record's baseline.
    let ended = run_to_the_end(restore_in_place(&site));
    assert_ended(&ended, 0, "The namespace has been restored");
    let pending = json_fixture("pending-restore/restore-pending.json");
    for line in pending["statement"].as_array().unwrap() {
        assert_ended(&ended, 0, line.as_str().unwrap());
    }
    let prepared = packed_files(&fixture("pending-restore/restoring"));
    assert!(packed_files(&directory.join("current")) == prepared, "the files have changed");
    for (name, content) in prepared.iter().filter(|(name, _)| name.starts_with("edits_")) {
        let stored = fs::read(site.quorum.configs[0].current("j").join(name)).unwrap();
        assert!(stored == *content, "the journal has another {name}");
    }
}

#[test]
fn writes_the_request_to_keep_a_journal() {
    let site = archived_and_stopped();
    let tap = Tap::start(&site, "keepJournal");
    let mut restore = restore_in_place(&site);
    restore.arg(&tap.option);
    assert_ended(&run_to_the_end(restore), 0, "The namespace has been restored");
    let request = tap.request_with(&[]);
    record_json("rpc/keep-journal.json", &request);
    assert_has_values(&json_fixture("rpc/keep-journal.json"), &request, &["restore_ms"]);
}

#[test]
fn writes_the_report_of_an_archiver() {
    let site = written();
    let tap = Tap::start(&site, "reportArchive");
    // The optional keys need failures. The NameNode has no snapshots, and this directory takes the
    // name of the metrics file.
    fs::create_dir(site.config.path().join("archiver.prom")).unwrap();
    let _archiver = site.service_with("archiver", |mut command| {
        command.args(["--snapshot", "/data", &tap.option]);
        command
    });
    let report = tap.request_with(&["snapshot_failure", "failed_parts"]);
    record_json("rpc/archive-report.json", &report);
    let varying = ["at_ms", "place", "error", "snapshot_failure", "cause"];
    assert_has_values(&json_fixture("rpc/archive-report.json"), &report, &varying);
}

#[test]
fn writes_the_report_of_an_archiver_that_cannot_start() {
    let mut site = written();
    site.serving = None;
    let tap = Tap::start(&site, "reportArchive");
    let _archiver = site.service_with("archiver", |mut command| {
        command.arg(&tap.option);
        command
    });
    let report = tap.request_with(&[]);
    record_json("rpc/archiver-start-report.json", &report);
    assert_has_values(&json_fixture("rpc/archiver-start-report.json"), &report, &["start_failure"]);
}
