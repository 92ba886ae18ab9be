//! `scripts/chaos --compare`: runs the same fault schedule on a cluster with Hadoop's daemons and on a
//! cluster with `journalnode` and `zkfc-rs`, and reports any harm that only the latter suffers.

mod judge;
mod probe;
mod run;
mod seeded;
mod testbed;

pub use judge::{Harm, Outcome, Verdict, judge};
pub use run::{Comparison, compare};
pub use seeded::{mixed_schedule, restart_schedule};
pub use testbed::{Daemons, Testbed};
