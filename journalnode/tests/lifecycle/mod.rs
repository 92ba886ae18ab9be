//! The process: how it is configured, how it starts or fails to, and how it ends. Against the
//! real binary.

mod command_line;
mod configured;
mod default_directory;
mod first_line;
mod log;
mod moving_peer;
mod readiness;
mod start_failures;
mod stopping;
mod supervisor;

use crate::support;
