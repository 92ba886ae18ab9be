//! Prints the directory with the jars of a Hadoop version, and downloads them if necessary.

use anyhow::{Context, Result};
use system_tests::hadoop::ClassPath;

fn main() -> Result<()> {
    let version =
        std::env::args().nth(1).context("usage: scripts/lib/harness hadoop_jars VERSION")?;
    println!("{}", ClassPath::hadoop_jars(version.parse()?)?.display());
    Ok(())
}
