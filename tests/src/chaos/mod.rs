//! `scripts/chaos`: a user's cluster of real NameNodes, ZooKeeper and our daemons under load, a
//! nemesis that follows a seed, and a checker that looks for what must never be seen.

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
