//! `scripts/chaos`: a user's cluster of real NameNodes, ZooKeeper and this project's daemons under
//! load, seeded fault schedules, and a checker for the safety invariants. The mode `--soak` measures
//! resource usage instead of injecting faults.

mod checker;
mod clients;
mod plan;
mod replica;
mod report;
mod run;
pub mod soak;
mod workload;

use report::judge;

pub use checker::{Checker, Violation, Writing};
pub use clients::{Answer, Clients, Operation, OperationKind};
pub use plan::rounds_per_cycle;
pub use replica::{Applied, Replica, Transaction};
pub use report::{Event, Kept, Report, Totals};
pub use run::Run;
pub use workload::impatient;
