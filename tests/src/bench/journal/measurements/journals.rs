use std::time::Instant;

use anyhow::Result;
use hadoop_ipc::client::Target;
use tokio::task::JoinSet;

use crate::bench::journal::{BareServer, Bench, Floors, Server, Stream, Who, turns, warm_up};
use crate::hadoop::Site;

/// The numbers of journals, each with the key of its report line.
const COUNTS: [(usize, &str); 2] = [(16, "journals-16"), (64, "journals-64")];

/// The writer to many files at once.
enum Subject {
    Floors(Floors),
    Server(Who, Vec<Stream>),
}

/// Measures many concurrent writers on one JournalNode, each with its own journal. The baseline is
/// the same number of threads, each writing to its own file.
pub fn measure(bench: &mut Bench) -> Result<()> {
    for (count, key) in COUNTS {
        let folder = bench.folder(key);
        let servers = Server::start_all(&folder, &bench.site())?;
        let mut subjects = vec![Subject::Floors(Floors::prepare(&folder, count)?)];
        for server in &servers {
            subjects.push(Subject::begin(bench, server.who, &server.target(), count)?);
        }
        let bare = BareServer::start(&folder)?;
        subjects.push(Subject::begin(bench, Who::Bare, &bare.target(), count)?);
        let batches = (bench.extent.batches * 4 / count).max(20);
        for subject in &mut subjects {
            warm_up(bench.extent.warm_up_windows, || subject.per_second(bench, batches))?;
        }
        turns(bench.extent.rounds, &mut subjects, |_, subject| {
            let rate = subject.per_second(bench, batches)?;
            bench.figures.add(key, subject.who(), rate);
            Ok(())
        })?;
        drop(subjects);
        Server::end_all(servers)?;
    }
    Ok(())
}

impl Subject {
    fn begin(bench: &Bench, who: Who, server: &Target, count: usize) -> Result<Self> {
        let mut streams = Vec::new();
        for index in 0..count {
            let journal = format!("journal-{index}");
            streams.push(
                bench.runtime.block_on(Stream::begin(&journal, std::slice::from_ref(server)))?,
            );
        }
        Ok(Self::Server(who, streams))
    }

    fn who(&self) -> Who {
        match self {
            Self::Floors(_) => Who::Floor,
            Self::Server(who, _) => *who,
        }
    }

    /// Returns the total rate when each writer writes this many batches.
    fn per_second(&mut self, bench: &Bench, batches: usize) -> Result<f64> {
        match self {
            Self::Floors(floors) => floors.per_second(batches, BATCH_BYTES),
            Self::Server(_, streams) => bench.runtime.block_on(all_at_once(streams, batches)),
        }
    }
}

async fn all_at_once(streams: &mut Vec<Stream>, batches: usize) -> Result<f64> {
    let total = streams.len() * batches;
    let prepared: Vec<_> = streams
        .drain(..)
        .map(|mut stream| (stream.prepare(batches, BATCH_BYTES), stream))
        .collect();
    let begun = Instant::now();
    let mut writing = JoinSet::new();
    for (batches, mut stream) in prepared {
        writing.spawn(async move { stream.write_all(batches).await.map(|_| stream) });
    }
    let mut done = Vec::new();
    while let Some(stream) = writing.join_next().await {
        done.push(stream??);
    }
    let elapsed = begun.elapsed();
    *streams = done;
    Ok(total as f64 / elapsed.as_secs_f64())
}

pub(in crate::bench::journal) const BATCH_BYTES: usize = 1000;

const NODES: usize = 3;

/// Three JournalNodes of the same kind.
pub(in crate::bench::journal) struct Nodes {
    pub(in crate::bench::journal) who: Who,
    pub(in crate::bench::journal) servers: Vec<Server>,
}

impl Nodes {
    /// Starts one quorum of Hadoop's JournalNodes and two of `journalnode`, and waits until they
    /// serve.
    pub(in crate::bench::journal) fn start_all(
        folder: &std::path::Path,
        site: &Site,
    ) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        for who in [Who::Java, Who::Ours, Who::Again] {
            let mut servers = Vec::new();
            for index in 1..=NODES {
                let mut server = Server::new(who, &format!("{}{index}", who.key()), folder, site)?;
                server.node.start()?;
                servers.push(server);
            }
            all.push(Self { who, servers });
        }
        Ok(all)
    }

    /// Stops all quorums.
    pub(in crate::bench::journal) fn end_all(all: Vec<Self>) -> Result<()> {
        all.into_iter().try_for_each(|nodes| Server::end_all(nodes.servers))
    }
}

/// Measures the round trips of one writer to three JournalNodes. A write completes when two nodes
/// have responded.
pub fn measure_quorum(bench: &mut Bench) -> Result<()> {
    let folder = bench.folder("quorum");
    let quorums = Nodes::start_all(&folder, &bench.site())?;
    let mut streams = Vec::new();
    for nodes in &quorums {
        let targets: Vec<_> = nodes.servers.iter().map(Server::target).collect();
        let stream = bench.runtime.block_on(Stream::begin("quorum", &targets))?;
        streams.push((nodes.who, stream));
    }
    let bare = (1..=NODES).map(|index| BareServer::start(&folder.join(format!("bare{index}"))));
    let bare: Vec<_> = bare.map(|server| Ok(server?.target())).collect::<Result<_>>()?;
    streams.push((Who::Bare, bench.runtime.block_on(Stream::begin("quorum", &bare))?));
    let batches = bench.extent.batches;
    for (_, stream) in &mut streams {
        warm_up(bench.extent.warm_up_windows, || {
            Ok(bench.runtime.block_on(stream.window(batches, BATCH_BYTES))?.quantile_us(0.5))
        })?;
    }
    turns(bench.extent.rounds, &mut streams, |_, (who, stream)| {
        let window = bench.runtime.block_on(stream.window(batches, BATCH_BYTES))?;
        bench.figures.add("quorum-p50", *who, window.quantile_us(0.5));
        bench.figures.add("quorum-writes", *who, window.per_second());
        Ok(())
    })?;
    drop(streams);
    Nodes::end_all(quorums)
}
