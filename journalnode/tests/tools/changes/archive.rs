use std::fs::{self, File};
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::{Duration, SystemTime};

use journalnode_log::editlog::encode_header;
use journalnode_log::types::LayoutVersion;
use tempfile::TempDir;
use test_support::edits::Edit;

use super::following::segment;
use super::{ANNA, assert_reports, minute, records, txids};
use crate::support::site::Site;
use crate::tools::live::{Ran, run, tool};

/// Stores a segment with one deletion in each of two minutes. The transactions count the minutes.
fn store(archive: &Path, timeline: u32, first: u64, written: SystemTime) {
    let edits = [first, first + 1].map(|at| ANNA.delete("/a", minute(at)));
    store_edits(archive, timeline, first, &edits, written);
}

pub(super) fn store_edits(
    archive: &Path,
    timeline: u32,
    first: u64,
    edits: &[Edit],
    written: SystemTime,
) {
    let folder = archive.join(format!("CID-a.7/timeline-{timeline}/edits"));
    fs::create_dir_all(&folder).unwrap();
    let content = [&encode_header(LayoutVersion::CURRENT)[..], &records(first, edits)].concat();
    let path = folder.join(format!("{first:020}-{:020}.zst", first + edits.len() as u64 - 1));
    fs::write(&path, zstd::encode_all(&content[..], 1).unwrap()).unwrap();
    File::open(path).unwrap().set_modified(written).unwrap();
}

pub(super) fn search(archive: &Path, arguments: &[&str]) -> Ran {
    tool([&["changes", "--json", "--from", archive.to_str().unwrap()], arguments].concat())
}

/// Returns the ranges of transactions that a search says it has not read.
pub(super) fn unread(ran: &Ran) -> Vec<RangeInclusive<u64>> {
    let ranges =
        ran.err.lines().filter_map(|line| line.split_once("add --txid ")?.1.split_once('-'));
    ranges.map(|(first, last)| first.parse().unwrap()..=last.parse().unwrap()).collect()
}

/// Returns the number of segments that have been read since they were written.
fn count_read(archive: &Path) -> usize {
    let files = fs::read_dir(archive.join("CID-a.7/timeline-1/edits")).unwrap();
    let times = files.map(|file| file.unwrap().metadata().unwrap().accessed().unwrap());
    times.filter(|time| *time > SystemTime::UNIX_EPOCH).count()
}

#[test]
fn a_large_archive_is_read_around_the_range_and_the_rest_is_named() {
    // A copy of an archive has new modification times.
    for is_copy in [false, true] {
        let archive = TempDir::new().unwrap();
        for first in (1..2400).step_by(2) {
            let uploaded = SystemTime::UNIX_EPOCH + Duration::from_millis(minute(first + 2));
            store(archive.path(), 1, first, if is_copy { SystemTime::now() } else { uploaded });
        }
        for file in fs::read_dir(archive.path().join("CID-a.7/timeline-1/edits")).unwrap() {
            let never = fs::FileTimes::new().set_accessed(SystemTime::UNIX_EPOCH);
            File::open(file.unwrap().path()).unwrap().set_times(never).unwrap();
        }
        let ran = search(archive.path(), &["--since", "2026-01-01 10:00Z", "--until", "11:00Z"]);
        assert_eq!((ran.status, txids(&ran)), (0, (600..=660).collect()), "{}", ran.err);
        assert_eq!(unread(&ran), [1..=538, 723..=2400], "{}", ran.err);
        // Three hours are read in groups of 64 segments, with one group ahead, after the probes.
        assert!(count_read(archive.path()) <= 3 * 64 + 20, "{}", count_read(archive.path()));
    }
}

#[test]
fn an_earlier_timeline_is_named_and_is_a_gap_if_it_concerns_the_range() {
    let archive = TempDir::new().unwrap();
    let uploaded = |at| SystemTime::UNIX_EPOCH + Duration::from_millis(minute(at));
    store(archive.path(), 1, 1, uploaded(3));
    store(archive.path(), 2, 5, uploaded(7));
    assert_reports(&search(archive.path(), &[]), 1, "--timeline 1");
    assert_reports(&search(archive.path(), &["--since", "2026-01-01 00:06Z"]), 0, "--timeline 1");
    let ran = search(archive.path(), &["--timeline", "1"]);
    assert_eq!((ran.status, txids(&ran)), (0, vec![1, 2]));

    let cursor = archive.path().join("cursor");
    let cursor = ["--cursor-file", cursor.to_str().unwrap()];
    search(archive.path(), &[&cursor[..], &["--timeline", "1", "--txid", "1"]].concat());
    assert_reports(&search(archive.path(), &cursor), 1, "--timeline 1");
}

#[test]
fn an_archive_fills_the_gap_of_a_cursor() {
    let mut site = Site::start();
    let cursor = site.config.path().join("cursor");
    let options = ["--json", "--cursor-file", cursor.to_str().unwrap()];
    let live = |site: &Site| tool([&["changes", "-D", &site.quorum.uri()], &options[..]].concat());
    let edits = |first| [ANNA.delete("/a", minute(first))];
    segment(&mut site.quorum, 1, &edits(1));
    assert_eq!(txids(&live(&site)), [1]);
    (2..4).for_each(|first| segment(&mut site.quorum, first, &edits(first)));
    site.archive_up_to(3);
    segment(&mut site.quorum, 4, &edits(4));
    site.quorum.purge(3);
    assert_eq!(live(&site).status, 1);
    assert_eq!(txids(&run(site.command(["changes", "--from"], &options))), [2, 3]);
    assert_eq!(txids(&live(&site)), [4]);
}
