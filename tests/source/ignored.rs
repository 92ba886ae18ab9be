//! Every ignored test is run by a step of `scripts/test release`.

use std::fs;

use regex::Regex;

use super::{files_below, root, shown};

/// The target of the tests inside the library crates.
const LIBRARY: &str = "lib";

/// A command that runs ignored tests.
struct Selection {
    target: String,
    /// A test runs if its name contains one of these texts, or if there is none.
    filters: Vec<String>,
    skipped: Vec<String>,
}

impl Selection {
    fn parse(command: &str) -> Option<Self> {
        let words: Vec<_> = command.split_whitespace().collect();
        if !words.iter().any(|word| ["--ignored", "--include-ignored"].contains(word)) {
            return None;
        }
        let before_target =
            words.iter().position(|word| ["scripts/scenario", "--test"].contains(word));
        let (target, arguments) = match before_target {
            Some(at) => (words[at + 1], &words[at + 2..]),
            None => (LIBRARY, &words[words.iter().position(|word| *word == "--lib")?..]),
        };
        let filters = arguments.iter().filter(|word| !word.starts_with('-'));
        let skipped = arguments.iter().filter_map(|word| word.strip_prefix("--skip="));
        Some(Self {
            target: target.to_owned(),
            filters: filters.map(|word| (*word).to_owned()).collect(),
            skipped: skipped.map(str::to_owned).collect(),
        })
    }

    fn runs(&self, target: &str, test: &str) -> bool {
        let matches = |texts: &[String]| texts.iter().any(|text| test.contains(text));
        target == self.target
            && (self.filters.is_empty() || matches(&self.filters))
            && !matches(&self.skipped)
    }
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap()
}

/// Returns the selections of all steps, including those in the scripts and make targets that the
/// steps or `scripts/test` call directly.
fn selections() -> Vec<Selection> {
    let steps = read("tests/release-steps.txt") + &read("scripts/test");
    let makefile = read("Makefile");
    let mut commands = steps.clone();
    let call = Regex::new(r"make (?:--silent )?(\w[\w-]*)|scripts/\w+/[\w-]+").unwrap();
    for called in call.captures_iter(&steps) {
        commands += &match called.get(1) {
            Some(target) => {
                let recipe = makefile.split_once(&format!("\n{}:", target.as_str())).unwrap().1;
                format!("{}\n", recipe.split("\n\n").next().unwrap())
            }
            None => read(&called[0]),
        };
    }
    commands.lines().filter(|line| !line.starts_with('#')).filter_map(Selection::parse).collect()
}

/// Whether the file belongs to `journalnode/tests/processes.rs`, whose modules are its siblings.
fn is_in_processes(file: &str) -> bool {
    let module = file.strip_prefix("journalnode/tests/").and_then(|path| path.split('/').next());
    module.is_some_and(|name| {
        read("journalnode/tests/processes.rs").contains(&format!("mod {name};"))
    })
}

/// Returns the test target of a source file, and the path of the file's module in that target.
fn module_of(file: &str) -> (&str, String) {
    let (target, path) = match file.split_once("/src/") {
        Some((_, path)) => (LIBRARY, path),
        None if is_in_processes(file) => ("processes", file.split_once("tests/").unwrap().1),
        None => file.split_once("tests/").unwrap().1.split_once('/').unwrap_or((file, "")),
    };
    (target, path.trim_end_matches(".rs").trim_end_matches("/mod").replace('/', "::"))
}

#[test]
fn every_ignored_test_belongs_to_a_step_of_the_release_suite() {
    let ignored = Regex::new(r#"(?ms)^ *#\[ignore(?: = "([^"]*)")?\].*?fn (\$?\w+)"#).unwrap();
    let selections = selections();
    let mut orphans = Vec::new();
    let mut count = 0;
    for part in ["proto", "journalnode", "failover", "tests"] {
        for file in files_below(&root().join(part), ".rs") {
            let text = fs::read_to_string(&file).unwrap();
            let file = shown(&file);
            for found in ignored.captures_iter(&text) {
                count += 1;
                let (target, module) = module_of(&file);
                let test = format!("{module}::{}", &found[2]);
                // Some tests start an ignored test of the same file as a second process.
                let caller = found.get(1).and_then(|why| why.as_str().strip_prefix("run by "));
                let is_called = caller.is_some_and(|name| text.contains(&format!("fn {name}(")));
                if !is_called && !selections.iter().any(|step| step.runs(target, &test)) {
                    orphans.push(format!("{file}: {}", &found[2]));
                }
            }
        }
    }
    assert!(count > 0, "no ignored test was recognized");
    assert!(orphans.is_empty(), "add a step to tests/release-steps.txt for: {orphans:#?}");
}
