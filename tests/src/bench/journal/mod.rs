//! `scripts/bench journal`: compares the performance of `journalnode` with Hadoop's JournalNode,
//! with the raw disk, and with the limits against regressions.
//!
//! [`LINES`] lists every measurement and its goals. Each [`Section`] measures some of the lines, in
//! its own file. Every server has a turn in every round. The same client writes to all servers:
//! [`QuorumWriter`](journalnode_test_support::quorum::QuorumWriter), or Hadoop's client in
//! [`Section::HadoopJournals`]. A second instance of `journalnode` is the control: its difference
//! from the first is noise, and results within that noise get no verdict. A minimal server that
//! only receives, writes, syncs and responds shows the best achievable result.

mod bench;
mod figures;
mod goals;
mod machine;
mod measurements;
mod report;
mod server;
mod stream;

use machine::Usage;
use measurements::floor::Floor;
use server::Server;
use stream::{OP_BYTES, Stream, Window, warm_up};

pub(super) use server::BareServer;
pub(super) use stream::turns;

pub use bench::{Bench, Extent, Section};
pub use figures::{Comparison, Figures, Series, Who};
pub use goals::{Goal, LINES, Line, Verdict};
pub use machine::{Awake, cpu_of};
pub use report::{circumstances, json, regressions, table};
