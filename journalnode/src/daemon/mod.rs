//! The daemon process. It starts and stops its components in the same order as Hadoop's
//! JournalNode.

mod bind;
#[allow(clippy::module_inception, reason = "the file is named after the main type of the module")]
mod daemon;
mod end;
mod handover;

pub use bind::{StartError, raise_descriptor_limit};
pub use daemon::Daemon;
pub use end::{Exit, HandOverRequests, stop_signal};
pub use handover::{HandOverError, Predecessor, Program};
