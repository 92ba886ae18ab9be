//! `scripts/bench segments`: the cost of 100,000 finalized segments in a journal's directory, for
//! `journalnode` and Hadoop's JournalNode.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use hadoop_ipc::client::ClientError;
use system_tests::bench::{JournalWriter, LongLog, Samples};
use system_tests::hadoop::{JournalNode, JournalNodeKind, Site};
use system_tests::process::WorkDir;
use tokio::runtime::Runtime;

const SEGMENTS: u64 = 100_000;
/// Two series of five runs; their difference shows the noise.
const DEFAULT_RUNS: usize = 10;
/// Number of times that each request is timed in a run.
const REPETITIONS: usize = 20;
const JOURNAL: &str = "long";
const TXNS: u64 = 2;
const LOG: LongLog = LongLog { txns_per_segment: TXNS, body_bytes: 0 };

/// The times of one server on one directory.
#[derive(Default)]
struct Figures {
    first_answer: Samples,
    segment: Samples,
    manifest: Samples,
}

/// A server with its own directory.
struct Subject {
    node: JournalNode,
    next: u64,
    epoch: u64,
    figures: Figures,
}

fn main() -> Result<()> {
    let runs = match std::env::args().nth(1) {
        Some(text) => text.parse().context("RUNS must be a number")?,
        None => DEFAULT_RUNS,
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    WorkDir::run("segments", |root| {
        let mut subjects = Vec::new();
        for kind in [JournalNodeKind::Java, JournalNodeKind::Rust] {
            for segments in [0, SEGMENTS] {
                subjects.push(Subject::prepare(&runtime, kind, segments, root)?);
            }
        }
        for run in 0..runs {
            eprintln!("run {} of {runs}", run + 1);
            for subject in &mut subjects {
                subject.measure(&runtime, run)?;
            }
        }
        print(&subjects);
        Ok(())
    });
    Ok(())
}

impl Subject {
    /// Formats a journal with this many finalized segments.
    fn prepare(
        runtime: &Runtime,
        kind: JournalNodeKind,
        segments: u64,
        root: &Path,
    ) -> Result<Self> {
        let mut node = JournalNode::new(&format!("{kind}-{segments}"), kind, root)?;
        node.configure(&Site::new())?;
        node.start()?;
        runtime.block_on(JournalWriter::new(&node, JOURNAL).format())?;
        node.terminate()?;
        LOG.fill(&node.journal_dir(JOURNAL).current(), segments)?;
        let next = segments * TXNS + 1;
        Ok(Self { node, next, epoch: 0, figures: Figures::default() })
    }

    /// Starts the server, times a NameNode's calls, and stops the server.
    fn measure(&mut self, runtime: &Runtime, run: usize) -> Result<()> {
        let started = Instant::now();
        self.node.spawn()?;
        runtime.block_on(JournalWriter::await_first_answer(&self.node, JOURNAL))?;
        self.figures.first_answer.add(run, started.elapsed());
        let mut writer = JournalWriter::new(&self.node, JOURNAL);
        self.epoch += 1;
        runtime.block_on(async {
            writer.new_epoch(self.epoch).await?;
            for _ in 0..REPETITIONS {
                self.figures.segment.add(run, write_segment(&mut writer, self.next).await?);
                self.next += TXNS;
                self.figures.manifest.add(run, manifest(&writer, self.next - 1).await?);
            }
            anyhow::Ok(())
        })?;
        self.node.terminate()?;
        Ok(())
    }
}

/// Returns the time of startLogSegment and finalizeLogSegment together.
async fn write_segment(writer: &mut JournalWriter, first: u64) -> Result<Duration, ClientError> {
    let begun = Instant::now();
    writer.start_segment(first).await?;
    let started = begun.elapsed();
    writer.write(LOG, first, first, TXNS).await?;
    let begun = Instant::now();
    writer.finalize(first, first + TXNS - 1).await?;
    Ok(started + begun.elapsed())
}

async fn manifest(writer: &JournalWriter, since: u64) -> Result<Duration> {
    let begun = Instant::now();
    let answer = writer.manifest(since).await?;
    let time = begun.elapsed();
    anyhow::ensure!(answer.manifest.logs.len() == 1, "{:?}", answer.manifest.logs);
    Ok(time)
}

/// The values in a row of the table.
type Row = fn(&Figures) -> &Samples;

fn print(subjects: &[Subject]) {
    println!("Medians in ms. \"noise\" is the ratio between two series on the same server.");
    let title = "result with 100,000";
    println!(
        "{:26}{:8}{:>10}{:>10}{:>10}{:>8}  {title}",
        "", "", "empty", "100,000", "ratio", "noise"
    );
    let rows: [(&str, Row); 3] = [
        ("time to first response", |figures| &figures.first_answer),
        ("start + finalize segment", |figures| &figures.segment),
        ("manifest near the end", |figures| &figures.manifest),
    ];
    for (name, of) in rows {
        for pair in subjects.chunks(2) {
            let [empty, long] = pair else { continue };
            let kind = empty.node.kind().to_string();
            let (empty, long) = (of(&empty.figures), of(&long.figures));
            println!(
                "{name:26}{kind:8}{:>10.3}{:>10.3}{:>10.2}{:>8.2}  {}",
                empty.median() * 1e3,
                long.median() * 1e3,
                long.median() / empty.median(),
                empty.noise().max(long.noise()),
                empty.compare(long),
            );
        }
    }
}
