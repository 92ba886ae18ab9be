//! `scripts/bench namenode`: the throughput of a real NameNode, measured with Hadoop's
//! `NNThroughputBenchmark`, for each kind of shared edit log.
//!
//! The cost of HA is the time that an operation takes beyond its time with local edits only. Two
//! kinds of minimal servers show how that cost divides among the NameNode's quorum client, the disk
//! and the JournalNodes' own work.

mod report;
mod setup;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Result;

use super::journal::{Series, turns};
use crate::hadoop::{HdfsClient, Site, throughput_driver};
use setup::{Setup, SharedLog};

pub use report::table;

/// The rounds that are not recorded, because the JIT compilers are still at work.
const WARM_UP_ROUNDS: usize = 3;

/// One invocation of `NNThroughputBenchmark`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Workload {
    operation: &'static str,
    clients: usize,
    operations: usize,
}

const WORKLOADS: [Workload; 4] = [
    Workload { operation: "mkdirs", clients: 1, operations: 1500 },
    Workload { operation: "mkdirs", clients: 32, operations: 8000 },
    Workload { operation: "create", clients: 1, operations: 1500 },
    Workload { operation: "create", clients: 32, operations: 8000 },
];

/// The measurements of one workload on one setup, in microseconds per operation.
#[derive(Debug, Default)]
struct Timings {
    /// The duration of the run, divided by the number of operations of all clients.
    elapsed: Series,
    namenode_cpu: Series,
    /// The CPU time of all three JournalNodes.
    journal_cpu: Series,
}

/// All measurements of a run.
#[derive(Debug, Default)]
pub struct Throughput(BTreeMap<(Workload, SharedLog), Timings>);

/// Starts every setup below `root`, and gives each setup a turn at each workload in every round.
pub fn measure(root: &Path, rounds: usize) -> Result<Throughput> {
    let setups = SharedLog::ALL.map(|log| Setup::start(log, root));
    let mut setups = setups.into_iter().collect::<Result<Vec<_>>>()?;
    let conf_dir = root.join("driver");
    Site::new().set("hadoop.tmp.dir", conf_dir.display()).write(&conf_dir)?;
    let driver = HdfsClient::start_driver(throughput_driver(&conf_dir)?, &conf_dir.join("log"))?;
    run_rounds(&driver, &mut setups, WARM_UP_ROUNDS)?;
    run_rounds(&driver, &mut setups, rounds)
}

fn run_rounds(driver: &HdfsClient, setups: &mut [Setup], rounds: usize) -> Result<Throughput> {
    let mut throughput = Throughput::default();
    for workload in WORKLOADS {
        let Workload { operation, clients, operations } = workload;
        eprintln!("{rounds} rounds of {operation} with {clients} threads");
        let (threads, count) = (clients.to_string(), operations.to_string());
        turns(rounds, setups, |_, setup| {
            let before = setup.cpu()?;
            let per_second = driver.call(&[&setup.uri(), operation, &threads, &count])?;
            let after = setup.cpu()?;
            let micros = |cpu: std::time::Duration| cpu.as_secs_f64() * 1e6 / operations as f64;
            let timings = throughput.0.entry((workload, setup.log)).or_default();
            timings.elapsed.add(1e6 / per_second.parse::<f64>()?);
            timings.namenode_cpu.add(micros(after.namenode - before.namenode));
            timings.journal_cpu.add(micros(after.journals.saturating_sub(before.journals)));
            Ok(())
        })?;
    }
    Ok(throughput)
}
