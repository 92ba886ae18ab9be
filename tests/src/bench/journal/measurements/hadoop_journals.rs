use std::path::Path;

use anyhow::Result;

use super::cpu::{Subject, TmpfsFolder};
use super::journals::BATCH_BYTES;
use crate::bench::journal::hadoop_client::{Timed, start};
use crate::bench::journal::stream::{CLUSTER, NAMESPACE};
use crate::bench::journal::{Bench, ContextSwitches, Server, turns, warm_up};
use crate::hadoop::HdfsClient;

/// A number of journals, and the keys of its lines in the report.
struct Case {
    journals: usize,
    rate: &'static str,
    p99: &'static str,
    cpu: &'static str,
    context_switches: &'static str,
}

macro_rules! case {
    ($journals:literal, $key:literal) => {
        Case {
            journals: $journals,
            rate: $key,
            p99: concat!($key, "-p99"),
            cpu: concat!($key, "-cpu"),
            context_switches: concat!($key, "-switches"),
        }
    };
}

const ON_DISK: [Case; 3] = [
    case!(4, "hadoop-journals-4"),
    case!(16, "hadoop-journals-16"),
    case!(64, "hadoop-journals-64"),
];

const ON_TMPFS: [Case; 2] = [case!(4, "hadoop-tmpfs-4"), case!(64, "hadoop-tmpfs-64")];

/// Repeats the measurement of [`journals`](super::journals) with the class that a NameNode uses for
/// writing. Each writer has its own connection, and all writers run in one JVM.
pub fn measure(bench: &mut Bench) -> Result<()> {
    for case in &ON_DISK {
        measure_case(bench, case, &bench.folder(case.rate))?;
    }
    for case in &ON_TMPFS {
        measure_case(bench, case, &TmpfsFolder::create()?.0)?;
    }
    Ok(())
}

fn measure_case(bench: &mut Bench, case: &Case, folder: &Path) -> Result<()> {
    let client = start(bench, folder)?;
    let mut subjects = Subject::start_all(folder, &bench.site())?;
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
        let switches_before = subject.context_switches()?;
        let cpu_before = subject.cpu()?;
        let timed = subject.window(&client, batches)?;
        let cpu = subject.cpu()? - cpu_before;
        let who = subject.who();
        bench.figures.add(case.rate, who, timed.per_second);
        bench.figures.add(case.p99, who, timed.p99_us);
        bench.figures.add(case.cpu, who, cpu.as_secs_f64() * 1e6 / written);
        if let Some((before, after)) = switches_before.zip(subject.context_switches()?) {
            bench.figures.add(case.context_switches, who, after.since(&before) as f64 / written);
        }
        Ok(())
    })?;
    Server::end_all(subjects.into_iter().filter_map(|subject| subject.process()).collect())
}

impl Subject {
    /// Returns `None` for the bare server, which has no process of its own.
    fn context_switches(&mut self) -> Result<Option<ContextSwitches>> {
        match self {
            Self::Server(server) => ContextSwitches::of(server).map(Some),
            Self::Bare(_) => Ok(None),
        }
    }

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
        Timed::of(client, &["bench-all-windows", self.who().key(), &batches, &bytes])
    }
}
