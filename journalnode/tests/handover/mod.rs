//! Hand-over to a new process, successful or not, as a writer sees it. Against the
//! real binary.

mod at_any_moment;
mod failed;
mod killed;
mod latest_release;

use crate::support;

mod unnoticed;
mod writing;
