//! `scripts/bench journal`: compares the performance of `journalnode` with Hadoop's JournalNode,
//! with the raw disk, and with the limits against regressions.

use std::env;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use system_tests::bench::journal::{
    Awake, Bench, Extent, Section, circumstances, json, regressions, table,
};
use system_tests::cluster::compile_sync_delay;
use system_tests::process::WorkDir;

const USAGE: &str = "usage: scripts/bench journal [SECTION...] [--quick] [--rounds N] \
                     [--json FILE] [--sync-delay-ms N]";
/// This variable is set in the process whose syncs are delayed.
const DELAYED: &str = "JOURNAL_BENCH_DELAYED";

struct Arguments {
    sections: Vec<Section>,
    extent: Extent,
    json: Option<PathBuf>,
    sync_delay: Option<Duration>,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse(env::args().skip(1))?;
    if let Some(delay) = arguments.sync_delay
        && env::var_os(DELAYED).is_none()
    {
        return rerun_with_sync_delay(delay);
    }
    WorkDir::run("journal-bench", |root| run(&arguments, root));
    Ok(())
}

/// Runs this program again with slow syncs. All servers inherit the preloaded library.
fn rerun_with_sync_delay(delay: Duration) -> Result<()> {
    WorkDir::attempt("journal-bench-delay", |folder| {
        let mut command = Command::new(env::current_exe()?);
        command.args(env::args_os().skip(1)).env(DELAYED, "1");
        let status = command.env("LD_PRELOAD", compile_sync_delay(folder, delay)?).status()?;
        ensure!(status.success(), "the benchmark failed: {status}");
        Ok(())
    })
}

fn run(arguments: &Arguments, root: &std::path::Path) -> Result<()> {
    let awake = Awake::keep_if_needed(&root.join("awake"))?;
    let mut circumstances = circumstances(root, &awake, &arguments.extent)?;
    if let Some(delay) = arguments.sync_delay {
        circumstances.push(format!("each fdatasync is delayed by {delay:?}, so no limit applies"));
    }
    let mut bench = Bench::new(arguments.extent, root)?;
    let mut failed = Vec::new();
    for section in &arguments.sections {
        eprintln!("measuring {}", section.name());
        // A failure must not lose the results of the other sections.
        if let Err(error) = section.measure(&mut bench) {
            eprintln!("{}: {error:#}", section.name());
            failed.push(section.name());
        }
    }
    println!("{}\n", circumstances.join("\n"));
    print!("{}", table(&bench.figures, &arguments.sections));
    if let Some(file) = &arguments.json {
        let value = json(&bench.figures, &arguments.sections, &circumstances);
        std::fs::write(file, serde_json::to_string_pretty(&value)?)
            .with_context(|| format!("write {}", file.display()))?;
    }
    ensure!(failed.is_empty(), "these sections failed: {}", failed.join(" "));
    let regressed = regressions(&bench.figures);
    ensure!(
        regressed.is_empty() || arguments.sync_delay.is_some(),
        "these measurements are beyond their limits: {}",
        regressed.join(" ")
    );
    Ok(())
}

impl Arguments {
    fn parse(mut words: impl Iterator<Item = String>) -> Result<Self> {
        let mut sections = Vec::new();
        let mut extent = Extent::full();
        let mut json = None;
        let mut sync_delay = None;
        while let Some(word) = words.next() {
            match word.as_str() {
                "--quick" => extent = Extent::quick(),
                "--rounds" => {
                    let number = words.next().and_then(|number| number.parse().ok());
                    extent.rounds = number.context("--rounds requires a number")?;
                }
                "--sync-delay-ms" => {
                    let number = words.next().and_then(|number| number.parse().ok());
                    let millis = number.context("--sync-delay-ms requires a number")?;
                    sync_delay = Some(Duration::from_millis(millis));
                }
                "--json" => {
                    json = Some(words.next().context("--json requires a file name")?.into())
                }
                name => match Section::named(name) {
                    Some(section) => sections.push(section),
                    None => {
                        bail!("{USAGE}\nsections: {}", Section::ALL.map(Section::name).join(" "))
                    }
                },
            }
        }
        if sections.is_empty() {
            sections.extend(Section::ALL);
        }
        Ok(Self { sections, extent, json, sync_delay })
    }
}
