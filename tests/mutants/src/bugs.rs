//! The known bugs in `tests/mutants/bugs`, and the check that a test catches each of them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools;
use serde::Deserialize;

use crate::copy::{self, SourceCopy};
use crate::edit::{self, Edit};
use crate::parallel::in_parallel;
use crate::switches;

const TABLES: [&str; 2] =
    ["tests/mutants/bugs/failover.toml", "tests/mutants/bugs/journalnode.toml"];
const TEST_TIMEOUT_SECONDS: &str = "400";
const PASSED: &str = "result: ok. 1 passed";
const FAILED: &str = "result: FAILED. 0 passed; 1 failed";
/// The test target gives the dependencies the same features as in the tests, to avoid a rebuild.
const BUILD_DAEMONS: &str = "cargo build --quiet --workspace --exclude simulation --test failover \
    --bin journalnode --bin zkfc-rs";

#[derive(Deserialize)]
struct Table {
    bug: Vec<Bug>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Bug {
    name: String,
    replace: Vec<Replacement>,
    test: Vec<Test>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Replacement {
    file: String,
    /// Text that occurs exactly once in the file. Whitespace is ignored.
    old: String,
    /// The replacement. `$0` stands for the old text, and `BUG` is true if the bug is switched on.
    new: String,
}

/// A test that must pass without the bug, and fail with it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Test {
    /// `lib`, `sim`, or the name of an integration test.
    target: String,
    /// The name of the test, without its module.
    name: String,
    /// Other bugs without which this bug does no harm in the test.
    #[serde(default)]
    together_with: Vec<String>,
}

fn all() -> Result<Vec<Bug>> {
    let mut bugs = Vec::new();
    for file in TABLES {
        bugs.extend(toml::from_str::<Table>(&copy::read(file)?).context(file)?.bug);
    }
    Ok(bugs)
}

/// Returns the edits that plant all bugs, by file.
pub(crate) fn edits() -> Result<BTreeMap<String, Vec<Edit>>> {
    let mut edits = BTreeMap::<_, Vec<_>>::new();
    for Bug { name, replace, .. } in all()? {
        for Replacement { file, old, new } in replace {
            let found = edit::find(&copy::read(&file)?, &old);
            let [range] = found.as_slice() else {
                bail!(
                    "cannot plant {name}: `{old}` occurs {} times in {file} instead of once; \
                     update the bug in tests/mutants/bugs",
                    found.len()
                );
            };
            let new = new.replace("BUG", &format!("hadoop_process::mutant::is({name:?})"));
            let (before, after) = new.split_once("$0").context(format!("{name} lacks $0"))?;
            let edit = Edit { range: range.clone(), before: before.into(), after: after.into() };
            edits.entry(file).or_default().push(edit);
        }
    }
    Ok(edits)
}

impl Test {
    fn command_line(&self) -> String {
        // The same selection of packages for every target avoids a recompilation of dependencies.
        let cargo = "cargo test --quiet --workspace --exclude simulation";
        match self.target.as_str() {
            "sim" => "scripts/sim test --lib --test cluster".to_owned(),
            "lib" => format!("{cargo} --lib"),
            target => format!("{cargo} --test {target}"),
        }
    }

    /// Runs the test with these bugs, and returns its output.
    fn run(&self, copy: &SourceCopy, bugs: &str) -> Result<String> {
        let mut command = copy.command("timeout");
        command.arg(TEST_TIMEOUT_SECONDS).args(self.command_line().split(' '));
        let output = command.args(["--", &self.name]).env(switches::VARIABLE, bugs).output()?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

/// Checks the bugs with these names or test targets, or all bugs. Returns whether all were caught.
pub(crate) fn check(names: &[String]) -> Result<bool> {
    let bugs = all()?;
    let selected: Vec<(&Bug, &Test)> = bugs
        .iter()
        .flat_map(|bug| bug.test.iter().map(move |test| (bug, test)))
        .filter(|(bug, test)| {
            names.is_empty() || names.contains(&bug.name) || names.contains(&test.target)
        })
        .collect();
    ensure!(!selected.is_empty(), "no bug is named {names:?}; see tests/mutants/bugs");
    let copy = SourceCopy::update()?;
    // Build first, so that the timeout applies only to the tests.
    for line in BTreeSet::from_iter(selected.iter().map(|(_, test)| test.command_line())) {
        copy.build(&format!("{line} --no-run"))?;
    }
    // The tests on real Hadoop run the daemons, which `cargo test` does not build for them.
    if selected.iter().any(|(_, test)| test.target == "failover") {
        copy.build(BUILD_DAEMONS)?;
    }
    let mut escaped = 0;
    // One target runs at a time, so that simulations cannot starve a test that has real timeouts.
    let by_target = selected.into_iter().into_group_map_by(|(_, test)| &test.target);
    for cases in BTreeMap::from_iter(by_target).into_values() {
        escaped += count_escapes(&cases, |test, bugs| test.run(&copy, bugs))?;
    }
    println!("bugs not caught: {escaped}");
    Ok(escaped == 0)
}

/// Checks the bugs of one test target. `run` runs a test with the named bugs.
///
/// Load can fail a test that has real timeouts, so such a failure counts only if the test has run
/// alone. The simulations have a virtual clock.
fn count_escapes(
    cases: &[(&Bug, &Test)],
    run: impl Fn(&Test, &str) -> Result<String> + Sync,
) -> Result<usize> {
    let passes = |test| anyhow::Ok(run(test, "")?.contains(PASSED));
    let tests = cases.iter().map(|(_, test)| *test).unique_by(|test| &test.name).collect_vec();
    let baselines = in_parallel(tests.len(), |index| passes(tests[index]))?;
    let mut unsound = BTreeSet::new();
    for (test, has_passed) in tests.iter().zip(baselines) {
        if !has_passed && !passes(test)? {
            unsound.insert(&test.name);
        }
    }
    let escapes = |index: usize| {
        let (bug, test) = cases[index];
        let name = [vec![bug.name.clone()], test.together_with.clone()].concat().join("+");
        let verdict = if unsound.contains(&test.name) {
            "FAILS WITHOUT THE BUG"
        } else {
            match run(test, &name)? {
                output if output.contains(FAILED) => "caught",
                output if output.contains(PASSED) => "ESCAPED",
                _ => "TIMED OUT OR CRASHED",
            }
        };
        println!("{name:44} {verdict:8} {}", test.name);
        Ok(usize::from(verdict != "caught"))
    };
    match tests.iter().all(|test| test.target == "sim") {
        true => Ok(in_parallel(cases.len(), escapes)?.iter().sum()),
        false => (0..cases.len()).map(escapes).sum(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_known_bug_can_be_planted() {
        for (file, edits) in edits().unwrap() {
            let planted = edit::apply(&copy::read(&file).unwrap(), edits);
            assert!(syn::parse_file(&planted).is_ok(), "a bug causes a syntax error in {file}");
        }
    }

    /// CI runs only a few scenarios on real Hadoop.
    #[test]
    fn every_known_bug_has_a_test_without_hadoop() {
        for bug in all().unwrap() {
            assert!(bug.test.iter().any(|test| test.target != "failover"), "{}", bug.name);
        }
    }

    #[test]
    fn a_failure_beside_other_tests_decides_nothing() {
        let bugs = all().unwrap();
        let cases = bugs.iter().map(|bug| (bug, &bug.test[0]));
        let cases = cases.filter(|(_, test)| test.target == "failover").collect_vec();
        let alone = std::thread::current().id();
        for (with_bug, expected) in [(PASSED, cases.len()), (FAILED, 0)] {
            let run = |_: &Test, bugs: &str| match bugs {
                _ if std::thread::current().id() != alone => Ok(FAILED.to_owned()),
                "" => Ok(PASSED.to_owned()),
                _ => Ok(with_bug.to_owned()),
            };
            assert_eq!(count_escapes(&cases, run).unwrap(), expected);
        }
    }

    #[test]
    fn the_product_contains_no_switch() {
        for file in copy::files().unwrap() {
            if file.ends_with(".rs") && !file.starts_with("tests/") {
                assert!(!copy::read(&file).unwrap().contains("mutant::"), "{file}");
            }
        }
    }
}
