//! The archiver and the in-place restore under a seed, with real JournalNodes and a model of the
//! NameNodes. The operator's actions depend on the state of the cluster, so there is no schedule.

mod bucket;
mod checks;
mod namenode;
mod operator;

use test_support::schedule::Schedule;

use super::run::run_simulation;
use super::{Daemons, Record, RunPlan, Verdict};

/// Runs the seed `plan.order`. The same seed always produces the same record.
pub fn run(plan: &RunPlan) -> Record {
    // A restore syncs real files, which takes no time in memory.
    let root = tempfile::tempdir_in("/dev/shm")
        .or_else(|_| tempfile::tempdir())
        .expect("a temporary directory");
    let mut record = run_simulation(plan.order, operator::operate(&plan.schedule, root.path()));
    let root = root.path().display().to_string();
    record.trace.iter_mut().for_each(|line| *line = line.replace(&root, ""));
    record
}

/// Runs a seed, and returns the first violated property.
pub fn judge(schedule: &Schedule, order: u64) -> Verdict {
    let record = run(&RunPlan::new(schedule, Daemons::Shipped, order));
    let simulated = record.duration();
    Verdict { violation: record.violations.into_iter().next(), simulated, ..Verdict::default() }
}
