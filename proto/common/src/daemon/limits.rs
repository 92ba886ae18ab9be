//! Precautions against the limits on open files and on threads.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::runtime::{Builder, Runtime};
use tracing::warn;

/// Raises the open file limit to the hard limit, as the JVM does.
pub fn raise_descriptor_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
    if limit != raised
        && let Err(error) = setrlimit(Resource::Nofile, raised)
    {
        let current = limit.current.unwrap_or(u64::MAX);
        warn!("cannot raise the open file limit above {current}: {error}");
    }
}

/// Builds a runtime that starts some threads for blocking work at once, and keeps idle threads.
///
/// Another process of the same user, such as a DataNode, can exhaust the user's thread limit.
/// Hadoop's daemons then continue to work, because they start their handler threads in advance.
pub fn build_runtime(builder: &mut Builder, blocking_threads: usize) -> io::Result<Runtime> {
    let runtime = builder.enable_all().thread_keep_alive(Duration::MAX).build()?;
    // Each task occupies its thread, so that the next task needs a new thread.
    let all_started = Arc::new(OnceLock::new());
    for _ in 0..blocking_threads {
        let all_started = Arc::clone(&all_started);
        runtime.spawn_blocking(move || *all_started.wait());
    }
    let _ = all_started.set(());
    Ok(runtime)
}
