//! A failover is not a restore.

use std::fs;
use std::ops::RangeInclusive;

use journalnode_log::editlog::encode_op;
use journalnode_log::types::TxId;

use super::{assert_ended, finalize, format, restored_ops, write, written};
use crate::support::quorum::ALL;
use crate::support::requests;
use crate::support::site::Site;

#[test]
fn a_fenced_writer_starts_no_timeline_while_its_segment_is_hidden() {
    let mut site = written();
    site.archive_up_to(5);
    site.quorum.send(&ALL, "newEpoch", &requests::new_epoch("j", 2));
    let ended = site.archive("--once");
    assert_ended(&ended, 2, "normal until a NameNode has become active");
    assert!(!ended.log.contains("restored"), "{}", ended.log);
    assert!(!site.place().join("CID-test.12345/timeline-2").exists());
}

#[test]
fn a_journal_that_was_rolled_back_starts_a_timeline_before_it_reaches_the_old_end() {
    // The first journal ends long before the archive, and the others contradict the archive.
    let rollbacks: [fn(&mut Site); 3] = [
        |site| site.quorum.segment(&ALL, 1, 3),
        |site| {
            site.quorum.segment(&ALL, 1, 3);
            site.quorum.segment(&ALL, 4, 5);
            site.quorum.start_segment(&ALL, 6);
            write(site, &ALL, (6, 6, 1), &encode_op(3, TxId(6), b"other one"));
        },
        |site| {
            site.quorum.segment(&ALL, 1, 3);
            site.quorum.start_segment(&ALL, 4);
            write(site, &ALL, (4, 4, 2), &ops_with_deletion(4..=5, 5));
            finalize(site, 4, 5);
        },
    ];
    for roll_back in rollbacks {
        let mut site = written();
        finalize(&mut site, 4, 5);
        site.quorum.segment(&ALL, 6, 9);
        site.archive_up_to(9);
        format(&mut site);
        roll_back(&mut site);
        assert_ended(&site.archive("--once"), 0, "starting timeline 2");
    }
}

fn ops_with_deletion(txids: RangeInclusive<u64>, deletion: u64) -> Vec<u8> {
    let op = |txid: u64| match txid == deletion {
        true => encode_op(2, TxId(txid.cast_signed()), &[&b"\0\x02/a"[..], &[0; 29]].concat()),
        false => requests::records(txid, 1).into(),
    };
    txids.flat_map(op).collect()
}

/// Archives the journal from the NameNode's fsimage on as a new timeline, as version 0.1.6 did.
fn split(site: &Site, number: u64, last: u64) {
    let folder = site.place().join("CID-test.12345");
    let away = site.config.path().join("away");
    fs::rename(&folder, &away).unwrap();
    site.archive_up_to(last);
    fs::rename(folder.join("timeline-1"), away.join(format!("timeline-{number}"))).unwrap();
    fs::remove_dir(&folder).unwrap();
    fs::rename(away, folder).unwrap();
}

#[test]
fn timelines_that_a_failover_has_split_are_restored_as_one() {
    let mut site = Site::start();
    site.quorum.start_segment(&ALL, 1);
    write(&mut site, &ALL, (1, 1, 3), &ops_with_deletion(1..=3, 2));
    finalize(&mut site, 1, 3);
    for (number, first) in [(2, 4), (3, 8)] {
        site.quorum.start_segment(&ALL, first);
        site.quorum.write(&ALL, first, first, 2);
        site.archive_up_to(first + 1);
        *site.namenode.image.lock().unwrap() = Some(first - 1);
        site.quorum.write(&ALL, first, first + 2, 2);
        finalize(&mut site, first, first + 3);
        split(&site, number, first + 3);
    }
    assert_ended(&site.restore(&["--list"]), 0, "timeline 3: transactions 0 to 11,");
    assert_ended(&site.restore(&["--deleted", "/a"]), 0, "--timeline 3 --without 2");
    assert_ended(&site.archive("--verify"), 0, "transactions verified: 11");
    for timeline in [&[][..], &["--timeline", "1"], &["--timeline", "2"]] {
        let options = [timeline, &["--without", "2"]].concat();
        let dry_run = site.restore(&[&options[..], &["--dry-run"]].concat());
        assert_ended(&dry_run, 0, "No archived transactions will be discarded");
        let ops = restored_ops(&site, &options);
        assert!(ops.ends_with(&requests::records(3, 9)), "later work is missing");
        assert!(!ops.windows(4).any(|it| it == b"\0\x02/a"), "the deletion remains");
        let to_txid = [timeline, &["--to-txid", "2"]].concat();
        assert_eq!(restored_ops(&site, &to_txid), ops_with_deletion(1..=2, 2));
    }
}
