//! `journalnode restore` with real JournalNodes. Real NameNodes are in `tests/failover/restore`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use hadoop_process::tools::time::{now_ms, utc_with_ms};
use hadoop_proto::qjournal::{RequestInfoProto, StartLogSegmentRequestProto};
use journalnode_log::editlog::encode_op;
use journalnode_log::types::{LayoutVersion, TxId};

use super::site::Site;
use super::{assert_ended, finalize, format, restored_ops, write, written};
use crate::support::quorum::ALL;
use crate::support::served::names;
use crate::support::{requests, run_to_the_end};

/// Returns two directories for fsimages and one for edits, each with an old namespace.
fn name_directories(site: &Site, seen_txid: u64) -> [PathBuf; 3] {
    ["one", "two", "edits only"].map(|name| {
        let directory = site.config.path().join(name);
        fs::create_dir_all(directory.join("current")).unwrap();
        fs::write(directory.join("current/seen_txid"), seen_txid.to_string()).unwrap();
        fs::write(directory.join("current/VERSION"), "namespaceID=12345\n").unwrap();
        directory
    })
}

fn in_place(site: &Site, directories: &[PathBuf; 3], arguments: &[&str]) -> Command {
    let [one, two, edits] = directories.each_ref().map(|directory| directory.display());
    let mut command = site.command(["restore", "--from"], &[&["--in-place"], arguments].concat());
    command.arg(format!("-Ddfs.namenode.name.dir.j.nn1=file://{one},{two}"));
    command.arg(format!("-Ddfs.namenode.edits.dir=${{dfs.namenode.name.dir}},{edits}"));
    command.stdin(Stdio::null());
    command
}

fn kept(directory: &Path) -> Vec<PathBuf> {
    let kept = names(directory).into_iter().filter(|name| name.starts_with("before-restore-"));
    kept.map(|name| directory.join(name)).collect()
}

fn segments(directory: &Path) -> Vec<String> {
    names(directory).into_iter().filter(|name| name.starts_with("edits_")).collect()
}

#[test]
fn an_interrupted_restore_is_completed_and_keeps_what_it_replaces() {
    let mut site = written();
    site.archive_up_to(5);
    site.quorum.write(&ALL, 4, 6, 1);
    let directories = name_directories(&site, 300_000);
    let run = |site: &Site, arguments| run_to_the_end(in_place(site, &directories, arguments));
    assert_ended(&run(&site, &["--yes"]), 2, "NameNode nn1 is running");
    site.serving = None;
    assert_ended(&run(&site, &["--to-txid", "2"]), 2, "discarded from timeline 1: 4 transactions");
    assert_eq!(names(&directories[0]), ["current"], "nothing is written without a confirmation");

    let mut restore = in_place(&site, &directories, &["--to-txid", "2", "--yes"]);
    let mut restore = restore.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(restore.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line == "Replacing the journal"));
    restore.kill().unwrap();
    restore.wait().unwrap();
    assert!(directories.iter().all(|directory| !directory.join("current").exists()));
    assert_ended(&run(&site, &["--to-txid", "3", "--yes"]), 2, "--in-place --to-txid 2");
    assert_ended(&run(&site, &["--to-txid", "2"]), 0, "The namespace has been restored");

    let restored = segments(&directories[0].join("current"));
    assert!(restored.last().unwrap().as_str() > "edits_0000000000000301000", "{restored:?}");
    for (index, directory) in directories.iter().enumerate() {
        assert_eq!(segments(&directory.join("current")), restored);
        assert_eq!(directory.join("current/fsimage_0000000000000000000").exists(), index < 2);
        let [old] = &kept(directory)[..] else { panic!("{:?}", names(directory)) };
        assert_eq!(fs::read_to_string(old.join("seen_txid")).unwrap(), "300000");
    }
    for config in &site.quorum.configs {
        let journal = config.edits().join("j");
        assert_eq!(segments(&journal.join("current")), restored);
        let [old] = &kept(&journal)[..] else { panic!("no single copy") };
        let mut verify = config.command();
        verify.arg("verify").arg(&journal);
        assert_ended(&run_to_the_end(verify), 0, "");
        assert!(segments(old).contains(&"edits_inprogress_0000000000000000004".to_owned()));
    }
}

/// Returns a site whose restore has failed before it could format the journal.
fn interrupted() -> (Site, [PathBuf; 3]) {
    let mut site = written();
    site.archive_up_to(5);
    site.serving = None;
    let directories = name_directories(&site, 4);
    site.interrupt_restore(in_place(&site, &directories, &["--yes"]));
    (site, directories)
}

#[test]
fn a_repeated_restore_discards_the_segments_that_its_first_attempt_left() {
    const EPOCH: u64 = 1_000_000;
    let (mut site, directories) = interrupted();
    let path = directories[0].join("restore-pending.json");
    let mut record: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    record["baseline"]["may_have_formatted"] = true.into();
    fs::write(path, record.to_string()).unwrap();
    // The first attempt has reached two nodes, and has left an in-progress segment on one of them.
    site.quorum.send(&[0, 1], "format", &requests::format("j", true));
    site.quorum.send(&[0, 1], "newEpoch", &requests::new_epoch("j", EPOCH));
    site.quorum.send_as_writer(&[0], "startLogSegment", |info| StartLogSegmentRequestProto {
        req_info: RequestInfoProto { epoch: EPOCH, ..info },
        txid: 1,
        layout_version: Some(LayoutVersion::CURRENT.0),
    });
    let restore = in_place(&site, &directories, &["--yes"]);
    assert_ended(&run_to_the_end(restore), 0, "The namespace has been restored");
    let restored = segments(&directories[0].join("current"));
    for config in &site.quorum.configs {
        let current = config.edits().join("j/current");
        assert_eq!(segments(&current), restored);
        let promised = fs::read_to_string(current.join("last-promised-epoch")).unwrap();
        assert_eq!(promised.trim(), EPOCH.to_string());
    }
}

#[test]
fn a_restore_is_not_resumed_after_later_edits_but_can_be_abandoned() {
    let (mut site, directories) = interrupted();
    site.quorum.write(&ALL, 4, 6, 1);
    let refusal = run_to_the_end(in_place(&site, &directories, &["--yes", "--force"]));
    assert_ended(&refusal, 2, "Continuing would discard those changes");
    let printed = refusal.log.split('`').nth(1).unwrap().strip_prefix("journalnode").unwrap();
    let mut abandon = Command::new("bash");
    abandon.args(["-c", &format!("\"$0\" {printed}"), env!("CARGO_BIN_EXE_journalnode")]);
    abandon.env("HADOOP_CONF_DIR", site.config.path());
    assert_ended(&run_to_the_end(abandon), 0, "has its old directories again");
    for directory in &directories {
        assert_eq!(names(directory), ["current"]);
        assert_eq!(fs::read_to_string(directory.join("current/seen_txid")).unwrap(), "4");
    }
    site.archive_up_to(6);
}

#[test]
fn a_restore_that_an_earlier_release_started_is_resumed_only_with_force() {
    let (site, directories) = interrupted();
    let path = directories[0].join("restore-pending.json");
    let mut record: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    record.as_object_mut().unwrap().remove("baseline").unwrap();
    fs::write(path, record.to_string()).unwrap();
    let run = |arguments| run_to_the_end(in_place(&site, &directories, arguments));
    assert_ended(&run(&["--yes"]), 2, "an earlier release started this restore");
    assert_ended(&run(&["--force"]), 0, "The namespace has been restored");
}

#[test]
fn an_archiver_that_was_suspended_during_a_restore_keeps_the_end_of_the_old_timeline() {
    let mut site = Site::start();
    upload(&mut site, &(1, 3, original_ops(1..=3)));
    let archiver = site.service("archiver");
    archiver.await_metric("zkfc_backup");
    let _namenode = site.serving.take();
    archiver.suspended(|| {
        upload(&mut site, &(4, LAST, original_ops(4..=LAST)));
        let restore = in_place(&site, &name_directories(&site, 0), &["--without", "5", "--yes"]);
        assert_ended(&run_to_the_end(restore), 0, "The namespace has been restored");
    });
    archiver.await_logged("no NameNode has become active since the restore");
    assert_history_is_unchanged(&site);
}

#[test]
fn edits_that_cannot_be_copied_and_another_namespace_need_consent() {
    let mut site = written();
    site.archive_up_to(5);
    site.serving = None;
    site.namenode.namespace.lock().unwrap().storage_info.namespce_id = 7;
    format(&mut site);
    let directories = name_directories(&site, 0);
    fs::write(directories[1].join("current/VERSION"), "namespaceID=7\n").unwrap();
    let run = |arguments| run_to_the_end(in_place(&site, &directories, arguments));
    assert_ended(&run(&["--yes"]), 2, "add --force");
    assert_ended(&run(&["--yes", "--force"]), 2, "add --namespace CID-test.12345");
    assert!(kept(&directories[0]).is_empty());
    assert_ended(
        &run(&["--yes", "--force", "--namespace", "CID-test.12345"]),
        0,
        "has been restored",
    );
}

#[test]
fn a_half_uploaded_restore_does_not_change_the_archived_history() {
    let mut site = Site::start();
    let deletion = encode_op(2, TxId(1), &[&b"\0\x02/a"[..], &[0; 14]].concat());
    let rest = encode_op(7, TxId(2), b"");
    begin_upload(&mut site, &(1, 2, [&deletion[..], &rest].concat()));
    site.archive_up_to(2);
    format(&mut site);
    upload(&mut site, &(1, 2, [encode_op(24, TxId(1), b""), rest].concat()));
    assert_ended(&site.archive("--once"), 2, "transaction 1 differs from the archived copy");
    assert_ended(&site.restore(&["--deleted", "/a"]), 0, "/a was deleted");
}

/// A segment's first and last transaction, and its operations.
type Segment = (u64, u64, Vec<u8>);

/// The last transaction before the restores of the following tests.
const LAST: u64 = 9;

/// Returns the operations before a restore. Transactions 2 and 5 are deletions, and no other
/// operation has a timestamp.
fn original_ops(txids: RangeInclusive<u64>) -> Vec<u8> {
    let deletion = |txid: u64| {
        let body = [&[0, 2, b'/', b'a' + txid as u8][..], &txid.to_be_bytes(), &[0; 21]].concat();
        encode_op(2, TxId(txid.cast_signed()), &body)
    };
    let op = |txid| {
        if [2, 5].contains(&txid) { deletion(txid) } else { requests::records(txid, 1).into() }
    };
    txids.flat_map(op).collect()
}

/// Returns a site whose journal and archive have the finalized segments 1-3 and 4-9.
fn archived() -> Site {
    let mut site = Site::start();
    for (first, last) in [(1, 3), (4, LAST)] {
        upload(&mut site, &(first, last, original_ops(first..=last)));
    }
    site.archive_up_to(LAST);
    site
}

/// Returns the segments that an in-place restore of [`archived`] writes.
fn restored_journal(arguments: &[&str]) -> Vec<Segment> {
    let mut site = archived();
    site.serving = None;
    let directories = name_directories(&site, 0);
    let restore = in_place(&site, &directories, &[arguments, &["--yes"]].concat());
    assert_ended(&run_to_the_end(restore), 0, "The namespace has been restored");
    let current = directories[0].join("current");
    let read = |name: String| {
        let (first, last) = name["edits_".len()..].split_once('-').unwrap();
        let ops = fs::read(current.join(&name)).unwrap().split_off(8);
        (first.parse().unwrap(), last.parse().unwrap(), ops)
    };
    segments(&current).into_iter().map(read).collect()
}

fn begin_upload(site: &mut Site, (first, last, ops): &Segment) {
    site.quorum.start_segment(&ALL, *first);
    write(site, &ALL, (*first, *first, u32::try_from(last - first + 1).unwrap()), ops);
}

fn upload(site: &mut Site, segment: &Segment) {
    begin_upload(site, segment);
    finalize(site, segment.0, segment.1);
}

/// Checks that timeline 1 has the original transactions, and nothing else.
#[track_caller]
fn assert_history_is_unchanged(site: &Site) {
    assert_ended(&site.restore(&["--list"]), 0, &format!("timeline 1: transactions 0 to {LAST},"));
    assert_eq!(restored_ops(site, &["--timeline", "1"]), original_ops(1..=LAST));
}

#[test]
fn an_archiver_that_runs_during_any_step_of_a_restore_keeps_the_timelines_apart() {
    for arguments in [&[][..], &["--without", "2"], &["--to-txid", "8"], &["--to-txid", "3"]] {
        let (journal, mut site) = (restored_journal(arguments), archived());
        let namenode = site.serving.take();
        format(&mut site);
        for segment in &journal {
            begin_upload(&mut site, segment);
            site.archive("--once");
            finalize(&mut site, segment.0, segment.1);
            site.archive("--once");
        }
        assert_history_is_unchanged(&site);
        site.serving = namenode;
        let log = site.archive_up_to(journal.last().unwrap().1);
        assert!(log.contains("starting timeline 2"), "{arguments:?}: {log}");
    }
}

/// The archiver takes the same path if the restore uploads its segments between the archiver's
/// comparison with the journal and its first pass.
#[test]
fn a_restore_after_unarchived_edits_is_detected_in_the_first_pass() {
    let (journal, mut site) = (restored_journal(&["--without", "2"]), Site::start());
    upload(&mut site, &(1, 3, original_ops(1..=3)));
    begin_upload(&mut site, &(4, 5, original_ops(4..=5)));
    site.archive_up_to(5);
    format(&mut site);
    journal.iter().for_each(|segment| upload(&mut site, segment));
    assert_ended(&site.archive("--once"), 2, "the namespace was restored");
    assert_history_is_unchanged(&site);
    assert!(site.archive_up_to(journal.last().unwrap().1).contains("starting timeline 2"));
}

#[test]
fn a_restore_whose_padding_directly_follows_the_archive_is_detected() {
    let (journal, mut site) = (restored_journal(&["--to-txid", "3"]), archived());
    assert_eq!(journal[3].0, LAST + 1, "the padding follows the hold file and the reservation");
    let archiver = site.service("one");
    archiver.await_metric("zkfc_backup");
    archiver.suspended(|| {
        format(&mut site);
        journal.iter().for_each(|segment| upload(&mut site, segment));
    });
    site.await_listed(&format!("timeline 2: transactions 0 to {},", journal.last().unwrap().1));
    assert_history_is_unchanged(&site);
}

#[test]
fn an_archiver_that_was_interrupted_in_the_segments_of_a_restore_continues_its_timeline() {
    let (journal, mut site) = (restored_journal(&["--to-txid", "3"]), Site::start());
    for segment in &journal[..2] {
        upload(&mut site, segment);
    }
    site.archive_up_to(journal[1].1);
    for segment in &journal[2..] {
        upload(&mut site, segment);
        let log = site.archive_up_to(segment.1);
        assert!(!log.contains("timeline-2"), "{log}");
    }
}

#[test]
fn a_time_without_a_zone_is_refused_on_a_host_in_another_zone() {
    let site = written();
    site.archive_up_to(5);
    let now = utc_with_ms(now_ms());
    let run = |time: &str, zone: &str| {
        let mut command = site.command(["restore", "--from"], &["--dry-run", "--to-time", time]);
        command.env("TZ", zone);
        run_to_the_end(command)
    };
    let bare = now.trim_end_matches('Z');
    assert_ended(&run(bare, "PST8"), 2, &format!("--to-time '{bare} -08:00'"));
    assert_ended(&run(bare, "CST-8"), 2, &format!("--to-time '{bare} UTC'"));
    let london = "GMT0BST,M3.5.0/1,M10.5.0";
    assert_ended(&run("2026-07-01 10:00", london), 2, "which is 2026-07-01 09:00:00Z");
    assert_ended(&run("2026-10-25 01:30", london), 2, "'2026-10-25 01:30 +01:00'");
    for (time, zone) in [(bare, "UTC0"), (&now, "PST8"), ("0s ago", "PST8")] {
        assert_ended(&run(time, zone), 0, "s ago)");
    }
}

#[test]
fn a_time_without_a_zone_is_refused_if_the_hosts_zone_is_not_understood() {
    let site = written();
    site.archive_up_to(5);
    let now = utc_with_ms(now_ms());
    let run = |time: &str, zone: &str| {
        let mut command = site.command(["restore", "--from"], &["--dry-run", "--to-time", time]);
        command.env("TZ", zone);
        run_to_the_end(command)
    };
    let bare = now.trim_end_matches('Z');
    for zone in [
        "CET-1CEST",
        "posix/Asia/Tokyo",
        "right/Europe/Berlin",
        "Asia/Tokio",
        "GMT+08:00x",
        "Etc/Unknown",
        ":/no/zoneinfo/UTC",
        "/dev/null",
    ] {
        assert_ended(&run(bare, zone), 2, &format!("--to-time '{bare} UTC'"));
        assert_ended(&run(&now, zone), 0, "s ago)");
    }
    for zone in ["", "UTC", ":UTC"] {
        assert_ended(&run(bare, zone), 0, "s ago)");
    }
}

#[test]
fn a_copy_for_a_rehearsal_has_hold_files_but_no_padding() {
    let site = written();
    site.archive_up_to(5);
    let into = site.config.path().join("copy");
    assert_ended(
        &site.restore(&["--to-txid", "3", "--into", into.to_str().unwrap()]),
        0,
        "safe mode",
    );
    let current = into.join("current");
    let last = names(&current).into_iter().rfind(|name| name.starts_with("edits_")).unwrap();
    let content = std::fs::read(current.join(last)).unwrap();
    assert!(String::from_utf8_lossy(&content).contains("/restore-in-progress-"));
    // Five transactions reserve the block IDs, and three create the hold file.
    assert_eq!(std::fs::read_to_string(current.join("seen_txid")).unwrap(), "11\n");
}

#[test]
fn with_json_standard_output_is_one_object() {
    let site = written();
    site.archive_up_to(5);
    let run = |tool, arguments: &[&str]| {
        let output = site.command(tool, arguments).arg("--json").output().unwrap();
        serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap()
    };
    let restore = |arguments: &[&str]| run(["restore", "--from"], arguments);
    assert_eq!(restore(&["--list"])["ranges"][0]["last_txid"], 5);
    let planned = restore(&["--dry-run", "--to-txid", "3"]);
    assert_eq!(planned["restore_point"]["txid"], 3);
    assert_eq!(planned["discarded"][0]["transactions"], 2);
    let searched = restore(&["--deleted", "/nothing"]);
    assert_eq!(
        (&searched["exit_status"], &searched["losses"]),
        (&1.into(), &serde_json::json!([]))
    );
    let failed = restore(&["--dry-run", "--to-txid", "99"]);
    assert!(failed["exit_status"] == 2 && failed["error"].is_string(), "{failed}");
    let verified = run(["archive", "--to"], &["--verify"]);
    assert_eq!(verified, serde_json::json!({ "intact": true, "transactions": 5, "problems": [] }));
}

#[test]
fn into_accepts_directories_in_the_syntax_of_the_site_files() {
    let site = written();
    site.archive_up_to(5);
    let [one, two] = ["one", "two"].map(|name| site.config.path().join(name));
    let value = format!("file://{},\n file:{}", one.display(), two.display());
    assert_ended(&site.restore(&["--into", &value]), 0, "copy is for rehearsal only");
    assert_eq!(names(&one.join("current")), names(&two.join("current")));
    assert_ended(&site.restore(&["--into", &value]), 2, "move it aside");
}
