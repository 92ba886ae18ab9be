//! JournalNodes and their clients in one thread, under a simulated network, disk and clock.
//!
//! The real servers, journals, syncers and quorum clients run; only sockets, disks and time are
//! simulated. A seed determines every random choice, so the same seed reproduces the same run. A
//! run starts with a fault phase, in which no acknowledged transaction may be lost. Then all faults
//! are healed, a new writer must make progress, and all replicas must converge. The invariants are
//! in [`checks`], independent of the code under test.
//!
//! [`ha`] is a second simulation, of a whole cluster with its failover controllers.

pub mod checks;
pub mod ha;
mod history;
mod hosts;
mod nemesis;
mod process;
mod replica;
mod report;
mod run;
mod seed;

pub use process::run_apart;
pub use report::{Summary, Violation, keep_failure, log_to_stderr};
pub use run::{Options, Outcome, run};
pub use seed::Flaw;
