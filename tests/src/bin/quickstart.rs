//! `scripts/quickstart`: formats and starts a cluster with automatic failover, and then kills the
//! active NameNode.

use std::process::ExitCode;

use anyhow::{Result, bail};
use system_tests::process::cache_dir;
use system_tests::quickstart::{Front, Tour};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match run(&words) {
        Ok(()) => ExitCode::SUCCESS,
        // The foreground process reads and prints the output of the process that owns the cluster.
        Err(error) if words.first() == Some(&Front::OWNER) => {
            println!("\nThe quickstart failed: {error:#}");
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("quickstart: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(words: &[&str]) -> Result<()> {
    let folder = cache_dir()?.join("quickstart");
    match words {
        [] => Front::of(&folder).run(None),
        [option @ ("--keep" | "--java")] => Front::of(&folder).run(Some(option)),
        ["--stop"] => Front::of(&folder).stop(),
        [Front::OWNER] => Tour::start(&folder)?.show(),
        [Front::OWNER, "--keep"] => Tour::start(&folder)?.keep(),
        [Front::OWNER, "--java"] => Tour::keep_javas(&folder),
        _ => bail!("usage: scripts/quickstart [--keep | --java | --stop]"),
    }
}
