use std::path::Path;

use anyhow::{Context, Result};

use super::measurements::journals::Nodes;
use super::stream::{CLUSTER, NAMESPACE};
use super::{Bench, Server, Who, turns, warm_up};
use crate::hadoop::{HdfsClient, Jvm};
use crate::process::Launcher;

/// The batch sizes, each with the keys of its report lines.
const SIZES: [(usize, &str, Option<&str>); 3] = [
    (100, "hadoop-100B-p50", None),
    (1000, "hadoop-1KB-p50", Some("hadoop-1KB-p99")),
    (10_000, "hadoop-10KB-p50", None),
];
const QUORUM_BATCH_BYTES: usize = 1000;

/// Returns a JVM with Hadoop's client, whose files go into the folder.
pub(super) fn start(bench: &Bench, folder: &Path) -> Result<HdfsClient> {
    let conf = folder.join("conf");
    bench.site().write(&conf)?;
    HdfsClient::start_on(Jvm::AsInstalled, &Launcher::here(), &conf, &folder.join("client.log"))
}

/// A writer inside the JVM of Hadoop's client.
struct Subject {
    who: Who,
    name: String,
}

/// The times of Hadoop's client in a window.
pub(super) struct Timed {
    p50_us: f64,
    pub(super) p99_us: f64,
    pub(super) per_second: f64,
}

impl Timed {
    /// Runs a client command that responds with timings.
    pub(super) fn of(client: &HdfsClient, command: &[&str]) -> Result<Self> {
        let output = client.call(command)?;
        let numbers: Vec<f64> = output.split(' ').map(str::parse).collect::<Result<_, _>>()?;
        let [p50_us, p99_us, per_second] = numbers[..] else {
            return Err(anyhow::anyhow!(output)).with_context(|| command.join(" "));
        };
        Ok(Self { p50_us, p99_us, per_second })
    }
}

/// Measures the round trips of [`latency`](super::measurements::latency) and
/// [`quorum`](super::measurements::journals) with the classes that a NameNode uses for writing:
/// `IPCLoggerChannel` and `QuorumJournalManager`. All writers run in one JVM.
pub fn measure(bench: &mut Bench) -> Result<()> {
    let folder = bench.folder("hadoop-client");
    let client = start(bench, &folder)?;
    channels(bench, &client, &folder)?;
    quorums(bench, &client, &folder)
}

fn channels(bench: &mut Bench, client: &HdfsClient, folder: &Path) -> Result<()> {
    let servers = Server::start_all(folder, &bench.site())?;
    let mut subjects = Vec::new();
    for server in &servers {
        let name = format!("channel-{}", server.who.key());
        let address = server.node.rpc_address();
        let (host, port) = (address.ip().to_string(), address.port().to_string());
        client.call(&["bench-channel", &name, &host, &port, &NAMESPACE.to_string(), CLUSTER])?;
        subjects.push(Subject { who: server.who, name });
    }
    for (bytes, p50, p99) in SIZES {
        measure_windows(bench, client, &mut subjects, bytes, |bench, who, timed| {
            bench.figures.add(p50, who, timed.p50_us);
            if let Some(p99) = p99 {
                bench.figures.add(p99, who, timed.p99_us);
            }
        })?;
    }
    Server::end_all(servers)
}

fn quorums(bench: &mut Bench, client: &HdfsClient, folder: &Path) -> Result<()> {
    let all = Nodes::start_all(folder, &bench.site())?;
    let mut subjects = Vec::new();
    for nodes in &all {
        let name = format!("quorum-{}", nodes.who.key());
        let addresses: Vec<_> =
            nodes.servers.iter().map(|server| server.node.rpc_address().to_string()).collect();
        let uri = format!("qjournal://{}/quorum", addresses.join(";"));
        client.call(&["bench-quorum", &name, &uri, &NAMESPACE.to_string(), CLUSTER])?;
        subjects.push(Subject { who: nodes.who, name });
    }
    measure_windows(bench, client, &mut subjects, QUORUM_BATCH_BYTES, |bench, who, timed| {
        bench.figures.add("hadoop-quorum-p50", who, timed.p50_us);
        bench.figures.add("hadoop-quorum-writes", who, timed.per_second);
    })?;
    Nodes::end_all(all)
}

fn measure_windows(
    bench: &mut Bench,
    client: &HdfsClient,
    subjects: &mut [Subject],
    bytes: usize,
    record: impl Fn(&mut Bench, Who, Timed),
) -> Result<()> {
    let batches = bench.extent.batches_of(bytes);
    // Warm up twice, because the JIT compiles the client during the first server's warm-up.
    for _ in 0..2 {
        for subject in subjects.iter() {
            warm_up(bench.extent.warm_up_windows, || {
                Ok(subject.window(client, batches, bytes)?.p50_us)
            })?;
        }
    }
    turns(bench.extent.rounds, subjects, |_, subject| {
        let timed = subject.window(client, batches, bytes)?;
        record(bench, subject.who, timed);
        Ok(())
    })
}

impl Subject {
    fn window(&self, client: &HdfsClient, batches: usize, bytes: usize) -> Result<Timed> {
        let (batches, bytes) = (batches.to_string(), bytes.to_string());
        Timed::of(client, &["bench-window", &self.name, &batches, &bytes])
    }
}
