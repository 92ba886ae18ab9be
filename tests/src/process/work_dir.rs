use std::fs;
use std::io::{Write, stderr};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};

/// The folder a scenario works in; kept under `target/failures/<name>` unless the scenario
/// succeeded.
#[derive(Debug)]
pub struct WorkDir {
    name: String,
    path: PathBuf,
    succeeded: bool,
}

impl WorkDir {
    /// Creates a fresh folder `target/work/<name>`.
    pub fn create(name: &str) -> Result<Self> {
        let path = target_dir()?.join("work").join(name);
        if path.exists() {
            fs::remove_dir_all(&path).with_context(|| format!("clear {}", path.display()))?;
        }
        fs::create_dir_all(&path).with_context(|| format!("create {}", path.display()))?;
        Ok(Self { name: name.to_owned(), path, succeeded: false })
    }

    /// Runs `scenario` in a fresh folder and panics with its error, after keeping what it wrote.
    pub fn run(name: &str, scenario: impl FnOnce(&Path) -> Result<()>) {
        Self::attempt(name, scenario).unwrap_or_else(|error| panic!("{name}: {error:#}"));
    }

    /// Like [`Self::run`], but returns the error instead of panicking.
    pub fn attempt<T>(name: &str, scenario: impl FnOnce(&Path) -> Result<T>) -> Result<T> {
        let mut folder = Self::create(name)?;
        let started = Instant::now();
        let result = scenario(&folder.path);
        // Write directly, because the test runner captures `eprintln!`.
        writeln!(stderr(), "{name}: {:.0} s", started.elapsed().as_secs_f32())?;
        folder.succeeded = result.is_ok();
        result
    }

    fn keep(&self) -> Result<PathBuf> {
        let failures = target_dir()?.join("failures");
        fs::create_dir_all(&failures)?;
        let kept = failures.join(&self.name);
        if kept.exists() {
            fs::remove_dir_all(&kept)?;
        }
        fs::rename(&self.path, &kept)?;
        Ok(kept)
    }
}

impl Drop for WorkDir {
    fn drop(&mut self) {
        if self.succeeded {
            // A folder that stays is found and cleared by the next run.
            let _ = fs::remove_dir_all(&self.path);
            return;
        }
        match self.keep() {
            Ok(kept) => eprintln!("{}: logs and directories kept in {}", self.name, kept.display()),
            Err(error) => eprintln!("{}: left in {}: {error:#}", self.name, self.path.display()),
        }
    }
}

/// Returns Cargo's target folder, found from the path of this executable.
pub fn target_dir() -> Result<PathBuf> {
    Ok(profile_dir()?.parent().context("target/<profile> has a parent")?.to_owned())
}

/// Returns a binary of this workspace: `$<NAME>_BIN`, or the one beside the test executable.
pub fn built_binary(name: &str) -> Result<PathBuf> {
    let variable = format!("{}_BIN", name.to_uppercase().replace('-', "_"));
    let path = match std::env::var_os(&variable) {
        Some(path) => PathBuf::from(path),
        None => profile_dir()?.join(name),
    };
    if !path.is_file() {
        bail!(
            "no {name} binary at {}: run `cargo build --bin {name}` or set {variable}",
            path.display()
        );
    }
    Ok(path)
}

/// Returns a binary of the latest release, which is built once per machine.
pub fn released_binary(name: &str) -> Result<PathBuf> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/lib/release");
    let output = Command::new(script).arg("packages").stderr(Stdio::inherit()).output()?;
    ensure!(output.status.success(), "scripts/lib/release packages: {}", output.status);
    Ok(Path::new(String::from_utf8(output.stdout)?.trim()).join("root/usr/bin").join(name))
}

fn profile_dir() -> Result<PathBuf> {
    let executable = std::env::current_exe()?;
    // A program is in `PROFILE`, and a test is in `PROFILE/build/PACKAGE/HASH/out`.
    let is_test = executable.parent().is_some_and(|folder| folder.ends_with("out"));
    let profile = executable.ancestors().nth(if is_test { 5 } else { 1 });
    Ok(profile.context("the executable is not in Cargo's target folder")?.to_owned())
}

/// Returns the folder of files that are kept per machine, outside the repository:
/// `$HDFS_HA_QUORUM_CACHE`, else `$XDG_CACHE_HOME/hdfs-ha-quorum`, else `~/.cache/hdfs-ha-quorum`.
pub fn cache_dir() -> Result<PathBuf> {
    if let Some(named) = std::env::var_os("HDFS_HA_QUORUM_CACHE") {
        return Ok(named.into());
    }
    let base = match std::env::var_os("XDG_CACHE_HOME") {
        Some(base) => PathBuf::from(base),
        None => Path::new(&std::env::var_os("HOME").context("neither XDG_CACHE_HOME nor HOME")?)
            .join(".cache"),
    };
    Ok(base.join("hdfs-ha-quorum"))
}
