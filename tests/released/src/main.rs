//! Fails if a public item of a release is missing or has another signature. `scripts/semver` runs
//! this program, because cargo-semver-checks does not compare the types of parameters and fields.
//!
//! The arguments are rustdoc's JSON for the released version of a crate, and for the current one.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use regex::{Captures, Regex};

/// Returns one line for each public item. cargo-semver-checks covers the omitted implementations.
fn signatures(json: &Path) -> Result<BTreeSet<String>> {
    let api = public_api::Builder::from_rustdoc_json(json)
        .omit_blanket_impls(true)
        .omit_auto_trait_impls(true)
        .omit_auto_derived_impls(true)
        .build()
        .with_context(|| format!("cannot read {}", json.display()))?;
    let own_crate = json.file_stem().unwrap_or_default().to_string_lossy().replace('-', "_");
    // Another crate's type is named by its private module, which may move without breaking anything.
    let path = Regex::new(r"\b([a-z_0-9]+)(?:::[a-z_0-9]+)+(::[A-Z]\w*)")?;
    let without_modules = |found: &Captures<'_>| match found[1] == own_crate {
        true => found[0].to_owned(),
        false => format!("{}{}", &found[1], &found[2]),
    };
    Ok(api
        .items()
        .map(|item| path.replace_all(&item.to_string(), without_modules).into())
        .collect())
}

fn missing_signatures(released: &Path, current: &Path) -> Result<Vec<String>> {
    Ok(signatures(released)?.difference(&signatures(current)?).cloned().collect())
}

fn main() -> Result<()> {
    let files: Vec<_> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [released, current] = &files[..] else {
        bail!("usage: released-api RELEASED.json CURRENT.json");
    };
    let missing = missing_signatures(released, current)?;
    ensure!(
        missing.is_empty(),
        "these released items have changed or are missing. Keep each of them, as described in \
         CONTRIBUTING.md:\n{}",
        missing.join("\n")
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    const RELEASED: &str = "mod inner { pub struct Job { pub retries: u32 } }
        pub use inner::Job;
        pub const LIMIT: u16 = 1;
        pub fn run(job: &Job, name: &str) -> bool { true }";

    fn missing_after(old: &str, new: &str) -> Vec<String> {
        let folders = [RELEASED.to_owned(), RELEASED.replace(old, new)].map(|source| {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("demo.rs"), source).unwrap();
            let mut rustdoc = Command::new("rustdoc");
            rustdoc.env("RUSTC_BOOTSTRAP", "1").current_dir(folder.path());
            rustdoc.args("demo.rs --edition 2024 -Z unstable-options -w json -o .".split(' '));
            assert!(rustdoc.status().unwrap().success());
            folder
        });
        let [released, current] = folders.each_ref().map(|folder| folder.path().join("demo.json"));
        missing_signatures(&released, &current).unwrap()
    }

    #[test]
    fn a_changed_type_is_a_break() {
        assert_eq!(missing_after("u32", "u64"), ["pub demo::Job::retries: u32"]);
        assert_eq!(missing_after("&str", "String"), ["pub fn demo::run(&demo::Job, &str) -> bool"]);
        assert_eq!(missing_after("u16", "u8"), ["pub const demo::LIMIT: u16"]);
    }

    #[test]
    fn a_move_a_renamed_parameter_and_an_addition_are_no_breaks() {
        assert_eq!(missing_after("inner", "moved"), [""; 0]);
        assert_eq!(missing_after("name", "title"), [""; 0]);
        assert_eq!(missing_after("pub const", "pub fn more() {} pub const"), [""; 0]);
    }
}
