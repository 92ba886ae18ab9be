//! `scripts/bench edits`: how fast a standby gets cached and evicted edits by RPC, from
//! `journalnode` and from Hadoop's JournalNode.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hadoop_ipc::client::ClientError;
use serde_json::{Value, json};
use system_tests::bench::{JournalWriter, LongLog, Samples};
use system_tests::hadoop::{JournalNode, JournalNodeKind, Site};
use system_tests::process::WorkDir;
use tokio::runtime::Runtime;

/// Two series of five runs; their difference shows the noise.
const DEFAULT_RUNS: usize = 10;
/// The JIT compiler works on a new JVM for seconds. A server is steady once two windows differ by
/// at most this fraction.
const STEADY_WITHIN: f64 = 0.1;
/// Long enough that a GC pause or a stall of the machine has little effect.
const WARM_WINDOW: Duration = Duration::from_secs(3);
/// A server that is not steady after this time is measured anyway, and its noise is higher.
const WARM_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// Number of calls that are timed together.
const CALLS: u64 = 50;
const JOURNAL: &str = "tailed";
const SEGMENTS: u64 = 10;
const BATCH_TXNS: u64 = 1000;
/// Number of transactions that a call asks for.
const MAX_TXNS: u32 = 1000;
/// Operations of about the size of a mkdir.
const LOG: LongLog = LongLog { txns_per_segment: 10_000, body_bytes: 100 };
const TXNS: u64 = SEGMENTS * LOG.txns_per_segment;
/// The cache holds a tenth of the written edits.
const CACHE_BYTES: u64 = 1 << 20;
/// The distance between calls, chosen so that each reads a different part of its segment.
const STRIDE: u64 = 37_123;

/// The position where the calls of a row begin.
#[derive(Clone, Copy)]
enum Place {
    Cache,
    InOrder,
    Anywhere,
}

const PLACES: [Place; 3] = [Place::Cache, Place::InOrder, Place::Anywhere];

/// A server with the time of [`CALLS`] calls at each position, or the reason for a missing time.
struct Subject {
    node: JournalNode,
    writer: JournalWriter,
    times: [Result<Samples, String>; PLACES.len()],
}

fn main() -> Result<()> {
    let (runs, file) = arguments()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    WorkDir::run("edits-bench", |root| {
        let kinds = [JournalNodeKind::Java, JournalNodeKind::Rust];
        let [mut java, mut rust] = kinds.map(|kind| Subject::prepare(&runtime, kind, root));
        for subject in [&mut java, &mut rust].into_iter().flatten() {
            subject.warm(&runtime)?;
        }
        for run in 0..runs {
            eprintln!("run {} of {runs}", run + 1);
            for subject in [&mut java, &mut rust] {
                subject
                    .as_mut()
                    .map_err(|error| anyhow::anyhow!("{error:#}"))?
                    .measure(&runtime, run)?;
            }
        }
        report(&mut java?, &mut rust?, file.as_deref())
    });
    Ok(())
}

impl Subject {
    /// Starts a server and writes to it until the first edits have been evicted from its cache.
    fn prepare(runtime: &Runtime, kind: JournalNodeKind, root: &Path) -> Result<Self> {
        let mut node = JournalNode::new(&kind.to_string(), kind, root)?;
        let mut site = Site::new();
        site.set("dfs.ha.tail-edits.in-progress", true)
            // This is the setting for observers, which receive edits regardless of how far they
            // lag.
            .set("dfs.ha.tail-edits.period", "0ms")
            .set("dfs.journalnode.edit-cache-size.bytes", CACHE_BYTES);
        node.configure(&site)?;
        node.start()?;
        let mut writer = JournalWriter::new(&node, JOURNAL);
        runtime.block_on(write(&mut writer))?;
        Ok(Self { node, writer, times: PLACES.map(|_| Ok(Samples::default())) })
    }

    /// Warms up the server at each position that it serves, until the calls stop getting faster.
    fn warm(&mut self, runtime: &Runtime) -> Result<()> {
        for (place, times) in PLACES.into_iter().zip(&mut self.times) {
            match runtime.block_on(warm(&self.writer, place)) {
                Ok(took) => eprintln!("{}, {}: {took}", self.node.kind(), place.name()),
                Err(ReadError::Refused(class)) => *times = Err(class),
                Err(ReadError::Other(error)) => return Err(error),
            }
        }
        Ok(())
    }

    fn measure(&mut self, runtime: &Runtime, run: usize) -> Result<()> {
        for (place, times) in PLACES.into_iter().zip(&mut self.times) {
            let Ok(samples) = times else { continue };
            match runtime.block_on(read(&self.writer, place)) {
                Ok(time) => samples.add(run, time),
                Err(ReadError::Refused(class)) => *times = Err(class),
                Err(ReadError::Other(error)) => return Err(error),
            }
        }
        Ok(())
    }
}

/// The last segment stays in progress, as it does with a real NameNode.
async fn write(writer: &mut JournalWriter) -> Result<(), ClientError> {
    writer.format().await?;
    writer.new_epoch(1).await?;
    for index in 0..SEGMENTS {
        let first = index * LOG.txns_per_segment + 1;
        writer.write_whole(LOG, first, BATCH_TXNS).await?;
        if index + 1 < SEGMENTS {
            writer.finalize(first, first + LOG.txns_per_segment - 1).await?;
        }
    }
    Ok(())
}

enum ReadError {
    /// The server refused with this Java exception class.
    Refused(String),
    Other(anyhow::Error),
}

/// Reads until two windows agree, and returns a message with the elapsed time.
async fn warm(writer: &JournalWriter, place: Place) -> Result<String, ReadError> {
    let begun = Instant::now();
    let mut before = window(writer, place).await?;
    while begun.elapsed() < WARM_UP_TIMEOUT {
        let now = window(writer, place).await?;
        if (now / before - 1.0).abs() <= STEADY_WITHIN {
            return Ok(format!("steady after {:.0} s", begun.elapsed().as_secs_f64()));
        }
        before = now;
    }
    Ok(format!("not steady within {WARM_UP_TIMEOUT:?}"))
}

/// Returns the mean time of [`CALLS`] calls over one window, in seconds.
async fn window(writer: &JournalWriter, place: Place) -> Result<f64, ReadError> {
    let begun = Instant::now();
    let mut rounds = 0_u32;
    while begun.elapsed() < WARM_WINDOW {
        read(writer, place).await?;
        rounds += 1;
    }
    Ok(begun.elapsed().as_secs_f64() / f64::from(rounds))
}

/// Returns the time of [`CALLS`] calls. Each call must return all requested transactions.
async fn read(writer: &JournalWriter, place: Place) -> Result<Duration, ReadError> {
    let begun = Instant::now();
    for call in 0..CALLS {
        match writer.edits(place.txid(call), MAX_TXNS).await {
            Ok(answer) if answer.txn_count == MAX_TXNS => {}
            Ok(answer) => {
                let text = format!("received {} of {MAX_TXNS} transactions", answer.txn_count);
                return Err(ReadError::Other(anyhow::anyhow!(text)));
            }
            Err(ClientError::Remote(remote)) => {
                return Err(ReadError::Refused(remote.exception.class.into_owned()));
            }
            Err(error) => return Err(ReadError::Other(error.into())),
        }
    }
    Ok(begun.elapsed())
}

impl Place {
    fn txid(self, call: u64) -> u64 {
        let max = u64::from(MAX_TXNS);
        match self {
            // Each call reads one of the most recent batches.
            Self::Cache => TXNS + 1 - max * (1 + call % 4),
            Self::InOrder => 1 + call * max,
            Self::Anywhere => 1 + call * STRIDE % (TXNS / 2),
        }
    }

    /// Returns the name for the printed table.
    fn label(self) -> &'static str {
        match self {
            Self::Cache => "cached",
            Self::InOrder => "evicted, sequential reads",
            Self::Anywhere => "evicted, scattered reads",
        }
    }

    /// Returns the name used in JSON, which must not change.
    fn name(self) -> &'static str {
        match self {
            Self::Cache => "in the cache",
            Self::InOrder => "left the cache, in order",
            Self::Anywhere => "left the cache, anywhere",
        }
    }
}

fn report(java: &mut Subject, rust: &mut Subject, file: Option<&Path>) -> Result<()> {
    ensure!(
        java.times[0].is_ok() && rust.times.iter().all(Result::is_ok),
        "a server rejected calls that it should have served"
    );
    let bytes = LOG.records(1, 1).len();
    println!(
        "getJournaledEdits, {MAX_TXNS} transactions of {bytes} bytes per call, one call at a \
         time.\n\
         Median calls per second. \"noise\" is the ratio between two alternating series."
    );
    println!("{:26}{:>12}{:>12}{:>8}{:>8}", "", "Hadoop", "journalnode", "ratio", "noise");
    let mut rows = Vec::new();
    for (place, (theirs, ours)) in PLACES.iter().zip(java.times.iter().zip(&rust.times)) {
        let (theirs_per_s, ours_per_s) = (per_second(theirs), per_second(ours));
        let noise = [theirs, ours].into_iter().flatten().map(Samples::noise).fold(1.0, f64::max);
        println!(
            "{:26}{:>12}{:>12}{:>8}{noise:>8.2}",
            place.label(),
            shown(theirs_per_s),
            shown(ours_per_s),
            theirs_per_s
                .zip(ours_per_s)
                .map_or_else(|| "-".to_owned(), |(theirs, ours)| format!("{:.1}", ours / theirs)),
        );
        if let Err(class) = theirs {
            println!("  Hadoop's JournalNode failed with {class}");
        }
        rows.push(row(*place, theirs, ours));
    }
    java.node.terminate()?;
    rust.node.terminate()?;
    let Some(file) = file else { return Ok(()) };
    std::fs::write(file, serde_json::to_string_pretty(&Value::Array(rows))?)
        .with_context(|| format!("write {}", file.display()))
}

fn row(place: Place, java: &Result<Samples, String>, rust: &Result<Samples, String>) -> Value {
    json!({
        "name": place.name(),
        "unit": "calls per second",
        "java": per_second(java),
        "java_error": java.as_ref().err(),
        "journalnode": per_second(rust),
    })
}

fn per_second(times: &Result<Samples, String>) -> Option<f64> {
    times.as_ref().ok().map(|samples| CALLS as f64 / samples.median())
}

fn shown(value: Option<f64>) -> String {
    value.map_or_else(|| "fails".to_owned(), |value| format!("{value:.1}"))
}

/// `[RUNS] [--json FILE]`
fn arguments() -> Result<(usize, Option<PathBuf>)> {
    let (mut runs, mut file) = (DEFAULT_RUNS, None);
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        match word.as_str() {
            "--json" => file = Some(words.next().context("--json requires a file name")?.into()),
            number => match number.parse() {
                Ok(number) if number > 0 => runs = number,
                _ => bail!("usage: scripts/bench edits [RUNS] [--json FILE]"),
            },
        }
    }
    Ok((runs, file))
}
