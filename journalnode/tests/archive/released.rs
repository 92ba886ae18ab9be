//! Restores archives that the binaries of earlier releases wrote from real NameNodes.
//!
//! `fixtures/1aeaab30` is from Hadoop 2.7.7 with a compressed fsimage, and `fixtures/8e7b478c` is from
//! Hadoop 3.4.3. The newer fsimage of each has the encryption zone `/zone` with `/zone/a`, and the
//! file `/moved/file`, whose directory was renamed while in a snapshot. The later edits delete and
//! recreate `/zone/a`, and overwrite the file. `restored.md5` lists the files that the release itself
//! restores, without those that contain the time of the restore.

use std::path::{Path, PathBuf};

use super::assert_ended;
use crate::support::site::{assert_restored_byte_for_byte, run_on_archive};

fn fixtures() -> [PathBuf; 2] {
    ["1aeaab30", "8e7b478c"].map(|release| {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/archive/fixtures").join(release)
    })
}

#[test]
fn archives_of_earlier_releases_are_restored_byte_for_byte() {
    for archive in fixtures() {
        assert_restored_byte_for_byte(&archive);
    }
}

#[test]
fn plans_are_checked_against_real_fsimages() {
    for archive in fixtures() {
        let restore = |line: &str| {
            run_on_archive(["restore", "--from"], &archive, &line.split(' ').collect::<Vec<_>>())
        };
        let advice = restore("--deleted /zone/a").log;
        let option = |name: &str| advice[advice.find(name).unwrap()..].split("  ").next().unwrap();
        let without = option("--without");
        assert_ended(&restore(without), 0, "will be recovered as /zone/.a.recovered-");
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
