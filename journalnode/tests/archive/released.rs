//! Restores archives that the binaries of earlier releases wrote from real NameNodes.
//!
//! `fixtures/1aeaab30` is from Hadoop 2.7.7 with a compressed fsimage, and `fixtures/8e7b478c` is from
//! Hadoop 3.4.3. The newer fsimage of each has the encryption zone `/zone` with `/zone/a`, and the
//! file `/moved/file`, whose directory was renamed while in a snapshot. The later edits delete and
//! recreate `/zone/a`, and overwrite the file. `restored.md5` lists the files that the release itself
//! restores, without those that contain the time of the restore.

use std::fs;
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};

use super::assert_ended;
use crate::support::{ConfigDir, Ended, run_to_the_end};

fn fixtures() -> [PathBuf; 2] {
    ["1aeaab30", "8e7b478c"].map(|release| {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/archive/fixtures").join(release)
    })
}

fn run(tool: [&str; 2], archive: &Path, arguments: &[&str]) -> Ended {
    let config = ConfigDir::new(&[]);
    let mut command = config.command();
    command.args(tool).arg(archive).args(arguments);
    run_to_the_end(command)
}

#[test]
fn archives_of_earlier_releases_are_restored_byte_for_byte() {
    for archive in fixtures() {
        assert_ended(&run(["archive", "--to"], &archive, &["--verify"]), 0, "are intact");
        let into = tempfile::tempdir().unwrap();
        let restored =
            run(["restore", "--from"], &archive, &["--into", into.path().to_str().unwrap()]);
        assert_ended(&restored, 0, "contains the namespace");
        let sums = fs::read_to_string(archive.join("restored.md5")).unwrap();
        assert!(sums.contains("fsimage_") && sums.contains("edits_"));
        for (sum, name) in sums.lines().map(|line| line.split_once("  ").unwrap()) {
            let content = fs::read(into.path().join("current").join(name)).unwrap();
            assert_eq!(hex::encode(Md5::digest(content)), sum, "{name}");
        }
    }
}

#[test]
fn plans_are_checked_against_real_fsimages() {
    for archive in fixtures() {
        let restore =
            |line: &str| run(["restore", "--from"], &archive, &line.split(' ').collect::<Vec<_>>());
        let advice = restore("--deleted /zone/a").log;
        let option = |name: &str| advice[advice.find(name).unwrap()..].split("  ").next().unwrap();
        let without = option("--without");
        assert_ended(&restore(without), 0, "will be recovered as /zone/a.recovered-");
        assert_ended(
            &restore(&format!("{without} --recover-into /zone")),
            0,
            "as /zone/recovered-",
        );
        assert_ended(
            &restore(&format!("{without} --recover-into /moved")),
            2,
            "same encryption zone",
        );
        assert_ended(&restore(option("--to-txid")), 0, "their blocks:\n  /moved/file\n  /zone/a\n");
    }
}
