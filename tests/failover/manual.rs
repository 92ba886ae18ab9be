//! Runs every `sh` code block of the manual in the cluster that the manual describes. Each block
//! runs on the host that its info string names.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use system_tests::cluster::UserHosts;
use system_tests::process::{Daemon, WorkDir, wait_until};
use system_tests::quickstart::Commands;
use system_tests::ssh::KeyKind;

const DEFAULT_HOST: &str = "client";

const BLOCK_TIMEOUT: Duration = Duration::from_secs(120);

#[test]
fn every_command_in_the_manual_runs() {
    WorkDir::run("failover.manual", scenario);
}

fn scenario(root: &Path) -> Result<()> {
    let mut hosts = UserHosts::builder(root).ssh_key(KeyKind::RsaOpenSsh).build()?;
    hosts.bring_up()?;
    // The standby's controller joins the election some time after its NameNode has started.
    wait_until("a healthy cluster", BLOCK_TIMEOUT, || hosts.tool("client", &["status"]).map(Some))?;
    Commands::write(root, &hosts)?;
    let (mut ran, mut failed) = (0, Vec::new());
    for page in pages()? {
        let text = fs::read_to_string(&page)?;
        for (host, commands) in blocks(&text) {
            ran += 1;
            let (host_command, log) =
                (root.join("bin").join(host), root.join(format!("block-{ran}.log")));
            if let Err(error) = run_block(Command::new(host_command), &commands, &log) {
                failed.push(format!("{}, on {host}:\n{commands}{error:#}", page.display()));
            }
        }
    }
    ensure!(failed.is_empty(), "{}", failed.join("\n"));
    ensure!(ran > 10, "only {ran} blocks are marked");
    Ok(())
}

/// Runs a block with its output in a file. With a pipe, a background process that the block leaves
/// behind would keep the test waiting for the end of the output.
fn run_block(mut host_command: Command, commands: &str, log: &Path) -> Result<()> {
    host_command.args(["bash", "-euo", "pipefail", "-c", commands]);
    Daemon::spawn("the block", host_command, log)?.await_success(BLOCK_TIMEOUT)
}

fn pages() -> Result<Vec<PathBuf>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().context("tests/ is in a folder")?;
    let mut pages = vec![root.join("README.md")];
    let mut folders = vec![root.join("docs")];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
            } else {
                pages.push(path);
            }
        }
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
