//! `scripts/bench changes`: times the commands that read edits, beside `hdfs oev`, `cksum` and
//! `curl`. All files are in the page cache, and all output goes to `/dev/null`.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use journalnode_log::editlog::{encode_header, encode_op};
use journalnode_log::types::{LayoutVersion, SegmentFile, TxId};
use system_tests::bench::{JournalWriter, LongLog, time};
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::hadoop::{JournalNode, JournalNodeKind, Jvm, NameNode, Site, java_on};
use system_tests::process::{Launcher, WorkDir, built_binary};

const VIEWER: &str = "org.apache.hadoop.hdfs.tools.offlineEditsViewer.OfflineEditsViewer";
const PATH: &str = "/data/db3/table17";
const PER_SECOND: u64 = 4000;

/// The transactions between two rolls at that rate.
const SEGMENT_TXNS: u64 = 120 * PER_SECOND;

/// The default of `dfs.image.transfer.bandwidthPerSec` in Hadoop 3.4.
const DEFAULT_BANDWIDTH: u64 = 50 << 20;

/// The default of `dfs.namenode.max.extra.edits.segments.retained`.
const RETAINED_SEGMENTS: u64 = 10_000;

fn main() -> Result<()> {
    let sizes: Result<Vec<u64>, _> = std::env::args().skip(1).map(|word| word.parse()).collect();
    let sizes = sizes.context("usage: scripts/bench changes [MILLIONS...]")?;
    WorkDir::attempt("changes-bench", measure_small_segments)?;
    for millions in if sizes.is_empty() { vec![3, 30] } else { sizes } {
        let txns = millions * 1_000_000;
        println!("\n{millions} million transactions");
        WorkDir::attempt("changes-bench", |root| measure_file(root, txns))?;
        WorkDir::attempt("changes-bench", |root| {
            let segments = write_log(root, txns, SEGMENT_TXNS)?;
            for kind in [JournalNodeKind::Rust, JournalNodeKind::Java] {
                println!("{} segments on three JournalNodes of the kind {kind}", segments.len());
                let start = |bandwidth| {
                    start(&root.join(format!("{kind}-{bandwidth}")), kind, &segments, bandwidth)
                };
                // With Hadoop's default bandwidth, every client would take the same time.
                measure_cluster(&start(0)?, kind, txns)?;
                measure_writer(&start(DEFAULT_BANDWIDTH)?)?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

fn write_log(directory: &Path, txns: u64, per_segment: u64) -> Result<Vec<PathBuf>> {
    let start_ms = hadoop_process::tools::time::now_ms() - txns * 1000 / PER_SECOND - 60_000;
    let mut edits = test_support::edits::workload(rand::random(), start_ms, PER_SECOND);
    let write = |first: u64| {
        let txids = first as i64..=(first + per_segment - 1).min(txns) as i64;
        let name = SegmentFile::finalized(TxId(*txids.start()), TxId(*txids.end()));
        let path = directory.join(name.to_string());
        let mut file = BufWriter::with_capacity(1 << 20, File::create(&path)?);
        file.write_all(&encode_header(LayoutVersion::CURRENT))?;
        for (txid, edit) in txids.zip(&mut edits) {
            file.write_all(&encode_op(edit.opcode, TxId(txid), &edit.body))?;
        }
        file.into_inner()?.sync_all()?;
        Ok(path)
    };
    (1..=txns).step_by(per_segment as usize).map(write).collect()
}

/// Reads files into the page cache, so that the first command does not pay for the disk.
fn warm(files: &[PathBuf]) -> Result<()> {
    ensure!(Command::new("cksum").args(files).output()?.status.success());
    Ok(())
}

fn journalnode(words: &str) -> Result<Command> {
    let mut command = Command::new(built_binary("journalnode")?);
    command.args(words.split(' '));
    Ok(command)
}

fn measure_file(root: &Path, txns: u64) -> Result<()> {
    let file = write_log(root, txns, txns)?.remove(0);
    println!("one file of {} MB", file.metadata()?.len() / 1_000_000);
    Site::new().write(&root.join("conf"))?;
    let viewer = |processor: &str| {
        let mut command = java_on(Jvm::AsInstalled, &Launcher::here(), &root.join("conf"), VIEWER)?;
        command.args(["-p", processor, "-o", "/dev/null", "-i"]).arg(&file);
        time(&format!("hdfs oev -p {processor}"), &command, None)
    };
    warm(std::slice::from_ref(&file))?;
    time("cksum", Command::new("cksum").arg(&file), None)?;
    let stats = Some(("oev -p stats", viewer("stats")?));
    let xml = Some(("oev", viewer("xml")?));
    for (words, peer) in [
        (&*format!("changes {PATH} --files"), stats),
        ("changes /data/*/table17 --files", stats),
        ("changes --top directory --files", stats),
        ("changes --top operation --files", stats),
        ("changes --top owner --files", stats),
        ("changes --top client --files", stats),
        ("changes --json --files", xml),
        ("changes --files", xml),
        ("dump --json", xml),
    ] {
        time(words, journalnode(words)?.arg(&file), peer)?;
    }
    measure_many_paths(&file)?;
    let noise: Vec<u8> = (0..txns / 3).map(|_| rand::random()).collect();
    fs::write(&file, [&encode_header(LayoutVersion::CURRENT)[..], &noise].concat())?;
    let label = format!("dump --all of {} MB of noise", noise.len() / 1_000_000);
    time(&label, journalnode("dump --all")?.arg(&file), None).map(drop)
}

/// Compares searches for many patterns with a search for one path. Few operations match, so that
/// the output takes little of the time.
fn measure_many_paths(file: &Path) -> Result<()> {
    let search = |label: &str, patterns: Vec<String>, peer| {
        let mut command = journalnode("changes")?;
        time(&format!("changes, {label}"), command.args(patterns).arg("--files").arg(file), peer)
    };
    let peer = Some(("one path", search("one path", vec![PATH.to_owned()], None)?));
    type Pattern = fn(usize) -> String;
    let cases: [(_, _, Pattern); 6] = [
        ("paths with a common prefix", 1000, |n| format!("/data/db3/table{n}7")),
        ("paths without one", 1000, |n| format!("/{}{n}/x", ["data", "logs/app-", "", "u"][n % 4])),
        ("files", 1000, |n| {
            format!("/data/db{}/table{}/day=0/part-{n:05}.parquet", n % 7, n % 300)
        }),
        ("globs with a common prefix", 100, |n| format!("/data/*/table{}?", n + 29)),
        ("globs without one", 100, |n| format!("/*/*{n}/[a-z]*{n}x")),
        ("globs for file names", 100, |n| format!("/data/*/*/*/*-{n:03}00*.parquet")),
    ];
    for (label, count, pattern) in cases {
        search(&format!("{count} {label}"), (0..count).map(pattern).collect(), peer)?;
    }
    Ok(())
}

fn start(
    root: &Path,
    kind: JournalNodeKind,
    segments: &[PathBuf],
    bandwidth: u64,
) -> Result<Cluster> {
    let builder = Cluster::builder(root).journalnodes([kind; 3]);
    let builder = builder.set("dfs.image.transfer.bandwidthPerSec", bandwidth);
    let mut cluster = builder.set("dfs.journalnode.scrub.interval", 0).build()?;
    cluster.journalnodes.iter_mut().for_each(|node| node.run_on(Jvm::AsInstalled));
    cluster.start_namenodes()?;
    ensure!(cluster.archiver()?.arg("--once").output()?.status.success());
    cluster.namenodes.iter_mut().try_for_each(NameNode::kill)?;
    cluster.journalnodes.iter_mut().try_for_each(JournalNode::kill)?;
    for journal in cluster.journal_dirs() {
        for segment in segments {
            let name = segment.file_name().unwrap_or_default();
            let link = journal.current().join(name);
            if link.exists() {
                fs::remove_file(&link)?;
            }
            fs::hard_link(segment, link)?;
        }
    }
    cluster.start_journalnodes()?;
    warm(segments)?;
    Ok(cluster)
}

fn tool(cluster: &Cluster, words: &str) -> Result<Command> {
    let mut command = journalnode(words)?;
    command.arg("--config").arg(cluster.namenodes[0].conf_dir());
    Ok(command)
}

/// Times the download of each segment from one node.
fn time_curl(cluster: &Cluster, txns: u64, per_segment: u64) -> Result<Duration> {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--fail"]);
    let server = cluster.journalnodes[0].http_address();
    for first in (1..=txns).step_by(per_segment as usize) {
        curl.arg(format!("http://{server}/getJournal?jid={NAMESERVICE}&segmentTxId={first}"));
    }
    time("curl", &curl, None)
}

/// A quiet cluster has many segments of two transactions.
fn measure_small_segments(root: &Path) -> Result<()> {
    let segments = write_log(root, 2 * RETAINED_SEGMENTS, 2)?;
    for kind in [JournalNodeKind::Rust, JournalNodeKind::Java] {
        println!("{} small segments on three JournalNodes of the kind {kind}", segments.len());
        let cluster = start(&root.join(kind.to_string()), kind, &segments, DEFAULT_BANDWIDTH)?;
        let peer = Some(("curl", time_curl(&cluster, 2 * RETAINED_SEGMENTS, 2)?));
        let mut search = tool(&cluster, "changes")?;
        time("changes --since", search.args(["--since", "10 minutes ago"]), peer)?;
    }
    Ok(())
}

fn measure_cluster(cluster: &Cluster, kind: JournalNodeKind, txns: u64) -> Result<()> {
    let peer = Some(("curl", time_curl(cluster, txns, SEGMENT_TXNS)?));
    let follow = format!("changes --follow --json --txid 1-{txns}");
    for words in [&format!("changes {PATH}"), "changes --json", &follow] {
        time(words, &tool(cluster, words)?, peer)?;
    }
    if kind == JournalNodeKind::Rust {
        time("verify", journalnode("verify")?.arg(cluster.journal_dirs()[0].root()), None)?;
        let begun = Instant::now();
        ensure!(cluster.archiver()?.arg("--once").output()?.status.success());
        println!("{:<44} {:>8.3} s", "archive --once", begun.elapsed().as_secs_f64());
        for words in [
            "archive --verify --to",
            &format!("changes {PATH} --from"),
            "restore --list --from",
            "restore --dry-run --from",
            &format!("restore --deleted {PATH} --from"),
        ] {
            time(words, journalnode(words)?.arg(cluster.archive_dir()), None)?;
        }
    }
    Ok(())
}

/// Compares the latency of a write to each node in turn, with and without a search. The search runs at idle
/// priority, because a real search uses the CPUs of another host.
fn measure_writer(cluster: &Cluster) -> Result<()> {
    const ROUNDS: usize = 6;
    const TURN: Duration = Duration::from_millis(750);
    let nodes = &cluster.journalnodes;
    let search = tool(cluster, &format!("changes {PATH}"))?;
    let log = LongLog { txns_per_segment: 0, body_bytes: 100 };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut writers: Vec<_> = nodes.iter().map(|node| JournalWriter::new(node, "other")).collect();
    for writer in &mut writers {
        runtime.block_on(async {
            writer.format().await?;
            writer.new_epoch(1).await?;
            writer.start_segment(1).await
        })?;
    }
    let mut idle = Command::new("chrt");
    idle.args(["--idle", "0"]).arg(search.get_program()).args(search.get_args());
    idle.stdout(Stdio::null()).stderr(Stdio::null());
    let (mut txid, mut medians) = (0, [Vec::new(), Vec::new()]);
    // The first round warms up the JIT compiler.
    for turn in 0..2 * (ROUNDS + 1) {
        let (begun, mut times) = (Instant::now(), Vec::new());
        let mut child = (turn % 2 == 1).then(|| idle.spawn()).transpose()?;
        while begun.elapsed() < TURN {
            if let Some(child) = &mut child
                && child.try_wait()?.is_some()
            {
                *child = idle.spawn()?;
            }
            txid += 1;
            let sent = Instant::now();
            let writes = writers.iter_mut().map(|writer| writer.write(log, 1, txid, 1));
            for write in writes {
                runtime.block_on(write)?;
            }
            times.push(sent.elapsed().as_micros());
        }
        child.map(|mut child| child.kill().and_then(|()| child.wait())).transpose()?;
        times.sort_unstable();
        medians[turn % 2].extend((turn >= 2).then_some(times[times.len() / 2]));
    }
    println!("median write in µs: {:?} alone, {:?} during a search", medians[0], medians[1]);
    Ok(())
}
