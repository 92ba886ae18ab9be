//! The tools, run as an operator runs them: the real binary, its output and its exit status.

mod changes;
mod check;
mod dump;
mod failed_parts;
mod inspection;

use crate::support::{self, quorum};

mod live;
mod monitoring;
mod status;
mod terminal;
mod verify;
