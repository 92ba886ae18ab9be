//! Runs every `sh` code block of the manual in the cluster that the manual describes. Each block
//! runs on the host that its info string names.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use system_tests::ha::UserHosts;
use system_tests::hadoop::FailoverControllerKind::Rust;
use system_tests::hadoop::{JournalNodeKind, Site};
use system_tests::process::WorkDir;
use system_tests::quickstart::Commands;
use system_tests::ssh::KeyKind;

const DEFAULT_HOST: &str = "client";

#[test]
fn every_command_in_the_manual_runs() {
    WorkDir::run("failover.manual", scenario);
}

fn scenario(root: &Path) -> Result<()> {
    let mut hosts = UserHosts::create(root, KeyKind::RsaOpenSsh, &Site::new())?;
    hosts.format_and_start([Rust, Rust], JournalNodeKind::Rust, &[])?;
    Commands::write(root, &hosts)?;
    let (mut ran, mut failed) = (0, Vec::new());
    for page in pages()? {
        let text = fs::read_to_string(&page)?;
        for (host, commands) in blocks(&text) {
            ran += 1;
            let mut shell = Command::new(root.join("bin").join(host));
            let output = shell.args(["bash", "-euo", "pipefail", "-c", &commands]).output()?;
            if !output.status.success() {
                let printed = [output.stdout, output.stderr].concat();
                let (page, printed) =
                    (page.display(), String::from_utf8_lossy(&printed).into_owned());
                failed.push(format!("{page}, on {host}: {}\n{commands}{printed}", output.status));
            }
        }
    }
    ensure!(failed.is_empty(), "{}", failed.join("\n"));
    ensure!(ran > 10, "only {ran} blocks are marked");
    Ok(())
}

fn pages() -> Result<Vec<PathBuf>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().context("tests/ is in a folder")?;
    let mut pages = vec![root.join("README.md")];
    for entry in fs::read_dir(root.join("docs"))? {
        pages.push(entry?.path());
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.sort();
    Ok(pages)
}

/// Returns host and commands of each block that is marked `sh`, or `sh HOST`.
fn blocks(page: &str) -> Vec<(&str, String)> {
    let mut blocks = Vec::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        let Some(mark) = line.strip_prefix("```") else { continue };
        let body: Vec<_> = lines.by_ref().take_while(|line| !line.starts_with("```")).collect();
        let (language, host) = mark.split_once(' ').unwrap_or((mark, DEFAULT_HOST));
        if language == "sh" {
            blocks.push((host, body.join("\n") + "\n"));
        }
    }
    blocks
}
