use std::fs;
use std::path::PathBuf;

use expect_test::expect;
use hadoop_process::tools::time::utc_with_ms;
use journalnode_log::editlog::{Key, encode_header};
use journalnode_log::types::{LayoutVersion, SegmentFile, TxId};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use tempfile::TempDir;
use test_support::edits::Edit;

use super::{ANNA, BEN, assert_reports, minute, records, txids};
use crate::tools::live::{Ran, tool};

pub(super) struct Log(pub(super) TempDir);

impl Log {
    pub(super) fn new() -> Self {
        Self(TempDir::new().unwrap())
    }

    pub(super) fn file(&self, name: impl ToString, first: u64, edits: &[Edit]) -> PathBuf {
        let path = self.0.path().join(name.to_string());
        let content = [&encode_header(LayoutVersion::CURRENT)[..], &records(first, edits)].concat();
        fs::write(&path, content).unwrap();
        path
    }

    pub(super) fn segment(&self, first: u64, edits: &[Edit]) -> PathBuf {
        let last = TxId(first as i64 + edits.len() as i64 - 1);
        self.file(SegmentFile::finalized(TxId(first as i64), last), first, edits)
    }

    fn run(&self, arguments: &[&str]) -> Ran {
        tool([&["changes"], arguments, &["--files", self.0.path().to_str().unwrap()]].concat())
    }

    pub(super) fn json(&self, arguments: &[&str]) -> Ran {
        self.run(&[arguments, &["--json"]].concat())
    }
}

fn morning() -> Log {
    let log = Log::new();
    log.segment(
        1,
        &[
            Edit::new(24),
            ANNA.mkdir("/data/sales", minute(1)),
            ANNA.create("/data/sales/a b", minute(2)),
            ANNA.close("/data/sales/a b", minute(3), 1234),
            Edit::times("/data/sales/a b", minute(999)),
            BEN.create("/data/salesman", minute(4)),
        ],
    );
    let edits = [
        Edit::chmod("/data"),
        BEN.rename("/tmp/x", "/data/sales/x", minute(10)),
        BEN.rename("/data/sales/x", "/old/x", minute(11)),
        BEN.delete("/data", minute(12)),
        Edit::new(99).text("/data/sales/future"),
    ];
    log.file("edits_inprogress_0000000000000000007", 7, &edits);
    log
}

#[test]
fn each_line_says_what_the_edit_says() {
    let ran = morning().run(&[]);
    expect![[r#"
        unknown                   1         start_log_segment
        2026-01-01T00:01:00.000Z  2         mkdir           /data/sales owner=user1 group=hadoop mode=0644
        2026-01-01T00:02:00.000Z  3         create          "/data/sales/a b" replication=3 owner=user1 group=hadoop mode=0644 client_name=DFSClient_NONMAPREDUCE_12345671_1 client_host=10.0.0.1 overwrite=true rpc_client_id=01010101-0101-0101-0101-010101010101
        2026-01-01T00:03:00.000Z  4         close           "/data/sales/a b" replication=3 access_time_ms=1767225780000 size=1234 owner=user1 group=hadoop mode=0644
        2026-01-01T00:03:00.000Z~ 5         times           "/data/sales/a b" modification_time_ms=1767285540000 access_time_ms=1767285540000
        2026-01-01T00:04:00.000Z  6         create          /data/salesman replication=3 owner=user2 group=hadoop mode=0644 client_name=DFSClient_NONMAPREDUCE_12345672_1 client_host=10.0.0.2 overwrite=true rpc_client_id=02020202-0202-0202-0202-020202020202
        2026-01-01T00:04:00.000Z~ 7         set_permissions /data mode=0700
        2026-01-01T00:10:00.000Z  8         rename          /tmp/x -> /data/sales/x rpc_client_id=02020202-0202-0202-0202-020202020202
        2026-01-01T00:11:00.000Z  9         rename          /data/sales/x -> /old/x rpc_client_id=02020202-0202-0202-0202-020202020202
        2026-01-01T00:12:00.000Z  10        delete          /data rpc_client_id=02020202-0202-0202-0202-020202020202
        2026-01-01T00:12:00.000Z~ 11        unknown         opcode=99 fields=unknown
        journalnode: the edit log does not record who has deleted a path; pass its rpc_client_id to --client, which may show the client's host and the owner of its files. Only an audit log has the user, and Hadoop 2.7 writes none by default
        journalnode: found 11 operations in transactions 1 to 11 (2026-01-01 00:01:00Z to 2026-01-01 00:12:00Z)
    "#]].assert_eq(&(ran.out + &ran.err));
}

#[test]
fn filters_select_operations() {
    let log = morning();
    for (arguments, expected) in [
        ("/data/sales", &[2, 3, 4, 5, 8, 9, 10][..]),
        ("/data/sales/x", &[8, 9, 10]),
        ("/data/sales*", &[2, 3, 4, 5, 6, 8, 9, 10]),
        ("/{old,tmp}", &[8, 9]),
        ("hdfs:///old/ /data/salesman", &[6, 9, 10]),
        ("/*/x", &[8, 9, 10]),
        ("/ --op delete,rename", &[8, 9, 10]),
        ("--op OP_ADD --op unknown", &[3, 6, 11]),
        ("--txid 4-7", &[4, 5, 6, 7]),
        ("--txid 10-", &[10, 11]),
        ("--client 10.0.0.2", &[6]),
        ("--client 02020202-0202-0202-0202-020202020202", &[6, 8, 9, 10]),
        ("--since 2026-01-01T00:03Z --until 00:04Z", &[4, 5, 6, 7]),
        ("--since 2026-01-01T01:05+01:00 --until 00:10Z", &[7, 8]),
    ] {
        let ran = log.json(&arguments.split(' ').collect::<Vec<_>>());
        assert_eq!((ran.status, &txids(&ran)[..]), (0, expected), "{arguments}: {}", ran.err);
    }
    assert_reports(&log.run(&["/data"]), 0, "1 operation could not be compared");
}

#[test]
fn bad_arguments_are_refused() {
    let log = morning();
    for (arguments, text) in [
        ("data", "expected an absolute path"),
        ("--op remove", "The names are: add_block"),
        ("--txid 9-3", "ends before it begins"),
        ("--since 2026-01-02T00:00Z --until 2026-01-01T00:00Z", "is before --since"),
        ("--since 2026-01-01Z --until 2026-01-01Z", "give the next day to --until"),
        ("--since 2999-01-01T00:00Z", "in the future"),
        ("--since soon", "--since \"soon\" is not a valid time"),
        ("--follow", "cannot be used with"),
        ("--cursor-file /dev/null", "not a regular file"),
    ] {
        assert_reports(&log.run(&arguments.split(' ').collect::<Vec<_>>()), 2, text);
    }
    assert_reports(&Log::new().run(&[]), 2, "contains no edits files");
}

#[test]
fn top_counts_by_each_key() {
    let log = morning();
    let groups = ["operation", "directory", "owner", "client"];
    let tables = groups.map(|group| log.run(&["--top", group]).out).concat();
    // `expect!` would remove an indentation that all lines share.
    expect![[r#"
        tables:
          operations   share  operation
                   2   18.2%  create
                   2   18.2%  rename
                   1    9.1%  close
                   1    9.1%  delete
                   1    9.1%  mkdir
                   1    9.1%  set_permissions
                   1    9.1%  start_log_segment
                   1    9.1%  times
                   1    9.1%  unknown
          operations   share  directory
                   4   36.4%  /data/sales
                   2   18.2%  /
                   2   18.2%  /data
                   1    9.1%  /tmp
                   2   18.2%  (no directory is logged)
          operations   share  owner
                   3   27.3%  user1
                   1    9.1%  user2
                   7   63.6%  (no owner is logged)
          operations   share  client
                   4   36.4%  02020202-0202-0202-0202-020202020202 DFSClient_NONMAPREDUCE_12345672_1 10.0.0.2
                   1    9.1%  01010101-0101-0101-0101-010101010101 DFSClient_NONMAPREDUCE_12345671_1 10.0.0.1
                   6   54.5%  (no client is logged)
    "#]].assert_eq(&format!("tables:\n{tables}"));
    let rows = log.json(&["--top", "owner"]).json_lines();
    assert_eq!(rows[0], json!({"count": 3, "owner": "user1"}));
    assert_eq!(rows[2], json!({"count": 7, "owner": null}));
}

#[test]
fn a_client_id_with_several_names_is_shown_without_a_name() {
    let first = ANNA.create("/a", minute(1));
    let mut second = first.clone();
    let name = second.body.windows(9).position(|bytes| bytes == b"DFSClient").unwrap();
    second.body[name] = b'X';
    let log = Log::new();
    log.segment(1, &[first.clone(), second, first]);
    let row = &log.json(&["--top", "client"]).json_lines()[0];
    assert!(row["client_name"].is_null() && row["client_host"] == "10.0.0.1", "{row}");
}

/// Compares the search with a scan of everything, for logs with idle stretches and skewed clocks.
#[test]
fn a_time_range_has_every_operation_that_may_belong_to_it() {
    for seed in 0..12 {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let (log, mut times, mut now_ms) = (Log::new(), Vec::new(), minute(1));
        for _ in 0..20 {
            let first = times.len();
            let is_idle = random.random_bool(0.4);
            for _ in 0..random.random_range(1..6) {
                now_ms += random.random_range(0..90_000);
                let skewed_ms = now_ms - random.random_range(0..50_000);
                times.push((!is_idle && random.random_bool(0.6)).then_some(skewed_ms));
            }
            let edit = |at: &Option<u64>| at.map_or(Edit::chmod("/a"), |at| ANNA.delete("/a", at));
            log.segment(first as u64 + 1, &times[first..].iter().map(edit).collect::<Vec<_>>());
        }
        for _ in 0..4 {
            let since = random.random_range(minute(0)..now_ms);
            let until = random.random_range(since..now_ms);
            let ran = log.json(&["--since", &utc_with_ms(since), "--until", &utc_with_ms(until)]);
            let shown = txids(&ran);
            for (index, time) in times.iter().enumerate() {
                let is_shown = shown.contains(&(index as u64 + 1));
                let earlier = times[..index].iter().flatten().next_back();
                let later = times[index..].iter().flatten().next();
                let may_belong = earlier <= Some(&until) && later.is_none_or(|at| *at >= since);
                match time {
                    Some(at) => {
                        assert_eq!(is_shown, (since..=until).contains(at), "{seed} {index}");
                    }
                    None => assert!(is_shown || !may_belong, "{seed} {index}"),
                }
            }
        }
    }
}

#[test]
fn each_unavailable_part_of_the_range_is_reported() {
    let log = Log::new();
    let deletions = |first: u64| [first, first + 1].map(|at| ANNA.delete("/a", minute(at)));
    log.segment(5, &deletions(5));
    assert_eq!(log.json(&[]).status, 0);
    for (arguments, text) in [
        (["--txid", "2-6"], "transactions 2 to 4 have been purged"),
        (["--txid", "5-9"], "the edits end with transaction 6"),
        (["--since", "2026-01-01T00:01Z"], "begin with transaction 5 (2026-01-01 00:05:00Z)"),
        (["--until", "2026-01-01T00:30Z"], "end with transaction 6 as of 2026-01-01 00:06:00Z"),
    ] {
        let ran = log.json(&arguments);
        assert_reports(&ran, 1, text);
        assert_eq!(txids(&ran), [5, 6]);
    }
    assert_reports(&log.json(&["--until", "2026-01-01T00:04Z"]), 1, "begin with transaction 5");
    log.segment(9, &deletions(9));
    let ran = log.json(&[]);
    assert_reports(&ran, 1, "transactions 7 to 8 have been purged or are missing");
    assert_eq!(txids(&ran), [5, 6, 9, 10]);
}

#[test]
fn any_damage_is_reported_with_the_file_and_the_offset() {
    let log = Log::new();
    let edits = [1, 2, 3].map(|at| ANNA.delete("/a", minute(at)));
    let path = log.segment(1, &edits);
    log.segment(4, &edits);
    let (good, second) = (fs::read(&path).unwrap(), 8 + records(1, &edits[..1]).len());
    for (at, value) in [(0, 0xFF), (0, 7), (1, 0x7F), (1, 0xF0), (4, 0), (12, 9), (15, 0)] {
        let mut bytes = good.clone();
        bytes[second + at] = value;
        fs::write(&path, bytes).unwrap();
        let ran = log.json(&[]);
        assert_reports(&ran, 1, path.to_str().unwrap());
        assert_reports(&ran, 1, &format!("at byte {second}"));
        assert_eq!(txids(&ran), [1, 4, 5, 6]);
    }
}

#[test]
fn stale_and_foreign_files_are_not_mixed_into_the_log() {
    let log = Log::new();
    let stale = ["/kept", "/uncommitted"].map(|path| ANNA.delete(path, minute(1)));
    log.file("edits_inprogress_1", 1, &stale);
    log.segment(2, &[ANNA.delete("/committed", minute(2))]);
    let paths: Vec<_> = log.json(&[]).json_lines().iter().map(|it| it["path"].clone()).collect();
    assert_eq!(paths, ["/kept", "/committed"]);

    let other = Log::new();
    let renamed = other.file("copy of edits", 7, &stale);
    assert_eq!(txids(&tool(["changes", "--json", "--files", renamed.to_str().unwrap()])), [7, 8]);
    fs::write(log.0.path().join("VERSION"), "namespaceID=1\n").unwrap();
    fs::write(other.0.path().join("VERSION"), "namespaceID=2\n").unwrap();
    assert_reports(&log.run(&["--files", renamed.to_str().unwrap()]), 2, "different namespaces");
}

#[test]
fn every_field_is_documented() {
    let manual = include_str!("../../../../docs/reference/changes.md");
    for key in Key::ALL {
        assert!(manual.contains(&format!("`{}`", key.name())), "{key:?}");
    }
}
