//! `journalnode restore` with real JournalNodes. Real NameNodes are in `tests/failover/restore`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use hadoop_common::tools::time::{now_ms, utc_with_ms};
use journalnode::editlog::encode_op;
use journalnode::types::TxId;

use super::site::Site;
use super::{assert_ended, format, write, written};
use crate::support::quorum::ALL;
use crate::support::run_to_the_end;
use crate::support::served::names;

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
    site.quorum.start_segment(&ALL, 1);
    write(&mut site, &ALL, (1, 1, 2), &[&deletion[..], &rest].concat());
    site.archive_up_to(2);
    format(&mut site);
    site.quorum.start_segment(&ALL, 1);
    write(&mut site, &ALL, (1, 1, 2), &[encode_op(24, TxId(1), b""), rest].concat());
    super::finalize(&mut site, 1, 2);
    assert_ended(&site.archive("--once"), 2, "transaction 1 differs from the archived copy");
    assert_ended(&site.restore(&["--deleted", "/a"]), 0, "/a was deleted");
}

#[test]
fn a_time_without_a_zone_gets_a_warning_on_a_host_in_another_zone() {
    let site = written();
    site.archive_up_to(5);
    let now = utc_with_ms(now_ms());
    let run = |time: &str, zone: &str| {
        let mut command = site.command(["restore", "--from"], &["--dry-run", "--to-time", time]);
        command.env("TZ", zone);
        let ended = run_to_the_end(command);
        assert_ended(&ended, 0, "s ago)");
        ended.log
    };
    let bare = now.trim_end_matches('Z');
    assert!(run(bare, "PST8").contains(&format!("--to-time '{bare} -08:00'")));
    assert!(!run(bare, "UTC0").contains("warning") && !run(&now, "PST8").contains("warning"));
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
