//! `scripts/chaos`: a user's cluster of real NameNodes, ZooKeeper and this project's daemons under
//! load, a nemesis that injects seeded faults, and a checker for the safety invariants.

mod checker;
mod clients;
mod nemesis;
mod network;
mod replica;
mod report;
mod run;

use network::Network;
use report::judge;

pub use checker::{Checker, Violation, Writing};
pub use clients::{Answer, Clients, Operation, OperationKind};
pub use nemesis::{Fault, Jump, Nemesis, Node, Role, Service};
pub use replica::{Applied, Replica, Transaction};
pub use report::{Event, Kept, Report, Totals};
pub use run::{Plan, Run, Step, impatient};
