//! Child processes, the ports they listen on, the folders they write, and waiting for them.

mod compiler;
mod daemon;
mod shared;
mod wait;
mod work_dir;

pub(crate) use compiler::compile_c;
pub(crate) use daemon::explain_with_log;
pub use daemon::{Daemon, run_to_end};
pub use shared::{PortLease, Shared};
pub use wait::{Launcher, start_time, wait_until};
pub use work_dir::{WorkDir, built_binary, cache_dir, released_binary, target_dir};
