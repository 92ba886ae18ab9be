//! One run: setup, fault injection, healing and checks.

mod cluster;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use cluster::Cluster;
use journalnode_log::types::TxId;
use journalnode_test_support::faulty_disk::FaultyDisk;

use crate::checks::{self, CommittedTxIds, NodeEpochs};
use crate::history::{History, Records};
use crate::hosts::{NODES, Node};
use crate::seed::Seed;
use crate::{Flaw, Violation, process, replica};

const NO_PANIC: &str = "nothing panics";

const GETS_ON: &str = "a healed cluster makes progress";

/// Runs the simulation for a seed.
pub fn run(seed: u64, options: Options) -> Outcome {
    process::watch();
    let history = History::new();
    let disks = disks(seed, options);
    let whole = AssertUnwindSafe(|| whole_run(seed, options, &history, &disks));
    let faults = catch_unwind(whole).unwrap_or_default();
    history.with(|recorded| {
        if let Some(panic) = process::take() {
            recorded.report([Violation::new(NO_PANIC, panic)]);
        }
        for (name, bytes) in disks.iter().flat_map(replica::files) {
            recorded.trace.add_to_digest(name.as_bytes());
            recorded.trace.add_to_digest(&bytes);
        }
    });
    history.with(|recorded| outcome(seed, recorded, faults, disks))
}

fn outcome(seed: u64, recorded: &Records, faults: usize, disks: Vec<FaultyDisk>) -> Outcome {
    Outcome {
        seed,
        trace: recorded.trace.lines().to_vec(),
        digest: recorded.trace.digest(),
        simulated: recorded.now,
        acknowledged: recorded.ledger.acknowledged.len(),
        epochs: recorded.ledger.opened.len(),
        faults,
        violations: recorded.violations.clone(),
        disks,
    }
}

fn disks(seed: u64, options: Options) -> Vec<FaultyDisk> {
    let mut choice = Seed::new(seed, 1);
    let disk = |_| {
        let disk = FaultyDisk::new(choice.within(0, u64::MAX));
        if let Some(flaw) = options.flaw {
            disk.lie(flaw.lie());
        }
        disk
    };
    (0..NODES).map(disk).collect()
}

/// Returns the number of faults. Stops at the first violation, since later ones are usually
/// consequences.
fn whole_run(seed: u64, options: Options, history: &History, disks: &[FaultyDisk]) -> usize {
    let mut cluster = Cluster::new(seed, options, history.clone(), disks);
    let lived = cluster.format() && cluster.safety_phase();
    if lived {
        cluster.heal();
        match cluster.last_writer().and_then(|()| cluster.converge()) {
            Ok(()) => check_the_log(history, disks),
            Err(what) => history.with(|recorded| recorded.report([Violation::new(GETS_ON, what)])),
        }
    }
    cluster.faults()
}

fn check_the_log(history: &History, disks: &[FaultyDisk]) {
    let replicas: Vec<_> = disks.iter().map(replica::finished).collect();
    history.with(|recorded| match checks::replicas_agree(&replicas) {
        Ok(log) => {
            let kept = checks::acknowledged_is_kept(&recorded.ledger, &log);
            let read = checks::reader_saw_the_log(&recorded.ledger, &log);
            recorded.report(kept.into_iter().chain(read));
            recorded.note(&format!("all replicas have transactions 1-{}", log.len()));
        }
        Err(violation) => recorded.report([violation]),
    });
}

/// The last observed state of one node, for comparison with its next state.
#[derive(Debug, Default)]
struct Watch {
    epochs: NodeEpochs,
    committed: CommittedTxIds,
    start: u64,
}

impl Watch {
    /// Checks a node. `known` is the last transaction that clients know to be committed.
    fn inspect(&mut self, node: &Node, known: Option<TxId>) -> Vec<Violation> {
        let Some(status) = node.status().filter(|status| status.is_formatted()) else {
            return Vec::new();
        };
        if self.start != node.starts.get() {
            self.committed = CommittedTxIds::default();
            self.start = node.starts.get();
        }
        let epochs = self.epochs.observe(status.last_promised_epoch, status.last_writer_epoch);
        let committed = self.committed.observe(status.committed_txid, known);
        let named = |violation: Violation| Violation {
            detail: format!("jn{}: {}", node.index + 1, violation.detail),
            ..violation
        };
        epochs.into_iter().chain(committed).map(named).collect()
    }
}

/// The parameters of a run that do not depend on its seed.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The duration of the fault phase, in simulated time.
    pub safety: Duration,
    /// The time that the healed cluster may take to make progress and to converge, in simulated
    /// time.
    pub liveness_timeout: Duration,
    /// A known bug to inject.
    pub flaw: Option<Flaw>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            safety: Duration::from_secs(20),
            liveness_timeout: Duration::from_secs(90),
            flaw: None,
        }
    }
}

/// The result of a run.
#[derive(Debug)]
pub struct Outcome {
    /// The seed of the run.
    pub seed: u64,
    /// The events, line by line.
    pub trace: Vec<String>,
    /// A hash of the trace and of all bytes of all replicas.
    pub digest: u64,
    /// Simulated time.
    pub simulated: Duration,
    /// Transactions that were acknowledged.
    pub acknowledged: usize,
    /// Writers that won an epoch.
    pub epochs: usize,
    /// Number of injected faults.
    pub faults: usize,
    /// The violated properties. The list is empty if the run passed.
    pub violations: Vec<Violation>,
    pub(crate) disks: Vec<FaultyDisk>,
}
