use anyhow::{Context, Result};

use super::cpu::Subject;
use super::journals::BATCH_BYTES;
use crate::bench::journal::stream::{CLUSTER, NAMESPACE};
use crate::bench::journal::{Bench, Server, turns, warm_up};
use crate::hadoop::{HdfsClient, Jvm};
use crate::process::Launcher;

/// A number of journals, and the keys of its lines in the report.
struct Case {
    journals: usize,
    rate: &'static str,
    p99: &'static str,
    cpu: &'static str,
}

macro_rules! case {
    ($journals:literal, $key:literal) => {
        Case {
            journals: $journals,
            rate: $key,
            p99: concat!($key, "-p99"),
            cpu: concat!($key, "-cpu"),
        }
    };
}

const CASES: [Case; 2] = [case!(4, "hadoop-journals-4"), case!(64, "hadoop-journals-64")];

/// The times that Hadoop's client has measured in a window.
struct Timed {
    p99_us: f64,
    per_second: f64,
}

/// Measures concurrent writers on one JournalNode, with the class that a NameNode uses for writing.
/// Each writer has its own journal and its own connection, and all writers run in one JVM.
pub fn measure(bench: &mut Bench) -> Result<()> {
    CASES.iter().try_for_each(|case| measure_case(bench, case))
}

fn measure_case(bench: &mut Bench, case: &Case) -> Result<()> {
    let folder = bench.folder(case.rate);
    let conf = folder.join("conf");
    bench.site().write(&conf)?;
    let log = folder.join("client.log");
    let client = HdfsClient::start_on(Jvm::AsInstalled, &Launcher::here(), &conf, &log)?;
    let mut subjects = Subject::start_all(&folder, &bench.site())?;
    for subject in &subjects {
        subject.begin(&client, case.journals)?;
    }
    let batches = (bench.extent.batches * 4 / case.journals).max(20);
    // Warm up twice, because the JIT compiles the client during the first server's warm-up.
    for _ in 0..2 {
        for subject in &subjects {
            warm_up(bench.extent.warm_up_windows, || {
                Ok(subject.window(&client, batches)?.per_second)
            })?;
        }
    }
    let written = (case.journals * batches) as f64;
    turns(bench.extent.rounds, &mut subjects, |_, subject| {
        let cpu_before = subject.cpu()?;
        let timed = subject.window(&client, batches)?;
        let cpu = subject.cpu()? - cpu_before;
        let who = subject.who();
        bench.figures.add(case.rate, who, timed.per_second);
        bench.figures.add(case.p99, who, timed.p99_us);
        bench.figures.add(case.cpu, who, cpu.as_secs_f64() * 1e6 / written);
        Ok(())
    })?;
    Server::end_all(subjects.into_iter().filter_map(|subject| subject.process()).collect())
}

impl Subject {
    fn begin(&self, client: &HdfsClient, writers: usize) -> Result<()> {
        let (server, name) = (self.target(), self.who().key());
        let (port, writers) = (server.port.to_string(), writers.to_string());
        let namespace = NAMESPACE.to_string();
        client.call(&[
            "bench-channels",
            name,
            &server.host,
            &port,
            &namespace,
            CLUSTER,
            &writers,
        ])?;
        Ok(())
    }

    fn window(&self, client: &HdfsClient, batches: usize) -> Result<Timed> {
        let (batches, bytes) = (batches.to_string(), BATCH_BYTES.to_string());
        let output = client.call(&["bench-all-windows", self.who().key(), &batches, &bytes])?;
        let (p99_us, per_second) =
            output.split_once(' ').with_context(|| format!("unexpected timings: {output}"))?;
        Ok(Timed { p99_us: p99_us.parse()?, per_second: per_second.parse()? })
    }
}
