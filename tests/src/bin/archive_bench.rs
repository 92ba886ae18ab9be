//! `scripts/bench archive`: measures the duration of a recovery of deleted files and of a restore,
//! and the overhead of the archiver.
//!
//! For a restore and for the archiver, the edits are written directly to the JournalNodes, because
//! a NameNode on the same cores would take longer than everything that is measured.

use std::fs;
use std::io::Write;
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use hadoop_ipc::client::Target;
use journalnode_log::editlog::encode_op;
use journalnode_log::types::{JournalId, LayoutVersion, StorageInfo, TxId};
use journalnode_test_support::quorum::{NamespaceInfo, QuorumOptions, QuorumWriter};
use system_tests::bench::time;
use system_tests::cluster::{Cluster, NAMESERVICE};
use system_tests::federation::{Federation, URI};
use system_tests::hadoop::{JournalNodeKind, Jvm, NameNode, Site, java_on, jmx_bean};
use system_tests::process::{Daemon, Launcher, WorkDir, built_binary};
use tokio::runtime::Runtime;

const FILES: [u64; 2] = [100_000, 1_000_000];
const SMALL_FILES: usize = 20_000;
const FILES_PER_DIRECTORY: u64 = 1000;
const TURN: Duration = Duration::from_secs(6);
/// The default interval at which a standby triggers a log roll.
const SEGMENT: Duration = Duration::from_secs(120);
/// The time before and after an archiver pass in which the baseline write rate is measured.
const AROUND: Duration = Duration::from_millis(400);

fn main() -> Result<()> {
    let argument = std::env::args().nth(1);
    if argument.as_deref().is_none_or(|word| word == "deleted") {
        WorkDir::attempt("archive-bench", measure_recovery)?;
    }
    if argument.as_deref().is_none_or(|word| word == "plan") {
        for files in FILES {
            WorkDir::attempt("archive-bench", |root| measure_plan(root, files))?;
        }
    }
    let rounds = match argument.as_deref() {
        Some("deleted" | "plan") => return Ok(()),
        word => word.map_or(Ok(1), str::parse::<usize>).ok().filter(|rounds| *rounds > 0),
    };
    let rounds = rounds.context("usage: scripts/bench archive [ROUNDS | deleted | plan]")?;
    WorkDir::attempt("archive-bench", measure_restores)?;
    for kind in [JournalNodeKind::Rust, JournalNodeKind::Java] {
        WorkDir::attempt("archive-bench", |root| measure_cost(root, kind, rounds))?;
    }
    Ok(())
}

/// Compares `restore --deleted --apply` with a plain copy of the same snapshot.
fn measure_recovery(root: &Path) -> Result<()> {
    let files = std::env::var("SMALL_FILES").map_or(Ok(SMALL_FILES), |text| text.parse())?;
    let cluster = Federation::start(root, Site::new())?;
    let run = |line: &str| {
        let begun = Instant::now();
        let output = cluster.command("client", line)?.output()?;
        ensure!(output.status.success(), "{line}: {output:?}");
        Ok(begun.elapsed())
    };
    // A call to the client has a timeout.
    for (part, first) in (0..files).step_by(1000).enumerate() {
        let directory = format!("/data/table/{part}");
        let count = (files - first).min(1000);
        cluster.client.call(&["small-files", URI, &directory, &count.to_string()])?;
    }
    let archive = r#"journalnode archive --to "$PLACE" --journal ns2 --once"#;
    run(&format!("{archive} --snapshot /data"))?;
    cluster.dfs("-rm -r -skipTrash /data/table")?;
    run(archive)?;
    let restore = r#"journalnode restore --from "$PLACE" --journal ns2"#;
    let recovered = run(&format!("{restore} --deleted /data/table --apply --yes"))?;
    let count = cluster.dfs("-count /data/table")?;
    ensure!(count.split_whitespace().nth(1) == Some(&files.to_string()), "{count}");
    let copy = if cluster.dfs("-usage cp")?.contains("[-t ") { "-cp -t 16" } else { "-cp" };
    let copied = run(&format!("hdfs dfs -fs {URI} {copy} '/data/.snapshot/*/table' /data/copy"))?;
    println!(
        "{files} small files: recovered in {recovered:.0?}, which is {:.2} times as long as \
         `hdfs dfs {copy}` ({copied:.0?})",
        recovered.div_duration_f64(copied)
    );
    Ok(())
}

/// Compares the plan of `restore --deleted` with a listing of the same files.
fn measure_plan(root: &Path, files: u64) -> Result<()> {
    let (mut cluster, mut writer) = start(root, JournalNodeKind::Rust)?;
    while writer.files < files {
        writer.create(FILES_PER_DIRECTORY)?;
    }
    writer.roll()?;
    drop(writer);
    cluster.namenodes[0].run_on(Jvm::AsInstalled);
    cluster.namenodes[0].start(&[])?;
    let (client, namenode) = (cluster.client()?, &cluster.namenodes[0]);
    // No DataNode reports the blocks.
    client.dfsadmin(&["-fs", &namenode.uri(), "-safemode", "leave"])?;
    cluster.activate(0)?;
    ensure!(cluster.archiver()?.args(["--once", "--snapshot", "/"]).output()?.status.success());
    let shell = "org.apache.hadoop.fs.FsShell";
    let mut list = java_on(Jvm::AsInstalled, &Launcher::here(), &namenode.conf_dir(), shell)?;
    println!("{files} files");
    let peer = time("hdfs dfs -ls -R", list.args(["-ls", "-R", "/"]), None)?;
    client.dfs(&["-rm", "-r", "-skipTrash", "/table-*"])?;
    archive_once(&cluster, root)?;
    let mut plan = Command::new(built_binary("journalnode")?);
    plan.args(["restore", "--deleted", "/table-*", "--from"]).arg(cluster.archive_dir());
    plan.arg("--config").arg(namenode.conf_dir());
    let printed = String::from_utf8(plan.output()?.stdout)?;
    ensure!(printed.replace(',', "").contains(&format!("{files} files")), "{printed}");
    time("restore --deleted", &plan, Some(("ls -R", peer))).map(drop)
}

fn measure_restores(root: &Path) -> Result<()> {
    let (mut cluster, mut writer) = start(root, JournalNodeKind::Rust)?;
    let mut ends = Vec::new();
    for files in FILES {
        while writer.files < files {
            writer.create(FILES_PER_DIRECTORY)?;
        }
        let megabytes = writer.bytes as f64 / 1e6;
        let open = archive_once(&cluster, root)?;
        ends.push(writer.roll()?);
        let finished = archive_once(&cluster, root)?;
        println!(
            "segment of {megabytes:.0} MB: the archiver uses {open} MiB of memory while the \
             segment is in progress, and {finished} MiB after it is finalized"
        );
    }
    drop(writer);
    FILES.into_iter().zip(ends).try_for_each(|(files, last)| restore(&mut cluster, files, last))
}

fn restore(cluster: &mut Cluster, files: u64, last: TxId) -> Result<()> {
    let directory = cluster.namenodes[0].name_dir();
    fs::remove_dir_all(&directory)?;
    let begun = Instant::now();
    let mut tool = Command::new(built_binary("journalnode")?);
    tool.args(["restore", "--to-txid", &last.to_string(), "--from"]).arg(cluster.archive_dir());
    let output = tool.arg("--into").arg(&directory).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let restored = begun.elapsed();
    let namenode = &mut cluster.namenodes[0];
    namenode.run_on(Jvm::AsInstalled);
    namenode.run(&["-initializeSharedEdits", "-force"])?;
    namenode.start(&[])?;
    let serves = begun.elapsed();
    let found =
        jmx_bean(namenode.http_address(), "Hadoop:service=NameNode,name=FSNamesystemState")?;
    ensure!(found["BlocksTotal"] == files, "{found}");
    namenode.kill()?;
    let ratio = restored.div_duration_f64(copy_time(&directory)?);
    println!(
        "{files} files: restored in {restored:.1?} ({ratio:.1} times as long as a plain copy); \
         a NameNode serves them after {serves:.0?}"
    );
    Ok(())
}

/// Returns the time that the raw disk needs for as many bytes as a NameNode's directory contains.
fn copy_time(directory: &Path) -> Result<Duration> {
    let begun = Instant::now();
    let mut copy = fs::File::create(directory.join("copy"))?;
    for file in fs::read_dir(directory.join("current"))? {
        copy.write_all(&fs::read(file?.path())?)?;
    }
    copy.sync_all()?;
    Ok(begun.elapsed())
}

fn measure_cost(root: &Path, kind: JournalNodeKind, rounds: usize) -> Result<()> {
    let (cluster, mut writer) = start(root, kind)?;
    let log = root.join("archiver.log");
    let metrics = root.join("archiver.prom");
    // Warm up the JIT compiler.
    writer.write_for(2 * TURN, &mut Vec::new())?;
    writer.roll()?;
    archive_once(&cluster, root)?;
    let mut command = cluster.archiver()?;
    command.arg("--metrics-file").arg(&metrics);
    let archiver = Daemon::spawn("archiver", command, &log)?;
    let mut acknowledged = Vec::new();
    let mut passes = Vec::new();
    for length in std::iter::repeat_n(SEGMENT, rounds).chain([TURN]) {
        for _ in 0..length.as_secs() {
            writer.write_for(Duration::from_secs(1), &mut acknowledged)?;
            passes.extend(last_pass(&metrics));
        }
        writer.roll()?;
    }
    drop(archiver);
    passes.dedup();
    passes.pop().context("the archiver has not completed a pass")?;
    let cost = percent_lost(&acknowledged, passes.iter().cloned());
    let pauses = passes.iter().map(|pass| pass.start + 2 * AROUND..pass.end + 2 * AROUND);
    let noise = percent_lost(&acknowledged, pauses);
    println!(
        "{kind}: {} archiver passes cost the writer {cost:.2} % of {} batches; the same number \
         of intervals without a pass cost {noise:.2} % (noise)",
        passes.len(),
        acknowledged.len()
    );

    Ok(())
}

/// Returns the time range of the archiver's last pass. The metrics file contains the start time,
/// and is written at the end.
fn last_pass(metrics: &Path) -> Option<Range<SystemTime>> {
    let file = fs::File::open(metrics).ok()?;
    let begun = std::io::read_to_string(&file).ok()?.split_whitespace().last()?.parse().ok()?;
    // File timestamps are coarse.
    let ended = file.metadata().ok()?.modified().ok()? + Duration::from_millis(10);
    Some(UNIX_EPOCH + Duration::from_secs_f64(begun)..ended)
}

/// Returns the percentage of batches lost during the passes, relative to the rate just before and
/// after each pass. Comparing whole turns would not work, because the disk's speed drifts by more
/// than the archiver costs.
fn percent_lost(
    acknowledged: &[SystemTime],
    times: impl Iterator<Item = Range<SystemTime>>,
) -> f64 {
    let until = |time| acknowledged.partition_point(|at| *at < time) as f64;
    let lost = times.map(|Range { start, end }| {
        let during = until(end) - until(start);
        let around = until(end + AROUND) - until(start - AROUND) - during;
        around * end.duration_since(start).unwrap_or_default().div_duration_f64(2 * AROUND) - during
    });
    100.0 * lost.sum::<f64>() / acknowledged.len() as f64
}

/// Runs the archiver once, and returns its peak memory in MiB.
fn archive_once(cluster: &Cluster, root: &Path) -> Result<u64> {
    let mut command = cluster.archiver()?;
    command.arg("--once");
    let mut archiver = Daemon::spawn("archiver", command, &root.join("archiver.log"))?;
    let mut most_kib = 0;
    loop {
        if let Some(status) = archiver.exited()? {
            ensure!(status.success(), "{}", fs::read_to_string(archiver.log())?);
            return Ok(most_kib >> 10);
        }
        let status = fs::read_to_string(format!("/proc/{}/status", archiver.pid()))?;
        let peak = status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1);
        most_kib = peak.map_or(Ok(most_kib), str::parse)?;
        sleep(Duration::from_millis(5));
    }
}

/// Returns JournalNodes whose first fsimage is archived, and their writer.
fn start(root: &Path, kind: JournalNodeKind) -> Result<(Cluster, Writer)> {
    let mut cluster = Cluster::builder(root).journalnodes([kind; 3]).build()?;
    cluster.journalnodes.iter_mut().for_each(|node| node.run_on(Jvm::AsInstalled));
    cluster.start_namenodes()?;
    archive_once(&cluster, root)?;
    cluster.namenodes.iter_mut().try_for_each(NameNode::kill)?;
    let writer = Writer::open(&cluster)?;
    Ok((cluster, writer))
}

/// Writes the edits that a NameNode logs for new files with one block each.
struct Writer {
    quorum: QuorumWriter,
    runtime: Runtime,
    segment: TxId,
    next: TxId,
    files: u64,
    /// The size of the in-progress segment.
    bytes: usize,
}

impl Writer {
    fn open(cluster: &Cluster) -> Result<Self> {
        let version = fs::read_to_string(cluster.namenodes[0].name_dir().join("current/VERSION"))?;
        let value = |key| version.lines().find_map(|line| line.strip_prefix(key)).context(key);
        let namespace = NamespaceInfo::of_storage(StorageInfo {
            layout_version: LayoutVersion::CURRENT,
            namespace_id: value("namespaceID=")?.parse()?,
            cluster_id: value("clusterID=")?.to_owned(),
            c_time: value("cTime=")?.parse()?,
        });
        let nodes = cluster.journalnodes.iter().map(|node| node.rpc_address());
        let nodes: Vec<_> =
            nodes.map(|node| Target::new(node.ip().to_string(), node.port())).collect();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let journal = JournalId::new(NAMESERVICE)?;
        let options = QuorumOptions::default();
        let mut quorum =
            runtime.block_on(QuorumWriter::open(&journal, &nodes, &namespace, options))?;
        runtime.block_on(quorum.start_segment(TxId(1)))?;
        Ok(Self { quorum, runtime, segment: TxId(1), next: TxId(1), files: 0, bytes: 0 })
    }

    /// Writes one batch.
    fn create(&mut self, files: u64) -> Result<()> {
        let first = self.next;
        let mut records = Vec::new();
        for (opcode, body) in (self.files..self.files + files).flat_map(operations) {
            records.extend(encode_op(opcode, self.next, &body));
            self.next = self.next.next();
        }
        self.files += files;
        self.bytes += records.len();
        let count = (self.next.0 - first.0).try_into()?;
        Ok(self.runtime.block_on(self.quorum.write(first, count, records.into()))?)
    }

    /// Writes as fast as it can, and notes when each batch was acknowledged.
    fn write_for(&mut self, length: Duration, acknowledged: &mut Vec<SystemTime>) -> Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < length {
            self.create(1)?;
            acknowledged.push(SystemTime::now());
        }
        Ok(())
    }

    /// Returns the last transaction of the finalized segment.
    fn roll(&mut self) -> Result<TxId> {
        let last = self.next.previous();
        self.runtime.block_on(self.quorum.finalize(self.segment, last))?;
        self.runtime.block_on(self.quorum.start_segment(self.next))?;
        (self.segment, self.bytes) = (self.next, 0);
        Ok(last)
    }
}

/// Returns `OP_ADD` and `OP_CLOSE` for a file, preceded by `OP_MKDIR` for the first file of a
/// directory.
fn operations(file: u64) -> impl Iterator<Item = (u8, Vec<u8>)> {
    const OWNER: &[u8] = b"\x04hdfs\x0asupergroup\x01\xed";
    const NO_ACL_NOR_ATTRIBUTES: &[u8] = &[0; 5];
    const NO_POLICIES_NOR_CALL: &[u8] = &[0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xfe];
    let text = |text: &str| [&(text.len() as u16).to_be_bytes(), text.as_bytes()].concat();
    let longs =
        |values: &[u64]| values.iter().flat_map(|value| value.to_be_bytes()).collect::<Vec<_>>();
    let inode = 20_000 + 2 * file;
    let times = longs(&[hadoop_process::tools::time::now_ms(); 2]);
    let directory = format!("/table-{}", file / FILES_PER_DIRECTORY);
    let mkdir =
        [&longs(&[inode]), &text(&directory), &times, OWNER, NO_ACL_NOR_ATTRIBUTES].concat();
    let path = text(&format!("{directory}/part-{file:07}.parquet"));
    let block =
        [&1_u32.to_be_bytes()[..], &longs(&[(1 << 30) + 1 + file, 1000, 1001 + file])].concat();
    let close =
        [&longs(&[inode + 1]), &path, &[0, 3][..], &times, &longs(&[128 << 20]), &block, OWNER]
            .concat();
    let add = [
        &close,
        NO_ACL_NOR_ATTRIBUTES,
        &text("DFSClient_1"),
        &text("127.0.0.1"),
        NO_POLICIES_NOR_CALL,
    ]
    .concat();
    file.is_multiple_of(FILES_PER_DIRECTORY)
        .then_some((3, mkdir))
        .into_iter()
        .chain([(0, add), (9, close)])
}
