//! `scripts/bench namenode`: the throughput of a NameNode with Hadoop's JournalNodes, with
//! `journalnode`, and with local edits only.

use anyhow::{Context, Result, ensure};
use system_tests::bench::journal::Awake;
use system_tests::bench::namenode::{measure, table};
use system_tests::process::WorkDir;

const DEFAULT_ROUNDS: usize = 7;

fn main() -> Result<()> {
    let rounds = std::env::args().nth(1).map_or(Ok(DEFAULT_ROUNDS), |word| word.parse());
    let rounds = rounds.context("usage: scripts/bench namenode [ROUNDS]")?;
    ensure!(rounds > 0, "ROUNDS must be at least 1");
    WorkDir::attempt("namenode-bench", |root| {
        let awake = Awake::keep_if_needed(&root.join("awake"))?;
        let throughput = measure(root, rounds)?;
        print!("{}\n{rounds} rounds\n\n{}", awake.describe(), table(&throughput));
        Ok(())
    })
}
