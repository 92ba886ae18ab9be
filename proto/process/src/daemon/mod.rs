//! Prepares the process of a daemon, so that it survives what a JVM survives: stray signals, a log
//! that accepts no output, and resource limits.

mod limits;
mod log_queue;
mod signals;

pub use limits::raise_descriptor_limit;
pub use log_queue::{BackgroundLog, LogOutput};
pub use signals::{StopSignal, survive_hang_up, survive_stray_signals};
