//! The copy of the source that contains the mutants. It has its own target directory, so no mutant
//! can end up in an ordinary build.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::{bugs, conditions, edit};

/// The copy of this crate gains the module `mutant`.
const SWITCHES_CRATE: &str = "proto/process/src/lib.rs";
const SWITCHES_FILE: &str = "proto/process/src/mutant.rs";

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Reads a file of the repository.
pub(crate) fn read(file: &str) -> Result<String> {
    fs::read_to_string(repository().join(file)).with_context(|| format!("cannot read {file}"))
}

/// Returns the sorted paths of all files of the repository that Git does not ignore.
pub(crate) fn files() -> Result<Vec<String>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    let output = git.current_dir(repository()).output().context("cannot run git")?;
    ensure!(output.status.success(), "cannot list the source files; run this tool in a Git clone");
    let listing = String::from_utf8(output.stdout)?;
    let existing = listing.split('\0').filter(|file| repository().join(file).is_file());
    let mut files: Vec<String> = existing.map(str::to_owned).collect();
    files.sort();
    Ok(files)
}

pub(crate) struct SourceCopy {
    source: PathBuf,
    pub(crate) target: PathBuf,
}

impl SourceCopy {
    /// Creates or updates the copy. Unchanged files are not written, so they cause no compilation.
    pub(crate) fn update() -> Result<Self> {
        let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
        let directory = repository().canonicalize()?.join(target).join("mutants");
        let copy = Self { source: directory.join("source"), target: directory.join("target") };
        let mut edits = bugs::edits()?;
        for (index, condition) in conditions::all()?.iter().enumerate() {
            edits.entry(condition.file.clone()).or_default().push(condition.edit(index));
        }
        let (file, edit) = conditions::engine_edit()?;
        edits.entry(file).or_default().push(edit);
        copy.write(SWITCHES_FILE, SWITCHES_CRATE, include_bytes!("switches.rs"))?;
        for file in files()? {
            let content = match edits.remove(&file) {
                Some(edits) => edit::apply(&read(&file)?, edits).into_bytes(),
                None if file == SWITCHES_CRATE => (read(&file)? + "pub mod mutant;\n").into_bytes(),
                None => fs::read(repository().join(&file))?,
            };
            copy.write(&file, &file, &content).with_context(|| format!("cannot copy {file}"))?;
        }
        Ok(copy)
    }

    /// Writes a file with the permissions that `original` has in the repository.
    fn write(&self, file: &str, original: &str, content: &[u8]) -> Result<()> {
        let path = self.source.join(file);
        if !fs::read(&path).is_ok_and(|old| old == content) {
            path.parent().map(fs::create_dir_all).transpose()?;
            fs::write(&path, content)?;
            fs::set_permissions(path, fs::metadata(repository().join(original))?.permissions())?;
        }
        Ok(())
    }

    /// Returns a command that runs in the copy.
    pub(crate) fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.source).env("CARGO_TARGET_DIR", &self.target);
        command
    }

    /// Runs a build command, whose words are separated by spaces, and returns its output.
    pub(crate) fn build(&self, line: &str) -> Result<String> {
        let output = self.command("env").args(line.split(' ')).output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "`{line}` failed in {}:\n{errors}", self.source.display());
        Ok(String::from_utf8(output.stdout)?)
    }
}
