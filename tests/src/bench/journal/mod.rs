//! `scripts/bench journal`: a JournalNode's speed, ours beside Java's and beside what the disk
//! alone takes, held against the goals.
//!
//! [`LINES`] is everything that is measured and what it is to reach, and each [`Section`] measures
//! some of the lines, in a file of its own. Every server has a turn in every round. Both are
//! written to by the same client: ours ([`QuorumWriter`](journalnode::quorum::QuorumWriter)), or,
//! in [`Section::HadoopClient`], Hadoop's own. A second instance of ours is the control: what it
//! differs by from the first is noise, and no verdict is spoken inside of that. A server that only
//! receives, writes, syncs and answers shows how much there is to win at all.

mod bench;
mod figures;
mod goals;
mod hadoop_client;
mod machine;
mod measurements;
mod plot;
mod report;
mod server;
mod stream;

use machine::{ContextSwitches, Usage};
use measurements::floor::{Floor, Floors};
use server::{BareServer, Server};
use stream::{OP_BYTES, Stream, Window, turns, warm_up};

pub use bench::{Bench, Extent, Section};
pub use figures::{Comparison, Figures, Series, Who};
pub use goals::{Goal, LINES, Line, Verdict};
pub use machine::{Awake, cpu_of};
pub use plot::plot;
pub use report::{circumstances, json, table};
