//! Records the commit of a release build. Other builds omit it, because otherwise every commit
//! would recompile everything.

use std::env;
use std::path::Path;
use std::process::Command;

/// The environment variable that gives the commit for builds outside a Git clone.
const GIVEN: &str = "HDFS_HA_QUORUM_COMMIT";

fn main() {
    println!("cargo:rerun-if-env-changed={GIVEN}");
    let is_release = env::var("PROFILE").is_ok_and(|profile| profile == "release");
    let commit = env::var(GIVEN).ok().or_else(|| is_release.then(head).flatten());
    let suffix = commit.map(|commit| format!(" (commit {commit})")).unwrap_or_default();
    println!("cargo:rustc-env=VERSION_SUFFIX={suffix}");
}

fn head() -> Option<String> {
    // The sources may be unpacked inside another repository.
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    for name in ["HEAD", "logs/HEAD"] {
        let file = git(&["rev-parse", "--git-path", name])?;
        if Path::new(&file).exists() {
            println!("cargo:rerun-if-changed={file}");
        }
    }
    git(&["rev-parse", "--short=12", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
