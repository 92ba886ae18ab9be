use std::fs;
use std::os::unix::fs::FileExt;

use hadoop_proto::qjournal::JournalRequestProto;
use journalnode_log::editlog::HEADER_BYTES;
use journalnode_log::types::{SegmentFile, TxId};
use rustix::process::Signal;
use test_support::edits::Edit;

use super::{ANNA, BEN, assert_reports, minute, records, txids};
use crate::support::quorum::{ALL, Quorum};
use crate::support::{bare_command, requests};
use crate::tools::live::{LiveTool, Ran, run, tool};

pub(super) fn write(
    quorum: &mut Quorum,
    nodes: &[usize],
    segment: u64,
    first: u64,
    edits: &[Edit],
) {
    quorum.send_as_writer(nodes, "journal", |info| JournalRequestProto {
        records: records(first, edits).into(),
        ..requests::journal(info, segment, first, edits.len() as u32)
    });
}

pub(super) fn segment(quorum: &mut Quorum, first: u64, edits: &[Edit]) {
    quorum.start_segment(&ALL, first);
    write(quorum, &ALL, first, first, edits);
    let last = first + edits.len() as u64 - 1;
    quorum.send_as_writer(&ALL, "finalizeLogSegment", |it| requests::finalize(it, first, last));
}

fn cursor(quorum: &Quorum) -> String {
    format!("{}/cursor", quorum.config())
}

fn resume(quorum: &Quorum) -> Ran {
    tool(["changes", "--json", "-D", &quorum.uri(), "--cursor-file", &cursor(quorum)])
}

fn follow(quorum: &Quorum) -> LiveTool {
    let (uri, cursor) = (quorum.uri(), cursor(quorum));
    let tool =
        LiveTool::start(["changes", "--follow", "--json", "-D", &uri, "--cursor-file", &cursor]);
    while !fs::exists(&cursor).unwrap() {
        std::thread::yield_now();
    }
    tool
}

pub(super) fn deletions<const N: usize>() -> [Edit; N] {
    std::array::from_fn(|at| ANNA.delete("/a", minute(at as u64)))
}

#[test]
fn a_search_shows_what_a_majority_has_including_the_last_batch() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    quorum.start_segment(&ALL, 4);
    write(&mut quorum, &[0, 1], 4, 4, &deletions::<2>());
    write(&mut quorum, &[0], 4, 6, &[ANNA.delete("/one", minute(9))]);
    let uri = quorum.uri();
    let search = || tool(["changes", "--json", "-D", &uri]);
    let ran = search();
    assert_eq!((ran.status, txids(&ran)), (0, vec![1, 2, 3, 4, 5]));

    write(&mut quorum, &[1], 4, 6, &[BEN.delete("/other", minute(9))]);
    assert_eq!(txids(&search()), [1, 2, 3, 4, 5]);
    quorum.nodes[1].take().unwrap().stop(Signal::KILL);
    assert_reports(&search(), 1, "cannot read transactions 4 to 6 from a majority");
    quorum.nodes[2].take().unwrap().stop(Signal::KILL);
    assert_reports(&search(), 2, "cannot read from a majority");
}

#[test]
fn a_wrong_length_in_the_in_progress_segment_does_not_fill_the_memory() {
    const SEGMENT_BYTES: u64 = 200 << 20;
    let mut quorum = Quorum::formatted(&[]);
    quorum.start_segment(&ALL, 1);
    write(&mut quorum, &ALL, 1, 1, &deletions::<2>());
    let peak_kib = || {
        let uri = quorum.uri();
        let mut tool =
            LiveTool::start(["changes", "--follow", "--json", "--txid", "1-", "-D", &uri]);
        assert_eq!([1, 2].map(|_| tool.next()["txid"].clone()), [1, 2]);
        tool.peak_resident_kib()
    };
    let intact_kib = peak_kib();
    let name = SegmentFile::in_progress(TxId(1));
    let path = quorum.configs[0].path().join(format!("edits/j/current/{name}"));
    let file = fs::File::options().write(true).open(path).unwrap();
    let length_offset = HEADER_BYTES + records(1, &deletions::<1>()).len() + 1;
    file.write_all_at(&[0x7F], length_offset as u64).unwrap();
    file.set_len(SEGMENT_BYTES).unwrap();
    let grown_kib = peak_kib().saturating_sub(intact_kib);
    assert!(grown_kib << 10 < SEGMENT_BYTES / 4, "the memory grew by {grown_kib} KiB");
}

#[test]
fn a_damaged_copy_is_replaced_by_another() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<5>());
    let file = "edits/j/current/edits_0000000000000000001-0000000000000000005";
    for (node, config) in quorum.configs.iter().enumerate().take(2) {
        let mut bytes = fs::read(config.path().join(file)).unwrap();
        bytes[80 + 50 * node] ^= 1;
        fs::write(config.path().join(file), bytes).unwrap();
    }
    for _ in 0..4 {
        let ran = tool(["changes", "--json", "-D", &quorum.uri()]);
        assert_eq!((ran.status, txids(&ran)), (0, vec![1, 2, 3, 4, 5]), "{}", ran.err);
    }
}

#[test]
fn following_resumes_from_the_cursor_after_a_stop_or_a_crash() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<3>());
    let mut tool = follow(&quorum);
    segment(&mut quorum, 4, &[Edit::chmod("/a")]);
    let line = tool.next();
    assert!(line["txid"] == 4 && line["time"] == "2026-01-01T00:02:00.000Z", "{line}");
    assert_eq!(line["time_exact"], false);
    assert_reports(&resume(&quorum), 2, "another process uses the cursor file");
    tool.signal(Signal::TERM);
    assert_eq!(tool.end().0, Some(0));

    quorum.start_segment(&ALL, 5);
    write(&mut quorum, &ALL, 5, 5, &deletions::<1>());
    let mut tool = follow(&quorum);
    assert_eq!(tool.next()["txid"], 5);
    write(&mut quorum, &ALL, 5, 6, &deletions::<1>());
    assert_eq!(tool.next()["txid"], 6);
    drop(tool);
    write(&mut quorum, &ALL, 5, 7, &deletions::<2>());
    let again = txids(&resume(&quorum));
    assert!([5, 6, 7, 8].ends_with(&again) && again.len() >= 2, "{again:?}");
    assert_eq!(txids(&resume(&quorum)), [0; 0]);
}

/// Every later release must read format 1, so never change this text to make the test pass.
#[test]
fn a_cursor_file_of_format_1_is_continued() {
    const STORED: &str = concat!(
        r#"{"format":1,"position":{"next_txid":3,"segment":1,"last":{"txid":2,"checksum":1842759869},"#,
        r#""dated":{"txid":2,"checksum":1842759869},"time_ms":1767225660000,"generation":0}}"#,
    );
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<2>());
    segment(&mut quorum, 3, &deletions::<2>());
    fs::write(cursor(&quorum), STORED).unwrap();
    let ran = resume(&quorum);
    assert_eq!((ran.status, txids(&ran)), (0, vec![3, 4]), "{}", ran.err);
}

#[test]
fn a_cursor_never_moves_over_purged_edits() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<2>());
    assert_eq!(txids(&resume(&quorum)), [1, 2]);
    segment(&mut quorum, 3, &deletions::<2>());
    quorum.purge(3);
    assert_eq!(txids(&resume(&quorum)), [3, 4]);
    segment(&mut quorum, 5, &deletions::<2>());
    segment(&mut quorum, 7, &deletions::<2>());
    quorum.purge(7);
    let (status, printed) = follow(&quorum).end();
    assert!(status == Some(1) && printed.contains("--txid 7-"), "{printed}");
    let ran = resume(&quorum);
    assert_reports(&ran, 1, "transactions 5 to 6 have been purged");
    assert_eq!(ran.out, "");
}

#[test]
fn every_replacement_of_the_history_is_reported() {
    let end = Edit::new(23);
    let other = BEN.delete("/other", minute(1));
    let [one, two] = deletions();
    for (case, segments) in [
        (
            "another last edit",
            vec![vec![one.clone(), two.clone()], vec![one.clone(), other.clone()]],
        ),
        (
            "the same end",
            vec![vec![one.clone(), two.clone()], vec![other, end.clone(), two.clone()]],
        ),
        ("an earlier segment", vec![vec![one.clone()]]),
        ("a shorter segment", vec![vec![one.clone(), two.clone()], vec![one.clone()]]),
    ] {
        let mut quorum = Quorum::formatted(&[]);
        segment(&mut quorum, 1, &[one.clone(), two.clone()]);
        segment(&mut quorum, 3, &[one.clone(), end.clone()]);
        assert_eq!(txids(&resume(&quorum)), [1, 2, 3, 4]);
        quorum.send(&ALL, "format", &requests::format("j", true));
        quorum.send(&ALL, "newEpoch", &requests::new_epoch("j", 1));
        let mut first = 1;
        for edits in segments {
            segment(&mut quorum, first, &edits);
            first += edits.len() as u64;
        }
        let ran = resume(&quorum);
        assert!(ran.status == 1 && ran.out.is_empty(), "{case}: {ran:?}");
        assert_reports(&ran, 1, "rolled back");
    }
}

#[test]
fn a_restore_ends_a_running_follower() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<2>());
    let tool = follow(&quorum);
    quorum.send(&ALL, "newEpoch", &requests::new_epoch("j", 1_000_000));
    let (status, printed) = tool.end();
    assert!(status == Some(1) && printed.contains("has been restored"), "{printed}");
    assert_reports(&resume(&quorum), 1, "has been restored");
}

#[test]
fn a_start_beyond_the_end_of_the_log_is_reported() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<2>());
    let uri = quorum.uri();
    assert_eq!(tool(["changes", "--txid", "3-", "-D", &uri]).status, 0);
    let config = quorum.config();
    let mut tool =
        LiveTool::start(["changes", "--follow", "--txid", "9-", "--config", &config, "-D", &uri]);
    assert!(tool.next_output().contains("the edits end with transaction 2"));
    tool.signal(Signal::INT);
    assert_eq!(tool.end().0, Some(1));
}

#[test]
fn a_follower_that_cannot_download_anything_fails() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<2>());
    for config in &quorum.configs {
        let file = "edits/j/current/edits_0000000000000000001-0000000000000000002";
        fs::write(config.path().join(file), [0; 100]).unwrap();
    }
    assert_eq!(tool(["changes", "--follow", "--txid", "1-", "-D", &quorum.uri()]).status, 2);
}

#[test]
fn a_signal_ends_a_follower_whose_output_is_blocked() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<2000>());
    let mut tool =
        LiveTool::start(["changes", "--follow", "--json", "--txid", "1-", "-D", &quorum.uri()]);
    tool.next();
    tool.signal(Signal::TERM);
    assert_eq!(tool.end().0, Some(2));
}

#[test]
fn an_incomplete_line_of_a_crashed_run_does_not_swallow_the_next_line() {
    let mut quorum = Quorum::formatted(&[]);
    segment(&mut quorum, 1, &deletions::<1>());
    let output = format!("{}/output", quorum.config());
    fs::write(&output, "{\"time").unwrap();
    for _ in 0..2 {
        let mut command = bare_command();
        command.args(["changes", "--json", "-D", &quorum.uri(), "--cursor-file", &cursor(&quorum)]);
        command.stdout(fs::File::options().append(true).open(&output).unwrap());
        assert_eq!(run(command).status, 0);
    }
    let text = fs::read_to_string(&output).unwrap();
    let lines: Vec<_> = text.lines().collect();
    assert!(lines.len() == 2 && lines[1].starts_with("{\"time\":\"2026"), "{text}");
}
