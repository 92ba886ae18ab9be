//! `scripts/versions`: tests `journalnode` and `zkfc-rs` with several releases of Hadoop and
//! ZooKeeper.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use system_tests::hadoop::{FailoverControllerKind, Release, Version};
use system_tests::process::WorkDir;
use system_tests::versions::{Row, table, try_release, try_upgrade};

/// Each Hadoop release, paired with a ZooKeeper release from the same period.
const RELEASES: [Release; 6] = [
    Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) },
    OLD,
    NEW,
    Release::UNDER_TEST,
    Release { hadoop: Version(3, 5, 0), zookeeper: Version(3, 9, 7) },
    Release { hadoop: Version(3, 5, 0), zookeeper: Version(3, 10, 0) },
];
/// The release from which NameNodes are upgraded.
const OLD: Release = Release { hadoop: Version(2, 10, 2), zookeeper: Version(3, 4, 14) };
/// The release to which NameNodes are upgraded.
const NEW: Release = Release { hadoop: Version(3, 3, 6), zookeeper: Version(3, 6, 4) };

/// The options of the command line.
struct Options {
    hadoop: Option<Version>,
    zookeeper: Option<Version>,
    kind: FailoverControllerKind,
    json: Option<PathBuf>,
}

fn main() -> ExitCode {
    match options().and_then(|options| run(&options)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("versions: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// `[HADOOP [ZOOKEEPER]] [--java] [--json FILE]`
fn options() -> Result<Options> {
    let kind = FailoverControllerKind::Rust;
    let mut options = Options { hadoop: None, zookeeper: None, kind, json: None };
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        match word.as_str() {
            "--json" => {
                options.json = Some(words.next().context("--json requires a file name")?.into())
            }
            "--java" => options.kind = FailoverControllerKind::Java,
            number if options.hadoop.is_none() => options.hadoop = Some(number.parse()?),
            number if options.zookeeper.is_none() => options.zookeeper = Some(number.parse()?),
            _ => bail!("usage: scripts/versions [HADOOP [ZOOKEEPER]] [--java] [--json FILE]"),
        }
    }
    Ok(options)
}

fn run(options: &Options) -> Result<bool> {
    let mut rows = Vec::new();
    for release in releases(options)? {
        let name = format!("versions.{}.{}", release.hadoop, release.zookeeper);
        rows.push(row(&name, |root| try_release(root, release, options.kind))?);
    }
    if options.hadoop.is_none() {
        rows.push(row("versions.upgrade", |root| try_upgrade(root, OLD, NEW, options.kind))?);
    }
    print!("\n{}", table(&rows));
    if let Some(file) = &options.json {
        let json = serde_json::to_string_pretty(&rows)? + "\n";
        std::fs::write(file, json).with_context(|| format!("write {}", file.display()))?;
    }
    Ok(rows.iter().all(Row::passed))
}

/// Keeps the folder of a cluster on which a step failed.
fn row(name: &str, take: impl FnOnce(&Path) -> Result<Row>) -> Result<Row> {
    let mut made = None;
    let outcome = WorkDir::attempt(name, |root| made.insert(take(root)?).ensure_passed());
    match made {
        Some(row) => Ok(row),
        None => Err(outcome.err().context("the test produced no result")?),
    }
}

/// Returns all releases, or only the named one. Each has a contemporary ZooKeeper, unless a
/// ZooKeeper version was named too.
fn releases(options: &Options) -> Result<Vec<Release>> {
    let Some(hadoop) = options.hadoop else { return Ok(RELEASES.to_vec()) };
    let known = RELEASES.into_iter().find(|release| release.hadoop == hadoop);
    let zookeeper = options.zookeeper.or(known.map(|release| release.zookeeper));
    let zookeeper =
        zookeeper.with_context(|| format!("specify a ZooKeeper version for Hadoop {hadoop}"))?;
    Ok(vec![Release { hadoop, zookeeper }])
}
