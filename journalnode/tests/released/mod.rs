//! This build reads what the latest release has stored and sent, and still writes every key.
//! `tests/fixtures/README.md` describes the fixtures.
//!
//! The tests run the binary and spell out all names, so that no Rust type can hide a change.

mod archive;
mod hand_over;
mod journal;
mod overview;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use test_support::fixtures::record;

use crate::support::directories::PREALLOCATED_BYTES;
use crate::support::served::names;

/// Returns the files below a directory by their relative paths. As in `tests/golden`, a
/// preallocated segment loses its padding and gets the suffix `.padded`.
fn packed_files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut files = BTreeMap::new();
    for name in names(directory) {
        let path = directory.join(&name);
        if path.is_dir() {
            let inner = packed_files(&path).into_iter();
            files.extend(inner.map(|(inner, content)| (format!("{name}/{inner}"), content)));
            continue;
        }
        let mut content = fs::read(path).unwrap();
        if content.len() == PREALLOCATED_BYTES {
            content.truncate(content.iter().rposition(|byte| *byte != 0xff).unwrap() + 1);
            files.insert(format!("{name}.padded"), content);
        } else {
            files.insert(name, content);
        }
    }
    files
}

fn record_directory(name: &str, directory: &Path) {
    for (file, content) in packed_files(directory) {
        record(&format!("{name}/{file}"), content);
    }
}
