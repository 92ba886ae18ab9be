//! What each program of this project needs as a process: logging, signals, tasks, information about
//! the host, and output for terminals and for Prometheus.

pub mod command_line;
pub mod daemon;
pub mod expiring_cache;
pub mod host;
pub mod logging;
pub mod plural;
pub mod program;
pub mod prometheus;
pub mod supervisor;
pub mod task;
pub mod tools;
