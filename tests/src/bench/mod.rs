//! `scripts/bench`: benchmarks of this project's daemons and Hadoop's, in the same run and with the
//! same settings.
//!
//! [`JournalWriter`] and [`LongLog`] serve the benchmarks of a single JournalNode, and [`journal`]
//! checks that node for performance regressions. [`namenode`] measures the
//! throughput of a NameNode, and [`outages`] the effects of faults on clients. The rest belongs to `scripts/bench failover`, which runs both failover
//! controllers on the same cluster under the same load.

mod command_time;
mod figures;
pub mod journal;
mod journal_writer;
mod long_log;
mod lost_host;
pub mod namenode;
pub mod outages;
mod rounds;
mod stopwatch;

use std::time::Duration;

pub use command_time::time;
pub use figures::{Cost, Figures, Marks, json, table};
pub use journal_writer::JournalWriter;
pub use long_log::LongLog;
pub use rounds::{ClientSettings, Fault, Fencing, Selection, measure};

/// The timeout for a response from a JournalNode that has many segments.
const START_TIMEOUT: Duration = Duration::from_secs(120);
