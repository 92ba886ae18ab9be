use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use tokio::task::JoinSet;

use crate::bench::JournalWriter;
use crate::bench::journal::{Bench, Server, Stream, Usage, turns};

/// The JVM continues JIT compilation and garbage collection for a few seconds.
const SETTLE: Duration = Duration::from_secs(5);

/// Two periods of the slowest timer of an idle node.
const IDLE: Duration = Duration::from_secs(10);

/// Number of journals in the load.
const JOURNALS: usize = 16;

const SMALL_BATCH_BYTES: usize = 1000;

const LARGE_BATCHES: usize = 5;

const LARGE_BATCH_BYTES: usize = 1_000_000;

/// Measures a server's resident memory and threads after its first response, and again after 16
/// writers have written to it concurrently. Then measures its CPU time while it is idle.
pub fn measure_memory(bench: &mut Bench) -> Result<()> {
    // Most of a round is waiting.
    for round in 0..bench.extent.starts.div_ceil(2).max(2) {
        let folder = bench.folder(&format!("memory-{round}"));
        let mut servers = Server::start_all(&folder, &bench.site())?;
        for server in &servers {
            bench.runtime.block_on(JournalWriter::await_first_answer(&server.node, "none"))?;
        }
        record(bench, &mut servers, "resident-idle", "threads-idle")?;
        for server in &servers {
            bench.runtime.block_on(load(server, bench.extent.batches))?;
        }
        record(bench, &mut servers, "resident-loaded", "threads-loaded")?;
        record_idle_cpu(bench, &mut servers)?;
        Server::end_all(servers)?;
    }
    Ok(())
}

fn record(
    bench: &mut Bench,
    servers: &mut [Server],
    resident: &'static str,
    threads: &'static str,
) -> Result<()> {
    sleep(SETTLE);
    for server in servers {
        let usage = Usage::of(server)?;
        bench.figures.add(resident, server.who, usage.resident_mib);
        bench.figures.add(threads, server.who, usage.threads);
    }
    Ok(())
}

fn record_idle_cpu(bench: &mut Bench, servers: &mut [Server]) -> Result<()> {
    let before = servers.iter_mut().map(Usage::of).collect::<Result<Vec<_>>>()?;
    sleep(IDLE);
    for (server, before) in servers.iter_mut().zip(before) {
        let used = Usage::of(server)?.cpu.saturating_sub(before.cpu);
        bench.figures.add("cpu-idle", server.who, used.div_duration_f64(IDLE) * 1e3);
    }
    Ok(())
}

async fn load(server: &Server, batches: usize) -> Result<()> {
    let mut writing = JoinSet::new();
    for index in 0..JOURNALS {
        let mut stream = Stream::begin(&format!("journal-{index}"), &[server.target()]).await?;
        writing.spawn(async move {
            stream.window(batches / 2, SMALL_BATCH_BYTES).await?;
            stream.window(LARGE_BATCHES, LARGE_BATCH_BYTES).await
        });
    }
    while let Some(written) = writing.join_next().await {
        written??;
    }
    Ok(())
}

const JOURNAL: &str = "start";

/// Measures the elapsed time and the CPU time from exec to the first RPC response.
pub fn measure_start(bench: &mut Bench) -> Result<()> {
    let mut servers = Server::all(&bench.folder("start"), &bench.site())?;
    turns(bench.extent.starts, &mut servers, |_, server| {
        let begun = Instant::now();
        server.node.spawn()?;
        bench.runtime.block_on(JournalWriter::await_first_answer(&server.node, JOURNAL))?;
        bench.figures.add("start", server.who, begun.elapsed().as_secs_f64() * 1e3);
        let cpu = Usage::of(server)?.cpu;
        bench.figures.add("start-cpu", server.who, cpu.as_secs_f64() * 1e3);
        server.node.kill()
    })
}
