//! Rules for the source itself: no import cycles, and documents that name files which exist.

mod advice;
mod advised_values;
mod configuration;
mod documents;
mod features;
mod ignored;
mod imports;
mod metrics;
mod monitoring;
mod simulated;
mod slow_commands;

use std::fs;
use std::path::{Path, PathBuf};

use regex::Regex;

/// Returns the folder of the repository.
fn root() -> &'static Path {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
    tests.parent().unwrap()
}

/// Returns the sorted paths of all files below `folder` that end in `ending`.
fn files_below(folder: &Path, ending: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(files_below(&path, ending));
        } else if path.to_str().unwrap().ends_with(ending) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Returns a path as it is written in documents.
fn shown(path: &Path) -> String {
    path.strip_prefix(root()).unwrap_or(path).display().to_string()
}

/// The crates of the product, with their sources.
const CRATES: [(&str, &str); 12] = [
    ("hadoop_process", "proto/process/src"),
    ("hadoop_conf", "proto/conf/src"),
    ("hadoop_security", "proto/security/src"),
    ("hadoop_ipc", "proto/ipc/src"),
    ("hadoop_peers", "proto/peers/src"),
    ("hadoop_health", "proto/health/src"),
    ("journalnode_log", "journalnode/log/src"),
    ("journalnode_client", "journalnode/client/src"),
    ("journalnode_backup", "journalnode/backup/src"),
    ("journalnode_changes", "journalnode/changes/src"),
    ("journalnode", "journalnode/src"),
    ("failover", "failover/src"),
];

/// Returns all Rust files of the product.
fn source_files() -> Vec<PathBuf> {
    CRATES.iter().flat_map(|(_, source)| files_below(&root().join(source), ".rs")).collect()
}

/// A log line carries the name of its module, and `hadoop daemonlog` sets levels by that.
#[test]
fn every_logger_of_hadoop_stands_for_a_module() {
    let logger = Regex::new(r#"\("org\.apache[^"]*", "(\w+)((?:::\w+)*)"\)"#).unwrap();
    let text = fs::read_to_string(root().join("journalnode/src/logging.rs")).unwrap();
    let mut found = 0;
    for named in logger.captures_iter(&text) {
        let (_, source) = CRATES.iter().find(|(name, _)| *name == &named[1]).unwrap();
        let module = root().join(format!("{source}{}", named[2].replace("::", "/")));
        let is_there = module.is_dir() || module.with_extension("rs").is_file();
        assert!(is_there, "{}{} is no module", &named[1], &named[2]);
        found += 1;
    }
    assert!(found > 10, "{found}");
}

/// A file that no module names is never compiled, and the compiler does not say so.
#[test]
fn every_source_file_is_a_module() {
    let mut orphans = Vec::new();
    for (_, folder) in CRATES {
        let files = files_below(&root().join(folder), ".rs");
        let sources: String = files.iter().map(|file| fs::read_to_string(file).unwrap()).collect();
        for file in files {
            let named = if file.ends_with("mod.rs") { file.parent().unwrap() } else { &file };
            let name = named.file_stem().unwrap().to_str().unwrap();
            let is_named = sources.contains(&format!("mod {name};"));
            if !is_named && !["lib", "main"].contains(&name) {
                orphans.push(shown(&file));
            }
        }
    }
    assert!(orphans.is_empty(), "no module: {orphans:?}");
}

/// The `path` attribute puts a module where no reader looks for it.
#[test]
fn every_library_module_is_in_the_file_of_its_name() {
    let files = source_files().into_iter();
    let redirecting = files.filter(|file| fs::read_to_string(file).unwrap().contains("#[path"));
    assert_eq!(redirecting.map(|file| shown(&file)).collect::<Vec<_>>(), [""; 0]);
}
