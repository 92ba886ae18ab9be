//! Cargo unifies the features of all selected packages, so the selection determines what the
//! daemons contain.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use super::root;

/// The selection of `scripts/package/compile`.
const PACKAGED: &str = "--package journalnode --package failover";
/// The selection of the scripts that run tests.
const TESTED: &str = "--workspace --exclude simulation";

/// Returns one line for each crate that these options of `cargo tree` select, with its features.
fn crates(options: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--locked", "--color=never", "--prefix=none", "--format={p} {f}"]);
    let output = cargo.args(options.split(' ')).current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

fn assert_disabled(feature: &str, crates: &BTreeSet<String>) {
    for line in crates {
        let features = line.rsplit(' ').next().unwrap();
        assert!(features.split(',').all(|name| name != feature), "{feature} is enabled: {line}");
    }
}

#[test]
fn a_plain_build_has_the_features_of_the_packages() {
    let script = fs::read_to_string(root().join("scripts/package/compile")).unwrap();
    assert!(script.contains(PACKAGED) && !script.contains("-features"), "update PACKAGED");
    let packaged = crates(&format!("--edges=no-dev {PACKAGED}"));
    let plain = crates("--edges=no-dev");
    let differences: Vec<_> = plain.symmetric_difference(&packaged).collect();
    assert!(differences.is_empty(), "check default-members in Cargo.toml: {differences:#?}");
    for feature in ["simulation", "testing", "test-util"] {
        assert_disabled(feature, &packaged);
    }
}

#[test]
fn the_daemons_of_the_scenarios_contain_no_simulator() {
    assert_disabled("simulation", &crates(TESTED));
}
