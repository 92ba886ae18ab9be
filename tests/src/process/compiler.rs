//! Compiles the small C programs with which the harness changes a process's view of its host.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Compiles `source` to `output`, and leaves the source next to that file.
pub(crate) fn compile_c(source: &str, options: &[&str], output: &Path) -> Result<()> {
    let file = output.with_extension("c");
    fs::write(&file, source)?;
    let status = Command::new("cc").args(options).arg("-o").arg(output).arg(file).status();
    let status = status.context("cannot run cc; run scripts/prepare")?;
    ensure!(status.success(), "cc: {status}");
    Ok(())
}
