//! The spellings of a path, in the arguments and in the edit log.

use std::fs;

use journalnode_log::editlog::encode_header;
use journalnode_log::editlog::opcodes::{CONCAT_DELETE, DELETE_SNAPSHOT};
use journalnode_log::types::LayoutVersion;
use tempfile::TempDir;
use test_support::edits::Edit;

use super::{ANNA, assert_reports, minute, records, txids};
use crate::tools::live::{Ran, tool};

const SITE: &str = "dfs.nameservices=ns1 dfs.ha.namenodes.ns1=nn1 \
    dfs.namenode.rpc-address.ns1.nn1=nn01:8020 \
    dfs.namenode.shared.edits.dir=qjournal://127.0.0.1:1/journal";
const VIEWFS: &str = "fs.defaultFS=viewfs://all \
    fs.viewfs.mounttable.all.link./sales=hdfs://ns1/data/sales";

/// Appends the ID of an RPC call.
fn called(edit: Edit) -> Edit {
    edit.raw([0, 16]).raw([1; 16]).raw([0; 4])
}

fn run(words: &str, settings: &str) -> Ran {
    let concat = Edit::new(CONCAT_DELETE).text("/.reserved/raw/all").raw(1_i32.to_be_bytes());
    let edits = [
        ANNA.delete("/data/sales/x", minute(1)),
        called(Edit::new(DELETE_SNAPSHOT).text("/.reserved/raw/data").text("s1")),
        called(concat.text("/.reserved/raw/data/part").long(minute(2))),
        called(Edit::new(DELETE_SNAPSHOT).text("/.reserved/.inodes/16390").text("s2")),
        called(Edit::new(DELETE_SNAPSHOT).text("/.reserved/raw").text("s3")),
    ];
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("edits_inprogress_0000000000000000001");
    fs::write(&file, [&encode_header(LayoutVersion::CURRENT)[..], &records(1, &edits)].concat())
        .unwrap();
    let folder = folder.path().to_str().unwrap();
    let source = if words.starts_with("changes") { "--files" } else { "--from" };
    let settings = [SITE, settings].into_iter().flat_map(str::split_whitespace);
    let options = [source, folder, "--json", "--config", folder];
    tool(words.split(' ').chain(options).chain(settings.flat_map(|setting| ["-D", setting])))
}

#[test]
fn a_raw_path_means_the_ordinary_path() {
    for (path, expected) in [
        ("/data", &[1, 2, 3][..]),
        ("/data/.snapshot/s1", &[2]),
        ("/d*/part", &[3]),
        ("/all", &[3]),
        ("/.snapshot", &[5]),
        ("/.reserved/raw/data/sales", &[1]),
        ("/.reserved/.inodes", &[4]),
    ] {
        let ran = run(&format!("changes {path}"), "");
        assert_eq!((ran.status, &txids(&ran)[..]), (0, expected), "{path}: {}", ran.err);
    }
    assert!(!run("changes --top directory", "").out.contains("/raw"));
}

#[test]
fn an_operation_is_excluded_only_with_all_of_its_paths() {
    for (words, expected) in [
        ("--exclude /data", &[3, 4, 5][..]),
        ("--exclude /data --exclude /all", &[4, 5]),
        ("/data --exclude sal*", &[2, 3]),
        ("/data --exclude sal*/", &[2, 3]),
        ("/data --exclude {all,part}", &[1, 2]),
        ("/data --exclude ales", &[1, 2, 3]),
        ("/data --exclude /data/*/x", &[2, 3]),
    ] {
        let ran = run(&format!("changes {words}"), "");
        assert_eq!((ran.status, &txids(&ran)[..]), (0, expected), "{words}: {}", ran.err);
    }
    assert_reports(&run("changes --exclude .", ""), 2, "--exclude needs");
    assert_reports(&run("changes --exclude data/x", ""), 2, "data/x");
}

#[test]
fn a_path_by_inode_is_counted_as_not_compared() {
    assert_reports(&run("changes /data", ""), 0, "1 operation could not be compared");
    for words in ["changes", "changes /data --op delete", "changes /data --client nobody"] {
        assert!(!run(words, "").err.contains("compared"), "{words}");
    }
}

#[test]
fn a_path_that_cannot_be_found_is_refused_with_the_path_to_type() {
    for (path, settings, advice) in [
        ("/sales/x", VIEWFS, "Use hdfs://ns1/data/sales/x instead"),
        ("viewfs://all/sales", VIEWFS, "Use hdfs://ns1/data/sales instead"),
        ("s3a://bucket/data", "", "hdfs://NAMESERVICE/PATH"),
        ("hdfs://other/data", "", "ns1"),
        ("/.reserved/.inodes/16390", "", "Use the ordinary path"),
        ("/data/[?]", "", "is not supported"),
    ] {
        for command in ["changes", "restore --deleted"] {
            assert_reports(&run(&format!("{command} {path}"), settings), 2, advice);
        }
    }
    for path in ["hdfs://ns1/data/sales/x", "hdfs://nn01/data/sales", "/data/sales"] {
        assert_eq!(txids(&run(&format!("changes {path}"), VIEWFS)), [1], "{path}");
    }
}
